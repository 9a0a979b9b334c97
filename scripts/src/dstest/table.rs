//! Formats dstest's final report: the table of results, a summary, and the failures by kind.

use std::io::IsTerminal;

use comfy_table::{Cell, CellAlignment, Color, Table, presets};
use indicatif::HumanCount;
use printing::{escaped, escaped_name};
use toolbox::plural::pluralize;
use toolbox::runner::Clock;
use toolbox::runner::results::{FailureGroup, FailureRecord, Results, Tally, describe_undecided};
use toolbox::runner::statistics::Moments;

use super::colours::Colours;

/// The largest number of groups to print. The JSON file has all failures.
const MAX_FAILURE_GROUPS: usize = 20;

/// Shown in place of a missing value.
const NO_VALUE: &str = "-";

/// Columns that the course's script does not have.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Column {
    Warnings,
    Undecided,
    FailureRate,
    VirtualTime,
    Rpcs,
    GoTime,
}

/// Returns the table. Like the course's script, it leaves out tests without a finished
/// run. It also leaves out extra columns that do not fit the terminal, beginning with the
/// last, because a wrapped table is unreadable. The result files have all figures.
pub(crate) fn table(results: &Results, timing: bool, colours: Colours) -> String {
    fit_table(results, timing, colours, Table::new().width())
}

/// Returns the table. If there is a terminal, the table fits its width.
fn fit_table(results: &Results, timing: bool, colours: Colours, terminal: Option<u16>) -> String {
    let mut extras = vec![Column::FailureRate, Column::VirtualTime, Column::Rpcs, Column::GoTime];
    if results.clock == Clock::Real {
        // In real time the column `Time` already shows what `Virtual s` would show.
        extras.retain(|&extra| extra != Column::VirtualTime);
    }
    if results.tests.iter().all(|tally| tally.go_seconds().is_none()) {
        extras.retain(|&extra| extra != Column::GoTime);
    }
    if results.tests.iter().any(|tally| tally.unknown > 0) {
        extras.insert(0, Column::Undecided);
    }
    if results.tests.iter().any(|tally| tally.warned_runs() > 0) {
        extras.insert(0, Column::Warnings);
    }
    loop {
        let text = build_table(results, &extras, timing, colours).to_string();
        let width = text.lines().next().map_or(0, |border| border.chars().count());
        let fits = terminal.is_none_or(|terminal| width <= usize::from(terminal));
        if fits || extras.pop().is_none() {
            return text;
        }
    }
}

fn build_table(results: &Results, extras: &[Column], timing: bool, colours: Colours) -> Table {
    let mut table = Table::new();
    table.load_style(presets::UTF8_FULL_CONDENSED);
    let mut header = vec!["Test", "Failed", "Total", "Time"];
    header.extend(extras.iter().map(|extra| extra.title()));
    header.extend(["Real", "User", "System"].iter().filter(|_| timing));
    table.set_header(header);
    for tally in results.tests.iter().filter(|tally| tally.runs > 0) {
        let mut row = value_cells(tally, results.clock, extras, timing);
        row.insert(0, name_cell(&results.display_name(tally), tally, colours));
        table.add_row(row);
    }
    for column in table.column_iter_mut().skip(1) {
        column.set_cell_alignment(CellAlignment::Right);
    }
    table
}

impl Column {
    fn title(self) -> &'static str {
        match self {
            Column::Warnings => "Warnings",
            Column::Undecided => "Undecided",
            Column::FailureRate => "Rate % (95 %)",
            Column::VirtualTime => "Virtual s",
            Column::Rpcs => "RPCs",
            Column::GoTime => "Go s",
        }
    }

    fn cell_text(self, tally: &Tally) -> String {
        let figure = match self {
            Column::Warnings => Some(tally.warned_runs().to_string()),
            Column::Undecided => Some(tally.unknown.to_string()),
            Column::FailureRate => Some(format_failure_rate(tally)),
            Column::VirtualTime if tally.clock == Some(Clock::Real) => None,
            Column::VirtualTime => format_mean(&tally.virtual_s, 1),
            Column::Rpcs => format_mean(&tally.rpcs, 0),
            Column::GoTime => tally.go_seconds().map(|seconds| format!("{seconds:.1}")),
        };
        figure.unwrap_or_else(|| NO_VALUE.to_owned())
    }
}

/// Returns `None` if no run has measured the figure.
fn format_mean(figure: &Moments, decimals: usize) -> Option<String> {
    (figure.count() > 0).then(|| format!("{:.decimals$}", figure.mean()))
}

