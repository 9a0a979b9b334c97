//! A server of a group, and its RPC handlers.

use std::fmt;
use std::sync::Arc;
use std::thread;

use labrpc::{ClientEnd, Service};
use labrt::storage::Persister;
use rsm::NotLeader;
use shardctrler::Gid;
use shardkv::{
    GetArgs, KvError, MakeEnd, PutAppendArgs, ShardBatch, ShardKv, ShardKvService, Value,
};

use crate::backoff::Backoff;
use crate::driver::Driver;
use crate::group::{Machine, Op, Reply, TxnGroup};
use crate::keys::Keys;
use crate::links::Links;
use crate::peers::owners;
use crate::reader;
use crate::service::{
    ExecuteArgs, FinishArgs, PrepareArgs, ReadArgs, Reading, ShardTxnService, Vote,
};
use crate::transaction::{Functions, Outcome, Transaction, Values};

/// How often a server tries an operation that needs a locked key. Then the clerk
/// has to retry.
const TRIES: usize = 8;

/// A server of a replica group. See the [crate documentation](crate).
pub struct ShardTxn<M: Machine = TxnGroup> {
    kv: Arc<ShardKv<M>>,
    links: Arc<Links>,
    driver: Arc<Driver<M>>,
}

impl ShardTxn {
    /// Starts a server of group `gid`, as [`ShardKv::make`] does. Transactions
    /// can call the `functions`. Returns immediately.
    #[expect(clippy::too_many_arguments, reason = "the arguments of `ShardKv::make`, and one more")]
    pub fn make(
        servers: Vec<ClientEnd>,
        me: usize,
        persister: Arc<Persister>,
        max_raft_state: Option<usize>,
        gid: Gid,
        ctrlers: Vec<ClientEnd>,
        make_end: MakeEnd,
        functions: Functions,
    ) -> Arc<Self> {
        let group = TxnGroup::new(gid, functions);
        Self::with_machine(servers, me, persister, max_raft_state, group, ctrlers, make_end)
    }
}

impl<M: Machine> ShardTxn<M> {
    /// Starts a server as [`make`](ShardTxn::make) does, but with any state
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
        let links = Links::new(Arc::clone(&make_end));
        let kv = ShardKv::with_machine(
            servers,
            me,
            persister,
            max_raft_state,
            machine,
            ctrlers,
            make_end,
        );
        let driver = Driver::new(Arc::clone(&kv), Arc::clone(&links));
        let runs = Arc::clone(&driver);
        thread::Builder::new()
            .name(format!("S{} transactions", labrt::thread::server().unwrap_or(me)))
            .spawn(move || runs.run())
            .expect("the system can start a thread");
        Arc::new(ShardTxn { kv, links, driver })
    }

    /// Returns the services to add to the network: transactions, the calls of
    /// shardkv, and Raft.
    pub fn services(self: &Arc<Self>) -> Vec<Service> {
        let kv = shardkv::shard_kv_service(Arc::clone(self));
        let mut services = self.kv.services();
        // This server answers the calls of shardkv itself, because of the locks.
        services.retain(|service| service.name() != kv.name());
        services.extend([kv, crate::service::shard_txn_service(Arc::clone(self))]);
        services
    }

    /// Returns whether this server believes that it is its group's leader.
    pub fn is_leader(&self) -> bool {
        self.kv.is_leader()
    }

    /// Calls `look` with this server's current copy of the group's state. The
    /// server executes no operation meanwhile, so `look` must be short.
    pub fn query<T>(&self, look: impl FnOnce(&TxnGroup) -> T) -> T {
        self.kv.rsm().query(|machine| look(machine.as_ref()))
    }

    /// Returns a line of `key=value` pairs about the group, its locks and its
    /// Raft, for reports. Never waits, see [`rsm::Rsm::peek`].
    pub fn describe(&self) -> String {
        let txn = |machine: &M| AsRef::<TxnGroup>::as_ref(machine).to_string();
        format!("{} {}", self.kv.rsm().peek(txn).unwrap_or_default(), self.kv.describe())
    }

    /// Stops this server, without waiting for its threads.
    pub fn kill(&self) {
        self.driver.kill();
        self.kv.kill();
    }

    /// Lets a test compare the replicas, see [`rsm::Rsm::show_replica`].
    pub fn show_replica(&self, show: impl FnOnce(u64, &dyn fmt::Debug)) {
        self.kv.rsm().show_replica(|index, machine| {
            show(index, &AsRef::<TxnGroup>::as_ref(machine).replicated());
        });
    }

    /// Reads keys of several groups without locks. Returns `None` if this is
    /// impossible now, or if one group owns all keys: it needs no locks anyway.
    fn read_unlocked(&self, keys: &Keys) -> Option<Values> {
        if !self.is_leader() {
            return None;
        }
        let (gid, owners) = self.query(|group| {
            let group = group.store().group();
            (group.gid(), owners(keys.clone(), group.config()))
        });
        // A group that owns none of the keys may be in an old configuration.
        let is_possible = owners.len() > 1 && owners.contains_key(&gid);
        is_possible.then(|| reader::read(&self.links, owners))?
    }

    /// Makes a call, and repeats it as long as a lock is in the way. Most locks
    /// are released after a few milliseconds.
    fn wait_for_locks<T>(
        &self,
        is_free: impl Fn(&TxnGroup) -> bool,
        call: impl Fn() -> Result<T, KvError>,
    ) -> Result<T, KvError> {
        let mut backoff = Backoff::new();
        for _ in 0..TRIES {
            // A leader that sees the lock skips the call, which would waste a log entry. A
            // follower makes the call, because its locks can be out of date.
            if self.query(&is_free) || !self.is_leader() {
                match call() {
                    Err(KvError::NotReady) => {}
                    reply => return reply,
                }
            }
            backoff.pause();
        }
        Err(KvError::NotReady)
    }
}

