//! The key/value client, which finds the leader and retries each request until it is executed.

use std::cell::Cell;

use kvsrv1::rpc::{GetArgs, KvClient, PutArgs};
use kvsrv1::{KvClerk, KvError, Version};
use labrpc::ClientEnd;
use rsm::{NotLeader, Servers};

/// A client of the service. Make only one call at a time on a clerk. A call returns
/// only after the servers have executed it. If they cannot execute it, the call waits
/// without a time limit.
#[derive(Debug)]
pub struct Clerk(Servers<KvClient>);

impl Clerk {
    /// Creates a clerk for the servers at these ends. The order of the ends does not
    /// matter.
    ///
    /// # Panics
    ///
    /// If `servers` is empty.
    pub fn new(servers: Vec<ClientEnd>) -> Self {
        Clerk(Servers::new(servers.into_iter().map(KvClient::new).collect()))
    }

    /// Asks the servers until one of them has executed the request.
    fn ask<T>(&self, call: impl Fn(&KvClient) -> Option<Result<T, KvError>>) -> Result<T, KvError> {
        self.0.ask(|server| match call(server)? {
            Err(KvError::WrongLeader) => Some(Err(NotLeader)),
            result => Some(Ok(result)),
        })
    }
}

impl KvClerk for Clerk {
    fn get(&self, key: &str) -> Result<(String, Version), KvError> {
        let args = GetArgs { key: key.to_owned() };
        self.ask(|server| server.get(&args))
    }

    fn put(&self, key: &str, value: &str, version: Version) -> Result<(), KvError> {
        let args = PutArgs { key: key.to_owned(), value: value.to_owned(), version };
        let was_sent = Cell::new(false);
        self.ask(|server| {
            let is_repeated = was_sent.replace(true);
            match server.put(&args) {
                // An earlier copy of this request may have changed the version. Even a server
                // that replied `WrongLeader` may have added the request to its log.
                Some(Err(KvError::WrongVersion)) if is_repeated => Some(Err(KvError::Maybe)),
                reply => reply,
            }
        })
    }
}
