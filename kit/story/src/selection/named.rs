//! Finds the steps that a failed check names. A report shows all of them, whatever their length.
//!
//! If two steps contradict each other and either may be wrong, the report marks neither.

use record::description::Change;
use record::{FailureKind, Finding, InvariantViolation, WriteRole};

use crate::selection::key_history::groups::Groups;
use crate::selection::scoring::Candidate;
use crate::selection::{evidence, key_history};
use crate::steps::run_stats::Run;
use crate::steps::{Kind, LATE_NANOS, Label, MILLISECOND, Party, ServerChange};
use crate::text::changes::last_field;
use crate::text::heuristics::{self, Counter};
use crate::text::payload;

/// A command changes a few fields of a replica, but a snapshot may change all.
const MAX_REPLICA_CHANGES: usize = 4;

/// Three requests suffice to show that a write was repeated.
const MAX_WRITE_REQUESTS: usize = 3;

#[derive(Default)]
pub(crate) struct Named {
    pub(crate) steps: Vec<usize>,
    /// Whether these steps are the whole report. Otherwise it has the highest-scoring ones too.
    pub(crate) is_complete: bool,
    /// Whether the final states would add nothing to these steps.
    pub(crate) hides_states: bool,
    /// The fields for whose changes the steps were chosen. `..` never hides such a change.
    pub(crate) paths: Vec<String>,
    pub(crate) breach: Option<BreachStep>,
    /// Whether the rule is that replicas agree.
    pub(crate) is_divergence: bool,
    /// The step at which the run went wrong, if that is known.
    pub(crate) marked: Option<usize>,
}

/// The step in which a rule's check has failed.
pub(crate) struct BreachStep {
    pub(crate) index: usize,
    /// Where it takes its lock or sends its request. A restart has no such line.
    pub(crate) site: Option<String>,
    pub(crate) is_request: bool,
}

pub(crate) fn find(run: &Run, finding: &Finding) -> Named {
    let mut named = Named::default();
    if let Some(breach) = finding.breach.as_ref().filter(|it| it.noticed <= run.steps.end) {
        named.add_breach(run, breach);
    } else if finding.kind == FailureKind::OutlivesKill {
        named.steps = evidence::steps_around_kill(run, finding);
        named.is_complete = true;
    } else if finding.kind == FailureKind::Panic {
        named.add_panic(run);
    } else if let Some(client) = finding.client.filter(|_| finding.compared.is_some()) {
        named.add_operation(run, client);
    } else if finding.kind == FailureKind::NoProgress && finding.compared.is_some() {
        for &id in finding.servers.iter().take(evidence::MAX_COMPARED_SERVERS) {
            named.add_lagging_server(run, id);
        }
    } else if let Some(field) = &finding.compared {
        for &id in finding.servers.iter().take(evidence::MAX_COMPARED_SERVERS) {
            named.add_last_change(run, id, usize::MAX, &|it| heuristics::is_change_of(field, it));
        }
        // A restart may lose the other fields that checks compare, such as the applied index.
        if field == "term" {
            named.add_last_save(run, field);
        }
    } else if let Some(index) = finding.index {
        named.add_index(run, finding, index);
    } else if let Some(term) = finding.term {
        named.add_term(run, finding, term);
    }
    if let Some(key) = &finding.key {
        let involved = finding.writes.iter().filter(|it| it.role == WriteRole::Involved);
        for call in involved.filter_map(|write| write.call) {
            named.add_requests(run, call as u64, key);
        }
    }
    named.is_complete &= !named.steps.is_empty();
    if named.is_complete {
        // A stall elsewhere only delays a message, which excuses no server.
        let accused = finding.breach.as_ref().filter(|it| !it.is_symptom).map(|it| it.server);
        let matters = |&it: &usize| accused.is_none() || run[it].party.server() == accused;
        named.steps.extend(evidence::last_stall(run).filter(matters));
        for step in named.steps.clone() {
            named.steps.extend(run[step].context_steps.iter().map(|&it| run.representative(it)));
        }
    }
    named
}

impl Named {
    fn add_all(&mut self, scored: Vec<Candidate>) {
        self.steps.extend(scored.into_iter().map(|(step, _)| step));
    }

    /// Adds the last requests for a key that were not rejected, of the operation that began then.
    fn add_requests(&mut self, run: &Run, start: u64, key: &str) {
        let mut requests = Vec::from_iter(evidence::client_requests(run));
        requests.retain(|&it| run.operation_of(it).is_some_and(|own| run[own].t == start));
        requests.retain(|&it| payload::mentions(&run[it].text, key));
        self.steps.extend(requests.into_iter().take(MAX_WRITE_REQUESTS));
    }

