//! Prints the history of one replicated log entry as a chart with findings (`--command N`).
//!
//! ```text
//! entry #7 on 3 servers; time in s, gap in ms
//!
//!    time       gap  S0                S1                S2
//!  0.2345            starts in T3
//!  0.2345      +0.0  sends to S1 S2
//!  0.2351      +0.6                    saves
//! ```
//!
//! Rows are sorted by time. Each row is in the column of its server. `gap` is the time
//! since the previous row. Times come from a bundle's trace, in nanoseconds, or from a
//! log, in tenths of milliseconds. A row for an action of the test is as wide as all
//! columns together.

use std::io::{self, Write};

use super::filter::Filter;
use super::findings::findings;
use super::printer::Printer;
use super::step::{Step, StepKind};
use super::timeline::{Row, RowKind, Timeline};
use super::timestamp::Timestamp;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Resolution {
    /// Tenths of milliseconds, from a log.
    TenthMillis,
    /// Microseconds, from a trace.
    Micros,
}

impl Resolution {
    /// Returns the width, in cells, of the time and the gap in front of the columns.
    pub(crate) fn margin_width(self) -> usize {
        self.format_margin(0, Some(0)).len() + 2
    }

    /// Formats time and gap for the front of a row. Both arguments are in microseconds.
    fn format_margin(self, time: u64, gap: Option<u64>) -> String {
        let (time, gap) = (time as f64 / 1e6, gap.map(|gap| gap as f64 / 1e3));
        match (self, gap) {
            (Resolution::TenthMillis, Some(gap)) => format!("{time:>9.4} {gap:>+10.1}"),
            (Resolution::TenthMillis, None) => format!("{time:>9.4}"),
            (Resolution::Micros, Some(gap)) => format!("{time:>11.6} {gap:>+12.3}"),
            (Resolution::Micros, None) => format!("{time:>11.6}"),
        }
    }

    /// Returns the heading above time and gap.
    fn margin_heading(self) -> String {
        match self {
            Resolution::TenthMillis => format!("{:>9} {:>10}", "time", "gap"),
            Resolution::Micros => format!("{:>11} {:>12}", "time", "gap"),
        }
    }
}

/// Prints a group's timeline: the rows that pass the filter, and the findings from all rows.
pub(crate) fn print<W: Write>(
    group: &str,
    timeline: &Timeline,
    resolution: Resolution,
    filter: &Filter,
    printer: &mut Printer<W>,
) -> io::Result<()> {
    let Timeline { index, servers, .. } = timeline;
    let of = if group.is_empty() { String::new() } else { format!(" of {group}") };
    let count = servers.len();
    printer.print_note(&format!("entry #{index}{of} on {count} servers; time in s, gap in ms"))?;
    printer.print_note("")?;
    printer.print_column_heads(&resolution.margin_heading(), servers.clone())?;
    let mut last = None;
    let wanted = |row: &Row| filter.accepts(row.topic(), Timestamp::from_micros(row.from));
    for row in timeline.rows().into_iter().filter(wanted) {
        let gap = last.map(|last| row.from.saturating_sub(last));
        let margin = resolution.format_margin(row.from, gap);
        print_row(&row, &margin, resolution, printer)?;
        last = Some(row.until);
    }
    printer.print_note("")?;
    findings(timeline).iter().try_for_each(|sentence| printer.print_note(sentence))
}

fn print_row<W: Write>(
    row: &Row,
    margin: &str,
    resolution: Resolution,
    printer: &mut Printer<W>,
) -> io::Result<()> {
    let topic = row.topic();
    match &row.content {
        RowKind::TestActions(texts) => {
            let text = texts.join(", ") + &repeat_suffix(row, texts.len(), resolution);
            // Add spaces, so that the text starts at the first column.
            printer.print_full_width(&format!("{margin}  "), topic, text.as_bytes())
        }
        RowKind::Step(step) => {
            printer.print_in_column(margin, step.server, topic, describe_step(step).as_bytes())
        }
        RowKind::Mention(mention) => {
            let text = mention.text.clone() + &repeat_suffix(row, 1, resolution);
            printer.print_in_column(margin, mention.server, topic, text.as_bytes())
        }
        RowKind::Sends { server, to } => {
            let peers: Vec<String> = to.iter().map(|server| format!("S{server}")).collect();
            let text =
                format!("sends to {}{}", peers.join(" "), repeat_suffix(row, to.len(), resolution));
            printer.print_in_column(margin, *server, topic, text.as_bytes())
        }
    }
}

/// Returns the text at the end of a row that has more events than it shows: the number
/// of events, and the time of the last one.
fn repeat_suffix(row: &Row, shown: usize, resolution: Resolution) -> String {
    if row.count <= shown as u64 {
        return String::new();
    }
    let last = resolution.format_margin(row.until, None);
    format!(" (x{}, last {})", row.count, last.trim_start())
}

/// Describes a step for the column of its server.
fn describe_step(step: &Step) -> String {
    let verb = step.kind.verb();
    let mut text = match step.kind {
        StepKind::Snapshot => format!("{verb} up to #{}", step.last),
        StepKind::Install | StepKind::Restore => {
            format!("{verb} a snapshot up to #{}", step.last)
        }
        _ => verb.to_owned(),
    };
    match step.term {
        Some(term) if step.kind == StepKind::Start => text.push_str(&format!(" in T{term}")),
        Some(term) => text.push_str(&format!(" (T{term})")),
        None => {}
    }
    text
}
