//! The harness of the Raft tests: what these tests need in addition to the
//! cluster of the crate `tester`.
//!
//! This library does not depend on the crate `raft`, so an edit of a Raft does
//! not compile it again. `tests/raft/harness.rs` connects the two.
//!
//! Ported from `config.go` of MIT 6.824 (2020 to 2023) and 6.5840 (2024), with
//! the parts of `raft1/test.go` (2025) that behave differently. What differs
//! from Go:
//!
//! 1. The tests get a factory that makes the Rafts under test.
//! 2. Each start of a server is an incarnation. The harness ignores the
//!    commands that a dead incarnation still applies, because they must not
//!    count for the new incarnation.
//! 3. An applier is the thread that receives a Raft's messages. After an error,
//!    it keeps receiving, so that Raft does not hang. The test then fails at
//!    its next step. In Go the error ends the process.
//! 4. The harness never asks a server that is not running.
//! 5. `wait` returns an enum, not -1, when the term has changed.
//! 6. The harness holds no lock while it calls a Raft.
//! 7. Commands are compared as the bytes that Raft received.
//! 8. A test waits until its threads end, and a failure in one thread fails the
//!    test. So the test needs no flag that stops the other threads.
//! 9. The harness checks that each result of `Start` and `GetState` is
//!    consistent with all earlier results, of all servers: see `claims`.
//! 10. In 2026, Go's tester reconnects only the server that it has restarted.
//!     The harness keeps the restart of 2025, which reconnects all running
//!     servers.
//! 11. A test of persistence fails if a server restarts after a commit, and most
//!     servers have saved nothing. Threads share a `static`, so such a Raft could
//!     otherwise pass. Since 2026, Go's tester gives each server a process.

mod by_index;
mod causes;
mod claims;
mod comparison;
mod evidence;
mod ledger;
mod mistake;
pub mod node;
pub mod play;
pub mod process;
mod proposal;
pub mod rules;
pub mod torture;
mod valve;
pub mod view;

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use labrt::thread::sleep;
use labrt::time::{Duration, Instant};
pub use tester::ms;
use tester::{Cluster, Context, Net, TestNetwork, fail};

pub use claims::Life;
pub use ledger::Ledger;
pub use node::{MakeRaft, RaftNode};
pub use proposal::{Proposal, random, show};
pub use valve::Valve;

/// How long the course allows for an election.
pub const RAFT_ELECTION_TIMEOUT: Duration = ms(1000);

/// The largest Raft state that a server may save, in bytes, not counting the
/// snapshot.
const MAX_LOG_SIZE: usize = 2000;

/// How long `one` tries to reach agreement, over all attempts.
const AGREEMENT_LIMIT: Duration = Duration::from_secs(10);

/// How long `one` waits for agreement on a command after a leader has accepted
/// it.
const ATTEMPT_LIMIT: Duration = Duration::from_secs(2);

/// How many times `check_one_leader` checks, about half a second apart.
const LEADER_CHECKS: usize = 10;

/// How many times `wait` checks.
const WAIT_CHECKS: usize = 30;

/// The edition of the course whose test runs. The variants describe all
/// differences between the editions.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Edition {
    /// [`Harness::take_away`] only disconnects a server. If the test starts
    /// this server again, the server crashes first. What it applied before the
    /// crash still counts. A restart connects only this server.
    Y2024,
    /// [`Harness::take_away`] crashes a server immediately. What the server
    /// applied counts only until then. A restart connects all running servers.
    /// The network is reliable while the cluster starts.
    Y2025,
}

/// Whether the servers' appliers take snapshots.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Snapshots {
    /// The appliers only record commands.
    Off,
    /// The appliers also take a snapshot every ten entries.
    On,
    /// The appliers take a snapshot after one entry in five, and need some time
    /// for it. The test fails if a Raft returns its applier to an earlier
    /// state.
    Eager,
    /// A scenario takes the snapshots. An applier must not return to an earlier state either.
    Manual,
}

/// The result of waiting for an index.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Waited {
    /// Enough servers applied this command.
    Applied(Bytes),
    /// A server is in a later term than the caller expected, so the command may
    /// be lost.
    MovedOn,
}

/// A cluster of Rafts and the record of what each of them applied.
pub struct Harness {
    cluster: Arc<Cluster<RaftNode>>,
    ledger: Arc<Ledger>,
    edition: Edition,
    context: Context,
}

