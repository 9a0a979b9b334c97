//! Combines a cluster of servers with a factory for its clients.

use std::sync::Arc;

use labrpc::{ClientEnd, Name, Network};

use super::client::Client;
use super::history::{Calls, History};
use super::log_size::describe_excess;
use super::partitioner::{ELECTION_TIMEOUT, Partitioner};
use crate::ensure;
use crate::faults::LateRequests;
use crate::{ClerkEnds, Cluster, Context, Helper, Node};

/// A cluster of servers, with a factory for its clerks.
pub struct Harness<N: Node, C, R: Calls> {
    cluster: Cluster<N>,
    factory: Arc<ClerkFactory<C, R>>,
    /// The maximum log size, as a multiple of `max_raft_state`.
    log_factor: usize,
}

/// Makes clients on any thread, whereas the cluster belongs to the test's own thread.
struct ClerkFactory<C, R: Calls> {
    context: Context,
    network: Network,
    servers: Vec<Name>,
    make: Box<dyn Fn(Vec<ClientEnd>) -> C + Send + Sync>,
    history: Arc<History<R>>,
    /// Whether a clerk gets its ends in random order, so that it cannot identify the servers.
    shuffles_ends: bool,
}

impl<C, R: Calls> ClerkFactory<C, R> {
    fn make_clerk(&self, to: impl IntoIterator<Item = usize>) -> Client<C, R> {
        self.make_wrapped_clerk(to, ClientEnd::clone)
    }

    /// Like [`make_clerk`](Self::make_clerk), but passes each end through `wrap`.
    fn make_wrapped_clerk(
        &self,
        to: impl IntoIterator<Item = usize>,
        wrap: impl Fn(&ClientEnd) -> ClientEnd,
    ) -> Client<C, R> {
        let ends = ClerkEnds::new(&self.network, &self.servers);
        let mut given: Vec<ClientEnd> = ends.ends().iter().map(wrap).collect();
        if self.shuffles_ends {
            labrt::rng().shuffle(&mut given);
        }
        // The constructor may make calls, which a minority of the servers cannot answer.
        let (all, to) = (0..self.servers.len(), Vec::from_iter(to));
        ends.connect(all.clone());
        let clerk = self.context.report().construct("a clerk", true, || (self.make)(given));
        ends.disconnect(all.filter(|server| !to.contains(server)));
        Client::new(clerk, ends, self.context.clone(), Arc::clone(&self.history))
    }
}

