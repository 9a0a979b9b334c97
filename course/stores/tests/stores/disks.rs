//! Tests a cluster under power cuts and disk failures, which `power_cut.rs` injects.

use std::fs;
use std::path::Path;
use std::process::Command;

use crate::support::{KVRAFT, Store, eventually};

/// Lets rustfmt find the file.
#[cfg(any())]
#[path = "power_cut.rs"]
mod power_cut;

/// Returns a store whose nodes lose what they have not synced when they are killed.
fn with_power_cuts() -> Store {
    let mut store = Store::new(KVRAFT);
    let source = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/stores/power_cut.rs");
    let mut rustc = Command::new(std::env::var_os("RUSTC").unwrap_or("rustc".into()));
    rustc.args(["--edition=2024", "--crate-type=cdylib", "-o"]).arg(store.path("power_cut.so"));
    assert!(rustc.arg(source).status().unwrap().success());
    store.preload = Some(store.path("power_cut.so"));
    store
}

#[test]
fn no_acknowledged_write_is_lost_in_a_power_cut() {
    let store = with_power_cuts();
    let bench = "bench --kills 6 --seconds 0 --append --keys 20 --reads 5 --max-raft-state 20000";
    let report = store.ok(bench);
    assert!(
        report.contains("2 of all nodes") && report.contains("history: linearizable"),
        "{report}"
    );
}

#[test]
fn no_reply_leaves_before_the_sync_and_a_failure_stops_the_node() {
    let store = with_power_cuts();
    store.ok("start --servers 1");
    store.ok("put k kept");
    fs::write(store.path("s0/sync-hangs"), "").unwrap();
    assert!(store.error("put k lost --timeout 1").starts_with("error: no reply within 1s"));
    store.ok("kill s0");
    fs::remove_file(store.path("s0/sync-hangs")).unwrap();
    for (fault, line) in [
        ("s0/sync-fails", "cannot sync s0/journal: Input/output error (os error 5)"),
        ("s0/is-full", "cannot write s0/journal: No space left on device (os error 28)"),
    ] {
        store.ok("restart s0");
        assert_eq!(store.ok("get k"), "kept\n");
        fs::write(store.path(fault), "").unwrap();
        store.error("put k lost --timeout 1");
        eventually("the node stops", || store.ok("status").ends_with(&format!("{line}\n")));
        assert!(store.error("restart").starts_with("error: s0 has stopped: cannot "));
        fs::remove_file(store.path(fault)).unwrap();
    }
    store.ok("restart");
    assert_eq!(store.ok("get k"), "kept\n");
}

#[test]
fn a_file_system_without_sync_is_named() {
    let store = with_power_cuts();
    fs::create_dir(store.path("s1")).unwrap();
    for (folder, file) in [("", "cluster"), ("s1", "s1/journal.new")] {
        let fault = store.path(folder).join("sync-is-unsupported");
        fs::write(&fault, "").unwrap();
        let error = store.error("put k v");
        assert!(error.contains(&format!("{file} is on a file system that cannot sync")), "{error}");
        assert!(error.ends_with(": keep the data on a local disk\n"), "{error}");
        fs::remove_file(fault).unwrap();
    }
    store.ok("put k v");
}

#[test]
fn no_request_leaves_before_the_sync() {
    let store = with_power_cuts();
    store.ok("start");
    let with_value = || {
        let raft_state =
            |row: &str| row.split_whitespace().nth(4).unwrap().parse::<usize>().unwrap();
        store.ok("status").lines().skip(1).filter(|row| raft_state(row) > 10_000).count()
    };
    // On a busy machine, the cluster can be between two leaders when the disks stop.
    eventually("a leader takes the value", || {
        let hangs = ["s0", "s1", "s2"].map(|node| store.path(node).join("sync-hangs"));
        hangs.iter().for_each(|file| _ = fs::remove_file(file));
        store.ok("put k short");
        hangs.iter().for_each(|file| fs::write(file, "").unwrap());
        store.error(&format!("put k {} --timeout 1", "x".repeat(10_000)));
        with_value() > 0
    });
    assert_eq!(with_value(), 1, "only the leader has the value");
}
