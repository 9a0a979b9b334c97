//! Ends a failure report with what the user needs on the last screen: the verdict and the commands.

use labrt::{Clock, Failure};
use record::FailureKind;

use crate::report::layout::{Layout, Style};
use crate::report::outcome::Outcome;
use crate::report::{diagnosis, search};

/// The rows of a small terminal, without Cargo's error line and the shell's prompt.
const SCREEN_ROWS: usize = 24 - 2;

/// A stuck thread aborts the process, and Cargo describes this in further rows.
const ABORT_ROWS: usize = 6;

/// Ends the report in `text`. Only the report to read first repeats its verdict and names tools.
pub(super) fn write(text: &mut Layout, outcome: &Outcome, failure: &Failure, is_first: bool) {
    let mut footer = text.empty_copy();
    write_command(&mut footer, outcome, is_first);
    if is_first {
        write_tools(&mut footer, outcome);
    }
    write_twin(&mut footer, outcome.twin.as_deref());
    if is_first {
        let abort_rows = if outcome.finding.kind == FailureKind::Stuck { ABORT_ROWS } else { 0 };
        if text.rows() + footer.rows() + abort_rows > SCREEN_ROWS {
            let headline = diagnosis::diagnose(outcome, failure).headline();
            text.line(Style::Strong, &format!("failed: {headline}"));
        }
    }
    text.append(footer);
}

/// Writes the command that runs the test again, and says what it repeats.
fn write_command(text: &mut Layout, outcome: &Outcome, is_first: bool) {
    let config = &outcome.options.config;
    let label = match config.clock {
        Clock::Virtual if outcome.finding.needs_linux => {
            &format!("seed {:#x}; this test replays only on Linux:", config.seed)
        }
        Clock::Virtual if is_first && outcome.web_command().is_some() => {
            &format!("seed {:#x}; to run it again, or to watch it:", config.seed)
        }
        Clock::Virtual => &format!("seed {:#x}; to run it again:", config.seed),
        Clock::Real => "a real-time run cannot be repeated exactly; to try again:",
    };
    text.line(Style::Advice, label);
    text.command(&outcome.replay_command());
}

/// Writes the diagnosis of a real-time test's simulated version, which knows more about the bug.
pub(super) fn write_twin(text: &mut Layout, twin: Option<&Outcome>) {
    let Some((twin, failure)) = twin.zip(twin.and_then(Outcome::failure)) else { return };
    text.line(
        Style::Failure,
        &format!("the simulated version {} fails too:", twin.test.short_name()),
    );
    if twin.violation_lines.is_empty() {
        text.push_indented(Style::Strong, &diagnosis::headline_with_caveat(twin, failure));
    } else {
        text.push_indented(Style::Strong, &twin.violation_lines.join("\n"));
    }
    write_command(text, twin, false);
}

fn write_tools(text: &mut Layout, outcome: &Outcome) {
    let options = &outcome.options;
    let has_steps = options.config.clock == Clock::Virtual && outcome.totals.is_some();
    if let Some(command) = outcome.web_command() {
        text.command(&command);
    } else if has_steps && outcome.finding.kind != FailureKind::Stuck {
        let words = search::suggestion(outcome);
        let mut line = format!("add LAB_GREP={} to search the run", printing::shell_quoted(&words));
        if options.bundle.is_none() {
            line += ", or LAB_BUNDLE=bundles to draw it";
        }
        text.line(Style::Advice, &line);
    } else if !options.config.backtrace {
        text.line(Style::Advice, "add LAB_BACKTRACE=1 to see the calls of all threads");
    }
}
