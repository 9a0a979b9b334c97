//! Systematic fault injection ([`tester::faults::sweep`]) during concurrent joins.

use std::sync::Arc;

use labrt::time::Duration;
use tester::faults::{Crashes, Faults, Parties, Walk};
use tester::{Helper, ensure_eq, ms};

use crate::harness::{check, check_agreement, clerk_of, join, masters, query, reference};

/// How long the workload waits for its clients before it continues without them.
const PATIENCE: Duration = ms(1000);

/// Two servers compete for instances, while the third is cut off. Then a client asks the third
/// for the newest configuration, with or without its number.
#[test]
fn sweep_proposers_X() {
    tester::test("Test: systematic faults, competing proposers", |ctx| {
        ctx.checks_rules("paxos-shardmaster:5,4,2,8,10");
        Faults::new(ctx);
        let masters = masters(ctx, reference());
        let mut all = [0, 1, 2];
        labrt::rng().shuffle(&mut all);
        let clerks = all.map(|i| clerk_of(&masters, [i]));
        // The shard master need not recognise repeated requests, so the clients' calls must not
        // fail.
        let walk = Walk::new(ctx).over(&masters, Crashes::Never).sparing(Parties::CLIENTS);
        let (writers, reader) = walk.sweep(100, |scene| {
            masters.disconnect(all[0]);
            let writers = [1, 2].map(|gid| {
                let clerk = Arc::clone(&clerks[gid as usize]);
                ctx.spawn(format!("client {gid}"), move || join(&clerk, gid, ["a", "b", "c"]))
            });
            let have_joined = scene.wait_until("two groups have joined", PATIENCE, || {
                writers.iter().all(Helper::is_finished)
            });
            let clerk = Arc::clone(&clerks[0]);
            let reader = ctx.spawn("client 0", move || {
                if have_joined && labrt::rng().chance(1, 2) {
                    check(&clerk, [1, 2]);
                } else if have_joined {
                    ensure_eq!(
                        query(&clerk, Some(2)).num,
                        2,
                        WrongResult,
                        "the configuration that query(Some(2)) returns after two joins"
                    );
                }
            });
            scene.run(ms(30));
            masters.connect(all[0]);
            scene.move_on("a server that has missed two joins is back", have_joined);
            scene.wait_until("this server has replied", PATIENCE, || reader.is_finished());
            (writers, reader)
        });
        writers.into_iter().chain([reader]).for_each(Helper::join);
        let newest = clerks.map(|clerk| check(&clerk, [1, 2]));
        check_agreement(&newest);
    });
}
