//! Checks Raft's invariants about terms, votes and elections at each step.

use tester::rules::Kind;

use super::memory::{Memory, Vote, is_election, new_vote};
use super::{Servers, Step, Verdict, names, with_log};
use crate::view::View;

pub(super) fn a_term_never_falls(_: &Memory, step: &Step, _: &Servers) -> Verdict {
    match step.change() {
        Some((before, after)) if after.term < before.term => {
            let text = format!("its term falls from {} to {}", before.term, after.term);
            Err(step.broke(text).in_field("term"))
        }
        _ => Ok(()),
    }
}

pub(super) fn a_vote_survives_a_restart(memory: &Memory, step: &Step, _: &Servers) -> Verdict {
    let vote = memory.servers[step.server].vote.as_ref().filter(|_| step.kind == Kind::Start);
    let Some(Vote { term, candidate, given, is_told: true, cleared: None }) = vote else {
        return Ok(());
    };
    let after = step.after();
    // The crash may hide a step that has set `voted_for` to the term's leader.
    let is_right = |server| server == *candidate || memory.has_led(server, *term);
    if after.term > *term || after.term == *term && after.voted_for.is_some_and(is_right) {
        return Ok(());
    }
    if step.follows_gap && after.term == *term && may_forget(memory, after, *candidate) {
        return Ok(());
    }
    Err(memory.servers[step.server]
        .last_save_since(given)
        .broke(format!(
            "it restarts without its vote for S{candidate} in term {term}, which others know of"
        ))
        .in_field("voted_for")
        .with_fact("after the restart", format!("{after:?}")))
}

/// A step may hide a candidacy, so an early vote counts only if it breaks another rule.
pub(super) fn a_voter_enters_the_term(memory: &Memory, step: &Step, servers: &Servers) -> Verdict {
    let mut guilty = None;
    if memory.is_early_vote(step) && a_server_votes_once(memory, step, servers).is_err() {
        guilty = Some(step);
    } else if a_leader_has_a_majority(memory, step, servers).is_err()
        && let Some(candidacy) = memory.servers[step.server].candidacies.get(&step.after().term)
    {
        let mut votes = memory.servers.iter().filter_map(|past| past.early_vote.as_ref());
        guilty = votes.find(|it| new_vote(it) == Some(step.server) && it.time() > candidacy.time());
    }
    let Some(vote) = guilty else { return Ok(()) };
    let term = vote.after().term;
    let text = format!("it votes for a candidate of a later term, but stays in term {term}");
    Err(vote.broke(text).in_field("term").or_wrong_request())
}

pub(super) fn a_vote_stays(memory: &Memory, step: &Step, _: &Servers) -> Verdict {
    let Some((_, after)) = step.change() else { return Ok(()) };
    let Some(Vote { term, candidate, is_told: true, cleared: None, .. }) =
        memory.servers[step.server].vote
    else {
        return Ok(());
    };
    if after.term != term || after.voted_for.is_some() || may_forget(memory, after, candidate) {
        return Ok(());
    }
    let text = format!("it takes back its vote for S{candidate}, but stays in term {term}");
    Err(step.broke(text).in_field("voted_for"))
}

/// Returns whether a server can do no harm without its vote: another candidate has won, or its
/// log is too new for all candidates of its term.
fn may_forget(memory: &Memory, view: &View, candidate: usize) -> bool {
    let has_lost = memory.leaders.get(&view.term).is_some_and(|leader| leader.server != candidate);
    has_lost || view.last().1 == view.term
}

/// A candidate that has given up may vote for another one, and any server for the leader.
pub(super) fn a_server_votes_once(memory: &Memory, step: &Step, _: &Servers) -> Verdict {
    let Some((before, after)) = step.change() else { return Ok(()) };
    let Some((second, first)) = after.voted_for.zip(memory.servers[step.server].vote.as_ref())
    else {
        return Ok(());
    };
    let Vote { term, candidate, cleared, .. } = first;
    if *term != after.term
        || (before.term, before.voted_for) == (after.term, after.voted_for)
        || [second, step.server].contains(candidate)
        || memory.has_led(second, *term)
    {
        return Ok(());
    }
    let second = if second == step.server { "itself".to_owned() } else { format!("S{second}") };
    let broken = match cleared {
        Some(cleared) => cleared.broke(format!(
            "it takes back its vote for S{candidate} in term {term}, and later votes for {second}"
        )),
        None => step.broke(format!("it votes for {second} in term {term}, after S{candidate}")),
    };
    Err(broken.in_field("voted_for"))
}

