//! The bodies of the tests in `tests/shardtxn/replicas.rs`.

use tester::clients::{ShortLogs, Store, check_dead_server, check_reads_at_old_leaders};
use tester::faults::Faults;
use tester::sharded::{check_handover_outage, check_retry_at_stale_server};
use tester::{Context, Net};

use crate::{Call, Calls, Clerk, Client, Harness, Shape, Solution};

const MAX_RAFT_STATE: usize = 1000;

/// A client that uses one key at a time.
pub struct SingleKeys<C = Box<dyn Clerk>>(pub Client<C>);

impl<C: Clerk> SingleKeys<C> {
    /// Appends to a key.
    pub fn append(&self, key: &str, text: &str) {
        self.0.append(key, text);
    }
}

impl<C: Clerk> Store for SingleKeys<C> {
    fn create(&self, key: &str, value: &str) {
        self.0.put(key, value);
    }

    fn fetch(&self, key: &str) -> Option<String> {
        self.0.make(Call::Get(key.to_owned())).remove(key)
    }
}

/// First one server is down, then its whole group, so the next owner of its shards must reject all
/// requests.
pub fn short_logs(ctx: &Context, solution: Solution) {
    Faults::new(ctx);
    let shape = Shape { max_raft_state: Some(MAX_RAFT_STATE), ..Shape::groups(2) };
    let h = Harness::new(ctx, solution, Net::Reliable, shape);
    let logs = |g| ShortLogs::new(h.group(g), MAX_RAFT_STATE, || SingleKeys(h.client()));
    h.join(&[0]);
    let [first, next] = [0, 1].map(logs);
    first.check_with_a_server_down();
    h.shutdown_group(0);
    h.join(&[1]);
    h.leave(&[0]);
    next.check_while_clients_retry("while a group waits for its shards", || h.start_group(0));
}

/// Clients read at leaders that have been replaced.
pub fn stale_reads(ctx: &Context, solution: Solution) {
    Faults::new(ctx);
    let h = Harness::joined(ctx, solution, Net::Reliable, Shape::groups(1));
    check_reads_at_old_leaders(h.group(0), || SingleKeys(h.client()));
}

/// A long outage interrupts a handover.
pub fn outage(ctx: &Context, solution: Solution) {
    Faults::new(ctx);
    let h = Harness::joined(ctx, solution, Net::Reliable, Shape::groups(3));
    let client = || SingleKeys(h.client());
    check_handover_outage(
        h.groups(),
        |shard, g| h.move_shard(shard, g),
        client,
        SingleKeys::append,
    );
}

/// A retry reaches a server that has missed two moves.
pub fn stale_server(ctx: &Context, solution: Solution) {
    Faults::new(ctx);
    let h = Harness::joined(ctx, solution, Net::Reliable, Shape::groups(2));
    let client = || SingleKeys(h.client());
    check_retry_at_stale_server(
        h.groups(),
        |shard, g| h.move_shard(shard, g),
        client,
        SingleKeys::append,
    );
}

/// One server stays down.
pub fn dead_server(ctx: &Context, solution: Solution) {
    let h = Harness::joined(ctx, solution, Net::Reliable, Shape::groups(1));
    check_dead_server(
        h.group(0),
        || SingleKeys(h.client()),
        &[
            ("an append", SingleKeys::append),
            ("a multi-get", |it, key, _| _ = it.0.make(Call::MultiGet(vec![key.into()]))),
            ("a swap", |it, key, _| _ = it.0.make(Call::Swap(key.into(), "other".into()))),
        ],
    );
}
