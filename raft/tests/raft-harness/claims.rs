//! Checks that what the servers report about terms, leadership and log indexes
//! is consistent.
//!
//! The checks hold for every correct Raft, however it is implemented:
//!
//! * *Election Safety* (Figure 3): a term has one leader. A restarted server
//!   must not lead again in the same term. It has already voted in that term,
//!   so it can become the leader only in later terms.
//! * Terms only grow (Figure 2). A server may report a new term before it has
//!   saved this term. So after a crash a server may return to an earlier term.
//!   But if a server has led a term, it never returns to an earlier term: it
//!   saved the term and its own vote before it asked the others for their
//!   votes.
//! * A leader assigns every index of its log once (Figure 3, *Leader
//!   Append-Only*).

use std::collections::BTreeMap;
use std::fmt;

use bytes::Bytes;
use labrt::time::{self, Duration};
use tester::finding;

use super::by_index::ByIndex;
use super::causes;
use super::mistake::Mistake;

/// One incarnation of a server, from a start to the next crash.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Life {
    /// The server.
    pub server: usize,
    /// How many times the server has started, this start included.
    pub incarnation: u64,
}

impl fmt::Display for Life {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "server {} (incarnation {})", self.server, self.incarnation)
    }
}

/// A call whose result says that its server leads.
#[derive(Clone, Copy, PartialEq)]
enum Call {
    State,
    Start { index: u64, time: Duration },
}

impl fmt::Display for Call {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Call::State => f.write_str("`state()`"),
            Call::Start { index, time } => {
                write!(f, "`start()` of #{index} at {:.3} s", time.as_secs_f64())
            }
        }
    }
}

/// What the servers of a test have reported so far.
#[derive(Default)]
pub(crate) struct Claims {
    /// The leader of each term, and the call that first reported it.
    leaders: BTreeMap<u64, (Life, Call)>,
    /// The latest term that each server has led.
    led: BTreeMap<usize, u64>,
    /// The latest term that each incarnation has reported.
    reported: BTreeMap<Life, u64>,
    /// The commands that leaders have accepted, by index and term.
    accepted: ByIndex<Vec<(u64, Bytes)>>,
    /// The latest term in which a leader has accepted a command.
    accepted_term: u64,
}

impl Claims {
    /// Remembers that a server leads a term, or has led it. If the Raft logs nothing about
    /// leaders, logs each new one.
    pub(crate) fn leads(&mut self, life: Life, term: u64) -> Result<(), Mistake> {
        self.claim(life, term, Call::State)
    }

    fn claim(&mut self, life: Life, term: u64, call: Call) -> Result<(), Mistake> {
        let (leader, first_call) = *self.leaders.entry(term).or_insert_with(|| {
            if !tester::unstable::lab_logs("LEAD") {
                log::debug!(target: "LEAD", "S{} leads T{term}", life.server);
            }
            (life, call)
        });
        if leader.server != life.server {
            let has_start = [first_call, call] != [Call::State; 2];
            let hint = causes::of_two_leaders(has_start);
            // A wrong `start` may accept a command although its server does not lead.
            let observation = if has_start {
                format!("two servers answer as the leader of term {term}")
            } else {
                format!("term {term} has two leaders")
            };
            let message = format!(
                "{observation}, according to S{}'s {first_call} and then S{}'s {call}",
                leader.server, life.server
            );
            return Err(Mistake::new(
                finding!(Disagreement { term, servers: [leader.server, life.server], hint }),
                message,
            ));
        }
        if leader != life {
            let message = format!(
                "{life} leads in term {term} again, according to its {first_call} before a crash \
                 and its {call} after it"
            );
            let hint = causes::possible([
                "the server does not save or restore its term (rules 2 and 3 of raft-2c)",
                "it restores its role, but a server must restart as a follower (rule 3 of raft-2c)",
            ]);
            return Err(Mistake::new(
                finding!(Violation { term, servers: [life.server], compared: "role", hint }),
                message,
            ));
        }
        let led = self.led.entry(life.server).or_default();
        *led = term.max(*led);
        Ok(())
    }

    /// Returns whether any leader has given a command this index.
    pub(crate) fn has_taken(&self, index: u64, command: &Bytes) -> bool {
        self.accepted.get(index).is_some_and(|all| all.iter().any(|(_, taken)| taken == command))
    }

    /// Remembers that a leader has accepted a command.
    pub(crate) fn takes(
        &mut self,
        life: Life,
        index: u64,
        term: u64,
        command: Bytes,
    ) -> Result<(), Mistake> {
        self.claim(life, term, Call::Start { index, time: time::peek() })?;
        let accepted = self.accepted.entry(index);
        if accepted.iter().any(|&(other, _)| other == term) {
            let message = format!("{life} gave index {index} of term {term} twice in `start`");
            return Err(Mistake::new(
                finding!(Violation { index, term, servers: [life.server] }),
                message,
            ));
        }
        accepted.push((term, command));
        self.accepted_term = self.accepted_term.max(term);
        Ok(())
    }

