//! The servers and clerks of this lab, and the course's checks.
//!
//! This file names everything that the tests need of a student's crate:
//!
//! ```text
//! N_SHARDS: usize                       the number of shards, 10
//! Config { num: u64, shards: [u64; N_SHARDS], groups: BTreeMap<u64, Vec<String>> }
//!     derives Clone, Debug, Default and PartialEq; the default is configuration 0
//!
//! ShardCtrler::make(ends: Vec<ClientEnd>, me: usize, persister: Arc<Persister>)
//!     -> Arc<ShardCtrler>
//! server.services() -> Vec<Service>     the services that clerks and peers call
//! server.is_leader() -> bool
//! server.kill()
//! server.describe() -> String           optional, for failure reports
//! server.show_replica(show: impl FnOnce(u64, &dyn Debug))
//!                                       optional, to compare the replicas
//!
//! Clerk::new(ends: Vec<ClientEnd>) -> Clerk
//! clerk.join(groups: &BTreeMap<u64, Vec<String>>)
//! clerk.leave(gids: &[u64])
//! clerk.move_shard(shard: usize, gid: u64)
//! clerk.query(num: Option<u64>) -> Config     None is the course's -1
//! ```
//!
//! The server's methods take `&self` or `self: &Arc<Self>`. Join, leave and move
//! return nothing or a `Result`.

// A student's clerk may return nothing for a change. The harness then passes the unit value to
// `expect_done`.
#![allow(clippy::unit_arg)]

use std::collections::BTreeMap;
use std::fmt::Debug;

use labrpc::ClientEnd;
use labrt::time::Duration;
use shardctrler::{Config, ShardCtrler};
use tester::unstable::note_without_key;
use tester::{Cluster, Columns, Context, Factory, Net, Node, ensure_eq, fail, finding};

use crate::model::{Call, check_changes};

/// The number of servers of the controller in the course's tests.
pub(crate) const SERVERS: usize = 3;

/// The timeout for events that must happen.
pub(crate) const TIMEOUT: Duration = Duration::from_secs(3);

/// The id of a group.
pub(crate) type Gid = u64;

/// Groups, each with the names of its servers.
pub(crate) type Groups = BTreeMap<Gid, Vec<String>>;

/// Makes the servers of a test.
pub(crate) type MakeServer = Factory<Box<dyn Node>>;

/// A cluster of controllers.
pub(crate) type Controllers = Cluster<Box<dyn Node>>;

/// The controller of this crate.
pub(crate) fn reference() -> MakeServer {
    Factory::new(|setup: tester::Setup, ()| -> Box<dyn Node> {
        Box::new(CtrlerNode(ShardCtrler::make(setup.ends, setup.me, setup.persister)))
    })
}

tester::node! {
    /// A server of the cluster.
    struct CtrlerNode(ShardCtrler);
    replicas "shardctrler:7";
}

/// What a clerk returns for a change: nothing, or a result.
trait Outcome: Sized {
    /// Fails the test if the controller has refused the change.
    fn expect_done(self, change: &Call);

    /// Accepts any outcome.
    fn allow_refusal(self) {}
}

impl Outcome for () {
    fn expect_done(self, _: &Call) {}
}

impl<E: Debug> Outcome for Result<(), E> {
    #[track_caller]
    fn expect_done(self, change: &Call) {
        if let Err(error) = self {
            let mut finding = finding!(WrongResult { found: error });
            // The second execution of a move is as valid as the first.
            if !matches!(change, Call::Move { .. }) {
                finding = finding.hint("the request may have been executed twice");
            }
            tester::raise(finding, format!("{change} is valid, but was refused: {error:?}"));
        }
    }
}

/// A clerk of this crate.
pub(crate) struct Clerk(shardctrler::Clerk);

impl Clerk {
    /// Makes a clerk that calls the servers through these ends.
    pub(crate) fn new(ends: Vec<ClientEnd>) -> Self {
        Clerk(shardctrler::Clerk::new(ends))
    }

    /// Adds groups.
    #[track_caller]
    pub(crate) fn join(&self, groups: &Groups) {
        let change = Call::Join(groups.clone());
        note_without_key(true, format_args!("{change}"), || self.0.join(groups))
            .expect_done(&change);
    }

    /// Removes groups.
    #[track_caller]
    pub(crate) fn leave(&self, gids: &[Gid]) {
        let change = Call::Leave(gids.to_vec());
        note_without_key(true, format_args!("{change}"), || self.0.leave(gids))
            .expect_done(&change);
    }

    /// Adds groups that are present. The controller may refuse this.
    pub(crate) fn join_again(&self, groups: &Groups) {
        let gids = groups.keys();
        note_without_key(true, format_args!("join({gids:?})"), || self.0.join(groups))
            .allow_refusal();
    }

    /// Removes groups that have left. The controller may refuse this.
    pub(crate) fn leave_again(&self, gids: &[Gid]) {
        note_without_key(true, format_args!("leave({gids:?})"), || self.0.leave(gids))
            .allow_refusal();
    }

