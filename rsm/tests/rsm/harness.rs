//! The servers under test, and what the course's tests do with them.
//!
//! This file names everything that the tests need of a student's crate `rsm`:
//!
//! ```text
//! trait StateMachine: Send + 'static {       the tests implement this trait
//!     type Op: Serialize + DeserializeOwned;
//!     type Reply: Send + 'static;
//!     fn apply(&mut self, op: Self::Op) -> Self::Reply;
//!     fn snapshot(&self) -> Vec<u8>;
//!     fn restore(&mut self, snapshot: &[u8]);
//! }
//!
//! Rsm::make(ends: Vec<ClientEnd>, me: usize, persister: Arc<Persister>,
//!           max_raft_state: Option<usize>, machine: S) -> Rsm<S>
//! rsm.submit(op: &S::Op) -> Result<S::Reply, E>      with any type of error
//! rsm.raft() -> &Arc<Raft>
//! ```
//!
//! The tests use the crate `raft` too: they stop a server with `kill`, ask `state`
//! whether it leads, and connect the servers with `raft_service`. Raft's messages to
//! the rsm are commands and snapshots. The tests need no other messages.
//!
//! Ported from `kvraft1/rsm/test.go` of MIT 6.5840, 2025 and 2026. What differs:
//!
//! 1. The tests get a factory that makes the servers under test.
//! 2. If no server executes an operation within ten seconds, the test fails with a
//!    clear message. In Go, some tests then fail when they use the missing reply.
//! 3. An operation that only a minority has received must not be executed. In Go
//!    this ends the process, here it fails the test.
//! 4. In 2025 the tests ask the Rafts for the leader. In 2026 the servers are
//!    processes, and the leader is the server that executed the latest operation.
//!    Here that server must also lead according to its Raft, so both editions have
//!    the same test.
//! 5. In 2026 the tester ends a server's process, which also ends its calls of
//!    `Submit`. Here `kill` must do that. So since 2026, a test of the course only
//!    warns about a caller that has not returned.

use std::sync::Arc;

use labrpc::Service;
use labrt::thread::sleep;
use labrt::time::Duration;
use raft::{Raft, raft_service};
use rsm::Rsm;
pub(crate) use tester::ms;
use tester::unstable::processes::{Portable, Process, serve_node};
use tester::{
    Cluster, Columns, Context, Factory, Net, Node, Setup, Watch, fail, wait_for_ok, watch,
};

use crate::client::Client;
use crate::counter::{Counter, Op};

/// The number of servers in the course's tests.
pub(crate) const SERVERS: usize = 3;

/// How long a client looks for a server that executes its operation.
pub(crate) const TIMEOUT: Duration = Duration::from_secs(10);

/// How many times `check_count` looks at the counters.
const COUNT_CHECKS: usize = 30;

/// A server under test.
pub(crate) trait Server: Node {
    /// Replicates an operation. Returns the counter after the operation, or `None`
    /// if the caller must ask another server.
    fn submit(&self, op: Op) -> Option<u64>;

    /// Returns the value of this server's counter.
    fn count(&self) -> u64;
}

/// Makes the servers of a test. The `Option<usize>` is a size in bytes: if Raft's
/// log is larger, the servers must trim it. With `None` there is no limit.
pub(crate) type MakeServer = Factory<Box<dyn Server>, Option<usize>>;

/// Makes the servers of this crate.
pub(crate) fn reference() -> MakeServer {
    Factory::new(server)
}

tester::portable! {
    fn server(setup: Setup, max_raft_state: Option<usize>) -> Box<dyn Server> {
        Box::new(RsmServer::make(setup, max_raft_state, Counter::default()))
    }
}

/// With `LAB_SERVERS=processes`, the test's calls of a server are messages.
impl Portable for Box<dyn Server> {
    fn serve(self) -> Vec<Service> {
        let server = Arc::new(self);
        let (mut services, same) = (serve_node(Arc::clone(&server) as _), Arc::clone(&server));
        let probe = Service::new("tests::Rsm").method("Submit", move |op| server.submit(op));
        services.push(probe.method("Count", move |(): ()| same.count()));
        services
    }

    fn stand_in(process: Process) -> Self {
        Box::new(process)
    }
}

impl Server for Process {
    fn submit(&self, op: Op) -> Option<u64> {
        self.ask("tests::Rsm.Submit", &op)?
    }

    fn count(&self) -> u64 {
        self.ask("tests::Rsm.Count", &()).unwrap_or(0)
    }
}

/// A server of this crate.
pub(crate) struct RsmServer {
    rsm: Rsm<Counter>,
    counter: Counter,
    /// The server's number in the run. The threads that a test's call starts belong to it.
    id: Option<usize>,
}

impl RsmServer {
    /// Starts a server that runs this counter.
    pub(crate) fn make(setup: Setup, max_raft_state: Option<usize>, counter: Counter) -> Self {
        let Setup { ends, me, persister, .. } = setup;
        let rsm = Rsm::make(ends, me, persister, max_raft_state, counter.clone());
        RsmServer { rsm, counter, id: labrt::thread::server() }
    }
}

impl Server for RsmServer {
    fn submit(&self, op: Op) -> Option<u64> {
        let text = || format!("submit({op:?}) on S{}", self.id.unwrap_or_default());
        tester::unstable::trace_call(text, || {
            labrt::thread::on_behalf_of(self.id, || self.rsm.submit(&op).ok())
        })
    }

    fn count(&self) -> u64 {
        self.counter.get()
    }
}

impl Node for RsmServer {
    fn services(&self) -> Vec<Service> {
        vec![raft_service(Arc::clone(self.rsm.raft()))]
    }

