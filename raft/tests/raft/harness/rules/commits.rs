//! The rules about the commit index.

use super::memory::Memory;
use super::{Servers, Step, Verdict, names};
use crate::harness::view::{Entry, View};

pub(super) fn a_leader_commits_with_a_majority(
    memory: &Memory,
    step: &Step,
    servers: &Servers,
) -> Verdict {
    let Some(change) = step.change().filter(|(_, after)| after.is_leader) else { return Ok(()) };
    agrees_with_earlier_commits(memory, step)?;
    let Some(entry @ (index, term)) = unsafe_commit(memory, change, servers) else { return Ok(()) };
    let holders = holders(servers, entry, servers.majority());
    Err(step.broke(match holders.len() >= servers.majority() {
        true => format!(
            "it commits entry {index} of the earlier term {term}, although no majority has an \
             entry of its own term (Figure 8)"
        ),
        false => {
            format!("it commits entry {index}, which is only in the log of {}", names(&holders))
        }
    }))
}

/// A follower may also find out by itself that an entry is safe.
pub(super) fn a_follower_commits_what_is_committed(
    memory: &Memory,
    step: &Step,
    servers: &Servers,
) -> Verdict {
    let Some(change) = step.change().filter(|(_, after)| !after.is_leader) else { return Ok(()) };
    agrees_with_earlier_commits(memory, step)?;
    let Some((index, term)) = unsafe_commit(memory, change, servers) else { return Ok(()) };
    let leader = memory.leaders.get(&step.after().term);
    if !leader.is_some_and(|leader| leader.end.is_some() && servers.is_known(leader.server)) {
        return Ok(());
    }
    Err(step
        .broke(format!("it commits entry {index} of term {term}, which no leader has committed")))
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
