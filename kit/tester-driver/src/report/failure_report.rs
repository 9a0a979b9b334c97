//! Formats and prints the report of a failed test.
//!
//! `bughunt` and `handbook` find a report by its first words, `--- FAIL`. `bughunt` also looks for
//! the `TODO ` of a test that reaches a `todo!`. If you reword these, change the tools too.

use labrt::Backtrace;
use lints::Lints;
use record::FailureKind;

use crate::program::invocation::invocation;
use crate::report::diagnosis::{self, HEAD_TAIL_CHARS, diagnose};
use crate::report::failure_groups::Delivery;
use crate::report::function_names::with_functions;
use crate::report::layout::{Layout, Style};
use crate::report::outcome::{Explanation, FailedRun};
use crate::report::{difference, footer, hints, logging, search};
use tester_core::VIEW_CAVEAT;
use tester_core::replay::steps::is_under_test;
use tester_core::run::console;
use tester_core::run::options::RunOptions;

/// Applies only to a report with a trace summary.
const MAX_THREAD_LINES: usize = 5;

/// The names of the test's own thread: in virtual time, in real time, and outside a run.
const MAIN_THREADS: [&str; 4] = ["'main' #0", "run", "main", record::bundle::POST_RUN_THREAD];

/// This promises no report for a certain test, because a simpler one may still take its place.
const DEFERRED_NOTE: &str = "the reports follow at the end";

/// What surrounds a report in the output.
#[derive(Default)]
pub(crate) struct Screen {
    /// The advice that earlier reports have given.
    shown_advice: Vec<String>,
    /// Whether a course test has failed. Its bug may also be why a torture test fails, so no report
    /// may call that failure optional.
    pub(super) has_course_failure: bool,
    /// The rows that follow the last report if the suite stops early.
    pub(super) rows_below: usize,
}

impl Screen {
    /// Returns a screen for the same suite on which no advice has appeared yet.
    pub(crate) fn blank(&self) -> Self {
        Screen { shown_advice: Vec::new(), ..*self }
    }

    pub(super) fn is_new(&mut self, advice: &str) -> bool {
        let is_new = !self.shown_advice.iter().any(|given| given == advice);
        if is_new {
            self.shown_advice.push(advice.to_owned());
        }
        is_new
    }

    fn write_once(&mut self, text: &mut Layout, style: Style, advice: &str) {
        if self.is_new(advice) {
            text.push_indented(style, advice);
        }
    }
}

/// Whether each failure needs its own report: a tool reads it, or the user has asked for details.
pub(crate) fn needs_full_report(options: &RunOptions) -> bool {
    let is_for_tool =
        options.report.is_some() || options.bundle.is_some() || invocation().is_machine_readable();
    is_for_tool
        || logging::is_enabled(options)
        || options.config.backtrace
        || RunOptions::query().is_some()
}

/// Prints a failure, omitting what earlier reports said. `title` is the test's output so far.
pub(crate) fn print(title: &str, failed: &FailedRun, delivery: &Delivery, screen: &mut Screen) {
    let path = &failed.run.test.path;
    let mut text = Layout::for_stderr();
    match (todo_task(failed), delivery) {
        _ if failed.finding.kind == FailureKind::NotRun => {
            text.line(Style::Plain, &format!("NOT RUN {path}: {}", failed.failure.message));
        }
        (Some(_), Delivery::Duplicate(reference)) => {
            text.line(Style::Todo, &format!("TODO {path}: {reference}"));
        }
        (Some(task), _) => {
            text.line(Style::Todo, &todo_line(failed, task, screen));
            failed.web_command().inspect(|command| text.command(command));
        }
        (None, Delivery::Duplicate(reference)) => write_message(&mut text, failed, reference),
        (None, Delivery::AtExit | Delivery::AfterLateReplay) => {
            text.line(Style::Plain, title);
            write_message(&mut text, failed, "");
            screen.write_once(&mut text, Style::Advice, DEFERRED_NOTE);
        }
        (None, Delivery::Now) => {
            text.line(Style::Plain, title);
            let mut report = text.empty_copy();
            write_report(&mut report, failed, &find_lints(failed), screen);
            text.append(report);
        }
    }
    console::print_raw(&text.finish());
    if invocation().is_machine_readable() && !invocation().is_uncaptured {
        printing::to_captured_stderr(full_text(failed, screen));
    }
}

