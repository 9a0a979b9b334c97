//! Tests the tester's text and JSON output, by running tests in child processes.

use std::fs;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use labrt::sync::Mutex;
use labrt::thread::sleep;
use labrt::time::Duration;
use tester::{
    CheckResult, ChildTest, Cluster, Context, Net, TestNetwork, test, test_in_virtual_time,
};

use crate::counter::{Counter, get};

/// A body that passes after this many calls to a server.
fn make_calls(ctx: &Context, calls: u64) {
    let cluster = Cluster::new(ctx, 3, Net::Reliable, Counter::make);
    let clerk = cluster.clerk_ends();
    clerk.connect([0]);
    for _ in 0..calls {
        assert!(get(&clerk.ends()[0]).is_some());
        ctx.progress().add_op();
    }
    log::debug!(target: "INFO", "S0 was called");
    ctx.print("a line between");
}

fn panics(ctx: &Context, message: &str) {
    let _cluster = Cluster::new(ctx, 2, Net::Reliable, Counter::make);
    log::debug!(target: "INFO", "S0 is doomed");
    panic!("{message}");
}

/// Creates a file for `LAB_REPORT`, and returns it with its name.
fn report_file() -> (tempfile::TempPath, String) {
    let file = tempfile::NamedTempFile::new().unwrap().into_temp_path();
    let name = file.to_str().unwrap().to_owned();
    (file, name)
}

fn read_report(name: &str) -> Vec<serde_json::Value> {
    let text = fs::read_to_string(name).unwrap();
    text.lines().map(|line| serde_json::from_str(line).unwrap()).collect()
}

fn field_values(entries: &[serde_json::Value], field: &str) -> Vec<serde_json::Value> {
    entries.iter().map(|entry| entry[field].clone()).collect()
}

#[test]
fn todo_is_reported_in_one_line() {
    for clock in ["virtual", "real"] {
        let child_test = ChildTest::new().env("LAB_CLOCK", clock).env("RUST_BACKTRACE", "1");
        let Some(output) =
            child_test.run(|| test("Test (2A): todo", |_| todo!("2A: write this function")))
        else {
            return;
        };
        assert!(!output.passed());
        output.assert_contains(&[
            "TODO output::todo_is_reported_in_one_line: 2A: write this function (",
        ]);
        let all = output.stderr + &output.stdout;
        for word in ["not yet implemented", "panicked", "--- FAIL", "backtrace"] {
            assert!(!all.contains(word), "{word:?} is in:\n{all}");
        }
    }
}

#[test]
fn a_panic_has_a_backtrace_but_a_failed_check_has_none() {
    for clock in ["virtual", "real"] {
        for ending in ["check", "panic"] {
            let child = ChildTest::new().env("LAB_CLOCK", clock).env("RUST_BACKTRACE", "1");
            let Some(output) = child.env("ENDING", ending).run(|| {
                test("Test: a backtrace", |_| {
                    assert_eq!(std::env::var("ENDING").unwrap(), "check", "the reason");
                    tester::fail!(WrongResult, "the reason");
                });
            }) else {
                return;
            };
            output.assert_contains(&["--- FAIL", "the reason"]);
            let all = output.stderr + &output.stdout;
            assert_eq!(all.contains("stack backtrace"), ending == "panic", "{all}");
        }
    }
}

#[test]
#[cfg(target_os = "linux")]
fn a_batch_survives_a_rebuild_of_its_binary() {
    if let Some(binary) = std::env::var_os("BINARY_TO_REMOVE") {
        return tester::unstable::programs::test("Test: a rebuild", move |_| {
            _ = std::fs::remove_file(&binary);
        });
    }
    let folder = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap();
    let binary = folder.path().join("tests");
    std::fs::hard_link(std::env::current_exe().unwrap(), &binary).unwrap();
    let mut command = std::process::Command::new(&binary);
    command.arg("a_batch_survives_a_rebuild").env("LAB_RUNS", "3");
    let output = command.env("BINARY_TO_REMOVE", &binary).output().unwrap();
    assert!(output.status.success() && !binary.exists(), "{output:?}");
}

