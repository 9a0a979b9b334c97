//! Tests shard handovers while groups or single servers are partitioned.
//!
//! All groups must have joined, and `move_shard(shard, g)` gives a shard to group `g`.

use labrt::thread::sleep;
use labrt::time::Duration;

use crate::clients::outages::{WriteFn, check_outage};
use crate::clients::snapshot_restore::{check_value, fault_injector};
use crate::clients::{Store, parties};
use crate::faults::{Kind, Parties};
use crate::{Amount, Cluster, Node, ms};

/// A key of each of the shards 0, 1 and 2.
const KEYS: [&str; 3] = ["2", "3", "4"];

/// The time for a handover, or for a clerk to try all servers. Slower code still passes.
const SETTLE_TIME: Duration = ms(4000);

/// For a long time, group 0 reaches neither clients nor group 1, which waits for its shard, and
/// group 2 has no majority. The outages overlap, because polling fills the controller's log.
#[track_caller]
pub fn check_handover_outage<N: Node, S: Store>(
    groups: &[Cluster<N>],
    move_shard: impl Fn(usize, usize),
    client: impl Fn() -> S,
    append: WriteFn<S>,
) {
    for (shard, g) in [(0, 0), (1, 0), (2, 2)] {
        move_shard(shard, g);
    }
    sleep(SETTLE_TIME);
    let [giver, receiver, split] = [0, 1, 2].map(|g| parties(&groups[g]));
    let outages = [
        Kind::Outage.of(giver).against(receiver | Parties::CLIENTS),
        Kind::Outage.of(split).against(split),
        // Each retry of a clerk adds a query to that log.
        Kind::SlowReplies.of(!(giver | receiver | split)).up_to(ms(500)),
    ];
    check_outage(&groups[0], client, &[S::create, append], &KEYS, &outages, || {
        move_shard(0, 1);
        groups[0]
            .context()
            .report()
            .hint_if_stuck("a group may have stopped retrying during the outage");
    });
}

/// One server of group 0 is cut off while a shard goes to group 1 and returns. Then it gets the
/// retry of an append that group 1 has executed. In its state, the request is valid and new.
#[track_caller]
pub fn check_retry_at_stale_server<N: Node, S: Store>(
    groups: &[Cluster<N>],
    move_shard: impl Fn(usize, usize),
    client: impl Fn() -> S,
    append: WriteFn<S>,
) {
    Amount::Servers.need(3);
    let context = groups[0].context();
    let faults = fault_injector(&groups[0]);
    let [home, away] = [0, 1].map(|g| parties(&groups[g]));
    let key = KEYS[0];
    move_shard(0, 0);
    let writer = client();
    writer.create(key, "a");
    sleep(SETTLE_TIME);

    let stale = Parties::from(groups[0].server_id(groups[0].leader().unwrap_or(0)));
    let isolated = Kind::Partition.of(stale);
    faults.set([isolated]);
    move_shard(0, 1);
    sleep(SETTLE_TIME);
    faults.set([isolated, Kind::OneWay.of(Parties::CLIENTS).against(away)]);
    let writer = context.spawn("writer", move || append(&writer, key, "b"));
    sleep(SETTLE_TIME);
    let no_clients = Kind::Partition.of((home | away) & !stale).against(Parties::CLIENTS);
    faults.set([isolated, no_clients]);
    move_shard(0, 0);
    sleep(SETTLE_TIME);
    context.cover("an append is pending while its shard returns", !writer.is_finished());

    // The retry arrives first. Then the server reaches its peers, but not yet the controller.
    for reachable in [Parties::CLIENTS, Parties::CLIENTS | home | away] {
        faults.set([isolated.against(!reachable), no_clients]);
        sleep(SETTLE_TIME);
    }
    faults.calm();
    writer.join();
    context.explain(format!(
        "{stale} was cut off while the shard left its group and returned. Then {stale} could get \
         the retry of an append that was sent to the other group"
    ));
    check_value(&client(), key, "ab");
}