/// Writes the first lines about a failure. They have its command, because Ctrl-C may prevent the
/// report. `reference` names the test that gets the report in its place.
fn write_message(text: &mut Layout, failed: &FailedRun, reference: &str) {
    let seed = failed.run.seed();
    text.line(Style::Failure, &format!("--- FAIL: {}, seed {seed:#x}", failed.run.test.path));
    text.push_indented(Style::Plain, &diagnosis::headline_with_caveat(failed));
    text.push_indented(Style::Plain, reference);
    text.command(&failed.short_command());
    if let Some(command) = failed.web_command() {
        text.command(&command);
    }
}

/// Returns the reports of failed runs in reverse order, so that the first stays on the screen.
pub(super) fn format_all<'a>(runs: impl Iterator<Item = &'a FailedRun>, screen: &Screen) -> String {
    let mut reports = Vec::new();
    let mut screen = screen.blank();
    for failed in runs {
        let mut text = Layout::for_stderr();
        write_report(&mut text, failed, &find_lints(failed), &mut screen);
        reports.insert(0, text.finish());
    }
    reports.join("\n")
}

/// Returns the whole report, whatever earlier reports have said.
pub(crate) fn full_text(failed: &FailedRun, screen: &Screen) -> String {
    let mut text = Layout::plain();
    write_report(&mut text, failed, &find_lints(failed), &mut screen.blank());
    text.finish()
}

/// Returns the length of the whole report on the narrowest terminal.
pub(super) fn count_rows(failed: &FailedRun, screen: &Screen) -> usize {
    // A report must not lose its place on the last screen because it knows more.
    let failed = &difference::without_evidence(failed);
    let mut text = Layout::for_measuring();
    write_report(&mut text, failed, &find_lints(failed), &mut screen.blank());
    text.rows()
}

/// Lints the sources for code that bypasses the simulator, if relevant to this failure.
pub(super) fn find_lints(failed: &FailedRun) -> Lints {
    let has_report = failed.finding.kind != FailureKind::Todo && RunOptions::edits().stop.is_none();
    // A search replaces the report, and parsing the sources would be a third of its time.
    let is_search = !failed.explanation.matches.is_empty();
    if failed.run.is_virtual() && has_report && !is_search && !invocation().is_count_only {
        lints::find()
    } else {
        Lints::default()
    }
}

/// Writes the verdict, the trace summary or server states, the view, hints, logs, the first
/// difference, the waiting threads and commands.
fn write_report(text: &mut Layout, failed: &FailedRun, lints: &Lints, screen: &mut Screen) {
    let FailedRun { run, finding, details, explanation, .. } = failed;
    let wants_details = run.options.config.backtrace;
    text.line(Style::Failure, &heading(failed, text.width()));
    let mut verdict = verdict(failed);
    let table = if ends_with_table(failed) { verdict.split_off(1) } else { Vec::new() };
    for (number, line) in verdict.iter().enumerate() {
        text.push_indented(if number == 0 { Style::Strong } else { Style::Plain }, line);
    }
    text.push_indented(Style::Plain, &details.injected_faults.join("\n"));
    if RunOptions::query().is_some() {
        write_view(text, failed, None);
        text.push_unwrapped(&run.log);
        return text.push_unwrapped(&search::format_result(run, &explanation.matches));
    }
    if let Some(line) = &run.log_side_effect {
        screen.write_once(text, Style::Advice, &format!("note: {line}"));
    }
    if let Some(line) = &run.printed.note {
        text.push_indented(Style::Advice, &format!("note: {line}"));
    }
    // The steps would mark correct code, and the hints would look for a bug in it.
    if failed.is_due_to_stale_view() && !wants_details {
        text.push_indented(Style::Plain, VIEW_CAVEAT);
        text.push_unwrapped(&run.log);
        return footer::write(text, failed, screen);
    }
    let has_steps = write_steps(text, failed);
    let shown_changes = explanation.summary.as_ref().and_then(|it| it.breach_changes.as_deref());
    write_view(text, failed, shown_changes);
    if wants_details {
        text.push_indented(Style::Plain, &failed.state_lines());
    } else if !has_steps {
        for states in &details.states {
            text.push_indented(Style::Plain, &story::server_table("at the end", states, finding));
        }
    }
    text.push_indented(Style::Plain, &failed.description_lines());
    text.push_indented(Style::Plain, &table.join("\n"));
    for hint in hints::select(failed, lints, screen) {
        text.push_indented(Style::Plain, &hint);
    }
    if wants_details {
        for backtrace in &details.backtraces {
            text.push_unwrapped(&format_backtrace(backtrace));
        }
    }
    text.push_unwrapped(&run.log);
    difference::write(text, failed);
    if let Some(line) = difference::missing_view_line(failed) {
        screen.write_once(text, Style::Plain, &line);
    }
    if let Some(period) = explanation.summary.as_ref().and_then(|it| it.story.stretch.as_ref()) {
        let rows = story::waiting_threads(&period.waits, &|site| with_functions(site, &[]));
        text.push_indented(Style::Plain, &rows.join("\n"));
    }
    footer::write(text, failed, screen);
}

