//! Tests in which one shard master server receives no requests from its peers.

use std::sync::Arc;

use paxos_shardmaster::Clerk;
use tester::ensure;

use crate::harness::{
    SERVERS, check, clerk_of, clerk_per_server, join, leave, masters, query, reference,
};

/// The number of clients.
const CLIENTS: u64 = 20;

/// Many clients change the groups. The first one that is done makes a server
/// deaf.
///
/// The network is reliable despite the name of the test, because the shard master
/// need not recognise repeated requests.
#[test]
fn unreliable_4A() {
    tester::test("Test: Concurrent leave/join, failure", |ctx| {
        let masters = masters(ctx, reference());
        let servers = clerk_per_server(&masters);
        let run = |gid: u64| {
            let clerk = Arc::clone(&servers[labrt::rng().between(1, 2) as usize]);
            let (network, deaf) = (masters.network().clone(), masters.names()[0].clone());
            let test = ctx.clone();
            ctx.spawn(format!("client {gid}"), move || {
                join(&clerk, gid + 1000, ["a", "b", "c"]);
                join(&clerk, gid, ["a", "b", "c"]);
                test.progress().note_progress();
                leave(&clerk, gid + 1000);
                network.set_deaf(deaf, true);
            })
        };
        let threads: Vec<_> = (1..=CLIENTS).map(run).collect();
        threads.into_iter().for_each(|thread| thread.join());
        check(&clerk_of(&masters, 0..SERVERS), 1..=CLIENTS);
    });
}

/// The other servers cannot call server 0, but a client can. A query to this
/// server must return the newest configuration.
#[test]
fn fresh_query_4A() {
    tester::test("Test: Query() returns latest configuration", |ctx| {
        let masters = masters(ctx, reference());
        let network = masters.network();
        network.rename_server(masters.names()[0].clone(), "private");
        let end = network.make_end("end to private");
        network.connect("end to private", "private");
        network.enable("end to private", true);

        join(&clerk_of(&masters, [1]), 1001, ["a", "b", "c"]);
        let config = query(&Clerk::new(vec![end]), None);
        ensure!(
            config.groups.contains_key(&1001),
            WrongResult { index: config.num, found: config },
            "query(None) at S0 returned configuration {}, which misses the join of group 1001 \
             (rule 5)",
            config.num
        );
        // The cluster knows only the old name, so it cannot remove the server.
        network.delete_server("private");
    });
}
