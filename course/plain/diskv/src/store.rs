//! The state that all servers of a group share, and the operations that change it.

use std::collections::BTreeMap;

use paxos_shardmaster::{Config, N_SHARDS};
use serde::{Deserialize, Serialize};

use crate::common::{Action, KvError, Reply, Request, Shard, Transfer, key2shard};

/// What a group agrees on. Several servers may propose the same command, so each of them is
/// harmless the second time.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum Command {
    Request(Request),
    Enter(Config),
    Install(Transfer, Shard),
    /// Only fills an instance.
    Nothing,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Group {
    gid: u64,
    servers: Vec<String>,
}

/// The state of a group after it has executed some instances.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Store {
    /// The first instance that is not executed.
    pub(crate) next_seq: u64,
    config: Config,
    /// A shard that the group has lost stays here unchanged, for the next owner to fetch.
    shards: [Shard; N_SHARDS],
    /// The last group that had each shard. It keeps the data while the shard has no group.
    owners: [Option<Group>; N_SHARDS],
    /// The shards of `config` that have not arrived, and the servers that have them.
    missing: BTreeMap<usize, Vec<String>>,
}

impl Store {
    /// Executes the command of instance `next_seq` for the group `gid`.
    pub(crate) fn execute(&mut self, gid: u64, command: Command) -> Reply {
        self.next_seq += 1;
        match command {
            Command::Request(request) => return self.serve(gid, request),
            Command::Enter(config) => self.enter(gid, config),
            Command::Install(Transfer { num, shard }, data) => {
                if num == self.config.num && self.missing.remove(&shard).is_some() {
                    self.shards[shard] = data;
                }
            }
            Command::Nothing => {}
        }
        Ok(String::new())
    }

    fn serve(&mut self, gid: u64, request: Request) -> Reply {
        let shard = key2shard(&request.key);
        if self.config.shards[shard] != gid || self.missing.contains_key(&shard) {
            return Err(KvError::WrongGroup);
        }
        Ok(self.shards[shard].execute(request))
    }

    fn enter(&mut self, gid: u64, config: Config) {
        if self.next_num() != Some(config.num) {
            return;
        }
        for (shard, &new_gid) in config.shards.iter().enumerate() {
            let Some(servers) = config.groups.get(&new_gid).cloned() else { continue };
            let old = self.owners[shard].replace(Group { gid: new_gid, servers });
            if let Some(old) = old.filter(|old| new_gid == gid && old.gid != gid) {
                self.missing.insert(shard, old.servers);
            }
        }
        self.config = config;
    }

    /// Returns the configuration that the group may enter. It needs all its shards first.
    pub(crate) fn next_num(&self) -> Option<u64> {
        self.missing.is_empty().then_some(self.config.num + 1)
    }

    /// Returns the shards that the group waits for, and the servers to ask for each.
    pub(crate) fn missing(&self) -> Vec<(Transfer, Vec<String>)> {
        let transfer = |shard| Transfer { num: self.config.num, shard };
        self.missing.iter().map(|(&shard, servers)| (transfer(shard), servers.clone())).collect()
    }

    /// Returns a shard for its next owner, once this group has stopped serving it.
    ///
    /// If the shard has come back since then, the data is too new. But then the other group has
    /// installed the right data long ago, and ignores this copy.
    pub(crate) fn hand_over(&self, Transfer { num, shard }: Transfer) -> Option<Shard> {
        (self.config.num >= num).then(|| self.shards[shard].clone())
    }
}

impl Shard {
    /// Executes a request, unless it is a repeated write, and returns the reply.
    fn execute(&mut self, Request { clerk, number, key, action }: Request) -> String {
        match (action, self.last_writes.get(&clerk)) {
            (Action::Get, _) => return self.values.get(&key).cloned().unwrap_or_default(),
            (_, Some(&last)) if number <= last => return String::new(),
            (Action::Put(text), _) => *self.values.entry(key).or_default() = text,
            (Action::Append(text), _) => self.values.entry(key).or_default().push_str(&text),
        }
        self.last_writes.insert(clerk, number);
        String::new()
    }
}
