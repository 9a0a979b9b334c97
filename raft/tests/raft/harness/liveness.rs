//! Describes servers that make no progress.
//!
//! When a test has waited too long for a leader or for agreement, it watches the
//! servers for another moment, and reports who led, how the terms changed and who
//! sent which calls. This costs nothing in a test that passes.

use std::collections::BTreeSet;

use labrt::channel::bounded;
use labrt::thread;
use labrt::time::Duration;

use super::calls::CallCounts;
use super::{Harness, causes, ms};

/// How many times the harness asks all servers for their state.
const LOOKS: usize = 20;

/// The time between two looks.
const INTERVAL: Duration = ms(100);

/// How long a server may take to answer. A server that takes longer does not release
/// its lock.
const ANSWER_LIMIT: Duration = ms(1500);

/// Why a server does not become a candidate.
const NO_ELECTION: &str = "a follower or candidate starts no election when its timer fires";
const TIMER_RESTARTS: &str =
    "the election timer restarts without a granted vote or a call from the current leader";

/// Why candidates do not become leaders.
const NO_MAJORITY: [&str; 4] = [
    "the election timeouts are equal or too short, so the votes are split",
    "a server refuses a vote that it must grant, or keeps its vote in a new term",
    "a candidate waits for one reply before it asks the next server, or counts wrongly",
    "a new leader steps down at once, or state() does not report it",
];

/// Why a leader sends nothing.
const NO_CALLS: [&str; 2] = [
    "the leader does not start its heartbeats, or their thread has ended",
    "the leader waits for the reply to an earlier call",
];

/// Why the servers of a stable leader do not apply a command.
const NO_AGREEMENT: [&str; 5] = [
    "the leader does not find, or does not send, the entries or the snapshot that a follower lacks",
    "a follower refuses or removes entries that it must keep",
    "the leader does not advance its commit index, or a follower does not take it over",
    "a server does not send its committed entries to the service",
    "a needless election has removed the command, or the servers were too slow",
];

/// Why servers start elections although there is a leader.
const ELECTIONS: [&str; 3] = [
    "a call from the leader does not restart the election timer",
    "the heartbeats are too rare for the election timeout, or wait for a slow server",
    "a leader or candidate does not follow the leader of a later term or of its own term",
];

/// Why a server without peers does not lead.
const ALONE_NO_LEADER: [&str; 2] = [
    "a candidate counts its votes only when a reply arrives, but a single server gets no reply",
    NO_ELECTION,
];

/// Why a leader without peers does not apply a command.
const ALONE_NO_AGREEMENT: [&str; 3] = [
    "the leader advances its commit index only when a reply arrives, but it gets no reply",
    "the leader starts an election or steps down because it hears from no other server",
    "the leader does not send its committed entries to the service",
];

/// What the harness saw in the last looks.
#[derive(Default)]
struct Seen {
    /// Whether the cluster has only one server.
    is_alone: bool,
    /// The connected servers.
    servers: BTreeSet<usize>,
    /// The servers that led.
    leaders: BTreeSet<usize>,
    /// The latest term of any server, at each look.
    terms: Vec<u64>,
    /// The servers that did not answer in time.
    silent: BTreeSet<usize>,
    /// The calls that the servers sent.
    calls: CallCounts,
}

impl Harness {
    /// Watches the connected servers for a moment, and describes what they do.
    pub(super) fn describe_progress(&self) -> String {
        let mut seen = Seen { is_alone: self.cluster.n() == 1, ..Seen::default() };
        self.calls.begin();
        for _ in 0..LOOKS {
            let mut latest = 0;
            for i in self.cluster.connected() {
                seen.servers.insert(i);
                match self.ask(i) {
                    Some((term, leads)) => {
                        latest = latest.max(term);
                        if leads {
                            seen.leaders.insert(i);
                        }
                    }
                    None => _ = seen.silent.insert(i),
                }
            }
            if !seen.silent.is_empty() {
                break;
            }
            seen.terms.push(latest);
            thread::sleep(INTERVAL);
        }
        seen.calls = self.calls.end(&seen.servers);
        seen.describe()
    }

    /// Asks a server for its state, but does not wait forever for the answer.
    fn ask(&self, i: usize) -> Option<(u64, bool)> {
        let node = self.cluster.node(i)?;
        let (tx, rx) = bounded(1);
        thread::go("asks for the state", move || _ = tx.send(node.ask()));
        rx.recv_timeout(ANSWER_LIMIT).ok()
    }
}

impl Seen {
    fn describe(&self) -> String {
        if !self.silent.is_empty() {
            let silent = names(&self.silent);
            return format!(
                "{silent} did not answer state() within {ANSWER_LIMIT:?}: is the lock held?"
            );
        }
        // Another thread of the test may disconnect the server with the latest term.
        let first = self.terms.iter().copied().min().unwrap_or(0);
        let last = self.terms.iter().copied().max().unwrap_or(0);
        let progress = match self.leaders.is_empty() {
            _ if self.is_alone => self.alone(last),
            true => self.without_leader(first, last),
            false => self.with_leader(first, last),
        };
        format!("in the next {:?} {progress}", INTERVAL * LOOKS as u32)
    }