fn name_cell(label: &str, tally: &Tally, colours: Colours) -> Cell {
    let name = Cell::new(escaped(label));
    match (colours.is_enabled(), tally.failed) {
        (false, _) => name,
        (true, 0) if tally.unknown > 0 || tally.warned_runs() > 0 => name.fg(Color::Yellow),
        (true, 0) => name.fg(Color::Green),
        (true, _) => name.fg(Color::Red),
    }
}

/// Returns the cells to the right of the name.
fn value_cells(tally: &Tally, clock: Clock, extras: &[Column], timing: bool) -> Vec<Cell> {
    // A test may insist on the real clock. Then `virtual_s` has its duration, and `time_s` has only
    // the CPU time of the test's own process.
    let (time, unit) = match (clock, tally.clock) {
        (Clock::Real, _) => (&tally.time_s, Unit { per_second: 1.0, suffix: "" }),
        (_, Some(Clock::Real)) => (&tally.virtual_s, Unit { per_second: 1.0, suffix: " s" }),
        // In seconds, most runs would show 0.00.
        _ => (&tally.time_s, Unit { per_second: 1e3, suffix: " ms" }),
    };
    let mut row = vec![
        Cell::new(tally.failed),
        Cell::new(tally.runs),
        Cell::new(unit.mean_and_deviation(time)),
    ];
    row.extend(extras.iter().map(|extra| Cell::new(extra.cell_text(tally))));
    if timing {
        let usage = tally.processes;
        let per_run = |seconds: f64| Cell::new(unit.format(seconds / tally.runs as f64));
        row.extend([usage.real_s, usage.user_s, usage.system_s].map(per_run));
    }
    row
}

/// The unit of the times in a row.
struct Unit {
    per_second: f64,
    suffix: &'static str,
}

impl Unit {
    fn format(&self, seconds: f64) -> String {
        format!("{:.2}{}", seconds * self.per_second, self.suffix)
    }

    fn mean_and_deviation(&self, time: &Moments) -> String {
        if time.count() == 0 {
            return NO_VALUE.to_owned();
        }
        format!("{:.2} ± {}", time.mean() * self.per_second, self.format(time.deviation()))
    }
}

/// Returns the percentage of failures with its interval: `0.30 (0.10-0.88)`.
fn format_failure_rate(tally: &Tally) -> String {
    let (low, high) = tally.confidence_interval();
    format!("{:.2} ({:.2}-{:.2})", tally.failure_rate() * 1e2, low * 1e2, high * 1e2)
}

/// Returns the line below the table: the totals, and the time that Go would take.
pub(crate) fn summary(results: &Results) -> String {
    let (runs, failed) = (results.runs(), results.failed());
    let mut line = format!("{}, {} failed", pluralize(runs, "run"), HumanCount(failed));
    line.push_str(&format!(", in {}", format_duration(results.wall_s)));
    let has_other_clock = |tally: &&Tally| tally.clock.is_some_and(|clock| clock != results.clock);
    let (others, usual): (Vec<_>, Vec<_>) = results.tests.iter().partition(has_other_clock);
    if results.clock == Clock::Virtual && !usual.is_empty() {
        let lab: f64 = usual.iter().map(|tally| tally.virtual_s.sum()).sum();
        line.push_str(&format!("; {} of virtual time", format_duration(lab)));
    }
    if let Some(clock) = others.first().and_then(|tally| tally.clock) {
        let tests = pluralize(others.len() as u64, "test");
        line.push_str(&format!("; {tests} ran with the {} clock", clock.name()));
    }
    let go = |tally: &Tally| tally.go_seconds().map(|seconds| seconds * tally.runs as f64);
    let ran = || results.tests.iter().filter(|tally| tally.runs > 0);
    if runs > 0 && ran().all(|tally| tally.go_seconds().is_some()) {
        line.push_str(&format!("; {} in Go", format_duration(ran().filter_map(go).sum())));
    }
    line.extend(describe_undecided(&results.tests).map(|note| format!("; {note}")));
    if results.interrupted {
        line.push_str("; ended early");
    }
    line
}

/// Returns a time in a suitable unit.
fn format_duration(seconds: f64) -> String {
    match seconds {
        ..120.0 => format!("{seconds:.1} s"),
        ..7200.0 => format!("{:.1} min", seconds / 60.0),
        _ => format!("{:.1} h", seconds / 3600.0),
    }
}

/// Returns a paragraph for each kind of failure.
pub(crate) fn format_failure_groups(results: &Results, colours: Colours) -> Vec<String> {
    let groups = results.failure_groups();
    let shown = groups.iter().take(MAX_FAILURE_GROUPS);
    let mut texts: Vec<String> =
        shown.map(|group| describe_group(results, group, colours)).collect();
    if groups.len() > MAX_FAILURE_GROUPS {
        texts.push(format!("and {} other kinds of failure", groups.len() - MAX_FAILURE_GROUPS));
    }
    texts
}

