//! The servers of this lab, their disks, and their clerks.
//!
//! These tests need two crates of a student. From the crate `paxos_shardmaster`, they need
//! the same items as the tests of that crate. From the crate `diskv`, they need:
//!
//! ```text
//! Disk                                  the trait, as in the skeleton
//! Directory::open(path) -> io::Result<Directory>
//!
//! DiskKv::make(gid: u64, masters: Vec<ClientEnd>, servers: Vec<ClientEnd>, me: usize,
//!              make_end: MakeEnd, disk: Arc<dyn Disk>, is_restart: bool)
//!     -> Result<Arc<DiskKv>, E>         the error type E implements Display
//! server.services() -> Vec<Service>     the services that clerks, peers and other
//!                                       groups call
//! server.kill()
//! server.describe() -> String           optional, for failure reports
//! server.show_replica(show: impl FnOnce(u64, &dyn Debug))
//!                                       optional, to compare the replicas
//!
//! Clerk::new(masters: Vec<ClientEnd>, make_end: MakeEnd) -> Clerk
//! clerk.get(key: &str) -> String
//! clerk.put(key: &str, value: &str)
//! clerk.append(key: &str, value: &str)
//! ```
//!
//! `MakeEnd` is `Arc<dyn Fn(&str) -> ClientEnd + Send + Sync>`. The server's methods take
//! `&self` or `self: &Arc<Self>`. The first byte of a key, modulo `N_SHARDS`, is its shard.

use std::sync::Arc;

use diskv::{Clerk, Directory, Disk, DiskKv};
use labrt::collections::HashMap;
use labrt::sync::Mutex;
use tempfile::TempDir;
use tester::faults::{CrashPoint, Faults, Machine};
use tester::kv::Client;
use tester::sharded::y2015::{Member, Service};
use tester::sharded::{Gid, gid};
use tester::{Cluster, Context, Factory, Node, Setup, Watch};

use crate::disk::{Memory, Mounted, report_restarts};
use crate::starting;

/// Makes the servers of the groups.
pub(crate) type MakeServer = Factory<Box<dyn Node>, (Member, Arc<dyn Disk>)>;

/// Makes the servers of this crate.
pub(crate) fn reference() -> MakeServer {
    Factory::new(|setup: Setup, (member, disk): (Member, Arc<dyn Disk>)| -> Box<dyn Node> {
        let Setup { ends, me, incarnation, .. } = setup;
        let Member { gid, masters, make_end, .. } = member;
        let is_restart = incarnation > 1;
        let server = DiskKv::make(gid, masters, ends, me, make_end, disk, is_restart);
        Box::new(KvNode(server.unwrap_or_else(|error| panic!("DiskKv::make failed: {error}"))))
    })
}

tester::node! {
    /// A server of this crate.
    struct KvNode(DiskKv) without is_leader;
    replicas "diskv:13";
}

tester::kv_clerk! {
    /// A clerk of this crate, with the tester's trait.
    pub(crate) struct KvClerk(Clerk);
}

/// A server and its disk.
pub(crate) struct MachineNode {
    server: Box<dyn Node>,
    disk: Arc<Mounted>,
}

impl Node for MachineNode {
    fn services(&self) -> Vec<labrpc::Service> {
        self.server.services()
    }

    fn offer_services(&self, listen: Box<dyn FnOnce(Vec<labrpc::Service>) + Send>) {
        self.server.offer_services(listen);
    }

    fn kill(&self) {
        self.disk.unmount();
        self.server.kill();
    }

    fn is_leader(&self) -> bool {
        self.server.is_leader()
    }

    fn is_starting(&self) -> bool {
        self.server.is_starting()
    }

    fn watch(&self) -> Vec<Watch> {
        self.server.watch()
    }

    fn describe(&self) -> Option<String> {
        self.server.describe()
    }

    fn replica_rule(&self) -> Option<&'static str> {
        self.server.replica_rule()
    }

    fn show_replica(&self, show: tester::rules::Show<'_>) {
        self.server.show_replica(show);
    }
}

/// Where the disks of a test are.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Storage {
    Memory,
    /// Each disk is a directory of this machine.
    Directories,
}

/// The disks of all servers.
struct Disks {
    /// The directory with all disks, if they are directories. It is deleted at the end.
    directory: Option<TempDir>,
    disks: Mutex<HashMap<(Gid, usize), Arc<dyn Disk>>>,
    /// The crash point of the next machine.
    crash_point: Mutex<Option<CrashPoint>>,
}

impl Disks {
    fn new(storage: Storage) -> Self {
        let directory =
            || tester::unstable::programs::temp_folder(TempDir::new).expect("a directory");
        let directory = (storage == Storage::Directories).then(directory);
        Disks { directory, disks: Mutex::default(), crash_point: Mutex::default() }
    }

    /// Returns the disk of a server.
    fn of(&self, gid: Gid, me: usize) -> Arc<dyn Disk> {
        let create = || -> Arc<dyn Disk> {
            let Some(directory) = &self.directory else { return Arc::new(Memory::default()) };
            let path = directory.path().join(format!("{gid}-{me}"));
            Arc::new(Directory::open(path).expect("the system can create a directory"))
        };
        Arc::clone(self.disks.lock().entry((gid, me)).or_insert_with(create))
    }
}

