//! Runs test-mr on a package whose tests have the names of the course's tests.

use std::fs;
use std::process::Command;

use crate::support::{ChildOutput, Sandbox};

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
    let sandbox = Sandbox::new();
    fs::write(sandbox.path("Cargo.toml"), MANIFEST).unwrap();
    fs::create_dir(sandbox.path("tests")).unwrap();
    fs::write(sandbox.path("tests/mapreduce.rs"), TESTS).unwrap();
    let mut command = Command::new(env!("CARGO_BIN_EXE_test-mr"));
    command.current_dir(&sandbox.folder).env("CARGO_TARGET_DIR", sandbox.path("built"));
    command.env("LAB_SEED", "7").env_remove("LAB_REPORT").env_remove("LAB_BUNDLE");

    let output = ChildOutput::new(command.output().unwrap());
    output.assert(
        1,
        &[
            "*** Starting wc test.\n--- wc test: PASS\n",
            "--- indexer test: FAIL\n",
            "--- reduce parallelism test: FAIL\n*** Starting crash test.\n",
            "--- crash test: PASS\n*** FAILED SOME TESTS\n",
        ],
    );
    assert!(!sandbox.path("built/release").exists(), "test-mr shares the build of `cargo test`");
    let bundles = sandbox.path("built/test-mr");
    let variables =
        format!(r#"seed Ok("7"), report Err(NotPresent), bundle {}"#, bundles.display());
    assert!(output.stderr.contains(&variables), "{output:#?}");

    let output = ChildOutput::new(command.env("LAB_BUNDLE", "mine").output().unwrap());
    assert!(output.stderr.contains("bundle mine\n"), "{output:#?}");

    let output = ChildOutput::new(command.arg("quiet").output().unwrap());
    output.assert(1, &["--- indexer test: FAIL\n"]);
    assert!(!output.stderr.contains("bundle mine"), "{output:#?}");
}