    /// Gives a shard to a group.
    #[track_caller]
    pub(crate) fn move_shard(&self, shard: usize, gid: Gid) {
        let change = Call::Move { shard, gid };
        note_without_key(true, format_args!("{change}"), || self.0.move_shard(shard, gid))
            .expect_done(&change);
    }

    /// Returns the configuration with this number, or the newest one if there
    /// is no such configuration.
    pub(crate) fn query(&self, num: Option<u64>) -> Config {
        note_without_key(false, format_args!("query({num:?})"), || self.0.query(num))
    }
}

/// Starts the course's three servers.
pub(crate) fn controller(ctx: &Context, make: MakeServer, net: Net) -> Controllers {
    controllers(ctx, make, net, SERVERS)
}

/// Starts `n` servers.
pub(crate) fn controllers(ctx: &Context, make: MakeServer, net: Net, n: usize) -> Controllers {
    ctx.set_columns(Columns::None);
    Cluster::new(ctx, n, net, move |setup| make.make(setup, ()))
}

/// Makes a clerk that reaches all servers, in random order.
pub(crate) fn make_clerk(cluster: &Controllers) -> Clerk {
    let ends = cluster.clerk_ends();
    ends.connect(0..cluster.n());
    let mut shuffled = ends.ends();
    labrt::rng().shuffle(&mut shuffled);
    cluster.context().report().construct("a clerk", true, || Clerk::new(shuffled))
}

/// Makes groups from their gids and the names of their servers.
pub(crate) fn groups<const N: usize>(groups: [(Gid, &[&str]); N]) -> Groups {
    let own = |names: &[&str]| names.iter().map(|&name| name.to_owned()).collect();
    groups.into_iter().map(|(gid, names)| (gid, own(names))).collect()
}

/// Checks that the newest configuration has exactly these groups and is
/// balanced.
#[track_caller]
pub(crate) fn check(clerk: &Clerk, gids: &[Gid]) {
    let config = clerk.query(None);
    let mut expected = gids.to_vec();
    expected.sort_unstable();
    ensure_eq!(
        Vec::from_iter(config.groups.keys().copied()),
        expected,
        WrongResult { index: config.num },
        "the gids in the newest configuration"
    );
    if gids.is_empty() {
        return;
    }
    for (shard, owner) in config.shards.iter().enumerate() {
        if !config.groups.contains_key(owner) {
            blame(clerk, 0, &config, &format!("shard {shard} -> invalid group {owner}"));
        }
    }
    let counts = gids.iter().map(|gid| config.shards.iter().filter(|&owner| owner == gid).count());
    if let (Some(min), Some(max)) = (counts.clone().min(), counts.max())
        && max > min + 1
    {
        let symptom = format!(
            "max {max} too much larger than min {min}: shard counts may differ by at most 1"
        );
        blame(clerk, 0, &config, &symptom);
    }
}

/// Fails the test because of the owners in `last`, and shows the first wrong change after the
/// configuration `since`.
#[track_caller]
pub(crate) fn blame(clerk: &Clerk, since: u64, last: &Config, symptom: &str) -> ! {
    // Limit the number of queries, because `last.num` may be wrong and huge.
    let nums = since.max(last.num.saturating_sub(100))..last.num;
    let list = Vec::from_iter(nums.map(|num| clerk.query(Some(num))).chain([last.clone()]));
    check_changes(&list, Some(symptom), &Vec::new());
    let owners = last.shards;
    fail!(WrongResult { index: last.num, found: owners }, "{symptom}\nowners {owners:?}")
}

/// Checks the names of a group's servers in the newest configuration.
#[track_caller]
pub(crate) fn check_servers(clerk: &Clerk, gid: Gid, servers: &[&str]) {
    let config = clerk.query(None);
    ensure_eq!(
        config.groups[&gid],
        servers,
        WrongResult { index: config.num },
        "wrong servers for gid {gid}"
    );
}

/// Checks that between two configurations only those shards have moved that had
/// to move. `more` has all groups of `fewer`, and additional groups. In
/// `fewer`, a group must still own all shards that it owns in `more`.
#[track_caller]
pub(crate) fn check_transfers(clerk: &Clerk, more: &Config, fewer: &Config) {
    let (first, last) = if more.num < fewer.num { (more, fewer) } else { (fewer, more) };
    for (shard, owner) in more.shards.iter().enumerate() {
        if fewer.groups.contains_key(owner) && fewer.shards[shard] != *owner {
            blame(clerk, first.num, last, &format!("non-minimal transfer of shard {shard}"));
        }
    }
}

/// Runs ten threads, each with its own clerk, and waits until they end.
#[track_caller]
pub(crate) fn ten_clerks(ctx: &Context, cluster: &Controllers, work: fn(Gid, &Clerk)) {
    let clerks: Vec<Clerk> = (0..10).map(|_| make_clerk(cluster)).collect();
    let run = |(i, clerk): (Gid, Clerk)| ctx.spawn(format!("clerk {i}"), move || work(i, &clerk));
    let threads: Vec<_> = (0..).zip(clerks).map(run).collect();
    threads.into_iter().for_each(tester::Helper::join);
}