    /// Describes a server without peers. It has nobody to call, so its calls show nothing.
    fn alone(&self, term: u64) -> String {
        let (seen, causes) = match self.leaders.is_empty() {
            true => ("did not lead", &ALONE_NO_LEADER[..]),
            false => ("led", &ALONE_NO_AGREEMENT[..]),
        };
        let causes = causes::possible(causes.iter().copied());
        format!("the only server {seen}, and was in term {term} at the end\n{causes}")
    }

    /// Describes servers that elect no leader.
    fn without_leader(&self, first: u64, last: u64) -> String {
        let (active, idle): (BTreeSet<usize>, BTreeSet<usize>) =
            self.servers.iter().partition(|&&i| self.calls.has(i));
        if active.is_empty() {
            let causes = causes::possible([NO_ELECTION, TIMER_RESTARTS]);
            return format!("no server led or sent a call, in term {last}\n{causes}");
        }
        let terms = match last - first {
            0 => format!("and the terms stayed at {first}"),
            _ => format!("although the terms rose from {first} to {last}"),
        };
        let (idle, of_idle) = match idle.is_empty() {
            true => (String::new(), &[][..]),
            false => {
                (format!("; no calls from {}", names(&idle)), &[TIMER_RESTARTS, NO_ELECTION][..])
            }
        };
        let causes = causes::possible(of_idle.iter().copied().chain(NO_MAJORITY));
        format!("no server led, {terms}\n{}{idle}\n{causes}", self.calls)
    }

    /// Describes servers that have a leader, but do not agree on a command.
    fn with_leader(&self, first: u64, last: u64) -> String {
        let (seen, causes) = match last - first {
            0 if self.servers.len() > 1 && !self.leaders.iter().any(|&i| self.calls.has(i)) => {
                (format!(" in term {last} but sent nothing to the other servers"), &NO_CALLS[..])
            }
            0 => (format!(" in term {last} without a new election"), &NO_AGREEMENT[..]),
            1 => (format!(", and one election raised the term to {last}"), &NO_AGREEMENT[..]),
            _ => {
                let seen = format!(", and the terms rose from {first} to {last}\n{}", self.calls);
                (seen, &ELECTIONS[..])
            }
        };
        let causes = causes::possible(causes.iter().copied());
        format!("{} led{seen}\n{causes}", names(&self.leaders))
    }
}

/// Returns `S0, S2`.
fn names(servers: &BTreeSet<usize>) -> String {
    servers.iter().map(|i| format!("S{i}")).collect::<Vec<_>>().join(", ")
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;

    /// Describes three servers. `calls` are pairs of a sender and a method.
    fn describe(leaders: &[usize], terms: [u64; 2], calls: &[(usize, &str)]) -> String {
        let mut counts: BTreeMap<String, BTreeMap<usize, u64>> = BTreeMap::new();
        for &(server, method) in calls {
            *counts.entry(method.into()).or_default().entry(server).or_default() += 1;
        }
        let seen = Seen {
            is_alone: false,
            servers: BTreeSet::from([0, 1, 2]),
            leaders: leaders.iter().copied().collect(),
            terms: terms.to_vec(),
            silent: BTreeSet::new(),
            calls: CallCounts(counts),
        };
        seen.describe()
    }

    #[test]
    fn the_causes_for_a_single_server_name_the_missing_reply() {
        for (leaders, cause) in [(&[][..], "counts its votes only"), (&[0], "commit index only")] {
            let leaders = leaders.iter().copied().collect();
            let text = Seen { is_alone: true, leaders, ..Seen::default() }.describe();
            assert!(text.contains(cause), "{text}");
        }
    }

    #[test]
    fn the_description_says_who_asked_for_votes() {
        let (vote, append) = ("Raft.RequestVote", "Raft.AppendEntries");
        for (leaders, terms, calls, expected) in [
            (&[][..], [3, 3], &[][..], "no server led or sent a call, in term 3"),
            (&[], [3, 5], &[(1, vote), (1, vote), (2, vote)], "RequestVote: 2 from S1, 1 from S2"),
            (&[], [3, 5], &[(1, vote), (2, vote)], "no calls from S0\n"),
            (&[], [3, 3], &[(0, vote)], "no server led, and the terms stayed at 3\n"),
            (&[0], [3, 3], &[(0, append)], "S0 led in term 3 without a new election"),
            (&[0], [3, 3], &[], "S0 led in term 3 but sent nothing to the other servers"),
            (&[0], [3, 4], &[(0, append)], "one election raised the term to 4"),
            (&[0], [3, 9], &[(0, append), (2, vote)], "Raft.RequestVote: 1 from S2"),
        ] {
            let text = describe(leaders, terms, calls);
            let (seen, _) = text.split_once("possible causes:\n- ").expect(&text);
            assert!(seen.contains(expected), "{text}");
        }
    }
}
