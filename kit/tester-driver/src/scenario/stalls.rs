//! Stalls a server's thread, so that a message can arrive between two of its locks.

use std::collections::BTreeMap;
use std::panic::Location;
use std::sync::Arc;

use labrt::stall::{self, StallPoint};
use labrt::time::Duration;

use super::clock_commands::{DeliveryDecision, Limit};
use super::controller::Stage;
use tester_core::ms;
use tester_core::run::locks::Shared;

/// How long the server's clock runs if no thread stalls and nothing is sent.
const TIME_LIMIT: Duration = ms(5000);

/// A thread has waited if this much time lies between two of its stall points.
const MIN_WAIT: Duration = Duration::from_micros(100);

/// Numbers the stall points of a server.
///
/// An idle server repeats the same steps at each tick, and these must not use up the numbers. So two
/// points count as one if they have the same call site, and the same position since their thread
/// has woken. The call site alone is not enough, because all code may lock through one function.
#[derive(Default)]
struct DistinctPoints {
    seen: Vec<(&'static Location<'static>, usize)>,
    /// The time and the position of each thread's latest point.
    latest: BTreeMap<u32, (Duration, usize)>,
}

impl DistinctPoints {
    /// Returns the number of a point, unless it repeats an earlier one.
    fn add(&mut self, point: &StallPoint) -> Option<usize> {
        let now = labrt::time::peek();
        let position = match self.latest.get(&point.thread) {
            Some(&(time, position)) if now - time < MIN_WAIT => position + 1,
            _ => 0,
        };
        self.latest.insert(point.thread, (now, position));
        if self.seen.contains(&(point.site, position)) {
            return None;
        }
        self.seen.push((point.site, position));
        Some(self.seen.len() - 1)
    }
}

impl Stage {
    /// Runs a server's clock until a thread stalls at the point with this number, and returns true.
    /// Returns false if the server first sends a message. [`stall::release`] ends the stall.
    pub fn tick_until_stall(&self, server: usize, number: usize) -> bool {
        let stalled_at = Arc::new(Shared::new(None));
        let slot = Arc::clone(&stalled_at);
        let points = Shared::new(DistinctPoints::default());
        stall::set(Some(Arc::new(move |point: &StallPoint| {
            let is_own = point.server == Some(server) && !labrt::is_framework(point.site.file());
            if !is_own || points.with(|points| points.add(point)) != Some(number) {
                return Duration::ZERO;
            }
            slot.with(|slot| *slot = Some(point.site));
            2 * TIME_LIMIT
        })));
        let sent = self.count_sent(server);
        let is_over = || stalled_at.get().is_some() || self.count_sent(server) > sent;
        self.exchange(&[server], Limit::Time(TIME_LIMIT), &|_| DeliveryDecision::Waits, &is_over);
        stall::set(None);

        let Some(site) = stalled_at.get() else { return false };
        let site = labrt::file_and_line(site);
        self.context.explain(format!("a thread of S{server} stalls before {site}"));
        true
    }
}
