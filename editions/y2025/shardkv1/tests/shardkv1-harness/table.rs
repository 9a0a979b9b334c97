//! A set of test keys that covers every shard, with their expected values.

use labrt::channel::unbounded;
use tester::versioned::Client;
use tester::{Helper, rand_value};

use super::{Harness, KvClerk, ms};

/// How many keys there are. Every shard has some of them.
pub(crate) const KEYS: usize = 60;

/// The length of most values.
const LENGTH: usize = 20;

/// The keys "k0", "k1", ... with their values. Each key has version 1.
#[derive(Clone)]
pub struct Table(Vec<(String, String)>);

impl Table {
    /// Creates the keys, with random values.
    #[track_caller]
    pub fn put(client: &Client<KvClerk>) -> Self {
        Self::put_long(client, LENGTH)
    }

    /// Creates the keys, with random values of `length` characters.
    #[track_caller]
    pub fn put_long(client: &Client<KvClerk>, length: usize) -> Self {
        let table = Table((0..KEYS).map(|i| (format!("k{i}"), rand_value(length))).collect());
        for (key, value) in &table.0 {
            // On an unreliable network, the result can be `Maybe`. The check below verifies it.
            let _ = client.put(key, value, 0);
        }
        table.check(client);
        table
    }

    /// Fails unless all keys have their values.
    #[track_caller]
    pub fn check(&self, client: &Client<KvClerk>) {
        self.check_some(client, |_| true);
    }

    /// Fails unless the chosen keys have their values. Returns how many keys were chosen.
    #[track_caller]
    pub fn check_some(&self, client: &Client<KvClerk>, is_chosen: impl Fn(&str) -> bool) -> usize {
        let chosen = self.0.iter().filter(|(key, _)| is_chosen(key));
        chosen.inspect(|(key, value)| client.check(key, value, 1)).count()
    }

    /// Returns the number of chosen keys.
    pub fn count(&self, is_chosen: impl Fn(&str) -> bool) -> usize {
        self.0.iter().filter(|(key, _)| is_chosen(key)).count()
    }

    /// Starts a thread with a new clerk for each key, which checks the key. Waits until no
    /// check has ended for two seconds. Returns how many have ended, and the threads.
    pub(crate) fn read_with_new_clerks(&self, h: &Harness) -> (usize, Vec<Helper<()>>) {
        let (done_tx, done) = unbounded();
        let table = self.clone();
        let readers = h.clerks().spawn_clients(KEYS, move |i, client| {
            let (key, value) = &table.0[i];
            client.check(key, value, 1);
            // The send fails if nobody counts the messages any more.
            let _ = done_tx.send(());
        });
        let early = std::iter::from_fn(|| done.recv_timeout(ms(2000)).ok()).count();
        (early, readers)
    }
}
