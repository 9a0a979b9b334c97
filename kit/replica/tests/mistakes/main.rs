//! Checks that a correct consensus library passes, and that reports identify each seeded bug.

mod raft;

use std::collections::VecDeque;

use raft::Raft;
use replica::{Command, Io, Links, Replica};
use tester::{ChildOutput, ChildTest};

#[test]
fn correct_raft_passes_with_datagrams() {
    replica::test::<Raft<false>>(3, Links::Datagrams);
}

#[test]
fn sessions_keep_their_order() {
    replica::test::<Raft<true>>(4, Links::Sessions);
}

/// Returns the source location of this code in the adapter.
fn line_of(code: &str) -> String {
    let number = include_str!("raft.rs").lines().position(|line| line.contains(code)).unwrap();
    format!("tests/mistakes/raft.rs:{}", number + 1)
}

/// Returns the seed and the text of a report, which must mention only the user's code.
fn parse_report(output: &ChildOutput) -> (&str, &str) {
    let text = output.stderr.split_once("--- FAIL").expect("the test fails").1;
    let (report, rest) = text.split_once("LAB_SEED=").unwrap();
    for word in
        ["course", "Go", "raft_state", "saved state", "saved:", "ersister", "replica/src", "tester"]
    {
        assert!(!report.contains(word), "{word} in {report}");
    }
    (rest.split(' ').next().unwrap(), report)
}

#[test]
fn each_mistake_is_found_within_20_seeds_and_replays() {
    let decide = line_of("io.decide");
    for (mistake, parts) in [
        ("vote", vec!["the servers disagree", "right after an election", "vote=None"]),
        ("send", vec!["and then lost its save", &line_of("Record::Entries(after + known")]),
        ("read", vec!["a read is not linearizable", &line_of("allow_read(read)")]),
        ("copies", vec!["a read is not linearizable", &line_of("allow_read(waiting)")]),
        ("snapshot", vec!["lacks 1 of the commands", &line_of("io.restore")]),
        ("unanswered", vec!["reads has got its `allow_read`"]),
        ("restart", vec!["after a start, a node must decide"]),
        ("storm", vec!["a storm of messages", &line_of("io.send"), "Send(Append)"]),
        ("stuck", vec!["each server to apply more than", "Send(Lacks)"]),
        ("all", vec!["commands with S", "`SURVIVES_MINORITY`"]),
        ("primary", vec!["commands with S1 down", "`is_leader` is false"]),
        ("twice", vec!["700001 as command number 2", &decide, "`DECIDES_ONCE`"]),
    ] {
        let run = |child: ChildTest| {
            let child = child.env("MISTAKE", mistake);
            child.run(|| replica::test::<Raft<false>>(3, Links::Datagrams))
        };
        let Some(output) = run(ChildTest::new().env("LAB_RUNS", "20")) else { return };
        let (seed, first) = parse_report(&output);
        output.assert_contains(&parts);
        if mistake == "vote" {
            // The seed determines which of the two calls first shows the disagreement.
            let call = if first.contains("by a snapshot") { "io.restore" } else { "io.decide" };
            output.assert_contains(&[&line_of(call)]);
        }
        let again = run(ChildTest::new().env("LAB_SEED", seed)).unwrap();
        assert_eq!(parse_report(&again), (seed, first), "{mistake}");
    }
}

#[test]
fn optional_checks_can_be_disabled() {
    for mistake in ["all", "twice"] {
        let child = ChildTest::new().env("MISTAKE", mistake);
        let test = || replica::test::<Raft<false, false>>(3, Links::Datagrams);
        let Some(output) = child.run(test) else { return };
        assert!(output.passed(), "{mistake}: {}", output.stderr);
    }
}

#[test]
fn datagrams_lose_their_order() {
    let child = ChildTest::new();
    let Some(output) = child.run(|| replica::test::<Raft<true>>(3, Links::Datagrams)) else {
        return;
    };
    assert!(parse_report(&output).1.contains(&line_of("the session is out of order")));
}

/// One node, which decides a command through a message to itself, half a second late.
struct SlowReplica {
    io: Io<Self>,
    ticks: u64,
    proposed: VecDeque<(u64, Command)>,
}

impl Replica for SlowReplica {
    type Message = Command;
    type Record = Command;

    fn start(io: Io<Self>, saved: Vec<Command>) -> Self {
        io.restore(saved);
        SlowReplica { io, ticks: 0, proposed: VecDeque::new() }
    }

    fn tick(&mut self) {
        self.ticks += 1;
        while let Some((_, command)) = self.proposed.pop_front_if(|(due, _)| *due <= self.ticks) {
            self.io.send(0, command);
        }
    }

    fn receive(&mut self, _from: usize, command: Command) {
        self.io.save(command);
        self.io.decide(command);
    }

    fn propose(&mut self, command: Command) {
        self.proposed.push_back((self.ticks + 25, command));
    }

    fn is_leader(&self) -> bool {
        true
    }

    fn reconnected(&mut self, peer: usize) {
        panic!("there is no session with node {peer}");
    }
}

#[test]
fn a_slow_library_passes() {
    replica::test::<SlowReplica>(1, Links::Sessions);
}
