//! The binary behind `lab cluster kvraft`. It uses only the API that the lab's tests use.

use cluster::{Lab, Setup};
use kvraft::{Clerk, KvServer};

static LAB: Lab = Lab {
    name: "kvraft",
    has_versions: false,
    server: |Setup { peers, me, persister, max_raft_state, .. }| {
        cluster::server!(KvServer::make(peers, me, persister, max_raft_state))
    },
    clerk: |ends| cluster::clerk!(Clerk::new(ends.first)),
    sharding: None,
};

fn main() -> std::process::ExitCode {
    cluster::main(&LAB)
}
