//! In-process tests of this crate. `course/stores` tests the binaries.

use std::assert_matches;
use std::sync::Arc;

use bytes::Bytes;
use clap::{CommandFactory, Parser};
use labrpc_socket::{Address, Serving};
use labrt::sync::Mutex;
use labrt::time::Duration;
use tempfile::TempDir;

use crate::bench::{CompletedOp, check, format_stats};
use crate::client::{Caller, NodeLink};
use crate::data_dir::{ClusterSize, DataDir};
use crate::host::Host;
use crate::identity::{Credentials, Identity, NodeDir};
use crate::layout::{Layout, NodeSelector};
use crate::options::{Command, Options, PromptLine, Task};
use crate::protocol::{Answer, Body, Call, Sender};
use crate::{Lab, Reply, Request, Server, Setup, Sharding, escape_args, node};

labrpc::service! {
    service Echo {
        /// Returns the bytes with `!` appended.
        fn echo(Bytes) -> Bytes;
    }
}

struct Echo;

impl EchoService for Echo {
    fn echo(&self, bytes: Bytes) -> Bytes {
        [&bytes[..], b"!"].concat().into()
    }
}

fn echo_server(_: Setup) -> Server {
    Server {
        services: vec![echo_service(Arc::new(Echo))],
        inspect: Box::new(|| (true, String::new())),
    }
}

const UNSHARDED_LAB: Lab = Lab {
    name: "echo",
    has_versions: false,
    server: echo_server,
    clerk: |_| panic!("the tests call the servers themselves"),
    sharding: None,
};

const SHARDED_LAB: Lab = Lab {
    sharding: Some(Sharding { server: echo_server, clerk: |_| panic!("no test needs one") }),
    ..UNSHARDED_LAB
};

fn options(line: &str) -> Options {
    Options::parse_from(format!("cluster {line}").split_whitespace())
}

fn loopback_peers(count: u16) -> String {
    (1..=count).map(|port| format!("127.0.0.1:{port}")).collect::<Vec<_>>().join(",")
}

#[test]
fn clap_accepts_the_definitions() {
    Options::command().debug_assert();
    PromptLine::command().debug_assert();
}

#[test]
fn selectors_resolve_to_nodes_groups_and_leaders() {
    let peers = options(&format!("--peers {}", loopback_peers(9)));
    let [plain, sharded] =
        [&UNSHARDED_LAB, &SHARDED_LAB].map(|lab| Layout::from_peers(lab, &peers).unwrap());
    for (layout, word, named) in [
        (&plain, "s2", NodeSelector::Nodes(2..3)),
        (&plain, "S2", NodeSelector::Nodes(2..3)),
        (&plain, "2", NodeSelector::Nodes(2..3)),
        (&plain, "leader", NodeSelector::Leader(0)),
        (&sharded, "all", NodeSelector::Nodes(0..9)),
        (&sharded, "ctrl-1", NodeSelector::Nodes(1..2)),
        (&sharded, "g2", NodeSelector::Nodes(6..9)),
        (&sharded, "g1-leader", NodeSelector::Leader(1)),
    ] {
        assert_eq!(layout.parse_selector(word).unwrap(), named, "{word}");
    }
    assert!(["leader", "g3", "g1-3", "1"].iter().all(|word| sharded.parse_selector(word).is_err()));
    assert_eq!(sharded.identity(4), "echo server g1-1 of 3");
}

#[test]
fn wrong_lists_of_peers_are_refused() {
    for (lab, peers, error) in [
        (&UNSHARDED_LAB, "127.0.0.1:1,127.0.0.1:1".to_owned(), "--peers has tcp:127.0.0.1:1 twice"),
        // Only the text is checked. Nothing connects to this address.
        (
            &UNSHARDED_LAB,
            "192.0.2.1:1".to_owned(),
            "tcp:192.0.2.1:1 is not loopback: set CLUSTER_TOKEN",
        ),
        (&SHARDED_LAB, loopback_peers(7), "--peers has 7 addresses: give 3 for the controller"),
    ] {
        let found = Layout::from_peers(lab, &options(&format!("--peers {peers}"))).err().unwrap();
        assert!(found.to_string().starts_with(error), "{found}");
    }
}

#[test]
fn version_1_data_dir_keeps_its_lab_and_size() {
    let folder = tempfile::tempdir().unwrap();
    let dir = DataDir(folder.path().to_owned());
    std::fs::write(dir.0.join("cluster"), "cluster 1: echo, 5 servers, 2 groups\n").unwrap();
    assert_eq!(
        dir.load_or_init_size(&SHARDED_LAB, &options("")).unwrap(),
        ClusterSize { group_size: 5, groups: 2 }
    );
    let error = |lab, line| dir.load_or_init_size(lab, &options(line)).unwrap_err().to_string();
    assert!(error(&SHARDED_LAB, "--servers 3").contains("has a cluster with --servers 5: "));
    assert!(error(&Lab { name: "other", ..UNSHARDED_LAB }, "").contains("has the data of echo: "));
}