/// Returns whether the verdict's further lines follow the steps. The owners of the shards say more
/// about a wrong configuration than any step, so they must stay on the screen.
fn ends_with_table(failed: &FailedRun) -> bool {
    failed.finding.wrong_configuration().is_some()
        && !failed.failure.message.is_empty()
        && failed.violation_lines().is_empty()
        && RunOptions::query().is_none()
}

/// Writes the trace summary, and returns whether there is one.
fn write_steps(text: &mut Layout, failed: &FailedRun) -> bool {
    let Explanation { summary: Some(summary), source_files, .. } = &failed.explanation else {
        return false;
    };
    // After a broken rule, the period without progress shows only how a client waits.
    if failed.details.broken_rule.is_some() && summary.story.stretch.is_some() {
        return true;
    }
    let mut story = summary.story.clone();
    let has_stuck_client = !diagnosis::stuck_client(failed).is_empty();
    if has_stuck_client && let Some(stretch) = &mut story.stretch {
        // The verdict has this sentence.
        stretch.chain.clear();
    }
    let rows_before = text.rows();
    for block in story::blocks(&story, &|line| with_functions(line, source_files)) {
        text.push_block(&block);
    }
    story.stretch.is_some() || text.rows() > rows_before
}

/// Writes what only the state view shows of a step that breaks a rule.
fn write_view(text: &mut Layout, failed: &FailedRun, shown_changes: Option<&[String]>) {
    if let Some(verdict) = failed.run.violation.as_ref().filter(|_| failed.relies_on_view()) {
        text.push_indented(Style::Plain, &verdict.step.lines(shown_changes).join("\n"));
        difference::write_candidates(text, failed);
        text.push_indented(Style::Plain, VIEW_CAVEAT);
    }
}

/// Names the test, the time, and the line of the test's check.
fn heading(failed: &FailedRun, width: usize) -> String {
    let seconds = failed.failure.time.as_secs_f64();
    let heading = format!("--- FAIL: {} at {seconds:.3} s", failed.run.test.path);
    // After a broken rule, the check is only a later symptom.
    let line = check_line(failed).filter(|_| failed.finding.breach.is_none());
    let Some(line) = line else { return heading };
    let line = with_functions(&line, &[]);
    let with_path = format!("{heading} ({line})");
    let short = line.rsplit(['/', '\\']).next().unwrap_or(&line);
    // The test's path names its own file. Any other name could be that of a student's file.
    let module = short.split_once(".rs").map_or(short, |(module, _)| module);
    let is_own_file = failed.run.test.path.split("::").any(|name| name == module);
    if with_path.chars().count() <= width || !is_own_file {
        return with_path;
    }
    format!("{heading} ({short})")
}

/// Returns the location of a failure, if it is a check of the test.
fn check_line(failed: &FailedRun) -> Option<String> {
    use FailureKind::{BrokenRule, OutlivesKill, Panic};
    let is_check = !matches!(failed.finding.kind, BrokenRule | OutlivesKill | Panic)
        && failed.details.callers.is_empty();
    diagnosis::source_line(&failed.failure).filter(|line| is_check && !is_under_test(line))
}

/// Describes the broken rule or the stuck client, and then the symptom.
fn verdict(failed: &FailedRun) -> Vec<String> {
    let FailedRun { finding, details, .. } = failed;
    let mut lines = failed.violation_lines();
    lines.extend(details.broken_rule.iter().flat_map(|text| text.lines()).map(str::to_owned));
    let consequence = lines.len();
    lines.extend_from_slice(diagnosis::stuck_client(failed));
    if finding.kind != FailureKind::BrokenRule {
        lines.extend(symptom(failed));
    }
    if details.broken_rule.is_some()
        && !failed.relies_on_view()
        && let Some(line) = lines.get_mut(consequence)
    {
        line.insert_str(0, "later: ");
    }
    lines
}

