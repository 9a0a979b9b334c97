//! A leader that has lost its majority must not answer from memory.

use labrt::thread::sleep;
use labrt::time::Duration;
use tester::{Context, Net};

use crate::harness::{Clerk, MakeServer, controller, groups, reference};
use crate::history::{Client, check_history};
use crate::model::Call;

/// A client can still reach the old leader, while the other servers execute
/// changes.
fn deposed_leader(ctx: &Context, make: MakeServer) {
    let cluster = controller(ctx, make, Net::Reliable);
    let join = |gid| Call::Join(groups([(gid, &["x"])]));
    let [(old_ends, mut old), (new_ends, mut new)] = [0, 1].map(|number| {
        let ends = cluster.clerk_ends();
        ends.connect(0..cluster.n());
        let clerk = Clerk::new(ends.ends());
        (ends, Client::new(ctx, number, clerk))
    });
    new.call(join(1));

    let leader = cluster.leader().unwrap_or(0);
    let (majority, minority) = cluster.make_partition(leader);
    cluster.partition(&[&majority, &minority]);
    new_ends.disconnect([leader]);
    old_ends.disconnect(majority);
    new.call(join(2));
    let old = ctx.spawn("client of the old leader", move || {
        old.call(Call::Query(None));
        old.call(join(3));
        old.call(Call::Query(None));
        old.into_history()
    });
    sleep(Duration::from_millis(500));
    new.call(Call::Leave(vec![2]));

    cluster.connect_living();
    old_ends.connect(0..cluster.n());
    let history = old.join().into_iter().chain(new.into_history()).collect();
    check_history(ctx, &cluster, history);
}

tester::lab_test!(
    deposed_leader_X,
    rules = "shardctrler:9",
    "Test: a deposed leader talks to a client",
    deposed_leader,
    reference()
);