    /// Adds the last step before the step `end` that makes such a change on a server.
    fn add_last_change(&mut self, run: &Run, id: u64, end: usize, is: &dyn Fn(&Change) -> bool) {
        if let Some(step) = before(run, end).find(|&it| run[it].changes_of(id).any(is)) {
            self.steps.push(step);
            self.paths
                .extend(run[step].changes_of(id).filter(|it| is(it)).map(|it| it.path.clone()));
        }
    }

    /// If the only step so far is a restart that loses the compared field, marks the last save
    /// before it, or the step that wrote the field if no save follows that one.
    fn add_last_save(&mut self, run: &Run, field: &str) {
        let [restart] = self.steps[..] else { return };
        let mut changes = run[restart].changes.iter();
        let loss =
            changes.find(|it| it.change.is_loss() && heuristics::is_change_of(field, &it.change));
        if let Some(writer) = loss.and_then(|it| it.previous_writer)
            && run[restart].kind == Kind::Restart
        {
            let wrong = run[restart].causes.iter().copied().fold(writer, usize::max);
            self.steps.extend([wrong, writer]);
            self.marked = Some(wrong);
            self.is_complete = true;
            self.hides_states = true;
        }
    }

    /// Adds the wrong step and those that the check cites. If it cites none, adds the steps that
    /// have written what the wrong one loses or acts on.
    fn add_breach(&mut self, run: &Run, breach: &InvariantViolation) {
        let id = breach.server;
        self.breach = breach_step(run, breach);
        self.is_divergence = breach.diverged;
        let exact = self.breach.as_ref().map(|step| step.index);
        // The server may be correct if the check cites another step, or a rule without a culprit.
        let is_doubtful =
            breach.is_symptom && !(breach.related.is_empty() && breach.rule.is_empty());
        self.marked = exact.filter(|_| !is_doubtful);
        self.is_complete =
            !breach.diverged && (!breach.related.is_empty() || breach.index.is_none());
        for cited in breach.related.iter().filter_map(|it| evidence::step_at(run, it.0, it.1)) {
            if breach.diverged {
                self.steps.extend(key_history::recovery_steps(run, cited, 0));
                let changes = run[cited].changes.iter().take(MAX_REPLICA_CHANGES);
                self.paths.extend(changes.map(|it| it.change.path.clone()));
            } else {
                self.steps.push(cited);
            }
        }
        let Some(wrong) = exact.or(evidence::step_at(run, id, breach.nanos)) else { return };
        self.steps.insert(0, wrong);
        self.steps.extend(last_restart(run, id).filter(|&restart| restart > wrong));
        if breach.diverged {
            self.steps.extend(key_history::recovery_steps(run, wrong, 0));
            self.add_differing_field(run, breach);
        } else if breach.related.is_empty() && run[wrong].kind != Kind::Restart {
            self.add_writers(run, breach, wrong);
        } else if breach.index.is_some() && self.marked.is_some() {
            // For example, a late `Decide` lowers `min`, and the next request revives an instance.
            let previous = before(run, wrong).find(|&it| run[it].changes_of(id).count() > 0);
            self.steps.extend(previous.filter(|&it| run[it].is_stale()));
        }
    }

    /// Adds the last change of the field on each replica, up to the step at which it was compared.
    fn add_differing_field(&mut self, run: &Run, breach: &InvariantViolation) {
        let Some((name, item)) = last_field(&breach.field) else { return };
        // `describe` may nest the field in other ways than `show_replica`, so ignore its parents.
        let item = payload::plain(item).replace(' ', "");
        let is_of_field = |it: &Change| {
            let text = [&*it.path, &it.old, &it.new].concat().replace(' ', "");
            let has_item =
                text.contains(&format!("[{item}]")) || text.contains(&format!("{item}:"));
            text.contains(name) && (item.is_empty() || has_item)
        };
        let known = self.steps.len();
        for &(id, time) in breach.related.iter().chain([&(breach.server, breach.nanos)]) {
            let end = evidence::step_at(run, id, time).map_or(0, |step| step + 1);
            self.add_last_change(run, id, end, &is_of_field);
        }
        self.is_complete = self.steps.len() > known;
    }

    fn add_writers(&mut self, run: &Run, breach: &InvariantViolation, wrong: usize) {
        let id = breach.server;
        for ServerChange { server, change, previous_writer, .. } in &run[wrong].changes {
            if *server == id && change.is_loss() {
                self.steps.extend(previous_writer);
                self.paths.extend((!change.is_of_items).then(|| change.path.clone()));
            }
        }
        if let Some(index) = breach.index {
            self.add_last_change(run, id, wrong, &|it| heuristics::is_in_item(&it.path, index));
        } else {
            self.add_all(evidence::prior_writes(run, wrong, id, breach.nanos));
        }
    }

