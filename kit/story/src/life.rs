//! The life of the key of a wrong result: its writes, its moves, and the restores of its servers.
//!
//! Steps are selected by plain conditions. A report has no room for all, so they are listed in the
//! order of their importance. In a service without keys, such as a shard controller, all operations
//! have the empty key.
//!
//! | file | contents |
//! |---|---|
//! | `operations` | the operations of clients with their calls |
//! | `moves` | the other calls that are about the key or its shard |
//! | `groups` | tells the calls of a service from those of the layer below |

pub(crate) mod groups;
mod moves;
mod operations;

use record::description::Change;
use record::story::Life;
use record::{FailureKind, Finding};

use crate::causes::latest_fault;
use crate::names::{self, NUM};
use crate::run::Run;
use crate::steps::{Kind, Step};
use crate::witnesses::Witnesses;
use crate::words;
use groups::Groups;
use moves::Moves;
use operations::{Operation, Operations};

/// So many moves come before the faults and the other writes.
const FIRST_MOVES: usize = 5;

/// So many of the latest writes come before the remaining moves.
const FIRST_WRITES: usize = 2;

/// In a service without keys, so many of the latest changes of the server are shown.
const CHANGES: usize = 3;

/// So many operations of a client count before its panic, or before its lost write.
const OWN_OPERATIONS: usize = 4;

/// What a life is about.
#[derive(Clone, Copy)]
struct Subject<'a> {
    key: &'a str,
    /// Without keys, the empty key stands for the whole service.
    has_keys: bool,
    shard: Option<u64>,
    /// The call whose reply the check has rejected.
    read: usize,
}

/// What a run has about a subject. Each method returns one kind of steps.
struct Clues<'a> {
    run: &'a Run,
    groups: &'a Groups<'a>,
    all: &'a Operations<'a>,
    subject: Subject<'a>,
    /// The operation with the wrong result, and the others on its key.
    wrong: Option<&'a Operation<'a>>,
    others: Vec<&'a Operation<'a>>,
    /// The writes that the result is wrong about, and their calls that a server has accepted.
    suspects: Vec<&'a Operation<'a>>,
    writers: Vec<usize>,
    moves: Moves,
}

/// Returns the steps of the life, the most important one first. `None` if the failure has no key.
pub(crate) fn select(run: &Run, finding: &Finding) -> Option<(Vec<usize>, Witnesses)> {
    let Some(subject) = Subject::of(run, finding) else { return before_panic(run) };
    let groups = Groups::new(run);
    let all = Operations::new(run, &groups);
    if let (false, Some(num), Some(_)) = (subject.has_keys, finding.index, finding.shard) {
        let whole = origin(run, &all, num);
        return Some((whole.clone(), Witnesses { whole, ..Witnesses::default() }));
    }
    let (wrong, others): (Vec<_>, Vec<_>) =
        all.of_key(subject.key).partition(|it| it.calls.contains(&subject.read));
    let suspects = all.suspects(subject.read, &others, finding);
    let writers = Vec::from_iter(suspects.iter().flat_map(|write| all.accepted(write)));
    let moves = moves::find(run, &groups, &all, subject, suspects.first().copied());
    if wrong.is_empty() && others.is_empty() && moves.steps.is_empty() {
        return None;
    }
    let wrong = wrong.first().copied();
    let mut clues =
        Clues { run, groups: &groups, all: &all, subject, wrong, others, suspects, writers, moves };
    let steps = clues.ranked();
    let witnesses = clues.witnesses(&steps);
    Some((steps, witnesses))
}

