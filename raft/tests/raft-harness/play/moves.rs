//! Generates the commands from which `lab search` builds scenarios. They do not need `Raft::view`.

use tester::scenario::{Lab, Moves};

use super::{Play, Row};

pub(super) fn add_all(play: &Play, rows: &[Row], moves: &mut Moves) {
    // Before part 2C a server saves nothing, and may forget its vote.
    let saves = play.cluster().total_saved() > 0;
    moves.add("run", 2, "run 200ms".to_owned());
    for (s, row) in rows.iter().enumerate() {
        if saves {
            moves.add("restart", 6, format!("restart S{s}"));
        }
        let uncovered = row.applied.get(play.h.ledger.snapshot_end(s)..).unwrap_or_default();
        if !uncovered.is_empty() {
            moves.add("snapshot", 8, format!("snapshot S{s}"));
        }
        if let [first, _, ..] = uncovered {
            moves.add("snapshot", 8, format!("snapshot S{s} through {first}"));
        }
        if row.is_paused {
            moves.add("take", 10, format!("take S{s}"));
            moves.add("resume", 3, format!("resume S{s}"));
        } else if moves.allows("start") {
            moves.add("pause", 6, format!("pause S{s}"));
        }
        if row.role == "leader" {
            add_for_leader(play, rows, s, moves);
        } else {
            add_for_follower(play, rows, s, moves);
        }
    }
}

fn add_for_follower(play: &Play, rows: &[Row], s: usize, moves: &mut Moves) {
    let peers = peers_of(s, rows);
    let has_leader = rows.iter().any(|row| row.role == "leader" && is_in_latest_term(row, rows));
    let weight = if has_leader { 10 } else { 40 };
    moves.add_with("elect", weight, format!("campaign S{s} to * briefly"), &peers, rows.len() / 2);
    // A held reply matters most in the next election of its receiver.
    let weight = if play.stage.holds_call_of(s) { 30 } else { 4 };
    moves.add("timeout", weight, format!("timeout S{s}"));
    moves.add("try", 1, format!("try start S{s} $"));
    for peer in peers {
        add_delays(moves, "late vote", 3, &format!("timeout S{s}"), s, peer);
    }
}

fn add_for_leader(play: &Play, rows: &[Row], s: usize, moves: &mut Moves) {
    let peers = peers_of(s, rows);
    let commit = format!("start S{s} $; replicate S{s} to *");
    moves.add("start", 15, format!("start S{s} $"));
    moves.add_with("commit", 12, commit.clone(), &peers, 1);
    moves.add_with("replicate", 8, format!("replicate S{s} to *"), &peers, 1);
    moves.add_with("step", 10, format!("replicate S{s} to * once"), &peers, 1);
    moves.add("tick", 8, format!("tick S{s}"));
    if is_in_latest_term(&rows[s], rows) {
        moves.add_with("compact", 8, format!("{commit}; snapshot S{s}"), &peers, rows.len() / 2);
    }
    for &peer in &peers {
        add_delays(moves, "late append", 5, &format!("tick S{s} 120ms"), s, peer);
        // Single lines rarely make an applier wait, and then bring it a snapshot.
        let catch_up = format!("replicate S{s} to S{peer}");
        if rows[peer].is_paused {
            let others = Vec::from_iter(peers.iter().copied().filter(|&other| other != peer));
            let lines = format!("{commit}; snapshot S{s}; {catch_up}");
            moves.add_with("overtake", 30, lines, &others, rows.len() / 2);
        } else {
            moves.add("pause", 6, format!("pause S{peer}; start S{s} $a $b; {catch_up}"));
        }
        if rows[peer].applied.len() < play.h.ledger.snapshot_end(s) {
            add_delays(moves, "late snapshot", 15, &format!("offer S{s} to S{peer}"), s, peer);
        }
    }
}

/// Adds the three ways to delay a call that the first line makes: its request, its reply or a copy.
fn add_delays(
    moves: &mut Moves,
    kind: &'static str,
    weight: u64,
    first: &str,
    from: usize,
    to: usize,
) {
    let there = format!("S{from} to S{to}");
    moves.add(kind, weight, format!("{first}; hold {there}"));
    moves.add(kind, weight, format!("{first}; deliver {there}; hold S{to} to S{from}"));
    moves.add(kind, weight, format!("{first}; copy {there}; hold copies; deliver {there}"));
}

pub(super) fn add_endings(play: &Play, moves: &mut Moves) {
    if !moves.allows("start") {
        return;
    }
    moves.add("progress", 40, "expect progress".to_owned());
    for s in 0..play.stage.servers() {
        moves.add("progress of a majority", 40, format!("crash S{s}; expect progress"));
    }
}

pub(super) fn plainer(line: &str) -> Vec<String> {
    match Vec::from_iter(line.split(' '))[..] {
        ["campaign", server, "to", ref voters @ .., "briefly"] => {
            let voters = voters.join(" ");
            vec![format!("elect {server} by {voters}"), format!("campaign {server} to {voters}")]
        }
        ["replicate", ref rest @ .., "once"] => vec![format!("replicate {}", rest.join(" "))],
        ["tick", server, _] => vec![format!("tick {server}")],
        ["snapshot", server, "through", _] => vec![format!("snapshot {server}")],
        ["release", _, ..] => vec!["release".to_owned()],
        _ => Vec::new(),
    }
}

fn peers_of(server: usize, rows: &[Row]) -> Vec<usize> {
    (0..rows.len()).filter(|&peer| peer != server).collect()
}

fn is_in_latest_term(row: &Row, rows: &[Row]) -> bool {
    rows.iter().all(|other| other.term <= row.term)
}
