//! The binary behind `lab cluster shardkv`. It uses only the API that the lab's tests use.

use std::collections::BTreeMap;

use cluster::{Config, Controller, Lab, Setup, Sharding};
use shardkv::{Clerk, ShardKv};

// A separate import group, because the crate's name in other years sorts differently.
use shardctrler::ShardCtrler;

static LAB: Lab = Lab {
    name: "shardkv",
    has_versions: false,
    server: |Setup { peers, me, persister, max_raft_state: limit, gid, ends }| {
        cluster::server!(ShardKv::make(peers, me, persister, limit, gid, ends.first, ends.by_name))
    },
    clerk: |ends| cluster::clerk!(Clerk::new(ends.first, ends.by_name)),
    sharding: Some(Sharding {
        server: |it| cluster::server!(ShardCtrler::make(it.peers, it.me, it.persister)),
        clerk: |ends| Box::new(Admin(shardctrler::Clerk::new(ends.first))),
    }),
};

struct Admin(shardctrler::Clerk);

// A clerk may return nothing for a change. The command prints the configuration that results.
#[allow(clippy::let_unit_value)]
impl Controller for Admin {
    fn join(&self, groups: &BTreeMap<u64, Vec<String>>) {
        let _ = self.0.join(groups);
    }

    fn leave(&self, gids: &[u64]) {
        let _ = self.0.leave(gids);
    }

    fn config(&self) -> Config {
        let config = self.0.query(None);
        let groups = config.groups.keys().copied().collect();
        Config { number: config.num, shards: config.shards.to_vec(), groups }
    }
}

fn main() -> std::process::ExitCode {
    cluster::main(&LAB)
}
