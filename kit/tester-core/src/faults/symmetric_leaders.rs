//! Sets up two competing leaders whose requests have the same sequence numbers and log indexes.

use labrt::thread::sleep;
use labrt::time::Duration;

use crate::cluster::Cluster;
use crate::cluster::node::Node;
use crate::run::size_limits::Amount;
use crate::run::waiting::wait_for;

/// How long servers without faults may take to elect a leader.
const LEADER_WAIT_TIMEOUT: Duration = Duration::from_secs(10);

/// Sets up symmetric leaders. Restarts all servers to reset their counters, disconnects the leader,
/// and waits for the next one. `start` takes a leader, and starts a client that reaches only that
/// server. Both leaders get the same number of clients, so their requests have equal numbers and
/// log indexes. The partition heals while the old leader's clients still wait.
///
/// `start` also gets a clerk. `make_clerk` runs before the partition, because a constructor that
/// calls the old leader may wait until the partition ends.
///
/// Returns the results of `start`. The caller connects these clients to all servers.
#[track_caller]
pub fn twins<N: Node, C, T>(
    cluster: &Cluster<N>,
    make_clerk: impl FnMut() -> C,
    mut start: impl FnMut(usize, C) -> T,
) -> Vec<T> {
    let pairs = Amount::Clients.up_to(2 * labrt::rng().between(1, 4) as usize).div_ceil(2);
    let clerks = Vec::from_iter(std::iter::repeat_with(make_clerk).take(2 * pairs));
    let all = 0..cluster.n();
    all.clone().for_each(|i| cluster.start(i));
    cluster.connect_living();
    sleep(Duration::from_secs(1));
    let old = wait_for("a leader", LEADER_WAIT_TIMEOUT, || cluster.leader());
    cluster.disconnect(old);
    let new = wait_for("a leader of the majority", LEADER_WAIT_TIMEOUT, || cluster.leader());
    let has_two = cluster.node(old).is_some_and(|node| node.is_leader());
    cluster.context().cover("two leaders have clients with equal counters", has_two);
    let leaders = [old, new].into_iter().cycle();
    let clients = leaders.zip(clerks).map(|(leader, clerk)| start(leader, clerk)).collect();
    sleep(Duration::from_millis(labrt::rng().between(50, 350)));
    cluster.connect(old);
    // The old leader's clients stay with it until it has the new leader's entries.
    sleep(Duration::from_millis(300));
    clients
}
