//! The client of the transactional key/value service.

use std::fmt;

use labrpc::ClientEnd;
use rsm::Requests;
use shardkv::{KvError, MakeEnd};

use crate::backoff::Backoff;
use crate::error::TxnError;
use crate::service::{ExecuteArgs, ShardTxnClient};
use crate::transaction::{Outcome, Transaction, Values};

/// A client of the service, which makes one call at a time. A call returns only
/// when it has taken effect, or can never do so.
pub struct Clerk {
    kv: shardkv::Clerk,
    /// The ids of the transactions. The other calls have ids of their own.
    requests: Requests,
}

impl Clerk {
    /// Creates a clerk, as [`shardkv::Clerk::new`] does.
    ///
    /// # Panics
    ///
    /// If `ctrlers` is empty.
    pub fn new(ctrlers: Vec<ClientEnd>, make_end: MakeEnd) -> Self {
        Clerk { kv: shardkv::Clerk::new(ctrlers, make_end), requests: Requests::new() }
    }

    /// Returns the value of a key, or an empty string if the key does not exist.
    pub fn get(&self, key: &str) -> String {
        self.kv.get(key)
    }

    /// Replaces the value of a key.
    pub fn put(&self, key: &str, value: &str) {
        self.kv.put(key, value);
    }

    /// Appends to the value of a key.
    pub fn append(&self, key: &str, value: &str) {
        self.kv.append(key, value);
    }

    /// Returns the values that these keys have at one instant.
    ///
    /// # Errors
    ///
    /// See [`execute`](Self::execute).
    pub fn multi_get(&self, keys: &[&str]) -> Result<Values, TxnError> {
        self.execute(Transaction::Get(strings(keys)))
    }

    /// Replaces the values of several keys at one instant.
    ///
    /// # Errors
    ///
    /// See [`execute`](Self::execute).
    pub fn multi_put(&self, pairs: &[(&str, &str)]) -> Result<(), TxnError> {
        let pairs = pairs.iter().map(|&(key, value)| (key.to_owned(), value.to_owned()));
        self.execute(Transaction::Put(pairs.collect())).map(drop)
    }

    /// Exchanges the values of two keys. If one of them does not exist, the other
    /// one does not exist afterwards.
    ///
    /// # Errors
    ///
    /// See [`execute`](Self::execute).
    pub fn swap(&self, a: &str, b: &str) -> Result<(), TxnError> {
        self.execute(Transaction::Swap(a.to_owned(), b.to_owned())).map(drop)
    }

    /// Calls a function of the servers. The function gets the values of the keys
    /// in `reads`, and may write the keys in `writes`. Returns the values that it
    /// got.
    ///
    /// # Errors
    ///
    /// See [`execute`](Self::execute).
    pub fn call(
        &self,
        function: &str,
        argument: &str,
        reads: &[&str],
        writes: &[&str],
    ) -> Result<Values, TxnError> {
        self.execute(Transaction::Call {
            function: function.to_owned(),
            argument: argument.to_owned(),
            reads: strings(reads),
            writes: strings(writes),
        })
    }

    /// Executes a transaction once, however long that takes. Returns the values
    /// that it has read.
    ///
    /// # Errors
    ///
    /// If the transaction can never be executed. It has no effect then, except
    /// possibly after [`TxnError::NoGroup`].
    pub fn execute(&self, transaction: Transaction) -> Outcome {
        let home = transaction.keys()?.home();
        let args = ExecuteArgs { request: self.requests.next(), transaction };
        let mut backoff = Backoff::new();
        loop {
            let reply = self.kv.ask_owner(home, |server| {
                match ShardTxnClient::new(server.clone()).execute(&args)? {
                    // The leader has replied, so do not ask the other servers.
                    Err(KvError::NotReady) => Some(Ok(None)),
                    reply => Some(reply.map(Some)),
                }
            });
            match reply {
                Some(Some(outcome)) => return outcome,
                Some(None) => backoff.pause(),
                None if self.kv.find_owner() => {}
                None => return Err(TxnError::NoGroup),
            }
        }
    }
}

fn strings(texts: &[&str]) -> Vec<String> {
    texts.iter().map(|&text| text.to_owned()).collect()
}

impl fmt::Debug for Clerk {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Clerk { .. }")
    }
}
