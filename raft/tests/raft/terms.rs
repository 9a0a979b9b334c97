//! Tests how a server handles a reply to each of Raft's three RPCs, for every ordering of three
//! terms: the request's term, the reply's term, and the sender's current term.

use std::cmp::Ordering;

use tester::scenario::{DeliveryDecision, Lab, Limit, Messages, test_cases};
use tester::{Context, ms};

use crate::harness::play::Play;

const SENDER: usize = 0;
const RECEIVER: usize = 1;

/// The server that begins the later terms.
const THIRD: usize = 2;

/// How many steps the reply's term and the sender's current term are ahead of the request's.
const ORDERS: [(u64, u64); 6] = [(0, 0), (1, 0), (0, 1), (1, 1), (1, 2), (2, 1)];

/// The sender's role in a later term. Code often checks the role before it looks at a reply.
#[derive(Clone, Copy)]
enum LaterRole {
    Follower,
    Candidate,
    Leader,
}

/// A row of [`ORDERS`], with a role.
type Case = (u64, u64, LaterRole);

fn cases() -> Vec<Case> {
    let mut cases = Vec::new();
    for (reply, present) in ORDERS {
        cases.push((reply, present, LaterRole::Follower));
        // In the term of its request, the sender keeps its role.
        if present > 0 {
            cases.push((reply, present, LaterRole::Candidate));
            cases.push((reply, present, LaterRole::Leader));
        }
    }
    cases
}

#[test]
fn vote_terms_X() {
    test_cases("Test: each order of terms in a reply to RequestVote", cases(), |ctx, case| {
        ctx.checks_rules("raft-2a:1,4,6 raft-2c:1,2");
        let play = Play::servers(ctx, 3);
        play.timeout(SENDER);
        check_reply(ctx, &play, "RequestVote", case);
    });
}

#[test]
fn append_terms_X() {
    test_cases("Test: each order of terms in a reply to AppendEntries", cases(), |ctx, case| {
        ctx.checks_rules("raft-2a:1,4,6 raft-2c:1,2");
        let play = receiver_lacks_a_command(ctx);
        play.send(SENDER, "example", &[RECEIVER]);
        check_reply(ctx, &play, "AppendEntries", case);
    });
}

#[test]
fn snapshot_terms_X() {
    test_cases("Test: each order of terms in a reply to InstallSnapshot", cases(), |ctx, case| {
        ctx.checks_rules("raft-2d:10 raft-2a:1,4,6 raft-2c:1,2");
        let play = receiver_lacks_a_command(ctx);
        play.snapshot(SENDER, None);
        play.offer_with(SENDER, RECEIVER, &[THIRD]);
        check_reply(ctx, &play, "InstallSnapshot", case);
    });
}

fn receiver_lacks_a_command(ctx: &Context) -> Play {
    let play = Play::servers(ctx, 3);
    play.elect(SENDER, &[RECEIVER, THIRD]);
    play.start(SENDER, "example");
    play.replicate_until(SENDER, &[THIRD], "example");
    play
}

/// Delivers the reply to the pending request, and checks the sender's term and role.
fn check_reply(ctx: &Context, play: &Play, call: &str, case: Case) {
    let request = term(play, SENDER);
    let reply = hold_reply(play, case);
    let before @ (present, led) = play.state(SENDER);
    let situation = format!(
        "S{SENDER} has sent {call} in term {request}. S{RECEIVER} replies while in term {reply}, \
         and the reply arrives when S{SENDER} is {}",
        describe(before)
    );
    if order(request, reply, present) != order(0, case.0, case.1) {
        ctx.warn(&format!("{situation}. The test has aimed at a different order of these terms"));
        ctx.cases().cut_case_short("the terms had a different order");
    }
    ctx.explain(situation);

    play.stage().release(Messages::All);
    // Some Rafts handle a reply only at their next tick. If the reply must change the sender's term,
    // the test waits for that as long as rule 14 of 2A allows.
    let is_late = present > request;
    let limit = Limit::Time(ms(if reply > present && !is_late { 5000 } else { 100 }));
    let has_changed = || play.state(SENDER) != before;
    play.stage().exchange(&[SENDER], limit, &|_| DeliveryDecision::Lost, &has_changed);
    let after @ (now, leads) = play.state(SENDER);
    let (is_right, expected) = if reply > present && !is_late {
        (now >= reply && !leads, describe((reply, false)))
    } else if reply > present {
        // It is safe to ignore a late reply.
        let either = format!("{}, or {}", describe(before), describe((reply, false)));
        (after == before || now >= present && !leads, either)
    } else if led {
        (after == before, describe(before))
    } else {
        // The sender's timer may expire, and a vote that is not late may elect it.
        (now >= present && !(leads && is_late), describe(before))
    };
    if !is_right {
        let what = if reply > present || led {
            format!(
                "either S{SENDER} mishandles a reply to {call}, or S{RECEIVER} does not put its \
                     term, {reply}, into the reply"
            )
        } else {
            format!("S{SENDER} has the wrong term or role after a reply to {call}")
        };
        let compared = if leads == led { "term" } else { "role" };
        let finding = tester::finding!(WrongResult { servers: [SENDER], compared });
        play.stage().mismatch_with(finding, &what, &expected, &describe(after));
    }
    check_restart(play, now.min(reply.max(present)));
}

