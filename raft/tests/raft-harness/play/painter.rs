//! Describes a Raft for `lab play --web`. Without a view, its log has only the applied commands.

use std::sync::Arc;

use tester::scenario::{Entry, Painter, Party, Status, read_view};

use super::{Drawing, Play, RaftNode, word};
use crate::view::View;

/// A wrong view may have any snapshot index, so the picture of a log ends here.
const MAX_INDEX: u64 = 10_000;

pub(super) fn new(play: &Play) -> Painter<RaftNode> {
    let drawing = Arc::clone(&play.drawing);
    let ledger = Arc::clone(&play.h.ledger);
    Box::new(move |server, node, party| {
        let view = node.and_then(|node| read_view(party, || node.view()));
        let applied = Vec::from_iter(ledger.applied(server).iter().map(word));
        drawing.with(|drawing| paint(party, drawing, server, view.as_ref(), &applied));
        if !party.is_down && applied.len() > ledger.snapshot_end(server) {
            party.offer("Take a snapshot", format!("snapshot S{server}"));
        }
        match node.map(|node| node.valve().is_paused()) {
            Some(true) => {
                party.caption.push("service paused".to_owned());
                party.offer("Let its service take one message", format!("take S{server}"));
                party.offer("Resume its service", format!("resume S{server}"));
            }
            Some(false) => party.offer("Pause its service", format!("pause S{server}")),
            None => {}
        }
    })
}

fn paint(party: &mut Party, drawing: &Drawing, s: usize, view: Option<&View>, applied: &[String]) {
    // A server that is down or locked keeps what the latest command has seen.
    let row = &drawing.rows[s];
    let view = view.or(row.view.as_ref());
    let term = view.map_or(row.term, |view| view.term);
    party.epoch = Some(term);
    party.leads = !party.is_down && view.map_or(row.role == "leader", |view| view.is_leader);
    if party.leads {
        party.caption.push(format!("leads term {term}"));
        party.offer("Start a command", format!("start S{s} $"));
        party.offer("Run its clock for 100 ms", format!("tick S{s} 100ms"));
    } else {
        party.caption.push(format!("term {term}"));
        if let Some(vote) = view.and_then(|view| view.voted_for) {
            party.caption.push(format!("voted S{vote}"));
        }
        if !party.is_down {
            party.offer("Time out", format!("timeout S{s}"));
        }
    }
    match view {
        Some(view) => party.log = log(drawing, s, view, applied),
        None => {
            for command in applied {
                party.log.push(Entry {
                    epoch: None,
                    text: command.clone(),
                    status: Status::Applied,
                });
            }
        }
    }
}

fn log(drawing: &Drawing, server: usize, view: &View, applied: &[String]) -> Vec<Entry> {
    let mut log = Vec::new();
    for index in 1..=view.last().0.min(MAX_INDEX) {
        let term = view.term_at(index);
        let command = drawing.command(server, (index, term), applied);
        let status = if index <= view.snapshot_index {
            Status::Snapshot
        } else if applied.get(index as usize - 1).is_some_and(|it| it == command) {
            Status::Applied
        } else if index <= view.commit_index {
            Status::Committed
        } else {
            Status::Stored
        };
        log.push(Entry { epoch: term, text: command.to_owned(), status });
    }
    log
}
