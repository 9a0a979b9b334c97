//! Stalls a server's thread, so that a message can arrive between two of its locks.

use std::sync::Arc;

use labrt::stall::{self, StallPoint};
use labrt::time::Duration;

use super::clock_commands::{DeliveryDecision, Limit};
use super::controller::Stage;
use tester_core::ms;
use tester_core::run::locks::Shared;

/// How long the server's clock runs if no thread stalls and nothing is sent.
const TIME_LIMIT: Duration = ms(5000);

impl Stage {
    /// Runs a server's clock until a thread stalls at the point with this number, and returns true.
    /// Returns false if the server first sends a message. [`stall::release`] ends the stall.
    ///
    /// An idle server repeats a few steps, such as a lock at each tick. So a point gets a number
    /// only when its call site follows the previous call site for the first time.
    pub fn tick_until_stall(&self, server: usize, number: usize) -> bool {
        let stalled_at = Arc::new(Shared::new(None));
        let slot = Arc::clone(&stalled_at);
        let previous = Shared::new(None);
        let seen = Shared::new(Vec::new());
        stall::set(Some(Arc::new(move |point: &StallPoint| {
            if point.server != Some(server) || labrt::is_framework(point.site.file()) {
                return Duration::ZERO;
            }
            let pair = (previous.with(|site| site.replace(point.site)), point.site);
            if seen.with(|seen| seen.contains(&pair)) {
                return Duration::ZERO;
            }
            seen.with(|seen| seen.push(pair));
            if seen.with(|seen| seen.len()) != number + 1 {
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
        let file = printing::with_slashes(site.file());
        self.context.explain(format!("a thread of S{server} stalls before {file}:{}", site.line()));
        true
    }
}