fn describe_group(results: &Results, group: &FailureGroup, colours: Colours) -> String {
    let (tally, failed) = group.first;
    let tests: Vec<String> =
        group.tests.iter().map(|(test, count)| format!("{test} {count}")).collect();
    let first = format!(
        "first seed {:#x} of {}: {}",
        failed.seed,
        results.display_name(tally),
        failed.replay
    );
    let mut headline = format!("{}x {}", group.count, escaped(&failed.headline()));
    if std::io::stdout().is_terminal() {
        headline = printing::wrap(&headline, printing::columns());
    }
    let mut lines = vec![
        colours.red(headline.trim_end()),
        escaped(&format!("in {}", tests.join(", "))).into_owned(),
        escaped(&first).into_owned(),
    ];
    if let Some(FailureRecord { seed, bundle: Some(bundle), .. }) = group.with_bundle {
        lines.push(format!("bundle of seed {seed:#x}: {}", escaped_name(bundle)));
    }
    if let Some(command) = &failed.explain {
        lines.push(format!("a shorter run: {}", escaped(command)));
    }
    if (1..group.count).contains(&group.log_count) {
        lines.push(format!(
            "{} of {} kept (--keep)",
            pluralize(group.log_count, "log"),
            group.count
        ));
    }
    lines.join("\n    ")
}

#[cfg(test)]
mod tests {
    use super::*;
    use toolbox::runner::workspace::Test;
    use toolbox::runner::{Failure, Metrics, Run};

    fn results() -> Results {
        let names = ["a::initial_election_2A", "a::not_run_2A", "a::many_elections_2A"];
        let tests = names.map(|path| Test::new("raft", path));
        let mut results = Results::new(Clock::Virtual, &tests);
        let metrics =
            Some(Metrics { clock_seconds: 3.0, rpcs: 40, counts_rpcs: true, ..Metrics::default() });
        let mut run = Run { seed: 1, seconds: Some(0.002), metrics, failure: None };
        results.tests[0].add_run(&run);
        run.seconds = Some(0.004);
        results.tests[0].add_run(&run);
        let place = Some("raft/src/log.rs:1:2".to_owned());
        let failure = Failure { finding: Default::default(), message: "oh\nno".to_owned(), place };
        run = Run { seed: 42, failure: Some(failure), metrics: None, ..run };
        results.tests[2].add_run(&run);
        results.tests[2].add_failure(FailureRecord::new(run, "again".to_owned()));
        results
    }

    #[test]
    fn each_test_that_ran_has_a_row() {
        let text = fit_table(&results(), true, Colours::disabled(), None);
        for part in [
            "Test",
            "Failed",
            "Total",
            "Time",
            "System",
            "initial_election_2A",
            "3.00 ± 1.00 ms",
            "0.00 (0.00-65.76)",
            "100.00 (20.65-100.00)",
            "40",
        ] {
            assert!(text.contains(part), "{part:?} is missing in:\n{text}");
        }
        assert!(!text.contains("not_run_2A"));
        let text = fit_table(&results(), false, Colours::disabled(), Some(90));
        assert!(text.contains("Rate") && !text.contains("System") && !text.contains("Go s"));
    }

    #[test]
    fn the_summary_adds_up() {
        let mut results = results();
        results.wall_s = 75.0;
        let line = summary(&results);
        assert_eq!(line, "3 runs, 1 failed, in 75.0 s; 6.0 s of virtual time; 11.6 s in Go");
        results.tests[0].unknown = 2;
        results.interrupted = true;
        assert!(summary(&results).ends_with("; 2 checks could not be decided; ended early"));
    }

    #[test]
    fn control_characters_in_a_failure_are_escaped() {
        let mut results = results();
        let mut run = Run { seed: 7, seconds: None, metrics: None, failure: None };
        run.failure = Some(Failure {
            finding: Default::default(),
            message: "\x1b[2J\u{9b}".to_owned(),
            place: None,
        });
        results.tests[0].add_run(&run);
        results.tests[0].add_failure(FailureRecord::new(run, "again".to_owned()));
        let texts = format_failure_groups(&results, Colours::disabled()).concat();
        assert!(texts.contains("\\x1b[2J\\u{9b}"), "{texts}");
    }

    #[test]
    fn groups_name_the_smallest_seed() {
        assert_eq!(
            format_failure_groups(&results(), Colours::disabled()),
            ["1x oh (at raft/src/log.rs:1:2)\n    in many_elections_2A 1\n    \
              first seed 0x2a of many_elections_2A: again"]
        );
    }
}
