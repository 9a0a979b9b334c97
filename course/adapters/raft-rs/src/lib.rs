//! The adapter for TiKV's raft-rs. That library counts nodes from 1. The log is never trimmed, so
//! there are no snapshots.

use raft::prelude::{Config, Entry, HardState, Message, RawNode};
use raft::storage::MemStorage;
use replica::{Command, Io, Replica};

/// A node. With `READ_INDEX`, a read asks a majority who leads, and else it goes through the log.
pub struct Raft<const READ_INDEX: bool> {
    node: RawNode<MemStorage>,
    io: Io<Self>,
    /// Each confirmed read, and the index that it waits for.
    reads: Vec<(u64, u64)>,
}

impl<const READ_INDEX: bool> Replica for Raft<READ_INDEX> {
    type Message = Message;
    type Record = (HardState, Vec<Entry>);

    const KINDS: &[&str] = &[
        "MsgRequestVote",
        "MsgRequestVoteResponse",
        "MsgAppend",
        "MsgAppendResponse",
        "MsgHeartbeat",
        "MsgHeartbeatResponse",
    ];

    fn start(io: Io<Self>, saved: Vec<Self::Record>) -> Self {
        let storage = MemStorage::new_with_conf_state((1..=io.nodes as u64, []));
        for (hard_state, entries) in saved {
            storage.wl().set_hardstate(hard_state);
            storage.wl().append(&entries).expect("the log has no gap");
        }
        let mut config = Config::new(io.me as u64 + 1);
        // The default is 256 messages with one entry each. Reordered, they can cause a storm.
        config.max_inflight_msgs = 4;
        config.max_size_per_msg = 512;
        let logger = slog::Logger::root(slog::Discard, slog::o!());
        let node = RawNode::new(&config, storage, &logger).expect("the configuration is valid");
        Raft { node, io, reads: Vec::new() }
    }

    fn tick(&mut self) {
        self.node.tick();
    }

    fn receive(&mut self, _from: usize, message: Message) {
        // A refusal is the same as a loss.
        let _ = self.node.step(message);
    }

    fn propose(&mut self, command: Command) {
        let _ = self.node.propose(Vec::new(), encode(command));
    }

    fn is_leader(&self) -> bool {
        self.node.raft.state == raft::StateRole::Leader
    }

    fn flush(&mut self) {
        while self.node.has_ready() {
            let mut ready = self.node.ready();
            self.send(ready.take_messages());
            if ready.must_sync() {
                self.io.save((self.node.raft.hard_state(), ready.entries().clone()));
            }
            self.node.store().wl().append(ready.entries()).expect("the log has no gap");
            self.send(ready.take_persisted_messages());
            self.decide(ready.take_committed_entries());
            for read in ready.read_states() {
                self.reads.push((decode(&read.request_ctx), read.index));
            }
            let mut rest = self.node.advance(ready);
            // `MemStorage` makes its snapshots from this.
            self.node.store().wl().set_hardstate(self.node.raft.hard_state());
            self.send(rest.take_messages());
            self.decide(rest.take_committed_entries());
            self.node.advance_apply();
        }
        let applied = self.node.raft.raft_log.applied;
        for (read, _) in self.reads.extract_if(.., |(_, index)| *index <= applied) {
            self.io.allow_read(read);
        }
    }

    fn read(&mut self, read: u64) -> bool {
        if READ_INDEX {
            self.node.read_index(encode(read));
        }
        READ_INDEX
    }

    fn describe(&self) -> String {
        let raft = &self.node.raft;
        let HardState { term, vote, commit, .. } = raft.hard_state();
        let last = raft.raft_log.last_index();
        format!("role={:?} term={term} vote={vote} last={last} commit={commit}", raft.state)
    }
}

impl<const READ_INDEX: bool> Raft<READ_INDEX> {
    /// With this attribute, a report names the line that has called this function.
    #[track_caller]
    fn send(&self, messages: Vec<Message>) {
        for message in messages {
            self.io.send(message.to as usize - 1, message);
        }
    }

    fn decide(&self, entries: Vec<Entry>) {
        // A new leader appends an empty entry.
        for entry in entries.iter().filter(|entry| !entry.data.is_empty()) {
            self.io.decide(decode(&entry.data));
        }
    }
}

/// Digits are readable in a report.
fn encode(number: u64) -> Vec<u8> {
    number.to_string().into_bytes()
}

fn decode(digits: &[u8]) -> u64 {
    String::from_utf8_lossy(digits).parse().expect("a node has encoded the number")
}