#[test]
fn process_that_ends_during_a_test_fails() {
    for clock in ["virtual", "real"] {
        let child_test = ChildTest::new().env("LAB_CLOCK", clock);
        let Some(output) = child_test.run(|| test("Test: exit", |_| std::process::exit(0))) else {
            return;
        };
        assert_eq!(output.status, Some(101));
        output.assert_contains(&[
            "--- FAIL: the process ended during output::process_that_ends_during_a_test_fails\n",
        ]);
    }
}

#[test]
fn test_in_virtual_time_ignores_lab_clock() {
    let child_test = ChildTest::new().env("LAB_CLOCK", "real");
    let Some(output) = child_test.run(|| {
        test_in_virtual_time("Test: a long sleep", |_| sleep(Duration::from_secs(1000)));
    }) else {
        return;
    };
    output.assert_contains(&["virtual time limit", "\n    LAB_SEED=0x2a cargo test "]);
}

#[test]
fn passing_test_prints_the_course_lines() {
    let Some(output) =
        ChildTest::new().run(|| test("Test: a child test that passes", |ctx| make_calls(ctx, 4)))
    else {
        return;
    };
    assert!(output.passed());
    let lines: Vec<&str> = output.stderr.lines().collect();
    assert_eq!(lines[0], "seed 0x2a (virtual clock)");
    assert_eq!(lines[1], "Test: a child test that passes ...");
    assert_eq!(lines[2], "a line between");
    assert!(lines[3].starts_with("  ... Passed --   0.0  3    4 "), "{}", lines[3]);
    assert!(lines[3].ends_with("    4"), "{}", lines[3]);
    assert_eq!(lines.len(), 4);
}

#[test]
fn same_seed_prints_the_same_output() {
    let lines = || Some(ChildTest::new().run(|| test("Test", |ctx| make_calls(ctx, 4)))?.stderr);
    let Some(first) = lines() else { return };
    assert_eq!(lines(), Some(first));
}

#[test]
fn a_failure_names_message_site_servers_and_replay() {
    let Some(output) = ChildTest::new()
        .run(|| test("Test: a child test that panics", |ctx| panics(ctx, "the body went wrong")))
    else {
        return;
    };
    assert!(!output.passed());
    output.assert_contains(&[
        "Test: a child test that panics ...\n",
        "--- FAIL: output::a_failure_names_message_site_servers_and_replay at 0.0",
        "the body went wrong\n",
        "tests/tester/output.rs:",
        "    at the end, S0 S1: alive=true, connected=true, incarnation=1\n",
        "seed 0x2a; to run it again:\n    LAB_SEED=0x2a cargo test",
        " -p tester a_failure_names_message_site_servers_and_replay\n",
    ]);
}

#[test]
fn failure_recorded_by_a_helper_fails_the_test() {
    let body = |ctx: &Context| {
        let helper = ctx.clone();
        ctx.spawn("helper", move || helper.fail("the helper saw it"));
        loop {
            ctx.check();
            sleep(Duration::from_millis(10));
        }
    };
    let Some(output) = ChildTest::new().run(|| test("Test: a failing helper", body)) else {
        return;
    };
    assert!(!output.passed());
    output.assert_contains(&["the helper saw it\n", "tests/tester/output.rs:"]);
}

#[test]
fn panic_of_a_helper_fails_the_test() {
    let body = |ctx: &Context| {
        ctx.spawn("doomed", || panic!("the helper went wrong"));
        sleep(Duration::from_millis(100));
    };
    let Some(output) = ChildTest::new().run(|| test("Test: a panicking helper", body)) else {
        return;
    };
    assert!(!output.passed());
    output.assert_contains(&["doomed", "the helper went wrong\n"]);
}

#[test]
fn post_run_check_can_fail_a_run_or_give_up() {
    let body = |ctx: &Context| {
        let unlucky = labrt::rng().below(3) == 0;
        ctx.post_run_check(|| CheckResult::Unknown("info: the check gave up".to_owned()));
        ctx.post_run_check(move || match unlucky {
            true => CheckResult::Failed("the history is wrong".to_owned()),
            false => CheckResult::Passed,
        });
    };
    let run = |runs, check| {
        let child_test = ChildTest::new().env("LAB_RUNS", runs).env("LAB_CHECK", check);
        child_test.run(|| test("Test: checked", body))
    };
    let Some(one) = run("1", "1") else { return };
    assert!(one.passed());
    one.assert_contains(&["info: the check gave up\n  ... Passed"]);
    let batch = run("20", "0").expect("this is the parent process");
    assert!(!batch.passed());
    batch.assert_contains(&[
        " s (kit/tester/tests/tester/output.rs:",
        ")\n    the history is wrong\n",
        "failures=1 unknown=",
    ]);
}