    fn kill(&self) {
        self.rsm.raft().kill();
    }

    fn is_leader(&self) -> bool {
        self.rsm.raft().state().1
    }

    fn describe(&self) -> Option<String> {
        let raft = tester::unstable::optional!(describe, Raft, &self.rsm.raft().clone());
        Some(format!("count={} {}", self.count(), raft.unwrap_or_default()))
    }

    fn watch(&self) -> Vec<Watch> {
        vec![watch(self.rsm.raft())]
    }
}

/// A cluster of counters, and its client.
pub(crate) struct Harness {
    context: Context,
    cluster: Arc<Cluster<Box<dyn Server>>>,
    client: Client,
}

impl Harness {
    /// Starts three servers on a reliable network, as all tests of the course do.
    pub(crate) fn new(ctx: &Context, make: MakeServer, max_raft_state: Option<usize>) -> Self {
        Self::of(ctx, SERVERS, make, max_raft_state)
    }

    /// Starts `n` servers on a reliable network.
    pub(crate) fn of(
        ctx: &Context,
        n: usize,
        make: MakeServer,
        max_raft_state: Option<usize>,
    ) -> Self {
        ctx.set_columns(Columns::Operations);
        let make = move |setup| make.make(setup, max_raft_state);
        let cluster = Arc::new(Cluster::new(ctx, n, Net::Reliable, make));
        let client = Client::new(&cluster);
        Harness { context: ctx.clone(), cluster, client }
    }

    /// The cluster, which starts, crashes, disconnects and connects servers.
    pub(crate) fn cluster(&self) -> &Cluster<Box<dyn Server>> {
        &self.cluster
    }

    /// The client, for other threads.
    pub(crate) fn client(&self) -> &Client {
        &self.client
    }

    /// The indices of all servers.
    pub(crate) fn all(&self) -> Vec<usize> {
        Vec::from_iter(0..self.cluster.n())
    }

    /// Returns a running server.
    #[track_caller]
    pub(crate) fn server(&self, i: usize) -> Arc<Box<dyn Server>> {
        self.cluster.node(i).expect("the server is running")
    }

    /// Increases the counter, and returns its new value.
    #[track_caller]
    pub(crate) fn inc(&self) -> u64 {
        self.inc_among(&self.all())
    }

    /// Increases the counter through one of these servers.
    #[track_caller]
    pub(crate) fn inc_among(&self, servers: &[usize]) -> u64 {
        let count = self.client.submit(Op::Inc, servers);
        count.unwrap_or_else(|| {
            let leader = self.cluster.leader();
            let leader =
                leader.map_or("none of them leads".to_owned(), |i| format!("server {i} leads"));
            fail!(
                NoProgress { servers, waiting: "the reply to Inc" },
                "no server of {servers:?} has executed Inc in {TIMEOUT:?}; {leader}, and {}",
                self.counts()
            )
        })
    }

    /// Increases the counter, which must then have this value on `n` servers.
    #[track_caller]
    pub(crate) fn inc_to(&self, count: u64, n: usize) {
        let new = self.inc();
        if new != count {
            if new > count
                && let Some(retry) = self.client.describe_retry()
            {
                self.context.explain(retry);
                self.context.hint("the operation that got NotLeader may have been executed too");
            }
            fail!(
                WrongResult { expected: count, found: new },
                "submit(Inc) returned the count {new}, but this was increment number {count}"
            );
        }
        self.check_count(count, n);
    }

    /// Waits until the counters of at least `n` servers have this value. Asks all
    /// running servers, even those that are disconnected.
    #[track_caller]
    pub(crate) fn check_count(&self, count: u64, n: usize) {
        let mut pause = ms(10);
        let mut reached = 0;
        for _ in 0..COUNT_CHECKS {
            self.context.check();
            let servers = self.all().into_iter().filter_map(|i| self.cluster.node(i));
            reached = servers.filter(|server| server.count() == count).count();
            if reached >= n {
                return;
            }
            sleep(pause);
            if pause < Duration::from_secs(1) {
                pause *= 2;
            }
        }
        fail!(
            NoProgress { expected: n, found: reached },
            "only {reached} servers have the count {count}, but {n} servers should have it: {}",
            self.counts()
        );
    }

    /// Describes the counters of all servers.
    fn counts(&self) -> String {
        let count = |i: usize| match self.cluster.node(i) {
            Some(server) => format!("server {i} has {}", server.count()),
            None => format!("server {i} is down"),
        };
        self.all().into_iter().map(count).collect::<Vec<_>>().join(", ")
    }

    /// Returns the leader: the server that has executed the latest operation, if it
    /// still leads.
    #[track_caller]
    pub(crate) fn leader(&self) -> usize {
        wait_for_ok("a stable leader", TIMEOUT, || {
            self.client.submit(Op::Null, &self.all()).ok_or("no server executes an operation")?;
            match (self.client.latest_leader(), self.cluster.leader()) {
                (replied, Some(leader)) if leader == replied => Ok(leader),
                (replied, Some(leader)) => Err(format!("S{replied} replied, and S{leader} leads")),
                (replied, None) => Err(format!("S{replied} replied, and no server leads")),
            }
        })
    }

    /// Crashes all servers.
    pub(crate) fn shut_down(&self) {
        self.all().into_iter().for_each(|i| self.cluster.shutdown(i));
    }

    /// Starts and connects all servers.
    pub(crate) fn start(&self) {
        self.all().into_iter().for_each(|i| self.cluster.start(i));
        self.cluster.connect_living();
    }
}
