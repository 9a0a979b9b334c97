//! The client of a cluster, and threads that wait for a server's reply.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Weak};

use labrt::channel::{Receiver, unbounded};
use labrt::thread::sleep;
use labrt::time::{Duration, Instant, peek};
use tester::unstable::Shared;
use tester::{Cluster, Context, ensure};

use crate::counter::Op;
use crate::harness::{Server, TIMEOUT, ms};

/// How long a client waits after it has asked all servers.
const ROUND_PAUSE: Duration = ms(50);

/// Submits operations to the leader. Clones share what they know about the leader.
#[derive(Clone)]
pub(crate) struct Client {
    context: Context,
    /// A weak reference, so that the end of the test ends the cluster even if a
    /// thread still uses the client.
    cluster: Weak<Cluster<Box<dyn Server>>>,
    /// The server that has executed the latest operation.
    leader: Arc<AtomicUsize>,
    /// The slowest call of the latest operation that has failed: its duration, start and server.
    slowest_failure: Arc<Shared<Option<(Duration, Duration, usize)>>>,
}

impl Client {
    /// Creates the client of a cluster.
    pub(crate) fn new(cluster: &Arc<Cluster<Box<dyn Server>>>) -> Self {
        let context = cluster.context().clone();
        Client {
            context,
            cluster: Arc::downgrade(cluster),
            leader: Arc::default(),
            slowest_failure: Arc::default(),
        }
    }

    /// Asks these servers in turn until one of them has executed the operation, but
    /// skips servers that are disconnected. Gives up after ten seconds.
    pub(crate) fn submit(&self, op: Op, servers: &[usize]) -> Option<u64> {
        let begin = Instant::now();
        self.slowest_failure.with(Option::take);
        while begin.elapsed() < TIMEOUT {
            let leader = self.latest_leader();
            let first = servers.iter().position(|&server| server == leader).unwrap_or(0);
            for &i in servers[first..].iter().chain(&servers[..first]) {
                let Some(server) = self.connected(i) else { continue };
                let start = peek();
                if let Some(reply) = server.submit(op) {
                    self.leader.store(i, Ordering::Relaxed);
                    self.context.progress().add_op();
                    return Some(reply);
                }
                let failure = Some((peek() - start, start, i));
                self.slowest_failure.with(|slowest| *slowest = failure.max(*slowest));
            }
            sleep(ROUND_PAUSE);
        }
        None
    }

    /// Says why the client has submitted its latest operation more than once, if it has.
    pub(crate) fn describe_retry(&self) -> Option<String> {
        let (taken, start, i) = self.slowest_failure.with(|slowest| *slowest)?;
        Some(format!(
            "`submit` on S{i} at {start:.3?} returned NotLeader after {taken:.3?}, so the test \
             submitted again"
        ))
    }

    /// Returns the server that has executed the latest operation.
    pub(crate) fn latest_leader(&self) -> usize {
        self.leader.load(Ordering::Relaxed)
    }

    /// Returns a server if it is connected.
    fn connected(&self, i: usize) -> Option<Arc<Box<dyn Server>>> {
        let cluster = self.cluster.upgrade()?;
        cluster.node(i).filter(|_| cluster.is_connected(i))
    }
}

/// Threads that each return one result.
pub(crate) struct Callers {
    /// The number of threads whose results nobody has taken yet.
    threads: usize,
    results: Receiver<Option<u64>>,
}

impl Callers {
    /// Starts threads that each call `work` once.
    #[track_caller]
    pub(crate) fn spawn(
        ctx: &Context,
        threads: usize,
        work: impl Fn() -> Option<u64> + Send + Sync + 'static,
    ) -> Self {
        let (work, (results_tx, results)) = (Arc::new(work), unbounded());
        for i in 0..threads {
            let (work, results_tx) = (Arc::clone(&work), results_tx.clone());
            // The send fails if the test has failed, because then the receiver is gone.
            ctx.spawn(format!("caller {i}"), move || _ = results_tx.send(work()));
        }
        Callers { threads, results }
    }

    /// Waits until all threads have returned, but for at most `limit`. Returns the results
    /// of those that have.
    pub(crate) fn within(&mut self, limit: Duration) -> Vec<Option<u64>> {
        let begin = Instant::now();
        let next = |_| self.results.recv_timeout(limit.saturating_sub(begin.elapsed())).ok();
        let results = Vec::from_iter((0..self.threads).map_while(next));
        self.threads -= results.len();
        results
    }

    /// Waits until all threads have returned, and returns their results. Fails if
    /// this takes longer than `limit`.
    #[track_caller]
    pub(crate) fn all(self, limit: Duration) -> Vec<Option<u64>> {
        self.join(limit, "")
    }

    /// Like [`all`](Self::all), for the callers of servers that were killed.
    #[track_caller]
    pub(crate) fn all_after_kill(self, limit: Duration) -> Vec<Option<u64>> {
        self.join(limit, " after `kill` (rule 6)")
    }

    #[track_caller]
    fn join(mut self, limit: Duration, remark: &str) -> Vec<Option<u64>> {
        let (threads, results) = (self.threads, self.within(limit));
        let missing = self.threads;
        ensure!(
            missing == 0,
            NoProgress { waiting: "the reply to a caller", found: missing },
            "{missing} of {threads} callers have not returned in {limit:?}{remark}"
        );
        results
    }
}