/// A shard master, and groups of servers with disks.
pub(crate) struct Harness {
    pub(crate) service: Service<MachineNode, KvClerk>,
    disks: Arc<Disks>,
}

/// Whether a server loses its disk when it is killed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Loss {
    Kept,
    Lost,
}

impl Harness {
    /// Starts a shard master and groups: their number, and the number of servers of each. No
    /// group joins yet.
    pub(crate) fn new(ctx: &Context, make: MakeServer, size: [usize; 2], storage: Storage) -> Self {
        let disks = Arc::new(Disks::new(storage));
        let (all, faults) = (Arc::clone(&disks), Faults::new(ctx));
        let test = ctx.clone();
        let record_start = report_restarts(ctx);
        let make_server = move |setup: Setup, member: Member| {
            let machine = faults.booting().expect("the server has a machine");
            machine.crash_at(all.crash_point.lock().take());
            let disk = Mounted::new(machine, all.of(member.gid, setup.me));
            record_start(&disk);
            let extra = (member, Arc::clone(&disk) as _);
            let server = if setup.incarnation == 1 {
                make.make(setup, extra)
            } else {
                let make = make.clone();
                starting::start(&test, move || make.make(setup, extra))
            };
            MachineNode { server, disk }
        };
        let make_clerk = |masters, make_end| KvClerk(Clerk::new(masters, make_end));
        let master =
            tester::shard_master!(paxos_shardmaster::ShardMaster, paxos_shardmaster::Clerk);
        let service = Service::new(ctx, master, size, make_server, make_clerk, Cluster::crash);
        // A crash must reach `MachineNode::kill`, so the cluster must wait longer than `starting`.
        for group in service.groups() {
            group.set_constructor_timeout(4 * starting::PATIENCE);
        }
        Harness { service, disks }
    }

    /// Starts one group, which owns all shards.
    pub(crate) fn one_group(
        ctx: &Context,
        make: MakeServer,
        servers: usize,
        storage: Storage,
    ) -> Self {
        let h = Harness::new(ctx, make, [1, servers], storage);
        h.service.join(0);
        h
    }

    /// The servers of group `g`.
    pub(crate) fn group(&self, g: usize) -> Servers<'_> {
        Servers { gid: gid(g), cluster: &self.service.groups()[g], disks: &self.disks }
    }

    /// Creates a client.
    pub(crate) fn client(&self) -> Client<KvClerk> {
        self.service.client()
    }

    /// The sum of the sizes of all files on all disks, in bytes.
    pub(crate) fn space(&self) -> usize {
        let size = |disk: &Arc<dyn Disk>| -> usize {
            let files = disk.list().expect("the disk works");
            let contents = |file: &String| disk.read(file).expect("the disk works");
            files.iter().filter_map(contents).map(|bytes| bytes.len()).sum()
        };
        self.disks.disks.lock().values().map(size).sum()
    }
}

/// The servers of one group, with their disks.
pub(crate) struct Servers<'a> {
    gid: Gid,
    cluster: &'a Cluster<MachineNode>,
    disks: &'a Disks,
}

impl Servers<'_> {
    /// The servers without their disks.
    pub(crate) fn cluster(&self) -> &Cluster<MachineNode> {
        self.cluster
    }

    /// Kills server `i`.
    pub(crate) fn kill(&self, i: usize, loss: Loss) {
        self.cluster.crash(i);
        if loss == Loss::Lost {
            let disk = self.disks.of(self.gid, i);
            for file in disk.list().expect("the disk works") {
                disk.remove(&file).expect("the disk works");
            }
        }
    }

    /// Kills these servers.
    pub(crate) fn kill_all(&self, servers: &[usize], loss: Loss) {
        servers.iter().for_each(|&i| self.kill(i, loss));
    }

    /// Starts server `i` again.
    pub(crate) fn restart(&self, i: usize) {
        self.cluster.restart_connected(i);
    }

    /// Starts these servers again.
    pub(crate) fn restart_all(&self, servers: &[usize]) {
        servers.iter().for_each(|&i| self.restart(i));
    }

    /// Starts server `i` again, on a machine that fails after this many changes of its disk.
    pub(crate) fn restart_until(&self, i: usize, changes: u64) {
        *self.disks.crash_point.lock() = Some(CrashPoint { after: changes, saved: false });
        self.restart(i);
    }

    /// Makes the machine of server `i` fail after this many more changes of its disk.
    pub(crate) fn fail_after(&self, i: usize, changes: u64) {
        self.machine(i).crash_at(Some(CrashPoint { after: changes, saved: false }));
    }

    /// Returns whether the machine of server `i` has failed.
    pub(crate) fn has_failed(&self, i: usize) -> bool {
        self.machine(i).has_failed()
    }

    fn machine(&self, i: usize) -> Arc<Machine> {
        self.cluster.machine(i).expect("the server has been started")
    }
}
