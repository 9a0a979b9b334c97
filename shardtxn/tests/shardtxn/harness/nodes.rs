//! Adapts the servers and clerks under test to the traits of the harness.

use std::collections::BTreeMap;
use std::sync::Arc;

use shardctrler::ShardCtrler;
use shardtxn::{ShardTxn, Values};
use shardtxn_harness::{Admin, Call, Clerk, Config, Solution, functions};
use tester::sharded::{MakeServer, Member, ShardNode};
use tester::{Factory, Setup, fail};

/// Makes the servers and clerks of this crate, for the tests in the library.
pub(crate) fn solution() -> Solution {
    let Solution { servers, ctrler, admin, check_quiet, .. } = with_own_clerks(reference());
    let clerk = |ends, make_end| Box::new(OwnClerk(shardtxn::Clerk::new(ends, make_end))) as _;
    Solution { servers, ctrler, admin, clerk, check_quiet }
}

/// Adds the controller, and clerks that have the methods of this crate.
pub(super) fn with_own_clerks(servers: MakeServer) -> Solution<OwnClerk> {
    Solution {
        servers,
        ctrler: |it| Box::new(CtrlerNode(ShardCtrler::make(it.ends, it.me, it.persister))),
        admin: |ends| Arc::new(OwnAdmin(shardctrler::Clerk::new(ends))),
        clerk: |ends, make_end| OwnClerk(shardtxn::Clerk::new(ends, make_end)),
        check_quiet: |_system| {
            #[cfg(feature = "fixtures")]
            crate::state::check_quiet(_system);
        },
    }
}

tester::node! {
    /// A server of a controller.
    struct CtrlerNode(ShardCtrler);
}

tester::node! {
    /// A server of this crate.
    struct GroupNode(ShardTxn);
    replicas "shardtxn:14";
}

/// Makes the servers of this crate.
pub(crate) fn reference() -> MakeServer {
    Factory::new(|setup: Setup, member: Member| {
        let Setup { ends, me, persister, .. } = setup;
        let Member { gid, max_raft_state, ctrlers, links } = member;
        let make_end = links.make_end();
        let server = ShardTxn::make(
            ends,
            me,
            persister,
            max_raft_state,
            gid,
            ctrlers,
            make_end,
            functions(),
        );
        ShardNode {
            extra: Box::new(Arc::clone(&server)),
            server: Box::new(GroupNode(server)),
            links,
        }
    })
}

/// A clerk of the controller, with the harness's trait.
pub(super) struct OwnAdmin(pub(super) shardctrler::Clerk);

#[allow(clippy::let_unit_value, reason = "a student's methods may return nothing")]
impl Admin for OwnAdmin {
    fn join(&self, groups: &BTreeMap<u64, Vec<String>>) {
        _ = self.0.join(groups);
    }

    fn leave(&self, gids: &[u64]) {
        _ = self.0.leave(gids);
    }

    fn move_shard(&self, shard: usize, gid: u64) {
        _ = self.0.move_shard(shard, gid);
    }

    fn query(&self) -> Config {
        let config = self.0.query(None);
        Config { num: config.num, shards: config.shards, groups: config.groups }
    }
}

/// A clerk of this crate, with the harness's trait.
pub(crate) struct OwnClerk(shardtxn::Clerk);

impl std::ops::Deref for OwnClerk {
    type Target = shardtxn::Clerk;

    fn deref(&self) -> &shardtxn::Clerk {
        &self.0
    }
}

impl Clerk for OwnClerk {
    fn execute(&self, call: &Call) -> Values {
        let clerk = &self.0;
        let read = match call {
            Call::Get(key) => Ok([(key.clone(), clerk.get(key))].into()),
            Call::Put(key, value) => {
                clerk.put(key, value);
                Ok(Values::new())
            }
            Call::Append(key, value) => {
                clerk.append(key, value);
                Ok(Values::new())
            }
            Call::MultiGet(keys) => {
                clerk.multi_get(&keys.iter().map(String::as_str).collect::<Vec<_>>())
            }
            Call::MultiPut(pairs) => {
                let pairs: Vec<(&str, &str)> =
                    pairs.iter().map(|(key, value)| (key.as_str(), value.as_str())).collect();
                clerk.multi_put(&pairs).map(|()| Values::new())
            }
            Call::Swap(a, b) => clerk.swap(a, b).map(|()| Values::new()),
            Call::Transfer(from, to, amount) => {
                let accounts = [from.as_str(), to.as_str()];
                clerk.call("transfer", &format!("{from} {to} {amount}"), &accounts, &accounts)
            }
        };
        read.unwrap_or_else(|error| {
            fail!(
                WrongResult { found: error },
                "{call:?} must succeed, but has returned an error: {error}"
            )
        })
    }
}