impl Clues<'_> {
    /// The order of this list is the ranking.
    fn ranked(&mut self) -> Vec<usize> {
        let Subject { key, read, .. } = self.subject;
        let deciding = self.deciding();
        let since = deciding.iter().copied().fold(read, usize::min);
        let deposed = self.answers_of_deposed();
        let missed = if deposed.is_empty() { self.missed_request() } else { None };
        let other_read = self.others.iter().rfind(|it| it.value.is_none() && it.last.is_some());
        let first_moves = Vec::from_iter(self.moves.steps.iter().copied().take(FIRST_MOVES));
        let takers = self.writers.iter().chain(&first_moves);
        let their_restores = Vec::from_iter(takers.flat_map(|&it| restores(self.run, it, since)));
        let mut steps = [
            vec![read],
            self.restores_between_copies(),
            deciding,
            Vec::from_iter(self.all.of_other_key(read, key)),
            self.with_what_happened_beside(&deposed),
            restores(self.run, read, 0),
            Vec::from_iter(missed),
            Vec::from_iter(other_read.and_then(|it| it.last)),
            first_moves,
            self.changes(),
            their_restores,
            self.latest_writes(0),
            self.faults(deposed.is_empty()),
            self.moves.steps.clone(),
            self.latest_writes(FIRST_WRITES),
            self.all.history(key),
        ]
        .concat();
        steps.retain(|&it| it >= self.run.service_start);
        // What a server has done before the write does not explain the answer of a former leader.
        if let Some(&first) = deposed.first() {
            steps.retain(|&it| it >= since.min(first) || self.run[it].call.is_some());
        }
        without_repetitions(steps)
    }

    /// The wrong reply, the rest of its operation, and the writes that it is wrong about.
    fn deciding(&self) -> Vec<usize> {
        let mut steps = vec![self.subject.read];
        for operation in self.wrong.iter().chain(&self.suspects) {
            steps.extend(self.all.whole(operation));
        }
        steps
    }

    /// A server may forget a write between two copies of its request.
    fn restores_between_copies(&self) -> Vec<usize> {
        let calls = self.suspects.first().map(|it| self.all.accepted(it)).unwrap_or_default();
        let ends = calls.iter().min().zip(calls.iter().max());
        ends.map(|(&first, &last)| restores(self.run, last, first)).unwrap_or_default()
    }

    /// The deciding calls that a replaced leader has answered.
    fn answers_of_deposed(&self) -> Vec<usize> {
        // A test may use a clerk without noting its operations.
        let unnoted = self.moves.steps.iter().filter(|&&call| self.run[call].is_of_client());
        let calls = self.writers.iter().chain(unnoted.take(FIRST_WRITES));
        let calls = calls.copied().chain([self.subject.read]);
        calls.filter(|&call| self.groups.is_after_election(call)).collect()
    }

    fn with_what_happened_beside(&self, calls: &[usize]) -> Vec<usize> {
        let mut steps = Vec::new();
        for &call in calls.iter().filter(|&&call| call != self.subject.read) {
            steps.push(call);
            steps.extend(self.groups.beside(call));
        }
        steps
    }

    /// A server that has missed one request of a client may drop the later ones.
    fn missed_request(&mut self) -> Option<usize> {
        let mut earlier = self.all.before(self.suspects.first()?).take(OWN_OPERATIONS);
        let call = earlier.find(|&it| self.groups.is_after_election(it))?;
        self.moves.remarks.insert(call, "an earlier request of the writer".to_owned());
        Some(call)
    }

    /// The latest changes at the server that has answered, and the first one after each write.
    fn changes(&self) -> Vec<usize> {
        let Clues { run, subject, .. } = *self;
        let count = if subject.has_keys { 1 } else { CHANGES };
        let mut steps = Vec::from_iter(subject.changes(run, subject.read).rev().take(count));
        for &call in &self.writers {
            steps.extend(subject.changes(run, call).find(|&change| change > call));
        }
        steps
    }

    fn latest_writes(&self, skipped: usize) -> Vec<usize> {
        let writes = self.others.iter().rev().filter(|it| self.all.has_effect(it));
        writes.skip(skipped).take(FIRST_WRITES).flat_map(|it| self.all.accepted(it)).collect()
    }

    /// The latest fault of each deciding server, and perhaps its latest question to another group.
    fn faults(&self, with_questions: bool) -> Vec<usize> {
        let mut steps = Vec::new();
        for &call in [self.subject.read].iter().chain(&self.writers) {
            steps.extend(latest_fault(self.run, &self.run[call].party, self.run[call].t));
            steps.extend(self.groups.latest_question(call).filter(|_| with_questions));
        }
        steps
    }

    /// Returns what a story says about the chosen steps, and about those that it leaves out.
    fn witnesses(self, steps: &[usize]) -> Witnesses {
        let Clues { run, subject, moves: Moves { mut remarks, mut refused, .. }, .. } = self;
        for &step in steps.iter().filter(|&&it| run[it].is_of_client()) {
            let key = run.operation_of(step).and_then(|it| run[it].key.as_deref());
            if key.is_some_and(|key| key != subject.key) {
                let remark = remarks.entry(step).or_default();
                *remark = format!("another key; {remark}").trim_end_matches("; ").to_owned();
            }
        }
        let calls = self.all.of_key(subject.key).flat_map(|operation| &operation.calls);
        refused.extend(calls.filter(|&&call| self.all.is_refused(call)));
        let mut life = subject.life();
        life.refused = refused.iter().filter(|call| !steps.contains(call)).count();
        let mut values =
            Vec::from_iter(self.suspects.iter().flat_map(|it| it.value).map(Into::into));
        // The change of a configuration keeps its number.
        values.push(if life.has_keys { life.key.clone() } else { format!("{NUM} ") });
        let mut whole = vec![subject.read];
        whole.extend(self.suspects.iter().filter_map(|write| write.last));
        Witnesses { values, whole, remarks, life: Some(life), ..Witnesses::default() }
    }
}

