//! A server of a group, and its RPC handlers.

use std::fmt;
use std::sync::Arc;
use std::thread;

use labrpc::{ClientEnd, Service};
use labrt::storage::Persister;
use rsm::Rsm;
use shardctrler::Gid;

use crate::group::{Arrival, Group, Machine, Op};
use crate::messages::{GetArgs, KvError, PutAppendArgs, Value};
use crate::mover::Mover;
use crate::replica::Replica;
use crate::service::{self, MakeEnd, ShardBatch, ShardKvService};

/// A server of a replica group. See the [crate documentation](crate).
pub struct ShardKv<M: Machine = Group> {
    replica: Arc<Replica<M>>,
}

impl ShardKv {
    /// Starts a server of group `gid` from the state that `persister` holds
    /// (the course's `StartServer`). `servers[me]` is this server. `ctrlers`
    /// are ends to the shard controller. The server takes snapshots when Raft's
    /// saved state is larger than `max_raft_state` bytes. With `None` (the
    /// course's -1) the server takes no snapshots. Returns immediately.
    pub fn make(
        servers: Vec<ClientEnd>,
        me: usize,
        persister: Arc<Persister>,
        max_raft_state: Option<usize>,
        gid: Gid,
        ctrlers: Vec<ClientEnd>,
        make_end: MakeEnd,
    ) -> Arc<Self> {
        let group = Group::new(gid);
        Self::with_machine(servers, me, persister, max_raft_state, group, ctrlers, make_end)
    }
}

impl<M: Machine> ShardKv<M> {
    /// Starts a server as [`make`](ShardKv::make) does, but with any state
    /// machine.
    pub fn with_machine(
        servers: Vec<ClientEnd>,
        me: usize,
        persister: Arc<Persister>,
        max_raft_state: Option<usize>,
        machine: M,
        ctrlers: Vec<ClientEnd>,
        make_end: MakeEnd,
    ) -> Arc<Self> {
        let server_id = labrt::thread::server().unwrap_or(me);
        let name = format!("S{server_id} G{}", machine.as_ref().gid());
        let rsm = Rsm::make(servers, me, persister, max_raft_state, machine);
        let (replica, wakeups) = Replica::new(name, rsm);
        let mover = Mover::new(Arc::clone(&replica), shardctrler::Clerk::new(ctrlers), make_end);
        thread::Builder::new()
            .name(format!("{} mover", replica.name()))
            .spawn(move || mover.run(&wakeups))
            .expect("the system can start a thread");
        Arc::new(ShardKv { replica })
    }

    /// Returns the services to add to the network: the key/value service and
    /// its Raft.
    pub fn services(self: &Arc<Self>) -> Vec<Service> {
        vec![service::shard_kv_service(Arc::clone(self)), self.replica.raft_service()]
    }

    /// Returns whether this server believes that it is its group's leader.
    pub fn is_leader(&self) -> bool {
        self.replica.is_leader()
    }

    /// Calls `look` with this server's current copy of the group's state. The
    /// server executes no operation meanwhile, so `look` must be short.
    pub fn query<T>(&self, look: impl FnOnce(&Group) -> T) -> T {
        self.replica.query(look)
    }

    /// Returns the replicated state machine, for a service that adds operations
    /// to this one.
    pub fn rsm(&self) -> &Rsm<M> {
        self.replica.rsm()
    }

    /// Returns a line of `key=value` pairs about the group and its Raft, for
    /// reports. Never waits, see [`Rsm::peek`].
    pub fn describe(&self) -> String {
        let group = self.replica.peek(Group::to_string);
        let group = group.as_deref().unwrap_or("(the group's lock is held)");
        format!("{group} {}", self.replica.describe_raft())
    }

    /// Stops this server, without waiting for its threads. They end soon, and
    /// start no new handover.
    pub fn kill(&self) {
        self.replica.kill();
    }

    /// Lets a test compare the replicas, see [`Rsm::show_replica`].
    pub fn show_replica(&self, show: impl FnOnce(u64, &dyn fmt::Debug)) {
        self.rsm().show_replica(|index, machine| show(index, machine.as_ref()));
    }
}

impl<M: Machine> ShardKvService for ShardKv<M> {
    fn get(&self, args: GetArgs) -> Result<Value, KvError> {
        self.replica.submit(Op::Get { key: args.key })
    }

    fn put_append(&self, args: PutAppendArgs) -> Result<(), KvError> {
        self.replica.submit(Op::Write(args)).map(drop)
    }

    fn install(&self, args: ShardBatch) -> Result<(), KvError> {
        match self.query(|group| group.arrival(&args)) {
            Arrival::Early => {
                // The group is not in the configuration of the batch yet, so the mover
                // should ask for the next configuration.
                self.replica.wake_mover();
                Err(KvError::NotReady)
            }
            Arrival::Due => {
                let installed = self.replica.submit(Op::Install(args)).map(drop);
                // The group may now be settled, so the mover should ask for the next
                // configuration.
                self.replica.wake_mover();
                installed
            }
            Arrival::Known => Ok(()),
        }
    }
}

impl<M: Machine> fmt::Debug for ShardKv<M> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("ShardKv { .. }")
    }
}
