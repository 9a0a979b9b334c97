//! Groups the threads at the end of a run by the source line at which they wait or poll.
//!
//! The threads of the awaited operation come first. Then come the holders of contended locks, the
//! clients, the rows that set a server apart, and the longest waits.

use std::collections::BTreeMap;

use record::FailureKind;
use record::progress::Wait;

use super::threads::LiveThread;
use super::{LONG_WAIT_NANOS, Progress};
use crate::collections::set;
use crate::steps::Party;
use crate::text::servers::server_list;

const POLLS: &str = "a polling loop";
const UNREACHABLE: &str = "RPC, unreachable";

/// So many threads at one line are worth a row, however short their waits are.
const MANY_THREADS: usize = 20;

/// What one thread does at one line.
struct Waiter {
    party: Party,
    /// `None` stands for handlers that have timed out, and have returned since.
    thread: Option<u64>,
    what: String,
    site: String,
    since: Option<u64>,
    /// The server that it calls.
    callee: Option<u64>,
    /// Whether it has only just blocked, or exists only for one call.
    is_transient: bool,
}

impl Waiter {
    fn new(
        party: Party,
        thread: Option<u64>,
        what: &str,
        site: String,
        since: Option<u64>,
    ) -> Self {
        let what = what.to_owned();
        Waiter { party, thread, what, site, since, callee: None, is_transient: false }
    }

    fn waits_in(&self, operations: &[&str]) -> bool {
        operations.iter().any(|it| self.what.contains(it))
    }
}

impl Progress {
    /// Returns a row for each line whose threads are not idle. With `killed`, the threads that this
    /// server has left count too.
    pub(super) fn waits(&self, killed: Option<u64>) -> Vec<Wait> {
        let mut waiters = Vec::new();
        for (&thread, live) in &self.threads.live {
            waiters.extend(self.waiters(thread, live));
        }
        for (thread, live) in &self.threads.survivors {
            if live.party.server() == killed {
                waiters.extend(self.waiters(*thread, live));
            }
        }
        self.add_handlers(&mut waiters);
        // If a call such as `start` does not return, any thread of its server may be the cause.
        let is_suspect = |it: &Waiter| {
            self.finding.kind == FailureKind::Deadlock
                && it.party.server().is_some_and(|id| self.finding.servers.contains(&id))
        };
        if self.stops_clocks {
            // The test decides when these waits end.
            let timed = [POLLS, "sleep", "time"];
            waiters.retain(|it| !it.waits_in(&timed) || self.blocks_others(it) || is_suspect(it));
        }
        let followed = self.threads.first_pending();
        let chain = followed.map_or_default(|(first, it)| self.threads.chain(first, it));
        let mut lines: BTreeMap<_, Vec<&Waiter>> = BTreeMap::new();
        for waiter in &waiters {
            // Servers have clerks too, so they may wait at the same line as clients.
            let key = (&waiter.site, waiter.party.server().is_some(), self.test_call(waiter));
            lines.entry((waiter.what != UNREACHABLE).then_some(key)).or_default().push(waiter);
        }
        let mut rows = Vec::new();
        for (key, group) in &lines {
            let mut row = self.summarize_line(group);
            // For example, clients in `acquire` and in `release` may wait in the same clerk.
            if let Some((site, _, Some(function))) = key
                && lines.keys().flatten().filter(|it| it.0 == *site && it.2.is_some()).count() > 1
            {
                row.owners += &format!(" in {function}");
            }
            let holds_lock = group.iter().any(|it| self.blocks_others(it));
            let is_followed = group.iter().filter_map(|it| it.thread).any(|it| chain.contains(&it));
            let is_client = group[0].party.server().is_none();
            let is_shared = self.is_on_all_peers(group);
            let is_named = group.iter().any(|it| it.party.server() == killed || is_suspect(it));
            let matters = is_followed || holds_lock || is_client || is_named || key.is_none();
            if !matters && self.is_idle(group, is_shared) {
                continue;
            }
            let is_uniform = is_shared && row.since_on.is_empty();
            let subject = (!is_followed, key.is_none(), !holds_lock, !is_client);
            let rank = (subject, is_uniform, row.what == POLLS, row.since);
            if holds_lock {
                row.what += ", lock held";
            }
            rows.push((rank, row));
        }
        rows.sort_by_key(|(rank, _)| *rank);
        rows.into_iter().map(|(_, row)| row).collect()
    }

