//! Checks the finding that each kind of failure produces.

use std::sync::Arc;

use labrt::sync::Mutex;
use labrt::time::Duration;
use labrt::{Clock, channel, thread};
use record::FailureKind::*;
use record::Finding;

use crate::driver::single_run::{RunSetup, Test, TestKind, run_once};
use crate::report::outcome::{FailedRun, Run};
use tester_core::run::findings::from_panic;
use tester_core::{CheckResult, Context, RunOptions, ensure, ensure_eq, fail, finding};

fn run_with_clock(clock: Clock, body: fn(&Context)) -> FailedRun {
    let test = Test::new(Run::example().test, TestKind::Plain, Arc::new(body));
    let mut options = RunOptions::default();
    options.config.clock = clock;
    run_once(&test, &options, RunSetup::default()).failed().unwrap().clone()
}

fn finding_of(body: fn(&Context)) -> Finding {
    run_with_clock(Clock::Virtual, body).finding
}

#[test]
fn check_in_any_thread_reports_evidence_with_both_clocks() {
    for clock in [Clock::Virtual, Clock::Real] {
        let failed = run_with_clock(clock, |context| {
            let key = "k";
            ensure!(key.len() == 1, NoProgress, "this check passes");
            context.spawn("client", move || ensure_eq!(1, 2, WrongResult { key }, "get")).join();
        });
        assert_eq!(failed.failure.message, "get: expected 2, found 1");
        let expected = Finding::new(WrongResult).key("k").expected(2).found(1);
        assert_eq!(failed.finding, expected.check(file!(), line!() - 4));
    }
}

#[test]
fn only_the_first_failure_has_the_finding() {
    let finding = finding_of(|context| {
        context.fail_with(finding!(Disagreement { index: 7 }), "first");
        thread::sleep(Duration::from_secs(1));
        fail!(NoProgress, "second");
    });
    assert_eq!((finding.kind, finding.index), (Disagreement, Some(7)));
    let after_caught = finding_of(|_| {
        assert!(labrt::catch_panic::<()>(|| fail!(NoProgress, "caught")).is_err());
        panic!("deadlock: the words of a message do not count");
    });
    assert_eq!(after_caught, Finding::new(Panic));
}

#[test]
fn the_simulator_names_the_threads_that_wait() {
    let no_sender = finding_of(|_| {
        let (_sender, receiver) = channel::unbounded::<()>();
        receiver.recv().expect("the sender is alive");
    });
    let relocked = finding_of(|_| {
        let lock = Mutex::new(());
        let _guards = [lock.lock(), lock.lock()];
    });
    let late = finding_of(|_| thread::sleep(Duration::from_secs(121)));
    for (finding, kind) in [(no_sender, Deadlock), (relocked, Deadlock), (late, TimeLimit)] {
        assert_eq!((finding.kind, finding.waiting.len()), (kind, 1));
        assert!(finding.waiting[0].contains("findings_tests.rs:"), "{finding:?}");
    }
}

#[test]
fn a_todo_a_wait_and_a_post_run_check_have_kinds() {
    assert_eq!(finding_of(|_| todo!("2A: vote")), Finding::new(Todo).waiting("2A: vote"));
    let waited = finding_of(|_| tester_core::wait_for("a leader", Duration::from_secs(1), || None));
    assert_eq!((waited.kind, waited.waiting), (NoProgress, vec!["a leader".to_owned()]));
    let checked = finding_of(|context| {
        context.report().explain_cause("votes", "S1 has voted twice");
        context
            .state()
            .post_run_check_with(|| (CheckResult::Failed("no".into()), finding!(WrongHistory)));
    });
    assert_eq!((checked.kind, checked.causes), (WrongHistory, vec!["votes".to_owned()]));
}

#[test]
fn panic_location_determines_failure_kind() {
    for (place, kind) in [
        ("raft/tests/raft/election.rs:7:9", Assertion),
        ("tests/faults.rs:1:1", Assertion),
        ("raft/src/raft.rs:7:9", Panic),
        ("/home/tests/raft/src/raft.rs:7:9", Panic),
    ] {
        let failure = labrt::Failure {
            message: "no".to_owned(),
            location: Some(place.to_owned()),
            thread: "main".to_owned(),
            time: Duration::ZERO,
        };
        assert_eq!(from_panic(&failure).kind, kind, "{place}");
    }
}
