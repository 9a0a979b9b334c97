//! Systematic fault injection: [`tester::faults::sweep`] repeats short workloads, fault by fault.

use labrt::time::Duration;
use tester::Context;
use tester::faults::sweep::Scene;
use tester::faults::{Class, Kind, Parties};

use super::stage::Stage;
use crate::{MakeRaft, Snapshots, ms, random};

/// How long a workload waits for an election before it continues without a leader.
const ELECTION: Duration = ms(2000);

/// How long a workload waits for the next heartbeat.
const HEARTBEAT: Duration = ms(150);

/// How long a workload waits for a server to catch up.
const CATCHING_UP: Duration = ms(600);

/// How long a workload waits for a leader to send its new entries.
const SENDING: Duration = ms(30);

/// Starts `N` servers. Returns them, with the leader first.
fn start<const N: usize>(
    ctx: &Context,
    make: MakeRaft,
    snapshots: Snapshots,
) -> (Stage, [usize; N]) {
    let stage = Stage::new(ctx, make, N, snapshots);
    let leader = stage.h.cluster().leader().unwrap_or_else(|| stage.h.check_one_leader());
    (stage, std::array::from_fn(|k| (leader + k) % N))
}

/// Offers a command to each server.
fn offer(stage: &Stage, scene: &Scene<'_>) {
    (0..stage.h.cluster().n()).for_each(|i| stage.offer(i, random));
    scene.run(SENDING);
}

/// Waits until one of these servers leads, and returns it.
#[track_caller]
fn elect(stage: &Stage, scene: &Scene<'_>, servers: &[usize]) -> Option<usize> {
    let leader = || servers.iter().copied().find(|&i| stage.leads(i));
    scene.wait_until("an election has a winner", ELECTION, || leader().is_some());
    leader()
}

/// Waits until server `i` has applied more than `index`, and returns whether it has.
#[track_caller]
fn apply(stage: &Stage, scene: &Scene<'_>, i: usize, index: u64) -> bool {
    scene.wait_until("a server has applied the new leader's entries", CATCHING_UP, || {
        stage.h.ledger().last_applied(i) > index
    })
}

/// Like [`elect`], but polls so often that the leader may not have sent a heartbeat yet.
fn elect_promptly(stage: &Stage, scene: &Scene<'_>, servers: &[usize]) -> Option<usize> {
    const LOOK: Duration = ms(4);
    (0..ELECTION.as_millis() / LOOK.as_millis()).find_map(|_| {
        scene.run(LOOK);
        servers.iter().copied().find(|&i| stage.leads(i))
    })
}

/// A leader is cut off with one entry that a follower has too, and gets two that it will lose.
/// In the end these two servers are the majority.
pub fn new_leader(ctx: &Context, make: MakeRaft) {
    let (stage, servers) = start(ctx, make, Snapshots::Off);
    stage.walk.sweep(300, |scene| change_leader(&stage, scene, servers));
    stage.heal();
}

/// Runs the workload of [`new_leader`] with snapshots, and injects only crashes.
pub fn crash_points(ctx: &Context, make: MakeRaft) {
    let (mut stage, servers) = start(ctx, make, Snapshots::Eager);
    for class in [Class::Losses, Class::Delays, Class::Repeats, Class::Doubles] {
        stage.walk = stage.walk.without(class);
    }
    stage.walk.sweep(100, |scene| change_leader(&stage, scene, servers));
    stage.heal();
}

fn change_leader(stage: &Stage, scene: &Scene<'_>, [old, near, far]: [usize; 3]) {
    let cluster = stage.h.cluster();
    cluster.partition(&[&[old, near], &[far]]);
    offer(stage, scene);
    cluster.partition(&[&[old], &[near, far]]);
    let new = elect(stage, scene, &[near, far]);
    let known = stage.h.ledger().last_applied(old);
    offer(stage, scene);
    offer(stage, scene);
    let has_committed = new.is_some_and(|new| apply(stage, scene, new, known));
    scene.move_on("a new leader has applied an entry", has_committed);
    // The old leader hears the new term, but nobody learns that its log is wrong.
    stage.faults.inject(Kind::OneWay.of(Parties::ALL).against(old), HEARTBEAT);
    cluster.connect_living();
    scene.run(HEARTBEAT);
    scene.move_on("the old leader has stepped down", !stage.leads(old));
    // If a late message of the old leader has damaged its follower's log, the third server would
    // repair that after winning an election.
    cluster.disconnect(far);
    elect(stage, scene, &[old, near]);
    offer(stage, scene);
    scene.run(HEARTBEAT);
    apply(stage, scene, old, known);
}