    /// Adds the series of handlers that have timed out, unless a live handler is as old as its series.
    fn add_handlers(&self, waiters: &mut Vec<Waiter>) {
        let Progress { threads, period_start, end, .. } = self;
        let mut series = Vec::new();
        for server in self.live_servers() {
            // Handlers time out in a healthy run too, so earlier timeouts do not count.
            let polls = threads.handler_polls.ongoing(server, *period_start, *end);
            series.extend(polls.into_iter().map(|it| (it, it.since.max(*period_start))));
        }
        if let Some((thread, operation)) = threads.first_pending() {
            let mut polls = threads.operation_polls.ongoing(thread, operation.since, *end);
            polls.retain(|poll| waiters.iter().any(|it| it.site == poll.site()));
            series.extend(polls.into_iter().map(|it| (it, it.since)));
        }
        for (poll, since) in series {
            for party in poll.servers.iter().copied().map(Party::Server) {
                let site = poll.site();
                // A handler that polls forever sets its first timer a little after the period begins.
                let is_new = |it: &Waiter| it.since > Some(since + LONG_WAIT_NANOS);
                if waiters.iter().all(|it| it.site != site || it.party != party || is_new(it)) {
                    waiters.push(Waiter::new(party, None, "handlers time out", site, Some(since)));
                }
            }
        }
    }

    fn live_servers(&self) -> Vec<u64> {
        let servers = set(self.threads.live.values().filter_map(|it| it.party.server()));
        servers.into_iter().filter(|&id| !self.faults.is_down(id)).collect()
    }

    /// Returns whether a thread holds a lock that another one waits for.
    fn blocks_others(&self, waiter: &Waiter) -> bool {
        waiter.thread.is_some_and(|it| self.threads.holders.contains(&it))
    }

    /// The servers of different groups, such as a controller's, may run different code.
    fn is_on_all_peers(&self, group: &[&Waiter]) -> bool {
        let servers = set(group.iter().filter_map(|it| it.party.server()));
        let groups = set(servers.iter().map(|&id| self.names.group_of(id)));
        let is_peer = |id: &&u64| groups.contains(self.names.group_of(**id));
        self.live_servers().iter().filter(is_peer).all(|id| servers.contains(id))
    }

    /// Returns whether the servers' threads at a line look as they do in a healthy run. Before the
    /// first command none do, because even a ticker may be what fails.
    fn is_idle(&self, group: &[&Waiter], is_shared: bool) -> bool {
        let began = self.threads.first_pending().map(|(_, operation)| operation.since);
        // A thread that has slept through the awaited operation may have missed a notification.
        let awaits_work = |it: &Waiter| {
            it.waits_in(&["wait", "recv", "select"])
                && began.is_some_and(|began| it.since >= Some(began))
                && !it.party.server().is_some_and(|id| self.states.has_backlog(id))
        };
        // Without clients, a loop that no constructor has started is the work, as a proposer is.
        let ticks = |it: &Waiter| {
            let is_background = it.thread.and_then(|id| self.threads.spawn_site(id)).is_some();
            it.what == POLLS && (began.is_some() || is_background)
        };
        let is_routine = |it: &&Waiter| {
            it.is_transient && (is_shared || group.len() < MANY_THREADS)
                || is_shared && (ticks(it) || awaits_work(it))
        };
        self.threads.has_work() && group.iter().all(is_routine)
    }