#[test]
fn test_fails_after_120_seconds() {
    let body = |_: &Context| sleep(Duration::from_secs(121));
    let Some(output) = ChildTest::new().run(|| test("Test: too long", body)) else { return };
    assert!(!output.passed());
    output.assert_contains(&["test took longer than 120 seconds"]);
}

#[test]
fn stuck_test_ends_at_its_own_limit_or_at_a_lower_lab_limit() {
    let body = |ctx: &Context| {
        if std::env::var_os("IS_LONG").is_some() {
            ctx.set_limit(Duration::from_secs(300));
        }
        loop {
            sleep(Duration::from_millis(100));
        }
    };
    for ((name, value), at, reason) in [
        (("LAB_LIMIT", "1000"), " at 120.", "(the test took longer than 120 seconds)"),
        (("IS_LONG", "1"), " at 300.", "(the test took longer than 300 seconds)"),
        (("LAB_LIMIT", "50"), " at 50.", "(LAB_LIMIT sets the limit, in seconds)"),
    ] {
        let child_test = ChildTest::new().env(name, value);
        let Some(output) = child_test.run(|| test("Test: stuck", body)) else { return };
        output.assert_contains(&[at, reason, "the test's own thread, 'main' #0, "]);
    }
}

#[test]
fn progress_extends_the_limit_of_early_labs_unless_a_client_is_stuck() {
    let body = |ctx: &Context| {
        let _network = TestNetwork::new(ctx, Net::Sockets);
        if std::env::var_os("IS_STUCK").is_some() {
            ctx.progress().call_begins();
        }
        for _ in 0..std::env::var("CALLS").map_or(100, |calls| calls.parse().unwrap()) {
            let call = ctx.progress().call_begins();
            sleep(Duration::from_secs(50));
            ctx.progress().call_returns(call);
        }
        sleep(Duration::from_secs(1000));
    };
    for (name, value, limit) in [
        ("CALLS", "1", 120),
        ("CALLS", "4", 260),
        ("LAB_LIMIT", "900", 600),
        ("IS_STUCK", "1", 120),
    ] {
        let child_test = ChildTest::new().env(name, value);
        let Some(output) = child_test.run(|| test("Test: slow", body)) else { return };
        output.assert_contains(&[&format!("the test took longer than {limit} seconds")]);
    }
}

#[test]
fn warnings_fail_only_the_package_that_denies_them() {
    let body = |ctx: &Context| ctx.warn("something is odd");
    for (package, passes) in [("tester", false), ("other", true)] {
        let child_test = ChildTest::new().env("DENY_WARNINGS_OF", package);
        let Some(output) = child_test.run(|| test("Test: a warning", body)) else { return };
        assert_eq!(output.passed(), passes, "{package}");
    }
}

#[test]
fn teardown_may_exceed_the_time_limit() {
    test_in_virtual_time("Test: a late end", |ctx| {
        sleep(Duration::from_secs(119));
        ctx.state().at_end(|| sleep(Duration::from_secs(10)));
    });
}

/// A body that keeps a killed server in each of 70 clusters.
fn leak_servers(ctx: &Context) {
    let network = TestNetwork::new(ctx, Net::Reliable);
    for group in 0..70 {
        let cluster = Cluster::on(&network, &format!("{group}-"), 2, Counter::make);
        cluster.start(1);
        let kept = cluster.node(1);
        ctx.spawn("keeper", move || {
            sleep(Duration::from_secs(3000));
            drop(kept);
        });
    }
}

const LEAK_MESSAGE: &str = "server 1 (incarnation 2) is still there 10s after its kill";

#[test]
#[expect(non_snake_case, reason = "the tag decides about the verdict")]
fn leaked_server_fails_a_torture_test_X() {
    let body = |ctx: &Context| {
        ctx.forbid_leaks();
        leak_servers(ctx);
    };
    let Some(output) = ChildTest::new().run(|| test("Test", body)) else { return };
    assert!(!output.passed());
    output.assert_contains(&[LEAK_MESSAGE, "MIT's tests allow this"]);
}

