//! `--command N`: prints the history of one entry as a chart, with findings below.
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
use super::moment::Moment;
use super::page::Page;
use super::step::{Step, StepKind};
use super::timeline::{Content, Row, Timeline};

/// The resolution of times.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Resolution {
    /// Tenths of milliseconds, from a log.
    Tenths,
    /// Microseconds, from a trace.
    Micros,
}

impl Resolution {
    /// Returns the width, in cells, of the time and the gap in front of the columns.
    pub(crate) fn margin(self) -> usize {
        self.margin_of(0, Some(0)).len() + 2
    }

    /// Formats time and gap for the front of a row. Both arguments are in microseconds.
    fn margin_of(self, time: u64, gap: Option<u64>) -> String {
        let (time, gap) = (time as f64 / 1e6, gap.map(|gap| gap as f64 / 1e3));
        match (self, gap) {
            (Resolution::Tenths, Some(gap)) => format!("{time:>9.4} {gap:>+10.1}"),
            (Resolution::Tenths, None) => format!("{time:>9.4}"),
            (Resolution::Micros, Some(gap)) => format!("{time:>11.6} {gap:>+12.3}"),
            (Resolution::Micros, None) => format!("{time:>11.6}"),
        }
    }

    /// Returns the heading above time and gap.
    fn title(self) -> String {
        match self {
            Resolution::Tenths => format!("{:>9} {:>10}", "time", "gap"),
            Resolution::Micros => format!("{:>11} {:>12}", "time", "gap"),
        }
    }
}

/// Prints a group's timeline: the rows that pass the filter, and the findings from all rows.
pub(crate) fn print<W: Write>(
    group: &str,
    timeline: &Timeline,
    clock: Resolution,
    filter: &Filter,
    page: &mut Page<W>,
) -> io::Result<()> {
    let Timeline { index, servers, .. } = timeline;
    let of = if group.is_empty() { String::new() } else { format!(" of {group}") };
    let count = servers.len();
    page.print_note(&format!("entry #{index}{of} on {count} servers; time in s, gap in ms"))?;
    page.print_note("")?;
    page.print_column_heads(&clock.title(), servers.clone())?;
    let mut last = None;
    let wanted = |row: &Row| filter.wants(row.topic(), Moment::of_micros(row.from));
    for row in timeline.rows().into_iter().filter(wanted) {
        let gap = last.map(|last| row.from.saturating_sub(last));
        let margin = clock.margin_of(row.from, gap);
        print_row(&row, &margin, clock, page)?;
        last = Some(row.until);
    }
    page.print_note("")?;
    findings(timeline).iter().try_for_each(|sentence| page.print_note(sentence))
}

fn print_row<W: Write>(
    row: &Row,
    margin: &str,
    clock: Resolution,
    page: &mut Page<W>,
) -> io::Result<()> {
    let topic = row.topic();
    match &row.content {
        Content::Remarks(texts) => {
            let text = texts.join(", ") + &repeated(row, texts.len(), clock);
            // Add spaces, so that the text starts at the first column.
            page.print_full_width(&format!("{margin}  "), topic, text.as_bytes())
        }
        Content::Step(step) => {
            page.print_in_column(margin, step.server, topic, words(step).as_bytes())
        }
        Content::Note(note) => {
            let text = note.text.clone() + &repeated(row, 1, clock);
            page.print_in_column(margin, note.server, topic, text.as_bytes())
        }
        Content::Sends { server, to } => {
            let peers: Vec<String> = to.iter().map(|server| format!("S{server}")).collect();
            let text = format!("sends to {}{}", peers.join(" "), repeated(row, to.len(), clock));
            page.print_in_column(margin, *server, topic, text.as_bytes())
        }
    }
}

/// Returns the text at the end of a row that has more events than it shows: the number
/// of events, and the time of the last one.
fn repeated(row: &Row, shown: usize, clock: Resolution) -> String {
    if row.times <= shown as u64 {
        return String::new();
    }
    let last = clock.margin_of(row.until, None);
    format!(" (x{}, last {})", row.times, last.trim_start())
}

/// Describes a step for the column of its server.
fn words(step: &Step) -> String {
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
