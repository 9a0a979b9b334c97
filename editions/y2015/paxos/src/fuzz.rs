//! Fuzzes the Paxos state machine ([`State`]) without threads or locks. Messages are lost,
//! duplicated and reordered. Peers crash between any two steps, and restart from their saved state.
//! In some runs they also lose their disks.
//!
//! Every run checks three properties:
//!
//! * agreement: two peers never know different decisions of an instance, and a
//!   decision never changes;
//! * validity: every decision is a value that some peer has proposed for that
//!   instance;
//! * forgetting: a peer forgets an instance only if every peer is done with it.
//!
//! When the network heals, every instance that is not forgotten must be decided
//! at every peer. This is not checked if a peer has lost its disk, because then
//! too few peers may be left that vote.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::sync::Arc;

use bytes::Bytes;
use parking_lot::Mutex;

use crate::acceptor::Acceptor;
use crate::messages::{Reply, Request};
use crate::state::{Fate, State};
use crate::storage::{Limits, Saved, Storage};

/// The number of groups of peers that one run of a test tries.
const GROUPS: usize = 1000;

/// How many random events happen in a group before the network heals.
const EVENTS: u64 = 300;

/// The highest number of instances in a group.
const INSTANCES: u64 = 4;

/// Storage that survives the crashes of its peer.
#[derive(Clone, Default)]
struct Disk(Arc<Mutex<Saved>>);

impl Storage for Disk {
    fn save(&self, seq: u64, acceptor: &Acceptor) -> io::Result<()> {
        self.0.lock().instances.insert(seq, acceptor.clone());
        Ok(())
    }

    fn save_limits(&self, limits: Limits) -> io::Result<()> {
        let mut saved = self.0.lock();
        saved.limits = limits;
        saved.instances = saved.instances.split_off(&limits.min);
        Ok(())
    }
}

/// A message in transit. A peer ignores replies to messages that it has sent
/// before its last crash.
#[derive(Clone)]
struct Message {
    incarnation: u64,
    to: usize,
    request: Request,
    reply: Option<Reply>,
}

struct Peer {
    state: State,
    disk: Disk,
    incarnation: u64,
    /// The service needs no instance below this one.
    needs: u64,
}

/// A group of peers and its network.
struct Group {
    peers: Vec<Peer>,
    messages: Vec<Message>,
    /// Messages lost, per thousand.
    lost: u64,
    /// Messages that are delivered again later, per thousand.
    repeated: u64,
    /// Events that are crashes, per thousand.
    crashes: u64,
    /// Crashes in which the peer loses its disk, per thousand. If there are any,
    /// peers start instances one after the other.
    lost_disks: u64,
    /// The values that were proposed for each instance.
    proposed: BTreeSet<(u64, Bytes)>,
    /// The decisions that some peer has known.
    decided: BTreeMap<u64, Bytes>,
}

impl Group {
    fn new(size: usize) -> Self {
        let peer = |me| Peer {
            state: State::new(me, size, Saved::default()),
            disk: Disk::default(),
            incarnation: 0,
            needs: 0,
        };
        Group {
            peers: (0..size).map(peer).collect(),
            messages: Vec::new(),
            lost: rand::random_range(0..400),
            repeated: rand::random_range(0..300),
            crashes: rand::random_range(0..50),
            lost_disks: if rand::random_ratio(1, 2) { rand::random_range(0..500) } else { 0 },
            proposed: BTreeSet::new(),
            decided: BTreeMap::new(),
        }
    }

    /// Does what `Paxos::step` does, and checks what the peer knows.
    fn step<R>(&mut self, id: usize, rule: impl FnOnce(&mut State) -> R) -> R {
        let peer = &mut self.peers[id];
        let result = rule(&mut peer.state);
        peer.state.save(&peer.disk).expect("this disk never fails");
        let incarnation = peer.incarnation;
        let message = |(to, request)| Message { incarnation, to, request, reply: None };
        self.messages.extend(std::mem::take(&mut peer.state.outbox).into_iter().map(message));
        self.check(id);
        result
    }

    fn check(&mut self, id: usize) {
        let needed = self.peers.iter().map(|peer| peer.needs).min();
        for seq in 0..INSTANCES {
            match self.peers[id].state.fate(seq) {
                Fate::Decided(value) => {
                    assert!(self.proposed.contains(&(seq, value.clone())), "validity: {seq}");
                    let known = self.decided.entry(seq).or_insert_with(|| value.clone());
                    assert_eq!(*known, value, "agreement: instance {seq} at peer {id}");
                }
                Fate::Forgotten => assert!(Some(seq) < needed, "peer {id} forgets {seq} early"),
                Fate::Pending => {}
            }
        }
    }

    fn start(&mut self, id: usize, mut seq: u64) {
        if self.lost_disks > 0 {
            let state = &self.peers[id].state;
            let open = (0..INSTANCES).find(|&seq| state.fate(seq) == Fate::Pending);
            seq = seq.min(open.unwrap_or(seq));
        }
        let value = Bytes::from(self.proposed.len().to_string());
        self.proposed.insert((seq, value.clone()));
        self.step(id, |state| {
            state.propose(seq, value);
            state.begin_round(seq);
        });
    }

