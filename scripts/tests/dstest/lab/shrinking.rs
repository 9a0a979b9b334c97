//! Fakes failing tests for `lab explain`. They do not use the tester, so they build in a second.

use std::env::var;

/// Reports a failed run, and writes its bundle.
fn fail(test: &str, rpcs: u64, hash: u32) {
    fail_with("disagreement", test, rpcs, hash);
}

/// All messages are the same, so only the kind tells failures apart.
fn fail_with(kind: &str, test: &str, rpcs: u64, hash: u32) {
    report_failure(&format!(r#""finding":{{"kind":"{kind}"}}"#), test, rpcs, hash);
}

fn report_failure(fields: &str, test: &str, rpcs: u64, hash: u32) {
    let seed = var("LAB_SEED").unwrap();
    let line = format!(
        r#"{{"test":"{test}","seed":"{seed}","verdict":"failed","virtual_s":2,"cpu_s":0,"rpcs":{rpcs},
        "panic":"wrong",{fields},"place":"a.rs:1:2","hash":"{hash:#018x}"}}"#
    );
    std::fs::write(var("LAB_REPORT").unwrap(), line.replace('\n', "") + "\n").unwrap();
    if let Ok(folder) = var("LAB_BUNDLE") {
        let folder = std::path::Path::new(&folder).join(format!("{test}-{seed}"));
        let facts = r#"{"format":1,"test":"","clock":"virtual","message":"two lead","time_s":2}"#;
        let story = r#"{"steps":[{"t":1500000000,"number":4,"text":"S1 crashes"}],"left_out":8}"#;
        std::fs::create_dir_all(&folder).unwrap();
        std::fs::write(folder.join("bundle.json"), facts).unwrap();
        std::fs::write(folder.join("story.json"), story).unwrap();
        let report = format!("S1 crashes, in {rpcs} RPCs\nbacktrace of S1:\n  apply\n");
        std::fs::write(folder.join("failure.txt"), report).unwrap();
        std::fs::write(folder.with_file_name("latest"), test).unwrap();
    }
    panic!();
}

/// Fails with 500 calls. The next trial aborts, the one after hangs, and the rest fail with 7
/// calls.
#[test]
fn shrinks() {
    let edits = var("LAB_EDITS").unwrap();
    let is_original = var("LAB_SEED").unwrap() == "0x1" && !edits.contains("fork");
    let is_first = |what| std::fs::File::create_new(what).is_ok();
    if is_original {
        fail("shrinks", 500, 1);
    } else if is_first("aborted") {
        std::process::abort();
    } else if is_first("hung") {
        std::thread::sleep(std::time::Duration::from_secs(1000));
    }
    fail("shrinks", 7, 2);
}

/// A get is wrong. With fewer clients the history is wrong, and other trials fail differently.
#[test]
fn wrong_get() {
    let edits = var("LAB_EDITS").unwrap();
    if edits.contains("clients:") {
        fail_with("wrong_history", "wrong_get", 9, 2);
    } else if var("LAB_SEED").unwrap() == "0x1" && !edits.contains("fork") {
        fail_with("wrong_result", "wrong_get", 500, 1);
    }
    fail_with("no_progress", "wrong_get", 4, 3);
}

/// Returns whether this trial differs from the original run with seed 1.
fn is_mutated_run() -> bool {
    let edits = var("LAB_EDITS").unwrap();
    var("LAB_SEED").unwrap() != "0x1" || !["st", "sw"].iter().any(|it| edits.starts_with(it))
}

/// Makes no progress, as `wrong_get` mostly does. Other bugs stop a single server, and spoil the
/// history.
#[test]
fn stalls() {
    let edits = var("LAB_EDITS").unwrap();
    if edits.contains("end:") {
        // The search for `wrong_get` may come here too.
        fail_with("wrong_history", "stalls", if edits.contains("clients:") { 9 } else { 30 }, 3);
    } else if is_mutated_run() {
        report_failure(r#""peers":1,"finding":{"kind":"no_progress"}"#, "stalls", 0, 2);
    }
    report_failure(r#""peers":3,"finding":{"kind":"no_progress"}"#, "stalls", 500, 1);
}

/// The shorter runs break a different rule.
#[test]
fn two_rules() {
    let (rule, rpcs) = if is_mutated_run() { (2, 5) } else { (1, 500) };
    let finding = format!(r#""finding":{{"kind":"broken_rule","breach":{{"rule":"a:{rule}"}}}}"#);
    report_failure(&finding, "two_rules", rpcs, rule);
}

/// Fails early, but goes on: for 500 calls, or for 900 in a changed run.
#[test]
fn goes_on() {
    let edits = var("LAB_EDITS").unwrap();
    let limit = edits.split_once("calls:").map_or(u64::MAX, |(_, most)| most.parse().unwrap());
    fail_with("violation", "goes_on", limit.min(if is_mutated_run() { 900 } else { 500 }), 1);
}

#[test]
fn differs() {
    fail("differs", 500, std::process::id());
}

/// Hangs. With seed 1, it hangs only when asked for a bundle.
#[test]
fn endless() {
    if var("LAB_SEED").unwrap() != "0x1" || var("LAB_BUNDLE").is_ok() {
        std::thread::sleep(std::time::Duration::from_secs(1000));
    }
    fail("endless", 500, 1);
}

/// As on a busy machine, the run and its replay together take more than two seconds.
#[test]
fn busy() {
    let millis = if var("LAB_BUNDLE").is_ok() { 2000 } else { 200 };
    std::thread::sleep(std::time::Duration::from_millis(millis));
    fail("busy", 500, 1);
}

/// Writes the first bundle, but never the second. No other test breaks its rule, so the search
/// finds no shorter run there.
#[test]
fn one_bundle() {
    if var("LAB_BUNDLE").is_ok() && std::fs::File::create_new("recorded").is_err() {
        std::thread::sleep(std::time::Duration::from_secs(1000));
    }
    report_failure(r#""finding":{"kind":"broken_rule","breach":{"rule":"b:1"}}"#, "one_bundle", 500, 1);
}

/// Fails with a report. When asked for a bundle, hangs while it holds the draft folder.
#[test]
fn slow_replay() {
    if let Ok(folder) = var("LAB_BUNDLE") {
        std::fs::create_dir_all(format!("{folder}/.draft-1-0")).unwrap();
        let lock = std::fs::File::create(format!("{folder}/.draft-1-0/.lock")).unwrap();
        lock.lock().unwrap();
        std::thread::sleep(std::time::Duration::from_secs(1000));
    }
    println!("500× S0 → S1");
    fail("slow_replay", 500, 1);
}
