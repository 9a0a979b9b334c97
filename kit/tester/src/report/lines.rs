//! Output for tools: a line of JSON per run, and the summary of a batch.
//!
//! The code under test runs in the same process and can also write to the report. So a
//! grader puts a secret key into the file before the process starts: the line `key TEXT`.
//! The tester removes this line before the test begins, and adds the key to its own lines.
//! Lines without the key are not from the tester.

use std::fs::{File, OpenOptions};
use std::io::{self, Read, Write};
use std::path::Path;

use labrt::time::Duration;
use serde::Serialize;

use crate::faults::coverage::Covered;
use crate::run::early_exit;
use crate::run::name::TestName;
use crate::run::options::RunOptions;
use crate::run::outcome::Outcome;
use crate::run::shared::Shared;

/// The first word of the line with the key.
const KEY: &str = "key ";

/// The longest file that may be a line with a key.
const MAX_KEY_LINE: u64 = 100;

/// The report, once it is open.
static REPORT: Shared<Option<Report>> = Shared::new(None);

/// The file of `LAB_REPORT`, and the key that was in it.
#[derive(Debug)]
struct Report {
    file: File,
    key: Option<String>,
}

/// One run in the report.
#[derive(Debug, Serialize)]
struct ReportLine<'a> {
    /// The path of the test in its binary.
    test: &'a str,
    /// A string, because many JSON readers cannot hold a number of 64 bits.
    seed: String,
    /// `passed` or `failed`.
    verdict: &'static str,
    /// The duration of the test in seconds, on the run's clock, as in its `Passed` line.
    virtual_s: f64,
    /// CPU time of the run in seconds.
    cpu_s: f64,
    /// The number of requests sent, including lost requests.
    rpcs: u64,
    /// The number of bytes sent.
    bytes: u64,
    /// The number of operations or agreements.
    ops: u64,
    /// The number of crashes, cuts and other faults of servers.
    faults: u64,
    /// The number of post-run checks that gave up without a result.
    unknown: u64,
    /// The largest number of simulated threads at one time; 0 in real time.
    peak_threads: usize,
    /// The message of the failure.
    panic: Option<&'a str>,
    /// The file, line and column of the failure.
    place: Option<&'a str>,
    /// The hash of the trace.
    hash: String,
    /// The faults and situations that the run has looked for, and whether each has happened.
    #[serde(skip_serializing_if = "Covered::is_empty")]
    coverage: &'a Covered,
    /// The key that a grader has put into the report.
    #[serde(skip_serializing_if = "Option::is_none")]
    key: Option<&'a str>,
}

impl<'a> ReportLine<'a> {
    fn new(outcome: &'a Outcome, key: Option<&'a str>) -> Self {
        let totals = outcome.totals.unwrap_or_default();
        let (failure, stats) = (outcome.failure(), &outcome.run.stats);
        ReportLine {
            test: &outcome.test.path,
            seed: format!("{:#x}", outcome.options.config.seed),
            verdict: if failure.is_some() { "failed" } else { "passed" },
            virtual_s: outcome.taken.unwrap_or(stats.lab_time).as_secs_f64(),
            cpu_s: stats.cpu.as_secs_f64(),
            rpcs: totals.rpcs,
            bytes: totals.bytes,
            ops: outcome.ops,
            faults: outcome.faults,
            unknown: outcome.unknown,
            peak_threads: stats.peak_threads,
            panic: failure.map(|failure| failure.message.as_str()),
            place: failure.and_then(|failure| failure.location.as_deref()),
            hash: format!("{:#018x}", stats.hash),
            coverage: &outcome.covered,
            key,
        }
    }

    fn line(&self) -> String {
        let mut line = serde_json::to_string(self).expect("numbers and strings serialize to JSON");
        line.push('\n');
        line
    }
}

/// Opens the report before any test runs, if the options name a report. Ends
/// the process if the file is not writable.
pub(crate) fn open(options: &RunOptions) {
    let Some(path) = &options.report else { return };
    REPORT.with(|report| {
        report.get_or_insert_with(|| {
            let file = OpenOptions::new().create(true).append(true).open(path);
            let opened = file.and_then(|file| Ok(Report { key: take_key(path, &file)?, file }));
            opened.unwrap_or_else(|error| unwritable(path, &error))
        });
    });
}

