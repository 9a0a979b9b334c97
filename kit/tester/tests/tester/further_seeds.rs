//! Tests which tests get further seeds, and how a passed part ends. Each case runs the tests below
//! in a child process, in a workspace whose `course.toml` has this package as a lab.

#![expect(clippy::disallowed_types, reason = "counts the runs of a process")]

use std::fs;
use std::sync::Mutex;

use tester::{Context, fail};

use crate::failure_grouping::lab_command;

const COURSE: &str = r#"[labs.tester]
lists.1A = ["short_1A"]
lists.1B = ["long_1B"]
torture.1A = ["early_X"]
"#;

/// Prints a line for each run. The third seed of the process does what `THIRD_SEED` says.
fn count_run(ctx: &Context) {
    static SEEDS: Mutex<Vec<u64>> = Mutex::new(Vec::new());
    let id = labrt::rng().next_u64();
    let mut seeds = SEEDS.lock().unwrap();
    if !labrt::replaying() && std::env::var_os("AS_LAB").is_some() {
        seeds.push(id);
        printing::to_stderr("a run\n");
    }
    let is_third = seeds.get(2) == Some(&id);
    drop(seeds);
    match std::env::var("THIRD_SEED").as_deref() {
        Ok("fails") if is_third => fail!(NoProgress, "no leader"),
        Ok("leaks") if is_third => ctx.state().warn_about("a leak".to_owned(), "S0 is still there"),
        _ => {}
    }
}

#[test]
fn short_7A() {
    tester::test("Test: short", count_run);
}

#[test]
fn long_7B() {
    tester::test("Test: long", |ctx| {
        count_run(ctx);
        labrt::work::charge(1 << 30);
    });
}

#[test]
fn unlisted_7C() {
    tester::test("Test: unlisted", count_run);
}

#[test]
fn early_X() {
    tester::test("Test: early", count_run);
}

#[test]
fn late_X() {
    tester::test("Test: late", count_run);
}

/// Returns the number of runs and the output. Of the `words`, those with `=` set variables.
fn run(filter: &str, words: &str) -> (usize, String) {
    let workspace = tempfile::tempdir().unwrap();
    fs::create_dir(workspace.path().join("kit")).unwrap();
    fs::write(workspace.path().join("kit/course.toml"), COURSE).unwrap();
    let provided = if words.contains("OWN_FILE") { "other.rs" } else { file!() };
    let record = serde_json::json!({"year": 2026, "kit": {provided.replace('\\', "/"): ""}});
    fs::write(workspace.path().join(".handout.json"), record.to_string()).unwrap();
    let mut command = lab_command(filter);
    command.current_dir(&workspace).env_remove("LAB_SEED").env_remove("LAB_RUNS");
    command.env_remove("LAB_CHECK").env("RUST_TEST_THREADS", "1");
    for word in words.split_whitespace() {
        match word.split_once('=') {
            Some((name, value)) => command.env(name, value),
            None => command.arg(word),
        };
    }
    let text = String::from_utf8(command.output().unwrap().stderr).unwrap();
    (text.matches("a run\n").count(), text)
}

#[test]
fn only_a_short_course_test_with_default_options_gets_further_seeds() {
    for (filter, words, runs) in [
        ("short_7A", "", 20),
        ("short_7A", "LAB_FINISH=1 -q", 20),
        ("short_7A", "LAB_SEED=1", 1),
        ("short_7A", "LAB_RUNS=1", 1),
        ("short_7A", "LAB_REPORT=/dev/null", 1),
        ("short_7A", "LAB_CLOCK=real", 1),
        ("short_7A", "VERBOSE=1", 1),
        ("short_7A", "--nocapture", 1),
        ("short_7A", "OWN_FILE=1", 1),
        ("long_7B", "", 1),
        ("unlisted_7C", "", 1),
        ("early_X", "", 1),
    ] {
        let (found, text) = run(&format!("further_seeds::{filter}"), words);
        assert_eq!(found, runs, "{filter} {words}:\n{text}");
    }
}

#[test]
fn a_passed_part_ends_with_its_runs_and_its_torture_tests() {
    let (_, text) = run("short_7A", "");
    let end = "Test: short ...\n  ... Passed\n\
               runs of the course's tests: 20, with up to 20 seeds for each test\n\
               next, the torture tests of part 7A: cargo test -p tester X_7A\n";
    assert!(text.ends_with(end) && text.matches("Passed").count() == 1, "{text}");
    let (runs, text) = run("X_7A", "");
    assert!(runs == 1 && text.contains("Test: early") && !text.contains("next,"), "{text}");
}

#[test]
fn a_failure_or_a_leak_ends_the_further_seeds_and_names_its_seed() {
    for (action, message) in [("fails", "no leader"), ("leaks", "warning: S0 is still there")] {
        let (runs, text) = run("short_7A", &format!("THIRD_SEED={action}"));
        assert_eq!(runs, 3, "{text}");
        let (_, rest) = text.split_once("seed 0x").expect(&text);
        let first = u64::from_str_radix(rest.split(' ').next().unwrap(), 16).unwrap();
        let command = format!("LAB_SEED={:#x} cargo test ", first.wrapping_add(2));
        assert!(text.contains(message) && text.contains(&command), "{text}");
        assert_eq!(text.contains("Passed") || text.contains("next,"), action == "leaks", "{text}");
    }
    // The failure of the third test ends the seeds of the fourth.
    let (runs, text) =
        run("further_seeds::early_X", "further_seeds::late_X long_7B short_7A THIRD_SEED=fails");
    assert_eq!(runs, 4, "{text}");
}
