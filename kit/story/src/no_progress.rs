//! Summarizes a run that hangs, is too slow, or otherwise fails to make progress.
//!
//! No single step is to blame, so this module does not keep or rank steps. It aggregates the final
//! period without progress, which may have millions of calls.

mod activity_log;
mod changes;
mod consensus;
mod faults;
mod loops;
mod message_stats;
mod operations;
mod rpc_stats;
mod service_calls;
mod states;
mod threads;
mod wait_chains;

use record::progress::Stretch;
use record::step::{Fault, Step, What};
use record::story::Story;
use record::{FailureKind, Finding};

use crate::steps::{MILLISECOND, Party};
use crate::text::heuristics;
use crate::text::state_table::Fields;

pub(crate) use rpc_stats::MIN_LOOP_CALLS;

/// The threshold for a long wait. Also the minimum period to summarize, unless the run is shorter.
pub(crate) const LONG_WAIT_NANOS: u64 = 1_000_000_000;

/// Collects statistics about the period without progress at the end of a run.
#[derive(Debug, Default)]
pub struct Progress {
    finding: Finding,
    period_start: u64,
    /// The time from which calls count.
    counted_since: u64,
    end: u64,
    failed_thread: Option<u64>,
    names: service_calls::Names,
    faults: faults::Faults,
    threads: threads::Threads,
    loops: loops::Loops,
    rpc_stats: rpc_stats::RpcStats,
    service_calls: service_calls::ServiceCalls,
    applies: consensus::Applies,
    states: states::States,
    changes: changes::ChangeTracker,
    profiler: activity_log::OperationProfiler,
    write_logs: activity_log::WriteLogs,
}

impl Progress {
    /// Returns whether counts say more about this failure than single steps do.
    pub fn explains(finding: &Finding) -> bool {
        use FailureKind::{Deadlock, NoEffect, NoProgress, TimeLimit, TooCostly, TooManyThreads};
        // A check that has compared something names the server or client whose steps matter.
        finding.breach.is_none()
            && finding.compared.is_none()
            && matches!(
                finding.kind,
                NoProgress | NoEffect | Deadlock | TimeLimit | TooCostly | TooManyThreads
            )
    }

    /// Returns whether operations have been too slow. Then each [`What::Resume`] is needed.
    #[doc(hidden)]
    pub fn is_about_speed(&self) -> bool {
        self.finding.kind == FailureKind::TooCostly && !self.finding.waiting.is_empty()
    }

    /// Returns the time from which each [`What::Resume`] and [`What::Closed`] is needed.
    #[doc(hidden)]
    pub fn resumes_from(&self) -> u64 {
        if self.is_about_speed() { 0 } else { self.end.saturating_sub(loops::WINDOW_NANOS) }
    }

    /// Follows a run that fails at the time `end`.
    pub fn until(end: u64, finding: &Finding) -> Self {
        let mut progress = Progress { end, finding: finding.clone(), ..Progress::default() };
        if finding.kind == FailureKind::NoEffect {
            progress.threads.operations.watched_function = finding.waiting.first().cloned();
        }
        progress
    }