/// Returns a failure's message, explanations and source location.
fn symptom(failed: &FailedRun) -> Vec<String> {
    let FailedRun { failure, finding, explanation, .. } = failed;
    // The message names the threads. The test's notes are about its other checks.
    if finding.kind == FailureKind::OutlivesKill {
        return failure.message.lines().map(str::to_owned).collect();
    }
    // Nothing may come between a value and its label.
    let split = failure.message.split_once('\n').filter(|_| !finding.kind.is_about_result());
    let (first, details) = split.unwrap_or((&failure.message, ""));
    let notes = failed.details.notes.iter().flat_map(|note| note.lines()).map(str::to_owned);
    let mut details = Vec::from_iter(details.lines().map(str::to_owned));
    let has_steps = explanation.summary.is_some() || !explanation.matches.is_empty();
    let is_brief = has_steps && !failed.run.options.config.backtrace;
    // The summary of the period without progress already lists the relevant threads.
    let period = explanation.summary.as_ref().and_then(|it| it.story.stretch.as_ref());
    let is_listed = match finding.kind {
        FailureKind::Deadlock if finding.threads.is_empty() => {
            period.is_some_and(|it| !it.waits.is_empty())
        }
        kind => kind == FailureKind::TimeLimit,
    };
    if is_brief && failed.violation_lines().is_empty() && is_listed {
        details.clear();
    }
    // These messages end with a list of threads.
    if is_brief && !finding.threads.is_empty() && details.len() > MAX_THREAD_LINES + 1 {
        let more = details.len() - MAX_THREAD_LINES;
        details.truncate(MAX_THREAD_LINES);
        details.push(format!("  ... LAB_BACKTRACE=1 shows {more} more lines"));
    }
    let kept = if is_brief { HEAD_TAIL_CHARS } else { usize::MAX / 2 };
    let mut first = first.lines().map(|line| printing::without_middle(line, kept));
    // An invariant violation is more informative than the details of its consequence.
    if is_brief && failed.relies_on_view() && finding.check.is_some() {
        return vec![format!("later: {}", first.next().unwrap_or_default().trim_end_matches(':'))];
    }
    first.chain(notes).chain(details).chain(origin(failed, is_brief)).collect()
}

/// Returns the line and the thread of a failure, as far as the heading and the steps lack them.
fn origin(failed: &FailedRun, is_brief: bool) -> Option<String> {
    let is_main = MAIN_THREADS.contains(&&*failed.failure.thread);
    let thread = format!("in thread {}", failed.failure.thread);
    if check_line(failed).is_some() && (is_brief || failed.finding.breach.is_none()) {
        return (!is_main && !is_brief).then_some(thread);
    }
    match location(failed) {
        Some(place) if is_main => Some(place),
        Some(place) => Some(format!("{place} {thread}")),
        None => (failed.finding.kind == FailureKind::Stuck).then_some(thread),
    }
}

/// Formats a failure's source location, with its callers in the code under test.
pub(crate) fn location(failed: &FailedRun) -> Option<String> {
    let callers: String =
        failed.details.callers.iter().map(|at| format!(", called at {at}")).collect();
    Some(format!("at {}{callers}", diagnosis::source_line(&failed.failure)?))
}

/// Returns the text of the `todo!` at which a run has ended.
fn todo_task(failed: &FailedRun) -> Option<&String> {
    failed.finding.waiting.first().filter(|_| failed.finding.kind == FailureKind::Todo)
}

/// Returns the line that replaces the report of such a run. It names the student's next task, and
/// points to the crate documentation.
fn todo_line(failed: &FailedRun, task: &str, screen: &mut Screen) -> String {
    let mut line = format!("TODO {}: {task}", failed.run.test.path);
    if let Some(place) = diagnose(failed).places.first() {
        line += &format!(" ({place})");
        if let Some((package, _)) = place.split_once("/src/") {
            let page = format!("; read the crate docs in {package}/src/lib.rs");
            if screen.is_new(&page) {
                line += &page;
            }
        }
    }
    line + "\n"
}

