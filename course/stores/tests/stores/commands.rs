//! Tests the commands of `lab cluster`, at the command line and in scripts.

use std::fs::{self, File};
use std::io::{BufRead, BufReader, Write};

use crate::machines::Machines;
use crate::support::{KVRAFT, KVRAFT1, SHARDKV, Store, eventually};

#[test]
fn a_script_runs_until_its_first_error_and_the_data_stays() {
    let mut store = Store::new(KVRAFT);
    let script =
        "\u{feff}put k 'a b' # two words\r\n\nkill s1\nappend k -1\nrestart\nget k\nget no";
    assert_eq!(store.script("", script).unwrap(), "ok\nkilled s1\nok\nrestarted s1\na b-1\n\n");
    let error = "error: line 2: there is no node s7: the nodes are s0 s1 s2\n";
    assert_eq!(store.script("", "heal\nkill s7\nput k lost").unwrap_err(), error);
    assert_eq!(store.ok("get k"), "a b-1\n");
    assert!(store.error("kill leader").starts_with("error: no cluster runs in "));
    store.program = KVRAFT1;
    assert!(store.error("get k").contains(" has the data of kvraft: "));
}

#[test]
fn a_get_creates_no_store_and_a_put_says_that_it_does() {
    let store = Store::new(KVRAFT);
    assert!(store.error("get k").contains(" has no cluster: "));
    assert_eq!(store.path("").read_dir().unwrap().count(), 0);
    for is_new in [true, false] {
        let output = store.command("put k v --servers 1").output().unwrap();
        assert!(output.status.success(), "{output:?}");
        assert_eq!(output.stderr.starts_with(b"created an empty cluster in "), is_new);
    }
}

#[test]
fn a_majority_serves_and_a_minority_does_not() {
    let store = Store::new(KVRAFT);
    store.ok("start");
    store.ok("put k 1");
    let cut = store.ok("partition leader").replace("cut off ", "");
    store.ok("append k 2");
    store.ok(&format!("restart {cut}"));
    assert_ne!(store.ok("kill leader").replace("killed ", ""), cut);
    assert!(store.error("get k --timeout 2").starts_with("error: no reply within 2s"));
    assert!(store.ok("status").ends_with(&format!("cut off: {cut}")));
    store.ok("heal");
    assert_eq!(store.ok("get k"), "12\n");
    assert_eq!(store.ok("stop"), "stopped\n");
    assert_eq!(store.ok("stop"), "no cluster runs\n");
}

#[test]
fn no_node_outlives_a_killed_supervisor() {
    let store = Store::new(KVRAFT);
    let mut shell = store.command("").spawn().unwrap();
    shell.stdin.as_mut().unwrap().write_all(b"heal\n").unwrap();
    BufReader::new(shell.stdout.as_mut().unwrap()).read_line(&mut String::new()).unwrap();
    let is_free =
        |node: &str| File::open(store.path(node).join("lock")).unwrap().try_lock().is_ok();
    assert!(!is_free("s0"));
    shell.kill().unwrap();
    shell.wait().unwrap();
    eventually("all nodes end", || ["s0", "s1", "s2"].into_iter().all(is_free));
}

#[test]
fn a_damaged_node_stops_and_the_others_serve() {
    let store = Store::new(KVRAFT);
    store.ok("put k v");
    let mut journal = fs::read(store.path("s1/journal")).unwrap();
    journal[520] ^= 1;
    fs::write(store.path("s1/journal"), &journal).unwrap();
    store.ok("start");
    assert_eq!(store.ok("get k"), "v\n");
    let error = store.error("restart s1");
    assert!(error.starts_with("error: s1 has stopped: s1"), "{error}");
    assert!(error.ends_with("journal is damaged at byte 512: the checksum is wrong\n"), "{error}");
    assert_eq!(fs::read(store.path("s1/journal")).unwrap(), journal);
}

#[test]
fn nodes_that_start_alone_find_each_other() {
    let mut machines = Machines::new(KVRAFT, &["s0", "s1", "s2"]);
    machines.start(&[0, 1, 2]);
    machines.await_status("down", 0);
    // Only the first start needs all nodes.
    machines.kill(&[1]);
    machines.start(&[0, 2]);
    assert_eq!(machines.client().script("", "put k v\nget k").unwrap(), "ok\nv\n");
    let mut client = Store::new(KVRAFT);
    client.token.clone_from(&machines.client().token);
    machines.addresses.reverse();
    let swapped = client.ok(&format!("--peers {} status", machines.addresses.join(",")));
    assert!(swapped.contains("is kvraft server s2 of 3, not kvraft server s0 of 3"), "{swapped}");
}

