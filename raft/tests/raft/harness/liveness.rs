//! Says why the servers made no progress.
//!
//! When a test has waited too long for a leader or for agreement, it watches the
//! servers for another moment, and reports who led, how the terms changed and who
//! sent which calls. This costs nothing in a test that passes.

use std::collections::BTreeSet;

use labrt::channel::bounded;
use labrt::thread;
use labrt::time::Duration;

use super::calls::CallCounts;
use super::{Harness, ms};

/// How many times the harness asks all servers for their state.
const LOOKS: usize = 20;

/// The time between two looks.
const INTERVAL: Duration = ms(100);

/// How long a server may take to answer. A server that takes longer does not release
/// its lock.
const ANSWER_LIMIT: Duration = ms(1500);

/// What the harness saw in the last looks.
#[derive(Default)]
struct Seen {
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
        let mut seen = Seen::default();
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
            true => self.without_leader(first, last),
            false => self.with_leader(first, last),
        };
        format!("in the next {:?} {progress}", INTERVAL * LOOKS as u32)
    }

    /// Describes servers that elect no leader.
    fn without_leader(&self, first: u64, last: u64) -> String {
        let (active, idle): (BTreeSet<usize>, BTreeSet<usize>) =
            self.servers.iter().partition(|&&i| self.calls.has(i));
        if active.is_empty() {
            return format!(
                "no server led or asked for votes, in term {last}: do followers and candidates \
                 start an election when their timer fires?"
            );
        }
        let terms = match last - first {
            0 => format!("and the terms stayed at {first}"),
            _ => format!("although the terms rose from {first} to {last}"),
        };
        let mut text = format!(
            "no server led, {terms}: the candidates do not get the votes of a majority\n{}",
            self.calls
        );
        if !idle.is_empty() {
            text += &format!(
                "; no calls from {}: only a granted vote and the current leader may restart the \
                 election timer",
                names(&idle)
            );
        }
        text
    }

    /// Describes servers that have a leader, but do not agree on a command.
    fn with_leader(&self, first: u64, last: u64) -> String {
        let leaders = names(&self.leaders);
        match last - first {
            0 if self.servers.len() > 1 && !self.leaders.iter().any(|&i| self.calls.has(i)) => {
                format!("{leaders} led in term {last} but sent nothing to the other servers")
            }
            0 => format!(
                "{leaders} led in term {last} without a new election: the leader does not \
                 replicate or commit the command"
            ),
            1 => format!(
                "{leaders} led, and one election raised the term to {last}: the leader does not \
                 replicate or commit the command"
            ),
            _ => format!(
                "{leaders} led, and the terms rose from {first} to {last}: servers start elections \
                 although there is a leader. AppendEntries must reset the election timer\n{}",
                self.calls
            ),
        }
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
            servers: BTreeSet::from([0, 1, 2]),
            leaders: leaders.iter().copied().collect(),
            terms: terms.to_vec(),
            silent: BTreeSet::new(),
            calls: CallCounts(counts),
        };
        seen.describe()
    }

    #[test]
    fn the_description_says_who_asked_for_votes() {
        let (vote, append) = ("Raft.RequestVote", "Raft.AppendEntries");
        for (leaders, terms, calls, expected) in [
            (&[][..], [3, 3], &[][..], "no server led or asked for votes, in term 3"),
            (&[], [3, 5], &[(1, vote), (1, vote), (2, vote)], "RequestVote: 2 from S1, 1 from S2"),
            (&[], [3, 5], &[(1, vote), (2, vote)], "no calls from S0: only a granted vote"),
            (&[], [3, 3], &[(0, vote)], "no server led, and the terms stayed at 3: the candidates"),
            (&[0], [3, 3], &[(0, append)], "S0 led in term 3 without a new election"),
            (&[0], [3, 3], &[], "S0 led in term 3 but sent nothing to the other servers"),
            (&[0], [3, 4], &[(0, append)], "one election raised the term to 4"),
            (&[0], [3, 9], &[(0, append), (2, vote)], "Raft.RequestVote: 1 from S2"),
        ] {
            let text = describe(leaders, terms, calls);
            assert!(text.contains(expected), "{text}");
        }
    }
}