#[test]
#[expect(non_snake_case, reason = "the tag decides about the verdict")]
fn leaked_server_is_a_warning_in_a_test_of_the_course_2B() {
    let Some(output) = ChildTest::new().run(|| test("Test", leak_servers)) else { return };
    assert!(output.passed(), "{}", output.stderr);
    output.assert_contains(&[&format!("warning: {LEAK_MESSAGE}"), "  ... Passed"]);
    assert_eq!(output.stderr.matches("warning: ").count(), 1, "{}", output.stderr);
}

#[test]
fn busy_waiting_is_a_warning() {
    let body = |ctx: &Context| {
        let ready = Arc::new(Mutex::new(false));
        let waits = Arc::clone(&ready);
        let waiter = ctx.spawn("waiter", move || while !*waits.lock() {});
        sleep(Duration::from_secs(2));
        *ready.lock() = true;
        waiter.join();
    };
    let Some(output) = ChildTest::new().run(|| test("Test", body)) else { return };
    assert!(output.passed());
    output.assert_contains(&[
        "Test ...\nwarning: busy waiting: Mutex::lock at kit/tester/tests/tester/output.rs:",
        " runs again and again without a pause",
    ]);
}

#[test]
fn a_repeated_run_explains_the_failure() {
    let body = |ctx: &Context| {
        ctx.report().explain_in_replay();
        if labrt::replaying() {
            ctx.explain("the cause");
        }
        panic!("the effect");
    };
    let Some(output) = ChildTest::new().run(|| test("Test", body)) else { return };
    output.assert_contains(&[
        " s (kit/tester/tests/tester/output.rs:",
        ")\n    the effect\n    the cause\n",
    ]);
}

#[test]
fn batch_prints_a_summary() {
    let batch = ChildTest::new().env("LAB_RUNS", "5");
    let Some(output) = batch.run(|| test("Test", |ctx| make_calls(ctx, 4))) else { return };
    assert!(output.passed());
    assert!(!output.stderr.contains("..."), "{}", output.stderr);
    output.assert_contains(&[
        "summary test=output::batch_prints_a_summary runs=5 failures=0 unknown=0 warnings=0 virtual_s=",
    ]);
}

#[test]
fn batch_stops_at_the_first_failure() {
    static RUNS: AtomicU64 = AtomicU64::new(0);
    let body = |_: &Context| {
        assert_ne!(RUNS.fetch_add(1, Ordering::Relaxed), 2, "the third run");
        sleep(Duration::from_secs(1));
    };
    let Some(output) = ChildTest::new().env("LAB_RUNS", "5").run(|| test("Test", body)) else {
        return;
    };
    assert!(!output.passed());
    output.assert_contains(&[
        "the third run",
        "LAB_SEED=0x2c cargo test",
        "runs=3 failures=1 unknown=0 warnings=0 virtual_s=2.0",
    ]);
}

#[test]
fn lab_check_shows_a_first_run_that_differs() {
    static SLEEP_SECS: AtomicU64 = AtomicU64::new(7);
    let body = |_: &Context| sleep(Duration::from_secs(SLEEP_SECS.swap(1, Ordering::Relaxed)));
    let Some(output) = ChildTest::new().env("LAB_CHECK", "1").run(|| test("Test", body)) else {
        return;
    };
    assert!(!output.passed());
    output.assert_contains(&["virtual_s=7.0", "virtual_s=1.0", "only the first run differs"]);
}

#[test]
fn lab_check_detects_a_run_that_does_not_repeat() {
    static RUNS: AtomicU64 = AtomicU64::new(0);
    let body = |_: &Context| {
        for _ in 0..RUNS.fetch_add(1, Ordering::Relaxed) {
            sleep(Duration::from_millis(1));
        }
    };
    let Some(output) = ChildTest::new().env("LAB_CHECK", "1").run(|| test("Test", body)) else {
        return;
    };
    assert!(!output.passed());
    output.assert_contains(&[
        "two runs of one seed differ",
        " events are equal\n",
        "tests/tester/output.rs:",
    ]);
}

