//! Mock services on top of the Paxos peers, which check the API's guarantees in torture tests.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use labrt::time::Duration;
use paxos::Fate;
use tester::{ensure, wait_for_ok};

use crate::harness::Group;

/// How long healthy peers may take to decide all instances, or to forget them.
const TIMEOUT: Duration = Duration::from_secs(30);

/// A group of peers, with a service on top of each peer.
pub(crate) struct Services {
    pub(crate) group: Group,
    services: Vec<Service>,
    /// One more than the highest instance that a service has started.
    end: u64,
    /// The proposed values.
    proposed: BTreeSet<(u64, Bytes)>,
    /// The decisions that some peer has reported.
    decided: BTreeMap<u64, Bytes>,
}

/// What the service on one peer knows.
#[derive(Clone, Default)]
struct Service {
    /// The instances whose decisions the peer has reported.
    learned: BTreeSet<u64>,
    /// The lowest instance that the service needs.
    needs: u64,
    /// The peer's last `min()`.
    min: u64,
    /// The peer's last `max()`.
    max: Option<u64>,
}

impl Services {
    /// Puts a service on top of each peer.
    pub(crate) fn new(group: Group) -> Self {
        let services = vec![Service::default(); group.cluster().n()];
        Services { group, services, end: 0, proposed: BTreeSet::new(), decided: BTreeMap::new() }
    }

    /// One more than the highest instance that a service has started.
    pub(crate) fn end(&self) -> u64 {
        self.end
    }

    /// The living peers.
    pub(crate) fn living(&self) -> Vec<usize> {
        self.group.all().filter(|&i| self.group.cluster().is_alive(i)).collect()
    }

    /// Lets a peer propose a value that is different from all others.
    pub(crate) fn start(&mut self, i: usize, seq: u64) {
        let value = format!("{} by {i}", self.proposed.len());
        self.proposed.insert((seq, Bytes::from(value.clone())));
        self.end = self.end.max(seq + 1);
        self.group.start(i, seq, value);
    }

    /// The service on a peer uses decisions in order. It is done with some of those
    /// that it knows.
    pub(crate) fn done(&mut self, i: usize, all: bool) {
        let service = &mut self.services[i];
        while service.learned.contains(&service.needs) && (all || labrt::rng().chance(3, 4)) {
            service.needs += 1;
        }
        if let Some(seq) = service.needs.checked_sub(1) {
            self.group.peer(i).done(seq);
        }
    }

    /// All services are done with the instances up to `seq`, even with those that they have missed.
    pub(crate) fn all_done(&mut self, seq: u64) {
        for i in self.group.all() {
            self.services[i].needs = seq + 1;
            self.group.peer(i).done(seq);
        }
    }

    /// Checks everything that the living peers report.
    pub(crate) fn check(&mut self) {
        for i in self.living() {
            self.check_peer(i);
        }
    }

    fn check_peer(&mut self, i: usize) {
        let slowest = self.group.all().min_by_key(|&it| self.services[it].needs).unwrap_or(i);
        let needed = self.services[slowest].needs;
        let (peer, service) = (self.group.peer(i), &mut self.services[i]);
        let min = peer.min();
        ensure!(
            min >= service.min,
            Violation { servers: [i], expected: service.min, found: min },
            "min() of peer {i} fell from {} to {min}, but must never decrease (rule 12)",
            service.min
        );
        ensure!(
            min <= needed,
            Violation { servers: [i], expected: needed, found: min },
            "min() of peer {i} is {min}, but peer {slowest} has not called done({needed}) (rule 6)"
        );
        service.min = min;
        // No peer has started the last of these instances. Asking for it must not raise `max`.
        for seq in 0..=self.end {
            match peer.status(seq) {
                Fate::Decided(value) => {
                    let is_valid = self.proposed.contains(&(seq, value.clone()));
                    ensure!(
                        is_valid,
                        Violation { index: seq, servers: [i], found: value },
                        "instance {seq} is {value:?} at peer {i}, but nobody has proposed this value \
                         for it (rule 1)"
                    );
                    let known = self.decided.entry(seq).or_insert_with(|| value.clone());
                    ensure!(
                        *known == value,
                        Disagreement { index: seq, servers: [i], expected: known, found: value },
                        "instance {seq} is {value:?} at peer {i}, but was decided as {known:?} \
                         (rule 1)"
                    );
                    service.learned.insert(seq);
                }
                Fate::Pending => {
                    let is_new = !service.learned.contains(&seq);
                    ensure!(
                        is_new,
                        Violation { index: seq, servers: [i] },
                        "peer {i} no longer knows the decision of instance {seq}: its status is \
                         Pending, but was Decided({:?}) (rule 1)",
                        self.decided[&seq]
                    );
                }
                Fate::Forgotten => {
                    ensure!(
                        seq < needed,
                        Violation { index: seq, servers: [i] },
                        "peer {i} has forgotten instance {seq}, but peer {slowest} has not called \
                         done({seq}) (rule 6)"
                    );
                }
            }
        }
        let max = peer.max();
        ensure!(
            max >= service.max,
            Violation { servers: [i], expected: service.max, found: max },
            "max() of peer {i} fell from {:?} to {max:?}, but must never decrease (rule 12)",
            service.max
        );
        ensure!(
            max < Some(self.end),
            Violation { servers: [i], found: max },
            "max() of peer {i} is {max:?}, but no peer has started instance {0} or a later one \
             (rule 12)\nthe test has only called status({0})",
            self.end
        );
        if let Some(&seq) = service.learned.last() {
            ensure!(
                max >= Some(seq),
                Violation { index: seq, servers: [i], found: max },
                "max() of peer {i} is {max:?}, but it knows the decision of instance {seq} (rule 12)"
            );
        }
        service.max = max;
    }

    /// Every living peer proposes a value for each instance that it does not know, and must
    /// learn the decision. No fault may be left.
    pub(crate) fn finish(&mut self) {
        for (i, seq) in self.unknown() {
            self.start(i, seq);
        }
        wait_for_ok("all peers to learn all decisions", TIMEOUT, || {
            let unknown = self.unknown();
            // Check after `unknown`, so that the services learn all decisions.
            self.check();
            match unknown.first() {
                Some((i, seq)) => Err(format!("instance {seq} is pending at peer {i} (rule 7)")),
                None => Ok(()),
            }
        });
    }

    /// The instances that living peers do not know yet.
    fn unknown(&self) -> Vec<(usize, u64)> {
        let of = |i: usize| {
            let peer = self.group.peer(i);
            let is_unknown = move |seq: &u64| peer.status(*seq) == Fate::Pending;
            (0..self.end).filter(is_unknown).map(move |seq| (i, seq))
        };
        self.living().into_iter().flat_map(of).collect()
    }

    /// All services are done with all instances, so all peers must forget them.
    pub(crate) fn forget(&mut self) {
        let end = self.end;
        self.group.all().for_each(|i| self.done(i, true));
        // The messages of these instances tell all peers that all are done.
        self.group.all().for_each(|i| self.start(i, end + i as u64));
        wait_for_ok("all peers to forget all instances", TIMEOUT, || {
            self.check();
            for i in self.group.all() {
                let min = self.group.peer(i).min();
                if min != end {
                    return Err(format!("min() of peer {i} is {min} instead of {end} (rule 6)"));
                }
            }
            Ok(())
        });
    }
}
