//! Checks Raft's invariants about the commit index at each step.

use tester::rules::{Broken, Kind};

use super::memory::Memory;
use super::{Servers, Step, Verdict, lacks_entries, names};
use crate::harness::view::{Entry, View};

pub(super) fn a_restart_commits_within_the_log(_: &Memory, step: &Step, _: &Servers) -> Verdict {
    if step.kind == Kind::Start { is_within_the_log(step) } else { Ok(()) }
}

/// A commit that obeys rule 5 can still contradict an earlier one. The check of that earlier commit
/// has passed, for example, if the views of the peers were locked.
pub(super) fn commits_agree(memory: &Memory, step: &Step, servers: &Servers) -> Verdict {
    let Err(broken) = agrees_with_earlier_commits(memory, step) else { return Ok(()) };
    let after = step.after();
    let own = (after.commit_index, after.term);
    let is_latest = after.is_leader && memory.leaders.keys().next_back() == Some(&after.term);
    let copies = servers.all().filter(|&i| servers.view(i).is_some_and(|view| view.has(own)));
    if !is_latest || !after.has(own) || copies.count() < servers.majority() {
        return Ok(());
    }
    let hint = "this step is probably correct, because a majority has its entry. Check how the \
                other entry was committed: by an earlier leader (rules 4 and 5), or at a restart";
    Err(broken.or_hint(hint))
}

pub(super) fn a_leader_commits_with_a_majority(
    memory: &Memory,
    step: &Step,
    servers: &Servers,
) -> Verdict {
    let Some(change) = step.change().filter(|(_, after)| after.is_leader) else { return Ok(()) };
    is_within_the_log(step)?;
    agrees_with_earlier_commits(memory, step)?;
    let Some(entry @ (index, term)) = unsafe_commit(memory, change, servers) else { return Ok(()) };
    let holders = holders(servers, entry, servers.majority());
    if holders.len() >= servers.majority() {
        return Err(step.broke(format!(
            "it commits entry {index} of the earlier term {term}, although no entry of the \
             leader's current term is on a majority (Figure 8)"
        )));
    }
    let since = memory.leaders.get(&step.after().term).and_then(|leader| leader.has_since(index));
    let reply = since.and_then(|since| servers.latest_reply(since, &holders));
    let false_success = reply.and_then(|reply| unstored_entry(memory, step.after(), reply));
    let text = format!("it commits entry {index}, which is only in the log of {}", names(&holders));
    Err(step.broke(text).or("raft-2b:14", false_success))
}

/// Blames a follower's handler if its request has the first entry that the follower lacks.
fn unstored_entry(memory: &Memory, leader: &View, reply: &Step) -> Option<Broken> {
    let follower = reply.after();
    let index = follower.first_difference(leader);
    if follower.term > leader.term || follower.term_at(index - 1) != leader.term_at(index - 1) {
        return None;
    }
    let command = (memory.find_command)((index, leader.term_at(index)?))?;
    let text = format!("this handler gets entry {index}, and replies without storing it");
    reply.request_contains(&command)?.then(|| reply.broke(text))
}

/// A follower may also find out by itself that an entry is safe.
pub(super) fn a_follower_commits_what_is_committed(
    memory: &Memory,
    step: &Step,
    servers: &Servers,
) -> Verdict {
    let Some(change) = step.change().filter(|(_, after)| !after.is_leader) else { return Ok(()) };
    is_within_the_log(step)?;
    // The views do not show up to which index a follower has compared the logs.
    let hint = "the server may commit before it checks `prev_log_term`, or beyond the request's \
                entries (rule 6); or that check itself may be wrong (rule 2)";
    agrees_with_earlier_commits(memory, step).map_err(|broken| broken.or_hint(hint))?;
    let Some((index, term)) = unsafe_commit(memory, change, servers) else { return Ok(()) };
    let leader = memory.leaders.get(&step.after().term);
    if !leader.is_some_and(|leader| leader.end.is_some() && servers.is_known(leader.server)) {
        return Ok(());
    }
    Err(step
        .broke(format!("it commits entry {index} of term {term}, which no leader has committed")))
}

fn is_within_the_log(step: &Step) -> Verdict {
    let view = step.after();
    if !view.lacks_committed() {
        return Ok(());
    }
    let text =
        format!("its commit index is {}, but its log ends at {}", view.commit_index, view.last().0);
    Err(lacks_entries(step, text))
}

fn agrees_with_earlier_commits(memory: &Memory, step: &Step) -> Verdict {
    let Some((before, after)) = step.change() else { return Ok(()) };
    let entries = after.entries_from(before.commit_index + 1);
    for (index, term) in entries.take_while(|&(index, _)| index <= after.commit_index) {
        if let Some(committed) = memory.committed_at(index).filter(|&its| its != term) {
            return Err(step.broke(format!(
                "it commits entry {index} of term {term}, but the committed entry at this index is \
                 of term {committed}"
            )));
        }
    }
    Ok(())
}

/// Returns the entry that a step is the first to commit, if a later leader could lack it.
fn unsafe_commit(
    memory: &Memory,
    (before, after): (&View, &View),
    servers: &Servers,
) -> Option<Entry> {
    let index = Some(after.commit_index).filter(|&index| index > memory.committed.len() as u64)?;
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