/// If a client panics in or after an operation, as a lock may, returns what its clerk has lately
/// returned for that key, and the writes of others between.
fn before_panic(run: &Run) -> Option<(Vec<usize>, Witnesses)> {
    let panic = run.steps.all.iter().position(|step| step.sort == "panic")?;
    let latest = (0..panic).rfind(|&it| run[it].thread == run[panic].thread)?;
    let latest = run.operation_of(run.told_as(latest)).unwrap_or(latest);
    let key = run[latest].key.as_deref().filter(|key| !key.is_empty())?;
    let all = Operations::new(run, &Groups::new(run));
    let (own, others): (Vec<_>, Vec<_>) =
        all.of_key(key).partition(|it| run[it.place].party == run[panic].party);
    let own = &own[own.len().saturating_sub(OWN_OPERATIONS)..];
    let since = run[own.first()?.place].t;
    let mut steps = vec![panic];
    steps.extend(own.iter().rev().map(|it| it.place));
    for write in own.iter().rev().filter(|it| it.value.is_some() || it.last.is_none()) {
        steps.extend(all.whole(write));
    }
    let writes = others.iter().filter(|it| all.has_effect(it)).flat_map(|it| all.accepted(it));
    steps.extend(writes.filter(|&call| run[call].t >= since));
    steps.extend(all.history(key));
    let life = Subject { key, has_keys: true, shard: run[latest].shard, read: latest }.life();
    Some((without_repetitions(steps), Witnesses { life: Some(life), ..Witnesses::default() }))
}

/// Returns the step in which a controller first shows a configuration, and the requests that were
/// waiting then. Without a description, there is only the reply that has the configuration.
fn origin(run: &Run, all: &Operations, num: u64) -> Vec<usize> {
    let is_new = |it: &Change| it.new.parse() == Ok(num) && names::is_config_number(&it.path);
    let made = run.steps.all.iter().position(|step| step.changes.iter().any(|it| is_new(&it.1)));
    let Some(made) = made else {
        return Vec::from_iter((0..run.facts.len()).find(|&it| has_configuration(&run[it], num)));
    };
    let writes = all.of_key("").filter(|it| it.value.is_some()).filter_map(|it| it.last);
    let waiting = writes.filter(|&call| call < made && run[call].answered >= run[made].t);
    let mut steps = Vec::from_iter(waiting.chain([made]));
    steps.reverse();
    without_repetitions(steps)
}

