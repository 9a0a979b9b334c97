//! Tests that fail on purpose, one for each kind of failure that dstest must handle.
//! They read the tester's variables (`LAB_SEED`, `LAB_RUNS`, `LAB_REPORT`,
//! `LAB_BUNDLE`) themselves and do not use the tester, so this package has no
//! dependencies and builds in a second.

#![allow(non_snake_case)]

use std::fs::OpenOptions;
use std::io::Write;
use std::process::{Command, abort};
use std::thread::sleep;
use std::time::Duration;

type Verdict = Result<(), String>;

fn env_number(name: &str) -> Option<u64> {
    let value = std::env::var(name).ok()?;
    let parsed = match value.strip_prefix("0x") {
        Some(digits) => u64::from_str_radix(digits, 16),
        None => value.parse(),
    };
    Some(parsed.expect("dstest sets the variable to a number"))
}

/// Runs a body for each seed up to the first that fails, as the tester does.
fn for_each_seed(test: &str, body: impl Fn(u64) -> Verdict) {
    let start = env_number("LAB_SEED").expect("dstest sets the seed");
    let clock = std::env::var("LAB_CLOCK").unwrap_or_default();
    eprintln!("seed {start:#x} ({clock} clock)");
    for run in 0..env_number("LAB_RUNS").unwrap_or(1) {
        let seed = start + run;
        if env_number("VERBOSE").is_some_and(|level| level > 0) {
            eprintln!("000001 INFO S0 seed {seed}");
        }
        let verdict = body(seed);
        report(test, seed, &verdict);
        if let Err(message) = verdict {
            write_bundle(test, seed);
            panic!("{message}");
        }
    }
}

fn write_bundle(test: &str, seed: u64) {
    let Ok(path) = std::env::var("LAB_BUNDLE") else { return };
    let folder = format!("{path}/{test}-{seed:#x}");
    std::fs::create_dir_all(&folder).expect("the folder for bundles is writable");
    std::fs::write(format!("{folder}/bundle.json"), "{}").expect("the bundle is writable");
}

fn report(test: &str, seed: u64, verdict: &Verdict) {
    let Ok(path) = std::env::var("LAB_REPORT") else { return };
    let (word, panic, place) = match verdict {
        Ok(()) => ("passed", "null".to_owned(), "null"),
        Err(message) => ("failed", format!("{message:?}"), "\"raft.rs:1:2\""),
    };
    // This test's trace hash depends on the process, so its replay gets a different hash.
    let hash = if test == "depends_on_more_2C" { std::process::id() } else { 0 };
    let unknown = u8::from(test == "gives_up_2026");
    let warning = match std::env::var("HAS_WARNINGS") {
        Ok(_) if seed > 1 => format!(
            ",\"warning\":{{\"is_broken_rule\":{},\"runs\":1,\"seed\":\"{seed:#x}\",\
             \"text\":\"wrong step {seed}\",\"replay\":\"\"}}",
            seed % 8 == 0
        ),
        _ => String::new(),
    };
    let clock = if test == "insists_on_real_time" { ",\"clock\":\"real\"" } else { "" };
    let line = format!(
        "{{\"test\":\"{test}\",\"seed\":\"{seed:#x}\",\"verdict\":\"{word}\",\"virtual_s\":2.5,\
         \"cpu_s\":0.001,\"rpcs\":40,\"bytes\":99,\"ops\":1,\"panic\":{panic},\"place\":{place},\
         \"unknown\":{unknown}{warning}{clock},\"hash\":\"{hash:#018x}\"}}\n"
    );
    // `STORED_LINE` holds a report line from an earlier release.
    let line = std::env::var("STORED_LINE").unwrap_or(line);
    let mut file =
        OpenOptions::new().create(true).append(true).open(path).expect("the report opens");
    file.write_all(line.as_bytes()).expect("the report is writable");
}

#[test]
fn passes_2A() {
    let has_failed = std::env::var("STORED_LINE").is_ok_and(|line| line.contains("\"failed\""));
    for_each_seed("passes_2A", |_| if has_failed { Err("as stored".to_owned()) } else { Ok(()) });
}