impl Harness {
    /// Starts and connects `n` Rafts.
    pub fn with(
        context: &Context,
        make: MakeRaft,
        n: usize,
        net: Net,
        snapshots: Snapshots,
        edition: Edition,
    ) -> Self {
        let ledger = Arc::new(Ledger::new(context, n, snapshots, edition));
        let kept = Arc::clone(&ledger);
        let at_first = if edition == Edition::Y2025 { Net::Reliable } else { net };
        let test_network = TestNetwork::new(context, at_first);
        // As in the course, only the Raft lab enables long delays: a call that reaches
        // no server then fails after up to 7 s.
        test_network.network().set_long_delays(true);
        let cluster =
            Cluster::on(&test_network, "", n, move |setup| node::start(&make, &kept, setup));
        cluster.set_reliable(net == Net::Reliable);
        let mut comparison = comparison::Comparison::new(context, n);
        let rules = rules::for_servers(n)
            .compare("Figure 2", move |server, observation, servers| {
                comparison.observe(server, observation, servers)
            });
        cluster.check_rules(rules, RaftNode::view);
        cluster.describe_views(RaftNode::log_by_terms);
        context.report().suggest_search();
        Harness { cluster: Arc::new(cluster), ledger, edition, context: context.clone() }
    }

    /// The cluster, which starts, crashes, disconnects and connects servers.
    pub fn cluster(&self) -> &Arc<Cluster<RaftNode>> {
        &self.cluster
    }

    /// Allows empty commands, for a test that submits them. Otherwise they indicate a bug.
    pub fn allow_empty_commands(&self) {
        self.ledger.allow_empty_commands();
    }

    /// Takes server `i` away from the others, until [`bring_back`](Self::bring_back)
    /// or [`revive`](Self::revive).
    pub fn take_away(&self, i: usize) {
        match self.edition {
            Edition::Y2024 => self.cluster.disconnect(i),
            Edition::Y2025 => self.cluster.shutdown(i),
        }
    }

    /// Reverses [`take_away`](Self::take_away).
    pub fn bring_back(&self, i: usize) {
        match self.edition {
            Edition::Y2024 => self.cluster.connect(i),
            Edition::Y2025 => self.cluster.restart(i),
        }
    }

    /// Starts these servers from their saved state, and connects them.
    pub fn revive(&self, servers: &[usize]) {
        match self.edition {
            Edition::Y2024 => {
                servers.iter().for_each(|&i| self.cluster.start(i));
                servers.iter().for_each(|&i| self.cluster.connect(i));
            }
            Edition::Y2025 => servers.iter().for_each(|&i| self.cluster.restart(i)),
        }
    }

    /// Crashes all servers, and starts and connects them again.
    pub fn restart_all(&self) {
        let all = 0..self.cluster.n();
        match self.edition {
            Edition::Y2024 => {
                all.clone().for_each(|i| self.cluster.start(i));
                for i in all {
                    self.cluster.disconnect(i);
                    self.cluster.connect(i);
                }
            }
            Edition::Y2025 => {
                all.clone().for_each(|i| self.cluster.shutdown(i));
                all.for_each(|i| self.cluster.start(i));
                self.cluster.connect_living();
            }
        }
    }

    /// Offers a command to server `i`. Returns its index and term if `i`
    /// accepted it.
    #[track_caller]
    pub fn submit(&self, i: usize, command: &Proposal) -> Option<(u64, u64)> {
        self.cluster.node(i)?.start(command.to_bytes())
    }

    /// Offers a new command to each running server in turn. Returns the servers
    /// that accepted their command.
    pub fn submit_to_all(&self, mut command: impl FnMut() -> Proposal) -> Vec<usize> {
        let mut accepted_by = Vec::new();
        for i in 0..self.cluster.n() {
            if self.cluster.is_alive(i) && self.submit(i, &command()).is_some() {
                accepted_by.push(i);
            }
        }
        accepted_by
    }

    /// Returns the term of server `i` and whether it leads, if it is running.
    #[track_caller]
    pub fn state(&self, i: usize) -> Option<(u64, bool)> {
        let node = self.cluster.node(i)?;
        let state = node.claim();
        (!node.has_crashed()).then_some(state)
    }

    /// Returns whether every running server is in this term.
    pub fn all_in_term(&self, term: u64) -> bool {
        (0..self.cluster.n()).all(|i| self.state(i).is_none_or(|(its, _)| its == term))
    }

