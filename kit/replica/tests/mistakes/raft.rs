//! A small Raft for testing this crate. The environment variable `MISTAKE` selects a seeded bug.

use std::collections::BTreeSet;

use replica::{Command, Io, Replica};

/// A follower that lacks more committed entries gets a snapshot.
const MAX_LAG: usize = 10;

/// A term and a command. There are no other entries, so an index counts commands.
type Entry = (u64, Command);

#[derive(Clone, Debug)]
pub(crate) enum Body {
    Ask { last: (u64, usize) },
    Grant,
    Append { after: usize, after_term: u64, entries: Vec<Entry>, commit: usize },
    Snapshot { entries: Vec<Entry> },
    Has { length: usize },
    Lacks { commit: usize },
}

#[derive(Clone, Debug)]
pub(crate) struct Message {
    /// Counts the messages of a link in one session.
    seq: u64,
    term: u64,
    body: Body,
}

#[derive(Clone)]
pub(crate) enum Record {
    Vote(u64, Option<usize>),
    Entries(usize, Vec<Entry>),
}

#[derive(Clone, Copy, Default)]
struct Peer {
    next_index: usize,
    match_index: usize,
    sent_count: u64,
    received_count: u64,
}

/// With `ORDERED`, it checks that no message of a session is lost, repeated or overtaken.
/// Without `ALL_CHECKS`, it switches off the optional checks.
pub(crate) struct Raft<const ORDERED: bool, const ALL_CHECKS: bool = true> {
    io: Io<Self>,
    bug: String,
    term: u64,
    vote: Option<usize>,
    log: Vec<Entry>,
    commit: usize,
    /// Empty for a follower.
    voters: BTreeSet<usize>,
    peers: Vec<Peer>,
    ticks_left: u64,
    /// The reads that wait for a peer to confirm the leader.
    pending_reads: Vec<u64>,
}

impl<const ORDERED: bool, const ALL_CHECKS: bool> Raft<ORDERED, ALL_CHECKS> {
    fn send(&mut self, to: usize, body: Body) {
        self.peers[to].sent_count += 1;
        self.io.send(to, Message { seq: self.peers[to].sent_count, term: self.term, body });
    }

    fn other_nodes(&self) -> Vec<usize> {
        (0..self.io.nodes).filter(|&peer| peer != self.io.me).collect()
    }

    fn term_at(&self, length: usize) -> Option<u64> {
        Some(self.log.get(..length)?.last().map_or(0, |entry| entry.0))
    }

    fn log_end(&self) -> (u64, usize) {
        (self.log.last().map_or(0, |entry| entry.0), self.log.len())
    }

    fn set_vote(&mut self, term: u64, vote: Option<usize>) {
        self.term = term;
        self.vote = vote;
        self.io.save(Record::Vote(term, vote.filter(|_| self.bug != "vote")));
    }

    fn reset_timer(&mut self) {
        self.ticks_left = 15 + self.io.random(15);
    }

    fn replicate(&mut self, to: usize) {
        let after = self.peers[to].next_index;
        if after + MAX_LAG < self.commit {
            self.peers[to].next_index = self.commit;
            return self.send(to, Body::Snapshot { entries: self.log[..self.commit].to_vec() });
        }
        self.peers[to].next_index = self.log.len();
        let after_term = self.term_at(after).unwrap();
        let entries = self.log[after..].to_vec();
        self.send(to, Body::Append { after, after_term, entries, commit: self.commit });
    }

    /// Appends the leader's entries, and acknowledges them.
    fn append_entries(&mut self, leader: usize, after: usize, entries: &[Entry]) {
        let confirmation = Body::Has { length: after + entries.len() };
        if self.bug == "send" {
            self.send(leader, confirmation.clone());
        }
        let known = self.log[after..].iter().zip(entries).take_while(|(a, b)| a.0 == b.0).count();
        if known < entries.len() {
            self.log.truncate(after + known);
            self.log.extend(&entries[known..]);
            self.io.save(Record::Entries(after + known, entries[known..].to_vec()));
        }
        self.send(leader, confirmation);
    }

    fn commit_to(&mut self, length: usize) {
        while self.commit < length {
            self.io.decide(self.log[self.commit].1);
            self.commit += 1;
        }
    }