    /// Records the next step. Its `site` should be set only if it is in the code under test.
    pub fn take(&mut self, step: &Step<'_>) {
        let is_final_dump =
            matches!(step.what, What::Alive { .. } | What::State { .. } | What::View { .. });
        if step.t > self.end.saturating_add(MILLISECOND)
            || self.failed_thread.is_some() && !is_final_dump
        {
            return;
        }
        if self.is_about_speed() {
            self.profiler.record(step, &self.threads, &self.rpc_stats);
        }
        // A deadlock ends the run at once, perhaps just after an applier's loop over many entries.
        let is_deadlock = self.finding.kind == FailureKind::Deadlock;
        if !is_deadlock && step.t.saturating_add(loops::WINDOW_NANOS) >= self.end {
            self.loops.record(step);
        }
        let mut changes = String::new();
        match step.what {
            What::Failure => self.failed_thread = Some(step.thread),
            What::Name { peer, name } => _ = self.names.0.insert(peer, name.to_owned()),
            What::State { peer, text, is_mixed } => {
                let step = Step { site: step.site.filter(|_| !is_mixed), ..*step };
                let described =
                    self.changes.record(&step, peer, &self.states.record(&step, peer, text));
                if !is_mixed {
                    changes = described;
                }
            }
            What::View { peer, text } => self.states.record_view(peer, text),
            // A test that is too slow fails only after it has shut its servers down.
            What::Fault(Fault::Kill { .. }) if step.t + MILLISECOND > self.end => {}
            What::Fault(fault) => {
                if let Fault::Boot { peer } = fault {
                    self.states.retain(|id| id != peer);
                    self.changes.boot_times.insert(peer, step.t);
                }
                if fault == Fault::NewService {
                    self.states.retain(|id| !self.faults.is_down(id));
                    self.changes = changes::ChangeTracker::default();
                }
                if self.faults.record(step.t, fault) {
                    self.restart_period(step.t);
                }
            }
            What::Save { state, snapshot } if self.finding.kind == FailureKind::TooCostly => {
                if let Some(Party::Server(id)) = self.threads.party(step) {
                    self.states.record_save(id, state, snapshot);
                }
            }
            // Completed operations also count towards a cost limit, so keep the period.
            _ if self.finding.kind == FailureKind::TooCostly => {}
            _ if self.threads.operations.is_progress(step) => self.restart_period(step.t),
            _ => {}
        }
        self.write_logs.record(step, &self.threads, &changes);
        let had_clients = self.threads.operations.has_clients;
        self.threads.record(step, &self.rpc_stats);
        if self.threads.operations.has_clients && !had_clients && !self.is_about_cost() {
            self.restart_period(step.t);
        }
        self.applies.record(step, &self.threads);
        if let What::Return { reply, .. } = step.what
            && (self.threads.operations.has_clients || step.server.is_none())
            && let Some(call) = self.rpc_stats.call_of(step.thread)
        {
            let is_counted = step.t >= self.counted_since;
            self.service_calls.record(call, reply, step.t, is_counted, &self.names);
        }
        self.rpc_stats.record(step, &self.threads, self.counted_since);
    }

    fn is_about_cost(&self) -> bool {
        matches!(self.finding.kind, FailureKind::TooCostly | FailureKind::TooManyThreads)
    }

    fn restart_period(&mut self, now: u64) {
        if now.saturating_add(LONG_WAIT_NANOS) <= self.end {
            self.period_start = now;
            self.counted_since = now;
            // A stuck service needs a while to settle, for example to elect its leaders.
            if self.threads.operations.has_clients && !self.is_about_cost() {
                self.counted_since = now.midpoint(self.end).min(self.end - LONG_WAIT_NANOS);
            }
            self.rpc_stats.start_period();
            self.service_calls.start_period();
        }
    }

    /// Returns whether the operation that the report follows has been pending for a long time.
    pub(crate) fn has_stuck_client(&self) -> bool {
        self.threads.first_pending().is_some_and(|(_, it)| it.since + LONG_WAIT_NANOS <= self.end)
    }

    /// Returns a summary of the period without progress. It has no steps.
    pub(crate) fn into_summary(mut self) -> Story {
        let mut period = Stretch::default();
        period.since = self.period_start;
        period.situation.extend(self.faults.describe(self.end));
        if let Some(thread) = self.failed_thread {
            period.chain = self.threads.operations.describe_returned(thread);
        }
        if period.chain.is_empty() {
            self.describe_final_state(&mut period);
        } else {
            period.has_returned = true;
        }
        let mut waiters = self.finding.threads.iter().filter_map(|id| self.threads.live.get(id));
        period.is_cycle =
            self.finding.kind == FailureKind::Deadlock && waiters.any(|it| it.blocked_on.is_some());
        // A limit for a single operation names its key.
        if let Some(steps) = self.profiler.describe(self.finding.key.is_some()) {
            period.chain = steps;
            period.fields.clear();
        }
        let mut story = Story::default();
        story.end = self.end;
        story.names = self.names.0.into_iter().collect();
        story.stretch = Some(period);
        story
    }