/// If the report consists of a line with a key, empties the report and returns the key.
fn take_key(path: &Path, report: &File) -> io::Result<Option<String>> {
    let metadata = report.metadata()?;
    // Do not read from a pipe or a terminal, because that would wait for input.
    if !metadata.is_file() || !(1..=MAX_KEY_LINE).contains(&metadata.len()) {
        return Ok(None);
    }
    let mut text = String::new();
    File::open(path)?.take(MAX_KEY_LINE).read_to_string(&mut text)?;
    let Some(key) = text.strip_prefix(KEY) else { return Ok(None) };
    report.set_len(0)?;
    crate::platform::hide_memory();
    Ok(Some(key.trim_end().to_owned()))
}

/// Adds a run to the report. Each line is a single write in append mode, so
/// that lines of parallel tests and processes do not mix.
pub(crate) fn append(outcome: &Outcome) {
    let Some(path) = &outcome.options.report else { return };
    let write = |report: &mut Report| {
        let line = ReportLine::new(outcome, report.key.as_deref()).line();
        report.file.write_all(line.as_bytes())
    };
    let written = REPORT.with(|report| report.as_mut().map_or(Ok(()), write));
    if let Err(error) = written {
        unwritable(path, &error);
    }
}

fn unwritable(path: &Path, error: &io::Error) -> ! {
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
    unknown: u64,
    warnings: u64,
    lab_time: Duration,
    cpu: Duration,
}

impl Summary {
    /// Counts one run.
    pub(crate) fn add(&mut self, outcome: &Outcome) {
        self.runs += 1;
        self.failures += u64::from(outcome.failure().is_some());
        self.unknown += outcome.unknown;
        self.warnings += outcome.warnings;
        self.lab_time += outcome.run.stats.lab_time;
        self.cpu += outcome.run.stats.cpu;
    }

    /// Returns one line of `key=value` pairs.
    pub(crate) fn line(&self, name: &TestName) -> String {
        let (lab, cpu) = (self.lab_time.as_secs_f64(), self.cpu.as_secs_f64());
        // The CPU time can be 0, because the clock cannot measure very short tests.
        let speed = if cpu > 0.0 { lab / cpu } else { 0.0 };
        format!(
            "summary test={} runs={} failures={} unknown={} warnings={} virtual_s={lab:.1} \
             cpu_s={cpu:.3} virtual_s_per_cpu_s={speed:.0}\n",
            name.path, self.runs, self.failures, self.unknown, self.warnings
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use labrt::Failure;

    #[test]
    fn entry_is_one_line_of_json() {
        let failure = Failure {
            message: "two\n\"lines\"".to_owned(),
            location: None,
            thread: "main".to_owned(),
            time: Duration::ZERO,
        };
        let mut outcome = Outcome { ops: 7, ..Outcome::example(Err(failure)) };
        outcome.options.config.seed = u64::MAX;
        outcome.run.stats.peak_threads = 12;
        let line = ReportLine::new(&outcome, None).line();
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
    fn key_is_removed_from_the_report() {
        let folder = tempfile::tempdir().expect("a folder for the report");
        let path = folder.path().join("report");
        let take = |text: &str| {
            std::fs::write(&path, text).expect("the report can be written");
            let report = OpenOptions::new().append(true).open(&path);
            let key = take_key(&path, &report.expect("the report exists"));
            (key.expect("the report can be read"), std::fs::read_to_string(&path).unwrap())
        };
        assert_eq!(take(""), (None, String::new()));
        let entry = "{\"test\":\"a\"}\n".to_owned();
        assert_eq!(take(&entry), (None, entry), "an earlier run stays");
        assert_eq!(take("key 12ab\n"), (Some("12ab".to_owned()), String::new()));
    }

    #[test]
    fn summary_adds_up_all_runs() {
        let mut summary = Summary::default();
        let mut outcome = Outcome::example(Ok(()));
        outcome.run.stats.lab_time = Duration::from_secs(30);
        outcome.run.stats.cpu = Duration::from_millis(10);
        summary.add(&outcome);
        summary.add(&outcome);
        assert_eq!(
            summary.line(&outcome.test),
            "summary test=election::x_2A runs=2 failures=0 unknown=0 warnings=0 virtual_s=60.0 cpu_s=0.020 \
             virtual_s_per_cpu_s=3000\n"
        );
    }
}
