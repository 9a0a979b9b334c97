//! Tests that the data of each release still opens. Never change a sample.
//!
//! `--servers 1 --max-raft-state 800` wrote most samples, so no peer can make up for a journal that
//! is misread. Each server with keys has a snapshot, and a log after it. In shardkv, g2 has joined
//! and left; the controller takes no snapshots.

use std::fs::{self, File};
use std::path::Path;

use crate::recover::recover;
use crate::repairs::copy_node;
use crate::support::{KVRAFT, KVRAFT1, SHARDKV, Store, copy, remove};

/// A size that fits each journal. The samples lack the sectors of zeros at their ends.
const JOURNAL_SIZE: u64 = 328_704;

/// Returns a store with the folder of a sample.
fn with_sample(program: &'static str, sample: &str) -> Store {
    let store = Store::new(program);
    let samples = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/stores/releases");
    copy(&samples.join(sample), &store.path(""));
    let entries = fs::read_dir(store.path("")).unwrap().map(|entry| entry.unwrap().path());
    for node in entries.filter(|path| path.is_dir()) {
        let journal = File::options().write(true).open(node.join("journal")).unwrap();
        journal.set_len(JOURNAL_SIZE).unwrap();
    }
    store
}

#[test]
fn a_cluster_continues_with_the_data_of_a_release() {
    // Only the logs have the second write of `a`, and `c`. `LONG` has caused the snapshots.
    for (program, sample, script, expected) in [
        (KVRAFT, "5b7197e4/kvraft", "get long", "one more\ntwo\nthree\nLONG\n"),
        (
            KVRAFT1,
            "5b7197e4/kvraft1",
            "get long",
            "one more (version 2)\ntwo (version 1)\nthree (version 1)\nLONG (version 1)\n",
        ),
        (
            SHARDKV,
            "5b7197e4/shardkv",
            "get d\njoin g2\nleave g1\nget e\nget a",
            "one more\ntwo\nthree\nfour\n\
             configuration 4: g1 has 0 1 2 3 4; g2 has 5 6 7 8 9\n\
             configuration 5: g2 has 0 1 2 3 4 5 6 7 8 9\nLONG\none more\n",
        ),
    ] {
        let store = with_sample(program, sample);
        let output = store.script("", &format!("get a\nget b\nget c\n{script}")).unwrap();
        assert_eq!(output.replace(&"x".repeat(800), "LONG"), expected, "{sample}");
        #[cfg(unix)]
        crate::commands::assert_nodes_are_private(&store);
    }
}

#[test]
fn a_cluster_of_a_release_migrates_without_a_node_that_has_lost_its_disk() {
    // This sample has three servers and the default limit of the log. s1 lacks the last write.
    let store = with_sample(KVRAFT, "5b7197e4/kvraft-3");
    remove(&store.path("s2"));
    store.ok("start");
    assert_eq!(store.ok("get k"), "250\n");
    assert!(store.error("restart s2").contains("so the node has lost its data"));
    store.ok("replace s2");
    assert!(store.script("", "kill s0\nget k").unwrap().ends_with("\n250\n"));
    // After the migration, a node rejects a legacy folder like any other foreign disk.
    copy(&with_sample(KVRAFT, "5b7197e4/kvraft-3").path("s0"), &store.path("s0"));
    assert!(store.error("restart s0").contains("s0 is not the disk that this node had"));
}

#[test]
fn a_cluster_of_a_release_keeps_its_identities() {
    // The release has replaced the disk of s2. s1 lacks the last write.
    let store = with_sample(KVRAFT, "edfd5597/kvraft-3");
    let old = with_sample(KVRAFT, "edfd5597/kvraft-3");
    assert_eq!(store.start(), "");
    assert_eq!(store.script("", "kill s0\nget a\nget k").unwrap(), "killed s0\none\n250\n");
    copy(&old.path("s0"), &store.path("s0"));
    assert!(store.error("restart s0").contains("s0 is an old copy, says disk-of-s0"));
    // Only the stored rosters know that this disk is foreign.
    copy(&with_sample(KVRAFT, "5b7197e4/kvraft-3").path("s1"), &old.path("s1"));
    remove(&old.path("disk-of-s1"));
    assert!(old.start().contains("s1 is from another cluster than s0 s2"));
}

#[test]
fn a_roster_of_a_release_may_have_a_gap() {
    // The release has migrated `5b7197e4/kvraft-3` while s2 was away.
    let store = with_sample(KVRAFT, "edfd5597/kvraft-gap");
    copy(&with_sample(KVRAFT, "5b7197e4/kvraft-3").path("s2"), &store.path("s2"));
    assert_eq!(store.script("", "kill s0\nget k").unwrap(), "killed s0\n250\n");
}

#[test]
fn a_cluster_of_a_release_remembers_its_starts_and_its_retired_disk() {
    // The release has replaced the disk of s2. s1 lacks the last write.
    let store = with_sample(KVRAFT, "1367befd/kvraft-3");
    assert_eq!(store.start(), "");
    assert_eq!(store.script("", "kill s0\nget a\nget k").unwrap(), "killed s0\none\n250\n");
    copy_node(&with_sample(KVRAFT, "1367befd/kvraft-3"), &store, "s0");
    assert!(store.error("restart s0").contains("s0 is an old copy, or has missed the restore"));
    // Only the stored rosters know that this disk is retired.
    let store = with_sample(KVRAFT, "1367befd/kvraft-3");
    copy_node(&with_sample(KVRAFT, "1367befd/kvraft-retired"), &store, "s2");
    assert!(store.start().contains("s2 is a disk that has been replaced"));
}

#[test]
fn a_cluster_that_a_release_has_recovered_starts_and_refuses_the_old_disks() {
    let store = with_sample(KVRAFT, "a4c7f734/kvraft-recovered");
    assert_eq!(store.start(), "");
    assert_eq!(store.script("", "kill s0\nget a\nget k").unwrap(), "killed s0\none\n250\n");
    let store = with_sample(KVRAFT, "a4c7f734/kvraft-recovered");
    copy_node(&with_sample(KVRAFT, "a4c7f734/kvraft-3"), &store, "s2");
    assert!(store.start().contains("s2 is from another cluster than s0 s1"));
}

#[test]
fn a_new_cluster_begins_from_a_disk_of_each_release() {
    for release in ["5b7197e4", "edfd5597", "1367befd", "a4c7f734"] {
        let store = Store::new(KVRAFT);
        recover(&store, &with_sample(KVRAFT, &format!("{release}/kvraft-3")), "s0").unwrap();
        assert_eq!(store.ok("get k"), "250\n", "{release}");
    }
}

#[test]
fn old_disks_lose_no_group_in_silence() {
    let old = with_sample(SHARDKV, "5b7197e4/shardkv");
    remove(&old.path("g2-0"));
    let mut new = Store::new(SHARDKV);
    assert!(recover(&new, &old, "ctrl-0 g1-0").unwrap_err().contains("each of g2,"));
    fs::remove_file(old.path("cluster")).unwrap();
    fs::remove_file(old.path("g2-0.log")).unwrap();
    new.options = "--groups 3".to_owned();
    assert!(recover(&new, &old, "ctrl-0 g1-0").unwrap_err().contains("each of g2 g3,"));
    new.options.clear();
    assert!(recover(&new, &old, "ctrl-0 g1-0").unwrap().contains("so 1 is a guess"));
}
