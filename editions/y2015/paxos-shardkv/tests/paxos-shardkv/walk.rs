//! Clients use the same few keys while shards move and all kinds of faults happen. The
//! history of all calls must be linearizable.

use tester::Context;
use tester::clients::Bulk;
use tester::faults::{Crashes, Faults};
use tester::kv::Mix;
use tester::sharded::y2015::{Changes, SERVERS, ms};

use crate::harness::{MakeServer, reference, service};

/// The number of groups. Each joins once, and some leave.
const GROUPS: usize = 5;

fn random_walk(ctx: &Context, make: MakeServer) {
    Faults::new(ctx);
    let service = service(ctx, make, [GROUPS, SERVERS]);
    service.late().set(labrt::rng().below(300));
    let clients = Mix::start(service.clerks());
    let (mut changes, walk) = (Changes::new(&service), service.walk(Crashes::Minority));
    for _ in walk.rounds(3) {
        walk.round_with(ms(3500), ms(1000), || changes.make_one());
    }
    clients.stop();
}

/// A shard with thousands of keys and more than a megabyte moves.
fn sizes(ctx: &Context, make: MakeServer) {
    let service = service(ctx, make, [2, SERVERS]);
    service.join(0);
    let bulk = Bulk::write(service.clerks(), |_| true);
    service.join(1);
    service.leave(0);
    labrt::thread::sleep(ms(1000));
    bulk.check(service.clerks());
}

tester::lab_test!(
    sizes_X,
    rules = "paxos-shardkv:9,3,10",
    "Test: a large shard moves",
    sizes,
    reference()
);
tester::lab_test!(
    random_walk_X,
    rules = "paxos-shardkv:3,4,5,10",
    "Test: random moves and faults",
    random_walk,
    reference()
);
