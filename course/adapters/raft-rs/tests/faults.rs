//! Clients use a register on raft-rs while servers crash and the network fails.

use register::Raft;
use replica::Links;

#[test]
fn survives_faults() {
    replica::test::<Raft<false>>(3, Links::Datagrams);
}

#[test]
fn reads_by_index() {
    replica::test::<Raft<true>>(3, Links::Datagrams);
}
