//! The background thread that compacts the journal, and copies a peer's state after a disk loss.

use std::io;
use std::sync::Arc;
use std::thread;
use std::time::Duration;

use labrpc::ClientEnd;
use paxos::Replica;
use paxos_shardkv::Group;

use crate::journal::Journal;
use crate::record::Checkpoint;
use crate::server::DiskKvClient;

/// The interval at which a keeper looks for work.
const INTERVAL: Duration = Duration::from_millis(100);

/// For how many intervals a server tries to learn the next decision, before it copies the
/// state of another server.
const MAX_STUCK: u32 = 3;

/// The keeper of one server.
pub(crate) struct Keeper {
    replica: Arc<Replica<Group>>,
    journal: Arc<Journal>,
    /// The other servers of the group.
    others: Vec<DiskKvClient>,
}

impl Keeper {
    /// Creates the keeper of server `me` of these servers.
    pub(crate) fn new(
        replica: Arc<Replica<Group>>,
        journal: Arc<Journal>,
        servers: &[ClientEnd],
        me: usize,
    ) -> Self {
        let others = servers.iter().enumerate().filter(|&(i, _)| i != me);
        let others = others.map(|(_, end)| DiskKvClient::new(end.clone())).collect();
        Keeper { replica, journal, others }
    }

    /// Runs until the server is killed. If the disk fails, stops the server, and panics to
    /// report the error.
    pub(crate) fn run(&self) {
        if let Err(error) = self.keep() {
            self.replica.kill();
            panic!("the server has stopped, because its disk has failed: {error}");
        }
    }

    fn keep(&self) -> io::Result<()> {
        let (mut last_size, mut last_next, mut stuck) = (0, 0, 0);
        while !self.replica.paxos().is_killed() {
            let next = self.replica.next();
            let is_stuck = next == last_next && self.replica.paxos().max() >= Some(next);
            stuck = if is_stuck { stuck + 1 } else { 0 };
            if stuck >= MAX_STUCK {
                self.copy_from_others(next)?;
            }
            // The server has nothing else to do if the journal has not grown since the last look.
            let is_idle = self.journal.size() == last_size && self.journal.growth() > 0;
            if is_idle || self.journal.is_long() {
                let (next, group) = self.replica.copy();
                self.journal.write_checkpoint(Checkpoint { next, group })?;
            }
            (last_size, last_next) = (self.journal.size(), next);
            thread::sleep(INTERVAL);
        }
        Ok(())
    }

    /// Copies the state of another server that has executed this instance.
    fn copy_from_others(&self, instance: u64) -> io::Result<()> {
        let copy = |server: &DiskKvClient| server.copy(&instance).flatten();
        if let Some(checkpoint) = self.others.iter().find_map(copy) {
            // Save the state before this server uses it. The others may forget an instance as
            // soon as this server says that it has executed it.
            self.journal.write_checkpoint(checkpoint.clone())?;
            self.replica.install(checkpoint.next, checkpoint.group);
        }
        Ok(())
    }
}
