//! Draws the logs as the paper does: a row for each server, and a box with its term for each entry.

use std::ops::RangeInclusive;

use bytes::Bytes;
use tester::scenario::States;

use super::contains;
use crate::view::{Entry, View};

/// The maximum number of log indexes in a drawing. It shows the latest ones.
const INDEXES: u64 = 12;

/// The number of characters in a box.
const WIDTH: usize = 5;

pub(super) struct Drawing {
    pub(super) rows: Vec<Row>,
    /// A view has only the terms of the entries. These are their commands.
    pub(super) commands: Vec<Started>,
}

/// A command that `start` has accepted.
pub(super) struct Started {
    pub(super) entry: Entry,
    pub(super) word: String,
    pub(super) bytes: Bytes,
    /// The servers that have got it, from `start` or in a message.
    pub(super) receivers: Vec<usize>,
}

#[derive(Default)]
pub(super) struct Row {
    pub(super) role: &'static str,
    pub(super) term: u64,
    pub(super) view: Option<View>,
    pub(super) applied: Vec<String>,
    pub(super) is_paused: bool,
}

impl Drawing {
    pub(super) fn new(servers: usize) -> Self {
        Drawing { rows: (0..servers).map(|_| Row::default()).collect(), commands: Vec::new() }
    }

    /// Notes the commands that a message gives to a server with this view.
    pub(super) fn receive(&mut self, server: usize, view: Option<&View>, message: &[u8]) {
        for Started { entry: (index, term), bytes, receivers, .. } in &mut self.commands {
            // A server that has the entry before it gets the command has stored something else.
            let has_entry = view.is_some_and(|view| view.term_at(*index) == Some(*term));
            if !has_entry && !receivers.contains(&server) && contains(message, bytes) {
                receivers.push(server);
            }
        }
    }

    /// Returns the command in an entry of a server that has `applied` these commands, or `?`.
    pub(super) fn command<'a>(
        &'a self,
        server: usize,
        (index, term): (u64, Option<u64>),
        applied: &'a [String],
    ) -> &'a str {
        let applied = applied.get(index as usize - 1);
        let mut command = applied;
        if let Some(term) = term {
            let candidates = self.commands.iter().filter(|it| it.entry.0 == index);
            // A wrong Raft can overwrite an entry that it has applied, as in Figure 8.
            let is_overwritten =
                candidates.clone().any(|it| it.entry.1 != term && Some(&it.word) == applied);
            if applied.is_none() || is_overwritten {
                let mut given = candidates.filter(|it| it.receivers.contains(&server));
                command = given.rfind(|it| it.entry.1 == term).map(|it| &it.word);
            }
        }
        command.map_or("?", String::as_str)
    }

    pub(super) fn table(&self) -> States {
        let last = self.rows.iter().flat_map(|row| &row.view).map(|view| view.last().0).max();
        let end = last.unwrap_or(0);
        let indexes = end.saturating_sub(INDEXES) + 1..=end;
        let mut heading = "          term ".to_owned();
        heading += if last.is_some() { "vote commit applied" } else { "applied" };
        heading.extend(indexes.clone().map(|index| format!("{index:>WIDTH$} ")));
        let mut rows = Vec::new();
        for (server, Row { role, term, view, applied, is_paused }) in self.rows.iter().enumerate() {
            let rest = match view {
                Some(view) => {
                    let vote = view.voted_for.map_or("-".to_owned(), |server| format!("S{server}"));
                    let log = self.log(server, view, indexes.clone());
                    format!("{vote:>4} {:6} {:7} {log}", view.commit_index, applied.len())
                }
                None => applied.join(" "),
            };
            let row = format!("S{server} {role:6} {term:4} {rest}");
            rows.push(
                row.trim_end().to_owned() + if *is_paused { " (service paused)" } else { "" },
            );
        }
        States { heading: heading.trim_end().to_owned(), rows }
    }

    fn log(&self, server: usize, view: &View, indexes: RangeInclusive<u64>) -> String {
        let mut boxes = String::new();
        for index in indexes {
            let mut text = match view.term_at(index) {
                _ if index <= view.snapshot_index => "░".repeat(WIDTH),
                Some(term) => {
                    let applied = &self.rows[server].applied;
                    format!("{term} {}", self.command(server, (index, Some(term)), applied))
                }
                None => break,
            };
            if text.chars().count() > WIDTH {
                text = format!("{text:.0$}…", WIDTH - 1);
            }
            boxes += &format!("│{text:^WIDTH$}");
        }
        if boxes.is_empty() { boxes } else { boxes + "│" }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_box_has_only_a_command_that_its_server_has_got() {
        let mut drawing = Drawing::new(2);
        for (entry, word) in [((1, 1), "a"), ((2, 1), "b"), ((2, 2), "c")] {
            let bytes = Bytes::from(word);
            drawing.commands.push(Started { entry, word: word.into(), bytes, receivers: vec![0] });
        }
        drawing.receive(1, None, b"a message with c");
        for (server, term, applied, expected) in [
            (0, 1, "", "b"),
            (1, 1, "", "?"),
            (1, 2, "", "c"),
            // The server has stored `a` twice.
            (0, 1, "a a", "a"),
            // The server has overwritten what it has applied.
            (0, 2, "a b", "c"),
        ] {
            let applied = Vec::from_iter(applied.split_whitespace().map(String::from));
            assert_eq!(drawing.command(server, (2, Some(term)), &applied), expected, "{applied:?}");
        }
    }
}
