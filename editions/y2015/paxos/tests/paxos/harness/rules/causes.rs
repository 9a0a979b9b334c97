//! Traces a violation back to its cause. Nothing here decides whether a test passes.

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use labrt::time::{self, Duration};
use tester::rules::{Broken, Cause};
use tester::unstable::Shared;

use super::{Memory, Past, Servers, Step, View, Vote, broke, changes, find, new_vote, votes};

/// The calls that the test has made at one peer. Clones share them.
#[derive(Clone, Default)]
pub(crate) struct CallLog(Arc<Shared<Calls>>);

#[derive(Default)]
struct Calls {
    starts: BTreeMap<(u64, Bytes), Duration>,
    dones: Vec<(Duration, u64)>,
}

impl CallLog {
    pub(in crate::harness) fn add_start(&self, seq: u64, value: &Bytes) {
        self.0.with(|calls| *calls.starts.entry((seq, value.clone())).or_insert_with(time::peek));
    }

    pub(in crate::harness) fn add_done(&self, seq: u64) {
        self.0.with(|calls| calls.dones.push((time::peek(), seq)));
    }

    /// Returns when the peer was first asked to propose this value.
    fn start_time(&self, seq: u64, value: &Bytes) -> Option<Duration> {
        self.0.with(|calls| calls.starts.get(&(seq, value.clone())).copied())
    }

    fn was_done(&self, seq: u64, at: Duration) -> bool {
        self.0.with(|calls| calls.dones.iter().any(|&(time, done)| time <= at && done >= seq))
    }
}

pub(super) fn remember(memory: &mut Memory, step: &Step) {
    let Some((before, after)) = step.change() else { return };
    for view in before.iter().filter(|view| find(after, view.seq).is_none()) {
        memory.entry(view.seq).or_default().frees.push(step.clone());
    }
    for (before, after) in changes(step) {
        let past = memory.entry(after.seq).or_default();
        if before.and_then(|view| view.accepted.as_ref()) != after.accepted.as_ref() {
            past.late_votes.extend(late_vote(step, after));
        } else if before.map_or((0, 0), |view| view.promised) < after.promised {
            past.promises.push((after.promised, step.clone()));
        }
    }
}

/// Returns a vote that differs from the peer's decision, and so cannot be a copy of it.
fn late_vote(step: &Step, view: &View) -> Option<Vote> {
    let (number, value) = view.accepted.clone()?;
    (*view.decided.as_ref()? != value).then(|| Vote { number, value, step: step.clone() })
}

/// Looks for the first mistake in the instances that a step changes. `logs` has an item per peer.
pub(in crate::harness) fn find_cause(
    memory: &Memory,
    step: &Step,
    servers: &Servers,
    logs: &[CallLog],
) -> Option<Cause> {
    for (before, after) in changes(step) {
        let seq = after.seq;
        let Some(past) = memory.get(&seq) else { continue };
        for free in &past.frees {
            if let Some(again) = first_step_after(past, free, step) {
                return Some(("paxos:6", wrong_free(free, again, seq, logs)));
            }
        }
        let new = new_vote(step, before, after);
        let mut all = Vec::from_iter(votes(memory, seq).chain(&past.late_votes).chain(&new));
        // Higher proposals may only have copied a wrong value.
        all.sort_by_key(|vote| (vote.number, vote.step.time()));
        for (position, vote) in all.iter().enumerate() {
            if let Some(first) = all[..position].iter().find(|it| it.shares_number_with(vote)) {
                let broken = shared_number(seq, first, vote);
                return Some(("paxos:3", with_starts(broken, seq, [first, vote], logs)));
            }
            // A vote that breaks its peer's own promise needs no other explanation.
            if let Some(chosen) = all.iter().find(|it| vote.overrules(it, &all, servers))
                && super::an_acceptor_keeps_its_promise(memory, step, servers).is_ok()
            {
                return Some((
                    super::CHOSEN_VALUE,
                    overruled_value(memory, seq, chosen, vote, servers),
                ));
            }
        }
    }
    None
}

