//! Systematic fault injection ([`tester::faults::sweep`]) while Paxos proposers compete.

use std::sync::Arc;

use labrt::time::Duration;
use paxos::Fate;
use tester::faults::sweep::Scene;
use tester::faults::{Crashes, Faults, Kind, Walk};
use tester::ms;

use crate::harness::{Group, reference};
use crate::services::Services;

/// How long the workload waits for a decision before it continues without it.
const PATIENCE: Duration = ms(500);

/// Proposes concurrently at those of `peers` that are alive, and waits for the decision. Returns
/// whether all of `peers` are alive and know it.
fn propose(services: &mut Services, scene: &Scene<'_>, peers: &[usize], seq: u64) -> bool {
    let living = |services: &Services| services.living().into_iter().filter(|i| peers.contains(i));
    living(services).for_each(|i| services.start(i, seq));
    let is_decided = scene.wait_until("the proposers know the decision", PATIENCE, || {
        living(services).all(|i| services.group.peer(i).status(seq) != Fate::Pending)
    });
    services.check();
    is_decided && living(services).count() == peers.len()
}

/// Two proposers cannot reach each other, so the third peer decides between them: first in turn,
/// then at once. Then all peers compete, and forget these instances.
#[test]
fn sweep_proposers_X() {
    tester::test("Test: systematic faults, competing proposers", |ctx| {
        ctx.checks_rules("paxos:1,4,5,6,7,8,11,12");
        let faults = Faults::new(ctx);
        let mut services = Services::new(Group::new(ctx, reference(), 3));
        let mut all = [0, 1, 2];
        labrt::rng().shuffle(&mut all);
        let [left, right, _] = all;
        let walk = Walk::new(ctx).over(Arc::clone(services.group.cluster()), Crashes::Minority);
        walk.sweep(250, |scene| {
            faults.set([Kind::Partition.of(left).against(right)]);
            let left_knows = propose(&mut services, scene, &[left], 0);
            let right_knows = propose(&mut services, scene, &[right], 0);
            scene.move_on("two peers have decided in turn", left_knows && right_knows);
            let both_know = propose(&mut services, scene, &[left, right], 1);
            faults.set([]);
            scene.move_on("two competing peers have decided", both_know);
            services.living().into_iter().for_each(|i| services.done(i, true));
            propose(&mut services, scene, &all, 2);
        });
        services.finish();
        if services.living().len() == all.len() {
            services.forget();
        }
    });
}
