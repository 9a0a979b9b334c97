//! A correct library passes, and each planted mistake gets a report that names it.

mod raft;

use raft::Raft;
use replica::Links;
use tester::{ChildOutput, ChildTest};

#[test]
fn datagrams() {
    replica::test::<Raft<false>>(3, Links::Datagrams);
}

#[test]
fn sessions_keep_their_order() {
    replica::test::<Raft<true>>(4, Links::Sessions);
}

/// Returns the place of the adapter's line with this code.
fn line_of(code: &str) -> String {
    let number = include_str!("raft.rs").lines().position(|line| line.contains(code)).unwrap();
    format!("tests/mistakes/raft.rs:{}", number + 1)
}

/// Returns the seed and the text of a report, which must speak only of the user's code.
fn report(output: &ChildOutput) -> (&str, &str) {
    let text = output.stderr.split_once("--- FAIL").expect("the test fails").1;
    let (report, rest) = text.split_once("LAB_SEED=").unwrap();
    for word in ["course", "Go", "raft_state", "saved state", "ersister", "replica/src", "tester"] {
        assert!(!report.contains(word), "{word} in {report}");
    }
    (rest.split(' ').next().unwrap(), report)
}

#[test]
fn each_mistake_is_found_within_20_seeds_and_replays() {
    let decide = line_of("io.decide");
    for (mistake, parts) in [
        ("vote", vec!["the servers disagree", &decide, "right after an election", "vote=None"]),
        ("send", vec!["a crash has undone its save", &line_of("Record::Entries(after + known")]),
        ("read", vec!["a read is not linearizable", &line_of("io.allow_read")]),
        ("snapshot", vec!["lacks 1 of the commands", &line_of("io.restore")]),
        ("storm", vec!["a storm of messages", &line_of("io.send"), "Send(Append)"]),
        ("stuck", vec!["each server to apply more than", "Send(Lacks)"]),
    ] {
        let run = |child: ChildTest| {
            let child = child.env("MISTAKE", mistake);
            child.run(|| replica::test::<Raft<false>>(3, Links::Datagrams))
        };
        let Some(output) = run(ChildTest::new().env("LAB_RUNS", "20")) else { return };
        let (seed, first) = report(&output);
        output.assert_contains(&parts);
        let again = run(ChildTest::new().env("LAB_SEED", seed)).unwrap();
        assert_eq!(report(&again), (seed, first), "{mistake}");
    }
}

#[test]
fn datagrams_lose_their_order() {
    let child = ChildTest::new();
    let Some(output) = child.run(|| replica::test::<Raft<true>>(3, Links::Datagrams)) else {
        return;
    };
    assert!(report(&output).1.contains(&line_of("the session is out of order")));
}