/// The calls of shardkv. The clerk of shardkv needs no change.
impl<M: Machine> ShardKvService for ShardTxn<M> {
    fn get(&self, args: GetArgs) -> Result<Value, KvError> {
        self.wait_for_locks(
            |group| group.store().locks().allow_read(&args.key),
            || self.kv.get(args.clone()),
        )
    }

    fn put_append(&self, args: PutAppendArgs) -> Result<(), KvError> {
        self.wait_for_locks(
            |group| group.store().locks().allow_write(&args.key),
            || self.kv.put_append(args.clone()),
        )
    }

    fn install(&self, args: ShardBatch) -> Result<(), KvError> {
        self.kv.install(args)
    }
}

impl<M: Machine> ShardTxnService for ShardTxn<M> {
    fn execute(&self, args: ExecuteArgs) -> Result<Outcome, KvError> {
        let keys = match args.transaction.keys() {
            Ok(keys) => keys,
            Err(error) => return Ok(Err(error)),
        };
        if let Transaction::Get(_) = args.transaction
            && let Some(values) = self.read_unlocked(&keys)
        {
            return Ok(Ok(values));
        }
        self.wait_for_locks(
            |group| group.store().locks().allow(&keys),
            || self.driver.execute(args.clone()),
        )
    }

    fn prepare(&self, args: PrepareArgs) -> Result<Vote, NotLeader> {
        match self.kv.rsm().submit(&Op::Prepare(args))? {
            Reply::Vote(vote) => Ok(vote),
            other => panic!("a participant votes, but the reply is {other:?}"),
        }
    }

    fn finish(&self, args: FinishArgs) -> Result<(), NotLeader> {
        self.kv.rsm().submit(&Op::Finish(args)).map(drop)
    }

    fn read(&self, args: ReadArgs) -> Result<Option<Reading>, NotLeader> {
        match self.kv.rsm().submit(&Op::Read(args))? {
            Reply::Reading(reading) => Ok(reading),
            other => panic!("a read cannot have the reply {other:?}"),
        }
    }
}

impl<M: Machine> fmt::Debug for ShardTxn<M> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("ShardTxn { .. }")
    }
}
