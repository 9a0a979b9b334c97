//! Fills the sections of a stuck run's summary. `kinds.rs` says which of them a run has.

use record::FailureKind;
use record::progress::{Link, PeriodWithoutProgress};

use super::operations::Operation;
use super::{LONG_WAIT_NANOS, Progress};
use crate::text::rejections::rejection;
use crate::text::servers::server_list;
use crate::text::state_table::Fields;
use crate::text::{fmt_secs, heuristics};

pub(super) struct Sections<'a> {
    pub(super) period: PeriodWithoutProgress,
    progress: &'a Progress,
    /// The operation that the report follows, and its thread.
    followed: Option<(u64, &'a Operation)>,
    /// Calls since this time count as ongoing.
    cutoff: u64,
}

impl<'a> Sections<'a> {
    /// Begins with what all kinds have: the faults, and whether threads wait for each other.
    pub(super) fn new(progress: &'a Progress) -> Self {
        let Progress { finding, threads, faults, period_start, end, .. } = progress;
        let mut period = PeriodWithoutProgress::default();
        period.since = *period_start;
        period.situation.extend(faults.describe(*end));
        let mut waiters = finding.threads.iter().filter_map(|id| threads.live.get(id));
        period.is_cycle =
            finding.kind == FailureKind::Deadlock && waiters.any(|it| it.holder.is_some());
        let cutoff = end.saturating_sub(LONG_WAIT_NANOS.max((end - period_start) / 4));
        Sections { period, progress, followed: threads.first_pending(), cutoff }
    }

    /// Adds the servers and the operation that the test waits for.
    pub(super) fn add_awaited(&mut self) {
        self.period.behind.clone_from(&self.progress.finding.servers);
        let Some((_, operation)) = self.followed else { return };
        let more = match self.progress.threads.pending().count() - 1 {
            0 => String::new(),
            count => format!(" ({count} more pending)"),
        };
        let Operation { client, since, shard, .. } = operation;
        let shard = shard.map_or_default(|shard| format!(" in shard {shard}"));
        let since = fmt_secs(*since);
        let name = operation.name();
        self.period.chain =
            vec![format!("{client} has been waiting since {since}: {name}{shard}{more}")];
    }

    /// Adds the writes around the thread that the followed operation waits for.
    pub(super) fn add_writes(&mut self) {
        let Progress { threads, write_logs, end, .. } = self.progress;
        if let Some((first, operation)) = self.followed
            && let Some(thread) = threads.chain(first, operation).pop()
            && let Some(site) = threads.live.get(&thread).and_then(|live| live.site.as_ref())
            && let Some((file, _)) = site.rsplit_once(':')
        {
            self.period.history.extend(write_logs.describe(thread, file, *end));
        }
    }

    /// Adds the threads that wait, and the background threads that have ended.
    pub(super) fn add_threads(&mut self) {
        self.period.waits = self.progress.waits(None);
        for (site, ids) in self.progress.threads.exited_by_spawn_site() {
            let who = server_list(ids);
            self.period
                .threads
                .push(format!("{who}: a thread that was started at {site} has ended"));
        }
    }

    /// Adds the threads that wait, together with those that a killed server has left.
    pub(super) fn add_survivors(&mut self, server: u64) {
        self.period.history.push(vec![format!("S{server} was killed")]);
        self.period.waits = self.progress.waits(Some(server));
        self.period.behind = vec![server];
    }

    pub(super) fn add_config_changes(&mut self) {
        let Progress { changes, names, .. } = self.progress;
        self.period.history.extend(changes.describe(names).map(|line| vec![line]));
    }

    /// Adds what has last happened to the shard that the test waits for.
    pub(super) fn add_shard_history(&mut self) {
        let Some(shard) = self.followed.and_then(|(_, it)| it.shard) else { return };
        let Progress { threads, rpc_stats, changes, names, states, end, .. } = self.progress;
        let others = threads.live.keys().filter(|&&it| !threads.operations.is_in_operation(it));
        let ongoing = Vec::from_iter(others.filter_map(|&thread| rpc_stats.call_of(thread)));
        let mut lines = threads.operations.transfer_lines(shard, &ongoing, *end);
        lines.extend(changes.describe_shard(names, shard, states));
        if !lines.is_empty() {
            let heading = format!(
                "calls and changes that seem to concern shard {shard} (all may be correct):"
            );
            self.period.history.push([vec![heading], lines].concat());
        }
    }

    pub(super) fn add_longest_field(&mut self) {
        let Progress { finding, states, faults, .. } = self.progress;
        // With a limit of 0, as for a snapshot that is not allowed, a shorter field would not help.
        if finding.expected.as_deref() != Some("0") {
            let is_shown = |id| !faults.is_down(id);
            self.period.longest_field = states.describe_longest_field(&is_shown);
        }
    }

