//! The scenes that the services on Raft repeat in a [sweep](crate::faults::sweep).

use std::sync::Arc;

use labrt::time::Duration;

use super::bulk::Store;
use super::client::Client;
use super::harness::Harness;
use super::history::Calls;
use super::mix::{RandomCalls, TIMEOUT};
use crate::cluster::node::Node;
use crate::faults::sweep::Scene;
use crate::faults::{Class, Crashes, Walk};
use crate::run::context::Helper;
use crate::run::waiting::{ms, wait_for};

/// How long a scene waits for an election or a call. Then it goes on without it.
const PATIENCE: Duration = ms(2000);

/// How long a scene waits until a call has reached a server and its peers.
const SENDING: Duration = ms(30);

/// How long a scene waits for the next heartbeat.
const HEARTBEAT: Duration = ms(150);

/// The key that the clients read and write at random.
const BUSY: &str = "busy";

/// The key that a client creates while a server is cut off.
const NEW: &str = "new";

/// The clients of a scene. Each of them gets one job, so that none must wait for another.
struct Cast<C, R: Calls> {
    idle: Vec<Arc<Client<C, R>>>,
    working: Vec<Arc<Client<C, R>>>,
    jobs: Vec<Helper<()>>,
}

impl<C: Send + Sync + 'static, R: Calls> Cast<C, R>
where
    Client<C, R>: RandomCalls + Store,
{
    /// Makes clients that know the leader. They can reach no server until they get their jobs.
    fn new<N: Node>(harness: &Harness<N, C, R>, clients: usize) -> Self {
        let client = |number| {
            let mut client = harness.make_clerk(harness.all());
            client.record_as(number);
            client.read(BUSY);
            client.disconnect(harness.all());
            Arc::new(client)
        };
        Cast { idle: (0..clients).map(client).collect(), working: Vec::new(), jobs: Vec::new() }
    }

    /// Starts the job of a client that reaches these servers.
    fn start(&mut self, servers: &[usize], job: fn(&Client<C, R>)) {
        let client = self.idle.pop().expect("the scene has a client for each job");
        client.connect(servers.iter().copied());
        let (worker, name) = (Arc::clone(&client), format!("client {}", self.idle.len()));
        self.jobs.push(client.context().spawn(name, move || job(&worker)));
        self.working.push(client);
    }

    /// Starts a job, and waits for some time until it is done.
    fn run(&mut self, scene: &Scene<'_>, servers: &[usize], job: fn(&Client<C, R>)) {
        self.start(servers, job);
        scene.run_until(PATIENCE, || self.jobs.last().is_some_and(Helper::is_finished));
    }

    /// Lets the clients reach all servers, waits for all jobs, and reads the keys.
    #[track_caller]
    fn finish<N: Node>(self, harness: &Harness<N, C, R>) {
        self.working.iter().for_each(|client| client.connect(harness.all()));
        let are_done = || self.jobs.iter().all(Helper::is_finished).then_some(());
        wait_for("the reply to a client, after the last fault", TIMEOUT, are_done);
        [BUSY, NEW].into_iter().for_each(|key| self.working[0].read(key));
    }
}

/// Makes three random calls. Their texts differ, so the history shows each write that is repeated.
fn keep_busy(client: &impl RandomCalls) {
    (0..3).for_each(|_| client.read_or_write(BUSY, &crate::randstring(4)));
}

impl<N: Node, C: Send + Sync + 'static, R: Calls> Harness<N, C, R>
where
    Client<C, R>: RandomCalls + Store,
{
    /// Sweeps a scene of three servers: the leader is cut off with a request that it cannot
    /// commit. The next leader executes a write, and then a client asks the old one for this key.
    ///
    /// # Panics
    ///
    /// If a client gets no reply in the end, or if the test has created no
    /// [`Faults`](crate::faults::Faults).
    #[track_caller]
    pub fn sweep_new_leader(&self, runs: u64) {
        let cluster = self.cluster();
        let mut cast = Cast::new(self, 4);
        let all @ [old, others @ ..] = self.leader_first();
        self.allowed_faults().sweep(runs, |scene| {
            cast.start(&all, keep_busy);
            scene.run(HEARTBEAT);
            cluster.disconnect(old);
            cast.start(&[old], keep_busy);
            scene.run_until(PATIENCE, || cluster.leader().is_some());
            cast.run(scene, &others, |client| client.create(NEW, "x"));
            cast.start(&[old], |client| client.read(NEW));
            scene.run(SENDING);
            scene.reached(
                "a client has asked the old leader for a key that the new one has written",
            );
            cluster.connect(old);
            scene.run(HEARTBEAT);
        });
        cast.finish(self);
    }

    /// Sweeps a scene of three servers with a low limit for their logs: a follower catches up by a
    /// snapshot, and then becomes the leader.
    ///
    /// # Panics
    ///
    /// As for [`sweep_new_leader`](Self::sweep_new_leader).
    #[track_caller]
    pub fn sweep_snapshots(&self, runs: u64) {
        let cluster = self.cluster();
        let mut cast = Cast::new(self, 3);
        let all @ [leader, behind, other] = self.leader_first();
        self.allowed_faults().sweep(runs, |scene| {
            cluster.disconnect(behind);
            cast.run(scene, &all, keep_busy);
            // The third server misses the next write, so it cannot win the election.
            cluster.partition(&[&[leader, behind], &[other]]);
            cast.run(scene, &all, |client| client.create(NEW, "x"));
            scene.reached("a follower has caught up by a snapshot");
            cluster.partition(&[&[leader], &[behind, other]]);
            scene.run_until(PATIENCE, || cluster.node(behind).is_some_and(|node| node.is_leader()));
            cast.run(scene, &[behind, other], keep_busy);
            cluster.connect_living();
        });
        cast.finish(self);
    }

    #[track_caller]
    fn leader_first(&self) -> [usize; 3] {
        assert_eq!(self.cluster().n(), 3, "the scene has three servers");
        let leader = wait_for("a leader", TIMEOUT, || self.cluster().leader());
        [0, 1, 2].map(|k| (leader + k) % 3)
    }

    fn allowed_faults(&self) -> Walk<'_> {
        let walk = Walk::new(self.cluster().context()).over(self.cluster(), Crashes::Restart);
        if R::KNOWS_REPEATS { walk } else { walk.without(Class::Doubles) }
    }
}
