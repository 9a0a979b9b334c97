//! The Paxos invariants that the tester checks at each step, if the peers implement `view`.
//!
//! Each holds for every safe design, so it may be weaker than the handbook's rule. For example, a
//! peer may drop its votes when it knows the decision.

#[path = "rules/causes.rs"]
mod causes;

use std::collections::BTreeMap;
use std::fmt;

use bytes::Bytes;
use labrpc::codec;
use tester::rules::{self, Broken, Kind, Rules};

pub(super) use causes::{CallLog, find_cause};

type Number = (u64, u64);

/// The fields of the `View` of the crate under test.
#[derive(PartialEq)]
pub(crate) struct View {
    pub(crate) seq: u64,
    pub(crate) promised: Number,
    pub(crate) accepted: Option<(Number, Bytes)>,
    pub(crate) decided: Option<Bytes>,
}

/// The views of one peer, in the order of their instances.
pub(crate) type Views = Vec<View>;

type Step = rules::Step<Views>;
type Servers<'a> = rules::Servers<'a, Views>;
type Verdict = Result<(), Broken>;

/// The history of each instance.
pub(crate) type Memory = BTreeMap<u64, Past>;

#[derive(Default)]
pub(crate) struct Past {
    votes: Vec<Vote>,
    /// The first decision, and its peer.
    decision: Option<(Bytes, usize)>,
    /// The remaining fields only explain violations. These votes came after the peer's decision.
    late_votes: Vec<Vote>,
    /// The steps that have raised a promise, and have accepted nothing.
    promises: Vec<(Number, Step)>,
    /// The steps in which a peer has freed the instance.
    frees: Vec<Step>,
}

/// A peer has accepted a proposal.
#[derive(Clone)]
struct Vote {
    number: Number,
    value: Bytes,
    step: Step,
}

/// The maximum total of instances in a run's views. Only tests with over fifty instances reach it.
const BUDGET: usize = 100_000;

/// Several numbered rules together ensure this invariant.
const CHOSEN_VALUE: &str = "later proposals have the chosen value";

/// Returns the invariants, ordered so that a cause comes before its consequences.
pub(crate) fn all() -> Rules<Views, Memory> {
    Rules::new(Memory::new())
        .within(BUDGET, Vec::len)
        .rule("paxos:2", an_acceptor_keeps_its_promise)
        .rule("paxos:13", a_promise_keeps_the_vote)
        .rule("paxos:3", a_number_has_one_value)
        .rule(CHOSEN_VALUE, later_proposals_have_the_chosen_value)
        .rule("paxos:5", a_majority_has_accepted_a_decision)
        .rule("paxos:1", an_instance_has_one_decision)
        .remember(remember)
}

fn an_acceptor_keeps_its_promise(_: &Memory, step: &Step, _: &Servers) -> Verdict {
    for (before, after) in changes(step).filter(|(_, after)| after.decided.is_none()) {
        let Some(promise) = before.map(View::promise) else { continue };
        let is_explicit = before.is_some_and(|before| before.promised == promise);
        let accepted = new_vote(step, before, after).map(|vote| vote.number);
        let text = match accepted.filter(|&number| number < promise) {
            Some(number) if is_explicit => {
                format!("it accepts {number:?} after its promise for {promise:?}")
            }
            Some(number) => format!(
                "it accepts {number:?} after it has accepted {promise:?}; accepting must raise the \
                 promise"
            ),
            None if after.promise() < promise && !is_explicit => {
                format!("it takes back the promise that it made by accepting {promise:?}")
            }
            None if after.promise() < promise => {
                format!("it takes back its promise for {promise:?}")
            }
            None => continue,
        };
        return Err(broke(step, after.seq, &text));
    }
    Ok(())
}

fn a_promise_keeps_the_vote(_: &Memory, step: &Step, _: &Servers) -> Verdict {
    for (before, after) in changes(step) {
        if let Some(View { accepted: Some((number, _)), decided: None, promised, .. }) = before
            && matches!(after, View { accepted: None, decided: None, .. })
            && after.promised > *promised
        {
            return Err(broke(
                step,
                after.seq,
                &format!("it forgets that it has accepted {number:?}"),
            ));
        }
    }
    Ok(())
}

fn a_number_has_one_value(memory: &Memory, step: &Step, _: &Servers) -> Verdict {
    for (seq, new) in new_votes(step) {
        if let Some(rival) = votes(memory, seq).find(|vote| vote.shares_number_with(&new)) {
            return Err(causes::shared_number(seq, rival, &new));
        }
    }
    Ok(())
}

/// The views do not show replies, so they cannot tell a wrong proposer from a wrong promise.
fn later_proposals_have_the_chosen_value(
    memory: &Memory,
    step: &Step,
    servers: &Servers,
) -> Verdict {
    for (seq, new) in new_votes(step) {
        let all = Vec::from_iter(votes(memory, seq).chain([&new]));
        // Only a pair with the new vote's number can be new.
        let mut pairs = all.iter().flat_map(|&vote| [(vote, &new), (&new, vote)]);
        if let Some((chosen, later)) = pairs.find(|(a, b)| b.overrules(a, &all, servers)) {
            return Err(causes::overruled_value(memory, seq, chosen, later, servers));
        }
    }
    Ok(())
}

