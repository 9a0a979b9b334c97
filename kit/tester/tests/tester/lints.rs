//! Tests what the tester prints about sources that bypass the simulator.

use std::fs;
use std::sync::atomic::{AtomicU64, Ordering};

use tester::{ChildTest, Cluster, Net, ms};

use crate::counter::Counter;

/// Creates a package with one source file, and a child test that takes it for the code under test.
fn child_with_source(source: &str) -> (tempfile::TempDir, ChildTest) {
    let package = tempfile::tempdir().unwrap();
    let manifest = "[dependencies]\nfutures = '0.3'\n\
                    [workspace.dependencies]\nlabstd.features = ['atomics']";
    fs::create_dir(package.path().join("src")).unwrap();
    fs::write(package.path().join("Cargo.toml"), manifest).unwrap();
    fs::write(package.path().join("src/lib.rs"), source).unwrap();
    let child = ChildTest::new().env("CARGO_MANIFEST_DIR", package.path());
    (package, child)
}

#[test]
fn an_atomic_of_core_gets_one_warning_except_under_a_tool() {
    let (package, child) = child_with_source("use core::sync::atomic::AtomicU64;");
    let report = package.path().join("report");
    for (child, count) in [(child.clone(), 1), (child.env("LAB_REPORT", report), 0)] {
        let two_tests = || (0..2).for_each(|_| tester::test("Test: atomics", |_| ()));
        let Some(output) = child.run(two_tests) else { return };
        let warning =
            "may miss races\n    src/lib.rs:1: use labstd::sync::atomic::AtomicU64 instead";
        assert!(output.passed(), "{}", output.stderr);
        assert_eq!(output.stderr.matches(warning).count(), count, "{}", output.stderr);
    }
}

#[test]
fn describe_is_blamed_only_if_nothing_bypasses_the_simulator() {
    static RUNS: AtomicU64 = AtomicU64::new(0);
    for (source, expected) in [
        ("", "no states to show, because `describe`"),
        ("use futures::executor::ThreadPool;", "no states to show, because the seed"),
    ] {
        let (_package, child) = child_with_source(source);
        let Some(output) = child.run(|| {
            tester::test("Test: only the replay with states differs", |ctx| {
                let _cluster = Cluster::new(ctx, 1, Net::Reliable, Counter::make);
                labrt::thread::sleep(ms(1 + RUNS.fetch_add(1, Ordering::Relaxed) % 2));
                panic!("a failure");
            });
        }) else {
            return;
        };
        output.assert_contains(&[expected]);
    }
}
