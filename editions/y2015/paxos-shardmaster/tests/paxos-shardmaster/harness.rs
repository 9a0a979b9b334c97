//! The servers and clerks of this lab, and the course's checks.
//!
//! This file names everything that the tests need of a student's crate:
//!
//! ```text
//! N_SHARDS: usize                       the number of shards, 10
//! Config { num: u64, shards: [u64; N_SHARDS], groups: BTreeMap<u64, Vec<String>> }
//!     derives Clone, Debug and PartialEq
//!
//! ShardMaster::make(ends: Vec<ClientEnd>, me: usize) -> Arc<ShardMaster>
//! server.services() -> Vec<Service>     the services that clerks and servers call
//! server.paxos() -> &Arc<Paxos>         the Paxos inside the server: a type with a
//!                                       method min() -> u64
//! server.kill()
//! server.show_replica(show: impl FnOnce(u64, &dyn Debug))
//!                                       optional, to compare the replicas
//!
//! Clerk::new(ends: Vec<ClientEnd>) -> Clerk
//! clerk.join(gid: u64, servers: &[String])
//! clerk.leave(gid: u64)
//! clerk.move_shard(shard: usize, gid: u64)
//! clerk.query(num: Option<u64>) -> Config     None is the course's -1
//! ```
//!
//! The server's methods take `&self` or `self: &Arc<Self>`.

use std::sync::Arc;

use paxos_shardmaster::{Clerk, Config, ShardMaster};
use tester::unstable::trace_call;
use tester::{Cluster, Columns, Context, Factory, Net, Node, Setup, ensure, ensure_eq};

/// The number of servers.
pub(crate) const SERVERS: usize = 3;

/// Makes the servers of a test.
pub(crate) type MakeServer = Factory<Box<dyn Master>>;

/// A server under test.
pub(crate) trait Master: Node {
    /// The lowest instance that the server's Paxos has not forgotten.
    fn min(&self) -> u64;
}

/// Makes the servers of this crate.
pub(crate) fn reference() -> MakeServer {
    Factory::new(|Setup { ends, me, .. }: Setup, ()| -> Box<dyn Master> {
        Box::new(MasterNode(ShardMaster::make(ends, me)))
    })
}

tester::node! {
    /// A server of this crate.
    struct MasterNode(ShardMaster) without is_leader;
    replicas "paxos-shardmaster:4";
}

impl Master for MasterNode {
    fn min(&self) -> u64 {
        self.0.paxos().min()
    }
}

/// The servers of a test.
pub(crate) type Masters = Cluster<Box<dyn Master>>;

/// Starts the servers on a reliable network.
pub(crate) fn masters(ctx: &Context, make: MakeServer) -> Masters {
    ctx.set_columns(Columns::None);
    Cluster::new(ctx, SERVERS, Net::Sockets, move |setup| make.make(setup, ()))
}

/// Makes a clerk that knows only these servers.
pub(crate) fn clerk_of(masters: &Masters, servers: impl IntoIterator<Item = usize>) -> Arc<Clerk> {
    let ends = masters.clerk_ends();
    ends.connect(0..masters.n());
    let known = servers.into_iter().map(|i| ends.ends()[i].clone()).collect();
    Arc::new(masters.context().report().construct("a clerk", true, || Clerk::new(known)))
}

/// Makes a clerk for each server.
pub(crate) fn clerk_per_server(masters: &Masters) -> Vec<Arc<Clerk>> {
    (0..masters.n()).map(|i| clerk_of(masters, [i])).collect()
}

/// Adds a group with these servers.
pub(crate) fn join(clerk: &Clerk, gid: u64, servers: [&str; 3]) {
    let servers = servers.map(str::to_owned);
    trace_call(|| format!("join({gid}, {servers:?})"), || clerk.join(gid, &servers));
}

/// Removes a group.
pub(crate) fn leave(clerk: &Clerk, gid: u64) {
    trace_call(|| format!("leave({gid})"), || clerk.leave(gid));
}

/// Gives a shard to a group.
pub(crate) fn move_shard(clerk: &Clerk, shard: usize, gid: u64) {
    trace_call(|| format!("move_shard({shard}, {gid})"), || clerk.move_shard(shard, gid));
}

/// Returns the configuration with this number, or the newest one.
pub(crate) fn query(clerk: &Clerk, num: Option<u64>) -> Config {
    trace_call(|| format!("query({num:?})"), || clerk.query(num))
}

/// Checks that the newest configuration has exactly these groups and is
/// balanced, and returns it.
#[track_caller]
pub(crate) fn check(clerk: &Clerk, groups: impl IntoIterator<Item = u64>) -> Config {
    let config = query(clerk, None);
    let groups = Vec::from_iter(groups);
    ensure_eq!(
        Vec::from_iter(config.groups.keys().copied()),
        groups,
        WrongResult { index: config.num },
        "the groups in configuration {}, which query(None) returned",
        config.num
    );
    let owned = |gid: &u64| config.shards.iter().filter(|&owner| owner == gid).count();
    let counts: Vec<usize> = groups.iter().map(owned).collect();
    if let (Some(min), Some(max)) = (counts.iter().min(), counts.iter().max()) {
        for (shard, owner) in config.shards.iter().enumerate() {
            ensure!(
                groups.contains(owner),
                WrongResult { index: config.num, shard, found: owner },
                "configuration {} gives shard {shard} to group {owner}, expected one of {groups:?}",
                config.num
            );
        }
        let shard = config.shards.iter().position(|owner| owned(owner) == *max).unwrap_or(0);
        ensure!(
            *max <= min + 1,
            WrongResult { index: config.num, shard, expected: min + 1, found: max },
            "in configuration {}, one group has {max} shards and another has {min}, but they may \
             differ by at most one (rule 2)\nowners {:?}",
            config.num,
            config.shards
        );
    }
    config
}

/// Checks that the servers, in their order, have answered a query with the same configuration.
#[track_caller]
pub(crate) fn check_agreement<'a>(answers: impl IntoIterator<Item = &'a Config>) {
    let answers = Vec::from_iter(answers);
    let first = answers[0];
    for (i, other) in answers.into_iter().enumerate() {
        ensure!(
            other == first,
            Disagreement { index: first.num, servers: [0, i], expected: first, found: other },
            "the servers differ in configuration {}, but all must compute the same (rule 4):\n\
             S0 has {first:?}\nS{i} has {other:?}",
            first.num
        );
    }
}
