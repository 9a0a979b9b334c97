//! Tests of what only this crate has: sessions, and the client side of a service.
//!
//! The service here runs on a single server. These tests check that each request
//! takes effect once, and that a client finds the leader. They do not check
//! replication.

// A test's name ends in the tag of its part, in capitals.
#![allow(non_snake_case)]

use std::collections::BTreeMap;
use std::sync::Arc;

use labrpc::{ClientEnd, Service};
use labrt::sync::Mutex;
use labrt::thread::sleep;
use labrt::time::Duration;
use rsm::{NotLeader, RequestId, Requests, Servers, Sessions};
use serde::{Deserialize, Serialize};
use tester::kv::{Harness, Mix};
use tester::{Cluster, Net, Node, ensure, ensure_eq};

labrpc::service! {
    /// The calls from clerks to the server.
    service Store {
        /// Returns the value of a key.
        fn get(String) -> Result<String, NotLeader>;
        /// Changes the value of a key. Returns the value before the change.
        fn write(Write) -> Result<String, NotLeader>;
    }
}

/// A change of a value.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Write {
    id: RequestId,
    key: String,
    /// Whether the text is added to the value, or replaces it.
    appends: bool,
    text: String,
}

/// The state of the service.
#[derive(Default)]
struct State {
    values: BTreeMap<String, String>,
    sessions: Sessions<String>,
}

/// The server.
#[derive(Clone, Default)]
struct StoreNode(Arc<Mutex<State>>);

impl StoreService for StoreNode {
    fn get(&self, key: String) -> Result<String, NotLeader> {
        Ok(self.0.lock().values.get(&key).cloned().unwrap_or_default())
    }

    fn write(&self, write: Write) -> Result<String, NotLeader> {
        let Write { id, key, appends, text } = write;
        let State { values, sessions } = &mut *self.0.lock();
        let value = values.entry(key).or_default();
        let new = if appends { format!("{value}{text}") } else { text };
        // If `once` returns no reply, the client has made a later request, and no longer
        // waits.
        Ok(sessions.once(id, || std::mem::replace(value, new)).unwrap_or_default())
    }
}

impl Node for StoreNode {
    fn services(&self) -> Vec<Service> {
        vec![store_service(Arc::new(self.clone()))]
    }

    fn kill(&self) {}

    fn is_leader(&self) -> bool {
        true
    }
}

/// A client of the service.
struct Clerk {
    servers: Servers<StoreClient>,
    requests: Requests,
}

impl Clerk {
    fn new(ends: Vec<ClientEnd>) -> Self {
        let servers = ends.into_iter().map(StoreClient::new).collect();
        Clerk { servers: Servers::new(servers), requests: Requests::new() }
    }

    fn write(&self, key: &str, appends: bool, text: &str) -> String {
        let (id, key, text) = (self.requests.next(), key.to_owned(), text.to_owned());
        let write = Write { id, key, appends, text };
        self.servers.ask(|server| server.write(&write))
    }
}

impl tester::kv::Clerk for Clerk {
    fn get(&self, key: &str) -> String {
        self.servers.ask(|server| server.get(&key.to_owned()))
    }

    fn put(&self, key: &str, value: &str) {
        self.write(key, false, value);
    }

    fn append(&self, key: &str, value: &str) -> Option<String> {
        Some(self.write(key, true, value))
    }
}

#[test]
fn late_requests_X() {
    tester::test("Test: late requests", |ctx| {
        ctx.checks_rules("kvraft:9");
        let cluster = Cluster::new(ctx, 1, Net::Reliable, |_| StoreNode::default());
        let harness = Harness::new(cluster, Clerk::new);
        let clients = Mix::start(&harness);
        sleep(Duration::from_secs(1));
        clients.stop();
    });
}

/// The reply to a client's latest request is not the reply to an earlier one.
#[test]
fn an_old_request_gets_no_reply_X() {
    tester::test("Test: an old request", |ctx| {
        ctx.checks_rules("kvraft:9");
        let (requests, mut sessions) = (Requests::new(), Sessions::new());
        let [old, new] = [requests.next(), requests.next()];
        ensure!(sessions.is_empty(), WrongResult, "new sessions are not empty");
        ensure_eq!(sessions.once(old, || "old"), Some("old"), WrongResult);
        ensure_eq!(sessions.once(new, || "new"), Some("new"), WrongResult);
        ensure_eq!(
            sessions.once(old, || "again"),
            None,
            WrongResult,
            "the reply to an old request"
        );
        ensure_eq!(sessions.latest(new.client), Some(&(new.sequence, "new")), WrongResult);
        ensure!(!sessions.is_empty(), WrongResult, "the sessions are empty after two requests");
    });
}

#[test]
fn a_client_finds_every_leader_X() {
    tester::test("Test: the search for the leader", |ctx| {
        ctx.checks_rules("kvraft:8");
        let servers = Servers::new(vec![0, 1, 2]);
        for leader in [2, 1, 0, 1] {
            let call = |&server: &i32| Some((server == leader).then_some(server).ok_or(NotLeader));
            ensure_eq!(
                servers.ask_once(call),
                Some(leader),
                WrongResult,
                "the server that has answered"
            );
        }
    });
}
