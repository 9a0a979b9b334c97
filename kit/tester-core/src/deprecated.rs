//! Deprecated names from earlier releases. `docs/upgrading.md` explains why they stay.

use std::sync::Arc;

use labrt::time::{Duration, Instant};

use crate::faults::Faults;
use crate::run::locks::Shared;
use crate::{CheckResult, Context, CrashPoint, Machine, Setup, TestNetwork};

#[doc(hidden)]
#[deprecated = "use `TestNetwork`"]
pub type Site = crate::TestNetwork;

#[doc(hidden)]
#[deprecated = "use `ChildTest`"]
pub type Specimen = crate::ChildTest;

#[doc(hidden)]
#[deprecated = "use `ChildOutput`"]
pub type Told = crate::ChildOutput;

#[doc(hidden)]
#[deprecated = "use `CheckResult`"]
pub type Verdict = CheckResult;

impl CheckResult {
    #[doc(hidden)]
    #[deprecated = "use `Passed`"]
    #[expect(non_upper_case_globals, reason = "it was a variant")]
    pub const Sound: Self = Self::Passed;
}

impl Context {
    #[doc(hidden)]
    #[deprecated = "use `post_run_check`"]
    #[track_caller]
    pub fn examine(&self, check: impl FnOnce() -> CheckResult + Send + 'static) {
        self.post_run_check(check);
    }
}

#[doc(hidden)]
#[deprecated = "use `CountingAllocator::settled_bytes`"]
pub fn kept_log_bytes() -> usize {
    crate::report::logging::kept_log_bytes()
}

/// The machines of a cluster's servers.
#[deprecated = "use `faults::Faults` and `Cluster::machine`"]
pub struct Machines {
    faults: Faults,
    /// The latest machine of each server, until its failure is known.
    watched: Shared<std::collections::BTreeMap<usize, Arc<Machine>>>,
}

#[expect(deprecated, missing_docs)]
impl Machines {
    pub fn new(network: &TestNetwork) -> Self {
        let faults = network.context().faults().unwrap_or_else(|| {
            let faults = Faults::new(network.context());
            faults.attach(network.network());
            faults
        });
        Machines { faults, watched: Shared::default() }
    }

    pub fn boot(&self, setup: Setup) -> (Setup, Arc<Machine>) {
        let machine = self.faults.booting().expect("the factory of a cluster calls this");
        self.watched.with(|watched| watched.insert(setup.me, Arc::clone(&machine)));
        (setup, machine)
    }

    pub fn crash_at(&self, server: usize, point: CrashPoint) {
        self.watched.get().get(&server).inspect(|machine| machine.crash_at(Some(point)));
    }

    pub fn stop(&self, server: usize) {
        self.watched.with(|watched| watched.remove(&server)).inspect(|machine| machine.fail());
    }

    pub fn calm(&self) {
        self.watched.get().values().for_each(|machine| machine.crash_at(None));
    }

    pub fn next_failure(&self, timeout: Duration) -> Option<usize> {
        let begin = Instant::now();
        loop {
            let failed = self.watched.get().into_iter().find(|(_, machine)| machine.has_failed());
            if let Some((server, _)) = failed {
                self.stop(server);
                return Some(server);
            }
            let left = timeout.checked_sub(begin.elapsed())?;
            labrt::thread::sleep(left.min(Duration::from_millis(1)));
        }
    }
}

// These traits are part of a released API. A panic does not poison the locks of `Faults`.
impl std::panic::UnwindSafe for crate::LateRequests {}
impl std::panic::RefUnwindSafe for crate::LateRequests {}
