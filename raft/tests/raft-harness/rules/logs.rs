//! Checks Raft's invariants about log entries and snapshots at each step.

use tester::rules::Kind;

use super::commits::with_first_commit;
use super::memory::{Memory, leads};
use super::{Servers, Step, Verdict, lacks_entries, or_wrong_request, with_log};
use crate::view::{Entry, View};

pub(super) fn a_follower_enters_the_term(_: &Memory, step: &Step, _: &Servers) -> Verdict {
    let Some((before, after)) = step.change() else { return Ok(()) };
    let (index, term) = after.last();
    if term <= after.term || before.last().1 == term {
        return Ok(());
    }
    let text = format!("it accepts entry {index} of term {term}, but stays in term {}", after.term);
    Err(or_wrong_request(step, with_log(step, text).in_field("term")))
}

pub(super) fn a_snapshot_never_goes_back(_: &Memory, step: &Step, _: &Servers) -> Verdict {
    match step.change().map(|(before, after)| (before.snapshot_index, after.snapshot_index)) {
        Some((before, after)) if after < before => {
            let text = format!("its snapshot goes back from index {before} to {after}");
            Err(with_log(step, text).in_field("snapshot_index"))
        }
        _ => Ok(()),
    }
}

pub(super) fn a_snapshot_has_the_term_of_its_entry(
    memory: &Memory,
    step: &Step,
    _: &Servers,
) -> Verdict {
    let View { snapshot_index: index, snapshot_term: shown, .. } = *step.after();
    let Some(term) = memory.committed_at(index).filter(|&term| term != shown) else {
        return Ok(());
    };
    let text = format!(
        "its snapshot ends with entry {index} of term {shown}, but this entry is of term {term}"
    );
    // The service's own snapshot ends with an entry that the server has committed.
    let is_sent = step.change().is_some_and(|(before, _)| index > before.commit_index);
    let broken = with_log(step, text).in_field("snapshot_term");
    Err(if is_sent { broken.or_wrong_request() } else { broken })
}

/// An entry follows the same entry in all logs, so no leader can have sent the kept one again.
pub(super) fn a_snapshot_removes_a_log_that_contradicts_it(
    _: &Memory,
    step: &Step,
    _: &Servers,
) -> Verdict {
    let Some((before, after)) = step.change() else { return Ok(()) };
    let View { snapshot_index: index, snapshot_term: term, .. } = *after;
    let Some(own) = before.term_at(index).filter(|&own| own != term) else { return Ok(()) };
    match after.entries_from(0).next() {
        Some(kept) if before.has(kept) => Err(with_log(
            step,
            format!(
                "it keeps the entries after its entry {index} of term {own}, but the snapshot has \
                 term {term} there"
            ),
        )),
        _ => Ok(()),
    }
}

pub(super) fn entries_survive_a_restart(memory: &Memory, step: &Step, _: &Servers) -> Verdict {
    let confirmed = memory.servers[step.server].confirmed.as_ref();
    let Some((confirmed, before)) =
        confirmed.filter(|_| step.kind == Kind::Start).zip(step.before())
    else {
        return Ok(());
    };
    let (after, entry @ (index, term)) = (step.after(), confirmed.after().last());
    // The crash may hide a step that has removed the entry for a good reason.
    let terms = confirmed.after().term..=before.term.max(after.term);
    if after.has(entry) || !all_leaders_have(memory, terms, entry) {
        return Ok(());
    }
    Err(memory.servers[step.server]
        .last_save_since(confirmed)
        .broke(format!("it restarts without entry {index} of term {term}, which it has confirmed"))
        .in_field("terms")
        .with_fact("after the restart", format!("{after:?}")))
}

pub(super) fn a_restored_log_matches(memory: &Memory, step: &Step, _: &Servers) -> Verdict {
    match step.kind {
        Kind::Start => matches_from(memory, step, 0),
        _ => Ok(()),
    }
}

pub(super) fn a_leader_keeps_its_entries(_: &Memory, step: &Step, _: &Servers) -> Verdict {
    let as_leader =
        |(before, after): &(&View, &View)| before.is_leader && leads(after, before.term);
    match step.change().filter(as_leader).and_then(first_removed) {
        Some((index, term)) => Err(lacks_entries(
            step,
            format!("it removes entry {index} of term {term} while it leads"),
        )),
        None => Ok(()),
    }
}

pub(super) fn only_the_leader_adds_entries(
    memory: &Memory,
    step: &Step,
    servers: &Servers,
) -> Verdict {
    let Some((before, after)) = step.change() else { return Ok(()) };
    let (index, term) = after.last();
    let Some(leader) = memory.leaders.get(&term) else { return Ok(()) };
    let is_invented = leader.end.is_some_and(|end| index > end) && !before.has((index, term));
    if !is_invented || leads(before, term) || leads(after, term) || !servers.is_known(leader.server)
    {
        return Ok(());
    }
    let text = format!(
        "it adds entry {index} of term {term}, which S{} has not made while it led this term",
        leader.server
    );
    Err(or_wrong_request(step, with_log(step, text)))
}

