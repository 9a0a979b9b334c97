//! Tests with fixed sequences of faults. Each sequence is the worst case for one kind of bug, and
//! randomized fault tests seldom produce it.

use tester::faults::{Fault, Kind, Parties, one_of};
use tester::{Context, ensure, fail};

use super::stage::Stage;
use crate::{MakeRaft, Snapshots, ms, random};

/// How long the servers get to elect a leader and to replicate.
const ACT: labrt::time::Duration = ms(1500);

/// Delays requests and replies. The arguments are the maximum delays in ms.
fn slow_messages(requests: u64, replies: u64) -> [Fault; 2] {
    [Kind::SlowRequests.up_to(ms(requests)), Kind::SlowReplies.up_to(ms(replies))]
}

/// Delays and duplicates requests. The arguments are rates per 1000 requests.
fn old_requests(late: u64, repeated: u64) -> [Fault; 2] {
    [Kind::Late.per_mille(late), Kind::Repeated.per_mille(repeated)].map(|f| f.up_to(ms(2000)))
}

/// Makes all other servers crash after each of their replies.
fn all_crash_but(sturdy: [usize; 2]) -> Fault {
    Kind::CrashAfterReply.of(!Parties::from_iter(sturdy))
}

/// A leader keeps its leadership if nothing fails, whether it is idle or busy.
/// The test allows up to five new terms, because a Raft may need some time
/// until its first leader stays.
pub fn stable_leader(ctx: &Context, make: MakeRaft) {
    let stage = Stage::new(ctx, make, 5, Snapshots::Off);
    let leader = stage.h.check_one_leader();
    for (load, pause) in [("idle", ms(1000)), ("busy", ms(20))] {
        let before = stage.h.check_terms();
        let begin = ctx.elapsed();
        while ctx.elapsed() - begin < ms(10_000) {
            stage.run(pause);
            if load == "busy" {
                stage.h.submit_to_all(random);
            }
        }
        let changes = stage.h.state(leader).map_or(0, |(term, _)| term - before);
        if changes > 5 {
            fail!(
                TooCostly { found: changes },
                "{changes} new terms in 10 s without a failure ({load} cluster); the limit is 5"
            );
        }
    }
}

/// Commands arrive continuously. A server that waits for a pause, to send or apply them in a batch,
/// makes no progress.
pub fn steady_load(ctx: &Context, make: MakeRaft) {
    let stage = Stage::new(ctx, make, 3, Snapshots::Off);
    let end = ctx.elapsed() + ms(300);
    let mut index = 1;
    while ctx.elapsed() < end {
        let deadline = ctx.elapsed() + ms(2000);
        while stage.h.n_committed(index).0 < 3 {
            ensure!(
                ctx.elapsed() < deadline,
                NoProgress { index, waiting: "a command under steady load" },
                "command {index} is not applied by all after 2 s, while `start` gets a new one \
                 every 2 ms"
            );
            stage.h.submit_to_all(random);
            stage.run(ms(2));
        }
        index += 1;
    }
}

/// A replaced leader can call its peers again, but they cannot call it. So only their replies tell
/// it of the later term. If it went on leading, the clients of its service would wait forever.
pub fn deaf_leader(ctx: &Context, make: MakeRaft) {
    let stage = Stage::new(ctx, make, 3, Snapshots::Off);
    let old = stage.h.check_one_leader();
    stage.h.cluster().disconnect(old);
    stage.h.one(random(), 2, true);
    stage.faults.set([Kind::Deaf.of(old)]);
    stage.h.cluster().connect(old);
    stage.run(ms(5000));
    // It lacks a committed entry, so it cannot have won another election.
    if let Some((term, true)) = stage.h.state(old) {
        fail!(
            Violation { servers: [old], term, compared: "role", checks_timing: true },
            "S{old} still leads term {term} after 5 s, although it can call its peers, which are in \
             a later term"
        );
    }
    stage.heal();
}

/// A server without peers is a majority alone. It gets no reply that could make it the
/// leader or commit an entry, so it must do both without a reply.
pub fn one_server(ctx: &Context, make: MakeRaft) {
    let stage = Stage::new(ctx, make, 1, Snapshots::On);
    for _ in 0..5 {
        for _ in 0..labrt::rng().between(1, 15) {
            stage.h.one(random(), 1, true);
        }
        stage.h.revive(&[0]);
    }
    stage.heal();
}

