//! Ends a failure report with what the user needs on the last screen: the verdict and the commands.
//!
//! `bughunt` recognizes the footer by a line that begins with `failed: ` or `seed 0x`.

use labrt::Clock;
use record::FailureKind;

use crate::report::failure_report::Screen;
use crate::report::layout::{Layout, Style};
use crate::report::outcome::FailedRun;
use crate::report::{diagnosis, difference, search};

/// The rows of a small terminal, without Cargo's error line and the shell's prompt.
const SCREEN_ROWS: usize = 24 - 2;

/// A stuck thread aborts the process, and Cargo describes this in further rows.
const ABORT_ROWS: usize = 6;

/// Ends the report in `text`. Only the report to read first repeats its verdict and names tools.
pub(super) fn write(text: &mut Layout, failed: &FailedRun, screen: &mut Screen) {
    let is_first = screen.is_new("the tools");
    let mut footer = text.empty_copy();
    write_command(&mut footer, failed, is_first);
    if is_first {
        write_tools(&mut footer, failed);
    }
    write_twin(&mut footer, failed.details.twin.as_deref());
    if is_first {
        let abort_rows = if failed.finding.kind == FailureKind::Stuck { ABORT_ROWS } else { 0 };
        if text.rows() + footer.rows() + abort_rows + screen.rows_below > SCREEN_ROWS {
            text.line(Style::Strong, &format!("failed: {}", headline(failed)));
        }
    }
    text.append(footer);
}

/// Returns the headline. The rest of the verdict has left the screen, so this keeps its most
/// specific sentence, and its doubt.
fn headline(failed: &FailedRun) -> String {
    let mut diagnosis = diagnosis::diagnose(failed);
    if let Some(reason) = &failed.finding.reason
        && failed.violation_lines().is_empty()
        && failed.details.broken_rule.is_none()
    {
        diagnosis.sentence = printing::without_middle(reason, diagnosis::HEAD_TAIL_CHARS);
    }
    if let Some(doubt) = failed.run.violation.as_ref().and_then(|it| it.doubt.as_ref()) {
        if difference::shown(failed).is_some() {
            // The difference is directly above, and has the likelier place.
            diagnosis.places.clear();
        } else if !diagnosis.places.is_empty() {
            diagnosis.places.push(format!("or {doubt}"));
        }
    }
    diagnosis.headline()
}

/// Writes the command that runs the test again, and says what it repeats.
fn write_command(text: &mut Layout, failed: &FailedRun, is_first: bool) {
    let config = &failed.run.options.config;
    let label = match config.clock {
        Clock::Virtual if failed.finding.needs_linux => {
            &format!("seed {:#x}; this test replays only on Linux:", config.seed)
        }
        Clock::Virtual if is_first && failed.web_command().is_some() => {
            &format!("seed {:#x}; to run it again, or to watch it:", config.seed)
        }
        Clock::Virtual => &format!("seed {:#x}; to run it again:", config.seed),
        Clock::Real => "a real-time run cannot be repeated exactly; to try again:",
    };
    text.line(Style::Advice, label);
    let command =
        if text.is_for_stderr() { failed.short_command() } else { failed.replay_command() };
    text.command(&command);
}

/// Writes the diagnosis of a real-time test's simulated version, which knows more about the bug.
pub(super) fn write_twin(text: &mut Layout, twin: Option<&FailedRun>) {
    let Some(twin) = twin else { return };
    text.line(
        Style::Failure,
        &format!("the simulated version {} fails too:", twin.run.test.short_name()),
    );
    if twin.violation_lines().is_empty() {
        text.push_indented(Style::Strong, &diagnosis::headline_with_caveat(twin));
    } else {
        text.push_indented(Style::Strong, &twin.violation_lines().join("\n"));
    }
    write_command(text, twin, false);
}

fn write_tools(text: &mut Layout, failed: &FailedRun) {
    let options = &failed.run.options;
    let has_steps = failed.run.is_virtual() && failed.run.counts.totals.is_some();
    // The watchdog has already tried, for example after a stack overflow in the allocator.
    let lacks_calls =
        failed.finding.kind == FailureKind::Stuck && failed.details.backtraces.is_empty();
    if let Some(command) = failed.web_command() {
        text.command(&command);
    } else if has_steps && failed.finding.kind != FailureKind::Stuck {
        let search = search::suggestion(failed).map(|it| format!("{it} to search the run"));
        let advice = match (search, &options.bundle) {
            (Some(search), None) => format!("add {search}, or LAB_BUNDLE=bundles to draw it"),
            (Some(search), Some(_)) => format!("add {search}"),
            (None, None) => "add LAB_BUNDLE=bundles to draw the run".to_owned(),
            (None, Some(_)) => return,
        };
        text.line(Style::Advice, &advice);
    } else if !options.config.backtrace && !lacks_calls {
        text.line(Style::Advice, "add LAB_BACKTRACE=1 to see the calls of all threads");
    }
}
