//! Records a failed run's bundle, with the test's report, and adds the results of the search.

use std::fs;
use std::path::{Path, PathBuf};
use std::time::Instant;

use anyhow::{Context, Result};
use record::bundle::{BACKTRACE_HEADING, FAILURE, LATEST, PAGE, STEPS, STORY};
use record::draft::DraftFolder;
use record::story::{Risk, Story};
use toolbox::files::{self, error_context};
use toolbox::plural::pluralize;

use super::search::{BISECT_RESOLUTION, CriticalInterval};
use super::trials::{BundleScope, FailedRun, Trials};

/// A failed run with its bundle.
pub(super) struct RecordedRun<'a> {
    pub(super) run: FailedRun<'a>,
    pub(super) bundle: PathBuf,
    /// Removes a bundle that is not kept.
    draft: DraftFolder,
    scope: BundleScope,
    /// What the test prints about this run.
    pub(super) report: String,
    summary: Story,
    pub(super) interval: CriticalInterval,
}

impl<'a> RecordedRun<'a> {
    /// Repeats a run for its bundle, which stays in a hidden folder of `output` until it is
    /// [kept](Self::persist). Returns `None` if the bundle is not ready at `end`.
    pub(super) fn record(
        run: FailedRun<'a>,
        output: &Path,
        scope: BundleScope,
        end: Instant,
    ) -> Result<Option<Self>> {
        let draft = DraftFolder::new(output).with_context(|| error_context("write", output))?;
        // Ctrl-C ends only the search, so use a new runner that it has not interrupted.
        let again = Trials::new(end)?.record_bundle(&run, draft.path(), scope)?;
        again.map(|run| Self::read(run, draft, scope)).transpose()
    }

    fn read(run: FailedRun<'a>, draft: DraftFolder, scope: BundleScope) -> Result<Self> {
        let bundle = run.spec.bundle_path(draft.path());
        let path = bundle.join(FAILURE);
        let mut report = fs::read_to_string(&path).with_context(|| error_context("read", &path))?;
        // The file ends with a panic's backtrace, which would push the report off the screen.
        while let Some(end) = report.rfind(&format!("\n{BACKTRACE_HEADING}"))
            && report[end + 1..].lines().skip(1).all(|line| line.starts_with(' '))
        {
            report.truncate(end + 1);
        }
        // A run without servers has no trace summary.
        let summary = fs::read(bundle.join(STORY)).ok();
        let summary =
            summary.and_then(|text| serde_json::from_slice(&text).ok()).unwrap_or_default();
        let interval = CriticalInterval::whole_run(&run);
        Ok(RecordedRun { run, bundle, draft, scope, report, summary, interval })
    }

    /// Moves the bundle into a folder of bundles, where it replaces an older one of its name.
    pub(super) fn persist(&mut self, output: &Path) -> Result<()> {
        let kept = self.run.spec.bundle_path(output);
        let _ = fs::remove_dir_all(&kept);
        fs::rename(&self.bundle, &kept).with_context(|| error_context("write", &kept))?;
        self.bundle = kept;
        // Move the `latest` link too, unless a different kind of file has that name.
        let [new, old] = [self.draft.path(), output].map(|folder| folder.join(LATEST));
        let kind = |path| fs::symlink_metadata(path).map(|it| it.file_type()).ok();
        if kind(&new).is_some_and(|new| kind(&old).is_none_or(|old| old == new)) {
            fs::rename(&new, &old).with_context(|| error_context("write", &old))?;
        }
        Ok(())
    }

    /// Adds the search's results to the bundle, and regenerates its timeline page. The critical
    /// interval is shown only if it contains a step of the trace summary.
    pub(super) fn add_analysis(
        &mut self,
        interval: CriticalInterval,
        risks: Vec<Risk>,
    ) -> Result<()> {
        let has_step = |&(from, to): &(u64, u64)| {
            self.summary.steps.iter().any(|step| (from..=to).contains(&step.t))
        };
        self.summary.deciding = interval.bounds_if_narrow(self.run.virtual_time).filter(has_step);
        self.summary.risks = risks;
        self.interval = interval;
        files::write(Some(&self.bundle.join(STORY)), || self.summary.file())?;
        let mut page = Vec::new();
        timeline::Page::read(&self.bundle)?.write(&mut page)?;
        files::write(Some(&self.bundle.join(PAGE)), || String::from_utf8_lossy_owned(page))
    }

    pub(super) fn describe_size(run: &FailedRun<'_>) -> String {
        let (rpcs, faults) = (pluralize(run.rpcs, "RPC"), pluralize(run.faults, "fault"));
        let (test, time) = (run.spec.test.name(), run.virtual_time.as_secs_f64());
        format!("{rpcs}, {faults} and {time:.3} s in {test}")
    }

    /// Returns a line about the time at which the failure becomes inevitable, if that is known.
    pub(super) fn describe_interval(&self) -> String {
        if let Some((from, to)) = self.summary.deciding {
            let [from, to] = [from, to].map(|nanos| nanos as f64 / 1e9);
            format!("the failure becomes inevitable between {from:.4} and {to:.4} s\n")
        } else if self.interval.inevitable_at <= BISECT_RESOLUTION
            && self.interval.inevitable_at < self.run.virtual_time
        {
            "the failure is inevitable: other random choices do not avoid it\n".to_owned()
        } else {
            String::new()
        }
    }

    /// Returns the lines that name the page, and what its bundle lacks.
    pub(super) fn timeline_hint(&self) -> String {
        let page = self.bundle.join(PAGE);
        let lack = match self.scope {
            BundleScope::Summary => "time ran out before the log and the trace: raise --seconds\n",
            BundleScope::Full => "",
        };
        format!("the page, next to {STEPS} with all steps:\n    {}\n{lack}", page.display())
    }
}
