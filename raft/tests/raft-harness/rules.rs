//! The rules of Figure 2 that the tester checks at each step, if the Raft shows a view.
//!
//! Each rule holds for every safe design, so it may be weaker than in the handbook. The
//! documentation of [`tester::rules`] says what a rule must tolerate.

mod commits;
mod events;
mod logs;
mod memory;
mod requests;
mod votes;

use tester::rules::{self, Broken, Rules};

use super::view::View;
use memory::Memory;

type Step = rules::Step<View>;
type Servers<'a> = rules::Servers<'a, View>;
type Verdict = Result<(), Broken>;

/// The maximum number of entries in all views of a run. Only logs of many hundred entries reach it.
const BUDGET: usize = 1_000_000;

/// A report shows the entries of this many terms, at the end of a log.
pub(crate) const SHOWN_TERMS: usize = 3;

/// Returns the rules for a cluster. A cause comes before its consequences.
pub fn for_servers(servers: usize) -> Rules<View, Memory> {
    Rules::new(Memory::new(servers))
        .unless(View::impossible)
        .within(BUDGET, |view| view.terms.len())
        .rule("raft-2a:1", votes::a_term_never_falls)
        .rule("raft-2c:1", votes::a_vote_survives_a_restart)
        .rule("raft-2a:4", votes::a_voter_enters_the_term)
        .rule("raft-2a:4", logs::a_follower_enters_the_term)
        .rule("raft-2a:2", votes::a_vote_stays)
        .rule("raft-2a:2", votes::a_server_votes_once)
        .rule("raft-2a:5", votes::a_vote_is_for_a_candidate_of_its_term)
        .rule("raft-2b:7", votes::a_vote_is_for_a_log_as_new)
        .rule("raft-2a:4", votes::a_leader_steps_down_in_a_later_term)
        .rule("raft-2a:3", votes::a_leader_has_a_majority)
        .rule("raft-2d:5", logs::a_snapshot_never_goes_back)
        .rule("raft-2d:1", logs::a_snapshot_has_the_term_of_its_entry)
        .rule("raft-2d:9", logs::a_snapshot_removes_a_log_that_contradicts_it)
        .rule("raft-2c:1", logs::entries_survive_a_restart)
        .rule("raft-2c:3", logs::a_restored_log_matches)
        .rule("raft-2b:1", logs::a_leader_keeps_its_entries)
        .rule("raft-2b:1", logs::only_the_leader_adds_entries)
        .rule("raft-2b:2", logs::logs_match)
        .rule("no earlier leader replaces an entry", logs::an_earlier_leader_replaces_no_entry)
        .rule("raft-2d:6", logs::a_snapshot_keeps_later_entries)
        .rule("raft-2b:3", logs::a_follower_removes_only_at_a_conflict)
        .rule("raft-2c:3", commits::a_restart_commits_within_the_log)
        .rule("commits agree", commits::commits_agree)
        .rule("raft-2b:5", commits::a_leader_commits_with_a_majority)
        .rule("raft-2b:6", commits::a_follower_commits_what_is_committed)
        .suspect_requests(memory::follows_leader)
        .explain(requests::find_cause)
        .remember(|memory, step| {
            memory.remember(step);
            events::record(step);
        })
}

/// Blames a step, and adds the terms of its log, which a server's own description rarely shows. The
/// log is the wrong field, unless the caller names a different one.
fn with_log(step: &Step, text: String) -> Broken {
    let after = step.after().log(SHOWN_TERMS);
    let log = match step.before().map(|view| view.log(SHOWN_TERMS)) {
        Some(before) if before != after => format!("{before} → {after}"),
        _ => after,
    };
    step.broke(text).with_fact("its view", log).in_field("terms")
}

/// Blames a step for missing entries. A view from before part 2D loses committed ones too.
fn lacks_entries(step: &Step, text: String) -> Broken {
    let broken = with_log(step, text);
    if step.after().lacks_committed() {
        return broken.or_wrong_view("it must show the snapshot's index, and all entries after it");
    }
    broken
}

/// Adds that the request may be wrong, unless the step cannot have come from one. For example, a
/// restart cannot, and neither can a snapshot of the server's own service.
fn or_wrong_request(step: &Step, broken: Broken) -> Broken {
    if memory::follows_leader(step) { broken.or_wrong_request() } else { broken }
}

/// Formats servers as `S0, S2`.
fn names(servers: &[usize]) -> String {
    Vec::from_iter(servers.iter().map(|server| format!("S{server}"))).join(", ")
}
