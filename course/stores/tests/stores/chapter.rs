//! Runs the commands that the guide "Operate your store" gives for backups and lost disks.

use std::fs;
use std::os::unix::fs::{PermissionsExt, symlink};
use std::process::{Command, Output};

use crate::support::{KVRAFT, Store, remove};

const CHAPTER: &str = include_str!("../../../../docs/store-operations.md");

const BACK_UP: &str = "tar -chzf";
const RESTORE: &str = "tar -xzf";
const REPLACE: &str = "kvraft replace s2";
const RECOVER: &str = "kvraft recover";

/// Returns a store whose folder is a workspace.
fn workspace() -> Store {
    let mut store = Store::new(KVRAFT);
    store.options = format!("--data={}", store.path("cluster-data/kvraft").display());
    fs::create_dir(store.path("scripts")).unwrap();
    let lab = format!("shift 2\nexec '{KVRAFT}' --timeout 60 \"$@\"\n");
    fs::write(store.path("scripts/lab"), lab).unwrap();
    store
}

/// Runs the block of the chapter that contains this command. As in a terminal, a failed command
/// does not end it.
fn run(store: &Store, command: &str) -> Output {
    run_with(store, command, "-c")
}

fn run_with(store: &Store, command: &str, options: &str) -> Output {
    let mut blocks = CHAPTER.split("```").filter_map(|block| block.strip_prefix("sh\n"));
    let block = blocks.find(|block| block.contains(command)).expect("the chapter has the command");
    let block = block.replace("scripts/lab", "sh scripts/lab");
    Command::new("sh").args([options, &block]).current_dir(store.path("")).output().unwrap()
}

fn follow(store: &Store, command: &str) {
    let output = run_with(store, command, "-ec");
    assert!(output.status.success(), "{output:?}");
}

#[test]
fn a_backup_brings_a_cluster_back() {
    let store = workspace();
    store.ok("start");
    store.ok("put k saved");
    follow(&store, BACK_UP);
    let mode = fs::metadata(store.path("backup.tar.gz")).unwrap().permissions().mode();
    assert_eq!(mode & 0o077, 0);
    store.script("", "put k later\nkill s0 s1").unwrap();
    remove(&store.path("cluster-data/kvraft/s0"));
    follow(&store, RESTORE);
    assert_eq!(store.script("", "restart all\nget k").unwrap(), "restarted s0 s1 s2\nsaved\n");
}

#[test]
fn a_backup_follows_links_and_no_step_destroys_data() {
    let store = workspace();
    fs::create_dir_all(store.path("cluster-data/kvraft")).unwrap();
    fs::create_dir(store.path("disk")).unwrap();
    symlink(store.path("disk"), store.path("cluster-data/kvraft/s0")).unwrap();
    store.ok("--servers 1 put k v");
    fs::write(store.path("backup.tar.gz"), "damaged").unwrap();
    assert!(!run(&store, RESTORE).status.success());
    assert_eq!(store.ok("get k"), "v\n");
    follow(&store, BACK_UP);
    let mut paths = fs::read_dir(store.path("")).unwrap().map(|entry| entry.unwrap().path());
    assert!(paths.any(|path| fs::read(path).is_ok_and(|bytes| bytes == b"damaged")));
    store.ok("stop");
    remove(&store.path("disk"));
    follow(&store, RESTORE);
    assert_eq!(store.ok("get k"), "v\n");
}

#[test]
fn a_cluster_goes_on_after_a_lost_disk() {
    let store = workspace();
    // Only s0 and s2 have the write, and in the end s0 is down.
    store.script("", "put k 100\nkill s1\nput k 250").unwrap();
    remove(&store.path("cluster-data/kvraft/s2"));
    follow(&store, REPLACE);
    assert_eq!(store.script("", "kill s0\nget k").unwrap(), "killed s0\n250\n");
}

#[test]
fn a_cluster_goes_on_from_one_disk() {
    let store = workspace();
    store.script("", "put k 100\nkill s1\nput k 250").unwrap();
    remove(&store.path("cluster-data/kvraft/s0"));
    remove(&store.path("cluster-data/kvraft/s1"));
    follow(&store, RECOVER);
    assert_eq!(store.script("", "kill s2\nget k").unwrap(), "killed s2\n250\n");
}

#[test]
fn no_empty_cluster_starts_after_a_failed_step() {
    let store = workspace();
    for command in [RESTORE, RECOVER] {
        assert!(!run(&store, command).status.success(), "{command}");
        assert!(!store.path("cluster-data/kvraft/s0").exists(), "{command}");
    }
}
