//! The key/value client, which tries the servers in turn until one executes its request.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering::Relaxed};
use std::thread;
use std::time::Duration;

use labrpc::ClientEnd;

use crate::messages::{Change, GetArgs, KvError, KvPaxosClient, PutAppendArgs, Value};

/// How long a clerk waits after a call to each server has failed.
const ROUND_PAUSE: Duration = Duration::from_millis(10);

/// Makes calls on behalf of one client, one call at a time. A call returns when
/// the servers have executed it.
#[derive(Debug)]
pub struct Clerk {
    servers: Vec<KvPaxosClient>,
    /// The server that the clerk asks first.
    current: AtomicUsize,
    /// Identifies this clerk in its requests.
    id: u64,
    /// The number of the clerk's last request.
    number: AtomicU64,
}

impl Clerk {
    /// Creates a clerk for the servers at these ends, in any order.
    ///
    /// # Panics
    ///
    /// If `servers` is empty.
    pub fn new(servers: Vec<ClientEnd>) -> Self {
        assert!(!servers.is_empty(), "a clerk needs at least one server");
        Clerk {
            servers: servers.into_iter().map(KvPaxosClient::new).collect(),
            current: AtomicUsize::new(0),
            id: rand::random(),
            number: AtomicU64::new(0),
        }
    }

    /// Returns the value of a key, or an empty string if the key has none.
    pub fn get(&self, key: &str) -> String {
        let args = GetArgs { key: key.to_owned() };
        match self.ask(|server| server.get(&args)) {
            Ok(value) => Arc::unwrap_or_clone(value),
            Err(_) => String::new(),
        }
    }

    /// Sets the value of a key.
    pub fn put(&self, key: &str, value: &str) {
        self.change(key, Change::Put(Value::new(value.to_owned())));
    }

    /// Appends to the value of a key.
    pub fn append(&self, key: &str, value: &str) {
        self.change(key, Change::Append(value.to_owned()));
    }

    /// Sets the value of a key to the 32-bit FNV-1a hash of its old value followed by `value`,
    /// as a decimal number, and returns the old value. Only the lab of 2014 has this call.
    pub fn put_hash(&self, key: &str, value: &str) -> String {
        Arc::unwrap_or_clone(self.change(key, Change::PutHash(value.to_owned())))
    }

    fn change(&self, key: &str, change: Change) -> Value {
        let number = self.number.fetch_add(1, Relaxed) + 1;
        let args = PutAppendArgs { key: key.to_owned(), change, clerk: self.id, number };
        let reply = self.ask(|server| server.put_append(&args));
        reply.expect("a change succeeds whether or not the key exists")
    }

    /// Asks the servers in turn until one has executed the request.
    fn ask<T>(
        &self,
        call: impl Fn(&KvPaxosClient) -> Option<Result<T, KvError>>,
    ) -> Result<T, KvError> {
        for attempt in 1.. {
            let current = self.current.load(Relaxed);
            match call(&self.servers[current]) {
                Some(Err(KvError::Killed)) | None => {}
                Some(reply) => return reply,
            }
            self.current.store((current + 1) % self.servers.len(), Relaxed);
            if attempt % self.servers.len() == 0 {
                thread::sleep(ROUND_PAUSE);
            }
        }
        unreachable!("the loop has no end")
    }
}
