//! Servers whose state the tests can read, and whose state machine the tests
//! can replace.

use std::any::Any;
use std::sync::Arc;

use labrpc::Service;
use labrt::thread::sleep;
use labrt::time::{Duration, Instant};
use shardkv::{Group, KvError, Machine, Shard, ShardBatch, ShardKv, ShardKvService};
use tester::sharded::{Member, ShardNode};
use tester::{Factory, Node, Setup, Watch, ensure, watch};

use crate::harness::{Gid, Harness, MakeServer, ms};

/// Makes servers of groups that run this state machine.
pub(crate) fn groups_of<M: Machine>(
    machine: impl Fn(Gid) -> M + Send + Sync + 'static,
) -> MakeServer {
    with_service(machine, shardkv::shard_kv_service)
}

/// Makes servers of groups that run this state machine. Clerks and other groups
/// call a server through the service that `front` returns.
pub(crate) fn with_service<M: Machine>(
    machine: impl Fn(Gid) -> M + Send + Sync + 'static,
    front: fn(Arc<ShardKv<M>>) -> Service,
) -> MakeServer {
    Factory::new(move |setup: Setup, member: Member| {
        let Setup { ends, me, persister, .. } = setup;
        let Member { gid, max_raft_state, ctrlers, links } = member;
        let (machine, make_end) = (machine(gid), links.make_end());
        let server =
            ShardKv::with_machine(ends, me, persister, max_raft_state, machine, ctrlers, make_end);
        let group: Arc<dyn GroupServer> = Arc::clone(&server) as _;
        ShardNode { server: Box::new(GroupNode { server, front }), links, extra: Box::new(group) }
    })
}

/// A server with any state machine.
struct GroupNode<M: Machine> {
    server: Arc<ShardKv<M>>,
    front: fn(Arc<ShardKv<M>>) -> Service,
}

impl<M: Machine> Node for GroupNode<M> {
    /// Returns the services of the server, with `front` in place of the
    /// key/value service.
    fn services(&self) -> Vec<Service> {
        let front = (self.front)(Arc::clone(&self.server));
        let mut services = self.server.services();
        services.retain(|service| service.name() != front.name());
        services.push(front);
        services
    }

    fn kill(&self) {
        self.server.kill();
    }

    fn is_leader(&self) -> bool {
        self.server.is_leader()
    }

    fn describe(&self) -> Option<String> {
        Some(self.server.describe())
    }

    fn watch(&self) -> Vec<Watch> {
        vec![watch(&self.server)]
    }
}

/// A server of a group, with any state machine.
pub(crate) trait GroupServer: Any + Send + Sync {
    /// Returns this server's current copy of the group's state.
    fn group(&self) -> Group;
    /// Accepts shards that another group hands over.
    fn install(&self, batch: ShardBatch) -> Result<(), KvError>;
}

impl<M: Machine> GroupServer for ShardKv<M> {
    fn group(&self) -> Group {
        self.query(Group::clone)
    }

    fn install(&self, batch: ShardBatch) -> Result<(), KvError> {
        ShardKvService::install(self, batch)
    }
}

/// Returns the server of a node.
pub(crate) fn group_server(node: &ShardNode) -> &dyn GroupServer {
    let server = node.extra.downcast_ref::<Arc<dyn GroupServer>>();
    &**server.expect("the factory is `groups_of` or `with_service`")
}

impl Harness {
    /// Returns the state of group `g` on its leader; `None` if there is no
    /// leader.
    pub(crate) fn state(&self, g: usize) -> Option<Group> {
        let leader = self.group(g).leader().and_then(|leader| self.group(g).node(leader));
        leader.map(|leader| group_server(&leader).group())
    }

    /// Waits until every group has completed the change to the newest
    /// configuration.
    #[track_caller]
    pub(crate) fn wait_until_settled(&self, timeout: Duration) {
        let (begin, newest) = (Instant::now(), self.ctrler().config().num);
        let is_settled = |group: Group| {
            group.config().num == newest && group.shards().iter().all(Shard::is_settled)
        };
        let groups = 0..self.groups().len();
        while !groups.clone().all(|g| self.state(g).is_some_and(is_settled)) {
            let states: Vec<_> = groups.clone().map(|g| self.state(g)).collect();
            ensure!(
                begin.elapsed() < timeout,
                NoProgress { index: newest, waiting: "the handovers" },
                "not settled in config {newest} after {timeout:?}: {states:?}"
            );
            sleep(ms(10));
        }
    }
}
