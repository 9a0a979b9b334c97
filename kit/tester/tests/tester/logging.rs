//! Tests how debug logging affects a run and its bundle, and where logs and reports appear.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::SeqCst};

use labrt::thread;
use labrt::time::Duration;
use tester::{ChildTest, Context, fail, test};

/// Fails with a random number, which differs if the log line has consumed one.
fn logs_random_number(_: &Context) {
    log::debug!("{}", labrt::rng().next_u64());
    fail!(Assertion, "drew {}", labrt::rng().next_u64());
}

#[test]
fn log_line_with_side_effects_is_reported_and_omitted_from_the_bundle() {
    let bundles = tempfile::tempdir().unwrap();
    let run = |child: ChildTest| child.run(|| test("Test", logs_random_number));
    let Some(verbose) = run(ChildTest::new().env("VERBOSE", "1")) else { return };
    let line = "the debug line at kit/tester/tests/tester/logging.rs:12 does more than read";
    verbose.assert_contains(&[&format!("note: {line}")]);

    let recorded = run(ChildTest::new().env("LAB_BUNDLE", bundles.path())).unwrap();
    let warning = format!(
        "the tester leaves debug lines out of log.txt, because they change the run: {line}"
    );
    recorded.assert_contains(&[&warning]);
    let facts = bundles.path().join("latest").join(record::bundle::FACTS);
    assert!(std::fs::read_to_string(facts).unwrap().contains(&warning));
}

#[test]
#[expect(clippy::disallowed_methods, reason = "stands in for libtest")]
fn recording_does_not_enable_logging_in_other_tests() {
    let bundles = tempfile::tempdir().unwrap();
    let Some(output) = ChildTest::new().env("LAB_BUNDLE", bundles.path()).run(|| {
        let is_done = Arc::new(AtomicBool::new(false));
        let done = Arc::clone(&is_done);
        let failing = std::thread::spawn(move || {
            let slow = |_: &Context| {
                std::thread::sleep(Duration::from_millis(50));
                fail!(Assertion, "for a bundle");
            };
            assert!(std::panic::catch_unwind(|| test("Test: fails", slow)).is_err());
            done.store(true, SeqCst);
        });
        while !is_done.load(SeqCst) {
            test("Test: passes", |_| {
                std::thread::sleep(Duration::from_millis(5));
                thread::yield_now();
                assert_eq!(log::max_level(), log::LevelFilter::Off);
            });
        }
        failing.join().unwrap();
    }) else {
        return;
    };
    assert!(output.passed(), "{}", output.stderr);
}

#[test]
fn libtest_json_output_contains_the_report() {
    let child = ChildTest::new().env("RUSTC_BOOTSTRAP", "1");
    let child = child.arg("-Zunstable-options").arg("--format=json");
    let Some(output) = child.run(|| test("Test", logs_random_number)) else { return };
    let event = output.stdout.lines().find(|line| line.contains(r#""stdout""#));
    let event = event.expect(&output.stdout);
    assert!(event.contains("drew ") && event.contains("LAB_SEED=0x2a"), "{event}");
}

#[test]
fn show_output_has_the_lines_of_a_test_that_passes() {
    let child = ChildTest::new().env("RUST_LOG", "debug").arg("--show-output");
    let Some(output) = child.run(|| test("Test", |_| log::debug!("is shown"))) else { return };
    assert!(output.stdout.contains(" INFO is shown\n"), "{}", output.stdout);
}

#[test]
fn with_several_groups_a_line_begins_with_the_server_of_its_thread() {
    let Some(output) = ChildTest::new().env("VERBOSE", "1").arg("--nocapture").run(|| {
        for (topic, groups) in [("SEVERAL", &["a-", "b-"][..]), ("ONE", &["a-"])] {
            test("Test", move |ctx| {
                let network = tester::TestNetwork::new(ctx, tester::Net::Reliable);
                let start =
                    |group| tester::Cluster::on(&network, group, 2, crate::counter::Counter::make);
                let _clusters = Vec::from_iter(groups.iter().copied().map(start));
                thread::on_behalf_of(Some(groups.len() * 2 - 1), || {
                    for text in ["S1 leads", "S3 knows S2", "S1: votes for S0", "S0 lags", "S100-1"]
                    {
                        log::debug!(target: topic, "{text}");
                    }
                });
            });
        }
    }) else {
        return;
    };
    output.assert_contains(&[
        " SEVERAL S3 leads\n",
        " SEVERAL S3 knows S2\n",
        " SEVERAL S3: votes for S0 (in this group, S0 is S2)\n",
        " SEVERAL S3 S0 lags (in this group, S0 is S2)\n",
        " SEVERAL S3 S100-1\n",
        " ONE S1: votes for S0\n",
        " ONE S0 lags\n",
    ]);
}