/// Two servers that cannot reach each other ask the old leader for its vote. The loser has voted
/// for nobody, and stands first in the next election. The winner of that is cut off at once.
pub fn rivals(ctx: &Context, make: MakeRaft) {
    let (stage, [voter, one, other]) = start(ctx, make, Snapshots::Off);
    let cluster = stage.h.cluster();
    stage.walk.sweep(200, |scene| {
        stage.faults.set([
            Kind::Partition.of(one).against(other),
            Kind::Deaf.of(Parties::ALL).against(voter),
        ]);
        let mut elected = elect_promptly(&stage, scene, &[one, other]);
        if elected.is_none() && stage.leads(voter) {
            // With pre-votes or leases, a server refuses to vote while it leads.
            cluster.restart(voter);
            elected = elect_promptly(&stage, scene, &[one, other]);
        }
        let winner = elected.unwrap_or(one);
        let loser = one + other - winner;
        stage.faults.set([]);
        scene.move_on("one of two rivals leads", elected.is_some());
        scene.run(HEARTBEAT);
        stage.faults.set([Kind::Partition.of(winner).against(loser)]);
        scene.run(2 * HEARTBEAT);
        cluster.disconnect(winner);
        let elected = elect_promptly(&stage, scene, &[voter, loser]);
        let next = elected.unwrap_or(loser);
        stage.faults.set([]);
        cluster.partition(&[&[next], &[winner, voter + loser - next]]);
        scene.move_on("the next leader is cut off", elected.is_some());
        cluster.connect_living();
        offer(&stage, scene);
        scene.run(HEARTBEAT);
    });
    stage.heal();
}

/// A leader and one follower lose three entries. Then this leader leads again, and is cut off
/// with another follower.
pub fn second_term(ctx: &Context, make: MakeRaft) {
    let (stage, [leader, first, second, c, d]) = start(ctx, make, Snapshots::Off);
    let cluster = stage.h.cluster();
    stage.walk.sweep(100, |scene| {
        cluster.partition(&[&[leader, first], &[second, c, d]]);
        let known = stage.h.ledger().last_applied(leader);
        (0..3).for_each(|_| stage.offer(leader, random));
        if let Some(other) = elect(&stage, scene, &[second, c, d]) {
            stage.offer(other, random);
        }
        cluster.connect_living();
        apply(&stage, scene, leader, known);
        // Only the old leader misses the heartbeats, so no other term runs ahead of its own.
        let others = !Parties::from(leader);
        stage.faults.set([Kind::Deaf.of(leader).against(others)]);
        if elect_promptly(&stage, scene, &[leader]).is_none() {
            // With pre-votes or leases, a server refuses to vote while it hears a leader.
            stage.faults.set([Kind::Deaf.of(Parties::ALL).against(others)]);
            elect(&stage, scene, &[leader]);
        }
        stage.faults.set([]);
        cluster.partition(&[&[leader, second], &[first, c, d]]);
        offer(&stage, scene);
    });
    stage.heal();
}

/// A follower takes a snapshot, misses the next one, gets it from the leader, and takes a third.
pub fn snapshots(ctx: &Context, make: MakeRaft) {
    let (stage, [leader, behind, third]) = start(ctx, make, Snapshots::On);
    let cluster = stage.h.cluster();
    stage.walk.sweep(150, |scene| {
        let fill_logs = || {
            (0..10).for_each(|_| _ = stage.h.submit_to_all(random));
            scene.run(HEARTBEAT);
        };
        fill_logs();
        cluster.disconnect(behind);
        fill_logs();
        let missed = stage.h.ledger().last_applied(leader);
        let has_entries = || stage.h.ledger().last_applied(behind) >= missed;
        let has_installed = || stage.h.ledger().has_installed(behind);
        cluster.connect(behind);
        offer(&stage, scene);
        scene.run(HEARTBEAT);
        scene.wait_until("a follower has caught up", CATCHING_UP, || {
            has_installed() || has_entries()
        });
        if has_entries() && !has_installed() {
            // A server may keep the entries of its snapshot in memory, until it restarts.
            cluster.disconnect(behind);
            fill_logs();
            cluster.restart(leader);
            cluster.restart(third);
            elect(&stage, scene, &[leader, third]);
            scene.wait_until("a follower has a snapshot", CATCHING_UP, has_installed);
        }
        scene.move_on("a follower has caught up by a snapshot", has_installed());
        fill_logs();
    });
    stage.heal();
}
