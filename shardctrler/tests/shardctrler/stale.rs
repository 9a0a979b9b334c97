//! Tests that a deposed leader returns neither stale state nor a different command's result.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

use labrt::sync::Mutex;
use tester::Net;
use tester::clients::{
    Store, WaitingCalls, check_dead_server, check_outages, check_reads_at_old_leaders,
};
use tester::faults::Faults;

use crate::harness::{Clerk, Gid, controller, groups, make_clerk, reference};
use crate::history::{Client, History, check_history};
use crate::model::Call;

/// A key is a gid, and its value is the name of the group's only server.
impl Store for Clerk {
    fn create(&self, key: &str, value: &str) {
        self.join(&groups([(gid(key), &[value])]));
    }

    fn fetch(&self, key: &str) -> Option<String> {
        self.query(None).groups.remove(&gid(key))?.pop()
    }

    fn describe_miss(&self, key: &str) -> String {
        format!("a query misses a join of gid {key}")
    }

    fn describe_fetch(&self, key: &str) -> String {
        format!("the server of gid {key} in the result of a query")
    }
}

fn gid(key: &str) -> Gid {
    key.parse().expect("the workload's keys are numbers")
}

#[test]
fn stale_reads_X() {
    tester::test("Test: queries at leaders that have been replaced", |ctx| {
        ctx.checks_rules("shardctrler:9");
        Faults::new(ctx);
        let cluster = controller(ctx, reference(), Net::Reliable);
        check_reads_at_old_leaders(&cluster, || make_clerk(&cluster));
    });
}

#[test]
fn waiting_calls_X() {
    tester::test("Test: another command gets the index of a waiting call", |ctx| {
        ctx.checks_rules("shardctrler:1,9,14 kvraft:4");
        Faults::new(ctx);
        let cluster = controller(ctx, reference(), Net::Reliable);
        let history = Arc::new(Mutex::new(History::new()));
        let caller = |number| {
            let ends = cluster.clerk_ends();
            ends.connect(0..cluster.n());
            let ctx = ctx.clone();
            let history = Arc::clone(&history);
            move |call| {
                let mut client = Client::new(&ctx, number, Clerk::new(ends.ends()));
                client.call(call);
                history.lock().extend(client.into_history());
            }
        };
        let join = |gid, name: &str| Call::Join(groups([(gid, &[name])]));
        let [rival, second_rival] = [(1, 1000), (2, 2000)].map(|(number, first_gid)| {
            let (rival, gids) = (caller(number), AtomicU64::new(first_gid));
            move |_, name: &str| rival(join(gids.fetch_add(1, Relaxed), name))
        });
        let mut scene = WaitingCalls::new([&cluster], rival);
        scene.add_second_rival(second_rival);
        let calls: [fn(Gid) -> Call; 4] = [
            |gid| Call::Join(groups([(100 + gid, &["x"])])),
            |gid| Call::Leave(vec![gid]),
            |gid| Call::Move { shard: 0, gid },
            |_| Call::Query(None),
        ];
        for call in calls {
            scene.check("the reply to a client", |number| {
                let client = caller(0);
                let gid = number as Gid;
                client(join(gid, "x"));
                move || client(call(gid))
            });
        }
        let history = std::mem::take(&mut *history.lock());
        check_history(ctx, &cluster, history);
        scene.check_own_calls(&Arc::new(make_clerk(&cluster)), &[Store::create]);
    });
}

#[test]
fn outage_X() {
    tester::test("Test: a long outage", |ctx| {
        ctx.checks_rules("shardctrler:1,9,14 kvraft:8");
        Faults::new(ctx);
        let cluster = controller(ctx, reference(), Net::Reliable);
        check_outages(&cluster, || make_clerk(&cluster), &[Store::create]);
    });
}

#[test]
fn dead_server_X() {
    tester::test("Test: one server stays down", |ctx| {
        ctx.checks_rules("shardctrler:14");
        let cluster = controller(ctx, reference(), Net::Reliable);
        check_dead_server(
            &cluster,
            || make_clerk(&cluster),
            &[
                ("a move", |clerk: &Clerk, key, _| clerk.move_shard(0, gid(key))),
                ("a leave", |clerk: &Clerk, key, _| clerk.leave(&[gid(key)])),
            ],
        );
    });
}