pub(super) fn logs_match(memory: &Memory, step: &Step, _: &Servers) -> Verdict {
    let Some((before, after)) = step.change() else { return Ok(()) };
    matches_from(memory, step, before.first_difference(after))
        .map_err(|it| or_wrong_request(step, it))
}

/// A conflicting entry may be replaced, unless only an earlier leader can have sent the new one.
pub(super) fn an_earlier_leader_replaces_no_entry(
    memory: &Memory,
    step: &Step,
    _: &Servers,
) -> Verdict {
    let Some(change @ (before, after)) = step.change() else { return Ok(()) };
    let Some(entry @ (index, term)) = first_removed(change) else { return Ok(()) };
    let Some(new) = after.term_at(index) else { return Ok(()) };
    let mut senders = memory.leaders.iter().filter(|(_, it)| memory.has(it, (index, new)));
    let is_from_earlier = senders.next_back().is_some_and(|(&latest, _)| latest < before.term);
    if !is_from_earlier || !all_leaders_have(memory, before.term..=after.term, entry) {
        return Ok(());
    }
    let text = format!(
        "S{} is in term {}, but replaces entry {index} of term {term} with one of term {new}, \
         which the leader of its term does not have",
        step.server, before.term
    );
    let hint = "the server may accept a request of an earlier term (rule 5 of raft-2a.md), or a \
                deposed leader may send its entries with the new term (rule 19)";
    Err(with_log(step, text).without_rule().or_hint(hint))
}

pub(super) fn a_snapshot_keeps_later_entries(
    memory: &Memory,
    step: &Step,
    servers: &Servers,
) -> Verdict {
    match step.change() {
        Some((before, after)) if after.snapshot_index > before.snapshot_index => {
            a_follower_removes_only_at_a_conflict(memory, step, servers)
        }
        _ => Ok(()),
    }
}

pub(super) fn a_follower_removes_only_at_a_conflict(
    memory: &Memory,
    step: &Step,
    _: &Servers,
) -> Verdict {
    let Some(change @ (before, after)) = step.change() else { return Ok(()) };
    match first_removed(change) {
        // The rules let a follower replace an entry that contradicts the leader.
        Some(entry @ (index, term))
            if index <= before.commit_index
                && memory.leaders.get(&after.term).is_some_and(|it| !memory.has(it, entry)) =>
        {
            let text = format!(
                "S{} removes the committed entry {index} of term {term}, which the leader of term \
                 {} does not have",
                step.server, after.term
            );
            Err(with_first_commit(memory, lacks_entries(step, text).without_rule(), index))
        }
        Some((index, term)) if index <= before.commit_index => {
            let text = format!("it removes entry {index} of term {term}, which it has committed");
            Err(or_wrong_request(step, lacks_entries(step, text)))
        }
        Some(entry @ (index, term))
            if all_leaders_have(memory, before.term..=after.term, entry) =>
        {
            let text = format!(
                "it removes entry {index} of term {term}, although the leader of term {} has it",
                after.term
            );
            Err(or_wrong_request(step, with_log(step, text)))
        }
        _ => Ok(()),
    }
}

/// Returns the first entry that is neither in the later log nor in its snapshot.
fn first_removed((before, after): (&View, &View)) -> Option<Entry> {
    before.entries_from(before.first_difference(after)).next()
}

/// Returns whether the leaders of these terms have had an entry. The last term must have a known
/// leader, because a leader may send entries before the end of its first step.
fn all_leaders_have(memory: &Memory, terms: std::ops::RangeInclusive<u64>, entry: Entry) -> bool {
    memory.leaders.contains_key(terms.end())
        && memory.leaders.range(terms).all(|(_, leader)| memory.has(leader, entry))
}

/// Checks that each entry from an index on follows the same entry as in the log of its leader.
fn matches_from(memory: &Memory, step: &Step, first: u64) -> Verdict {
    let view = step.after();
    for (index, term) in view.entries_from(first) {
        let Some(leader) = memory.leaders.get(&term) else { continue };
        let (inherited_index, inherited_term) = leader.inherited;
        let previous = view.term_at(index - 1).expect("the snapshot or the log has it");
        let expected = if index - 1 == inherited_index { inherited_term } else { term };
        if index <= inherited_index {
            return Err(with_log(
                step,
                format!(
                    "it has entry {index} of term {term}, but the leader of this term has begun \
                     with entry {}",
                    inherited_index + 1
                ),
            ));
        } else if previous != expected {
            return Err(with_log(
                step,
                format!(
                    "it has entry {index} of term {term} after one of term {previous}, but the \
                     leader of term {term} had it after one of term {expected}"
                ),
            ));
        }
    }
    Ok(())
}