#[test]
fn lab_check_passes_a_deterministic_test() {
    let check = ChildTest::new().env("LAB_CHECK", "1");
    let Some(output) = check.run(|| test("Test", |ctx| make_calls(ctx, 4))) else { return };
    assert!(output.passed());
}

#[test]
fn debug_lines_are_printed_on_failure() {
    let run = |verbose| {
        let child_test = ChildTest::new().env("VERBOSE", verbose);
        child_test.run(|| test("Test", |ctx| panics(ctx, "the body went wrong")))
    };
    let Some(verbose) = run("1") else { return };
    verbose.assert_contains(&[" TEST S0 boots", " INFO S0 is doomed\n"]);
    let silent = run("0").expect("this is the parent process");
    assert!(!silent.stderr.contains("S0 is doomed"), "{}", silent.stderr);
}

#[test]
fn nocapture_prints_debug_lines_of_a_passing_test() {
    let verbose = ChildTest::new().env("VERBOSE", "1");
    let run = |child_test: ChildTest| child_test.run(|| test("Test", |ctx| make_calls(ctx, 4)));
    let Some(captured) = run(verbose.clone()) else { return };
    assert!(!captured.stderr.contains(" INFO S0 was called"), "{}", captured.stderr);
    captured.assert_contains(&["note: add `-- --nocapture` to see the debug lines"]);
    let shown = run(verbose.arg("--nocapture")).expect("this is the parent process");
    shown.assert_contains(&[" INFO S0 was called\n"]);
}

#[test]
fn rust_log_selects_lines_in_addition_to_verbose() {
    for (filter, verbose, expected) in [
        ("debug", "0", [true, true]),
        ("info", "0", [true, false]),
        ("warn", "0", [false, false]),
        ("tester::output=debug", "0", [false, true]),
        ("warn,TEST", "0", [true, false]),
        ("off", "1", [true, true]),
    ] {
        let child = ChildTest::new().env("RUST_LOG", filter).env("VERBOSE", verbose);
        let run = child.arg("--nocapture").run(|| test("Test", |ctx| make_calls(ctx, 4)));
        let Some(output) = run else { return };
        let shown = [" TEST S0 boots", " INFO S0 was called"].map(|it| output.stderr.contains(it));
        assert_eq!(shown, expected, "{filter}: {}", output.stderr);
    }
}

#[test]
fn rust_log_selects_the_lines_of_a_program() {
    let Some(output) = ChildTest::new().env("RUST_LOG", "info").run(|| {
        labrpc::logging::init();
        log::warn!("is shown");
        log::debug!("is hidden");
    }) else {
        return;
    };
    output.assert_contains(&[" WARN is shown\n"]);
    assert!(!output.stderr.contains("is hidden"), "{}", output.stderr);
}

#[test]
fn rust_log_allows_the_logger_of_the_code_under_test() {
    for timing in ["in a run", "after a run", "unchecked"] {
        // The tester must not find the logger in the sources.
        let package = tempfile::tempdir().unwrap();
        let child = ChildTest::new().env("CARGO_MANIFEST_DIR", package.path());
        let Some(output) = child.env("RUST_LOG", "info").env("PLACE", timing).run(|| {
            let timing = std::env::var("PLACE").unwrap();
            let is_after = timing == "after a run";
            test("Test", move |_| match &*timing {
                "in a run" => env_logger::init(),
                "unchecked" => {
                    let is_set = env_logger::try_init().is_ok();
                    log::set_max_level(log::LevelFilter::Trace);
                    assert!(is_set, "lines are missing");
                }
                _ => {}
            });
            if is_after {
                env_logger::init();
            }
        }) else {
            return;
        };
        assert!(output.passed(), "{timing}: {}", output.stderr);
        output.assert_contains(&["note: a test sets up a logger"]);
    }
}

#[test]
fn rust_log_allows_a_logger_that_uses_try_init() {
    let package = tempfile::tempdir().unwrap();
    std::fs::create_dir(package.path().join("src")).unwrap();
    std::fs::write(package.path().join("Cargo.toml"), "[package]\nname = 'lab'").unwrap();
    std::fs::write(package.path().join("src/lib.rs"), "fn f() { env_logger::try_init() }").unwrap();
    let child = ChildTest::new().env("RUST_LOG", "info").env("CARGO_MANIFEST_DIR", package.path());
    let body = |_: &Context| assert!(env_logger::try_init().is_ok());
    let Some(output) = child.run(|| test("Test", body)) else { return };
    assert!(output.passed(), "{}", output.stderr);
}

