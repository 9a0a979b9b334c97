//! The generic test, which most tests run with different parameters.
//!
//! Ported from `kvraft1/kvraft_test.go` of MIT 6.5840, 2025 and 2026. What differs: one thread
//! starts the clients and the partitions. The steps and their order are the same.

use labrt::thread::sleep;
use labrt::time::Duration;
use tester::versioned::{Puts, Writers};
use tester::{Amount, Context, Net};

use crate::harness::{MakeServer, harness};

/// The number of times that the test starts, stops and checks clients.
const ITERATIONS: usize = 3;

/// How long the clients run in one iteration.
const RUNNING_TIME: Duration = Duration::from_secs(1);

/// How long the course allows for an election.
pub(crate) const ELECTION_TIMEOUT: Duration = Duration::from_secs(1);

/// The number of keys, if clients pick keys at random.
const RANDOM_KEYS: usize = 100;

/// The parameters of the generic test.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Generic {
    /// The part and a description, as the course prints them.
    pub(crate) part: &'static str,
    /// The number of concurrent clients.
    pub(crate) clients: usize,
    /// The number of servers.
    pub(crate) servers: usize,
    /// The network.
    pub(crate) net: Net,
    /// Whether all servers crash after each iteration.
    pub(crate) crash: bool,
    /// Whether random partitions separate the servers at the end of each iteration.
    pub(crate) partitions: bool,
    /// The log size in bytes above which a server must take a snapshot. If this is `None`
    /// (-1 in the course), a server must never take a snapshot.
    pub(crate) max_raft_state: Option<usize>,
    /// Whether the clients pick their keys at random. Otherwise there is one key.
    pub(crate) random_keys: bool,
}

impl Generic {
    /// Five clients, five servers, a reliable network and no faults.
    pub(crate) const DEFAULT: Generic = Generic {
        part: "",
        clients: 5,
        servers: 5,
        net: Net::Reliable,
        crash: false,
        partitions: false,
        max_raft_state: None,
        random_keys: false,
    };

    /// The course's title.
    pub(crate) fn title(&self) -> String {
        let parts = [
            (self.crash, "restarts, "),
            (self.partitions, "partitions, "),
            (self.max_raft_state.is_some(), "snapshots, "),
            (self.random_keys, "random keys, "),
            (self.clients > 1, "many clients"),
            (self.clients <= 1, "one client"),
        ];
        let set = parts.into_iter().filter_map(|(set, words)| set.then_some(words));
        format!("Test: {} ({})", set.collect::<String>(), self.part)
    }

    /// Runs the test on servers of this kind.
    ///
    /// Clients put to one key, or to random keys. When the clients have stopped, the
    /// version of the one key must fit the number of puts. After the run, the tester
    /// checks that the history is linearizable.
    pub(crate) fn run(&self, ctx: &Context, make: MakeServer) {
        let servers = Amount::Servers.up_to(self.servers);
        let h = harness(ctx, make, servers, self.net, self.max_raft_state);
        let mut client = h.make_clerk(h.all());
        client.record_as(0);
        let keys: Vec<String> = match self.random_keys {
            true => (0..RANDOM_KEYS).map(|number| format!("k{number}")).collect(),
            false => vec!["k".to_owned()],
        };
        let no_faults = self.net == Net::Reliable && !self.crash && !self.partitions;
        let mut puts = Puts::default();
        for _ in 0..ITERATIONS {
            let writers = Writers::start(&h, self.clients, keys.clone());
            sleep(RUNNING_TIME);
            // As in the course, the first partition comes when the clients are about to stop.
            let partitioner = self.partitions.then(|| h.start_partitioner());
            puts += writers.stop();
            if !self.random_keys {
                puts.check(&client, "k", no_faults);
            }
            if let Some(partitioner) = partitioner {
                partitioner.stop();
                h.cluster().connect_living();
                sleep(ELECTION_TIMEOUT);
            }
            if self.crash {
                h.restart_all();
            }
            match self.max_raft_state {
                Some(limit) => h.check_log_size(limit),
                None => h.check_snapshot_size(0),
            }
        }
    }
}

/// Defines a generic test with these parameters.
macro_rules! generic_test {
    ($(#[$attribute:meta])* $name:ident, $parameters:expr) => {
        tester::lab_test!(
            $(#[$attribute])* $name,
            $parameters.title(),
            |ctx, make| $parameters.run(ctx, make),
            $crate::harness::reference()
        );
    };
}
pub(crate) use generic_test;
