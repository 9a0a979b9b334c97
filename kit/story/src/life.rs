//! The life of the key of a wrong result: its writes, its moves, and the restores of its servers.
//!
//! Steps are selected by plain conditions. A report has no room for all, so they are listed in the
//! order of their importance. In a service without keys, such as a shard controller, all operations
//! have the empty key.
//!
//! | file | contents |
//! |---|---|
//! | `operations` | the operations of clients with their calls, and the replies that are refusals |
//! | `moves` | the other calls that are about the key or its shard |
//! | `groups` | tells the calls of a service from those of the layer below |

pub(crate) mod groups;
mod moves;
mod operations;

use record::description::Change;
use record::story::Life;
use record::{FailureKind, Finding};

use crate::causes::latest_fault;
use crate::run::Run;
use crate::steps::Kind;
use crate::witnesses::Witnesses;
use crate::words;
use groups::Groups;
use operations::{Operation, Operations};

/// So many moves come before the faults and the other writes.
const FIRST_MOVES: usize = 5;

/// So many of the latest writes come before the remaining moves.
const FIRST_WRITES: usize = 2;

/// In a service without keys, so many of the latest changes of the server are shown.
const CHANGES: usize = 3;

/// What a life is about.
#[derive(Clone, Copy)]
struct Subject<'a> {
    key: &'a str,
    shard: Option<u64>,
    /// The call whose reply the check has rejected.
    read: usize,
}

/// Returns the steps of the life, the most important one first. `None` if the failure has no key.
pub(crate) fn select(run: &Run, finding: &Finding) -> Option<(Vec<usize>, Witnesses)> {
    let subject = Subject::of(run, finding)?;
    let groups = Groups::new(run);
    let all = Operations::new(run, &groups);
    let operations = Vec::from_iter(all.of_key(subject.key));
    let wrong = operations.iter().copied().find(|it| it.calls.contains(&subject.read));
    let mut others = operations.clone();
    others.retain(|it| !it.calls.contains(&subject.read));
    let suspects = all.suspects(subject.read, &others, finding);
    let moves = moves::find(run, &groups, &all, subject, suspects.first().copied());
    if operations.is_empty() && moves.steps.is_empty() {
        return None;
    }

    let mut steps = vec![subject.read];
    for operation in wrong.iter().chain(&suspects) {
        steps.extend(all.whole(operation));
    }
    let since = steps.iter().copied().min()?;
    steps.extend(all.of_other_key(subject.read, subject.key));
    let writers = Vec::from_iter(suspects.iter().flat_map(|write| all.accepted(write)));
    steps.extend(restores(run, subject.read, 0));
    steps.extend(others.iter().rfind(|it| it.value.is_none() && it.last.is_some()).and_then(last));
    steps.extend(moves.steps.iter().take(FIRST_MOVES));
    let changes = if subject.key.is_empty() { CHANGES } else { 1 };
    steps.extend(subject.changes(run, subject.read).rev().take(changes));
    for &call in &writers {
        steps.extend(subject.changes(run, call).filter(|&change| change > call).take(1));
    }
    for &call in writers.iter().chain(moves.steps.iter().take(FIRST_MOVES)) {
        steps.extend(restores(run, call, since));
    }
    let mut writes = others.iter().rev().filter(|it| all.has_effect(it));
    steps.extend(writes.by_ref().take(FIRST_WRITES).flat_map(|write| all.accepted(write)));
    for &call in [subject.read].iter().chain(&writers) {
        steps.extend(latest_fault(run, &run[call].party, run[call].t));
        steps.extend(groups.latest_question(call));
    }
    steps.extend(&moves.steps);
    steps.extend(writes.take(FIRST_WRITES).flat_map(|write| all.accepted(write)));

    let calls = || operations.iter().flat_map(|operation| operation.calls.iter().copied());
    let mut refused = Vec::from_iter(calls().filter(|&call| all.is_refused(call)));
    refused.extend(&moves.refused);
    let mut life = Life::default();
    life.key = subject.key.to_owned();
    life.shard = subject.shard;
    life.refused = refused.iter().filter(|call| !steps.contains(call)).count();
    life.inside = groups.calls_inside(&run[subject.read].party);
    let mut values = Vec::from_iter(suspects.iter().filter_map(|it| it.value.map(str::to_owned)));
    // The change of a configuration keeps its number.
    values.push(if life.key.is_empty() { "num " } else { &life.key }.to_owned());
    let witnesses =
        Witnesses { values, remarks: moves.remarks, life: Some(life), ..Witnesses::default() };
    Some((without_repetitions(steps), witnesses))
}

fn last(operation: &&Operation) -> Option<usize> {
    operation.last
}

