//! Tests that a node detects a data folder that is lost, foreign, swapped or outdated.

use std::fs;

use crate::machines::Machines;
use crate::support::{KVRAFT, SHARDKV, Store, copy, remove};

const THREE: &[&str] = &["s0", "s1", "s2"];
const ALL: &[usize] = &[0, 1, 2];

/// Returns three machines on which all nodes have run.
fn founded() -> Machines {
    let mut machines = Machines::new(KVRAFT, THREE);
    machines.start(ALL);
    machines.await_status("down", 0);
    machines
}

#[test]
fn a_node_without_its_own_folder_stops_while_no_peer_runs() {
    let (store, other) = (Store::new(KVRAFT), Store::new(KVRAFT));
    other.script("", "").unwrap();
    store.script("", "").unwrap();
    copy(&store.path("s2"), &store.path("old"));
    store.ok("start");
    store.script("", "put k 100\nkill s1\nput k 250\nkill s0 s2").unwrap();
    let (folder, own) = (store.path("s2"), store.path("own"));
    copy(&folder, &own);
    let empty = || {
        remove(&folder);
        fs::create_dir(&folder).unwrap();
    };
    let cases: [(&dyn Fn(), &str); 7] = [
        (
            &|| remove(&folder),
            "s2 has lost its data: put the right folder back, or run `replace s2`",
        ),
        (&empty, "s2 has lost its data: "),
        (&|| remove(&folder.join("journal")), "s2 has lost its data: "),
        (&|| copy(&other.path("s2"), &folder), "s2 is not the disk that this node had"),
        (&|| copy(&other.path("s2/journal"), &folder.join("journal")), "s2 is not the disk"),
        (&|| copy(&store.path("s1"), &folder), "belongs to kvraft server s1 of 3"),
        (&|| copy(&store.path("old"), &folder), "s2 is an old copy"),
    ];
    for (damage, expected) in cases {
        damage();
        let error = store.error("restart s2");
        assert!(error.contains(expected) && error.lines().count() == 1, "{error}");
        copy(&own, &folder);
    }
    assert_eq!(store.script("", "restart s1 s2\nget k").unwrap(), "restarted s1 s2\n250\n");
}

#[test]
fn a_cluster_without_any_of_its_folders_does_not_begin_anew() {
    let store = Store::new(SHARDKV);
    store.ok("--servers 1 --groups 2 put k v");
    remove(&store.path("g1-0"));
    assert!(store.error("get k --timeout 1").contains("g1-0 has lost its data: "));
    ["ctrl-0", "g2-0"].iter().for_each(|node| remove(&store.path(node)));
    let advice =
        ", or restore a backup of the whole cluster, or `recover` from one intact folder\n";
    assert!(store.error("get k").ends_with(advice));
}

#[test]
fn an_empty_disk_waits_although_a_majority_has_never_met_it() {
    let mut machines = Machines::new(KVRAFT, THREE);
    machines.start(&[0, 2]);
    machines.await_status("waits for s1: ", 2);
    machines.start(&[1]);
    machines.client().ok("put k v");
    machines.await_status("down", 0);
    machines.kill(ALL);
    [1, 2].iter().for_each(|&node| machines.stores[node].wipe());
    machines.start(&[1, 2]);
    machines.await_status("waits for s0: ", 2);
    machines.client().error("get k --timeout 1");
    machines.start(&[0]);
    assert_eq!(
        machines.last_words(2),
        "error: s2 is new, but s0 has run without it, so the node has lost its data: put the \
         right folder back, or run `replace s2` if most of its group is intact, or else restore a \
         backup of the whole cluster, or `recover` from one intact folder"
    );
}

#[test]
fn the_peers_expose_a_machine_of_another_cluster() {
    let (mut machines, mut other) = (founded(), founded());
    other.client().ok("put k foreign");
    other.kill(ALL);
    machines.client().ok("put k own");
    machines.kill(ALL);
    copy(&other.stores[2].path(""), &machines.stores[2].path(""));
    machines.start(&[1, 2]);
    machines.client().error("get k --timeout 1.5");
    machines.start(&[0]);
    assert!(machines.last_words(2).starts_with("error: s2 is from another cluster than s0 s1: "));
    assert_eq!(machines.client().ok("get k"), "own\n");
}

