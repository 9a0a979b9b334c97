//! Tests `recover`, which creates a new cluster from one intact disk.

use std::fs;

use crate::machines::Machines;
use crate::repairs::copy_node;
use crate::support::{KVRAFT, KVRAFT1, SHARDKV, Store, copy, remove};

/// Runs `recover` on node folders of `old`. Strips the path of `old` from the output.
pub(crate) fn recover(new: &Store, old: &Store, nodes: &str) -> Result<String, String> {
    let folders = nodes.split(' ').map(|node| old.path(node));
    let output = new.command("recover").args(folders).output().unwrap();
    let text = |bytes| old.shortened(&String::from_utf8(bytes).unwrap());
    if output.status.success() { Ok(text(output.stdout)) } else { Err(text(output.stderr)) }
}

#[test]
fn a_cluster_goes_on_from_a_copy_of_a_rolling_backup_and_refuses_the_others() {
    let names = &["s0", "s1", "s2"];
    let mut machines = Machines::new(KVRAFT, names);
    let backup = Store::new(KVRAFT);
    machines.start(&[0, 1, 2]);
    machines.await_status("down", 0);
    for (node, name) in names.iter().enumerate() {
        machines.kill(&[node]);
        copy_node(&machines.stores[node], &backup, name);
        // Both other nodes have this write.
        machines.client().ok(&format!("append k {node}"));
        machines.start(&[node]);
        machines.await_status("down", 0);
    }
    machines.kill(&[0, 1, 2]);
    let new = Store::new(KVRAFT);
    let said = recover(&new, &backup, "s2").unwrap();
    assert!(said.contains("s0 s1 s2 is that of s2\nwrites that are not in this data are lost"));
    copy_node(&new, &machines.stores[0], "s0");
    copy_node(&new, &machines.stores[1], "s1");
    // s2 returns with its old disk, which has a longer log.
    machines.start(&[0, 1, 2]);
    let error = machines.last_words(2);
    assert!(error.contains("from another cluster than s0 s1") && error.contains("`recover`"));
    machines.client().ok("append k new");
    copy_node(&new, &machines.stores[2], "s2");
    machines.kill(&[0]);
    machines.start(&[2]);
    assert_eq!(machines.client().ok("get k"), "01new\n");
}

#[test]
fn the_old_disk_stays_and_the_new_cluster_has_its_snapshot_and_its_log() {
    let old = Store::new(KVRAFT1);
    let long = "x".repeat(800);
    let script = format!("kill s2\nput long {long}\nput k 1\nput k 2");
    old.script("--max-raft-state 800", &script).unwrap();
    remove(&old.path("s0"));
    remove(&old.path("s2"));
    assert!(old.error("get k").contains("`recover`"));
    let journal = fs::read(old.path("s1/journal")).unwrap();
    let new = Store::new(KVRAFT1);
    recover(&new, &old, "s1").unwrap();
    assert!(fs::read(old.path("s1/journal")).unwrap() == journal);
    let output = new.script("", "kill s1\nget k\nget long").unwrap();
    assert_eq!(output, format!("killed s1\n2 (version 2)\n{long} (version 1)\n"));
}

#[test]
fn a_cluster_with_shards_needs_one_disk_of_each_group() {
    let old = Store::new(SHARDKV);
    // With two servers, each disk has each acknowledged write.
    old.script("--servers 2 --groups 2", "join g2\nput a 1\nput f 2").unwrap();
    let other = Store::new(SHARDKV);
    other.ok("--servers 2 --groups 1 put a 3");
    copy(&other.path("g1-0"), &old.path("foreign"));
    let new = Store::new(SHARDKV);
    for (nodes, error) in [
        ("g1-0", "add a folder for each of ctrl g2,"),
        ("ctrl-0 g1-0", "add a folder for each of g2,"),
        ("ctrl-0 g1-0 g1-1 g2-0", "g1-0 and g1-1 are both disks of g1"),
        ("ctrl-0 foreign g2-0", "foreign is from another cluster than ctrl-0"),
    ] {
        let found = recover(&new, &old, nodes).unwrap_err();
        assert!(found.contains(error), "{found}");
    }
    assert!(recover(&new, &old, "g2-1 ctrl-1 g1-0").unwrap().contains("shards may be lost"));
    let output = new.script("", "get a\nget f\nleave g1\nget a\nget f").unwrap();
    assert_eq!(output, "1\n2\nconfiguration 3: g2 has 0 1 2 3 4 5 6 7 8 9\n1\n2\n");
}

#[test]
fn no_cluster_begins_from_a_wrong_disk_or_over_another_one() {
    let old = Store::new(KVRAFT);
    let mut new = Store::new(KVRAFT);
    let refuses = |new: &Store, old: &Store, nodes, error| {
        let found = recover(new, old, nodes).unwrap_err();
        assert!(found.contains(error), "{found}");
    };
    old.start();
    refuses(&new, &old, "s0", "stop it first");
    old.ok("stop");
    refuses(&old, &old, "s0", "already has a cluster");
    refuses(&new, &old, "s3", "s3 has no intact journal");
    refuses(&Store::new(KVRAFT1), &old, "s0", "s0 has the data of kvraft");
    let journal = fs::read(old.path("s1/journal")).unwrap();
    fs::write(old.path("s1/journal"), &journal[..700]).unwrap();
    refuses(&new, &old, "s1", "journal is damaged");

    let mut machines = Machines::new(KVRAFT, &["s0", "s1", "s2"]);
    machines.start(&[0]);
    machines.await_status("waits for", 1);
    machines.kill(&[0]);
    refuses(&new, &machines.stores[0], "s0", "has never joined a cluster");

    new.options = "--servers 1".to_owned();
    refuses(&new, &old, "s0", "must have the 3 nodes of the old one");
    assert_eq!(fs::read_dir(new.path("")).unwrap().count(), 0);
}