    /// Waits until exactly one connected server leads, and returns it.
    #[track_caller]
    pub fn check_one_leader(&self) -> usize {
        for _ in 0..LEADER_CHECKS {
            sleep(ms(450 + labrt::rng().below(100)));
            self.context.check();
            let mut leaders: BTreeMap<u64, Vec<Life>> = BTreeMap::new();
            for node in self.cluster.connected().into_iter().filter_map(|i| self.cluster.node(i)) {
                if let (term, true) = node.state()
                    && !node.has_crashed()
                {
                    leaders.entry(term).or_default().push(node.life());
                }
            }
            if let Some((term, many)) = leaders.iter().find(|(_, leaders)| leaders.len() > 1) {
                let count = many.len();
                let hint = causes::of_two_leaders(false);
                fail!(
                    Disagreement {
                        term: *term,
                        servers: Vec::from_iter(many.iter().map(|life| life.server)),
                        hint
                    },
                    "term {term} has {count} (>1) leaders"
                );
            }
            for (&term, leaders) in &leaders {
                self.ledger.leads(leaders[0], term);
            }
            if let Some((_, leaders)) = leaders.last_key_value() {
                return leaders[0].server;
            }
        }
        fail!(
            NoProgress { waiting: "a leader", servers: self.cluster.connected() },
            "expected one leader, got none"
        )
    }

    /// Returns the term that all connected servers agree on now.
    #[track_caller]
    pub fn check_terms(&self) -> u64 {
        self.context.check();
        let mut terms = Vec::new();
        for i in self.cluster.connected() {
            terms.extend(self.state(i).map(|(term, _)| term));
        }
        if terms.windows(2).any(|pair| pair[0] != pair[1]) {
            fail!(
                Disagreement {
                    servers: self.cluster.connected(),
                    compared: "term",
                    found: terms,
                    timed: true,
                    checks_timing: true
                },
                "servers disagree on term: {terms:?}"
            );
        }
        terms.first().copied().unwrap_or(0)
    }

    /// Fails if a connected server leads now.
    #[track_caller]
    pub fn check_no_leader(&self) {
        self.context.check();
        for i in self.cluster.connected() {
            if let Some((term, true)) = self.state(i) {
                fail!(
                    Violation { servers: [i], compared: "role", timed: true },
                    "expected no leader among connected servers, but {i} claims to be leader\n\
                     `state` of S{i} says that it leads term {term}"
                );
            }
        }
    }

    /// Returns the record of what the servers have applied.
    pub fn ledger(&self) -> &Ledger {
        &self.ledger
    }

    /// Returns how many servers have applied a command at this index, and that
    /// command.
    #[track_caller]
    pub fn n_committed(&self, index: u64) -> (usize, Option<Bytes>) {
        self.context.check();
        match self.ledger.committed(index) {
            Ok(committed) => committed,
            Err(mistake) => mistake.raise(),
        }
    }

    /// Fails if a server has applied a command at this index.
    #[track_caller]
    pub fn check_no_agreement(&self, index: u64) {
        let (count, _) = self.n_committed(index);
        if count > 0 {
            fail!(
                Violation { index, found: count },
                "{count} committed but no majority\nindex {index} is applied on {count} of the \
                 servers, although its leader cannot reach a majority"
            );
        }
    }

    /// Waits until at least `n` servers have applied a command at this index.
    /// If `start_term` is given, the function stops waiting when a server is in
    /// a later term.
    #[track_caller]
    pub fn wait(&self, index: u64, n: usize, start_term: Option<u64>) -> Waited {
        let mut pause = ms(10);
        for _ in 0..WAIT_CHECKS {
            if self.n_committed(index).0 >= n {
                break;
            }
            sleep(pause);
            if pause < Duration::from_secs(1) {
                pause *= 2;
            }
            if let Some(start) = start_term {
                for i in 0..self.cluster.n() {
                    if self.state(i).is_some_and(|(term, _)| term > start) {
                        return Waited::MovedOn;
                    }
                }
            }
        }
        match self.n_committed(index) {
            (count, Some(command)) if count >= n => Waited::Applied(command),
            (count, _) => fail!(
                NoProgress { index, expected: n, found: count, servers: self.lacking(index) },
                "only {count} decided for index {index}; wanted {n}\n\
                 the test waited for {n} servers to apply this index\n{}",
                self.describe_applied()
            ),
        }
    }