#[test]
fn the_controller_exposes_a_whole_group_that_is_lost_or_foreign() {
    let new = || {
        let mut machines = Machines::new(SHARDKV, &["ctrl-0", "g1-0", "g2-0"]);
        machines.start(ALL);
        machines.client().script("", "join g1\nput k v").unwrap();
        machines.kill(&[1]);
        machines
    };
    let (mut machines, other) = (new(), new());
    machines.stores[1].wipe();
    machines.start(&[1]);
    assert!(machines.last_words(1).contains("so the node has lost its data"));
    copy(&other.stores[1].path(""), &machines.stores[1].path(""));
    machines.start(&[1]);
    assert!(machines.last_words(1).contains("is from another cluster than ctrl-0"));
}

#[test]
fn a_longer_list_of_peers_adds_a_group() {
    let mut machines = Machines::new(SHARDKV, &["ctrl-0", "g1-0", "g2-0"]);
    let all = machines.client().options.clone();
    machines.stores.iter_mut().for_each(|it| it.options.truncate(all.rfind(',').unwrap()));
    machines.start(&[0, 1]);
    machines.client().script("", "join g1\nput k v").unwrap();
    machines.stores.iter_mut().for_each(|it| it.options.clone_from(&all));
    machines.start(ALL);
    assert!(machines.client().script("", "join g2\nleave g1\nget k").unwrap().ends_with("\nv\n"));
}

#[test]
fn a_machine_gets_a_new_disk_after_its_peers_have_restarted() {
    let mut machines = founded();
    let leader = machines.leader();
    let (lost, behind) = ((leader + 1) % 3, (leader + 2) % 3);
    machines.kill(&[behind]);
    machines.client().ok("put k v");
    let replace = format!("replace s{lost}");
    assert!(machines.stores[lost].error(&replace).contains(" runs: "));
    machines.kill(&[lost]);
    machines.stores[lost].wipe();
    assert!(machines.stores[lost].error(&replace).contains("a majority of the cluster must run"));
    machines.start(&[behind]);
    machines.await_status("down", 1);
    assert!(machines.stores[lost].error(&replace).starts_with("error: restart "));
    machines.start(&[leader, behind]);
    machines.await_status("down", 1);
    machines.stores[lost].ok(&replace);
    machines.kill(&[leader]);
    machines.start(&[lost]);
    assert_eq!(machines.client().ok("get k"), "v\n");
}

/// `LAB_RUNS=n` multiplies the rounds.
#[test]
fn random_kills_with_lost_and_swapped_folders_lose_no_write() {
    let runs: u64 = std::env::var("LAB_RUNS").map_or(1, |runs| runs.parse().unwrap());
    let (mut machines, mut foreign) = (founded(), founded());
    foreign.client().ok("put k foreign");
    foreign.kill(ALL);
    let (mut rng, mut expected) = (labrt::rng(), String::new());
    let aside = Store::new(KVRAFT);
    for round in 0..2 * runs {
        // One node misses a write, and one that has it loses its disk. They are a majority.
        let behind = rng.below(3) as usize;
        let victim = (behind + 1 + rng.below(2) as usize) % 3;
        machines.kill(&[behind]);
        machines.client().ok(&format!("append k {round};"));
        expected += &format!("{round};");
        machines.kill(ALL);
        let (name, fault) = (THREE[victim], rng.below(7));
        let store = &machines.stores[victim];
        copy(&store.path(""), &aside.path(""));
        match fault {
            0 => store.wipe(),
            1 => remove(&store.path(name)),
            2 => remove(&store.path(name).join("journal")),
            3 => copy(&foreign.stores[victim].path(""), &store.path("")),
            4 => copy(&foreign.stores[victim].path(name), &store.path(name)),
            5 => copy(&machines.stores[behind].path(THREE[behind]), &store.path(name)),
            _ => copy(&machines.stores[behind].path(""), &store.path("")),
        }
        let case = format!("round {round}: fault {fault} of {name}, s{behind} is behind");
        machines.start(&[behind, victim]);
        if let Ok(value) = machines.client().script("get k --timeout 1.5", "") {
            assert_eq!(value.trim(), expected, "{case}");
        }
        // Also kill nodes during startup, when they write their stamp and their marker file.
        for _ in 0..3 {
            machines.start(&[rng.below(3) as usize]);
            labrt::thread::sleep(labrt::time::Duration::from_millis(rng.below(30)));
        }
        machines.kill(ALL);
        machines.start(&[behind, 3 - behind - victim]);
        if rng.chance(1, 2) {
            machines.await_status("down", 1);
            machines.stores[victim].ok(&format!("replace {name}"));
        } else {
            copy(&aside.path(""), &machines.stores[victim].path(""));
        }
        machines.start(&[victim]);
        assert_eq!(machines.client().ok("get k").trim(), expected, "{case}");
    }
}
