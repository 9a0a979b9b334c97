//! Tests the reports about code that allocates, prints or recurses without end.

#![allow(clippy::dbg_macro, clippy::print_stdout, reason = "stands in for a lab")]

use std::hint::black_box;

use labrt::thread::{Builder, sleep};
use labrt::time::Duration;
use tester::{ChildOutput, ChildTest, test};

/// Holds at most 1 GB, so that a missing limit fails a test and does not harm the machine.
fn hoard(rounds: usize, between: fn()) {
    let mut list = vec![Vec::new(); 1250];
    for round in 0..rounds {
        list[round % 1250] = black_box(vec![1_u8; 800_000]);
        between();
    }
}

fn run_hoarder(child: ChildTest, rounds: usize, between: fn()) -> Option<ChildOutput> {
    child.env("LAB_MEMORY", "0.05").run(|| {
        test("Test: hoards", move |ctx| {
            println!("my line");
            let ticker = ctx.spawn("ticker", move || (0..rounds).for_each(|_| pause()));
            let hoarder = Builder::new().name("hoarder").spawn(move || hoard(rounds, between));
            hoarder.unwrap().join().unwrap();
            ticker.join();
        });
    })
}

fn pause() {
    sleep(Duration::from_micros(1));
}

fn assert_hoarder_is_reported(child: ChildTest, between: fn(), parts: &[&str]) {
    let Some(output) = run_hoarder(child.env("LAB_BACKTRACE", "1"), 100_000, between) else {
        return;
    };
    assert!(!output.passed());
    output.assert_contains(&["out of memory: ", "'hoarder'", "::hoard\n", "--- FAIL: "]);
    output.assert_contains(parts);
}

#[test]
fn a_loop_that_fills_the_memory_is_reported_below_its_printed_lines() {
    assert_hoarder_is_reported(ChildTest::new(), || (), &["stdout ----\nmy line\n"]);
}

#[test]
fn the_report_names_the_thread_that_allocates_even_if_others_run() {
    assert_hoarder_is_reported(ChildTest::new(), pause, &[]);
}

#[test]
fn the_memory_is_limited_in_real_time_too() {
    assert_hoarder_is_reported(ChildTest::new().env("LAB_CLOCK", "real"), || (), &["my line\n"]);
}

#[test]
fn under_the_grader_only_its_own_limit_holds() {
    let report = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&report, "key secret\n").unwrap();
    let child = ChildTest::new().env("LAB_REPORT", report.path());
    let Some(output) = run_hoarder(child, 500, || ()) else { return };
    assert!(output.passed(), "{output:?}");
}

fn print_and_fail(child: ChildTest) -> Option<(ChildOutput, String)> {
    let site = format!("runaway_code.rs:{} prints most", line!() + 4);
    let body = |_: &tester::Context| {
        println!("first line");
        for number in 0..200_000 {
            println!("polling {number:010}");
        }
        println!("last line");
        tester::fail!(NoProgress, "no leader");
    };
    Some((child.run(|| test("Test: prints", body))?, site))
}

#[test]
fn a_run_keeps_only_its_first_and_last_lines() {
    let Some((output, site)) = print_and_fail(ChildTest::new()) else { return };
    for line in ["first line\n", "last line\n"] {
        assert_eq!(output.stdout.matches(line).count(), 1, "{line}");
    }
    let kept = output.stdout.matches("polling ").count();
    assert!((50_000..60_000).contains(&kept), "{kept}");
    output
        .assert_contains(&[&format!("note: {} printed lines are left out", 200_000 - kept), &site]);
}

#[test]
fn nocapture_shows_each_line() {
    let Some((output, site)) = print_and_fail(ChildTest::new().arg("--nocapture")) else { return };
    assert_eq!(output.stdout.matches("polling ").count(), 200_000);
    assert!(!output.stderr.contains(&site), "{}", output.stderr);
}

const PING_LINE: u32 = line!() + 3;

fn ping(depth: u64) -> u64 {
    black_box(pong(black_box(depth + 1)) + 1)
}

fn pong(depth: u64) -> u64 {
    println!("depth {depth}");
    if depth == u64::MAX { 0 } else { black_box(ping(black_box(depth + 1)) + 2) }
}

#[test]
fn a_stack_overflow_names_the_lines_of_the_recursion() {
    let Some(output) = ChildTest::new().run(|| test("Test: recurses", |_| _ = ping(0))) else {
        return;
    };
    let [ping, pong] = [PING_LINE, PING_LINE + 5].map(|line| format!("runaway_code.rs:{line}"));
    output.assert_contains(&["depth 1\n", "stack overflow ", "the recursion is at ", &ping, &pong]);
    assert!(!output.stderr.contains("spawned at"), "{}", output.stderr);
}

#[test]
fn dbg_returns_its_values_and_prints_them_once() {
    let line = line!() + 2;
    let body = |_: &tester::Context| {
        let (sum, text) = dbg!(1 + 2, String::from("a").len());
        tester::ensure!((sum, text) != (3, 1), NoProgress, "as expected");
    };
    let Some(output) = ChildTest::new().run(|| test("Test: dbg", body)) else { return };
    output.assert_contains(&["as expected"]);
    let expected = format!("runaway_code.rs:{line}:27] 1 + 2 = 3\n");
    assert_eq!(output.stdout.matches(&expected).count(), 1, "{output:?}");
}

#[test]
fn memory_that_earlier_runs_have_leaked_is_not_blamed_on_a_loop() {
    let child = ChildTest::new().env("LAB_MEMORY", "0.05").env("LAB_RUNS", "1000");
    let leak = |_: &tester::Context| {
        black_box(vec![1_u8; 1_000_000]).leak();
        // The watchdog must find the process in a run.
        labstd::__private::real::thread::sleep(Duration::from_millis(2));
    };
    let leak_after_a_peak = || {
        // Linux starts a process with the peak of its parent, which may be above the limit.
        if cfg!(target_os = "linux") {
            drop(black_box(vec![1_u8; 200_000_000]));
        }
        test("Test: leaks", leak);
    };
    let Some(output) = child.run(leak_after_a_peak) else { return };
    assert!(!output.passed() && !output.stderr.contains("a loop"), "{output:?}");
    output.assert_contains(&["earlier runs in this process have left ", "dstest"]);
}

#[test]
#[cfg(target_os = "linux")]
fn memory_that_an_earlier_run_has_freed_is_no_leak() {
    static IS_FIRST: std::sync::atomic::AtomicBool = std::sync::atomic::AtomicBool::new(true);
    let child = ChildTest::new().env("LAB_MEMORY", "0.3").env("LAB_RUNS", "2");
    let grow = |_: &tester::Context| {
        if IS_FIRST.swap(false, std::sync::atomic::Ordering::Relaxed) {
            return drop(black_box(vec![1_u8; 300_000_000]));
        }
        loop {
            black_box(vec![1_u8; 1_000_000]).leak();
            labstd::__private::real::thread::sleep(Duration::from_millis(1));
        }
    };
    let Some(output) = child.run(|| test("Test: grows", grow)) else { return };
    output.assert_contains(&["look for a loop"]);
}