    /// Adds the step that panics, and the last change and restart of its server. If that step is not
    /// a client's request, adds those that wait: an applier may panic on one of their commands.
    fn add_panic(&mut self, run: &Run) {
        self.marked = before(run, usize::MAX).find(|&it| run[it].is_panic());
        let Some(panic) = self.marked else { return };
        let call = run[panic].context_steps.first().copied().unwrap_or(panic);
        let writer = other_writer(run, call);
        self.steps.push(panic);
        self.steps.extend(writer);
        if let Some(id) = run[panic].party.server() {
            let change = before(run, usize::MAX).find(|&it| run[it].changes_of(id).count() > 0);
            self.steps.extend(change.into_iter().chain(last_restart(run, id)));
            if !run[panic].is_client_call() {
                let waiting = evidence::client_requests(run)
                    .filter(|&it| run[it].reply.is_none() && !run[it].is_lost());
                self.steps.extend(waiting.take(evidence::MAX_CLIENT_REQUESTS));
            }
            self.is_complete = change.is_some();
        } else if writer.is_some() {
            self.is_complete = true;
            self.hides_states = true;
        }
    }

    /// Adds a client's latest operation, its last call with a reply, and what the server did while
    /// it answered. That may be the command of a different client.
    fn add_operation(&mut self, run: &Run, client: u64) {
        let client_of = |it: usize| run[it].operation.as_ref()?.client;
        let Some(operation) = (0..run.stats.len()).rfind(|&it| client_of(it) == Some(client))
        else {
            return;
        };
        let mut calls = Vec::from_iter(operation..run.stats.len());
        calls.retain(|&it| run[it].is_client_call() && run.operation_of(it) == Some(operation));
        calls.retain(|&it| !run[it].is_superseded);
        // A clerk that asks all servers at once may get further replies after its result.
        let end =
            if run[operation].reply.is_some() { run[operation].answered_at } else { u64::MAX };
        let answer = calls.iter().filter_map(|&it| match run[it].call.as_ref()?.returned? {
            (t, true) if t <= end => Some((t, it)),
            _ => None,
        });
        self.steps.push(operation);
        if let Some((_, call)) = answer.max() {
            self.steps.push(call);
            self.steps.extend(Groups::new(run).concurrent_steps(call));
        }
        if run[operation].reply.is_none() {
            self.steps.extend(calls.last());
        }
    }

    /// Adds the last change of a server and its last request. After a restart, also adds that, and
    /// the last request for which the server has saved before it.
    fn add_lagging_server(&mut self, run: &Run, id: u64) {
        let is_request =
            |it: usize| run[it].kind == Kind::Arrival && run[it].party == Party::Server(id);
        if let Some(restart) = last_restart(run, id) {
            self.steps
                .extend((0..restart).rfind(|&it| is_request(it) && run[it].handler.has_saved));
            self.steps.push(restart);
        }
        self.add_last_change(run, id, usize::MAX, &|_| true);
        self.steps.extend(before(run, usize::MAX).find(|&it| is_request(it)));
        self.is_complete = true;
    }

    /// Adds the commit of a log index. For an instance of Paxos, adds what its acceptor did before
    /// the first of two conflicting calls.
    fn add_index(&mut self, run: &Run, finding: &Finding, index: u64) {
        let commits = |it: &Change| {
            let numbers = it.old.parse::<u64>().ok().zip(it.new.parse::<u64>().ok());
            numbers.is_some_and(|(old, new)| old < index && index <= new)
                && heuristics::counter_kind(&it.path) == Some(Counter::Commit)
        };
        if let Some(&id) = finding.servers.last() {
            self.add_last_change(run, id, usize::MAX, &commits);
            let expected = finding.expected.as_ref().and_then(|it| it.parse::<u64>().ok());
            if finding.kind == FailureKind::Violation && expected.is_some_and(|it| it < index) {
                self.add_skipped(run, id);
            }
        }
        if self.steps.is_empty()
            && finding.kind == FailureKind::Disagreement
            && let Some(&[_, (first, _), ..]) = evidence::conflicting_calls(run, finding).as_deref()
            && let Some(id) = run[first].party.server()
        {
            self.add_last_change(run, id, first, &|it| heuristics::is_in_item(&it.path, index));
        }
    }

    /// A server has skipped entries. Adds the latest snapshots that it has installed since its start,
    /// and a stall of its thread that lasted until the last of them.
    fn add_skipped(&mut self, run: &Run, id: u64) {
        let start = last_restart(run, id).unwrap_or(0);
        let own = || {
            before(run, usize::MAX).filter(|&it| it > start && run[it].party == Party::Server(id))
        };
        let installs = Vec::from_iter(own().filter(|&it| run[it].snapshot().is_some()).take(2));
        let Some(&last) = installs.first() else { return };
        self.steps.extend(installs);
        self.steps.extend(own().find(|&it| {
            run[it].label == Label::Stall && it < last && run[it].answered_at >= run[last].t
        }));
    }

