//! Shows the progress and the failures of a running batch.
//!
//! A terminal shows a bar for all runs, and below it one row per test. The bars are
//! removed at the end. A file, a pipe or a CI log gets a line every few seconds instead.
//! Failures go to the standard output and progress to the standard error, so that `dstest
//! ... > file` keeps the failures.

use std::io::{self, IsTerminal};
use std::sync::Mutex;
use std::time::{Duration, Instant};

use anyhow::{Error, Result};
use indicatif::{
    HumanCount, HumanDuration, MultiProgress, ProgressBar, ProgressState, ProgressStyle,
};
use toolbox::stdout;

use super::colours::Colours;

/// The interval at which the bars are redrawn when nothing happens.
const REDRAW_INTERVAL: Duration = Duration::from_millis(200);

/// The interval at which progress is printed if there are no bars.
const PRINT_INTERVAL: Duration = Duration::from_secs(10);

#[derive(Clone, Copy, Debug)]
pub(crate) struct RemainingWork {
    pub(crate) runs: u64,
    /// An estimate of the time left, if there is one yet.
    pub(crate) time: Option<Duration>,
}

/// The progress display of a batch.
#[derive(Debug)]
pub(crate) enum Progress {
    /// Bars that are redrawn in place.
    Bars(Bars),
    /// A line every few seconds.
    Lines(Mutex<LineProgress>),
}

impl Progress {
    /// Uses bars if both output streams are terminals, otherwise lines.
    pub(crate) fn new(tests: &[&str], colours: Colours) -> Self {
        if io::stdout().is_terminal() && io::stderr().is_terminal() {
            Progress::Bars(Bars::new(tests, colours))
        } else {
            Progress::Lines(Mutex::new(LineProgress::new()))
        }
    }

    /// Adds runs of a test to the number of runs left.
    pub(crate) fn add_runs(&self, test: usize, runs: u64) {
        if let Progress::Bars(bars) = self {
            bars.add_runs(test, runs);
        }
    }

    /// Counts runs of a test that have ended.
    pub(crate) fn advance(&self, test: usize, passed: u64, failed: u64, left: RemainingWork) {
        match self {
            Progress::Bars(bars) => bars.advance(test, passed + failed, failed, left.time),
            Progress::Lines(lines) => {
                let mut lines = lines.lock().expect("no thread panics while it holds the lock");
                lines.advance(passed + failed, failed, left);
            }
        }
    }

    /// Writes a line that stays on the screen when the bars are removed.
    pub(crate) fn print_line(&self, line: &str) {
        match self {
            Progress::Bars(bars) => bars.multi_bar.suspend(|| print_line(line)),
            Progress::Lines(_) => print_line(line),
        }
    }

    /// Removes the bars.
    pub(crate) fn clear(&self) {
        if let Progress::Bars(bars) = self {
            // An unfinished bar would reappear after its next update.
            bars.rows.iter().chain([&bars.total]).for_each(ProgressBar::finish_and_clear);
            // Ignore an error: `clear` fails only if the terminal is closed, and then
            // there are no bars to remove.
            let _ = bars.multi_bar.clear();
        }
    }
}

/// The first error of a write to the standard output.
static OUTPUT_ERROR: Mutex<Option<Error>> = Mutex::new(None);

/// Writes a line to the standard output. A failed write does not end the batch, because
/// dstest must still write the result files. [`check_output`] returns the error later.
pub(crate) fn print_line(line: &str) {
    if let Err(error) = stdout::print(format!("{line}\n")) {
        OUTPUT_ERROR.lock().expect("no holder panics").get_or_insert(error);
    }
}

/// Returns the error if a line could not be written to the standard output. A
/// closed pipe (`| head`) is not an error.
pub(crate) fn check_output() -> Result<()> {
    OUTPUT_ERROR.lock().expect("no holder panics").take().map_or(Ok(()), Err)
}

/// A bar for all runs, and a row with a bar for each test.
#[derive(Debug)]
pub(crate) struct Bars {
    multi_bar: MultiProgress,
    total: ProgressBar,
    rows: Vec<ProgressBar>,
    colours: Colours,
    failures: Mutex<Vec<u64>>,
}

impl Bars {
    fn new(tests: &[&str], colours: Colours) -> Self {
        let all = MultiProgress::new();
        let width = tests.iter().map(|name| name.len()).max().unwrap_or(0);
        let total = all.add(ProgressBar::new(0).with_style(total_style()));
        total.set_prefix(format!("{:width$}", "all runs"));
        total.enable_steady_tick(REDRAW_INTERVAL);
        let row = |name: &&str| {
            let bar = all.add(ProgressBar::new(0).with_style(row_style("", SPINNER)));
            bar.set_prefix(format!("{name:width$}"));
            bar
        };
        let rows = tests.iter().map(row).collect();
        Bars { multi_bar: all, total, rows, colours, failures: Mutex::new(vec![0; tests.len()]) }
    }

