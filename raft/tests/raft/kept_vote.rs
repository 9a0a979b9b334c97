//! Tests that a server keeps its vote: after each kind of message from the winner of the election,
//! and when its own election begins.

use tester::scenario::{DeliveryDecision, Lab, Limit, Messages, ScriptWriter, test_cases};
use tester::{Context, ms};

use crate::harness::play::Play;

/// The most points at which a server stalls before its first request.
const MAX_STALLS: usize = 30;

#[derive(Clone, Copy)]
enum Case {
    AfterMessage {
        message: Message,
        restarts: bool,
    },
    /// The rival's request arrives while a thread stalls at the point with this number.
    DuringTimeout(usize),
}

/// What S2 gets from S0 between the two requests for its vote.
#[derive(Clone, Copy, PartialEq)]
enum Message {
    Heartbeat,
    /// S2 lacks the previous entry.
    RejectedHeartbeat,
    /// S0 has sent it when it led an earlier term.
    OldHeartbeat,
    Entries,
    Snapshot,
    /// S2 does not need the second copy.
    RepeatedSnapshot,
}

#[test]
fn kept_vote_X() {
    use Message::*;
    let mut cases = Vec::new();
    for restarts in [false, true] {
        for message in
            [Heartbeat, RejectedHeartbeat, OldHeartbeat, Entries, Snapshot, RepeatedSnapshot]
        {
            cases.push(Case::AfterMessage { message, restarts });
        }
    }
    cases.extend((0..MAX_STALLS).map(Case::DuringTimeout));
    test_cases("Test: a server keeps its vote", cases, |ctx, case| match case {
        Case::AfterMessage { message, restarts } => after_message(ctx, message, restarts),
        Case::DuringTimeout(point) => during_timeout(ctx, point),
    });
}

/// S0 wins with the vote of S2. The request of its rival S1, from the same term, reaches S2 only
/// after the message. S1 has the same log as S0, so only the first vote keeps S2 from granting it.
fn after_message(ctx: &Context, message: Message, restarts: bool) {
    use Message::*;
    ctx.checks_rules("raft-2a:2 raft-2c:2");
    let has_snapshot = matches!(message, Snapshot | RepeatedSnapshot);
    let mut script = ScriptWriter::<Play>::start(ctx, 3);
    script.play("elect S0 by S1 S2");
    script.play("start S0 a b");
    script.play(if message == Heartbeat { "replicate S0 to S1 S2" } else { "replicate S0 to S1" });
    if has_snapshot {
        script.play("snapshot S0");
        // A leader may keep covered entries. This adds commands until S2 needs the snapshot.
        script.play("offer S0 to S2 with S1");
        script.play("drop all");
    }
    if message == OldHeartbeat {
        script.play("heartbeat S0 to S2 with S1");
        script.play("copy S0 to S2");
        script.play("hold copies");
    }
    script.play("restart S0");
    script.play("timeout S1");
    script.play("hold S1 to S2");
    script.play("elect S0 by S2");
    if script.read(|play| play.seen_state(0).0 != play.seen_state(1).0) {
        return ctx.cases().cut_case_short("S0 has won a later term than its rival's");
    }

    match message {
        Heartbeat | RejectedHeartbeat => script.play("replicate S0 to S2 once"),
        OldHeartbeat => script.play("release copies"),
        Entries => script.play("replicate S0 to S2"),
        Snapshot | RepeatedSnapshot => {
            script.play("offer S0 to S2");
            if message == RepeatedSnapshot {
                script.play("copy S0 to S2");
            }
            script.play("deliver S0 to S2");
        }
    }
    if restarts {
        script.play("restart S2");
    }
    script.play("release S1 to S2");
    script.play("deliver S2 to S1");
    // A candidate may poll its votes.
    script.play("tick S1 200ms");
    script.play("expect S1 not leader");
}

/// The request of S1 reaches S0 between the timeout of S0 and the start of its election. If S0
/// grants it, and still becomes a candidate in this term, it wins too, with the vote of S2.
fn during_timeout(ctx: &Context, point: usize) {
    ctx.checks_rules("raft-2a:2,10");
    let play = Play::servers(ctx, 3);
    let stage = play.stage();
    play.timeout(1);
    stage.hold(Messages::Link(1, 0));
    stage.drop(Messages::All);

    if !stage.tick_until_stall(0, point) {
        ctx.cases().omit_later_cases();
    } else if point + 1 == MAX_STALLS {
        ctx.warn(&format!("the cases stall a server only at its first {MAX_STALLS} points"));
    }
    stage.release(Messages::All);
    // Some Rafts handle a request only at their next tick.
    stage.tick_for(0, ms(30));
    labrt::stall::release();

    let decide = |it: &tester::scenario::Message| match (it.caller(), it.callee()) {
        (Some(0), Some(2)) => DeliveryDecision::Arrives,
        (Some(1), Some(0)) if it.is_reply() => DeliveryDecision::Arrives,
        _ => DeliveryDecision::Lost,
    };
    // A candidate may poll its votes.
    stage.exchange(&[0, 1, 2], Limit::Time(ms(200)), &decide, &|| false);
    // The harness fails the test if both lead the same term.
    play.state(1);
    play.state(0);
}
