//! The thread that takes a group from one configuration to the next.
//!
//! Every server has a mover, but only the leader's mover does anything. A mover
//! makes no decisions: it reads the state machine, makes the calls that are
//! due, and submits their results to the log. So if a leader crashes in the
//! middle of a change, the next leader can continue from the log alone.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::thread;
use std::time::Duration;

use crossbeam_channel::Receiver;
use parking_lot::Mutex;
use rsm::{NotLeader, Servers};
use shardctrler::{Clerk, Gid};

use crate::group::{Group, Machine, NextStep, Op};
use crate::replica::Replica;
use crate::service::{MakeEnd, ShardBatch, ShardKvClient};

/// How often a mover checks whether its server is the leader. If so, the mover
/// asks the controller for the next configuration. The course requires that the
/// leader asks about every 100 ms.
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// How long a sender waits before it sends a batch again, if no server of the
/// receiving group has accepted the batch. The pause is short, because a group
/// that is not ready for the batch immediately asks the controller for its next
/// configuration. The group usually enters it a few milliseconds later.
const HANDOVER_PAUSE: Duration = Duration::from_millis(20);

/// The mover of one server.
pub(crate) struct Mover<M: Machine> {
    sender: Arc<ShardSender<M>>,
    ctrler: Clerk,
}

/// Hands shards over to other groups. The mover and the threads that deliver
/// shards share one sender.
struct ShardSender<M: Machine> {
    replica: Arc<Replica<M>>,
    make_end: MakeEnd,
    /// The groups that are receiving a delivery now.
    busy: Mutex<BTreeSet<Gid>>,
}

impl<M: Machine> Mover<M> {
    /// Creates the mover of a replica.
    pub(crate) fn new(replica: Arc<Replica<M>>, ctrler: Clerk, make_end: MakeEnd) -> Self {
        let sender = Arc::new(ShardSender { replica, make_end, busy: Mutex::default() });
        Mover { sender, ctrler }
    }

    /// Runs until the server is killed.
    pub(crate) fn run(self, wakeups: &Receiver<()>) {
        let replica = &self.sender.replica;
        while !replica.is_killed() {
            if replica.is_leader() {
                self.do_what_is_due();
            }
            // Ignore the result: the loop checks again after a wake-up and after a timeout.
            let _ = wakeups.recv_timeout(POLL_INTERVAL);
        }
    }

    /// Hands shards over or enters the next configurations, as the state of the
    /// group requires.
    fn do_what_is_due(&self) {
        let replica = &self.sender.replica;
        loop {
            match replica.query(Group::next_step) {
                NextStep::Wait => return,
                NextStep::HandOver(receivers) => {
                    receivers.into_iter().for_each(|to| self.sender.send(to));
                    return;
                }
                NextStep::Advance(num) => {
                    let Some(next) = self.ctrler.peek(num) else { return };
                    log::debug!(target: "INFO", "{} begins config {num}", replica.name());
                    if replica.submit(Op::Reconfigure(next)).is_err() {
                        return;
                    }
                }
            }
        }
    }
}

impl<M: Machine> ShardSender<M> {
    /// Starts a delivery to a group, unless one is running already. Each
    /// delivery has its own thread, because a receiver that is down must not
    /// delay the others.
    fn send(self: &Arc<Self>, to: Gid) {
        if self.busy.lock().insert(to) {
            let sender = Arc::clone(self);
            thread::spawn(move || {
                sender.deliver(to);
                sender.busy.lock().remove(&to);
                sender.replica.wake_mover();
            });
        }
    }

    /// Hands shards over to the group that has gained them, and then deletes
    /// them here.
    fn deliver(&self, to: Gid) {
        let Some((names, batch)) = self.replica.query(|group| group.batch(to)) else { return };
        let ends = names.iter().map(|name| (self.make_end)(name));
        let servers = Servers::new(ends.map(ShardKvClient::new).collect());
        while !self.is_accepted(&servers, &batch) {
            thread::sleep(HANDOVER_PAUSE);
            // This also ends the loop of a killed server, because such a server no longer leads.
            if !self.replica.is_leader() {
                return;
            }
        }
        let shards = batch.shards.keys();
        log::debug!(target: "INFO", "{} has handed {shards:?} to G{to}", self.replica.name());
        // Ignore an error: if this server no longer leads, the next leader sends the batch again,
        // and the receiver replies that it already has the batch.
        let _ = self.replica.submit(Op::Forget { num: batch.num, to });
    }

    /// Sends a batch to the servers of the receiving group in turn, until one
    /// server accepts the batch. Returns whether a server has accepted it.
    fn is_accepted(&self, servers: &Servers<ShardKvClient>, batch: &ShardBatch) -> bool {
        let taken = servers.ask_once(|server| {
            // If a server is not ready, it may be a follower that is behind. So try the
            // next server.
            server.install(batch).map(|reply| reply.map_err(|_| NotLeader))
        });
        taken.is_some()
    }
}