    /// Adds the blocked threads, the recurring RPCs and the server states.
    fn describe_final_state(&mut self, period: &mut Stretch) {
        let calls = self.threads.live.keys().filter_map(|&it| self.rpc_stats.call_of(it));
        let mut calls = Vec::from_iter(calls);
        calls.sort_by_key(|call| call.since);
        for call in calls {
            self.service_calls.record_pending(call, self.end, &self.names);
        }
        let first = self.threads.first_pending();
        let awaited = first.and_then(|(_, operation)| operation.peer);
        period.behind.clone_from(&self.finding.servers);
        if period.behind.is_empty() {
            period.behind.extend(awaited);
        }
        let has_clients = self.threads.operations.has_clients;
        let cutoff =
            self.end.saturating_sub(LONG_WAIT_NANOS.max((self.end - self.period_start) / 4));
        let mut waits = wait_chains::WaitReporter {
            threads: &self.threads,
            loops: &self.loops,
            rpc_stats: &self.rpc_stats,
            end: self.end,
            reported: vec![],
        };
        if let Some((thread, operation)) = first {
            period.chain = waits.describe_chain(thread, operation);
        }
        if let Some(server) = first.and_then(|(id, _)| self.threads.live.get(&id)?.party.server())
            && self.faults.is_down(server)
        {
            period.history.push(self.threads.describe_survivors(server));
            period.behind = vec![server];
            // A server that is down has no state, and its last calls do not explain the wait.
            period.has_returned = true;
            return;
        }
        if self.finding.kind != FailureKind::Deadlock {
            let last = waits.reported.last().and_then(|id| Some((*id, self.threads.live.get(id)?)));
            if let Some((thread, live)) = last
                && let Some((file, _)) = live.site.as_ref().and_then(|it| it.rsplit_once(':'))
            {
                period.history.extend(self.write_logs.describe(thread, file, self.end));
            }
            let suspects = if has_clients { &[] } else { &period.behind[..] };
            period.threads = waits.other_waits(suspects, &self.states, cutoff);
        }

        let client = first.map(|(_, operation)| &operation.client);
        if has_clients {
            period.counted_since = Some(self.counted_since);
            let (links, retries) = self.service_calls.links(client, &self.faults, &self.names);
            period.links = links;
            self.add_consensus_layer(period, retries, client);
        } else {
            let faults = &self.faults;
            period.links = self.rpc_stats.active_since(cutoff, &period.behind, faults, &|_| true);
            period.stopped = self.rpc_stats.stopped_links(&period.links, client, faults, &|_| true);
        }
        // A deadlock's message already lists the threads, whose locks make the states unreadable.
        if self.finding.kind == FailureKind::Deadlock {
            return;
        }
        let shard = first.and_then(|(_, operation)| operation.shard);
        // A group that is down may have taken a shard with it.
        let is_in_groups = has_clients && self.names.config_group().is_some();
        if has_clients && self.finding.kind != FailureKind::TooCostly {
            period.history.extend(self.changes.describe(&self.names).map(|it| vec![it]));
            period.history.extend(shard.and_then(|shard| self.describe_shard(shard)));
        }
        // Each job of a test has its own server, and is independent of the others.
        let is_shown = |id| is_in_groups || !self.faults.is_down(id);
        self.states.retain(|id| is_shown(id) && awaited.is_none_or(|it| it == id));
        let fields = Fields::new(shard, self.finding.index, self.finding.key.as_slice());
        period.fields = self.states.fields(fields, &self.faults, self.end);
        if is_in_groups {
            period.fields.retain(|field| {
                let is_empty = field.values.iter().all(|(_, it)| it == "{}" || it == "[]");
                !is_empty && !heuristics::is_previous_config(&field.name)
            });
        }
        self.states.retain(|id| !self.faults.is_down(id));
        // With a limit of 0, as for a snapshot that is not allowed, a shorter field would not help.
        if has_clients
            && self.finding.kind == FailureKind::TooCostly
            && !self.is_about_speed()
            && self.finding.expected.as_deref() != Some("0")
        {
            period.situation.extend(self.states.describe_longest_field());
        }
        period.situation.extend(self.changes.regressions.values().cloned());
    }

    /// Lists what has last happened to the shard that the test waits for.
    fn describe_shard(&self, shard: u64) -> Option<Vec<String>> {
        let threads =
            self.threads.live.keys().filter(|&&it| !self.threads.operations.is_in_operation(it));
        let ongoing = Vec::from_iter(threads.filter_map(|&thread| self.rpc_stats.call_of(thread)));
        let mut lines = self.threads.operations.transfer_lines(shard, &ongoing, self.end);
        lines.extend(self.changes.describe_shard(&self.names, shard, &self.states));
        let heading =
            format!("calls and changes that seem to concern shard {shard} (all may be correct):");
        (!lines.is_empty()).then(|| [vec![heading], lines].concat())
    }
}