/// A cluster of 2, 4 or 6 servers is split into halves. A half is not a majority,
/// so the leader must not commit a new command.
pub fn halves(ctx: &Context, make: MakeRaft) {
    let half = ctx.cases().each_of(&[1, 2, 3]);
    let stage = Stage::new(ctx, make, 2 * half, Snapshots::Off);
    let leader = stage.h.check_one_leader();
    let mut servers = Vec::from_iter(0..2 * half);
    labrt::rng().shuffle(&mut servers);
    stage.h.cluster().partition(&[&servers[..half], &servers[half..]]);
    if let Some((index, _)) = stage.h.submit(leader, &random()) {
        stage.run(ACT);
        stage.h.check_no_agreement(index);
    }
    stage.heal();
}

/// Runs one election after another. In some elections, two servers compete, and
/// every other server restarts after each vote. Some votes arrive only in the
/// next election. A server that votes twice in a term, or counts an old vote,
/// gives a term two leaders.
pub fn elections(ctx: &Context, make: MakeRaft) {
    let mut rng = labrt::rng();
    let servers = if rng.chance(3, 4) { 3 } else { rng.between(2, 5) as usize };
    let stage = Stage::new(ctx, make, servers, Snapshots::Off);
    for round in stage.walk.rounds(30) {
        let reply_delay = if rng.chance(1, 2) { 1500 } else { 0 };
        let slow = slow_messages(rng.between(100, 1500), reply_delay);
        let fragile = rng.chance(1, 3).then(|| all_crash_but([0, 1]));
        let crashes = fragile.into_iter().chain([Kind::CrashAfterReply.per_mille(400)]);
        stage.faults.set(crashes.chain(slow));
        if round % 2 == 0 {
            // Restart all servers. Their election timers then start together, so
            // several servers become candidates.
            stage.h.revive(&Vec::from_iter(0..servers));
        }
        stage.h.submit_to_all(random);
        stage.run(ACT);
        stage.faults.set(slow);
        stage.run(ACT);
    }
    stage.heal();
}

/// Two candidates of one term ask the previous leader for its vote. The
/// previous leader restarts after each reply. It already knows their term, so
/// only its vote changes. If it does not save the vote, the restart deletes the
/// vote, and the previous leader may vote for both candidates. In other rounds it does
/// not restart, but its threads stall, so that it handles both requests at the same time.
pub fn second_votes(ctx: &Context, make: MakeRaft) {
    let stage = Stage::new(ctx, make, 3, Snapshots::Off);
    let cluster = stage.h.cluster();
    for _ in stage.walk.rounds(30) {
        let leader = stage.h.check_one_leader();
        let rivals = [(leader + 1) % 3, (leader + 2) % 3];
        let term = |i| stage.h.state(i).map(|(term, _)| term);
        let (slow, fault) = one_of(&[
            (Kind::SlowRequests.up_to(ms(1000)), all_crash_but(rivals)),
            (Kind::Bursts.up_to(ms(300)), Kind::Stall.of(leader).up_to(ms(20))),
        ]);
        stage.faults.set([slow]);
        cluster.partition(&[&[0], &[1], &[2]]);
        for _ in 0..200 {
            stage.run(ms(10));
            if term(rivals[0]) == term(rivals[1]) && term(rivals[0]) > term(leader) {
                break;
            }
        }
        // The candidates' requests have not arrived yet.
        stage.faults.set([slow, fault]);
        cluster.connect_living();
        stage.run(ms(800));
        stage.heal();
    }
}

/// A leader and one follower accept commands that never reach the other three
/// servers. After the partition, the leader and its follower lose these
/// commands. Some replies are so late that they arrive when the leader leads
/// again, in a later term. Some threads stay frozen until then.
pub fn deposed_leaders(ctx: &Context, make: MakeRaft, snapshots: Snapshots) {
    let stage = Stage::new(ctx, make, 5, snapshots);
    let cluster = stage.h.cluster();
    let mut leader = stage.h.check_one_leader();
    for _ in stage.walk.rounds(40) {
        let mut rng = labrt::rng();
        if !(rng.chance(2, 3) && stage.elect(leader)) {
            leader = stage.walk.victim();
        }
        let mut others: Vec<usize> = (0..5).filter(|&i| i != leader).collect();
        rng.shuffle(&mut others);
        let (follower, majority) = (others[0], &others[1..]);
        cluster.partition(&[&[leader, follower], majority]);
        let mut weather = Vec::from(old_requests(rng.below(200), rng.below(200)));
        weather.extend(rng.chance(2, 3).then(|| Kind::SlowDisk.up_to(ms(30))));
        stage.faults.set(weather);
        if let Some(slow) = one_of(&[None, Some(Kind::SlowReplies), Some(Kind::Freeze)]) {
            stage
                .faults
                .inject(slow.of(Parties::from_iter([leader, follower])).up_to(ms(4000)), ms(50));
        }
        // If the leader gets no commands, its log still matches the other logs
        // when it reconnects.
        let commands = if rng.chance(1, 2) { rng.below(12) } else { 0 };
        for _ in 0..commands {
            stage.h.submit(leader, &random());
        }
        stage.run(ms(rng.between(450, 1250)));
        stage.h.submit_to_all(random);
        stage.run(ms(rng.below(20)));
        cluster.connect_living();
        let gap = if rng.chance(1, 2) { 5 } else { 20 };
        for _ in 0..rng.below(500 / gap) {
            stage.h.submit_to_all(random);
            stage.run(ms(rng.below(gap)));
        }
    }
    stage.heal();
}

