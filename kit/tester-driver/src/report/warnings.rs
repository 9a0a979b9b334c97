//! Prints each test warning once per process, however many runs raise it, and counts these runs.

use std::collections::BTreeSet;

use record::warning::WarnedRuns;

use crate::report::layout::{Layout, Style};
use crate::report::outcome::Outcome;
use tester_core::run::console;
use tester_core::run::context::Context;
use tester_core::run::output::Warning;
use tester_core::run::sampler::StateForm;

/// The warnings of a suite.
#[derive(Default)]
pub(crate) struct Warnings {
    shown_subjects: BTreeSet<String>,
    broken_rules: Vec<WarnedRuns>,
    /// The warning about a server that was not freed, if there was one.
    pub(crate) leak: String,
}

impl Warnings {
    /// Returns whether the suite has not warned about this subject yet, and will do so now.
    pub(crate) fn is_new(&mut self, subject: &str) -> bool {
        self.shown_subjects.insert(subject.to_owned())
    }

    pub(crate) fn has_shown(&self, subject: &str) -> bool {
        self.shown_subjects.contains(subject)
    }

    /// Warns once about atomics that bypass the simulator.
    pub(crate) fn warn_of_core_atomics(&mut self) {
        if !self.is_new("core's atomics") {
            return;
        }
        let lints = lints::core_atomics();
        if !lints.is_empty() {
            console::print_wrapped(format!(
                "warning: the simulator cannot see core::sync::atomic, so the tests may miss races\n    {}\n",
                lints.join("\n    ")
            ));
        }
    }

    /// Formats the warnings that have not been shown yet.
    pub(crate) fn format_new(&mut self, outcome: &Outcome) -> String {
        self.format(outcome, outcome.run().options.runs > 1)
    }

    /// Like [`Self::format_new`]. With `has_commands`, each ends with the command for its seed.
    pub(crate) fn format(&mut self, outcome: &Outcome, has_commands: bool) -> String {
        // The report of a failure begins with its broken rule.
        let in_report = outcome.failed().and(outcome.breach()).map(Warning::subject_of);
        let mut text = Layout::plain();
        for warning in &outcome.run().warnings {
            if in_report.as_ref() == Some(&warning.subject) || !self.is_new(&warning.subject) {
                continue;
            }
            if warning.subject == Warning::LEAK_SUBJECT {
                self.leak = format!("warning: {}\n", warning.text.replace('\n', "\n    "));
            }
            let (first, rest) = warning.text.split_once('\n').unwrap_or((&warning.text, ""));
            text.line(Style::Plain, &format!("warning: {first}"));
            text.push_indented(Style::Plain, rest);
            if has_commands {
                text.command(&outcome.replay_command());
            }
        }
        text.finish()
    }

    /// Counts a run that has passed with a broken rule. Returns the last lines of `cargo test`.
    pub(crate) fn count_broken_rule(&mut self, outcome: &Outcome) -> Option<String> {
        // A tool that reads the report counts these runs itself.
        let is_counted = outcome.run().options.report.is_none();
        let warned = outcome.warning().filter(|it| it.is_broken_rule && is_counted)?;
        warned.add_to(&mut self.broken_rules);
        Some(self.broken_rules[0].format("", printing::columns()))
    }
}

/// Warns about the states that the sampler could not read.
pub(crate) fn warn_of_missed_states(context: &Context) {
    let sampler = &context.state().servers.sampler;
    for (form, subject) in [(StateForm::View, "a view"), (StateForm::Description, "a description")]
    {
        if let Some(line) = sampler.first_panic(form) {
            context.state().warn_about(subject.to_owned(), line);
        }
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
