//! Stalls and pauses threads according to the active faults. This needs the virtual clock, except
//! for pausing a server that runs as a process.

use std::collections::VecDeque;
use std::sync::Arc;

use labrt::stall::{self, StallPoint};
use labrt::time::{self, Duration};

use super::sweep::Point;
use super::{ActiveFault, Faults, Kind};
use crate::processes;
use crate::run::locks::Shared;

/// A fault stalls threads at one in this many call sites.
const STALL_ONE_IN: u64 = 4;

/// The same for freezes. With more frozen call sites, a server would rarely do anything else.
const FREEZE_ONE_IN: u64 = 6;

/// A failure report lists the latest stalls at this many call sites.
const MAX_REPORTED_STALLS: usize = 3;

#[derive(Default)]
pub(super) struct StallState {
    /// The salt of the latest client pause, and the process that it applies to.
    paused_client: Shared<(u64, usize)>,
    /// The latest stalls, each with its beginning and its length.
    recent_stalls: Arc<Shared<VecDeque<(StallPoint, Duration, Duration)>>>,
}

impl StallState {
    /// Returns a function that describes the latest stalls, for the failure report.
    pub(super) fn report_lines(&self) -> impl Fn() -> Vec<String> + use<> {
        let latest = Arc::clone(&self.recent_stalls);
        move || {
            let line = |(stop, at, time): (StallPoint, Duration, Duration)| {
                let who = stop.server.map_or("a client".to_owned(), |id| format!("S{id}"));
                let site = labrt::file_and_line(stop.site);
                format!(
                    "at {at:.3?}, the test stalls a thread of {who} for {time:.0?}, just before \
                     {site}"
                )
            };
            latest.get().into_iter().map(line).collect()
        }
    }
}

impl Faults {
    /// Installs the simulator's stall hook only while a fault needs it, and updates paused
    /// processes.
    pub(super) fn sync_thread_faults(&self) {
        let is_needed = self.active().any(|active| active.fault.kind.affects_threads())
            || self.0.workload.with(|workload| workload.is_some())
            || self.0.witness.with(|watch| watch.is_some());
        let faults = self.clone();
        stall::set(
            is_needed.then(|| Arc::new(move |stop: &StallPoint| faults.stall_duration(stop)) as _),
        );
        let pauses = |active: ActiveFault, id| {
            active.fault.kind == Kind::Pause && active.fault.servers.has(Some(id))
        };
        if processes::are_on() && processes::pause_only(&|id| self.active().any(|a| pauses(a, id)))
        {
            self.record_hit(Kind::Pause);
        }
    }

    /// Lets paused processes continue after this time. The test's own thread cannot do that,
    /// because it may wait for one of them.
    pub(super) fn end_pause_after(&self, lasts: Duration) {
        if processes::are_on() {
            let faults = self.clone();
            labrt::thread::go_after(lasts, "end of a pause", move || faults.sync_thread_faults());
        }
    }

    fn stall_duration(&self, stop: &StallPoint) -> Duration {
        let active = self.active().filter(|active| active.fault.servers.has(stop.server));
        let times = active.filter_map(|active| {
            let fault = active.fault;
            let hits = |n| {
                stop.place.is_some_and(|at| active.affects(at as u64, n) && fault.should_fire())
            };
            let time = match fault.kind {
                Kind::Pause if self.is_paused_by(&active, stop) => active.expires_at - time::peek(),
                Kind::Stall if hits(STALL_ONE_IN) => {
                    self.log_stall(stop, fault.sample_wide_delay())
                }
                Kind::Freeze if hits(FREEZE_ONE_IN) => {
                    self.log_stall(stop, fault.max_delay - fault.sample_delay() / 2)
                }
                _ => return None,
            };
            self.record_hit(fault.kind);
            Some(time)
        });
        let injected =
            self.visit_point(Point::Thread(stop)).map(|injection| injection.max_duration());
        times.chain(injected).chain(self.watch_stop(stop)).max().unwrap_or_default()
    }

    /// Returns whether a pause applies to this thread. Among clients, it takes the first to call.
    fn is_paused_by(&self, pause: &ActiveFault, stop: &StallPoint) -> bool {
        stop.server.is_some()
            || self.0.stalls.paused_client.with(|paused| {
                if paused.0 != pause.salt && stop.place.is_none() {
                    *paused = (pause.salt, stop.process);
                }
                *paused == (pause.salt, stop.process)
            })
    }

    /// Keeps a stall for the failure report, and returns its time.
    fn log_stall(&self, stop: &StallPoint, time: Duration) -> Duration {
        if !labrt::is_framework(stop.site.file()) {
            self.0.stalls.recent_stalls.with(|latest| {
                latest.retain(|(other, ..)| other.place != stop.place);
                latest.push_back((*stop, time::peek(), time));
                latest.drain(..latest.len().saturating_sub(MAX_REPORTED_STALLS));
            });
        }
        time
    }
}

impl Kind {
    pub(super) fn affects_threads(self) -> bool {
        matches!(self, Kind::Stall | Kind::Freeze | Kind::Pause)
    }
}