    /// Makes at least `expected` servers agree on a command, and returns its
    /// index.
    ///
    /// The server that accepts the command may have lost the leadership, or may
    /// fail afterwards. If `retry` is set, this function then offers the
    /// command again, so the command may be committed twice.
    #[track_caller]
    pub fn one(&self, command: impl Into<Proposal>, expected: usize, retry: bool) -> u64 {
        let command = command.into();
        let bytes = command.to_bytes();
        // Until 2017, Go always retries.
        let retry = retry || tester::unstable::RunOptions::is_before(2018);
        let begin = Instant::now();
        let mut server = 0;
        let mut latest = None;
        let mut outcome = format!("no connected server accepted it within {AGREEMENT_LIMIT:?}");
        while begin.elapsed() < AGREEMENT_LIMIT {
            self.context.check();
            let Some((index, term)) = self.offer_to_each(&mut server, &bytes) else {
                sleep(ms(50));
                continue;
            };
            match self.wait_for(&bytes, index, expected) {
                Ok(()) => return index,
                Err(seen) => {
                    latest = Some(index);
                    outcome = format!(
                        "{seen}\nS{server} accepted it as #{index} of T{term}; the test needs {expected}"
                    );
                }
            }
            if !retry {
                break;
            }
        }
        if let Some(latest) = latest
            && let Some(index) = self.ledger.unannounced_index(&bytes)
        {
            outcome =
                format!("it was applied as #{index}, but `start` has returned the index {latest}");
        }
        if retry && latest.is_some() {
            outcome += &format!(" (retried for {AGREEMENT_LIMIT:?})");
        }
        fail!(
            NoProgress {
                waiting: format!("agreement on {command}"),
                servers: self.lacking(latest.unwrap_or_default())
            },
            "one({command}) failed to reach agreement: {outcome}\n{}",
            self.describe_applied()
        )
    }

    /// Returns the connected servers that have not applied this index.
    fn lacking(&self, index: u64) -> Vec<usize> {
        let mut servers = self.cluster.connected();
        servers.retain(|&i| self.ledger.last_applied(i) < index);
        servers
    }

    /// Formats the last applied index of each connected server.
    fn describe_applied(&self) -> String {
        let mut servers: BTreeMap<u64, String> = BTreeMap::new();
        for i in self.cluster.connected() {
            *servers.entry(self.ledger.last_applied(i)).or_default() += &format!("S{i} ");
        }
        let groups = servers.iter().map(|(index, names)| match index {
            0 => format!("{names}nothing"),
            _ => format!("{names}up to #{index}"),
        });
        format!("applied: {}", Vec::from_iter(groups).join(", "))
    }

    /// Waits until at least `expected` servers have applied this command at an
    /// index. If this takes too long, returns what the servers have applied.
    #[track_caller]
    fn wait_for(&self, command: &Bytes, index: u64, expected: usize) -> Result<(), String> {
        let begin = Instant::now();
        let mut seen = (0, None);
        while begin.elapsed() < ATTEMPT_LIMIT {
            seen = self.n_committed(index);
            if seen.0 > 0 && seen.0 >= expected && seen.1.as_ref() == Some(command) {
                return Ok(());
            }
            sleep(ms(20));
        }
        Err(match seen {
            (count, Some(other)) if other != command => {
                format!("{count} servers applied another command at its index")
            }
            (count, _) => {
                let n = self.cluster.n();
                format!("{count} of {n} servers applied it within {ATTEMPT_LIMIT:?}")
            }
        })
    }

    /// Offers a command to each connected server once, beginning after
    /// `server`, until one accepts it. Returns its index and term. Sets `server`
    /// to the last server that it has asked.
    #[track_caller]
    fn offer_to_each(&self, server: &mut usize, bytes: &Bytes) -> Option<(u64, u64)> {
        for _ in 0..self.cluster.n() {
            *server = (*server + 1) % self.cluster.n();
            if self.cluster.is_connected(*server)
                && let Some(node) = self.cluster.node(*server)
                && let Some(place) = node.start(bytes.clone())
            {
                return Some(place);
            }
        }
        None
    }
}

/// Fails if a server has not trimmed its log.
#[track_caller]
pub fn check_log_size(h: &Harness) {
    let size = h.cluster().log_size();
    if size >= MAX_LOG_SIZE {
        fail!(
            TooCostly { found: size },
            "Log size too large: {size} bytes\n\
             Raft's saved state, not counting the snapshot, must be under {MAX_LOG_SIZE} bytes"
        );
    }
}