    /// Adds two votes of one server, or else how each server has entered the term and claimed it.
    fn add_term(&mut self, run: &Run, finding: &Finding, term: u64) {
        self.add_all(evidence::conflicting_calls(run, finding).unwrap_or_default());
        if let [second, first, ..] = self.steps[..]
            && let Some(voter) =
                run[first].party.server().filter(|_| run[first].party == run[second].party)
        {
            self.paths.extend(run[second].changes_of(voter).map(|it| it.path.clone()));
            self.hides_states = true;
        }
        let term = term.to_string();
        let enters = |it: &Change| it.new == term && heuristics::is_change_of("term", it);
        let (mut has_elections, mut has_claims) = (true, !finding.servers.is_empty());
        for &id in &finding.servers {
            let claim = before(run, usize::MAX).find(|&it| {
                let is_own = run[it].call.is_none() && run[it].party == Party::Server(id);
                is_own && run[it].reply.as_ref().is_some_and(|it| heuristics::has_term(it, &term))
            });
            let end = claim.unwrap_or(usize::MAX);
            let known = self.steps.len();
            self.add_last_change(run, id, end, &|it| heuristics::is_change_of("role", it));
            has_elections &= self.steps.len() > known;
            has_claims &= claim.is_some();
            if !self.hides_states {
                self.add_last_change(run, id, end, &enters);
                self.steps.extend(claim);
            }
        }
        // If a server describes no known role, only the score can find its election.
        self.is_complete = self.hides_states || has_elections;
        // The servers may have left the term since they claimed it.
        self.hides_states |= has_claims && has_elections;
    }
}

/// Returns the step of a violation, unless the trace lacks the step.
fn breach_step(run: &Run, breach: &InvariantViolation) -> Option<BreachStep> {
    let step_at = |index, is_request| BreachStep { index, site: breach.place.clone(), is_request };
    if breach.place.is_none() {
        return Some(step_at(last_restart(run, breach.server)?, false));
    }
    let mut steps = run.steps.all.iter();
    let (server, time) = (Party::Server(breach.server), breach.nanos);
    let Some(thread) = breach.thread else {
        let mut requests = steps.enumerate().filter(|(_, step)| {
            let call = step.call.as_ref().filter(|_| !step.is_superseded);
            call.is_some_and(|call| call.caller == server && call.since == time)
        });
        let (request, first) = requests.next()?;
        let is_certain = requests.all(|(_, other)| other.label == first.label);
        return is_certain.then(|| step_at(request, true));
    };
    let step = steps.rposition(|step| match (step.kind, &step.call) {
        _ if step.t > time => false,
        (Kind::Arrival, Some(call)) if call.thread == thread => {
            matches!(call.returned, Some((t, true)) if (t..t + LATE_NANOS).contains(&time))
        }
        (Kind::Arrival, _) => step.thread == thread,
        // The test's thread may call several servers at one instant.
        (Kind::Local | Kind::Action, _)
            if step.party == server || step.changes_of(breach.server).count() > 0 =>
        {
            step.thread == thread && time < step.t + MILLISECOND
        }
        _ => false,
    });
    Some(step_at(step?, false))
}

/// Returns the last step in which a different thread has written what a call names, such as a key.
/// If the server shows no state, an accepted call of the same method counts as a write.
fn other_writer(run: &Run, call: usize) -> Option<usize> {
    let own = &run[call];
    let thread = own.call.as_ref()?.thread;
    let server = own.party.server()?;
    let name = payload::strings(&own.text).next()?;
    let changes =
        |&it: &usize| run[it].changes_of(server).any(|it| payload::has_key(&it.path, name));
    let is_rival = |&it: &usize| {
        let step = &run[it];
        (&step.party, &step.label) == (&own.party, &own.label)
            && payload::strings(&step.text).next() == Some(name)
            && step.reply.as_ref().is_some_and(|it| !it.split(", ").any(heuristics::is_rejection))
    };
    let is_other = |&it: &usize| run[it].call.as_ref().is_none_or(|it| it.thread != thread);
    let others = || before(run, call).filter(is_other);
    others().find(changes).or_else(|| others().find(is_rival))
}

/// Returns the steps of the last service before the step `end`, the latest first.
fn before(run: &Run, end: usize) -> impl Iterator<Item = usize> {
    let steps = run.distinct_steps.iter().rev().copied();
    steps.filter(move |index| (run.service_start..end).contains(index))
}

fn last_restart(run: &Run, server: u64) -> Option<usize> {
    let party = Party::Server(server);
    before(run, usize::MAX).find(|&it| run[it].kind == Kind::Restart && run[it].party == party)
}