#[test]
fn takes_its_time_2A() {
    for_each_seed("takes_its_time_2A", |_| {
        // A killed test does not remove its temporary files.
        std::fs::write(std::env::temp_dir().join("left"), "").expect("there is room");
        sleep(Duration::from_millis(20));
        Ok(())
    });
}

#[test]
fn fails_2B() {
    for_each_seed("fails_2B", |seed| match seed % 10 {
        7 => Err(format!("server {seed} is lost")),
        _ => Ok(()),
    });
}

/// Only a replay finds the cause, as with the tester.
#[test]
fn diagnosed() {
    let is_replayed = std::env::var_os("TESTER_COUNT_ONLY").is_none();
    for_each_seed("diagnosed", |seed| {
        let symptom = if seed == 20 { "two leaders" } else { "no leader" };
        Err(if is_replayed { format!("cause {seed} of {symptom}") } else { symptom.to_owned() })
    });
}

#[test]
fn has_many_kinds() {
    for_each_seed("has_many_kinds", |seed| Err("a".repeat(1 + seed as usize)));
}

#[test]
fn hangs_2C() {
    for_each_seed("hangs_2C", |seed| {
        if seed == 3 {
            let helper = Command::new("sleep").arg("1000").spawn().expect("the helper starts");
            eprintln!("helper {} of a test that hangs", helper.id());
            sleep(Duration::from_secs(1000));
        }
        Ok(())
    });
}

#[test]
fn dies_2C() {
    for_each_seed("dies_2C", |seed| if seed == 3 { abort() } else { Ok(()) });
}

#[test]
fn depends_on_more_2C() {
    for_each_seed(
        "depends_on_more_2C",
        |seed| if seed == 3 { Err("no leader".into()) } else { Ok(()) },
    );
}

#[test]
fn reports_nothing_2D() {}

#[test]
fn garbles_its_report_2D() {
    for_each_seed("garbles_its_report_2D", |seed| {
        let path = std::env::var("LAB_REPORT").expect("dstest sets the report");
        if seed == 3 {
            std::fs::write(path, "passed\n").expect("the report is writable");
        }
        Ok(())
    });
}

#[test]
fn replaces_its_report_2D() {
    let path = std::env::var("LAB_REPORT").expect("dstest sets the report");
    let made = Command::new("mkfifo").arg(path).status().expect("the system has mkfifo");
    assert!(made.success());
}

/// Makes the file for its output act as on a full disk.
#[test]
fn fills_its_folder() {
    let log = std::env::var("LAB_REPORT").expect("dstest sets the report").replace(".json", ".log");
    Command::new("ln").args(["-sf", "/dev/full", &log]).status().expect("the system has ln");
    panic!("a write has failed");
}

#[test]
fn exits_early_2D() {
    std::process::exit(0);
}

#[test]
fn panics_alone_2D() {
    panic!("no tester here");
}

#[test]
fn gives_up_2026() {
    for_each_seed("gives_up_2026", |_| Ok(()));
}

#[test]
fn votes_twice_X() {
    for_each_seed("votes_twice_X", |_| Ok(()));
}

/// The first call fails with the seeds 6 and 9, and the second with 3 and 8.
#[test]
fn calls_the_tester_twice() {
    for bad in [[6, 9], [3, 8]] {
        for_each_seed("calls_the_tester_twice", |seed| match bad.contains(&seed) {
            true => Err("five servers disagree".to_owned()),
            false => Ok(()),
        });
    }
}

#[test]
#[should_panic = "is lost"]
fn expects_a_failure() {
    for_each_seed("expects_a_failure", |seed| match seed {
        2 => Ok(()),
        4 => Err("another failure".to_owned()),
        _ => Err("a server is lost".to_owned()),
    });
}

#[test]
fn insists_on_real_time() {
    for_each_seed("insists_on_real_time", |_| Err("no worker".to_owned()));
}
