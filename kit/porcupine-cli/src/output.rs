//! Formats check results: a line for one history, a table for several, or JSON.

use std::fmt::Write;
use std::time::Duration;

use comfy_table::{CellAlignment, Table, presets};
use porcupine::{Counts, Verdict};
use printing::escaped_name;
use serde_json::json;

use crate::CheckResult;

/// Returns human-readable output, optionally with the search's statistics.
pub(crate) fn format_text(results: &[CheckResult], counts: bool) -> String {
    match results {
        [result] => format_line(result, counts),
        several => format_table(several, counts),
    }
}

fn format_line(result: &CheckResult, counts: bool) -> String {
    let CheckResult { file, operations, report, reason, time, .. } = result;
    let Counts { steps, insertions, depth } = report.counts;
    let plural = if *operations == 1 { "" } else { "s" };
    let partitions = match report.partitions.len() {
        1 => String::new(),
        partitions => format!(" in {partitions} partitions"),
    };
    let mut text = format!(
        "{}: {}: {operations} operation{plural}{partitions}, {} ms",
        escaped_name(file),
        verdict_text(report.verdict),
        format_millis(*time),
    );
    if counts {
        text += &format!(" (steps={steps} insertions={insertions} depth={depth})");
    }
    if let Some(reason) = reason {
        text.push_str("\n    ");
        printing::escape(reason.as_bytes(), '\t', &mut text);
    }
    text + "\n"
}

/// The number of columns without counts.
const BASE_COLUMN_COUNT: usize = 5;

fn format_table(results: &[CheckResult], counts: bool) -> String {
    let width = if counts { BASE_COLUMN_COUNT + 3 } else { BASE_COLUMN_COUNT };
    let mut table = Table::new();
    table.load_style(presets::NOTHING);
    table.set_header(
        ["file", "verdict", "operations", "partitions", "ms", "steps", "insertions", "depth"]
            .into_iter()
            .take(width),
    );
    for column in table.column_iter_mut().skip(2) {
        column.set_cell_alignment(CellAlignment::Right);
    }
    for CheckResult { file, operations, report, time, .. } in results {
        let Counts { steps, insertions, depth } = report.counts;
        table.add_row(
            [
                escaped_name(file).into_owned(),
                verdict_text(report.verdict).to_owned(),
                operations.to_string(),
                report.partitions.len().to_string(),
                format_millis(*time),
                steps.to_string(),
                insertions.to_string(),
                depth.to_string(),
            ]
            .into_iter()
            .take(width),
        );
    }
    format!("{}\n{}", table.trim_fmt(), format_totals(results))
}

fn format_totals(results: &[CheckResult]) -> String {
    let count = |verdict| results.iter().filter(|result| result.report.verdict == verdict).count();
    let time: Duration = results.iter().map(|result| result.time).sum();
    let mut text = format!("{} histories in {} ms:", results.len(), format_millis(time));
    for verdict in [Verdict::Ok, Verdict::Illegal, Verdict::Unknown] {
        if count(verdict) > 0 {
            let comma = if text.ends_with(':') { "" } else { "," };
            write!(text, "{comma} {} {}", count(verdict), verdict_text(verdict))
                .expect("writing to a String cannot fail");
        }
    }
    text + "\n"
}

pub(crate) fn verdict_text(verdict: Verdict) -> &'static str {
    match verdict {
        Verdict::Ok => "linearizable",
        Verdict::Illegal => "NOT linearizable",
        Verdict::Unknown => "not decided",
    }
}

fn format_millis(time: Duration) -> String {
    format!("{:.2}", time.as_secs_f64() * 1e3)
}

/// Returns a JSON array with an object for each history.
pub(crate) fn format_json(results: &[CheckResult]) -> String {
    let result = |result: &CheckResult| {
        let partitions: Vec<_> = (result.report.partitions.iter())
            .map(|part| counts_json(part.verdict, part.operations.len(), part.counts))
            .collect();
        let mut all = counts_json(result.report.verdict, result.operations, result.report.counts);
        all["file"] = json!(result.file.display().to_string());
        all["model"] = json!(result.model.to_string());
        all["ms"] = json!(result.time.as_secs_f64() * 1e3);
        all["partitions"] = json!(partitions);
        all
    };
    let all: Vec<_> = results.iter().map(result).collect();
    format!("{:#}\n", json!(all))
}

fn counts_json(verdict: Verdict, operations: usize, counts: Counts) -> serde_json::Value {
    let verdict = match verdict {
        Verdict::Ok => "ok",
        Verdict::Illegal => "illegal",
        Verdict::Unknown => "unknown",
    };
    let Counts { steps, insertions, depth } = counts;
    json!({
        "verdict": verdict,
        "operations": operations,
        "steps": steps,
        "insertions": insertions,
        "depth": depth,
    })
}
