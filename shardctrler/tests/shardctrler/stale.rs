//! A leader that has lost its majority must not answer from memory.

use labrt::thread::sleep;
use labrt::time::Duration;
use tester::clients::{Store, check_reads_at_old_leaders};
use tester::faults::Faults;
use tester::{Context, Net};

use crate::harness::{Clerk, Gid, MakeServer, controller, groups, make_clerk, reference};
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

/// A key is a gid, and its value is the name of the group's only server.
impl Store for Clerk {
    fn create(&self, key: &str, value: &str) {
        self.join(&groups([(gid(key), &[value])]));
    }

    fn fetch(&self, key: &str) -> Option<String> {
        self.query(None).groups.remove(&gid(key))?.pop()
    }
}

fn gid(key: &str) -> Gid {
    key.parse().expect("the scene's keys are numbers")
}

fn stale_reads(ctx: &Context, make: MakeServer) {
    Faults::new(ctx);
    let cluster = controller(ctx, make, Net::Reliable);
    check_reads_at_old_leaders(&cluster, || make_clerk(&cluster));
}

tester::lab_test!(
    deposed_leader_X,
    rules = "shardctrler:9",
    "Test: a deposed leader talks to a client",
    deposed_leader,
    reference()
);
tester::lab_test!(
    stale_reads_X,
    rules = "shardctrler:9",
    "Test: queries at leaders that have been replaced",
    stale_reads,
    reference()
);
