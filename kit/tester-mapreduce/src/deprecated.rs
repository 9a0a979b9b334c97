//! Runs MapReduce jobs for instructors' hidden tests that use the legacy job plan, [`OldPlan`].

use std::path::Path;
use std::sync::Arc;

use mrapps::App;

use crate::plan::FileMode;
use crate::{Call, Job, Site, Solution};

pub struct OldPlan {
    pub app: Arc<dyn App>,
    pub inputs: Vec<String>,
    pub reduces: usize,
    pub workers: usize,
    pub faults: u64,
    /// Ignored: a job notices such a crash by itself.
    pub app_crashes: bool,
    pub walk: Option<tester::faults::Faults>,
}

/// Runs and checks a job that also gets the calls in `earlier`. Returns its workers' reports.
pub fn run(
    solution: Solution,
    site: &Site,
    folder: &Path,
    plan: OldPlan,
    earlier: Vec<Call>,
) -> Vec<Call> {
    let OldPlan { app, inputs, reduces, workers, faults, walk, .. } = plan;
    let plan = crate::Plan { faults, walk, ..crate::Plan::new(app, inputs, reduces, workers) };
    let mut job = Job::start_in(FileMode::SharedProcess, solution, site, folder, plan);
    job.receive(earlier);
    job.check();
    job.reports()
}
