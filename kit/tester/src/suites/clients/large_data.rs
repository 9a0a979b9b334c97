//! Checks that a key/value service stores many keys, large values and unusual strings.

use std::ops::Range;
use std::sync::Arc;

use labrt::time::Duration;

use super::client::Client;
use super::harness::Harness;
use super::history::Calls;
use super::value_format::{Elided, first_difference};
use crate::faults::{Crashes, one_of};
use crate::unstable::ANY_DATA_RULE;
use crate::{Amount, Node, fail, randstring};

/// Strings that break code which joins, splits, trims or truncates them, or treats "" as missing.
pub(super) const EDGE_CASE_STRINGS: [&str; 14] = [
    "",
    " ",
    "a",
    "a ",
    "a b",
    "a,b",
    "a:b",
    "a=b;",
    "a|b",
    "a\nb",
    "a\0b",
    "\"a\\",
    "../a",
    "é世🦀",
];

const SMALL_KEY_COUNT: usize = 2100;

/// These sizes overflow 16-bit and 20-bit length fields.
const LARGE_VALUE_SIZES: [usize; 2] = [70_000, 1_100_000];

const CLIENT_COUNT: usize = 20;

/// Allows a service to execute the operations sequentially, at 30 ms each.
const TIME_LIMIT: Duration = Duration::from_secs(280);

/// The calls with which a test stores data in any kind of service.
pub trait Store: Send + Sync + 'static {
    /// Creates a key that no client has written.
    fn create(&self, key: &str, value: &str);

    /// Returns the value of a key, or `None` if the service says that there is no such key.
    fn fetch(&self, key: &str) -> Option<String>;

    /// Describes, in the service's own terms, that `fetch` missed the `create` of a key.
    fn describe_miss(&self, key: &str) -> String {
        format!("a read of {key:?} misses a write")
    }

    /// Describes, in the service's own terms, the `fetch` of a key.
    fn describe_fetch(&self, key: &str) -> String {
        format!("get({key:?})")
    }
}

/// A large stored data set: thousands of keys, over a megabyte, and unusual strings.
#[must_use = "check the data later"]
pub struct Bulk(Arc<Vec<(String, String)>>);

impl Bulk {
    /// Stores the data. `is_wanted` chooses the small keys, for example those of one shard.
    #[track_caller]
    pub fn write<N: Node, C: Send + Sync + 'static, R: Calls>(
        harness: &Harness<N, C, R>,
        is_wanted: impl Fn(&str) -> bool,
    ) -> Self
    where
        Client<C, R>: Store,
    {
        let context = harness.cluster().context();
        context.report().asks_more(ANY_DATA_RULE);
        context.set_limit(TIME_LIMIT);
        let keys = (0..).map(|i| format!("b{i}")).filter(|key| is_wanted(key));
        let keys = keys.take(Amount::Operations.up_to(SMALL_KEY_COUNT));
        let mut pairs = Vec::from_iter(keys.map(|key| (key, randstring(3))));
        for text in EDGE_CASE_STRINGS {
            pairs.push((text.to_owned(), randstring(3) + one_of(&EDGE_CASE_STRINGS)));
            pairs.push((format!("v{text}"), text.to_owned()));
        }
        pairs.push(("é".repeat(200), "é".repeat(200)));
        // The large values come last, because many servers copy their whole log for each call.
        let large = |size: usize| (format!("b{size} bytes"), randstring(20).repeat(size / 20));
        pairs.extend(LARGE_VALUE_SIZES.map(large));
        let bulk = Bulk(Arc::new(pairs));
        // One client goes first. If clerks cannot reach the service, the retries of all of them
        // would keep the simulator busy until the time limit.
        bulk.for_each_pair(harness, 0..1, Store::create);
        bulk.for_each_pair(harness, 1..bulk.0.len(), Store::create);
        context.cover("a service holds thousands of keys and a megabyte", true);
        bulk
    }

    /// Fails unless all keys have their values.
    #[track_caller]
    pub fn check<N: Node, C: Send + Sync + 'static, R: Calls>(self, harness: &Harness<N, C, R>)
    where
        Client<C, R>: Store,
    {
        self.for_each_pair(harness, 0..self.0.len(), |client, key, value| {
            match client.fetch(key) {
                Some(found) if found == value => {}
                Some(found) => fail!(
                    WrongResult { key, expected: value, found },
                    "get({}): {}",
                    Elided(key),
                    first_difference(value, &found)
                ),
                None => fail!(
                    WrongResult { key, expected: value },
                    "get({}): the key is missing; expected {}",
                    Elided(key),
                    Elided(value)
                ),
            }
        });
    }

    /// Distributes the pairs in `range` over concurrent clients, which call `work` for each.
    #[track_caller]
    fn for_each_pair<N: Node, C: Send + Sync + 'static, R: Calls>(
        &self,
        harness: &Harness<N, C, R>,
        range: Range<usize>,
        work: fn(&Client<C, R>, &str, &str),
    ) {
        let pairs = Arc::clone(&self.0);
        let clients = Amount::Clients.up_to(CLIENT_COUNT).min(range.len());
        harness.spawn_clients_and_wait(clients, move |number, client| {
            let own = pairs[range.clone()].iter().skip(number).step_by(clients);
            own.for_each(|(key, value)| work(client, key, value));
        });
    }
}

impl<N: Node, C: Send + Sync + 'static, R: Calls> Harness<N, C, R>
where
    Client<C, R>: Store,
{
    /// Stores a [`Bulk`] while one of three servers is disconnected. That server must then catch
    /// up, because a different one is disconnected. If allowed, all servers restart in between.
    #[track_caller]
    pub fn check_sizes(&self, crashes: Crashes) {
        let cluster = self.cluster();
        if cluster.n() < 3 {
            let bulk = Bulk::write(self, |_| true);
            if crashes == Crashes::Restart {
                self.restart_all();
            }
            return bulk.check(self);
        }
        // In some labs a server that is cut off keeps its callers waiting.
        let set_isolated = |server: usize, isolate: bool| {
            cluster.set_deaf(server, isolate);
            if isolate { cluster.disconnect(server) } else { cluster.connect(server) }
        };
        set_isolated(0, true);
        let bulk = Bulk::write(self, |_| true);
        set_isolated(0, false);
        labrt::thread::sleep(Duration::from_secs(2));
        if crashes == Crashes::Restart {
            self.restart_all();
        }
        set_isolated(1, true);
        bulk.check(self);
    }
}