    fn crash(&mut self, id: usize, loses_disk: bool) {
        let size = self.peers.len();
        let peer = &mut self.peers[id];
        if loses_disk {
            *peer.disk.0.lock() = Saved::lost();
        }
        let saved = peer.disk.0.lock().clone();
        peer.state = State::new(id, size, saved);
        peer.incarnation += 1;
    }

    /// A peer that has lost its disk asks another peer, and gets its answer.
    fn recall(&mut self, asker: usize, other: usize) {
        if let Some(seen) = self.peers[other].state.seen() {
            self.step(asker, |state| state.hear(other, seen));
        }
    }

    /// The service on a peer is done with the instances that the peer knows.
    fn done(&mut self, id: usize) {
        let peer = &mut self.peers[id];
        while matches!(peer.state.fate(peer.needs), Fate::Decided(_)) {
            peer.needs += 1;
        }
        if let Some(seq) = peer.needs.checked_sub(1) {
            self.step(id, |state| state.done(seq));
        }
    }

    /// Picks a random message. Then loses the message, delivers it, or delivers
    /// it and keeps a copy.
    fn deliver(&mut self) {
        if self.messages.is_empty() {
            return;
        }
        let place = rand::random_range(0..self.messages.len());
        let message = match rand::random_range(0..1000) < self.repeated {
            true => self.messages[place].clone(),
            false => self.messages.swap_remove(place),
        };
        let lost = rand::random_range(0..1000) < self.lost;
        self.receive(message, lost);
    }

    /// A message arrives, or its sender notices that it is lost.
    fn receive(&mut self, message: Message, lost: bool) {
        if message.reply.is_none() && !lost {
            let request = message.request.clone();
            let reply = self.step(message.to, |state| state.handle(request));
            self.messages.push(Message { reply: Some(reply), ..message });
            return;
        }
        let Message { incarnation, to, request, reply } = message;
        let from = request.from as usize;
        if incarnation == self.peers[from].incarnation {
            let reply = reply.filter(|_| !lost);
            self.step(from, |state| state.handle_reply(to, &request, reply));
        }
    }

    /// Delivers all messages from a proposer to an acceptor, and the replies.
    fn talk(&mut self, proposer: usize, acceptor: usize) {
        let is_theirs = |it: &Message| it.request.from as usize == proposer && it.to == acceptor;
        while let Some(place) = self.messages.iter().position(is_theirs) {
            let message = self.messages.remove(place);
            self.receive(message, false);
        }
    }

    /// Makes one random event happen.
    fn disturb(&mut self) {
        let id = rand::random_range(0..self.peers.len());
        match rand::random_range(0..1000) {
            draw if draw < self.crashes => {
                let loses_disk = rand::random_range(0..1000) < self.lost_disks;
                self.crash(id, loses_disk);
            }
            draw if draw < 100 => self.start(id, rand::random_range(0..INSTANCES)),
            draw if draw < 130 => self.done(id),
            draw if draw < 180 && self.lost_disks > 0 => {
                let asker = self.peers.iter().position(|peer| !peer.state.remembers());
                if let Some(asker) = asker {
                    self.recall(asker, id);
                }
            }
            _ => self.deliver(),
        }
    }

    /// Ends all faults. One peer after the other proposes a value for every
    /// instance, and must learn the decision.
    fn heal(&mut self) {
        (self.lost, self.repeated) = (0, 0);
        for id in 0..self.peers.len() {
            for seq in 0..INSTANCES {
                // The first round may end early, because a peer has promised a higher ballot.
                for _ in 0..2 {
                    self.start(id, seq);
                    while !self.messages.is_empty() {
                        self.deliver();
                    }
                }
                let fate = self.peers[id].state.fate(seq);
                assert_ne!(fate, Fate::Pending, "instance {seq} at peer {id}");
            }
        }
    }
}

fn fuzz(size: usize) {
    let title = format!("Fuzz: the rules with {size} peers");
    tester::test_in_virtual_time(&title, move |_| {
        for _ in 0..GROUPS {
            let mut group = Group::new(size);
            (0..EVENTS).for_each(|_| group.disturb());
            if group.lost_disks == 0 {
                group.heal();
            }
        }
    });
}

#[test]
fn random_schedules_with_two_peers() {
    fuzz(2);
}

#[test]
fn random_schedules_with_three_peers() {
    fuzz(3);
}

#[test]
fn random_schedules_with_four_peers() {
    fuzz(4);
}

#[test]
fn random_schedules_with_five_peers() {
    fuzz(5);
}

/// Two proposers must not both get a majority because a peer has forgotten a promise.
/// This happens so seldom that random schedules miss it.
#[test]
fn a_lost_promise_does_not_count() {
    tester::test_in_virtual_time("Test: a peer forgets a promise", |_| {
        let mut group = Group::new(5);
        group.start(4, 0);
        group.talk(4, 1);
        group.crash(1, true);
        // No peer of this majority knows of the proposal.
        [0, 2, 3].into_iter().for_each(|other| group.recall(1, other));
        assert!(group.peers[1].state.remembers());

        // If peer 1 votes, peer 3 has a majority for its lower ballot...
        group.start(3, 0);
        [1, 2, 1].into_iter().for_each(|acceptor| group.talk(3, acceptor));
        // ... and peer 4 has a majority, together with the old promise.
        [0, 1].into_iter().for_each(|acceptor| group.talk(4, acceptor));
        assert!(group.decided.is_empty(), "peer 1 has voted again: {:?}", group.decided);
    });
}