    /// Returns whether several leaders have accepted a command at this index.
    pub(crate) fn has_rivals(&self, index: u64) -> bool {
        self.accepted.get(index).is_some_and(|accepted| accepted.len() > 1)
    }

    /// Returns the latest term that this server has led.
    pub(crate) fn led_term(&self, server: usize) -> Option<u64> {
        self.led.get(&server).copied()
    }

    /// Returns the term of the latest leader, if it is this incarnation and has accepted no command
    /// in this term.
    pub(crate) fn idle_term(&self, life: Life) -> Option<u64> {
        let (&term, &(leader, _)) = self.leaders.last_key_value()?;
        (leader == life && self.accepted_term < term).then_some(term)
    }

    /// Returns the term of a command at this index, unless several terms are
    /// possible.
    pub(crate) fn term_of(&self, index: u64, command: &Bytes) -> Option<u64> {
        let accepted = self.accepted.get(index)?.iter();
        let mut terms = accepted.filter(|(_, its)| its == command).map(|&(term, _)| term);
        terms.next().filter(|_| terms.next().is_none())
    }

    /// Returns the earliest term that this incarnation may report from now on.
    pub(crate) fn earliest_term(&self, life: Life) -> u64 {
        let reported = self.reported.get(&life).copied().unwrap_or(0);
        reported.max(self.led_term(life.server).unwrap_or(0))
    }

    /// Checks and remembers the term that a server reports. `earliest` is the
    /// result of [`earliest_term`](Self::earliest_term) before the server was
    /// asked.
    pub(crate) fn reports(&mut self, life: Life, term: u64, earliest: u64) -> Result<(), Mistake> {
        if term < earliest {
            let message = format!("{life} went back from term {earliest} to {term}");
            let finding = finding!(Violation { term, servers: [life.server], expected: earliest });
            return Err(Mistake::new(finding.compared("term"), message));
        }
        let reported = self.reported.entry(life).or_default();
        *reported = term.max(*reported);
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn life(server: usize, incarnation: u64) -> Life {
        Life { server, incarnation }
    }

    #[test]
    fn a_term_has_one_leader() {
        let mut claims = Claims::default();
        assert_eq!(claims.leads(life(1, 1), 3), Ok(()));
        assert_eq!(claims.leads(life(1, 1), 3), Ok(()));
        assert_eq!(claims.leads(life(2, 1), 4), Ok(()));
        let error = claims.leads(life(2, 1), 3).expect_err("another server");
        assert!(error.finding.hints[0].starts_with("possible causes:"), "the test saw no vote");
        let error = claims.takes(life(2, 1), 1, 3, Bytes::new()).expect_err("another server");
        assert!(error.message.contains("S1's `state()`") && error.message.contains("S2's `start"));
        assert!(claims.leads(life(1, 2), 3).is_err(), "the same after a crash");
    }

    #[test]
    fn an_index_is_assigned_once_in_a_term() {
        let mut claims = Claims::default();
        let command = |text: &'static str| Bytes::from_static(text.as_bytes());
        assert_eq!(claims.takes(life(0, 1), 5, 1, command("a")), Ok(()));
        assert_eq!(claims.takes(life(1, 1), 5, 2, command("b")), Ok(()));
        assert_eq!(claims.term_of(5, &command("b")), Some(2));
        assert_eq!(claims.term_of(6, &command("b")), None);
        assert_eq!(claims.idle_term(life(1, 1)), None);
        assert_eq!(claims.leads(life(0, 1), 3), Ok(()));
        assert_eq!([0, 1].map(|server| claims.idle_term(life(server, 1))), [Some(3), None]);
        let error = "server 1 (incarnation 1) gave index 5 of term 2 twice in `start`";
        assert_eq!(claims.takes(life(1, 1), 5, 2, command("a")).unwrap_err().message, error);
    }

    #[test]
    fn terms_grow_and_led_terms_survive_a_crash() {
        let mut claims = Claims::default();
        assert_eq!(claims.leads(life(0, 1), 4), Ok(()));
        assert_eq!(claims.reports(life(0, 1), 6, claims.earliest_term(life(0, 1))), Ok(()));
        assert_eq!(claims.earliest_term(life(0, 1)), 6);
        assert_eq!(claims.earliest_term(life(0, 2)), 4, "a term that it did not lead may be lost");
        assert_eq!(claims.earliest_term(life(1, 1)), 0);
        assert!(claims.reports(life(0, 2), 3, 4).is_err());
        assert_eq!(claims.reports(life(0, 1), 5, 4), Ok(()), "replies may overtake each other");
        assert_eq!(claims.earliest_term(life(0, 1)), 6);
    }
}