#[test]
fn a_test_keeps_its_own_logger() {
    let bundles = tempfile::tempdir().unwrap();
    for (name, value) in [("VERBOSE", "1".as_ref()), ("LAB_BUNDLE", bundles.path().as_os_str())] {
        let Some(output) = ChildTest::new().env(name, value).arg("--nocapture").run(|| {
            env_logger::builder().filter_level(log::LevelFilter::Info).init();
            test("Test: passes", |_| log::info!("in the first run"));
            let fails = || test("Test: fails", |_| panic!("for a bundle"));
            assert!(std::panic::catch_unwind(fails).is_err());
            assert_eq!(log::max_level(), log::LevelFilter::Info);
        }) else {
            return;
        };
        assert!(output.passed(), "{}", output.stderr);
        output.assert_contains(&["warning: the test has its own logger", "] in the first run\n"]);
    }
}

#[test]
fn debug_lines_do_not_affect_the_run() {
    let hash = |verbose| {
        let (_file, name) = report_file();
        let child_test = ChildTest::new().env("VERBOSE", verbose).env("LAB_REPORT", &name);
        let output = child_test.run(|| test("Test", |ctx| make_calls(ctx, 4)))?;
        assert!(output.passed());
        fs::read_to_string(&name).unwrap().split("\"hash\"").nth(1).map(str::to_owned)
    };
    let Some(silent) = hash("0") else { return };
    assert_eq!(hash("2"), Some(silent));
}

#[test]
fn each_run_is_reported() {
    let (_file, name) = report_file();
    let batch = ChildTest::new().env("LAB_REPORT", &name).env("LAB_RUNS", "2");
    if batch.run(|| test("Test", |ctx| make_calls(ctx, 4))).is_none() {
        return;
    }
    let entries = read_report(&name);
    assert_eq!(field_values(&entries, "verdict"), ["passed", "passed"]);
    assert_eq!(field_values(&entries, "seed"), ["0x2a", "0x2b"]);
    assert_eq!(field_values(&entries, "rpcs"), [4, 4]);
    assert_eq!(field_values(&entries, "ops"), [4, 4]);
}

#[test]
fn a_run_without_a_network_reports_that_nothing_counts_its_rpcs() {
    let (_file, name) = report_file();
    let tests = || {
        test("Test", |_| {});
        test("Test", |ctx| make_calls(ctx, 0));
    };
    if ChildTest::new().env("LAB_REPORT", &name).run(tests).is_some() {
        let entries = read_report(&name);
        assert_eq!(entries[0]["uncounted"], true);
        assert!(entries[1].get("uncounted").is_none());
    }
}

#[test]
fn failures_are_reported_with_message_and_location() {
    let (_file, name) = report_file();
    for _ in 0..2 {
        let child_test = ChildTest::new().env("LAB_REPORT", &name);
        let output = child_test.run(|| test("Test", |ctx| panics(ctx, "the body went wrong")));
        if output.is_none() {
            return;
        }
    }
    let entries = read_report(&name);
    assert_eq!(
        field_values(&entries, "verdict"),
        ["failed", "failed"],
        "a second process appends to the report"
    );
    assert_eq!(field_values(&entries, "seed"), ["0x2a", "0x2a"]);
    assert_eq!(field_values(&entries, "rpcs"), [0, 0]);
    assert_eq!(field_values(&entries, "ops"), [0, 0]);
    assert_eq!(entries[1]["panic"], "the body went wrong");
    assert_eq!(entries[1]["finding"]["diagnosis"]["sentence"], "the body went wrong");
    assert!(entries[1]["place"].as_str().unwrap().contains("output.rs:"));
}

#[test]
fn unwritable_report_ends_the_process() {
    let child_test = ChildTest::new().env("LAB_REPORT", "/nowhere/at/all");
    let Some(output) = child_test.run(|| test("Test", |ctx| make_calls(ctx, 4))) else { return };
    assert_eq!(output.status, Some(2));
    output.assert_contains(&["error: LAB_REPORT=/nowhere/at/all: cannot be written: "]);
    assert_eq!(output.stderr.lines().count(), 1, "{}", output.stderr);
}