impl<N: Node, C: Send + Sync + 'static, R: Calls> Harness<N, C, R> {
    /// Creates a harness around a cluster. `make` makes a clerk from its ends.
    pub fn new(
        cluster: Cluster<N>,
        make: impl Fn(Vec<ClientEnd>) -> C + Send + Sync + 'static,
    ) -> Self {
        let factory = Arc::new(ClerkFactory {
            context: cluster.context().clone(),
            network: cluster.network().clone(),
            servers: cluster.names().to_vec(),
            make: Box::new(make),
            history: History::new(),
            shuffles_ends: true,
        });
        Harness { cluster, factory, log_factor: 8 }
    }

    /// Gives all clerks their ends in the order of the servers.
    pub(crate) fn without_shuffling(mut self) -> Self {
        Arc::get_mut(&mut self.factory).expect("no client has started").shuffles_ends = false;
        self
    }

    /// The cluster, to crash, disconnect and partition its servers.
    pub fn cluster(&self) -> &Cluster<N> {
        &self.cluster
    }

    /// The indices of all servers.
    pub fn all(&self) -> std::ops::Range<usize> {
        0..self.cluster.n()
    }

    /// Makes a clerk that can reach the servers `to`. Its constructor can reach all servers.
    pub fn make_clerk(&self, to: impl IntoIterator<Item = usize>) -> Client<C, R> {
        self.factory.make_clerk(to)
    }

    /// Makes a clerk that has ends only to these servers, in this order, as in the tests of 2013
    /// to 2015.
    pub fn make_clerk_for(&self, servers: impl IntoIterator<Item = usize>) -> Client<C, R> {
        let ClerkFactory { context, make, history, .. } = &*self.factory;
        let ends = self.cluster.clerk_ends();
        ends.connect(self.all());
        let all = ends.ends();
        let clerk = make(servers.into_iter().map(|server| all[server].clone()).collect());
        Client::new(clerk, ends, context.clone(), Arc::clone(history))
    }

    /// Makes a clerk that reaches all servers, with delayed messages and duplicated requests.
    pub(super) fn make_delayed_clerk(&self) -> Client<C, R> {
        let late =
            if R::KNOWS_REPEATS { LateRequests::default() } else { LateRequests::in_order() };
        late.set(250);
        late.delay_replies(25);
        self.factory.make_wrapped_clerk(self.all(), |end| late.wrap(end))
    }

    /// Starts `n` threads, each with a clerk that can reach all servers. A
    /// thread deletes its clerk when `work` returns.
    #[track_caller]
    pub fn spawn_clients<T: Send + 'static>(
        &self,
        n: usize,
        work: impl Fn(usize, &mut Client<C, R>) -> T + Send + Sync + 'static,
    ) -> Vec<Helper<T>> {
        let work = Arc::new(work);
        let spawn = |i: usize| {
            let (factory, work) = (Arc::clone(&self.factory), Arc::clone(&work));
            self.cluster.context().spawn(format!("client {i}"), move || {
                let mut client = factory.make_clerk(0..factory.servers.len());
                let done = work(i, &mut client);
                client.delete();
                done
            })
        };
        (0..n).map(spawn).collect()
    }

    /// Runs `n` threads, each with a clerk, and returns their results in order.
    #[track_caller]
    pub fn spawn_clients_and_wait<T: Send + 'static>(
        &self,
        n: usize,
        work: impl Fn(usize, &mut Client<C, R>) -> T + Send + Sync + 'static,
    ) -> Vec<T> {
        self.spawn_clients(n, work).into_iter().map(Helper::join).collect()
    }

    /// Starts a thread that partitions the servers at random, about once a second.
    #[track_caller]
    pub fn start_partitioner(&self) -> Partitioner {
        Partitioner::start(self.cluster.context(), self.cluster.wiring())
    }

    /// Returns a majority, and a minority with the leader (server 0 if there is no leader).
    pub fn partition_from_leader(&self) -> (Vec<usize>, Vec<usize>) {
        self.cluster.make_partition(self.cluster.leader().unwrap_or(0))
    }

    /// Replaces the factor 8 of [`check_log_size`](Self::check_log_size).
    #[must_use]
    pub fn with_log_factor(self, log_factor: usize) -> Self {
        Harness { log_factor, ..self }
    }

    /// Fails the test if a server's log exceeds 8 times `max_raft_state`, the size in bytes above
    /// which a server must trim its log.
    #[track_caller]
    pub fn check_log_size(&self, max_raft_state: usize) {
        let (size, factor) = (self.cluster.log_size(), self.log_factor);
        let limit = factor * max_raft_state;
        ensure!(
            size <= limit,
            TooCostly { expected: limit, found: size },
            "logs were not trimmed ({size} > {factor}*{max_raft_state})\n{}",
            describe_excess(size, factor, limit)
        );
    }

    /// Fails the test if a server has saved a snapshot larger than `limit` bytes. The limit 0 is
    /// for servers without a `max_raft_state`.
    #[track_caller]
    pub fn check_snapshot_size(&self, limit: usize) {
        let size = self.cluster.snapshot_size();
        ensure!(
            size <= limit,
            TooCostly { expected: limit, found: size },
            "snapshot too large ({size} > {limit}): a server has saved a snapshot of {size} \
             bytes, {}",
            match limit {
                0 => "although `max_raft_state` is `None`".to_owned(),
                _ => format!("and the limit is {limit} bytes"),
            }
        );
    }

    /// Crashes all servers. A second later, starts and connects all servers.
    pub fn restart_all(&self) {
        for i in self.all() {
            self.cluster.crash(i);
        }
        labrt::thread::sleep(ELECTION_TIMEOUT);
        for i in self.all() {
            self.cluster.start(i);
        }
        self.cluster.connect_living();
    }
}
