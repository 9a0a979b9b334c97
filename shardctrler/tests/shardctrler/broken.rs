//! Checks that the tests detect controllers with a seeded bug.

use std::sync::Arc;

use labrpc::Service;
use labrt::sync::Mutex;
use rsm::RequestId;
use shardctrler::{
    Config, JoinArgs, KvError, LeaveArgs, MoveArgs, N_SHARDS, PeekArgs, QueryArgs, ShardCtrler,
    ShardCtrlerService,
};
use tester::{Factory, Node, Setup, Watch, caught, watch};

use crate::basic::{basic, minimal_again};
use crate::harness::MakeServer;
use crate::walk::random_walk;

/// The mistake of a controller.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Mistake {
    /// A server answers queries from its own state, which may be stale.
    ReadsItsOwn,
    /// The controller executes a move every time that the request arrives.
    RepeatsMoves,
    /// The same for a join.
    RepeatsJoins,
    /// Every configuration assigns all shards anew.
    Reshuffles,
}

/// A wrapper that passes requests to the controller of this crate, and adds the
/// mistake.
struct Broken {
    mistake: Mistake,
    server: Arc<ShardCtrler>,
    /// The number of the latest request that has got a new id.
    latest: Mutex<u64>,
}

/// A factory of controllers with this mistake.
fn broken(mistake: Mistake) -> MakeServer {
    Factory::new(move |setup: Setup, ()| -> Box<dyn Node> {
        let server = ShardCtrler::make(setup.ends, setup.me, setup.persister);
        Box::new(BrokenNode(Arc::new(Broken { mistake, server, latest: Mutex::new(0) })))
    })
}

/// A server of the cluster.
struct BrokenNode(Arc<Broken>);

impl Node for BrokenNode {
    /// Returns the services of the server, with the broken one in place of the
    /// controller.
    fn services(&self) -> Vec<Service> {
        let broken = shardctrler::shard_ctrler_service(Arc::clone(&self.0));
        let mut services = self.0.server.services();
        services.retain(|service| service.name() != broken.name());
        services.push(broken);
        services
    }

    fn kill(&self) {
        self.0.server.kill();
    }

    fn is_leader(&self) -> bool {
        self.0.server.is_leader()
    }

    fn watch(&self) -> Vec<Watch> {
        vec![watch(&self.0.server)]
    }
}

impl Broken {
    /// Returns the id that the request has when the wrapper passes it to the
    /// real server. With the mistake `repeats`, the id is always new.
    fn forwarded_id(&self, request: RequestId, repeats: Mistake) -> RequestId {
        if self.mistake != repeats {
            return request;
        }
        let mut latest = self.latest.lock();
        *latest += 1;
        RequestId { client: labrt::rng().next_u64(), sequence: *latest }
    }

    fn reshuffle(&self, mut config: Config) -> Config {
        let gids = Vec::from_iter(config.groups.keys().copied());
        if self.mistake == Mistake::Reshuffles && !gids.is_empty() {
            config.shards = std::array::from_fn::<_, N_SHARDS, _>(|shard| gids[shard % gids.len()]);
        }
        config
    }
}

impl ShardCtrlerService for Broken {
    fn join(&self, args: JoinArgs) -> Result<(), KvError> {
        let request = self.forwarded_id(args.request, Mistake::RepeatsJoins);
        self.server.join(JoinArgs { request, ..args })
    }

    fn leave(&self, args: LeaveArgs) -> Result<(), KvError> {
        self.server.leave(args)
    }

    fn move_shard(&self, args: MoveArgs) -> Result<(), KvError> {
        let request = self.forwarded_id(args.request, Mistake::RepeatsMoves);
        self.server.move_shard(MoveArgs { request, ..args })
    }

    fn query(&self, args: QueryArgs) -> Result<Config, KvError> {
        if self.mistake == Mistake::ReadsItsOwn {
            let peek = |num| self.server.peek(PeekArgs { num });
            let own = args.num.and_then(peek).or_else(|| (0..).map_while(peek).last());
            return Ok(own.expect("configuration 0 always exists"));
        }
        self.server.query(args).map(|config| self.reshuffle(config))
    }

    fn peek(&self, args: PeekArgs) -> Option<Config> {
        self.server.peek(args)
    }
}

/// The test must catch the mistake within this many seeds.
const SEEDS: u64 = 10;

caught!(
    reads_its_own,
    |ctx, make| basic(ctx, make, 2023),
    broken(Mistake::ReadsItsOwn),
    SEEDS,
    "historical config differs"
);
// The controller rejects a repeated join. A repeated move only adds a configuration.
caught!(
    repeats_joins,
    random_walk,
    broken(Mistake::RepeatsJoins),
    SEEDS,
    "is valid, but was refused",
    "executed twice"
);
caught!(
    repeats_moves,
    random_walk,
    broken(Mistake::RepeatsMoves),
    SEEDS,
    "is not linearizable",
    "executed twice"
);
caught!(reshuffles, minimal_again, broken(Mistake::Reshuffles), SEEDS, "moved between old groups");
caught!(walk_catches_reshuffles, random_walk, broken(Mistake::Reshuffles), SEEDS, "breaks rule 4");
caught!(
    walk_catches_reads_its_own,
    random_walk,
    broken(Mistake::ReadsItsOwn),
    SEEDS,
    "a query returns an old configuration"
);
