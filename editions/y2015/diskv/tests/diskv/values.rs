//! Test helpers that track the expected values of keys, and run client calls in the background.

use labrt::channel::{Receiver, unbounded};
use labrt::thread::sleep;
use tester::kv::Client;
use tester::sharded::y2015::ms;
use tester::{Helper, ensure, randstring};

use crate::harness::{Harness, KvClerk};

/// A key that a client appends to, and a key that it replaces.
pub(crate) struct Pair {
    client: Client<KvClerk>,
    keys: [String; 2],
    values: [String; 2],
}

impl Pair {
    /// Chooses two keys, which have no values yet.
    pub(crate) fn new(client: Client<KvClerk>) -> Self {
        let keys = [(); 2].map(|()| randstring(10));
        Pair { client, keys, values: Default::default() }
    }

    /// Appends to the first key.
    pub(crate) fn append(&mut self) {
        let more = randstring(10);
        self.client.append(&self.keys[0], &more);
        self.values[0].push_str(&more);
    }

    /// Appends to the first key, and replaces the value of the second one.
    pub(crate) fn change(&mut self) {
        self.append();
        self.values[1] = randstring(10);
        self.client.put(&self.keys[1], &self.values[1]);
    }

    /// Changes both keys some more times, and checks them.
    #[track_caller]
    pub(crate) fn warm_up(&mut self) {
        (0..7 + labrt::rng().below(7)).for_each(|_| self.change());
        for (key, value) in self.keys.iter().zip(&self.values) {
            sleep(ms(300));
            self.client.check(key, value);
        }
    }

    /// Checks both values.
    #[track_caller]
    pub(crate) fn check(&self) {
        for (key, value) in self.keys.iter().zip(&self.values) {
            self.client.check(key, value);
        }
    }
}

/// A call on another thread, which may have to wait for a long time.
pub(crate) struct Background {
    thread: Helper<()>,
    done: Receiver<()>,
}

impl Background {
    fn start(h: &Harness, call: impl Fn(&Client<KvClerk>) + Send + Sync + 'static) -> Self {
        let (finished, done) = unbounded();
        let mut threads = h.service.clerks().spawn_clients(1, move |_, client| {
            call(client);
            // The receiver is gone if nobody waits.
            let _ = finished.send(());
        });
        Background { thread: threads.pop().expect("there is one thread"), done }
    }

    /// Starts to read a key.
    pub(crate) fn get(h: &Harness, key: &str) -> Self {
        let key = key.to_owned();
        Self::start(h, move |client| _ = client.get(&key))
    }

    /// Starts to append to a key.
    pub(crate) fn append(h: &Harness, key: &str, more: &str) -> Self {
        let (key, more) = (key.to_owned(), more.to_owned());
        Self::start(h, move |client| _ = client.append(&key, &more))
    }

    /// Fails if the call returns within three seconds.
    #[track_caller]
    pub(crate) fn check_waits(&self, reason: &str) {
        let is_done = self.done.recv_timeout(ms(3000)).is_ok();
        ensure!(!is_done, Violation, "a Get returns, although {reason}: it must wait");
    }

    /// Whether the call has returned.
    pub(crate) fn is_done(&self) -> bool {
        self.thread.is_finished()
    }

    /// Waits until the call has returned.
    pub(crate) fn join(self) {
        self.thread.join();
    }
}
