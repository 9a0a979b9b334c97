//! Tests the replicated state machine with a list of numbers.

use std::io;
use std::sync::Arc;

use labrpc::{Network, Service};
use labrt::channel::unbounded;
use labrt::thread;
use labrt::time::Duration;
use paxos::{Acceptor, Limits, Paxos, Replica, Saved, StateMachine, Storage};
use tester::{Cluster, Net, Node, ensure, ensure_eq};

/// Appends numbers, and returns the whole list.
struct List(Vec<u64>);

impl StateMachine for List {
    type Op = u64;
    type Reply = Vec<u64>;

    fn apply(&mut self, op: u64) -> Vec<u64> {
        self.0.push(op);
        self.0.clone()
    }
}

struct Server(Arc<Replica<List>>);

impl Node for Server {
    fn services(&self) -> Vec<Service> {
        vec![self.0.paxos_service()]
    }

    fn kill(&self) {
        self.0.kill();
    }

    fn is_leader(&self) -> bool {
        true
    }
}

#[test]
fn servers_execute_the_same_operations_in_the_same_order() {
    tester::test("Test: replicated list", |ctx| {
        let cluster = Cluster::new(ctx, 3, Net::Unreliable, |setup| {
            Server(Replica::make(setup.ends, setup.me, List(Vec::new())))
        });
        let submit = |i: u64| {
            let server = cluster.node(i as usize % 3).expect("the server is alive");
            ctx.spawn("client", move || server.0.submit(i).expect("the server is alive"))
        };
        let clients: Vec<_> = (0..30).map(submit).collect();
        let mut lists: Vec<_> = clients.into_iter().map(|client| client.join()).collect();
        lists.sort_by_key(Vec::len);
        let longest = lists.pop().expect("there are 30 lists");
        ensure!(
            lists.iter().all(|list| longest.starts_with(list)),
            Disagreement { found: lists },
            "each list must be a prefix of {longest:?}: {lists:?}"
        );
        let mut sorted = longest;
        sorted.sort();
        ensure_eq!(sorted, (0..30).collect::<Vec<_>>(), WrongResult, "the executed operations");
    });
}

/// A disk that has no space for votes.
struct FullDisk;

impl Storage for FullDisk {
    fn save(&self, _: u64, _: &Acceptor) -> io::Result<()> {
        Err(io::Error::other("the disk is full"))
    }

    fn save_limits(&self, _: Limits) -> io::Result<()> {
        Ok(())
    }
}

/// A simulation would end with the panic that reports the error. So this test runs outside of
/// one.
#[test]
fn no_caller_waits_for_a_server_whose_disk_has_failed() {
    let peers = vec![Network::new().make_end("a")];
    let paxos = Paxos::restore(peers, 0, Saved::new(), FullDisk);
    let replica = Replica::resume(paxos, 0, List(Vec::new()));
    let (reply_tx, replies) = unbounded();
    for op in 0..3 {
        let (replica, reply_tx) = (Arc::clone(&replica), reply_tx.clone());
        thread::go("client", move || _ = reply_tx.send(replica.submit(op)));
    }
    for _ in 0..3 {
        assert_eq!(replies.recv_timeout(Duration::from_secs(10)), Ok(None));
    }
    assert!(replica.paxos().is_killed());
}
