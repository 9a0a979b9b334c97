//! The client of the sharded key/value service, which routes each call to the key's group.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;
use std::thread;
use std::time::Duration;

use labrpc::ClientEnd;
use parking_lot::Mutex;
use rsm::{NotLeader, Requests, Servers};
use shardctrler::{Config, Gid};

use crate::messages::{GetArgs, KvError, PutAppendArgs, Value, WriteKind};
use crate::service::{MakeEnd, ShardKvClient};
use crate::shard::key2shard;

/// How long a clerk waits before it retries a call. It waits if the key's group
/// does not serve the key and the controller has no newer configuration. The
/// shard may be in transit, or the group may be down.
const RETRY_PAUSE: Duration = Duration::from_millis(50);

/// A client of the service, which makes one call at a time. A call returns only
/// when a group has executed it, however long that takes.
pub struct Clerk {
    ctrler: shardctrler::Clerk,
    make_end: MakeEnd,
    requests: Requests,
    /// The routes to the groups. The lock is never held during a call.
    routes: Mutex<Routes>,
}

/// The groups that own the shards, as far as this clerk knows.
#[derive(Default)]
struct Routes {
    /// The newest configuration that this clerk knows.
    config: Config,
    /// The groups of that configuration that the clerk has called so far.
    groups: BTreeMap<Gid, Arc<Route>>,
}

/// What the clerk needs to call one group: the names of the group's servers,
/// and the ends to them.
struct Route {
    names: Vec<String>,
    servers: Servers<ClientEnd>,
}

impl Routes {
    /// Returns the route to the group that owns a shard, or `None` if no group
    /// owns it.
    fn owner(&mut self, shard: usize, make_end: &MakeEnd) -> Option<Arc<Route>> {
        let gid = self.config.shards[shard];
        let names = self.config.groups.get(&gid)?;
        let route = self.groups.entry(gid).or_insert_with(|| {
            let servers = Servers::new(names.iter().map(|name| make_end(name)).collect());
            Arc::new(Route { names: names.clone(), servers })
        });
        Some(Arc::clone(route))
    }

    /// Switches to `config` if it is newer than the known configuration, and
    /// returns whether it is newer. If a group is unchanged, the clerk keeps
    /// its route, with the ends and the known leader.
    fn learn(&mut self, config: Config) -> bool {
        let is_newer = config.num > self.config.num;
        if is_newer {
            self.groups.retain(|gid, route| config.groups.get(gid) == Some(&route.names));
            self.config = config;
        }
        is_newer
    }
}

impl Clerk {
    /// Creates a clerk (the course's `MakeClerk`). `ctrlers` are ends to the
    /// servers of the controller, in any order. The clerk reaches the groups
    /// through ends that `make_end` creates.
    ///
    /// # Panics
    ///
    /// If `ctrlers` is empty.
    pub fn new(ctrlers: Vec<ClientEnd>, make_end: MakeEnd) -> Self {
        let ctrler = shardctrler::Clerk::new(ctrlers);
        Clerk { ctrler, make_end, requests: Requests::new(), routes: Mutex::default() }
    }

    /// Returns the value of a key, or an empty string if the key has none.
    pub fn get(&self, key: &str) -> String {
        let args = GetArgs { key: key.to_owned() };
        let ask = |server: &ShardKvClient| match server.get(&args)? {
            Err(KvError::NoKey) => Some(Ok(Value::default())),
            reply => Some(reply),
        };
        Arc::unwrap_or_clone(self.ask(key, ask))
    }

    /// Replaces the value of a key.
    pub fn put(&self, key: &str, value: &str) {
        self.put_append(key, value, WriteKind::Put);
    }

    /// Appends to the value of a key.
    pub fn append(&self, key: &str, value: &str) {
        self.put_append(key, value, WriteKind::Append);
    }

    /// Sends a write until some group has executed it. All retries have the
    /// same request id, even at another group. The sessions move with the
    /// shards. So the other group knows whether the write was executed.
    fn put_append(&self, key: &str, value: &str, op: WriteKind) {
        let request = self.requests.next();
        let args = PutAppendArgs { op, key: key.to_owned(), value: value.to_owned(), request };
        self.ask(key, |server| server.put_append(&args));
    }

    /// Repeats a call to the group that owns the key's shard, until a group has
    /// executed it.
    fn ask<T>(&self, key: &str, call: impl Fn(&ShardKvClient) -> Option<Result<T, KvError>>) -> T {
        let call = |server: &ClientEnd| call(&ShardKvClient::new(server.clone()));
        loop {
            if let Some(answer) = self.ask_owner(key2shard(key), call) {
                return answer;
            }
            self.find_owner();
        }
    }

    /// Makes a call to the group that owns a shard, as far as this clerk knows.
    /// Returns `None` if no server of the group has executed the call. Services
    /// with more calls than this one use it.
    pub fn ask_owner<T>(
        &self,
        shard: usize,
        call: impl Fn(&ClientEnd) -> Option<Result<T, KvError>>,
    ) -> Option<T> {
        let owner = self.routes.lock().owner(shard, &self.make_end)?;
        // Do not try the other servers of the group after ErrWrongGroup: they would
        // return the same.
        let answer = owner.servers.ask_once(|server| match call(server)? {
            Err(KvError::WrongLeader | KvError::NotReady) => Some(Err(NotLeader)),
            reply => Some(Ok(reply)),
        });
        answer?.ok()
    }

    /// Asks the controller for the newest configuration, after a call without an
    /// answer. Pauses if this clerk knows the configuration already. Returns
    /// whether any group is present.
    pub fn find_owner(&self) -> bool {
        let newest = self.ctrler.query(None);
        let is_served = !newest.groups.is_empty();
        if !self.routes.lock().learn(newest) {
            thread::sleep(RETRY_PAUSE);
        }
        is_served
    }
}

impl fmt::Debug for Clerk {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Clerk { .. }")
    }
}

#[cfg(test)]
mod tests {
    use labrpc::Network;
    use shardctrler::N_SHARDS;

    use super::*;

    /// A group that is unchanged keeps its route, with the known leader. A
    /// group that joins again with other servers gets a new route.
    #[test]
    fn a_route_leads_to_the_servers_of_the_configuration() {
        let network = Network::new();
        let make_end: MakeEnd = Arc::new(move |server: &str| network.make_end(server));
        let mut routes = Routes::default();
        let mut learn = |num, server: &str| {
            let groups = [(7, vec![server.to_owned()])].into();
            let is_newer = routes.learn(Config { num, shards: [7; N_SHARDS], groups });
            (is_newer, routes.owner(0, &make_end).expect("a group owns it"))
        };
        let (is_newer, first) = learn(1, "a");
        assert!(is_newer);
        let (is_newer, again) = learn(1, "a");
        assert!(!is_newer && Arc::ptr_eq(&again, &first));
        let (is_newer, later) = learn(2, "a");
        assert!(is_newer && Arc::ptr_eq(&later, &first));
        assert_eq!(learn(4, "b").1.names, ["b"]);
        assert_eq!(learn(3, "a").1.names, ["b"], "the older configuration is ignored");
    }
}
