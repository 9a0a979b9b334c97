//! A register on several servers, which works while a majority of them does (Attiya, Bar-Noy and
//! Dolev, 1995). There is no leader: a client asks a majority for its values, and then stores a
//! value on a majority. Any two majorities share a server.

// Makes the threads, locks and clocks of `std` run in the simulator.
#[macro_use]
extern crate labstd as std;

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::thread;
use std::time::Duration;

use labrpc::{ClientEnd, Service, codec};
use labrt::storage::Persister;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};

/// How long a client waits before it sends a request again.
const RETRY: Duration = Duration::from_millis(100);

/// A value with its place in the order of all writes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Stamped {
    /// Higher than that of every write which ended before this one began.
    pub version: u64,
    /// Decides between two writes of the same version.
    value: Option<i64>,
}

labrpc::service! {
    /// The calls of a server.
    pub service Replica {
        /// Returns the server's value.
        fn load(()) -> Stamped;
        /// Replaces the server's value, unless that is newer.
        fn store(Stamped) -> ();
    }
}

/// One copy of the register.
pub struct Server {
    current: Mutex<Stamped>,
    disk: Arc<Persister>,
}

impl Server {
    /// Starts a server with what it has saved before a crash.
    pub fn start(disk: Arc<Persister>) -> Arc<Server> {
        let saved = match &disk.raft_state()[..] {
            [] => Stamped::default(),
            bytes => codec::decode(bytes).expect("the server has saved a value"),
        };
        Arc::new(Server { current: Mutex::new(saved), disk })
    }

    /// Returns what the network may call.
    pub fn services(self: &Arc<Self>) -> Vec<Service> {
        vec![replica_service(Arc::clone(self))]
    }

    /// Describes the state for failure reports and for `lab explain`. It must not wait for a lock.
    pub fn describe(&self) -> String {
        match self.current.try_lock() {
            Some(current) => format!("version={} value={:?}", current.version, current.value),
            None => "locked".to_owned(),
        }
    }

    /// Shows the state to the test's rules. Returns `None` if it is locked.
    pub fn view(&self) -> Option<Stamped> {
        Some(*self.current.try_lock()?)
    }
}

impl ReplicaService for Server {
    fn load(&self, (): ()) -> Stamped {
        *self.current.lock()
    }

    fn store(&self, new: Stamped) {
        let mut current = self.current.lock();
        if new > *current {
            log::debug!(target: "STORE", "keeps {new:?}");
            self.disk.save(codec::encode(&new), Vec::new());
            *current = new;
        }
    }
}

/// A client. Its calls wait until a majority has replied.
pub struct Client {
    servers: Vec<ClientEnd>,
}

impl Client {
    /// Creates a client with one end to each server.
    pub fn new(servers: Vec<ClientEnd>) -> Client {
        Client { servers }
    }

    /// Returns the value, or `None` before the first write.
    pub fn read(&self) -> Option<i64> {
        let newest = self.newest();
        // So far only a minority may have this value, and a later read could miss it.
        self.spread(newest);
        newest.value
    }

    /// Replaces the value.
    pub fn write(&self, value: i64) {
        self.spread(Stamped { version: self.newest().version + 1, value: Some(value) });
    }

    fn newest(&self) -> Stamped {
        self.ask_majority(|server| server.load(&())).into_iter().max().unwrap_or_default()
    }

    fn spread(&self, stamped: Stamped) {
        self.ask_majority(move |server| server.store(&stamped));
    }

    /// Calls all servers at once, each until it replies. Returns the replies of the first majority.
    fn ask_majority<T: Send + 'static>(
        &self,
        call: impl Fn(&ReplicaClient) -> Option<T> + Copy + Send + 'static,
    ) -> Vec<T> {
        let (sender, replies) = crossbeam_channel::unbounded();
        let is_done = Arc::new(AtomicBool::new(false));
        for end in &self.servers {
            let server = ReplicaClient::new(end.with_timeout(RETRY));
            let (sender, is_done) = (sender.clone(), Arc::clone(&is_done));
            thread::spawn(move || {
                while !is_done.load(Relaxed) {
                    if let Some(reply) = call(&server) {
                        // The client may have its majority already.
                        let _ = sender.send(reply);
                        return;
                    }
                    thread::sleep(RETRY);
                }
            });
        }
        let majority = replies.iter().take(self.servers.len() / 2 + 1).collect();
        is_done.store(true, Relaxed);
        majority
    }
}
