//! Checks that snapshots contain a service's whole state, by forcing servers to restore them.
//!
//! An incomplete snapshot is visible only if the log no longer has the change, and the restored
//! server replies before the next change repairs its state. Random faults rarely cause both.

use std::sync::Arc;

use labrt::thread::sleep;
use labrt::time::{Duration, Instant};

use super::large_data::Store;
use super::log_size::TRIM_TIMEOUT;
use crate::faults::{Faults, Kind, Parties};
use crate::{Amount, Cluster, Context, Helper, Node, finding, ms, raise, wait_for};

/// How long to wait for servers to execute a command.
const SETTLE_TIME: Duration = ms(500);

/// How long to wait for a server to catch up, and then to win an election.
const ELECTION_WAIT: Duration = ms(1500);

const MAX_ELECTION_TRIES: usize = 5;

/// How long servers without faults may take to elect a leader.
const LEADER_TIMEOUT: Duration = Duration::from_secs(10);

/// The time limit of each restore: a minute for the calls, and the rest for the faults.
const TIME_LIMIT: Duration = Duration::from_secs(90);

/// How a server gets its snapshot. The test must have created [`Faults`].
#[derive(Clone, Copy, Debug)]
pub enum Restore {
    /// All servers of the group start again from their own snapshots.
    Restart,
    /// A follower misses the change, gets the leader's snapshot, and becomes the leader.
    Install,
}

impl Restore {
    /// A log size limit so low that servers take a snapshot after each command.
    pub const MAX_RAFT_STATE: Option<usize> = Some(1);

    /// Runs a workload with each kind of restore.
    pub fn each(_context: &Context, workload: impl FnMut(Restore)) {
        Amount::Servers.need(3);
        [Restore::Restart, Restore::Install].into_iter().for_each(workload);
    }

    /// Makes a change, and gives the group a leader that has restored it.
    #[track_caller]
    pub fn after<N: Node, T>(self, group: &Cluster<N>, change: impl FnOnce() -> T) -> T {
        group.context().set_limit(group.context().elapsed() + TIME_LIMIT);
        let result = match self {
            Restore::Restart => restart_after(group, change),
            Restore::Install => install_after(group, change),
        };
        wait_for("a leader", LEADER_TIMEOUT, || group.leader());
        result
    }

    /// Checks restored values, and duplicate detection for a write and a read whose replies were
    /// lost. `client` makes a client of the service. The group must serve all keys.
    #[track_caller]
    pub fn check_writes<N: Node, S: Store>(
        self,
        group: &Cluster<N>,
        client: impl Fn() -> S,
        append: fn(&S, &str, &str),
    ) {
        let [old, new] = ["old", "new"].map(|name| format!("{name} at {self:?}"));
        let writer = Arc::new(client());
        writer.create(&old, "a");
        self.after(group, || {
            append(&writer, &old, "b");
            writer.create(&new, "a");
        });
        // The servers must not mistake a new client for a known one.
        append(&client(), &new, "b");
        check_value(&*writer, &old, "ab");
        check_value(&*writer, &new, "ab");

        let (caller, key) = (Arc::clone(&writer), new.clone());
        let write = move || append(&caller, &key, "c");
        self.after(group, || Unanswered::start(&[group], write)).finish();
        check_value(&*writer, &new, "abc");

        let read = move || check_value(&*writer, &old, "ab");
        self.after(group, || Unanswered::start(&[group], read)).finish();
    }
}

fn restart_after<N: Node, T>(group: &Cluster<N>, change: impl FnOnce() -> T) -> T {
    let (result, is_in_snapshots) = change_and_restart(group, change);
    group.context().cover("a group restarts from new snapshots", is_in_snapshots);
    result
}

/// Makes a change, and restarts the connected servers, so that they keep no entries in memory.
/// This connects all servers. Also returns whether the restarted ones have new snapshots.
fn change_and_restart<N: Node, T>(group: &Cluster<N>, change: impl FnOnce() -> T) -> (T, bool) {
    let servers = group.connected();
    let before = Vec::from_iter((0..group.n()).map(|i| group.snapshot_of(i)));
    let result = change();
    sleep(TRIM_TIMEOUT);
    let is_in_snapshots = servers.iter().all(|&i| group.snapshot_of(i) != before[i]);
    servers.iter().for_each(|&i| group.crash(i));
    servers.iter().for_each(|&i| group.restart(i));
    (result, is_in_snapshots)
}

