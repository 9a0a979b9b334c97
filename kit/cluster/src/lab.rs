//! The interface through which a lab provides its servers and clerks.

use std::collections::BTreeMap;
use std::sync::Arc;

use labrpc::{ClientEnd, Service};
use labrt::storage::Persister;

/// A key/value lab.
pub struct Lab {
    /// The lab's name. A data directory belongs to one lab.
    pub name: &'static str,
    /// Whether keys have versions. Such a lab has no append.
    pub has_versions: bool,
    /// Starts a server that stores keys.
    pub server: fn(Setup) -> Server,
    /// Creates a clerk.
    pub clerk: fn(Ends) -> Clerk,
    /// The controller of a lab with shards.
    pub sharding: Option<Sharding>,
}

/// The controller of a lab with shards.
pub struct Sharding {
    /// Starts a server of the controller.
    pub server: fn(Setup) -> Server,
    /// Creates a clerk of the controller.
    pub clerk: fn(Ends) -> Box<dyn Controller>,
}

/// Returns an RPC endpoint for the named server.
pub type MakeEnd = Arc<dyn Fn(&str) -> ClientEnd + Send + Sync>;

/// The RPC endpoints of a cluster's servers.
pub struct Ends {
    /// The servers that a clerk asks first: those of the controller, if the lab has one.
    pub first: Vec<ClientEnd>,
    /// Creates an endpoint for any server, given its name.
    pub by_name: MakeEnd,
}

/// The arguments for starting a server.
pub struct Setup {
    /// The servers of its group.
    pub peers: Vec<ClientEnd>,
    /// Its index in `peers`.
    pub me: usize,
    /// Its disk.
    pub persister: Arc<Persister>,
    /// The size of the Raft state, in bytes, above which it takes a snapshot.
    pub max_raft_state: Option<usize>,
    /// The number of its group, in a lab with shards.
    pub gid: u64,
    /// The endpoints for calling other groups.
    pub ends: Ends,
}

/// A running server. [`server!`](crate::server) makes one.
pub struct Server {
    /// The services that clerks and other servers call.
    pub services: Vec<Service>,
    /// Inspects the server: returns whether it considers itself the leader, and its state as text.
    pub inspect: Box<dyn Fn() -> (bool, String) + Send + Sync>,
}

/// Turns `KvServer::make(...)` into a [`Server`]. The server needs the methods that its tests
/// need: `services`, `is_leader`, and optionally `describe`.
#[macro_export]
macro_rules! server {
    ($kind:ident::make($($argument:expr),* $(,)?)) => {{
        #[allow(dead_code, reason = "a method of the server takes precedence")]
        trait Optional {
            fn describe(&self) -> String {
                String::new()
            }
        }
        impl Optional for $kind {}
        let server = $kind::make($($argument),*);
        let services = server.services();
        $crate::Server { services, inspect: Box::new(move || (server.is_leader(), server.describe())) }
    }};
}

/// Turns a clerk with the methods `get`, `put` and `append` into a [`Clerk`].
#[macro_export]
macro_rules! clerk {
    ($clerk:expr) => {{
        let clerk = $clerk;
        Box::new(move |key, request| {
            match request {
                $crate::Request::Get => return $crate::Reply::Value(clerk.get(key), 0),
                $crate::Request::Put(value, _) => clerk.put(key, value),
                $crate::Request::Append(value) => clerk.append(key, value),
            };
            $crate::Reply::Done
        })
    }};
}

/// Executes an operation on a key, without a timeout.
pub type Clerk = Box<dyn Fn(&str, &Request) -> Reply + Send>;

/// An operation on a key. In a lab without versions, each version is 0.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Request {
    /// Reads the value.
    Get,
    /// Replaces the value, if the key has this version.
    Put(String, u64),
    /// Appends to the value.
    Append(String),
}

/// The result of an operation. Only a lab with versions has the last three.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Reply {
    /// The value and version that a get read.
    Value(String, u64),
    /// The write has taken effect.
    Done,
    /// The key does not exist.
    NoKey,
    /// The key has a different version.
    WrongVersion,
    /// The clerk does not know whether its put has taken effect.
    Maybe,
}

impl Reply {
    /// Returns the version that a get read. A missing key has version 0.
    pub(crate) fn version(&self) -> u64 {
        if let Reply::Value(_, version) = self { *version } else { 0 }
    }
}

/// A client of the shard controller.
pub trait Controller {
    /// Adds groups, with the names of their servers.
    fn join(&self, groups: &BTreeMap<u64, Vec<String>>);
    /// Removes groups.
    fn leave(&self, gids: &[u64]);
    /// Returns the newest configuration.
    fn config(&self) -> Config;
}

/// An assignment of shards to groups.
#[derive(Debug)]
pub struct Config {
    /// Its number.
    pub number: u64,
    /// The group of each shard.
    pub shards: Vec<u64>,
    /// The groups that have joined.
    pub groups: Vec<u64>,
}
