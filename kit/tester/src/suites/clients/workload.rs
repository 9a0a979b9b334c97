//! Manages the clients of a workload for [systematic fault injection](crate::faults::sweep).

use std::sync::Arc;

use labrt::time::Duration;

use super::client::Client;
use super::harness::Harness;
use super::history::Calls;
use super::random_clients::RandomCalls;
use crate::faults::CALL_TIMEOUT;
use crate::faults::sweep::Scene;
use crate::{Helper, Node, ms, wait_for};

/// How long a workload waits for an election or a call before it continues anyway.
pub(super) const MAX_WAIT: Duration = ms(2000);

/// The key that the clients read and write at random.
pub const BUSY: &str = "busy";

/// The key that a client creates while a server is cut off.
pub const NEW: &str = "new";

/// The history's client number for [`reader_of`]. A workload's own clients have lower numbers.
const READER_ID: usize = 9;

/// The clients of a workload. Each runs one job, so they never wait for each other. The history of
/// their calls must be linearizable.
pub struct WorkloadClients<C, R: Calls> {
    idle: Vec<Arc<Client<C, R>>>,
    started: Vec<Arc<Client<C, R>>>,
    jobs: Vec<Helper<()>>,
}

impl<C: Send + Sync + 'static, R: Calls> WorkloadClients<C, R>
where
    Client<C, R>: RandomCalls,
{
    /// Makes clients that know where [`BUSY`] is served. They can reach no server of the harness
    /// until they get their jobs.
    pub fn new<N: Node>(harness: &Harness<N, C, R>, clients: usize) -> Self {
        let client = |number| {
            let mut client = harness.make_clerk(harness.all());
            client.record_as(number);
            client.read(BUSY);
            client.disconnect(harness.all());
            Arc::new(client)
        };
        WorkloadClients {
            idle: (0..clients).map(client).collect(),
            started: Vec::new(),
            jobs: Vec::new(),
        }
    }

    /// Starts the job of a client that reaches these servers of the harness.
    ///
    /// # Panics
    ///
    /// If each client has had its job.
    pub fn start(&mut self, servers: impl IntoIterator<Item = usize>, job: fn(&Client<C, R>)) {
        let client = self.idle.pop().expect("the workload needs a client for each job");
        client.connect(servers);
        let worker = Arc::clone(&client);
        let name = format!("client {}", self.idle.len());
        self.jobs.push(client.context().spawn(name, move || job(&worker)));
        self.started.push(client);
    }

    /// [Starts](Self::start) a job, and waits up to two seconds until it is done.
    #[track_caller]
    pub fn run(
        &mut self,
        scene: &Scene<'_>,
        servers: impl IntoIterator<Item = usize>,
        job: fn(&Client<C, R>),
    ) {
        self.start(servers, job);
        scene.wait_until("a client has got its replies", MAX_WAIT, || self.is_done());
    }

    /// Returns whether the latest job is done.
    pub fn is_done(&self) -> bool {
        self.jobs.last().is_some_and(Helper::is_finished)
    }

    /// Lets the clients reach all servers, waits for all jobs, and reads both keys.
    ///
    /// # Panics
    ///
    /// If a client still waits for a reply after a minute, or if no job has started.
    #[track_caller]
    pub fn finish<N: Node>(self, harness: &Harness<N, C, R>) {
        self.started.iter().for_each(|client| client.connect(harness.all()));
        let are_done = || self.jobs.iter().all(Helper::is_finished).then_some(());
        wait_for("the reply to a client, after the last fault", CALL_TIMEOUT, are_done);
        [BUSY, NEW].into_iter().for_each(|key| self.started[0].read(key));
    }
}

/// Returns a function for [`sweep_with_readers`](crate::faults::Walk::sweep_with_readers) that
/// reads these keys with a new client. The linearizability check verifies the results.
pub fn reader_of<N: Node, C: Send + Sync + 'static, R: Calls>(
    harness: &Harness<N, C, R>,
    keys: &'static [&str],
) -> impl Fn() -> Vec<Helper<()>>
where
    Client<C, R>: RandomCalls,
{
    move || {
        harness.spawn_clients(1, move |_, client| {
            client.record_as(READER_ID);
            for key in keys {
                client.read(key);
            }
        })
    }
}

/// Makes three random calls on [`BUSY`]. Distinct values expose any write that is applied twice.
pub fn keep_busy(client: &impl RandomCalls) {
    (0..3).for_each(|_| client.read_or_write(BUSY, &crate::randstring(4)));
}
