//! Formats the results of a trace search (`LAB_GREP`), and suggests a search for a failure.

use record::matches::{self, Matches};

use crate::program::early_exit;
use crate::program::invocation::invocation;
use crate::report::outcome::{FailedRun, Run};
use tester_core::run::options::RunOptions;

/// Hands the matches to `lab grep`, if it has started this test. Returns the lines left to print.
pub(crate) fn export_matches(matches: Matches) -> Vec<String> {
    let Some(file) = std::env::var_os(matches::PATH_VAR) else { return matches.into_lines() };
    let json = serde_json::to_vec(&matches).expect("numbers and strings serialize to JSON");
    if let Err(error) = std::fs::write(&file, json) {
        printing::error_line!("error: cannot write the matches to {}: {error}", file.display());
        early_exit::end_process(2);
    }
    matches.heading
}

/// Returns the lines that answer `LAB_GREP`, or nothing without a search.
pub(crate) fn format_result(run: &Run, matches: &[String]) -> String {
    if RunOptions::query().is_none() {
        String::new()
    } else if !run.is_virtual() {
        "cannot search: a run in real time records no steps; use a simulated test\n".to_owned()
    } else if matches.is_empty() {
        "cannot search: the run does not end, or its seed gives a different run\n".to_owned()
    } else if invocation().stderr_is_terminal {
        // Only the first row of a step begins at the margin.
        let lines = matches.iter().map(|line| line.trim_start());
        lines.map(|line| printing::wrap(line, printing::columns())).collect()
    } else {
        // A filter such as grep needs each step on one line.
        matches.join("\n") + "\n"
    }
}

/// Returns the variables of the search that the trace summary or the custom report suggests.
pub(super) fn suggestion(failed: &FailedRun) -> Option<String> {
    let custom = failed.details.suggested_search.clone().map(|words| (words, None));
    let (words, since) = custom.or(failed.explanation.summary.as_ref()?.story.search.clone())?;
    // Rounding up would exclude the first call.
    let millis = since.map(|nanos| nanos / 1_000_000).filter(|&it| it > 0);
    let time = millis.map(|it| format!(" LAB_TIME={:.3}..", it as f64 / 1e3));
    Some(format!("LAB_GREP={}{}", printing::shell_quoted(&words), time.unwrap_or_default()))
}
