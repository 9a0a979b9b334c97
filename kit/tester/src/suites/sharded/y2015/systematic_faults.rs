//! A shard handover workload for [systematic fault injection](crate::faults::sweep).

use labrt::thread::sleep;
use labrt::time::Duration;

use super::{Service, shard_of};
use crate::clients::workload::{BUSY, WorkloadClients, keep_busy, reader_of};
use crate::faults::Walk;
use crate::kv::{Clerk, Client};
use crate::sharded::gid;
use crate::{Helper, Node, ms, randstring};

/// How long the workload waits for a handover before it continues anyway.
const HANDOVER_TIME: Duration = ms(400);

const CLIENT_COUNT: usize = 4;

/// Appends during a whole handover, so that the old group executes a write just before its end.
fn keep_appending<C: Clerk>(client: &Client<C>) {
    for _ in 0..4 {
        client.append(BUSY, &randstring(4));
        sleep(HANDOVER_TIME / 4);
    }
    client.get(BUSY);
}

impl<N: Node, C: Clerk> Service<N, C> {
    /// Systematically injects faults while a shard moves to a second group and back, and clients
    /// use it. Neither group may have joined yet. `afterwards` runs when the faults have ended,
    /// before the last read.
    ///
    /// # Panics
    ///
    /// If a client gets no reply in the end.
    #[track_caller]
    pub fn sweep_handover(&self, walk: &Walk<'_>, runs: u64, afterwards: impl FnOnce()) {
        let shard = shard_of(BUSY);
        self.join(0);
        let mut cast = WorkloadClients::new(&self.clerks, CLIENT_COUNT);
        // The test's own thread calls the shard master, which no injected fault can delay.
        self.join(1);
        let mut readers = Vec::new();
        let read = reader_of(&self.clerks, &[BUSY]);
        walk.sweep_with_readers(runs, read, |scene| {
            for owner in [1, 0] {
                self.admin().move_shard(shard, gid(owner));
                // A new clerk knows only the new owner, so its reply proves the handover.
                readers.extend(self.clerks.spawn_clients(1, move |_, client| {
                    client.record_as(CLIENT_COUNT + owner);
                    client.get(BUSY);
                }));
                cast.start(self.clerks.all(), keep_appending);
                scene.run(HANDOVER_TIME);
                cast.run(scene, self.clerks.all(), keep_busy);
                let state = format!("a new client has read {BUSY:?} from group {}", gid(owner));
                scene.reach(&state, HANDOVER_TIME, || readers.iter().all(Helper::is_finished));
            }
        });
        afterwards();
        cast.finish(&self.clerks);
        readers.into_iter().for_each(Helper::join);
    }
}
