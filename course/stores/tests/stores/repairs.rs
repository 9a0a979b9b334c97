//! Tests cluster repairs, such as replaced disks that return and restores that miss a machine.

use crate::machines::Machines;
use crate::support::{KVRAFT, KVRAFT1, SHARDKV, Store, copy, remove};

/// Copies a node's data folder and its marker file.
pub(crate) fn copy_node(from: &Store, to: &Store, node: &str) {
    for name in [node, &format!("disk-of-{node}")] {
        copy(&from.path(name), &to.path(name));
    }
}

#[test]
fn a_replaced_disk_stops_when_it_returns_with_its_witness() {
    let store = Store::new(KVRAFT);
    let old = Store::new(KVRAFT);
    store.ok("put k old");
    copy_node(&store, &old, "s2");
    remove(&store.path("s2"));
    store.ok("replace s2");
    store.script("", "kill s1\nput k new").unwrap();
    copy_node(&old, &store, "s2");
    assert!(store.start().contains("s2 is a disk that has been replaced: "));
    store.ok("kill s0");
    assert!(store.error("restart s2").contains("s2 is a disk that has been replaced: "));
    assert_eq!(store.script("", "restart s0\nget k").unwrap(), "restarted s0\nnew\n");
}

#[test]
fn a_machine_that_has_missed_a_restore_stops_and_can_be_replaced() {
    let mut machines = Machines::new(KVRAFT, &["s0", "s1", "s2"]);
    let backup = Store::new(KVRAFT);
    machines.start(&[0, 1, 2]);
    machines.await_status("down", 0);
    machines.kill(&[0, 1, 2]);
    copy_node(&machines.stores[0], &backup, "s0");
    copy_node(&machines.stores[1], &backup, "s1");
    // s2 knows no later start of s0. Only the history of s1 separates the two.
    machines.start(&[1, 2]);
    machines.client().ok("put k before");
    machines.kill(&[1, 2]);
    copy_node(&backup, &machines.stores[0], "s0");
    copy_node(&backup, &machines.stores[1], "s1");
    // Restart more often than the restore has undone, so that start counts cannot reveal it.
    for _ in 0..2 {
        machines.start(&[0, 1]);
        machines.client().ok("put k after");
    }
    machines.kill(&[1]);
    machines.start(&[0, 2]);
    machines.await_status("down", 1);
    machines.client().error("get k --timeout 2");
    machines.start(&[1]);
    assert!(machines.last_words(2).contains("has missed the restore of s0 s1: "));
    machines.await_status("down", 1);
    machines.stores[2].ok("replace s2");
    machines.kill(&[0]);
    machines.start(&[2]);
    assert_eq!(machines.client().ok("get k"), "after\n");
}

#[cfg(unix)]
#[test]
fn a_peer_that_was_paused_during_a_replace_must_restart() {
    let mut machines = Machines::new(KVRAFT, &["s0", "s1", "s2", "s3", "s4"]);
    machines.start(&[0, 1, 2, 3, 4]);
    machines.await_status("down", 0);
    // Each leader of the other three has had replies from both of its peers.
    machines.kill(&[0, 1, 2, 3, 4]);
    machines.start(&[0, 1, 2]);
    machines.client().ok("put k v");
    let paused = machines.leader();
    let lost = (paused + 1) % 3;
    machines.signal(paused, "-STOP");
    machines.kill(&[lost]);
    machines.start(&[(paused + 2) % 3, 3, 4]);
    machines.await_status("down", 2);
    machines.stores[lost].ok(&format!("replace s{lost}"));
    machines.signal(paused, "-CONT");
    assert!(machines.last_words(paused).ends_with(&format!("disk of s{lost}: start it again")));
    machines.kill(&[3, 4]);
    machines.start(&[paused, lost]);
    assert_eq!(machines.client().ok("get k"), "v\n");
}

#[test]
fn the_other_groups_serve_while_one_has_lost_its_majority() {
    let store = Store::new(SHARDKV);
    store.ok("--groups 2 put k v");
    remove(&store.path("g2-0"));
    remove(&store.path("g2-1"));
    let warnings = store.start();
    assert!(warnings.contains("g2 has no majority") && !warnings.contains("replace"), "{warnings}");
    assert_eq!(store.ok("get k"), "v\n");
    assert!(store.error("replace g2-0").contains("backup of the whole cluster, or `recover`"));
}

#[test]
fn the_journals_make_up_for_a_lost_file_of_the_shape() {
    for (program, shape) in [(KVRAFT, "--servers 5"), (SHARDKV, "--servers 1 --groups 2")] {
        let mut store = Store::new(program);
        store.ok(&format!("{shape} put k v"));
        remove(&store.path("cluster"));
        assert!(store.error("--servers 3 get k").contains("has a cluster with --servers "));
        store.program = KVRAFT1;
        assert!(store.error("get k").contains("has the data of "));
        store.program = program;
        assert_eq!(store.ok("get k"), "v\n");
        store.ok(&format!("{shape} start"));
    }
}