/// A follower accepts entries that a later leader removes. Its replies arrive when the old leader
/// leads again, with only one other server on its side. So this leader must commit nothing.
pub fn old_replies(ctx: &Context, make: MakeRaft) {
    let stage = Stage::new(ctx, make, 5, Snapshots::Off);
    let cluster = stage.h.cluster();
    for _ in stage.walk.rounds(4) {
        let leader = stage.h.check_one_leader();
        let [follower, b, c, d] = [1, 2, 3, 4].map(|k| (leader + k) % 5);
        cluster.partition(&[&[leader, follower], &[b, c, d]]);
        let slow = one_of(&[Kind::SlowReplies.of(follower), Kind::Freeze.of(leader)]);
        (0..6).for_each(|_| _ = stage.h.submit(leader, &random()));
        stage.faults.inject(slow.up_to(ms(7000)), ms(150));
        (0..6).for_each(|_| _ = stage.h.submit(leader, &random()));
        stage.run(ms(1000));
        stage.h.submit_to_all(random);
        cluster.connect_living();
        stage.run(ms(300));
        // Only the old leader can ask for votes.
        stage.faults.set([Kind::Deaf.of(Parties::ALL).against(!Parties::from(leader))]);
        (0..40).take_while(|_| !stage.leads(leader)).for_each(|_| stage.run(ms(100)));
        stage.faults.set([]);
        cluster.partition(&[&[leader, b], &[follower, c, d]]);
        for _ in 0..4 {
            stage.run(ms(1500));
            stage.h.submit_to_all(random);
        }
        stage.heal();
    }
}

/// The leader fails. Of the other two servers, only one can win an election,
/// because the log of the other one is out of date. The requests of the outdated
/// server arrive again and again. A server that restarts its election timer for
/// such a request never starts an election.
///
/// The outdated server is a deposed leader or a follower in turn. So the requests
/// come from the leader of an old term, and from a candidate of an old or the
/// current term.
pub fn useless_requests(ctx: &Context, make: MakeRaft) {
    let stage = Stage::new(ctx, make, 3, Snapshots::Off);
    let cluster = stage.h.cluster();
    for round in stage.walk.rounds(4) {
        let old_leader = stage.h.check_one_leader();
        let outdated = if round % 2 == 0 { old_leader } else { (old_leader + 1) % 3 };
        cluster.disconnect(outdated);
        // A follower gets far ahead of the others' terms, and asks for votes in them.
        stage.run(2 * ACT);
        stage.h.one(random(), 2, true);
        let leader = stage.h.check_one_leader();
        let winner = 3 - outdated - leader;
        stage.faults.set([Kind::Echo.of(winner).against(outdated)]);
        cluster.disconnect(leader);
        stage.run(ACT);
        cluster.connect(outdated);
        // Many Rafts restart the timer when they enter a new term. Their winner may lose
        // the race for the next election several times, but not forever.
        for _ in (0..25).take_while(|_| !stage.leads(winner)) {
            stage.run(ms(1000));
        }
        stage.h.check_one_leader();
        stage.h.one(random(), 2, true);
        stage.heal();
    }
}

/// A leader must keep calling a silent follower, and candidates must keep starting elections.
pub fn outage(ctx: &Context, make: MakeRaft) {
    let stage = Stage::new(ctx, make, 3, Snapshots::Off);
    let cluster = stage.h.cluster();
    cluster.crash((stage.h.check_one_leader() + 1) % 3);
    stage.h.one(random(), 2, true);
    tester::unstable::wait_out_outage(ctx);
    stage.heal();

    cluster.crash(stage.h.check_one_leader());
    stage.faults.set([Kind::Outage.of(Parties::ALL)]);
    tester::unstable::wait_out_outage(ctx);
    stage.faults.calm();
    stage.h.one(random(), 2, true);
}
