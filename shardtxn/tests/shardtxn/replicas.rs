//! Tests that groups keep their logs short and return no stale values during faults.

use tester::Net;
use tester::clients::{ShortLogs, Store, check_dead_server, check_reads_at_old_leaders};
use tester::faults::Faults;
use tester::sharded::{check_handover_outage, check_retry_at_stale_server};

use crate::harness::{Call, Calls, Client, Harness, Shape, reference};

const MAX_RAFT_STATE: usize = 1000;

/// A client that uses one key at a time.
pub(crate) struct SingleKeys(pub(crate) Client);

impl SingleKeys {
    pub(crate) fn append(&self, key: &str, text: &str) {
        self.0.append(key, text);
    }
}

impl Store for SingleKeys {
    fn create(&self, key: &str, value: &str) {
        self.0.put(key, value);
    }

    fn fetch(&self, key: &str) -> Option<String> {
        self.0.make(Call::Get(key.to_owned())).remove(key)
    }
}

/// First one server is down, then its whole group, so the next owner of its shards must reject all
/// requests.
#[test]
fn short_logs_X() {
    tester::test("Test: logs stay short while faults last", |ctx| {
        ctx.checks_rules("shardtxn:15");
        Faults::new(ctx);
        let shape = Shape { max_raft_state: Some(MAX_RAFT_STATE), ..Shape::groups(2) };
        let h = Harness::new(ctx, reference(), Net::Reliable, shape);
        let logs = |g| ShortLogs::new(h.group(g), MAX_RAFT_STATE, || SingleKeys(h.client()));
        h.join(&[0]);
        let [first, next] = [0, 1].map(logs);
        first.check_with_a_server_down();
        h.shutdown_group(0);
        h.join(&[1]);
        h.leave(&[0]);
        next.check_while_clients_retry("while a group waits for its shards", || h.start_group(0));
    });
}

#[test]
fn stale_reads_X() {
    tester::test("Test: reads at leaders that have been replaced", |ctx| {
        ctx.checks_rules("shardtxn:2");
        Faults::new(ctx);
        let h = Harness::joined(ctx, reference(), Net::Reliable, Shape::groups(1));
        check_reads_at_old_leaders(h.group(0), || SingleKeys(h.client()));
    });
}

#[test]
fn outage_X() {
    tester::test("Test: a long outage during a handover", |ctx| {
        ctx.checks_rules("shardtxn:2,10,13");
        Faults::new(ctx);
        let h = Harness::joined(ctx, reference(), Net::Reliable, Shape::groups(3));
        let client = || SingleKeys(h.client());
        check_handover_outage(
            h.groups(),
            |shard, g| h.move_shard(shard, g),
            client,
            SingleKeys::append,
        );
    });
}

#[test]
fn stale_server_X() {
    tester::test("Test: a retry reaches a server that has missed two moves", |ctx| {
        ctx.checks_rules("shardtxn:7,13");
        Faults::new(ctx);
        let h = Harness::joined(ctx, reference(), Net::Reliable, Shape::groups(2));
        let client = || SingleKeys(h.client());
        check_retry_at_stale_server(
            h.groups(),
            |shard, g| h.move_shard(shard, g),
            client,
            SingleKeys::append,
        );
    });
}

#[test]
fn dead_server_X() {
    tester::test("Test: one server stays down", |ctx| {
        ctx.checks_rules("shardtxn:13");
        let h = Harness::joined(ctx, reference(), Net::Reliable, Shape::groups(1));
        check_dead_server(
            h.group(0),
            || SingleKeys(h.client()),
            &[
                ("an append", SingleKeys::append),
                ("a multi-get", |it, key, _| _ = it.0.make(Call::MultiGet(vec![key.into()]))),
                ("a swap", |it, key, _| _ = it.0.make(Call::Swap(key.into(), "other".into()))),
            ],
        );
    });
}
