//! The test harness of the sharded labs of 2013 to 2015: a shard master, groups and clerks.
//!
//! Two labs have this [`Service`], one without and one with disks. Both run the tests in
//! [`moves`].

mod config_changes;
mod master;
pub mod moves;
mod systematic_faults;
mod witness;

use std::sync::Arc;

use labrpc::{ClientEnd, Network};

pub use self::config_changes::Changes;
pub use self::master::{Admin, Master};
pub use self::witness::Command;
use super::{Gid, gid};
use crate::faults::LateRequests;
use crate::faults::{Crashes, Walk};
use crate::kv::{Clerk, Client, Harness, append};
pub use crate::ms;
use crate::unstable::Links;
use crate::{Cluster, Columns, Context, Net, Node, Setup, TestNetwork};

/// How many servers the shard master has, and usually also a group.
pub const SERVERS: usize = 3;

/// Makes an end to a server from the server's name.
pub type MakeEnd = Arc<dyn Fn(&str) -> ClientEnd + Send + Sync>;

/// What a server of a group needs in addition to its [`Setup`].
pub struct Member {
    /// The id of the server's group.
    pub gid: Gid,
    /// The server's ends to the shard master.
    pub masters: Vec<ClientEnd>,
    /// Makes the server's ends to other groups.
    pub make_end: MakeEnd,
    /// The network, for tests that cut the server off.
    pub network: Network,
}

/// The service under test: a shard master and groups of servers.
pub struct Service<N: Node, C> {
    /// The servers of the shard master, and the clerks, which know only these servers.
    clerks: Harness<Box<dyn Node>, C>,
    master: Master,
    groups: Vec<Cluster<N>>,
    network: TestNetwork,
    late_requests: LateRequests,
    /// Kills a server of a group.
    kill: fn(&Cluster<N>, usize),
}

impl<N: Node, C: Clerk> Service<N, C> {
    /// Starts a shard master and groups. No group joins yet.
    pub fn new(
        ctx: &Context,
        master: Master,
        [groups, servers]: [usize; 2],
        make_server: impl Fn(Setup, Member) -> N + Send + Sync + 'static,
        make_clerk: fn(Vec<ClientEnd>, MakeEnd) -> C,
        kill: fn(&Cluster<N>, usize),
    ) -> Self {
        ctx.set_columns(Columns::None);
        ctx.report().set_shard_of(shard_of);
        let network = TestNetwork::new(ctx, Net::Sockets);
        let masters = Cluster::on(&network, "master", SERVERS, master.make_server);
        let names = masters.names().to_vec();
        let late_requests = LateRequests::default();
        let links = Links::with_late_requests(network.network(), &late_requests);
        // As in Go, all clerks ask the same master first. The others may be far behind.
        let clerks = Harness::new(masters, move |masters| make_clerk(masters, links.make_end()))
            .without_shuffling();
        let make_server = Arc::new(make_server);
        let start = |g| {
            let (net, late, faults) =
                (network.network().clone(), late_requests.clone(), ctx.faults());
            let (make_server, names) = (Arc::clone(&make_server), names.clone());
            Cluster::on(&network, &format!("{}-", gid(g)), servers, move |setup| {
                let links = Links::of_server(&net, &late, faults.as_ref());
                let masters = links.to_all(&names);
                let (make_end, network) = (links.make_end(), net.clone());
                make_server(setup, Member { gid: gid(g), masters, make_end, network })
            })
        };
        let groups = (0..groups).map(start).collect();
        Service { clerks, master, groups, network, late_requests, kill }
    }

    /// The clerks' harness.
    pub fn clerks(&self) -> &Harness<Box<dyn Node>, C> {
        &self.clerks
    }

    /// Creates a client.
    pub fn client(&self) -> Client<C> {
        self.clerks.make_clerk(self.clerks.all())
    }

    /// Creates a clerk of the shard master, for joins, leaves and moves.
    pub fn admin(&self) -> Box<dyn Admin> {
        let dial = |name: &labrpc::Name| self.network.dial(name.clone());
        (self.master.make_admin)(self.clerks.cluster().names().iter().map(dial).collect())
    }

    /// The setting that decides how many requests of clerks and groups arrive twice.
    pub fn late(&self) -> &LateRequests {
        &self.late_requests
    }

    /// All groups.
    pub fn groups(&self) -> &[Cluster<N>] {
        &self.groups
    }

    /// Returns a randomized fault test of all groups. The shard master gets no faults, because it
    /// need not detect duplicate requests.
    pub fn walk(&self, crashes: Crashes) -> Walk<'_> {
        let walk = Walk::new(self.clerks.cluster().context());
        self.groups.iter().fold(walk, |walk, group| walk.over(group, crashes))
    }

    /// Adds group `g`. The group receives its shards some time later.
    pub fn join(&self, g: usize) {
        let names: Vec<String> = self.groups[g].names().iter().map(ToString::to_string).collect();
        crate::unstable::note_detail(|| format!("calls join({})", gid(g)));
        self.groups[g].context().progress().await_call(|| self.admin().join(gid(g), &names));
    }

    /// Removes group `g`. The group hands its shards over some time later.
    pub fn leave(&self, g: usize) {
        crate::unstable::note_detail(|| format!("calls leave({})", gid(g)));
        self.groups[g].context().progress().await_call(|| self.admin().leave(gid(g)));
    }

    /// Runs [`super::check_handover_outage`] on this service.
    #[track_caller]
    pub fn check_handover_outage(&self) {
        super::check_handover_outage(&self.groups, self.join_all(), || self.client(), append);
    }

    /// Runs [`super::check_retry_at_stale_server`] on this service.
    #[track_caller]
    pub fn check_retry_at_stale_server(&self) {
        super::check_retry_at_stale_server(&self.groups, self.join_all(), || self.client(), append);
    }

    /// Adds all groups. Returns a function that gives a shard to group `g`.
    fn join_all(&self) -> impl Fn(usize, usize) {
        for g in 0..self.groups.len() {
            self.join(g);
        }
        |shard, g| self.admin().move_shard(shard, gid(g))
    }

    /// Kills server `i` of group `g`.
    pub fn kill(&self, g: usize, i: usize) {
        (self.kill)(&self.groups[g], i);
    }
}

/// Returns the shard of a key, as the course's `key2shard` does.
fn shard_of(key: &str) -> usize {
    usize::from(key.bytes().next().unwrap_or(0)) % config_changes::SHARD_COUNT as usize
}
