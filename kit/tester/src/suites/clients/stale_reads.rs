//! Checks for stale reads at a deposed leader that has a reason to believe it still leads.
//!
//! A leader may serve reads without the log, using a read index or a lease (Ongaro's thesis, 6.4).
//! A plain partition exposes few bugs in such a design: the old leader receives nothing, and its
//! lease expires before the next election.

use std::sync::Arc;

use labrt::channel::unbounded;
use labrt::thread::sleep;
use labrt::time::{Duration, Instant};

use super::large_data::Store;
use crate::faults::{Fault, Faults, Kind, Parties};
use crate::{Amount, Cluster, Helper, Node, ensure, ms, wait_for};

const ROUNDS_PER_SCENARIO: usize = 4;

/// With several writers, one of them finds the new leader quickly.
const WRITER_COUNT: usize = 4;

/// Readers start one by one, because the old leader may block each until the partition ends.
const READER_COUNT: usize = 10;

const READER_INTERVAL: Duration = ms(100);

const WRITTEN_VALUE: &str = "new";

/// How long servers without faults may take to elect a leader.
const LEADER_TIMEOUT: Duration = Duration::from_secs(10);

/// The reason why a deposed leader may believe that it still leads.
#[derive(Clone, Copy)]
enum Scenario {
    /// Its followers have replied before the election, and these replies arrive after it.
    LateReplies,
    /// A follower that reaches both sides replied, and then voted for a different server.
    SharedFollower,
}

/// The two sides of a round's partition, as server ids.
struct Partition {
    leader: usize,
    others: Parties,
}

/// Replaces the leader of a group again and again. When the new leader has confirmed a write,
/// clients that reach only the old one read this key. They may wait, but must then see the write.
///
/// `client` makes a client of the service. The keys are the numbers from 1 on, and the group must
/// serve all of them.
///
/// # Panics
///
/// If a read is stale, or if the test has created no [`Faults`].
#[track_caller]
pub fn check_reads_at_old_leaders<N: Node, S: Store>(group: &Cluster<N>, client: impl Fn() -> S) {
    Amount::Servers.need(3);
    let faults = group.context().faults().expect("the test must call Faults::new");
    let clients = |n| (0..Amount::Clients.up_to(n)).map(|_| Arc::new(client())).collect();
    let mut test = StaleReadTest {
        group,
        faults,
        writers: clients(WRITER_COUNT),
        readers: clients(READER_COUNT),
        key_count: 0,
    };
    for _ in 0..Amount::Operations.up_to(ROUNDS_PER_SCENARIO) {
        test.run_round(Scenario::LateReplies);
        test.run_round(Scenario::SharedFollower);
    }
}

struct StaleReadTest<'a, N: Node, S> {
    group: &'a Cluster<N>,
    faults: Faults,
    writers: Vec<Arc<S>>,
    readers: Vec<Arc<S>>,
    key_count: usize,
}

impl<N: Node, S: Store> StaleReadTest<'_, N, S> {
    #[track_caller]
    fn run_round(&mut self, scenario: Scenario) {
        let sides = self.prepare_round();
        self.faults.set([block_clients(sides.leader.into())]);
        let (written, confirmed) = unbounded();
        let mut threads = Vec::new();
        for writer in self.writers.clone() {
            let (key, written) = (self.new_key(), written.clone());
            threads.push(self.group.context().spawn("writer", move || {
                writer.create(&key, WRITTEN_VALUE);
                written.send(key).expect("the round waits for its writers");
            }));
        }
        self.inject_faults(scenario, &sides);
        let partition = Kind::Partition.of(sides.leader).against(sides.others);
        self.faults.inject(partition, Duration::MAX);
        let key = confirmed.recv().expect("the round keeps a sender");

        self.faults.set([partition, block_clients(sides.others)]);
        for reader in &self.readers {
            let (reader, key) = (Arc::clone(reader), key.clone());
            let read = move || check_read(&*reader, &key, sides.leader, scenario);
            threads.push(self.group.context().spawn("reader", read));
            sleep(READER_INTERVAL);
        }
        self.faults.calm();
        threads.into_iter().for_each(Helper::join);
    }

    /// Makes the leader commit an entry in its term, and lets the readers discover that leader.
    #[track_caller]
    fn prepare_round(&mut self) -> Partition {
        let key = self.new_key();
        self.writers[0].create(&key, WRITTEN_VALUE);
        self.readers.iter().for_each(|reader| drop(reader.fetch(&key)));
        // Only a follower that has all entries can win the next election.
        sleep(ms(300));
        let leader = wait_for("a leader", LEADER_TIMEOUT, || self.group.leader());
        let followers = (0..self.group.n()).filter(|&i| i != leader);
        let others = followers.map(|i| self.group.server_id(i)).collect();
        Partition { leader: self.group.server_id(leader), others }
    }

    /// Injects the scenario's faults. Returns when it is time to partition the leader.
    fn inject_faults(&self, scenario: Scenario, &Partition { leader, others }: &Partition) {
        match scenario {
            Scenario::LateReplies => {
                let slow = Kind::SlowReplies.of(others).against(leader).up_to(ms(3000));
                self.faults.inject(slow, Duration::MAX);
                sleep(ms(500));
            }
            Scenario::SharedFollower => {
                let far = Parties::from_iter(others.ids().skip(1));
                self.faults.inject(Kind::Bridge.of(leader).against(far), Duration::MAX);
                // The partition must precede the next heartbeat, whose reply has the new term. With
                // correct leases, the follower does not vote, and no server wins.
                let deadline = Instant::now() + ms(2000);
                while !self.has_leader_among(others) && Instant::now() < deadline {
                    sleep(ms(2));
                }
            }
        }
    }

    fn has_leader_among(&self, servers: Parties) -> bool {
        let chosen = (0..self.group.n()).filter(|&i| servers.has(Some(self.group.server_id(i))));
        chosen.into_iter().any(|i| self.group.leads(i))
    }

    fn new_key(&mut self) -> String {
        self.key_count += 1;
        self.key_count.to_string()
    }
}

/// Makes client calls to these servers fail quickly, because a lease is short.
fn block_clients(servers: Parties) -> Fault {
    Kind::LostRequests.of(servers).against(Parties::CLIENTS).up_to(ms(10))
}

fn check_read(reader: &impl Store, key: &str, leader: usize, scenario: Scenario) {
    let found = reader.fetch(key);
    let reason = match scenario {
        Scenario::LateReplies => "delayed the replies to that leader",
        Scenario::SharedFollower => "first cut that leader off from all followers but one",
    };
    ensure!(
        found.as_deref() == Some(WRITTEN_VALUE),
        WrongResult { key, expected: WRITTEN_VALUE, found },
        "{} that had returned before\nWhen the read began, its client could reach only the deposed \
         leader S{leader}.\nThe test {reason}, which matters only for a read index or a lease.",
        reader.describe_miss(key)
    );
}