/// Returns the first step in which a peer takes part in an instance after the instance has left its
/// view. Only then was it certainly freed, because a view may omit decided instances.
fn first_step_after<'a>(past: &'a Past, free: &Step, current: &'a Step) -> Option<&'a Step> {
    let promises = past.promises.iter().map(|(_, step)| step);
    let votes = past.votes.iter().map(|vote| &vote.step);
    let steps = promises.chain(votes).chain([current]);
    let later = steps.filter(|step| step.server == free.server && step.time() > free.time());
    later.min_by_key(|step| step.time())
}

/// If all peers were done, the peer was right to free the instance. Then its return is the mistake.
fn wrong_free(free: &Step, again: &Step, seq: u64, logs: &[CallLog]) -> Broken {
    let Some(peer) = logs.iter().position(|log| !log.was_done(seq, free.time())) else {
        let seconds = free.time().as_secs_f64();
        let text = format!("it begins anew, although it has freed the instance at {seconds:.3} s");
        return broke(again, seq, &text);
    };
    let text = format!("it frees its state, although S{peer} has not called done({seq})");
    // A peer knows only from messages what the others have called.
    let broken = broke(free, seq, &text);
    if peer == free.server { broken } else { broken.or_wrong_message(None::<&Step>) }
}

/// Reports two values with one number.
pub(super) fn shared_number(seq: u64, first: &Vote, second: &Vote) -> Broken {
    let text = format!(
        "S{} accepts {:?} with the number {:?}, with which S{} has accepted {:?}",
        second.step.server, second.value, second.number, first.step.server, first.value
    );
    let mut broken = broke(&second.step, seq, &text).without_culprit();
    if may_mix_proposals(seq, first) || may_mix_proposals(seq, second) {
        broken = broken.without_rule().or_hint(
            "two proposals may have this number (rule 3 of paxos.md), or an acceptor may store a \
             value with the number of a different proposal (rule 15)",
        );
    }
    broken.with_step(&first.step, &format!("accepts {:?}", first.value))
}

/// Returns whether a vote may combine a new number with the acceptor's old value, or a new value
/// with its old promise. For example, a wrong Prepare handler also raises the accepted number.
fn may_mix_proposals(seq: u64, vote: &Vote) -> bool {
    let before = vote.step.before().and_then(|views| find(views, seq));
    let accepted = before.and_then(|view| view.accepted.as_ref());
    accepted.is_some_and(|(_, value)| *value == vote.value)
        || find(vote.step.after(), seq).is_some_and(|view| view.promised > vote.number)
}

/// Adds the calls of `start` that have proposed the values of these votes.
fn with_starts(mut broken: Broken, seq: u64, votes: [&Vote; 2], logs: &[CallLog]) -> Broken {
    for Vote { value, .. } in votes {
        for (peer, log) in logs.iter().enumerate() {
            if let Some(time) = log.start_time(seq, value) {
                let seconds = time.as_secs_f64();
                let text = format!("at {seconds:.3} s, start({seq}, {value:?}) on S{peer}");
                broken = broken.with_fact("call", text);
            }
        }
    }
    broken
}

/// Reports a proposal that contradicts the chosen value, with the promises for its number.
pub(super) fn overruled_value(
    memory: &Memory,
    seq: u64,
    chosen: &Vote,
    later: &Vote,
    servers: &Servers,
) -> Broken {
    let text = format!(
        "S{} accepts {:?} with the number {:?}, although a majority accepts {:?} with {:?}",
        later.step.server, later.value, later.number, chosen.value, chosen.number
    );
    let mut promises = Vec::new();
    for (number, step) in memory.get(&seq).into_iter().flat_map(|past| &past.promises) {
        if *number == later.number && step.time() <= later.step.time() {
            promises.push((find(step.after(), seq).and_then(|view| view.accepted.as_ref()), step));
        }
    }
    let mut broken = broke(&later.step, seq, &text).without_rule();
    for (accepted, step) in &promises {
        let state = match accepted {
            Some((number, value)) => format!("{value:?} with {number:?}"),
            None => "nothing".to_owned(),
        };
        let text = format!("promises {:?}, and has accepted {state}", later.number);
        broken = broken.with_step(step, &text);
    }
    if promises.len() < servers.majority() {
        let text = format!("the views show no majority of promises for {:?}", later.number);
        return broken.with_fact("quorum", text);
    }
    broken.or_hint(
        "each promise must report what its peer has accepted (rules 13 and 15 of paxos.md). If the \
         replies do, check which of them the proposer counts (rule 5), and which value it takes \
         (rule 4)",
    )
}
