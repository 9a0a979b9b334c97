//! The state machine of the course's tests: a counter.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use rsm::StateMachine;
use serde::{Deserialize, Serialize};
use tester::fail;

/// The operations of the counter.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Op {
    /// Adds one.
    Inc,
    /// Changes nothing.
    Null,
    /// Fails the test: the tests submit this operation only to a leader without a
    /// majority, so no server may execute it.
    Dec,
}

/// A server's counter. The test has a clone, so that it can read the counter at any
/// time.
#[derive(Clone, Debug, Default)]
pub(crate) struct Counter {
    pub(crate) count: Arc<AtomicU64>,
    /// The number of bytes by which a snapshot is larger than the counter.
    pub(crate) ballast: usize,
}

impl Counter {
    /// Returns the current value.
    pub(crate) fn get(&self) -> u64 {
        self.count.load(Ordering::Relaxed)
    }
}

impl StateMachine for Counter {
    type Op = Op;
    /// The value after the operation.
    type Reply = u64;

    fn apply(&mut self, op: Op) -> u64 {
        match op {
            Op::Inc => self.count.fetch_add(1, Ordering::Relaxed) + 1,
            Op::Null => self.get(),
            Op::Dec => {
                fail!(Violation, "a server has executed a Dec, which only a minority received")
            }
        }
    }

    fn snapshot(&self) -> Vec<u8> {
        labrpc::codec::encode(&(self.get(), vec![0u8; self.ballast]))
    }

    fn restore(&mut self, snapshot: &[u8]) {
        let (count, _): (u64, Vec<u8>) =
            labrpc::codec::decode(snapshot).expect("the snapshot holds a counter");
        self.count.store(count, Ordering::Relaxed);
    }
}
