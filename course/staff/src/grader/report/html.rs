//! Formats the grades as a web page.

use std::fmt::Write;

use super::{forgery_note, score_reason, summary};
use crate::grader::results::{Grade, Results, TestGrade};

const HTML_HEADER: &str = include_str!("page.html");

/// Returns the results as a page: a table of all submissions, and a table for each one.
pub(crate) fn to_html(results: &Results) -> String {
    let mut text = HTML_HEADER.to_owned();
    let _ =
        writeln!(text, "<p>The labs of {}, with the kit {}.", results.year, escape(&results.kit));
    text.push_str("<table>\n<tr><th>submission<th>points<th>of<th>undecided checks\n");
    for (number, (name, row)) in results.rows().into_iter().enumerate() {
        let name = escape(name);
        let _ = match row {
            Ok(grade @ Grade { points, of, unknown, .. }) => {
                let forged = forgery_note(grade).map(|line| format!(" <b>{line}</b>"));
                let forged = forged.unwrap_or_default();
                writeln!(
                    text,
                    "<tr><td><a href=\"#s{number}\">{name}</a>{forged}<td>{points}<td>{of}<td>{unknown}"
                )
            }
            Err(fault) => {
                let fault = escape(&fault.to_string());
                writeln!(
                    text,
                    "<tr class=\"failed\"><td>{name}<td colspan=\"3\">not graded: {fault}"
                )
            }
        };
    }
    text.push_str("</table>\n");
    for (number, row) in results.rows().into_values().enumerate() {
        let Ok(grade) = row else { continue };
        let _ = writeln!(text, "<h2 id=\"s{number}\">{}</h2>", escape(&summary(grade)));
        for remark in grade.remarks() {
            let _ = writeln!(text, "<pre>{}</pre>", escape(remark.trim_end()));
        }
        text.push_str("<table>\n<tr><th>test<th>points<th>of<th>result\n");
        for test in &grade.tests {
            let TestGrade { points, of, tally, .. } = test;
            let class = match tally.unknown {
                _ if points < of => "failed",
                0 => "passed",
                _ => "undecided",
            };
            let (name, reason) = (escape(tally.name()), escape(&score_reason(grade, test)));
            let _ = write!(text, "<tr class=\"{class}\"><td>{} {name}", escape(&tally.package));
            let _ = write!(text, "<td>{points}<td>{of}<td>{reason}");
            if let Some(first) = tally.failures.first() {
                let _ = write!(text, "<br><code>{}</code>", escape(&first.replay));
            }
            text.push('\n');
        }
        text.push_str("</table>\n");
    }
    text
}

fn escape(text: &str) -> String {
    quick_xml::escape::escape(printing::escaped_lines(text)).into_owned()
}
