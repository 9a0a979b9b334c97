//! Runs test-mr on a package whose tests have the names of the course's tests.

use crate::support::{CommandExt, Folder};

const MANIFEST: &str = "[package]\nname = 'mapreduce'\nedition = '2024'\n[workspace]";

/// The five tests of 2020. One fails, and shows its variables.
const TESTS: &str = r#"
#[test] fn wc_MR() {}
#[test] fn indexer_MR() {
    let [seed, report, bundle] = ["LAB_SEED", "LAB_REPORT", "LAB_BUNDLE"].map(std::env::var);
    panic!("seed {seed:?}, report {report:?}, bundle {}", bundle.unwrap());
}
#[test] fn map_parallel_MR() {}
#[test] fn reduce_parallel_MR() { std::process::exit(0) }
#[test] fn job_count_OTHER() {}
#[test] fn early_exit_OTHER() {}
#[test] fn crash_worker_MR() {}
"#;

#[test]
fn test_mr_runs_each_test_with_the_variables_of_the_user() {
    let sandbox = Folder::new(&[("Cargo.toml", MANIFEST), ("tests/mapreduce.rs", TESTS)]);
    let mut command = sandbox.command(env!("CARGO_BIN_EXE_test-mr"), "");
    let output = command.env("CARGO_TARGET_DIR", sandbox.path("built")).env("LAB_SEED", "7").run();
    output.assert(1, &["*** Starting wc test.\n--- wc test: PASS\n", "--- indexer test: FAIL\n"]);
    output.assert(1, &["--- reduce parallelism test: FAIL\n*** Starting crash test.\n"]);
    output.assert(1, &["--- crash test: PASS\n*** FAILED SOME TESTS\n"]);
    assert!(!sandbox.has("built/release"), "test-mr shares the build of `cargo test`");
    let bundles = sandbox.path("built/test-mr");
    let variables =
        format!(r#"seed Ok("7"), report Err(NotPresent), bundle {}"#, bundles.display());
    output.assert_stderr(1, &[&variables]);
    command.env("LAB_BUNDLE", "mine").run().assert_stderr(1, &["bundle mine\n"]);

    let output = command.arg("quiet").run();
    output.assert(1, &["--- indexer test: FAIL\n"]);
    assert!(!output.stderr.contains("bundle mine"), "{output:#?}");
}
