//! The parameters of a simulated MapReduce job.

use std::sync::Arc;

use labrt::time::Duration;
use mrapps::App;
use tester::{Context, Net, TestNetwork};

use crate::Trap;

/// The test environment in which jobs run, one at a time.
#[derive(Clone)]
pub struct Site {
    /// The test.
    pub test: Context,
    /// The network between the workers and the coordinator.
    pub network: TestNetwork,
    /// The number of the coordinator among the servers of the run.
    pub number: usize,
}

impl Site {
    /// Creates a site with a reliable network.
    pub fn new(test: &Context) -> Self {
        // Disable the test's time limit in effect: each job has its own.
        test.set_limit(Duration::from_secs(36_000));
        Site { test: test.clone(), network: TestNetwork::new(test, Net::Reliable), number: 0 }
    }
}

/// How a job uses the file system.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum FileMode {
    /// File operations have no effect on the schedule, so all platforms give the same run.
    Portable,
    /// Where they are intercepted, file operations take time, and workers stall and crash there.
    FileFaults,
}

/// The application, the inputs, the size and the faults of a job.
pub struct Plan {
    /// The application.
    pub app: Arc<dyn App>,
    /// The input files, relative to the job's folder.
    pub inputs: Vec<String>,
    /// The number of reduce tasks.
    pub reduces: usize,
    /// The number of workers at a time.
    pub workers: usize,
    /// How many random faults may happen.
    pub faults: u64,
    /// The faults of a randomized fault test, which also affect the workers' calls.
    pub walk: Option<tester::faults::Faults>,
    /// A crash of a late attempt. It needs file interception.
    pub trap: Option<Trap>,
    /// Whether the coordinator stalls for so long that a worker may think that it is gone.
    pub has_long_stalls: bool,
    /// Whether this is the simulated version of a test with real processes: the coordinator learns
    /// of each closed connection, and only the `crash` application gets new workers.
    #[doc(alias = "simulated version")]
    pub is_twin: bool,
}

impl Plan {
    /// Returns the plan of a job without faults.
    pub fn new(app: Arc<dyn App>, inputs: Vec<String>, reduces: usize, workers: usize) -> Self {
        Plan {
            app,
            inputs,
            reduces,
            workers,
            faults: 0,
            walk: None,
            trap: None,
            has_long_stalls: false,
            is_twin: false,
        }
    }
}