fn has_configuration(step: &Step, num: u64) -> bool {
    step.texts().any(|it| names::has_config(it, num))
        || step.reply.as_ref().is_some_and(|it| names::is_config(it, num))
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
    let offer = earlier().find(|&it| run[it].has_saved && names::offers_snapshot(&run[it].sort));
    let offer = offer.filter(|&place| Some(place) > snapshot);
    offer.into_iter().chain(snapshot).filter(|&it| Some(it) > restart).chain(restart).collect()
}

impl<'a> Subject<'a> {
    fn of(run: &'a Run, finding: &'a Finding) -> Option<Self> {
        if finding.kind == FailureKind::Panic {
            let read = run.steps.all.iter().position(|step| step.has_panicked)?;
            let key = run[run.operation_of(read)?].key.as_deref()?;
            return key.is_empty().then_some(Subject { key, has_keys: false, shard: None, read });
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
            let has_keys = !key.is_empty() || finding.key.as_deref() == Some("");
            // The latest operations say nothing about an old configuration.
            let is_recent = finding.index.is_none_or(|num| has_configuration(&run[read], num));
            let subject = Subject { key, has_keys, shard: operation.shard, read };
            return (has_keys || is_recent || finding.shard.is_some()).then_some(subject);
        }
        // If a request has nothing but a string, this is its key.
        let is_alone = record::debug::split(&run[read].text).len() == 1;
        let guess = words::strings(&run[read].text).next().filter(|_| is_alone);
        let key = finding.key.as_deref().or(guess)?;
        words::mentions(&run[read].text, key).then_some(Subject {
            key,
            has_keys: true,
            shard: None,
            read,
        })
    }

    fn life(self) -> Life {
        let mut life = Life::default();
        life.key = self.key.to_owned();
        life.has_keys = self.has_keys;
        life.shard = self.shard;
        life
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
        if !self.has_keys {
            return names::is_of_shards(&change.path) || names::is_of_groups(&change.path);
        }
        let has_key = |text| words::has_key(text, self.key);
        has_key(&change.path)
            || has_key(&change.old) != has_key(&change.new)
            || self.shard.is_some_and(|shard| names::is_item_of(&change.path, shard))
    }
}

/// Returns the call whose reply the check has rejected.
pub(crate) fn wrong_read(run: &Run, finding: &Finding) -> Option<usize> {
    // A check that names servers has looked at them, and not at a reply.
    if !finding.servers.is_empty() {
        return None;
    }
    let failed = run.steps.failed().filter(|_| finding.kind != FailureKind::WrongHistory);
    let key = finding.key.as_deref().map(words::as_in_message);
    let calls = run.steps.all.iter().enumerate().filter_map(|(place, step)| {
        let call = step.call.as_ref().filter(|_| step.is_of_client())?;
        let (returned, _) =
            call.returned.filter(|&(t, has_reply)| has_reply && t <= run.steps.end + 1000)?;
        let operation = run.operation_of(place).map(|it| &run[it]);
        let has_key = key.as_deref().is_some_and(|key| match key {
            "" => operation.is_some_and(|it| it.key.as_deref() == Some("")),
            _ => words::mentions(&step.text, key),
        });
        let thread = operation.map_or(call.thread, |it| it.thread);
        // The test may check what another thread has read.
        let found = finding.found.as_deref().filter(|it| it.starts_with('"') && it.len() > 2);
        let has_found =
            found.zip(step.reply.as_ref()).is_some_and(|(it, reply)| reply.contains(it));
        let is_own = failed == Some(thread) || has_found;
        (has_key || is_own || failed.is_none()).then_some((has_key, is_own, returned, place))
    });
    calls.max().map(|(.., place)| place)
}