/// Starts a node, and returns it with a layout that has its address.
fn echo_node(folder: &TempDir) -> (Serving, Layout, Arc<Identity>) {
    let addresses = vec![Host::Fixed("tcp:127.0.0.1:0".parse().unwrap())];
    let layout =
        Layout { lab: &UNSHARDED_LAB, group_size: 1, addresses, token: Some("secret".to_owned()) };
    let dir = DataDir(folder.path().to_owned());
    let (identity, persister) = Identity::open(NodeDir::new(&layout, 0, &dir)).unwrap();
    let serving = node::start(&identity, persister, None, Vec::new()).unwrap();
    let addresses = vec![Host::Fixed(serving.address().clone())];
    (serving, Layout { addresses, ..layout }, identity)
}

/// Calls a node directly, bypassing the client-side checks.
fn raw_call(layout: &Layout, from: Sender, argument: Body) -> Answer {
    let call = Call { from, method: "Echo.Echo".to_owned(), argument };
    NodeLink::to_node(layout, 0).rpc(Duration::from_mins(1), |node| node.call(&call)).unwrap()
}

#[test]
fn requests_and_replies_of_nodes_may_be_longer_than_a_frame() {
    let folder = tempfile::tempdir().unwrap();
    let (_serving, layout, identity) = echo_node(&folder);
    let peer = EchoClient::new(Caller::for_node(&layout, identity).client_end(0));
    let pattern: Vec<u8> = (0..251).collect();
    for size in [0, (1 << 20) - 8, (1 << 20) - 7, 17 << 20] {
        let bytes = Bytes::from(pattern.repeat(size / 251 + 1)).slice(..size);
        let reply = peer.echo(&bytes).unwrap();
        assert!(reply.strip_suffix(b"!") == Some(&bytes[..]), "{size} bytes");
    }
}

#[test]
fn a_node_answers_only_its_own_cluster() {
    let folder = tempfile::tempdir().unwrap();
    let (serving, layout, identity) = echo_node(&folder);
    let echo = |end| EchoClient::new(end).echo(&Bytes::new());
    let clerk = |lab, token| crate::connect(lab, &[serving.address().clone()], token).remove(0);
    assert_eq!(echo(clerk("echo", Some("secret"))), Some(Bytes::from("!")));
    assert_eq!(echo(clerk("echo", None)), None);
    assert_eq!(echo(clerk("other", Some("secret"))), None);
    let own = identity.credentials();
    let foreign = Credentials { node: 0, start: own.start ^ 2, roster: own.roster ^ 2 };
    let answer = raw_call(&layout, Sender::Node(foreign), Body::Whole(Bytes::new()));
    assert_matches!(answer, Answer::RosterMismatch);
    let answer = raw_call(&layout, Sender::Clerk(Some(foreign)), Body::Whole(Bytes::new()));
    assert_matches!(answer, Answer::Lost);
}

#[test]
fn an_unresolved_peer_is_down_and_may_return_at_a_new_address() {
    static DNS_RECORD: Mutex<Option<Address>> = Mutex::new(None);
    let mut options = options("--peers gamma:7000");
    options.peers = vec![Host::named("gamma:7000", |_| DNS_RECORD.lock().clone())];
    let mut layout = Layout::from_peers(&UNSHARDED_LAB, &options).unwrap();
    layout.token = Some("secret".to_owned());
    let link = NodeLink::to_node(&layout, 0);
    let limit = Duration::from_mins(1);
    let error = link.rpc(limit, |node| node.identity(&())).unwrap_err();
    assert_eq!(error, "cannot find the address of tcp:gamma:7000");
    let folders = [(); 3].map(|()| tempfile::tempdir().unwrap());
    let nodes = folders.each_ref().map(echo_node);
    // The call to the old address fails immediately or times out.
    for ((serving, _, identity), wait) in nodes.iter().zip([limit, limit, Duration::ZERO]) {
        *DNS_RECORD.lock() = Some(serving.address().clone());
        layout.addresses[0].resolve_within(limit).unwrap();
        link.rpc(wait, |_| None::<()>).unwrap_err();
        assert_eq!(link.rpc(limit, |node| node.export(&())).unwrap().0, identity.stamp());
    }
}

