//! Deprecated names from earlier releases. `docs/upgrading.md` explains why they stay.

use std::sync::Arc;

use labrpc::ClientEnd;
use labrt::storage::Persister;
use raft::Raft;

use crate::{Machine, MakeEnd, ShardKv};

#[doc(hidden)]
#[deprecated = "use `KvError`"]
pub type Err = crate::KvError;

#[doc(hidden)]
#[deprecated = "use `ShardBatch`"]
pub type Parcel = crate::ShardBatch;

impl<M: Machine> ShardKv<M> {
    #[doc(hidden)]
    #[deprecated = "use `make` or `with_machine`"]
    pub fn start(
        servers: Vec<ClientEnd>,
        me: usize,
        persister: Arc<Persister>,
        max_raft_state: Option<usize>,
        machine: M,
        ctrlers: Vec<ClientEnd>,
        make_end: MakeEnd,
    ) -> Arc<Self> {
        Self::with_machine(servers, me, persister, max_raft_state, machine, ctrlers, make_end)
    }

    #[doc(hidden)]
    #[deprecated = "use `rsm().raft()`"]
    pub fn raft(&self) -> &Arc<Raft> {
        self.rsm().raft()
    }
}

#[cfg(test)]
#[expect(deprecated)]
mod tests {
    use std::sync::Arc;

    use crate::{Err, Group, Parcel, ShardKv, ShardKvService};

    #[test]
    fn the_old_names_work() {
        let run = labrt::run(&labrt::Config::default(), || {
            let end = |name: &str| labrpc::Network::new().make_end(name);
            let (servers, ctrlers) = (vec![end("self")], vec![end("ctrler")]);
            let server = ShardKv::start(
                servers,
                0,
                Arc::default(),
                None,
                Group::new(100),
                ctrlers,
                Arc::new(end),
            );
            server.kill();
            (server.raft().is_killed(), server.install(Parcel { num: 1, shards: [].into() }))
        });
        // The group has not reached configuration 1.
        assert_eq!(run.result.expect("the run passes"), (true, Err(Err::NotReady)));
    }
}
