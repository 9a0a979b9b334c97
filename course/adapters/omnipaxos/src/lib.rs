//! The adapter for OmniPaxos. That library counts nodes from 1, and expects sessions.

mod disk;

use omnipaxos::messages::Message;
use omnipaxos::storage::{Entry, Snapshot};
use omnipaxos::util::LogEntry;
use omnipaxos::{ClusterConfig, OmniPaxos, ServerConfig};
use replica::{Command, Io, Replica};
use serde::{Deserialize, Serialize};

use disk::{Disk, Saved};

/// A node takes a snapshot after so many commands.
const SNAPSHOT_INTERVAL: usize = 10;

/// An entry of the log. Its type tells OmniPaxos whether to use snapshots.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Cmd<const SNAPSHOTS: bool>(Command);

/// A snapshot: the commands so far, or those since another snapshot.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Commands(Vec<Command>);

impl<const SNAPSHOTS: bool> Entry for Cmd<SNAPSHOTS> {
    type Snapshot = Commands;
}

impl<const SNAPSHOTS: bool> Snapshot<Cmd<SNAPSHOTS>> for Commands {
    fn create(entries: &[Cmd<SNAPSHOTS>]) -> Commands {
        Commands(entries.iter().map(|entry| entry.0).collect())
    }

    fn merge(&mut self, delta: Commands) {
        self.0.extend(delta.0);
    }

    fn use_snapshots() -> bool {
        SNAPSHOTS
    }
}

/// A node.
pub struct Omni<const SNAPSHOTS: bool> {
    node: OmniPaxos<Cmd<SNAPSHOTS>, Disk<SNAPSHOTS>>,
    io: Io<Self>,
    applied: usize,
}

impl<const SNAPSHOTS: bool> Replica for Omni<SNAPSHOTS> {
    type Message = Message<Cmd<SNAPSHOTS>>;
    type Record = Saved<SNAPSHOTS>;

    #[rustfmt::skip]
    const KINDS: &[&str] = &[
        "Request", "Reply", "PrepareReq", "Prepare", "Promise", "AcceptSync", "AcceptDecide",
        "Accepted", "NotAccepted", "Decide", "ProposalForward",
    ];

    fn start(io: Io<Self>, mut saved: Vec<Self::Record>) -> Self {
        let nodes = (1..=io.nodes as u64).collect();
        let cluster = ClusterConfig { configuration_id: 1, nodes, ..Default::default() };
        let config = ServerConfig {
            pid: io.me as u64 + 1,
            election_tick_timeout: 10,
            resend_message_tick_timeout: 10,
            buffer_size: 16,
            ..Default::default()
        };
        let disk = Disk { saved: saved.pop().unwrap_or_default(), io: io.clone() };
        let mut node = cluster.build_for_server(config, disk).expect("the configuration is valid");
        // The others may never have heard of this ballot. Without a new election they would keep
        // a lower one, which this node refuses forever.
        if node.get_promise().pid == io.me as u64 + 1 {
            node.try_become_leader();
        }
        Omni { node, io, applied: 0 }
    }

    fn tick(&mut self) {
        self.node.tick();
        let due = self.node.get_compacted_idx() + SNAPSHOT_INTERVAL;
        if SNAPSHOTS && self.node.get_decided_idx() >= due {
            self.node.snapshot(None, true).expect("the entries are decided");
        }
    }

    fn receive(&mut self, _from: usize, message: Self::Message) {
        self.node.handle_incoming(message);
    }

    fn propose(&mut self, command: Command) {
        self.node.append(Cmd(command)).expect("no reconfiguration has begun");
    }

    fn is_leader(&self) -> bool {
        self.node.get_promise().pid == self.io.me as u64 + 1
    }

    fn flush(&mut self) {
        let mut messages = Vec::new();
        self.node.take_outgoing_messages(&mut messages);
        for message in messages {
            self.io.send(message.get_receiver() as usize - 1, message);
        }
        for entry in self.node.read_decided_suffix(self.applied).unwrap_or_default() {
            match entry {
                LogEntry::Decided(Cmd(command)) => self.io.decide(command),
                LogEntry::Snapshotted(entry) => self.io.restore(entry.snapshot.0),
                other => panic!("read_decided_suffix returns {other:?}"),
            }
        }
        self.applied = self.node.get_decided_idx();
    }

    fn reconnected(&mut self, peer: usize) {
        self.node.reconnected(peer as u64 + 1);
    }

    fn describe(&self) -> String {
        let ballot = self.node.get_promise();
        let compacted = self.node.get_compacted_idx();
        format!("ballot={}.{} decided={} compacted={compacted}", ballot.n, ballot.pid, self.applied)
    }
}