/// One step may accept two proposals and so hide the first. So the numbers may differ here.
fn a_majority_has_accepted_a_decision(memory: &Memory, step: &Step, servers: &Servers) -> Verdict {
    let shows_votes = || memory.values().any(|past| !past.votes.is_empty());
    for (seq, value) in new_decisions(step).filter(|&(seq, _)| decision(memory, seq).is_none()) {
        let has_accepted = |peer| {
            peer == step.server
                || votes(memory, seq).any(|vote| vote.step.server == peer && vote.value == value)
        };
        let holders = servers.may_hold(servers.majority(), has_accepted);
        let voters = holders.len();
        if voters < servers.majority() && shows_votes() {
            let all = servers.all().len();
            let text = format!(
                "S{} decides {value:?}, which at most {voters} of {all} peers have accepted",
                step.server
            );
            let since = votes(memory, seq).next().map(|vote| vote.step.time());
            let reply = servers.latest_reply(since.unwrap_or_default(), &holders);
            // A Prepare, for example, has no value that its handler could store.
            let reply =
                reply.filter(|it| it.request_contains(&codec::encode(value)) != Some(false));
            let false_vote = reply.map(|reply| {
                broke(reply, seq, "this handler may have accepted a value that it has not stored")
            });
            return Err(broke(step, seq, &text).without_culprit().or("paxos:13", false_vote));
        }
    }
    Ok(())
}

fn an_instance_has_one_decision(memory: &Memory, step: &Step, _: &Servers) -> Verdict {
    for (seq, value) in new_decisions(step) {
        if let Some((other, first)) = decision(memory, seq).filter(|(other, _)| other != value) {
            let text =
                format!("S{} decides {value:?}, but S{first} has decided {other:?}", step.server);
            // A learner decides what it is told.
            return Err(broke(step, seq, &text).without_culprit());
        }
    }
    Ok(())
}

fn remember(memory: &mut Memory, step: &Step) {
    for (seq, vote) in new_votes(step) {
        memory.entry(seq).or_default().votes.push(vote);
    }
    for (seq, value) in new_decisions(step) {
        memory.entry(seq).or_default().decision.get_or_insert((value.clone(), step.server));
    }
    causes::remember(memory, step);
}

fn votes(memory: &Memory, seq: u64) -> impl Iterator<Item = &Vote> {
    memory.get(&seq).into_iter().flat_map(|past| &past.votes)
}

fn decision(memory: &Memory, seq: u64) -> Option<&(Bytes, usize)> {
    memory.get(&seq)?.decision.as_ref()
}

/// Returns the instances that a step has changed, before and after.
fn changes(step: &Step) -> impl Iterator<Item = (Option<&View>, &View)> {
    let after = step.after().iter().filter(|_| step.kind == Kind::Change);
    let pairs = after.map(|after| (step.before().and_then(|all| find(all, after.seq)), after));
    pairs.filter(|&(before, after)| before != Some(after))
}

fn find(views: &Views, seq: u64) -> Option<&View> {
    views.binary_search_by_key(&seq, |view| view.seq).ok().map(|at| &views[at])
}

/// A peer may overwrite its vote with the decision, so such a change is not a vote.
fn new_vote(step: &Step, before: Option<&View>, after: &View) -> Option<Vote> {
    let is_new = before.is_none_or(|before| before.accepted != after.accepted);
    let (number, value) = after.accepted.clone().filter(|_| is_new && after.decided.is_none())?;
    Some(Vote { number, value, step: step.clone() })
}

fn new_votes(step: &Step) -> impl Iterator<Item = (u64, Vote)> {
    changes(step).filter_map(|(before, after)| Some((after.seq, new_vote(step, before, after)?)))
}

fn new_decisions(step: &Step) -> impl Iterator<Item = (u64, &Bytes)> {
    let is_new = |(before, after): &(Option<&View>, &View)| {
        before.is_none_or(|before| before.decided != after.decided)
    };
    changes(step).filter(is_new).filter_map(|(_, after)| Some((after.seq, after.decided.as_ref()?)))
}

/// Reports a violation at this step, and shows only this instance.
fn broke(step: &Step, seq: u64, text: &str) -> Broken {
    let show = |views: &Views| find(views, seq).map_or("no votes".to_owned(), View::to_string);
    step.broke_in(format!("in instance {seq}, {text}"), show).in_instance(seq)
}

impl Vote {
    /// Returns whether two different proposals have the same number.
    fn shares_number_with(&self, other: &Vote) -> bool {
        self.number == other.number && self.value != other.value
    }

    /// Returns whether this vote contradicts a lower proposal that has a majority in `all`.
    fn overrules(&self, lower: &Vote, all: &[&Vote], servers: &Servers) -> bool {
        lower.number < self.number
            && lower.value != self.value
            && all.iter().filter(|vote| vote.number == lower.number).count() >= servers.majority()
    }
}

impl View {
    /// Accepting a proposal is a promise too.
    fn promise(&self) -> Number {
        self.accepted.as_ref().map_or(self.promised, |(number, _)| self.promised.max(*number))
    }
}

impl fmt::Display for View {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let View { promised, accepted, decided, .. } = self;
        write!(f, "promised={promised:?} accepted={accepted:?} decided={decided:?}")
    }
}
