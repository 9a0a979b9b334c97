//! Checks Raft's invariants about the commit index at each step.

use labrt::time::Duration;
use tester::rules::{Broken, Kind, Request};

use super::memory::Memory;
use super::{Servers, Step, Verdict, lacks_entries, names, or_wrong_request, with_log};
use crate::view::{Entry, View};

pub(super) fn a_restart_commits_within_the_log(_: &Memory, step: &Step, _: &Servers) -> Verdict {
    if step.kind == Kind::Start { is_within_the_log(step) } else { Ok(()) }
}

/// Of two commits that contradict each other, either may be wrong. The check of the earlier one has
/// passed, for example, if the views of the peers were locked.
pub(super) fn commits_agree(memory: &Memory, step: &Step, servers: &Servers) -> Verdict {
    let Some(change @ (_, after)) = step.change() else { return Ok(()) };
    let Some((entry @ (index, term), committed)) = conflict(memory, change) else { return Ok(()) };
    // The following checks can name a rule for these steps.
    if after.lacks_committed()
        || after.is_leader && unsafe_commit(memory, change, servers).is_some()
    {
        return Ok(());
    }
    let text = format!(
        "S{} commits entry {index} of term {term}, but an entry of term {committed} was committed \
         at this index",
        step.server
    );
    let broken = with_log(step, text).without_rule();
    let leader = memory.leaders.get(&after.term).filter(|_| !after.is_leader);
    if leader.is_some_and(|leader| !memory.has(leader, entry)) {
        // The views do not show up to which index a follower has compared the logs.
        return Err(broken.or_hint(
            "its leader does not have this entry. Check how a follower compares the logs (rule 2 \
             of raft-2b.md), stores entries (rule 14) and limits its commit index (rule 6)",
        ));
    }
    Err(with_first_commit(memory, broken, index))
}

/// Adds the step that first committed an index to a report, and those that have lost this entry.
pub(super) fn with_first_commit(memory: &Memory, broken: Broken, index: u64) -> Broken {
    let Some((last, step)) = memory.commit_steps.range(index..).next() else { return broken };
    let text = format!("commits up to entry {last} in term {}", step.after().term);
    let term = memory.committed_at(index).unwrap_or(0);
    with_losses(memory, broken.with_step(step, &text), (index, term))
}

/// Adds the last restart or truncation in which each server has lost an entry.
fn with_losses(memory: &Memory, mut broken: Broken, entry @ (index, _): Entry) -> Broken {
    for server in 0..memory.servers.len() {
        let loses = |step: &&Step| {
            let had_entry = step.before().is_some_and(|before| before.has(entry));
            step.server == server && had_entry && !step.after().has(entry)
        };
        if let Some(step) = memory.losses.iter().rfind(loses) {
            let verb = if step.kind == Kind::Start { "restarts without" } else { "removes" };
            broken = broken.with_step(step, &format!("{verb} entry {index}"));
        }
    }
    broken
}

pub(super) fn a_leader_commits_with_a_majority(
    memory: &Memory,
    step: &Step,
    servers: &Servers,
) -> Verdict {
    let Some(change) = step.change().filter(|(_, after)| after.is_leader) else { return Ok(()) };
    is_within_the_log(step)?;
    let Some(entry @ (index, term)) = unsafe_commit(memory, change, servers) else { return Ok(()) };
    let holders = holders(servers, entry, servers.majority());
    if holders.len() >= servers.majority() {
        return Err(with_log(
            step,
            format!(
                "it commits entry {index} of the earlier term {term}, although no entry of the \
                 leader's current term is on a majority (Figure 8)"
            ),
        )
        .in_field("commit_index"));
    }
    let text = format!("it commits entry {index}, which is only in the log of {}", names(&holders));
    // A reply may also claim entries that the leader adds only later.
    let is_own_call = |it: Request| it.sender == step.server && is_from_a_leader(&it);
    let replier = servers.latest_reply(Duration::ZERO, &holders);
    let replier = replier.filter(|handler| handler.request().is_some_and(is_own_call));
    Err(with_log(step, text).in_field("commit_index").or_wrong_message(replier))
}

/// Decides by the method's name.
fn is_from_a_leader(request: &Request) -> bool {
    let method = request.method.to_lowercase();
    ["append", "heartbeat", "snapshot"].iter().any(|word| method.contains(word))
}

/// A follower may also find out by itself that an entry is safe.
pub(super) fn a_follower_commits_what_is_committed(
    memory: &Memory,
    step: &Step,
    servers: &Servers,
) -> Verdict {
    let Some(change) = step.change().filter(|(_, after)| !after.is_leader) else { return Ok(()) };
    is_within_the_log(step).map_err(|broken| or_wrong_request(step, broken))?;
    let Some((index, term)) = unsafe_commit(memory, change, servers) else { return Ok(()) };
    let leader = memory.leaders.get(&step.after().term);
    if !leader.is_some_and(|leader| leader.end.is_some() && servers.is_known(leader.server)) {
        return Ok(());
    }
    let text = format!("it commits entry {index} of term {term}, which no leader has committed");
    Err(with_log(step, text).in_field("commit_index").or_wrong_request())
}

fn is_within_the_log(step: &Step) -> Verdict {
    let view = step.after();
    if !view.lacks_committed() {
        return Ok(());
    }
    let text =
        format!("its commit index is {}, but its log ends at {}", view.commit_index, view.last().0);
    // Either the log has shrunk, or the commit index has grown.
    let has_grown = step.before().is_some_and(|before| before.commit_index < view.commit_index);
    Err(lacks_entries(step, text).in_field(if has_grown { "commit_index" } else { "terms" }))
}

/// Returns a newly committed entry that contradicts an earlier commit, and the earlier entry's term.
fn conflict(memory: &Memory, (before, after): (&View, &View)) -> Option<(Entry, u64)> {
    let entries = after.entries_from(before.commit_index + 1);
    for (index, term) in entries.take_while(|&(index, _)| index <= after.commit_index) {
        if let Some(committed) = memory.committed_at(index).filter(|&its| its != term) {
            return Some(((index, term), committed));
        }
    }
    None
}

/// Returns the entry that a step is the first to commit, if a later leader could lack it.
fn unsafe_commit(
    memory: &Memory,
    (before, after): (&View, &View),
    servers: &Servers,
) -> Option<Entry> {
    let index = after.commit_index;
    if index <= memory.committed.len() as u64 && conflict(memory, (before, after)).is_none() {
        return None;
    }
    let entry = (index, after.term_at(index).filter(|_| index > after.snapshot_index)?);
    let is_held_by = |entry, count| holders(servers, entry, count).len() >= count;
    let is_safe_in = |term| {
        let own = after.entries_from(index).find(|&(_, its)| its == term);
        own.is_some_and(|own| is_held_by(own, servers.majority()))
    };
    let is_safe =
        (before.term..=after.term).any(is_safe_in) || is_held_by(entry, servers.all().len());
    (!is_safe).then_some(entry)
}

fn holders(servers: &Servers, entry: Entry, enough: usize) -> Vec<usize> {
    servers.may_hold(enough, |server| servers.view(server).is_some_and(|view| view.has(entry)))
}