#[track_caller]
fn install_after<N: Node, T>(group: &Cluster<N>, change: impl FnOnce() -> T) -> T {
    // The follower must first have the state that the snapshot replaces.
    sleep(SETTLE_TIME);
    let behind = (wait_for("a leader", LEADER_TIMEOUT, || group.leader()) + 1) % group.n();
    // If the server has just won an election, it must not keep a client waiting.
    group.set_deaf(behind, true);
    group.disconnect(behind);
    let (result, is_in_snapshots) = change_and_restart(group, change);
    group.set_deaf(behind, false);
    let leads = (0..MAX_ELECTION_TRIES).any(|_| try_elect(group, behind));
    group.context().cover("a server leads with the snapshot of another", is_in_snapshots && leads);
    result
}

/// Lets server `i` catch up. Then only this server can ask for votes. Returns whether it leads.
fn try_elect<N: Node>(group: &Cluster<N>, i: usize) -> bool {
    let leads = || group.leads(i);
    sleep(ELECTION_WAIT);
    let others = parties(group) & !Parties::from(group.server_id(i));
    fault_injector(group).inject(Kind::Deaf.of(parties(group)).against(others), ELECTION_WAIT);
    let end = Instant::now() + ELECTION_WAIT;
    while !leads() && Instant::now() < end {
        sleep(ms(50));
    }
    // A peer that has begun a later term meanwhile deposes the winner with its first reply.
    sleep(ms(200));
    leads()
}

/// A call that the servers have executed, but whose replies get lost. So its client repeats it.
#[must_use = "no client gets a reply until `finish`"]
pub struct Unanswered {
    faults: Faults,
    client: Helper<()>,
}

impl Unanswered {
    /// Drops all replies from these groups to clients, and starts the call.
    #[track_caller]
    pub fn start<N: Node>(groups: &[&Cluster<N>], call: impl FnOnce() + Send + 'static) -> Self {
        let faults = fault_injector(groups[0]);
        for group in groups {
            let lost = Kind::LostReplies.of(parties(group)).against(Parties::CLIENTS);
            faults.inject(lost.up_to(ms(200)), Duration::MAX);
        }
        let client = groups[0].context().spawn("client without replies", call);
        sleep(2 * SETTLE_TIME);
        Unanswered { faults, client }
    }

    /// Ends all faults, and waits for the call.
    #[track_caller]
    pub fn finish(self) {
        self.faults.calm();
        self.client.join();
    }
}

/// Returns all servers of a group.
pub fn parties<N: Node>(group: &Cluster<N>) -> Parties {
    (0..group.n()).map(|i| group.server_id(i)).collect()
}

pub(crate) fn fault_injector<N: Node>(group: &Cluster<N>) -> Faults {
    group.context().faults().expect("the test must call Faults::new")
}

#[track_caller]
pub(crate) fn check_value(client: &impl Store, key: &str, expected: &str) {
    check_value_with_hint(client, key, expected, || None);
}

/// Like [`check_value`], with a possible cause of a missing write. Calls `hint` after the read.
#[track_caller]
pub(crate) fn check_value_with_hint(
    client: &impl Store,
    key: &str,
    expected: &str,
    hint: impl FnOnce() -> Option<&'static str>,
) {
    let found = client.fetch(key);
    let value = found.as_deref().unwrap_or_default();
    if value == expected {
        return;
    }
    let mut finding = finding!(WrongResult { key, expected, found: value });
    // A value that has the write, perhaps twice, has a different cause.
    finding.hints.extend(hint().filter(|_| !value.contains(expected)).map(str::to_owned));
    let message = if found.is_some() {
        format!("{}: expected {expected:?}, received {value:?}", client.describe_fetch(key))
    } else {
        let miss = client.describe_miss(key);
        format!("{miss} that had returned before: expected {expected:?}, received no value")
    };
    raise(finding, message)
}