    /// Returns the function that the test has called on a thread, such as `acquire`.
    fn test_call(&self, waiter: &Waiter) -> Option<&str> {
        let operation = self.threads.operations.pending.get(&waiter.thread?)?;
        operation.is_from_test.then(|| operation.function())
    }

    /// Returns the lines at which a thread spins or polls, and the one at which it waits now.
    fn waiters(&self, thread: u64, live: &LiveThread) -> Vec<Waiter> {
        let operation = self.threads.operations.pending.get(&thread);
        let began = operation.map(|it| it.since);
        // The test calls some servers directly, on the threads of its clients.
        let party = operation.map_or(&live.party, |it| &it.client);
        let waiter =
            |what, site, since| Waiter::new(party.clone(), Some(thread), what, site, since);
        let mut found = Vec::new();
        // A thread that others wake very often does not spin.
        if live.since.is_none() || live.holder.is_some() {
            for (site, is_closed) in self.loops.sites(thread) {
                let what = if is_closed { "a busy loop, channel closed" } else { "a busy loop" };
                found.push(waiter(what, site.to_owned(), began));
            }
        }
        for poll in self.threads.polls.ongoing(thread, began.unwrap_or(0), self.end) {
            found.push(waiter(POLLS, poll.site(), Some(poll.since)));
        }
        let call = self.rpc_stats.call_of(thread);
        let now =
            call.map(|it| (it.site.as_str(), it.since)).or(live.site.as_deref().zip(live.since));
        let Some((site, since)) = now.filter(|(site, _)| !site.is_empty()) else { return found };
        let is_short = since + LONG_WAIT_NANOS > self.end;
        if is_short && !found.is_empty() {
            // This short wait is a part of the loop.
            return found;
        }
        // A long-lived thread keeps its own row, because its other work waits too.
        let has_other_work = self.threads.holders.contains(&thread)
            || operation.is_some()
            || self.threads.spawn_site(thread).is_some();
        let what = match call {
            Some(call) if !has_other_work && call.is_unreachable(&self.faults) => UNREACHABLE,
            Some(_) => "RPC",
            None => &live.operation,
        };
        found.retain(|it| it.site != site);
        let callee = call.and_then(|it| it.key.to).filter(|_| what == "RPC");
        let is_transient = is_short || call.is_some() && !has_other_work;
        found.push(Waiter { callee, is_transient, ..waiter(what, site.to_owned(), Some(since)) });
        found
    }

    fn summarize_line(&self, group: &[&Waiter]) -> Wait {
        // A poll says less than a wait that never ends, such as that of a leader without a timer.
        let oldest = group.iter().min_by_key(|it| (it.what == POLLS, it.since));
        let oldest = oldest.expect("a line has a thread");
        let mut row = Wait::default();
        row.site.clone_from(&oldest.site);
        row.what.clone_from(&oldest.what);
        row.since = oldest.since;
        row.count = group.iter().filter(|it| it.thread.is_some()).count();
        let callees = server_list(group.iter().filter_map(|it| it.callee));
        if row.what == "RPC" && !callees.is_empty() {
            row.what += &format!(" to {callees}");
        }
        let parties = set(group.iter().map(|it| &it.party));
        let servers = set(parties.iter().filter_map(|it| it.server()));
        row.owners = match parties.len() {
            1 => oldest.party.to_string(),
            _ if servers.is_empty() => "the clients".to_owned(),
            _ => server_list(servers.iter().copied()),
        };
        let is_old = |it: &&&Waiter| {
            it.what == oldest.what && it.since <= oldest.since.map(|t| t + LONG_WAIT_NANOS)
        };
        let longest = set(group.iter().filter(is_old).filter_map(|it| it.party.server()));
        if longest != servers && ![POLLS, UNREACHABLE].contains(&&*oldest.what) {
            row.since_on = server_list(longest);
        }
        row
    }
}
