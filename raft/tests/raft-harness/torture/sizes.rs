//! Empty and large commands, large snapshots, long backlogs, and the size of the logs.

use labrt::time::Duration;
use tester::faults::{Kind, one_of};
use tester::{Amount, Context, ensure, randstring, wait_for};

use super::stage::Stage;
use crate::{MakeRaft, Proposal, Snapshots, check_log_size, ms, random};

/// How long a server may take to catch up. A leader may send few entries per heartbeat.
const CATCH_UP: Duration = Duration::from_secs(60);

/// A server misses thousands of entries. In some runs it has entries that it must drop.
pub fn backlog(ctx: &Context, make: MakeRaft) {
    catch_up(ctx, make, Snapshots::Off, |stage| {
        for _ in 0..Amount::Operations.up_to(50) {
            let leader = wait_for("a leader", CATCH_UP, || stage.h.cluster().leader());
            (0..44).for_each(|_| _ = stage.h.submit(leader, &random()));
            stage.h.one(random(), 2, true);
        }
        ctx.cover("a server is thousands of entries behind", true);
    });
}

/// The logs of S0 and S1 conflict in many terms, and half of S0's replies get lost. A leader that
/// restarts its search after each loss never finds the match. In `figure_8_unreliable_2C`, that
/// mistake is only a rare failure.
pub fn lossy_backtracking(ctx: &Context, make: MakeRaft) {
    const TERMS: usize = 20;
    // A search needs about two calls per term. The rest is for heartbeats during its pauses.
    const MOST_CALLS: u64 = 150 * TERMS as u64;
    const COMMAND: &str = "not for S2";
    const MAX_SAVE_PAUSES: usize = 6;
    let stage = Stage::new(ctx, make, 3, Snapshots::Off);
    let h = &stage.h;
    h.cluster().crash(2);
    h.one(COMMAND.to_owned(), 2, true);
    // S2 gets no entries. So it cannot win an election, and votes for S0 and S1 in turn.
    stage.faults.lose_requests(|request| contains(request.bytes, COMMAND));
    for turn in 0..2 * TERMS {
        ctx.set_limit(ctx.elapsed() + 3 * CATCH_UP);
        h.cluster().crash(1 - turn % 2);
        h.revive(&[turn % 2, 2]);
        let leader = wait_for("a leader", CATCH_UP, || h.cluster().leader());
        let command = format!("{COMMAND}: {turn}");
        h.submit(leader, &command.clone().into());
        // A leader may save the entry only with its next heartbeat.
        for _ in 0..MAX_SAVE_PAUSES {
            stage.run(ms(50));
            if contains(&h.cluster().raft_state_of(leader), &command) {
                break;
            }
        }
    }
    stage.faults.lose_requests(|_| false);
    let last = h.one(random(), 2, true);

    // All requests arrive, so S0 has no reason to start an election.
    stage.faults.set([Kind::LostReplies.of(0).per_mille(500).up_to(ms(10))]);
    let before = h.state(1);
    h.revive(&[0]);
    // The leader may pause after a lost call, so the test counts calls and sets no deadline.
    let mut calls = 0;
    while h.n_committed(last).0 < 3 {
        // A new leader rightly starts a new search.
        if h.state(1) != before {
            ctx.print("  backtracking was checked only until the next election");
            break;
        }
        let hint = "after a lost reply, the leader must go on backtracking where it was";
        ensure!(
            calls < MOST_CALLS,
            NoProgress { waiting: "S0 to apply all commands", hint },
            "S0 is still behind after {calls} calls, although only {TERMS} terms conflict\n\
             the test drops each of its replies with a chance of 50 %; the limit is {MOST_CALLS} calls"
        );
        stage.run(ms(100));
        if h.cluster().rpc_count(0) > calls {
            calls = h.cluster().rpc_count(0);
            ctx.set_limit(ctx.elapsed() + 2 * CATCH_UP);
        }
    }
    ctx.cover("one leader backtracks through many terms", h.state(1) == before);
    stage.heal();
}

fn contains(bytes: &[u8], text: &str) -> bool {
    bytes.windows(text.len()).any(|part| part == text.as_bytes())
}

/// A server misses empty and large commands. It gets them as entries, or in a snapshot of more
/// than a megabyte.
pub fn sizes(ctx: &Context, make: MakeRaft) {
    let snapshots = ctx.cases().each_of(&[Snapshots::Off, Snapshots::On]);
    catch_up(ctx, make, snapshots, |stage| {
        stage.h.allow_empty_commands();
        for size in [0, 0, 300, 70_000, 0, 1_100_000, 0] {
            let text = randstring(20).repeat(size / 20);
            stage.h.one(if size == 0 { Proposal::Empty } else { text.into() }, 2, true);
        }
        (0..6).for_each(|_| _ = stage.h.one(random(), 2, true));
        ctx.cover("a server needs a snapshot of a megabyte", snapshots == Snapshots::On);
    });
}

/// A server misses many snapshots. The others must not keep the entries for it.
pub fn short_logs(ctx: &Context, make: MakeRaft) {
    let stage = Stage::new(ctx, make, 3, Snapshots::On);
    let away = stage.walk.victim();
    stage.h.cluster().disconnect(away);
    for _ in 0..Amount::Operations.up_to(150) {
        stage.h.one(random(), 2, true);
        check_log_size(&stage.h);
    }
    stage.heal();
}

/// One of three servers is away while `fill` submits commands. Then it returns, on a network that
/// loses messages at first. At the end all servers restart, and must still have the same commands.
fn catch_up(ctx: &Context, make: MakeRaft, snapshots: Snapshots, fill: impl FnOnce(&Stage)) {
    let stage = Stage::new(ctx, make, 3, snapshots);
    let (h, away) = (&stage.h, one_of(&[stage.h.check_one_leader(), 0]));
    h.cluster().disconnect(away);
    let lost = Amount::Operations.up_to(labrt::rng().below(200) as usize);
    (0..lost).for_each(|_| _ = h.submit(away, &random()));
    h.one(random(), 2, true);
    fill(&stage);
    let last = h.one(random(), 2, true);
    stage.faults.set([Kind::LostRequests.per_mille(one_of(&[0, 300]))]);
    h.cluster().connect(away);
    stage.run(ms(500));
    stage.walk.heal();
    wait_for("the server that was away to apply all commands", CATCH_UP, || {
        // After an election, only a new command commits the older ones.
        h.submit_to_all(random);
        stage.run(ms(200));
        (h.n_committed(last).0 == 3).then_some(())
    });
    h.restart_all();
    let last = h.one(random(), 3, true);
    (1..=last).for_each(|index| _ = h.n_committed(index));
}
