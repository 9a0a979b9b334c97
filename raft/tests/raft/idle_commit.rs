//! Tests that a command commits although its first messages are lost, and no other command follows.

use tester::scenario::{ScriptWriter, test_cases};

use crate::harness::play::Play;

/// The first messages about the command, which the network loses.
#[derive(Clone, Copy, PartialEq)]
enum Lost {
    Replies,
    Requests,
}

#[test]
fn idle_commit_X() {
    let mut cases = Vec::new();
    // After an earlier command, the leader already knows that its peers' logs match its own.
    for commands in [&["a"][..], &["a", "b"]] {
        for lost in [Lost::Replies, Lost::Requests] {
            cases.push((commands, lost));
        }
    }
    test_cases("Test: a commit without a new command", cases, |ctx, (commands, lost)| {
        ctx.checks_rules("raft-2b:5,16,11");
        let mut script = ScriptWriter::<Play>::start(ctx, 3);
        script.play("elect S0 by S1 S2");
        let (term, _) = script.read(|play| play.seen_state(0));
        let (last, earlier) = commands.split_last().expect("each case has a command");
        for command in earlier {
            script.play(&format!("start S0 {command}"));
        }
        script.play("replicate S0 to S1 S2");
        script.play(&format!("start S0 {last}"));
        script.play(&format!("send S0 {last} to S1 S2"));
        if lost == Lost::Replies {
            script.play("deliver S0 to S1");
            script.play("deliver S0 to S2");
        }
        script.play("drop all");
        // Rule 11 allows this time.
        script.play("run 10s");

        // A later leader may not commit an entry of this term without a new command (rule 17).
        if script.read(|play| play.seen_state(0)) != (term, true) {
            return ctx.cases().cut_case_short("S0 has lost its leadership");
        }
        ctx.explain(format!(
            "S0 has led for 10 s since the loss, so the servers must apply {last} even if no \
             command follows (rules 5, 11 and 16 of book/src/labs/raft-2b.md)"
        ));
        for server in 0..3 {
            script.play(&format!("expect S{server} applied {}", commands.join(" ")));
        }
    });
}