fn without_repetitions(steps: Vec<usize>) -> Vec<usize> {
    let mut distinct = Vec::new();
    for step in steps {
        if distinct.len() < crate::choice::MOST && !distinct.contains(&step) {
            distinct.push(step);
        }
    }
    distinct
}

/// Returns the latest restart of a step's server, and the latest snapshot that it has got since.
/// Looks back to the step `since`.
pub(crate) fn restores(run: &Run, call: usize, since: usize) -> Vec<usize> {
    let earlier = || (since..call).rev().filter(|&place| run[place].party == run[call].party);
    let restart = earlier().find(|&place| run[place].kind == Kind::Restart);
    let snapshot = earlier().find(|&place| run[place].snapshot.is_some());
    // A new snapshot may have the size of the old one.
    let offer = earlier().find(|&it| run[it].has_saved && run[it].sort.contains("Snapshot"));
    let offer = offer.filter(|&place| Some(place) > snapshot);
    offer.into_iter().chain(snapshot).filter(|&it| Some(it) > restart).chain(restart).collect()
}

impl<'a> Subject<'a> {
    fn of(run: &'a Run, finding: &'a Finding) -> Option<Self> {
        if finding.kind == FailureKind::Panic {
            let read = run.steps.all.iter().position(|step| step.has_panicked)?;
            let key = run[run.operation_of(read)?].key.as_deref()?;
            return key.is_empty().then_some(Subject { key, shard: None, read });
        }
        let is_of_key = finding.kind.is_about_result()
            || finding.kind == FailureKind::Violation && finding.key.is_some();
        let has_breach = finding.breach.as_ref().is_some_and(|it| it.noticed <= run.steps.end);
        if !is_of_key || has_breach {
            return None;
        }
        let read = wrong_read(run, finding)?;
        if let Some(operation) = run.operation_of(read) {
            let operation = &run[operation];
            let key = operation.key.as_deref()?;
            // The latest operations say nothing about an old configuration.
            let is_read = |num| run[read].texts().any(|it| it.contains(&format!("{{num={num},")));
            let is_recent = !key.is_empty() || finding.index.is_none_or(is_read);
            return is_recent.then_some(Subject { key, shard: operation.shard, read });
        }
        // If a request has nothing but a string, this is its key.
        let is_alone = record::debug::split(&run[read].text).len() == 1;
        let guess = words::strings(&run[read].text).next().filter(|_| is_alone);
        let key = finding.key.as_deref().or(guess)?;
        words::mentions(&run[read].text, key).then_some(Subject { key, shard: None, read })
    }

    /// Returns the steps that change the key or its shard in the description of a call's server.
    fn changes(self, run: &Run, call: usize) -> impl DoubleEndedIterator<Item = usize> {
        let server = run[call].party.server();
        run.distinct.iter().copied().filter(move |&place| {
            let mut changes = run[place].changes.iter();
            changes.any(|(its, change, _)| Some(*its) == server && self.is_changed_by(change))
        })
    }

    fn is_changed_by(self, change: &Change) -> bool {
        if self.key.is_empty() {
            return change.path.contains("shards") || change.path.contains("groups");
        }
        let has_key = |text| words::has_key(text, self.key);
        has_key(&change.path)
            || has_key(&change.old) != has_key(&change.new)
            || self.shard.is_some_and(|it| change.path.contains(&format!("shards[{it}]")))
    }
}

/// Returns the call whose reply the check has rejected.
pub(crate) fn wrong_read(run: &Run, finding: &Finding) -> Option<usize> {
    // A check that names servers has looked at them, and not at a reply.
    if !finding.servers.is_empty() {
        return None;
    }
    let failed = run.steps.failed().filter(|_| finding.kind != FailureKind::WrongHistory);
    let calls = run.steps.all.iter().enumerate().filter_map(|(place, step)| {
        let call = step.call.as_ref().filter(|_| step.is_of_client())?;
        let (returned, _) =
            call.returned.filter(|&(t, has_reply)| has_reply && t <= run.steps.end + 1000)?;
        let has_key = finding.key.as_ref().is_some_and(|key| words::mentions(&step.text, key));
        let thread = run.operation_of(place).map_or(call.thread, |it| run[it].thread);
        // The test may check what another thread has read.
        let found = finding.found.as_deref().filter(|it| it.starts_with('"') && it.len() > 2);
        let has_found =
            found.zip(step.reply.as_ref()).is_some_and(|(it, reply)| reply.contains(it));
        let is_own = failed == Some(thread) || has_found;
        (has_key || is_own || failed.is_none()).then_some((has_key, is_own, returned, place))
    });
    calls.max().map(|(.., place)| place)
}
