//! The throughput of transactions, in the model of shardkv's test: a server takes a
//! millisecond to apply an entry of its log, and computations take no other time. So a
//! group applies 1,000 entries per second.

use labrt::thread::sleep;
use labrt::time::Duration;
use rsm::StateMachine;
use shardctrler::N_SHARDS;
use shardkv::Group;
use shardtxn::{Functions, Op, Reply, ShardTxn, TxnGroup};
use tester::sharded::{Member, ShardNode};
use tester::{Context, Factory, Net, Setup, ensure};

use crate::harness::{Calls, Harness, MakeServer, Shape, key, ms};

/// How long a server takes to apply an entry.
const SERVICE_TIME: Duration = ms(1);

/// The number of clients of each shard. Each client begins the next transaction as soon
/// as it has a reply.
const CLIENTS_PER_SHARD: usize = 20;

/// The length of the measurement.
const MEASURED: Duration = Duration::from_secs(3);

/// The numbers of groups to measure.
#[allow(dead_code, reason = "the benchmark uses it")]
pub(crate) const GROUPS: [usize; 4] = [1, 2, 5, 10];

/// A group that takes some time for each operation.
struct Busy(TxnGroup);

impl StateMachine for Busy {
    type Op = Op;
    type Reply = Reply;

    fn apply(&mut self, op: Op) -> Reply {
        sleep(SERVICE_TIME);
        self.0.apply(op)
    }

    fn snapshot(&self) -> Vec<u8> {
        self.0.snapshot()
    }

    fn restore(&mut self, snapshot: &[u8]) {
        self.0.restore(snapshot);
    }
}

impl AsRef<Group> for Busy {
    fn as_ref(&self) -> &Group {
        self.0.as_ref()
    }
}

impl AsRef<TxnGroup> for Busy {
    fn as_ref(&self) -> &TxnGroup {
        &self.0
    }
}

tester::node! {
    /// A server of a [`Busy`] group.
    struct BusyNode(ShardTxn<Busy>);
}

fn busy() -> MakeServer {
    Factory::new(|setup: Setup, member: Member| {
        let Setup { ends, me, persister, .. } = setup;
        let Member { gid, max_raft_state, ctrlers, links } = member;
        let (machine, make_end) = (Busy(TxnGroup::new(gid, Functions::new())), links.make_end());
        let server =
            ShardTxn::with_machine(ends, me, persister, max_raft_state, machine, ctrlers, make_end);
        ShardNode { server: Box::new(BusyNode(server)), links, extra: Box::new(()) }
    })
}

/// The transactions of the clients. Each one writes two keys.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Load {
    /// How many percent of the transactions write keys of two shards. The others write
    /// two keys of one shard.
    pub(crate) across: u64,
    /// How many keys each shard has, from which the clients choose at random. `None`:
    /// each client has keys of its own.
    pub(crate) shared_keys: Option<u64>,
}

impl Load {
    /// Returns the two keys of a client's next transaction.
    fn keys(self, client: usize) -> [String; 2] {
        let mut rng = labrt::rng();
        let home = client % N_SHARDS;
        let other = match rng.chance(self.across, 100) {
            true => (home + rng.between(1, N_SHARDS as u64 - 1) as usize) % N_SHARDS,
            false => home,
        };
        let mut name = || self.shared_keys.map_or(client as u64, |count| rng.below(count));
        [key(home, &format!("a{}", name())), key(other, &format!("b{}", name()))]
    }
}

/// Measures the transactions per second of a system with `groups` groups.
pub(crate) fn throughput(ctx: &Context, groups: usize, load: Load) -> f64 {
    labrt::work::set_throttling(false);
    let shape = Shape { max_raft_state: Some(100_000), ..Shape::groups(groups) };
    let h = Harness::joined(ctx, busy(), Net::Reliable, shape);
    h.clerks().throughput(N_SHARDS * CLIENTS_PER_SHARD, MEASURED, move |client, calls| {
        let [a, b] = load.keys(client);
        calls.multi_put(&[(&a, "value"), (&b, "value")]);
    })
}

#[test]
fn throughput_grows_with_groups() {
    // In real time thirty servers would compete for the cores of one machine.
    tester::test_in_virtual_time("Test: throughput grows with groups", |ctx| {
        let load = Load { across: 0, shared_keys: None };
        let one = throughput(ctx, 1, load);
        ensure!(
            one >= 950.0,
            TooCostly { expected: 950, found: one },
            "one group executes {one} transactions per second, expected at least 950"
        );
        for (groups, least) in [(2, 1.8), (10, 9.0)] {
            let times = throughput(ctx, groups, load) / one;
            ensure!(
                times >= least,
                TooCostly { expected: least, found: times },
                "{groups} groups: {times:.2} times the throughput of one, expected at least {least}"
            );
        }
    });
}
