//! Throughput grows with the number of groups. Higher throughput is the reason
//! for sharding, and every handout of the course promises it.
//!
//! In virtual time a computation takes no time. So the test adds time: a server
//! applies one log entry after the other, and takes a millisecond for each
//! entry. Besides the servers, only the network takes time. A group then
//! executes 1,000 operations a second, if its leader always has an entry to
//! apply.

use labrt::thread::sleep;
use labrt::time::Duration;
use rsm::StateMachine;
use shardctrler::N_SHARDS;
use shardkv::{Group, KvError, Op, Value};
use tester::{Context, Net, ensure};

use crate::groups::groups_of;
use crate::harness::{Harness, ms};

/// How long a server takes to apply an entry.
const SERVICE_TIME: Duration = ms(1);

/// The number of clients of each shard. Each client has its own key, and makes
/// the next call as soon as a call returns.
const CLIENTS_PER_SHARD: usize = 20;

/// The length of the measurement.
const MEASURED: Duration = Duration::from_secs(10);

/// The size in bytes above which a server trims its log.
const MAX_RAFT_STATE: usize = 100_000;

/// The numbers of groups to measure.
pub(crate) const GROUPS: [usize; 4] = [1, 2, 5, 10];

/// A group that takes some time for each operation.
struct Busy(Group);

impl StateMachine for Busy {
    type Op = Op;
    type Reply = Result<Value, KvError>;

    fn apply(&mut self, op: Op) -> Result<Value, KvError> {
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
        &self.0
    }
}

/// Measures the operations per second of a system with `groups` groups.
pub(crate) fn throughput(ctx: &Context, groups: usize) -> f64 {
    labrt::work::set_throttling(false);
    let make = groups_of(|gid| Busy(Group::new(gid)));
    let h = Harness::with(ctx, make, Net::Reliable, Some(MAX_RAFT_STATE), groups);
    h.ctrler().join(&Vec::from_iter(0..groups));
    h.wait_until_settled(Duration::from_secs(3));

    h.ctrler().clerks().throughput(N_SHARDS * CLIENTS_PER_SHARD, MEASURED, |i, client| {
        // The first digit decides the shard.
        client.put(&format!("{} {i}", i % N_SHARDS), "value");
    })
}

#[test]
fn throughput_grows_with_groups() {
    // In real time thirty servers would compete for the cores of one machine.
    tester::test_in_virtual_time("Test: throughput grows with groups", |ctx| {
        let one = throughput(ctx, GROUPS[0]);
        ensure!(
            one >= 950.0,
            TooCostly { expected: 950, found: one },
            "one group executes {one} operations per second, expected at least 950"
        );
        for (groups, least) in [(2, 1.8), (5, 4.5), (10, 9.0)] {
            let times = throughput(ctx, groups) / one;
            ensure!(
                times >= least,
                TooCostly { expected: least, found: times },
                "{groups} groups: {times:.2} times the throughput of one, expected at least {least}"
            );
        }
    });
}