pub(crate) fn format_backtrace(backtrace: &Backtrace) -> String {
    format!("{}{}:\n{}", record::bundle::BACKTRACE_HEADING, backtrace.thread, backtrace.frames)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::report::outcome::ScenarioFile;

    #[test]
    fn todo_is_one_line_with_location_and_crate_docs() {
        let message = "not yet implemented: 2A: start an election";
        let mut failed = FailedRun::example(message, Some("lab/src/a.rs:140:9"));
        failed.finding = tester_core::run::findings::from_panic(&failed.failure);
        let line_of = |failed: &FailedRun| {
            todo_line(failed, todo_task(failed).unwrap(), &mut Screen::default())
        };
        let line = "TODO election::x_2A: 2A: start an election (lab/src/a.rs:140); \
                    read the crate docs in lab/src/lib.rs\n";
        assert_eq!(line_of(&failed), line);
        failed.finding = failed.finding.check("lab/src/a.rs", 140);
        failed.failure.location = Some("raft/tests/programs.rs:7:9".to_owned());
        assert_eq!(line_of(&failed), line, "of another process");
        failed.finding.kind = FailureKind::NoProgress;
        assert_eq!(todo_task(&failed), None);
    }

    #[test]
    fn a_narrow_heading_shortens_only_the_path_of_the_tests_own_file() {
        let heading_for = |location| heading(&FailedRun::example("no", Some(location)), 40);
        assert!(heading_for("raft/tests/raft/election.rs:7:9").ends_with(" (election.rs:7)"));
        let harness = heading_for("raft/tests/raft/harness/node.rs:7:9");
        assert!(harness.ends_with(" (raft/tests/raft/harness/node.rs:7)"), "{harness}");
    }

    #[test]
    fn a_scenario_opens_in_the_browser_with_its_own_seed_or_else_the_tests() {
        let mut failed = FailedRun::example("no", None);
        failed.run.test.path = "scenarios::my_scenarios".to_owned();
        for (own_seed, seed) in [(Some(7), "0x7"), (None, "0x2a")] {
            failed.details.scenario =
                Some(ScenarioFile { path: "raft/a.scenario".to_owned(), seed: own_seed });
            let command = failed.web_command().unwrap();
            let expected = format!("cargo lab play raft raft/a.scenario --web --seed {seed}");
            assert!(command.contains(&expected), "{command}");
        }
    }

    #[test]
    fn the_table_of_a_wrong_configuration_comes_last() {
        let mut failed = FailedRun::example("uneven\nthe table", None);
        failed.details.descriptions = vec!["the servers".to_owned()];
        failed.finding = record::Finding::new(FailureKind::WrongResult).index(&15);
        let text = full_text(&failed, &Screen::default());
        assert!(text.contains("uneven\n    the table\n    the servers\nseed"), "{text}");
        failed.finding = failed.finding.shard(&7);
        let text = full_text(&failed, &Screen::default());
        assert!(text.contains("uneven\n    the servers\n    the table\nseed"), "{text}");
    }

    #[test]
    fn text_has_failure_servers_log_and_replay_command() {
        let mut failed = FailedRun::example("no leader", Some("tests/some.rs:7:9"));
        failed.run.log = "000123 VOTE S1 votes\n".to_owned();
        failed.details.descriptions = vec!["servers=3 alive=[0]".to_owned()];
        failed.details.callers = vec!["a.rs:3".to_owned()];
        failed.details.notes = vec!["a fact".to_owned()];
        failed.finding = failed.finding.hint("a lock\nits holder");
        let lints = Lints {
            of_machine: vec!["a.rs:10 uses std".to_owned()],
            of_habit: vec!["a static".to_owned()],
        };
        let mut text = Layout::plain();
        write_report(&mut text, &failed, &lints, &mut Screen::default());
        let text = text.finish();
        for part in [
            "--- FAIL: election::x_2A at 5.000 s",
            " s\n    no leader\n    a fact\n    at tests/some.rs:7, called at a.rs:3\n    \
             servers=3 alive=[0]\n    hint: a.rs:10 uses std\n    hint: a lock\n      \
             its holder\n000123 VOTE S1 votes\n",
            "seed 0x2a; to run it again:\n",
            "LAB_SEED=0x2a",
            " -p raft election::x_2A -- --exact\n",
            "\nadd LAB_BACKTRACE=1 to see",
        ] {
            assert!(text.contains(part), "{part:?} is missing in:\n{text}");
        }
    }
}