    /// Adds the table of states, and the counters in them that have decreased.
    pub(super) fn add_states(&mut self) {
        let Progress { finding, threads, states, changes, faults, names, end, .. } = self.progress;
        self.period.situation.extend(changes.regressions.values().cloned());
        // A group that is down may have taken a shard with it.
        let is_in_groups = threads.operations.has_clients && names.config_group().is_some();
        let is_shown = |id| is_in_groups || !faults.is_down(id);
        let shard = self.followed.and_then(|(_, it)| it.shard);
        let fields = Fields::new(shard, finding.index, finding.key.as_slice());
        self.period.fields = states.fields(fields, &is_shown, faults, *end);
        if !self.progress.stops_clocks && !self.progress.is_about_cost() {
            // If no server ever calls, a timer may be too long, or restart before it expires.
            let is_silent =
                self.progress.rpc_stats.keys().next().is_none() && self.followed.is_none();
            self.period.overdue =
                states.overdue(&|id| !faults.is_down(id), &changes.boot_times, is_silent);
        }
        if is_in_groups {
            self.period.fields.retain(|field| {
                let is_empty = field.values.iter().all(|(_, it)| it == "{}" || it == "[]");
                !is_empty && !heuristics::is_previous_config(&field.name)
            });
        }
    }

    /// Adds a service's own calls, apart from those of its consensus layer.
    pub(super) fn add_service_calls(&mut self) {
        let Progress { service_calls, faults, names, counted_since, .. } = self.progress;
        let client = self.followed.map(|(_, operation)| &operation.client);
        let (links, retries) =
            service_calls.links(client, faults, names, self.progress.is_about_cost());
        self.period.counted_since = Some(*counted_since);
        self.period.links = links;
        self.progress.add_consensus_layer(&mut self.period, retries, client);
        if self.period.links.is_empty() {
            self.period.counted_since = Some(service_calls.last_return);
            self.period.lacks_consensus = !service_calls.layers.has_calls(true);
        }
    }

    /// Adds the calls between servers that go on, and those that have stopped.
    pub(super) fn add_peer_calls(&mut self) {
        let Progress { rpc_stats, faults, .. } = self.progress;
        let period = &mut self.period;
        let client = self.followed.map(|(_, operation)| &operation.client);
        period.links = rpc_stats.active_since(self.cutoff, &period.behind, faults, &|_| true);
        period.stopped = rpc_stats.stopped_links(&period.links, client, faults, &|_| true);
    }

    /// Adds the calls for a kind of run that happens both with and without clients.
    pub(super) fn add_calls(&mut self) {
        if self.progress.threads.operations.has_clients {
            self.add_service_calls();
        } else {
            self.add_peer_calls();
        }
    }

    /// Decides which successful calls get a single line. If the report has found nothing else, the
    /// first call keeps its details, because a loop of successful calls may be the bug. In a stuck
    /// run, so do the calls between peers: a heartbeat may show that the leader commits nothing.
    pub(super) fn fold_routine_calls(&mut self) {
        let PeriodWithoutProgress { links, threads, longest_field, behind, .. } = &mut self.period;
        let states = &self.progress.states;
        // Heartbeats do not explain why a server does not apply what it has committed.
        let is_unapplied = !behind.is_empty() && behind.iter().all(|&id| states.has_backlog(id));
        let has_finding = !threads.is_empty() || longest_field.is_some() || is_unapplied;
        if !has_finding && let Some(first) = links.first_mut() {
            first.routine_reply = None;
        }
        let has_clients = self.progress.threads.operations.has_clients;
        if has_finding || has_clients && self.progress.is_about_cost() {
            for link in links.iter_mut().filter(|link| link.last_outcomes.is_empty()) {
                link.routine_reply = accepting_reply(link, self.progress.end);
            }
        }
    }

    /// If an operation has been timed, its steps replace the awaited operation and the states.
    pub(super) fn prefer_slow_operation(&mut self) {
        // A limit for a single operation names its key.
        let is_single = self.progress.finding.key.is_some();
        if let Some(steps) = self.progress.profiler.describe(is_single) {
            self.period.chain = steps;
            self.period.fields.clear();
        }
    }
}

/// Returns a link's most frequent reply, unless any is a rejection, most calls have none, or the
/// calls have stopped. A flag such as `success=true` stands for the whole reply.
fn accepting_reply(link: &Link, end: u64) -> Option<String> {
    let answered: u64 = link.replies.iter().map(|it| it.count).sum();
    if answered * 2 <= link.requests.count || link.last + LONG_WAIT_NANOS < end {
        return None;
    }
    if link.replies.iter().any(|it| rejection(&it.fields.join(", ")).is_some()) {
        return None;
    }
    let fields = &link.replies.first()?.fields;
    Some(fields.iter().find(|it| it.ends_with("=true")).cloned().unwrap_or(fields.join(", ")))
}