/// Brings the receiver and the sender into their terms. Holds the reply, and returns its term.
fn hold_reply(play: &Play, (reply_step, sender_step, role): Case) -> u64 {
    play.stage().hold(Messages::Link(SENDER, RECEIVER));
    let mut reply = 0;
    for step in 0..=reply_step.max(sender_step) {
        if step > 0 {
            begin_later_term(play);
        }
        if step > 0 && step == sender_step {
            tell_term(play, THIRD, SENDER);
            match role {
                LaterRole::Follower => {}
                LaterRole::Candidate => {
                    play.timeout(SENDER);
                    tell_term(play, SENDER, RECEIVER);
                }
                LaterRole::Leader => play.elect(SENDER, &[RECEIVER]),
            }
        }
        if step == reply_step {
            play.stage().release(Messages::All);
            play.stage().hold(Messages::Link(RECEIVER, SENDER));
            reply = term(play, RECEIVER);
        }
    }
    reply
}

/// Elects the third server without the sender. Leaves a gap, so that a sender which only adds one
/// to its term does not arrive there.
fn begin_later_term(play: &Play) {
    let latest = term(play, SENDER).max(term(play, RECEIVER));
    while term(play, RECEIVER) < latest + 2 {
        play.restart(THIRD);
        play.elect(THIRD, &[RECEIVER]);
    }
}

/// Delivers the calls of a server to a peer, until the peer is in its term.
fn tell_term(play: &Play, server: usize, peer: usize) {
    let knows = || term(play, peer) >= term(play, server);
    let peers = [peer];
    let fate = DeliveryDecision::of_calls(server, &peers, DeliveryDecision::Lost);
    play.stage().exchange(&[server], Limit::Quiet, &fate, &knows);
    play.stage().drop(Messages::All);
}

/// Checks that the sender has saved a term.
fn check_restart(play: &Play, entered: u64) {
    // A server may wait with the save until it sends a message in the new term.
    if play.leads(THIRD) {
        play.replicate_once(THIRD, &[SENDER]);
    }
    play.restart(SENDER);
    let restored = term(play, SENDER);
    if restored < entered {
        let ctx = play.stage().context();
        if let Some(save) = ctx.state().checks().last_save(SENDER) {
            ctx.explain(format!("S{SENDER}'s last save is at {save}"));
            ctx.report().explain_in_replay();
        }
        let what = format!("S{SENDER} restarts in an earlier term than it had reached");
        let found = format!("term {restored} after a restart");
        let finding = tester::finding!(WrongResult { servers: [SENDER], compared: "term" });
        play.stage().mismatch_with(finding, &what, &format!("term {entered}"), &found);
    }
}

fn term(play: &Play, server: usize) -> u64 {
    play.state(server).0
}

fn order(request: u64, reply: u64, present: u64) -> [Ordering; 3] {
    [request.cmp(&reply), request.cmp(&present), reply.cmp(&present)]
}

fn describe((term, leads): (u64, bool)) -> String {
    if leads {
        format!("the leader of term {term}")
    } else {
        format!("in term {term}, not leading")
    }
}