#[test]
fn a_peer_needs_a_host_and_a_port() {
    for text in ["gamma", ":7000", "gamma:0", "gamma:70000", "http://gamma:7000", "a b:1"] {
        assert!(Host::parse(text).is_err(), "{text}");
    }
}

#[test]
fn client_and_node_reject_an_oversized_clerk_request() {
    let folder = tempfile::tempdir().unwrap();
    let (_serving, layout, _) = echo_node(&folder);
    let long = Bytes::from(vec![0; 2_000_000]);
    for body in [Body::Whole(long.clone()), Body::Chunked { number: 1, size: long.len() }] {
        let Answer::CallerError(text) = raw_call(&layout, Sender::Clerk(None), body) else {
            panic!()
        };
        assert_eq!(text, "a request of 2000000 bytes is longer than the limit of 1638400");
    }
    let clerk = EchoClient::new(Caller::for_clerk(&layout).client_end(0));
    let panic = labrt::catch_panic(|| clerk.echo(&long)).unwrap_err();
    assert!(panic.contains("is longer than the limit of 1638400"), "{panic}");
}

#[test]
fn keys_and_values_may_begin_with_a_hyphen() {
    let parse = |line: &str| {
        let words = escape_args::escape::<Options>(line.split(' ').map(Into::into));
        match Options::try_parse_from(["cluster".into()].into_iter().chain(words)) {
            Ok(Options { task: Some(Task::Run(command)), timeout, .. }) => match command {
                Command::Get { key } => format!("{key} {timeout:?}"),
                Command::Put { key, value, .. } | Command::Append { key, value } => {
                    format!("{key} {value} {timeout:?}")
                }
                other => panic!("{other:?}"),
            },
            Ok(other) => panic!("{other:?}"),
            Err(error) => if error.use_stderr() { "error" } else { "help" }.to_owned(),
        }
    };
    for (line, expected) in [
        ("put k -h", "k -h 10s"),
        ("append k --help", "k --help 10s"),
        ("put --help -hV", "--help -hV 10s"),
        ("get -h", "-h 10s"),
        ("--timeout 1 put -k --timeout 2 --v", "-k --v 2s"),
        ("--data put get --timeout=3 -", "- 3s"),
        ("put k -- --data", "k --data 10s"),
        ("get -- --help", "--help 10s"),
        ("put k --data", "error"),
        ("put k --timeout 1", "error"),
        ("put k v -h", "error"),
        ("append k v -h", "error"),
        ("put k v --timout 1", "error"),
        ("put -h", "help"),
        ("get --help", "help"),
        ("put k v --help", "help"),
        ("kill -h", "help"),
        ("-h", "help"),
    ] {
        assert_eq!(parse(line), expected, "{line}");
    }
}

/// Returns operations on one key. Each takes 1 ms, and begins 10 ms after the one before.
fn sequential_history(operations: Vec<(Request, Reply)>) -> Vec<CompletedOp> {
    let entry = |(start, (request, reply))| {
        let [start, end] = [start, start + 1].map(Duration::from_millis);
        let value = if let Reply::Value(value, _) = &reply { value.as_str() } else { "" }.into();
        CompletedOp { client: 0, key: 0, request, reply, value, start, end }
    };
    (0..).step_by(10).zip(operations).map(entry).collect()
}

#[test]
fn the_check_finds_a_lost_write() {
    let folder = tempfile::tempdir().unwrap();
    let page = folder.path().join("history.html");
    let put = |value: &str, version| (Request::Put(value.into(), version), Reply::Done);
    let append = || (Request::Append("b".into()), Reply::Done);
    let get = |value: &str, version| (Request::Get, Reply::Value(value.into(), version));
    for (has_versions, operations, is_valid) in [
        (false, vec![put("a", 0), append(), get("ab", 0)], true),
        (true, vec![put("a", 7), put("b", 8), get("b", 9)], true),
        (false, vec![put("a", 0), append(), get("a", 0)], false),
        (true, vec![put("a", 7), put("b", 8), get("a", 8)], false),
        (true, vec![put("a", 7), get("old", 7)], false),
    ] {
        let verdict = check(sequential_history(operations), has_versions, &page);
        assert_eq!((verdict.is_ok(), page.exists()), (is_valid, !is_valid), "{verdict:?}");
    }
}

#[test]
fn stats_count_only_the_measured_operations() {
    let mut entries = sequential_history(vec![(Request::Get, Reply::NoKey); 12]);
    entries[10].end = Duration::from_millis(510);
    let expected = "10 operations in 0.5 s: 20 per second\n\
                    latency: p50 1.0ms, p99 410.0ms; longest time without service: 419.0ms\n";
    assert_eq!(
        format_stats(&entries, Duration::from_millis(10), Duration::from_millis(105)),
        expected
    );
}