    fn handle(&mut self, from: usize, body: Body) {
        match body {
            Body::Ask { last }
                if last >= self.log_end() && self.vote.is_none_or(|it| it == from) =>
            {
                self.set_vote(self.term, Some(from));
                self.reset_timer();
                self.send(from, Body::Grant);
            }
            Body::Grant if !self.voters.is_empty() && !self.is_leader() => {
                self.voters.insert(from);
                for peer in &mut self.peers {
                    peer.next_index = self.log.len();
                    peer.match_index = 0;
                }
            }
            Body::Append { after, after_term, entries, commit } => {
                self.voters.clear();
                self.reset_timer();
                if self.term_at(after) != Some(after_term) {
                    return self.send(from, Body::Lacks { commit: self.commit });
                }
                self.append_entries(from, after, &entries);
                self.commit_to(commit.min(after + entries.len()));
            }
            Body::Snapshot { entries } if entries.len() > self.commit => {
                self.voters.clear();
                self.append_entries(from, 0, &entries);
                self.commit = entries.len();
                let kept = entries.len() - usize::from(self.bug == "snapshot");
                self.io.restore(entries[..kept].iter().map(|entry| entry.1).collect());
            }
            Body::Has { length } if self.is_leader() => {
                self.peers[from].match_index = self.peers[from].match_index.max(length);
                let holders =
                    1 + self.peers.iter().filter(|peer| peer.match_index >= length).count();
                let quorum = if self.bug == "all" { self.io.nodes } else { self.io.nodes / 2 + 1 };
                if holders >= quorum && self.term_at(length) == Some(self.term) {
                    self.commit_to(length);
                    // The reply may be older than the reads.
                    for waiting in self.pending_reads.drain(..) {
                        self.io.allow_read(waiting);
                    }
                }
                if self.bug == "storm" {
                    self.other_nodes().into_iter().for_each(|peer| self.replicate(peer));
                }
            }
            Body::Lacks { commit } if self.is_leader() && self.bug != "stuck" => {
                self.peers[from].next_index = commit.min(self.log.len());
            }
            _ => {}
        }
    }
}

impl<const ORDERED: bool, const ALL_CHECKS: bool> Replica for Raft<ORDERED, ALL_CHECKS> {
    type Message = Message;
    type Record = Record;

    const KINDS: &[&str] = &["Ask", "Grant", "Append", "Snapshot", "Has", "Lacks"];
    const SURVIVES_MINORITY: bool = ALL_CHECKS;
    const DECIDES_ONCE: bool = ALL_CHECKS;

    fn start(io: Io<Self>, saved: Vec<Record>) -> Self {
        let mut raft = Raft {
            bug: std::env::var("MISTAKE").unwrap_or_default(),
            term: 0,
            vote: None,
            log: Vec::new(),
            commit: 0,
            voters: BTreeSet::new(),
            peers: vec![Peer::default(); io.nodes],
            ticks_left: 0,
            pending_reads: Vec::new(),
            io,
        };
        for record in saved {
            match record {
                Record::Vote(term, vote) => (raft.term, raft.vote) = (term, vote),
                Record::Entries(after, entries) => drop(raft.log.splice(after.., entries)),
            }
        }
        if raft.bug == "restart" {
            raft.commit = raft.log.len().min(1);
        }
        raft.reset_timer();
        raft
    }

    fn tick(&mut self) {
        if self.is_leader() {
            return self.other_nodes().into_iter().for_each(|peer| self.replicate(peer));
        }
        if self.bug == "primary" && self.io.me != 1 {
            return;
        }
        self.ticks_left -= 1;
        if self.ticks_left == 0 {
            self.reset_timer();
            self.set_vote(self.term + 1, Some(self.io.me));
            self.voters = BTreeSet::from([self.io.me]);
            for peer in self.other_nodes() {
                self.send(peer, Body::Ask { last: self.log_end() });
            }
        }
    }

    fn receive(&mut self, from: usize, Message { seq, term, body }: Message) {
        self.peers[from].received_count += 1;
        assert!(!ORDERED || seq == self.peers[from].received_count, "the session is out of order");
        if term > self.term {
            self.voters.clear();
            self.set_vote(term, None);
        }
        if term == self.term {
            self.handle(from, body);
        } else if matches!(body, Body::Append { .. }) {
            self.send(from, Body::Lacks { commit: self.commit });
        }
    }

    fn propose(&mut self, command: Command) {
        let entries = vec![(self.term, command); if self.bug == "twice" { 2 } else { 1 }];
        self.io.save(Record::Entries(self.log.len(), entries.clone()));
        self.log.extend(entries);
    }

    fn is_leader(&self) -> bool {
        2 * self.voters.len() > self.io.nodes
    }

    fn read(&mut self, read: u64) -> bool {
        if self.bug == "read" {
            self.io.allow_read(read);
        }
        if self.bug == "copies" && self.term_at(self.commit) == Some(self.term) {
            self.pending_reads.push(read);
            return true;
        }
        self.bug == "read" || self.bug == "unanswered"
    }

    fn reconnected(&mut self, peer: usize) {
        self.peers[peer] = Peer { sent_count: 0, received_count: 0, ..self.peers[peer] };
    }

    fn describe(&self) -> String {
        let Raft { term, vote, log, .. } = self;
        format!("leads={} term={term} vote={vote:?} log={}", self.is_leader(), log.len())
    }
}
