//! The binary behind `lab cluster kvraft1`. It uses only the API that the lab's tests use.

use cluster::{Lab, Reply, Request, Setup};
use kvraft1::{Clerk, KvServer};
use kvsrv1::{KvClerk, KvError};

static LAB: Lab = Lab {
    name: "kvraft1",
    has_versions: true,
    server: |Setup { peers, me, persister, max_raft_state, .. }| {
        cluster::server!(KvServer::make(peers, me, persister, max_raft_state))
    },
    clerk: |ends| {
        let clerk = Clerk::new(ends.first);
        Box::new(move |key, request| call(&clerk, key, request))
    },
    sharding: None,
};

fn call(clerk: &Clerk, key: &str, request: &Request) -> Reply {
    let result = match request {
        Request::Get => clerk.get(key).map(|(value, version)| Reply::Value(value, version)),
        Request::Put(value, version) => clerk.put(key, value, *version).map(|()| Reply::Done),
        Request::Append(_) => unreachable!("a lab with versions has no append"),
    };
    match result {
        Ok(reply) => reply,
        Err(KvError::NoKey) => Reply::NoKey,
        Err(KvError::WrongVersion) => Reply::WrongVersion,
        Err(KvError::Maybe) => Reply::Maybe,
        Err(error) => panic!("it has returned {error:?}, which is an error for servers"),
    }
}

fn main() -> std::process::ExitCode {
    cluster::main(&LAB)
}
