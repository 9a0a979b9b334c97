//! Checks the state of this crate's servers: what clients cannot see.

use std::sync::Arc;

use labrt::time::Duration;
use rsm::StateMachine;
use shardtxn::ShardTxn;
use shardtxn_harness::System;
use tester::wait_for;

/// How long the servers may take after the last call of a client.
const TIMEOUT: Duration = Duration::from_secs(10);

/// Fails unless all servers of each group have the same state, without locks and open
/// transactions.
pub(crate) fn check_quiet(h: &System) {
    for g in 0..h.count() {
        wait_for(&format!("the end of all transactions in group {g}"), TIMEOUT, || {
            let mut states = (0..h.group(g).n()).map(|i| {
                let node = h.group(g).node(i)?;
                let server = node.extra.downcast_ref::<Arc<ShardTxn>>()?;
                server.query(|group| group.is_quiet().then(|| group.snapshot()))
            });
            let first = states.next()??;
            states.all(|state| state.as_ref() == Some(&first)).then_some(())
        });
    }
}