pub(super) fn a_vote_is_for_a_candidate_of_its_term(
    memory: &Memory,
    step: &Step,
    servers: &Servers,
) -> Verdict {
    let Some((before, after)) = step.change() else { return Ok(()) };
    let Some(candidate) = new_vote(step).filter(|_| before.voted_for != after.voted_for) else {
        return Ok(());
    };
    if memory.servers[candidate].highest_term >= after.term || !servers.is_known(candidate) {
        return Ok(());
    }
    let text = format!(
        "it votes in term {} for S{candidate}, which has never been in this term",
        after.term
    );
    Err(step.broke(text).in_field("voted_for").or_wrong_request())
}

/// A candidate may repeat its request with its present log, so its newest log in the term counts.
pub(super) fn a_vote_is_for_a_log_as_new(
    memory: &Memory,
    step: &Step,
    servers: &Servers,
) -> Verdict {
    let Some(((before, after), candidate)) = step.change().zip(new_vote(step)) else {
        return Ok(());
    };
    let Some(&(term, index)) = memory.servers[candidate].newest_logs.get(&after.term) else {
        return Ok(());
    };
    // The step may also have changed the voter's log.
    let ours = before.recency().min(after.recency());
    if (term, index) >= ours
        || memory.has_led(candidate, after.term)
        || !servers.is_known(candidate)
    {
        return Ok(());
    }
    let text = format!(
        "it votes for S{candidate}, whose log is older than its own: in term {}, the newest log of \
         S{candidate} ends with entry {index} of term {term}",
        after.term
    );
    Err(with_log(step, text).in_field("voted_for").or_wrong_request())
}

/// One step may hide a whole election, so the leader is wrong only if it lacks the votes.
pub(super) fn a_leader_steps_down_in_a_later_term(
    memory: &Memory,
    step: &Step,
    servers: &Servers,
) -> Verdict {
    let Some((before, after)) = step.change() else { return Ok(()) };
    if !before.is_leader || a_leader_has_a_majority(memory, step, servers).is_ok() {
        return Ok(());
    }
    let text = format!(
        "it, the leader of term {}, enters term {} and still leads",
        before.term, after.term
    );
    // The missing write of the role belongs beside that of the term.
    Err(step.broke(text).in_field("term"))
}

pub(super) fn a_leader_has_a_majority(memory: &Memory, step: &Step, servers: &Servers) -> Verdict {
    let (me, term) = (step.server, step.after().term);
    let shows_votes = || memory.servers.iter().any(|past| !past.votes.is_empty());
    if !is_election(step) || !shows_votes() {
        return Ok(());
    }
    let may_have_voted = |server: usize| {
        let past = &memory.servers[server];
        match past.votes.get(&term) {
            Some(votes) => votes.contains(&me),
            None if server == me => step.after().voted_for == Some(me),
            // One step may have voted, and then entered a later term.
            None => past.highest_term > term,
        }
    };
    let voters = servers.may_hold(servers.majority(), may_have_voted);
    if voters.len() >= servers.majority() {
        return Ok(());
    }
    let candidacy = memory.servers[me].candidacies.get(&term);
    let reply = candidacy.and_then(|candidacy| servers.latest_reply(candidacy.time(), &voters));
    let broken = step.broke(if voters.is_empty() {
        format!("it leads term {term}, in which nobody has voted for it")
    } else {
        let own = if voters.contains(&me) { "" } else { "its own vote is missing, and " };
        format!("it leads term {term}, but {own}nobody except {} has voted for it", names(&voters))
    });
    // A server that wins in the step that begins its election has had no reply.
    let has_waited = step.before().is_some_and(|before| before.term == term);
    let broken = broken.in_field("is_leader");
    Err(if has_waited { broken.or_wrong_message(reply) } else { broken })
}
