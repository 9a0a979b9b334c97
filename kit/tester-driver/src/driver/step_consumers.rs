//! Passes the steps of a replay to the trace summary and the search.

use std::sync::Arc;

use labrt::trace::{EventContext, Origin, Recorder};
use record::FailureKind;
use record::step::{Fault, Step, What};
use story::{Progress, Search, Steps, TraceSummary};

use crate::report::failure_report;
use crate::report::function_names::with_functions;
use crate::report::outcome::{Explanation, FailedRun, Outcome};
use tester_core::replay::steps::{SourceFiles, to_step};
use tester_core::run::locks::Shared;
use tester_core::run::options::RunOptions;

/// The steps of a longer run would need too much memory, so its calls are only counted.
const MAX_STORED_RPCS: u64 = 300_000;

#[derive(Default)]
pub(super) struct StepConsumers {
    steps: Option<Steps>,
    progress: Option<Progress>,
    pub(super) search: Option<Search>,
    /// The threads for which every resumption counts as a step.
    traced_threads: Vec<u64>,
    /// The files whose locks guard the states.
    state_files: Vec<String>,
    sources: SourceFiles,
    /// Whether `progress` is about operations that are too slow.
    measures_speed: bool,
    /// Outside the course, the sizes of saved state and snapshots are meaningless.
    hides_save_sizes: bool,
}

impl StepConsumers {
    /// Returns the consumers for a replay of `first`, up to the time `end`.
    pub(super) fn new(first: &Outcome, end: u64) -> Self {
        let query = RunOptions::query().cloned();
        let search = query.map(|query| Search::new(query, end, |text| with_functions(text, &[])));
        let Some(FailedRun { run, finding, .. }) = first.failed() else {
            return StepConsumers { search, ..StepConsumers::default() };
        };
        let is_long = run.counts.totals.is_some_and(|totals| totals.rpcs > MAX_STORED_RPCS);
        let is_counted = is_long || Progress::explains(finding);
        // A bundle lists all steps.
        let has_bundle = run.options.bundle.is_some();
        let has_steps = !is_long && (!is_counted || has_bundle);
        let has_summary = search.is_none() || has_bundle;
        let mut progress = (has_summary && is_counted).then(|| Progress::until(end, finding));
        if let Some(progress) = &mut progress {
            progress.stops_clocks = run.traits.stops_clocks;
        }
        StepConsumers {
            search,
            steps: (has_summary && has_steps).then(|| Steps::until(end).with_details(has_bundle)),
            traced_threads: if is_counted { Vec::new() } else { finding.threads.clone() },
            measures_speed: progress.as_ref().is_some_and(Progress::is_about_speed),
            progress,
            hides_save_sizes: run.traits.is_outside_course,
            ..StepConsumers::default()
        }
    }

    pub(super) fn recorder(consumers: Arc<Shared<Self>>) -> Recorder {
        let resumes_from =
            consumers.with(|it| if it.traced_threads.is_empty() { it.resumes_from() } else { 0 });
        Box::new(move |moment: &EventContext<'_>| {
            if matches!(moment.origin, Origin::Schedule) && moment.event.nanos < resumes_from {
                return;
            }
            if let Some(step) = to_step(moment) {
                consumers.with(|consumers| consumers.consume(step));
            }
        })
    }

    /// Returns the time from which `progress` needs the resumptions of all threads.
    fn resumes_from(&self) -> u64 {
        self.progress.as_ref().map_or(u64::MAX, Progress::resumes_from)
    }

    fn consume(&mut self, mut step: Step<'_>) {
        let is_wanted = match step.what {
            // The code under test may find a channel closed millions of times.
            What::Closed => !self.sources.is_under_test(&step),
            What::Resume { .. } => {
                self.traced_threads.contains(&step.thread) && self.sources.is_user_code(&step)
            }
            What::Fault(Fault::Stall { .. }) => self.sources.is_user_code(&step),
            _ => true,
        };
        let is_counted = matches!(step.what, What::Resume { .. } | What::Closed)
            && step.t >= self.resumes_from();
        if !is_wanted && !is_counted {
            return;
        }
        if let (What::State { .. }, Some(site)) = (step.what, step.site) {
            let file = printing::with_slashes(site.file);
            if !self.state_files.iter().any(|known| *known == file) {
                self.state_files.push(file.into_owned());
            }
        }
        if let Some(steps) = self.steps.as_mut().filter(|_| is_wanted) {
            steps.take(&step);
        }
        if let Some(search) = self.search.as_mut().filter(|_| is_wanted) {
            search.take(&step);
        }
        if let Some(progress) = &mut self.progress {
            use What::{Alive, Closed, Resume, Spawn, Timer, Wrote};
            if matches!(
                step.what,
                Alive { .. } | Closed | Resume { .. } | Spawn { .. } | Timer | Wrote
            ) && !self.sources.is_under_test(&step)
            {
                if matches!(step.what, Timer | Wrote) && !self.measures_speed {
                    return;
                }
                step.site = None;
            }
            if matches!(step.what, What::Call { .. }) && !self.sources.is_user_code(&step) {
                step.site = None;
            }
            if !(self.hides_save_sizes && matches!(step.what, What::Save { .. })) {
                progress.take(&step);
            }
        }
    }

    /// Returns the trace summary, unless a search replaces it.
    pub(super) fn into_explanation(self, failed: &FailedRun) -> Option<Explanation> {
        let mut summary = match (&failed.explanation.summary, self.progress, self.steps) {
            (_, None, None) => return None,
            (Some(own), _, steps) => {
                TraceSummary::of_account(own.story.clone(), steps.unwrap_or_default())
            }
            (None, Some(progress), steps) => {
                TraceSummary::of_stretch(progress, steps.unwrap_or_default())
            }
            (None, None, Some(steps)) => TraceSummary::new(steps, &failed.finding),
        };
        summary.story.place = failure_location(failed);
        // Only the test's process can read the sources, and tools show these texts.
        let texts = summary.story.steps.iter_mut().map(|step| &mut step.text);
        for text in texts.chain(&mut summary.story.place) {
            *text = with_functions(text, &[]);
        }
        let summary = Some(Arc::new(summary));
        Some(Explanation { summary, source_files: self.state_files, ..Explanation::default() })
    }
}

fn failure_location(failed: &FailedRun) -> Option<String> {
    let is_own = matches!(failed.finding.kind, FailureKind::Panic | FailureKind::BrokenRule);
    let location = failure_report::location(failed).filter(|_| is_own)?;
    Some(format!("in thread {} {location}", failed.failure.thread))
}
