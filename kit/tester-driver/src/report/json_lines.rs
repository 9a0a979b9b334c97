//! Writes machine-readable results: a JSON [`record::line`] per run, and a batch summary.

use std::fs::{File, OpenOptions};
use std::io::{self, Write};
use std::path::Path;

use labrt::time::Duration;
use record::line::{self, Line};

use crate::program::early_exit;
use crate::program::test_name::TestName;
use crate::report::diagnosis;
use crate::report::outcome::{Outcome, Run};
use tester_core::run::locks::Shared;
use tester_core::run::options::RunOptions;

static REPORT: Shared<Option<ReportFile>> = Shared::new(None);

/// The file of `LAB_REPORT`, and the key that was in it.
#[derive(Debug)]
struct ReportFile {
    file: File,
    grader_key: Option<String>,
}

fn result_line(outcome: &Outcome) -> Line {
    let run = outcome.run();
    let Run { counts, stats, .. } = run;
    let totals = counts.totals.unwrap_or_default();
    let failure = outcome.failed().map(|failed| line::Failure {
        message: failed.failure.message.clone(),
        place: failed.failure.location.clone(),
        finding: diagnosis::stored_finding(failed),
    });
    let mut line = Line::new(&run.test.path, run.seed(), failure);
    line.clock = Some(if run.is_virtual() { line::Clock::Virtual } else { line::Clock::Real });
    line.virtual_s = counts.time.as_secs_f64();
    line.cpu_s = stats.cpu.as_secs_f64();
    line.peers = totals.peers;
    line.rpcs = totals.rpcs;
    line.uncounted = counts.totals.is_none();
    line.bytes = totals.bytes;
    line.ops = counts.ops;
    line.faults = counts.faults;
    line.unknown = counts.inconclusive_checks;
    line.warning = outcome.warning();
    line.peak_threads = stats.peak_threads;
    line.hash = format!("{:#018x}", stats.hash);
    line.coverage = counts.coverage.clone();
    line.edits = run.trial.to_lab_edits();
    line
}

/// Opens the `LAB_REPORT` file, if any, before a test runs. Exits if it is not writable.
pub(crate) fn open(options: &RunOptions) {
    let Some(path) = &options.report else { return };
    REPORT.with(|report| {
        report.get_or_insert_with(|| {
            let file = OpenOptions::new().create(true).append(true).open(path);
            let opened = file.and_then(|file| {
                Ok(ReportFile { grader_key: take_grader_key(path, &file)?, file })
            });
            opened.unwrap_or_else(|error| exit_unwritable(path, &error))
        });
    });
}

/// Returns whether a grader reads the report of the running test. Only a grader sets a key.
pub fn is_graded() -> bool {
    REPORT.with(|report| report.as_ref().is_some_and(|report| report.grader_key.is_some()))
}

/// Takes the key from the report, and then keeps other processes from reading it in memory.
fn take_grader_key(path: &Path, report: &File) -> io::Result<Option<String>> {
    Ok(line::take_key(path, report)?.inspect(|_| tester_core::platform::disable_memory_dumps()))
}

/// Adds a run to the report. Each line is a single write in append mode, so
/// that lines of parallel tests and processes do not mix.
pub(crate) fn append(outcome: &Outcome) {
    let Some(path) = &outcome.run().options.report else { return };
    let write = |report: &mut ReportFile| {
        let line = result_line(outcome).text(report.grader_key.as_deref());
        report.file.write_all(line.as_bytes())
    };
    let written = REPORT.with(|report| report.as_mut().map_or(Ok(()), write));
    if let Err(error) = written {
        exit_unwritable(path, &error);
    }
}

fn exit_unwritable(path: &Path, error: &io::Error) -> ! {
    printing::to_stderr(format!(
        "error: LAB_REPORT={}: cannot be written: {error}\n",
        path.display()
    ));
    early_exit::end_process(2)
}

/// The totals of a batch.
#[derive(Debug, Default)]
pub(crate) struct Summary {
    runs: u64,
    failures: u64,
    inconclusive: u64,
    warnings: u64,
    lab_time: Duration,
    cpu: Duration,
}

impl Summary {
    pub(crate) fn add(&mut self, outcome: &Outcome) {
        let run = outcome.run();
        self.runs += 1;
        self.failures += u64::from(outcome.failure().is_some());
        self.inconclusive += run.counts.inconclusive_checks;
        self.warnings += run.warnings.len() as u64;
        self.lab_time += run.stats.lab_time;
        self.cpu += run.stats.cpu;
    }

    /// Returns one line of `key=value` pairs.
    pub(crate) fn line(&self, name: &TestName) -> String {
        let (lab, cpu) = (self.lab_time.as_secs_f64(), self.cpu.as_secs_f64());
        // The CPU time can be 0, because the clock cannot measure very short tests.
        let speed = if cpu > 0.0 { lab / cpu } else { 0.0 };
        format!(
            "summary test={} runs={} failures={} unknown={} warnings={} virtual_s={lab:.1} \
             cpu_s={cpu:.3} virtual_s_per_cpu_s={speed:.0}\n",
            name.path, self.runs, self.failures, self.inconclusive, self.warnings
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::report::outcome::{FailedRun, PassedRun};

    #[test]
    fn entry_is_one_line_of_json() {
        let mut failed = FailedRun::example("two\n\"lines\"", None);
        failed.run.counts.ops = 7;
        failed.run.options.config.seed = u64::MAX;
        failed.run.stats.peak_threads = 12;
        let line = result_line(&Outcome::Failed(failed)).text(None);
        assert_eq!(line.matches('\n').count(), 1);
        let value: serde_json::Value = serde_json::from_str(&line).expect("the line is valid JSON");
        assert_eq!(value["test"], "election::x_2A");
        assert_eq!(value["seed"], "0xffffffffffffffff");
        assert_eq!(value["verdict"], "failed");
        assert_eq!(value["ops"], 7);
        assert_eq!(value["peak_threads"], 12);
        assert_eq!(value["panic"], "two\n\"lines\"");
        assert!(value["place"].is_null());
        assert!(value.get("key").is_none());
    }

    #[test]
    fn summary_adds_up_all_runs() {
        let mut summary = Summary::default();
        let mut run = Run::example();
        run.stats.lab_time = Duration::from_secs(30);
        run.stats.cpu = Duration::from_millis(10);
        let outcome = Outcome::Passed(PassedRun { run, ..PassedRun::default() });
        summary.add(&outcome);
        summary.add(&outcome);
        assert_eq!(
            summary.line(&outcome.run().test),
            "summary test=election::x_2A runs=2 failures=0 unknown=0 warnings=0 virtual_s=60.0 cpu_s=0.020 \
             virtual_s_per_cpu_s=3000\n"
        );
    }
}