#[test]
fn each_command_names_a_wrong_token() {
    let mut machines = Machines::new(KVRAFT, &["s0", "s1", "s2"]);
    machines.start(&[0, 1, 2]);
    machines.await_status("down", 0);
    machines.kill(&[2]);
    let refusal = "is refused by s0 s1: set CLUSTER_TOKEN as it was at their start";
    machines.stores[2].token = None;
    let error = machines.stores[2].error("get k");
    assert_eq!(error, format!("error: a call without a token {refusal}\n"));
    machines.stores[2].token = Some("wrong".to_owned());
    let expected = format!("error: this token {refusal}");
    for line in ["put k v", "append k v", "status", "heal", "bench", "replace s2", ""] {
        assert_eq!(machines.stores[2].error(line).trim_end(), expected, "{line}");
    }
    machines.start(&[2]);
    assert_eq!(machines.last_words(2), expected);
}

#[test]
fn keys_and_values_may_look_like_options() {
    let store = Store::new(KVRAFT);
    store.ok("start --servers 1");
    assert_eq!(store.ok("put k -h") + &store.ok("append k --help"), "ok\nok\n");
    let output = store.script("", "get k\nput -h --timeout\nappend -h '-a b'").unwrap();
    assert_eq!(output, "-h--help\nok\nok\n");
    assert_eq!(store.ok("get -h"), "--timeout-a b\n");
}

#[test]
fn a_request_has_a_limit() {
    let store = Store::new(KVRAFT);
    store.ok("start --servers 1");
    let most = "x".repeat(1_572_863);
    assert_eq!(store.script("", &format!("put k {most}")).unwrap(), "ok\n");
    let refusal = "a key and its value may have 1572864 bytes together, not 1572865";
    for line in [format!("put kk {most}"), format!("append k y{most}"), format!("get kk{most}")] {
        assert!(store.script("", &line).unwrap_err().contains(refusal));
    }
    assert!(store.error("bench --value-size 1572865").contains(refusal));
    assert!(store.ok("get k").trim_end() == most);
}

/// Checks that only the owner can access the nodes' folders and logs.
#[cfg(unix)]
pub(crate) fn assert_nodes_are_private(store: &Store) {
    for path in fs::read_dir(store.path("")).unwrap().map(|entry| entry.unwrap().path()) {
        if path.is_dir() {
            assert_eq!((mode(&path), mode(&path.join("journal"))), (0o700, 0o600), "{path:?}");
        } else if path.extension().is_some_and(|it| it == "log") {
            assert_eq!(mode(&path), 0o600, "{path:?}");
        }
    }
}

#[cfg(unix)]
fn mode(path: &std::path::Path) -> u32 {
    std::os::unix::fs::PermissionsExt::mode(&fs::metadata(path).unwrap().permissions()) & 0o777
}

#[cfg(unix)]
#[test]
fn other_users_cannot_read_the_data() {
    let store = Store::new(KVRAFT);
    fs::remove_dir(store.path("")).unwrap();
    store.ok("start --servers 1");
    assert_eq!(mode(&store.path("")), 0o700);
    assert_nodes_are_private(&store);
}

#[test]
fn keys_have_versions_in_kvraft1() {
    let store = Store::new(KVRAFT1);
    store.ok("start --servers 1");
    assert_eq!(store.error("get k"), "error: there is no key \"k\"\n");
    let output = store.script("", "put k a\nput k b 1\nput k c\nget k").unwrap();
    assert_eq!(output, "ok\nok\nok\nc (version 3)\n");
    assert_eq!(store.error("put k d 1"), "error: the key \"k\" has another version\n");
    // The second run finds keys that have versions already.
    for _ in 0..2 {
        assert!(store.ok("bench --seconds 0.1 --keys 5").contains("history: linearizable"));
    }
}

#[test]
fn keys_move_with_their_shards() {
    let store = Store::new(SHARDKV);
    store.ok("start --servers 1 --groups 2");
    let output = store.script("", "put 0 a\nput 7 b\njoin g2\nleave g1").unwrap();
    assert!(output.ends_with("configuration 3: g2 has 0 1 2 3 4 5 6 7 8 9\n"), "{output}");
    assert_eq!(store.error("leave g2"), "error: one group must stay, to hold the shards\n");
    store.ok("stop");
    // A new clerk asks only g2, which replies when it has the shard.
    let output = store.script("", "get 0\nget 7\nkill g1\nget 0\nget 7").unwrap();
    assert_eq!(output, "a\nb\nkilled g1-0\na\nb\n");
}