    fn add_runs(&self, test: usize, runs: u64) {
        let row = &self.rows[test];
        row.inc_length(runs);
        if row.message().is_empty() {
            row.set_style(row_style("", SPINNER));
        }
        self.total.inc_length(runs);
    }

    fn advance(&self, test: usize, finished: u64, failed: u64, left: Option<Duration>) {
        let row = &self.rows[test];
        let mut counts = self.failures.lock().expect("no thread panics while it holds the lock");
        if failed > 0 {
            counts[test] += failed;
            row.set_style(self.row_style("red", SPINNER));
            row.set_message(self.format_failures(counts[test]));
        }
        row.inc(finished);
        if row.length() == Some(row.position()) && row.message().is_empty() {
            row.set_style(self.row_style("green", DONE_MARK));
        }
        row.tick();
        self.total.set_message(self.summary(left, counts.iter().sum()));
        self.total.inc(finished);
    }

    /// Returns the text to the right of the total bar.
    fn summary(&self, left: Option<Duration>, failed: u64) -> String {
        let left = left.map_or_default(|time| format!(", {:#} left", HumanDuration(time)));
        if failed == 0 { left } else { format!("{left} {}", self.format_failures(failed)) }
    }

    fn format_failures(&self, count: u64) -> String {
        self.colours.red(&format!("{} failed", HumanCount(count)))
    }

    /// Returns the style of a row. If colours are on, the name has this colour.
    fn row_style(&self, colour: &str, mark: &str) -> ProgressStyle {
        row_style(if self.colours.is_enabled() { colour } else { "" }, mark)
    }
}

fn total_style() -> ProgressStyle {
    let template = "{prefix} {wide_bar} {human_pos}/{human_len} {percent:>3}% {rate} \
                {elapsed}{msg}";
    let style = ProgressStyle::with_template(template).expect("the constant template is valid");
    style.with_key("rate", |state: &ProgressState, out: &mut dyn std::fmt::Write| {
        // A failed write leaves an incomplete bar, which is harmless.
        let _ = write!(out, "{:.0}/s", state.per_sec());
    })
}

/// The mark of a test with runs left.
const SPINNER: &str = "{spinner}";

const DONE_MARK: &str = "✓";

fn row_style(colour: &str, mark: &str) -> ProgressStyle {
    let name =
        if colour.is_empty() { "{prefix}".to_owned() } else { format!("{{prefix:.{colour}}}") };
    let template = format!("{name} {mark} {{bar:24}} {{human_pos}}/{{human_len}} {{msg}}");
    ProgressStyle::with_template(&template).expect("templates with all colours and marks are valid")
}

#[derive(Debug)]
pub(crate) struct LineProgress {
    last_printed: Instant,
    finished: u64,
    failed: u64,
}

impl LineProgress {
    fn new() -> Self {
        LineProgress { last_printed: Instant::now(), finished: 0, failed: 0 }
    }

    fn advance(&mut self, finished: u64, failed: u64, left: RemainingWork) {
        self.finished += finished;
        self.failed += failed;
        if self.last_printed.elapsed() >= PRINT_INTERVAL {
            self.last_printed = Instant::now();
            printing::error_line!("{}", self.format_line(left));
        }
    }

    fn format_line(&self, left: RemainingWork) -> String {
        let all = HumanCount(self.finished + left.runs);
        let (finished, failed) = (HumanCount(self.finished), HumanCount(self.failed));
        let time = left.time.map(|time| format!(", {} left", HumanDuration(time)));
        format!("{finished}/{all} runs, {failed} failed{}", time.unwrap_or_default())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_styles_are_valid() {
        total_style();
        for colour in ["", "red", "green"] {
            row_style(colour, SPINNER);
            row_style(colour, DONE_MARK);
        }
    }

    #[test]
    fn progress_shows_the_time_left_when_it_is_known() {
        let mut lines = LineProgress::new();
        let mut left = RemainingWork { runs: 4500, time: None };
        lines.advance(1500, 2, left);
        assert_eq!(lines.format_line(left), "1,500/6,000 runs, 2 failed");
        left.time = Some(Duration::from_mins(1));
        assert_eq!(lines.format_line(left), "1,500/6,000 runs, 2 failed, 60 seconds left");
        let bars = Bars::new(&["a"], Colours::disabled());
        bars.add_runs(0, 2);
        bars.advance(0, 1, 0, left.time);
        assert_eq!(bars.total.message(), ", 60s left");
        bars.advance(0, 1, 1, None);
        assert_eq!(bars.total.message(), " 1 failed");
    }

    #[test]
    fn a_row_is_green_only_without_a_failure() {
        let bars = Bars::new(&["a", "b"], Colours::disabled());
        bars.add_runs(0, 2);
        bars.add_runs(1, 2);
        bars.advance(0, 2, 0, None);
        bars.advance(1, 2, 1, None);
        assert_eq!(bars.total.position(), 4);
        let messages = [0, 1].map(|row| bars.rows[row].message());
        assert!(messages[0].is_empty() && messages[1].contains("1 failed"), "{messages:?}");
    }
}
