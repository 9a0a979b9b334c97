//! Key/value workloads for [systematic fault injection](crate::faults::sweep).

use labrt::time::Duration;

use super::client::Client;
use super::harness::Harness;
use super::history::Calls;
use super::large_data::Store;
use super::random_clients::RandomCalls;
use super::workload::{BUSY, MAX_WAIT, NEW, WorkloadClients, keep_busy, reader_of};
use crate::faults::{CALL_TIMEOUT, Class, Crashes, Walk};
use crate::{Node, ms, wait_for};

/// How long a workload waits for a call to reach a server and its peers.
const DELIVERY_TIME: Duration = ms(30);

const HEARTBEAT_WAIT: Duration = ms(150);

impl<N: Node, C: Send + Sync + 'static, R: Calls> Harness<N, C, R>
where
    Client<C, R>: RandomCalls + Store,
{
    /// Systematically injects faults into a leader change among three servers. The old leader is
    /// partitioned with a pending request. The new one writes a key; a client then asks the old
    /// one.
    ///
    /// # Panics
    ///
    /// If a client gets no reply in the end, or if the test has created no
    /// [`Faults`](crate::faults::Faults).
    #[track_caller]
    pub fn sweep_new_leader(&self, runs: u64) {
        let cluster = self.cluster();
        let mut cast = WorkloadClients::new(self, 4);
        let all @ [old, others @ ..] = self.servers_leader_first();
        let read = reader_of(self, &[BUSY, NEW]);
        self.allowed_faults().sweep_with_readers(runs, read, |scene| {
            cast.start(all, keep_busy);
            scene.run(HEARTBEAT_WAIT);
            cluster.disconnect(old);
            cast.start([old], keep_busy);
            scene.wait_until("the others have a leader", MAX_WAIT, || {
                cluster.connected().into_iter().any(|i| cluster.leads(i))
            });
            cast.run(scene, others, |client| client.create(NEW, "x"));
            let has_written = cast.is_done();
            let calls = cluster.rpc_count(old);
            cast.start([old], |client| client.read(NEW));
            scene.run(DELIVERY_TIME);
            scene.move_on(
                "a client has called the old leader after a write of the new one",
                has_written && cluster.rpc_count(old) > calls,
            );
            cluster.connect(old);
            scene.run(HEARTBEAT_WAIT);
        });
        cast.finish(self);
    }

    /// Systematically injects faults while a follower catches up from a snapshot, and then becomes
    /// the leader. Needs three servers with a low log size limit.
    ///
    /// # Panics
    ///
    /// As for [`sweep_new_leader`](Self::sweep_new_leader).
    #[track_caller]
    pub fn sweep_snapshots(&self, runs: u64) {
        let cluster = self.cluster();
        let mut cast = WorkloadClients::new(self, 3);
        let all @ [leader, behind, other] = self.servers_leader_first();
        let read = reader_of(self, &[BUSY, NEW]);
        self.allowed_faults().sweep_with_readers(runs, read, |scene| {
            cluster.disconnect(behind);
            let known = cluster.snapshot_of(leader);
            cast.run(scene, all, |client| {
                // The random calls may all be reads, which need not change the snapshot.
                client.create("missed", "x");
                keep_busy(client);
            });
            let has_missed =
                scene.wait_until("the leader has taken a snapshot", HEARTBEAT_WAIT, || {
                    cluster.snapshot_of(leader) != known
                });
            // The third server misses the next write, so it cannot win the election.
            cluster.partition(&[&[leader, behind], &[other]]);
            cast.run(scene, all, |client| client.create(NEW, "x"));
            scene.move_on(
                "a follower has missed a snapshot, and has caught up",
                has_missed && cast.is_done(),
            );
            cluster.partition(&[&[leader], &[behind, other]]);
            scene.wait_until("this follower leads", MAX_WAIT, || cluster.leads(behind));
            cast.run(scene, [behind, other], keep_busy);
            cluster.connect_living();
        });
        cast.finish(self);
    }

    /// Systematically injects late duplicates while three clients run `job` in turn on a single
    /// server. `job` must write [`BUSY`].
    #[track_caller]
    pub fn sweep_late_requests(&self, job: fn(&Client<C, R>)) {
        const CLIENT_COUNT: usize = 3;
        let mut cast = WorkloadClients::new(self, CLIENT_COUNT);
        let walk = Walk::new(self.cluster().context()).over(self.cluster(), Crashes::Never);
        let walk = walk.without(Class::Losses).without(Class::Delays).without(Class::Doubles);
        walk.sweep_with_readers(0, reader_of(self, &[BUSY]), |scene| {
            for _ in 0..CLIENT_COUNT {
                cast.run(scene, self.all(), job);
                scene.move_on("a client has finished its writes", cast.is_done());
            }
        });
        cast.finish(self);
    }

    #[track_caller]
    fn servers_leader_first(&self) -> [usize; 3] {
        assert_eq!(self.cluster().n(), 3, "the workload needs three servers");
        let leader = wait_for("a leader", CALL_TIMEOUT, || self.cluster().leader());
        [0, 1, 2].map(|k| (leader + k) % 3)
    }

    fn allowed_faults(&self) -> Walk<'_> {
        let walk = Walk::new(self.cluster().context()).over(self.cluster(), Crashes::Restart);
        if R::KNOWS_REPEATS { walk } else { walk.without(Class::Doubles) }
    }
}
