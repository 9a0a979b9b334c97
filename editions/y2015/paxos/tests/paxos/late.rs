//! Tests of requests that arrive after their Paxos instance is decided or forgotten.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};

use labrt::time::Duration;
use paxos::Fate;
use tester::faults::sweep::Scene;
use tester::faults::{Class, Crashes, Faults, LateRequests, Walk};
use tester::{Context, ms};

use crate::harness::{Group, reference};
use crate::services::Services;

/// How long a test waits for a proposer before it continues without it.
const PATIENCE: Duration = ms(3000);

/// How long a proposer gets to announce a decision.
const ANNOUNCING: Duration = ms(200);

/// Allows only the faults that deliver a request late.
fn late_requests(ctx: &Context, group: &Group) -> Walk<'static> {
    ctx.report().asks_more(LateRequests::RULE);
    let walk = Walk::new(ctx).over(Arc::clone(group.cluster()), Crashes::Never);
    walk.without(Class::Losses).without(Class::Delays).without(Class::Doubles)
}

/// Lets peer `i` propose, and returns whether it learns the decision.
fn decide(services: &mut Services, scene: &Scene<'_>, i: usize, seq: u64) -> bool {
    services.start(i, seq);
    let is_decided = scene.wait_until("the proposer knows the decision", PATIENCE, || {
        services.group.peer(i).status(seq) != Fate::Pending
    });
    scene.run(ANNOUNCING);
    services.check();
    is_decided
}

/// Loses the requests between peers for which `arrives(to, earlier)` is false, where `earlier`
/// counts the proposer's requests to that peer, and all requests of other peers. Returns the counts.
fn admit(
    faults: &Faults,
    proposer: usize,
    arrives: impl Fn(usize, usize) -> bool + Send + Sync + 'static,
) -> Arc<[AtomicUsize; 5]> {
    let counts = Arc::<[AtomicUsize; 5]>::default();
    let sent = Arc::clone(&counts);
    faults.lose_requests(move |request| match request.from.zip(request.to) {
        Some((from, to)) if from != to => {
            from != proposer || !arrives(to, sent[to].fetch_add(1, Relaxed))
        }
        _ => false,
    });
    counts
}

/// A peer accepts a proposal that gets no majority. It misses both phases of the next proposal, so
/// its promise stays low, but it learns the decision. Then the old Accept arrives again.
#[test]
fn sweep_decided_X() {
    tester::test("Test: late requests for a decided instance", |ctx| {
        ctx.checks_rules("paxos:1,8,7,11,12");
        const LEARNER: usize = 1;
        const VOTER: usize = 2;
        let faults = Faults::new(ctx);
        let mut services = Services::new(Group::new(ctx, reference(), 5));
        late_requests(ctx, &services.group).sweep(0, |scene| {
            // Designs differ in whose number is higher, and in the requests before a decision.
            for (old, new, missed) in [(0, 4, 2), (4, 0, 2), (0, 4, 3), (4, 0, 3), (0, 4, 1)] {
                let seq = services.end();
                let sent = admit(&faults, old, |to, earlier| {
                    matches!((to, earlier), (LEARNER, 0 | 1) | (VOTER, 0))
                });
                services.start(old, seq);
                scene.wait_until("the proposer has called a peer twice", PATIENCE, || {
                    sent[LEARNER].load(Relaxed) >= 2
                });
                admit(&faults, new, move |to, earlier| {
                    to != old && (to != LEARNER || earlier >= missed)
                });
                let is_decided = decide(&mut services, scene, new, seq);
                scene.move_on(&format!("instance {seq} is decided"), is_decided);
                services.check();
                faults.lose_requests(|_| false);
                decide(&mut services, scene, old, seq);
            }
        });
        services.finish();
    });
}

/// A peer misses a decision, and proposes a value when its only acceptor has forgotten the instance.
/// The proposer need not learn anything, but it must not report a second decision.
#[test]
fn sweep_forgotten_X() {
    tester::test("Test: late requests for a forgotten instance", |ctx| {
        ctx.checks_rules("paxos:1,8,6,12");
        Faults::new(ctx);
        let mut services = Services::new(Group::new(ctx, reference(), 3));
        let mut all = [0, 1, 2];
        labrt::rng().shuffle(&mut all);
        let [behind, acceptor, other] = all;
        late_requests(ctx, &services.group).sweep(0, |scene| {
            // Only the acceptor hears from both other peers, so only it knows that all are done.
            for (seq, proposer) in [(0, other), (1, other), (1, behind), (2, behind), (3, other)] {
                services.group.partition(&[&[proposer, acceptor], &[behind + other - proposer]]);
                if seq == 2 {
                    services.all_done(1);
                }
                decide(&mut services, scene, proposer, seq);
            }
            let is_decided = decide(&mut services, scene, acceptor, 4);
            scene
                .move_on("all peers are done with instance 0, and have proposed again", is_decided);
            services.check();
            services.group.partition(&[&[behind, acceptor], &[other]]);
            services.start(behind, 0);
            scene.run(ms(1000));
            services.check();
        });
        services.check();
    });
}
