//! Prints each test warning once per process, however many runs raise it, and counts these runs.

use record::warning::WarnedRuns;

use crate::program::early_exit;
use crate::report::layout::{Layout, Style};
use crate::report::outcome::Outcome;
use tester_core::run::console;
use tester_core::run::context::Context;
use tester_core::run::locks::{Once, Shared};
use tester_core::run::options::RunOptions;
use tester_core::run::output::Warning;
use tester_core::run::sampler::StateForm;

static SHOWN_SUBJECTS: Shared<Vec<String>> = Shared::new(Vec::new());

static BUDGET_NOTE_PRINTED: Once<()> = Once::new();

/// Warns about atomics that bypass the simulator, before the first run of the process. dstest and
/// the grader, which set `LAB_REPORT`, start too many processes to read the sources in each.
pub(crate) fn warn_of_core_atomics(options: &RunOptions) {
    static SEARCHED: Once<()> = Once::new();
    SEARCHED.get_or_init(|| {
        let lints = if options.report.is_none() { slips::core_atomics() } else { Vec::new() };
        if !lints.is_empty() {
            console::print_wrapped(format!(
                "warning: the simulator cannot see core::sync::atomic, so the tests may miss races\n    {}\n",
                lints.join("\n    ")
            ));
        }
    });
}

/// Warns about states that the sampler missed. A failure report names spent budgets itself.
pub(crate) fn warn_of_missed_states(context: &Context, has_report: bool) {
    let sampler = &context.state().servers.sampler;
    for (form, subject) in [(StateForm::View, "a view"), (StateForm::Description, "a description")]
    {
        if let Some(line) = sampler.first_panic(form) {
            context.state().warn_about(subject.to_owned(), line);
        }
    }
    if !has_report && sampler.any_budget_spent() && BUDGET_NOTE_PRINTED.set(()).is_ok() {
        console::print("note: to save time, long runs have their views checked only in part\n");
    }
}

/// Merges the warnings of another run with the same seed, skipping duplicate subjects.
pub(crate) fn merge(known: &mut Vec<Warning>, further: &[Warning]) {
    for warning in further {
        if known.iter().all(|it| it.subject != warning.subject) {
            known.push(warning.clone());
        }
    }
}

/// Formats the warnings that have not been shown yet.
pub(crate) fn format_new(outcome: &Outcome) -> String {
    let mut warnings = Vec::from_iter(&outcome.run().warnings);
    if let Some(breach) = outcome.failed().and(outcome.breach()) {
        // The report begins with this.
        warnings.retain(|warning| warning.subject != Warning::subject_of(breach));
    }
    SHOWN_SUBJECTS.with(|shown| {
        warnings.retain(|warning| !shown.contains(&warning.subject));
        shown.extend(warnings.iter().map(|warning| warning.subject.clone()));
    });
    let mut text = Layout::plain();
    for warning in warnings {
        let (first, rest) = warning.text.split_once('\n').unwrap_or((&warning.text, ""));
        text.line(Style::Plain, &format!("warning: {first}"));
        text.push_indented(Style::Plain, rest);
        if outcome.run().options.runs > 1 {
            text.command(&outcome.replay_command());
        }
    }
    text.finish()
}

/// Counts a run that has passed with a broken rule, for the last lines of `cargo test`.
pub(crate) fn repeat_broken_rule_at_exit(outcome: &Outcome) {
    static BROKEN_RULES: Shared<Vec<WarnedRuns>> = Shared::new(Vec::new());
    let Some(warned) = outcome.warning().filter(|it| it.is_broken_rule) else { return };
    let options = &outcome.run().options;
    // A tool that reads the report counts these runs itself.
    if options.report.is_some() {
        return;
    }
    BROKEN_RULES.with(|all| {
        warned.add_to(all);
        let text = all[0].format("", printing::columns());
        early_exit::FINAL_WARNING.with(|last| *last = (text, options.runs));
    });
}

/// Panics if a run passes with a warning, and `DENY_WARNINGS_OF` names the test's package. CI
/// sets this variable for correct solutions.
pub(crate) fn panic_if_denied(outcome: &Outcome) {
    if let Some(warning) = outcome.run().warnings.first()
        && outcome.failure().is_none()
        && std::env::var("DENY_WARNINGS_OF").is_ok_and(|name| name == outcome.run().test.package)
    {
        panic!("correct code gets a warning: {}\n{}", warning.text, outcome.replay_command());
    }
}
