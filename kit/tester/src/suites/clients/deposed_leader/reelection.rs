//! Lets a deposed leader win the next election before it applies the command that replaced a call.
//!
//! This catches a handler that asks whether its server leads, instead of comparing the commands.
//! The call must outlast an election timeout, so a handler with a short timeout needs several trials.

use std::sync::Arc;

use labrt::thread::sleep;
use labrt::time::Duration;

use super::{
    LEADER_TIMEOUT, MAX_WAIT, RIVAL_REQUEST_TAG, RivalCall, SETTLE_TIME, TRIALS_PER_METHOD,
    WaitingCalls, contains, parties, poll_every, poll_until,
};
use crate::faults::{Kind, Parties, Request};
use crate::{Cluster, Helper, Node, ms, wait_for};

/// How often a job tries each method, until a call waits long enough.
const MAX_TRIALS: usize = 8;

/// A call that ends this soon after its server has stepped down would never outlast an election
/// timeout. Its handler probably watches the term, and needs no more trials.
const PROMPT_END: Duration = ms(100);

/// How far the rival's command has got.
#[derive(Clone, Copy, PartialEq)]
enum Phase {
    Submitted,
    /// The new leader has sent it, but the old leader is still cut off.
    InLog,
    /// The new leader can reach the old one.
    Reconnected,
    /// It is on its way to the old leader, which must not hear of its commit.
    Sent,
}

/// Filters the requests within the group while the old leader is meant to lead again.
pub(super) struct Reelection {
    group: Parties,
    old_leader: usize,
    new_leader: usize,
    /// Identifies the rival's command.
    text: String,
    phase: Phase,
}

impl Reelection {
    pub(super) fn is_within_group(&self, request: &Request<'_>) -> bool {
        self.group.has(request.from) && self.group.has(request.to)
    }

    /// Drops all requests that could keep the old leader from winning the next election.
    pub(super) fn should_drop(&mut self, request: &Request<'_>) -> bool {
        if request.from != Some(self.new_leader) || self.phase == Phase::Sent {
            return request.from != Some(self.old_leader);
        }
        if contains(request.bytes, &self.text) {
            self.phase = match self.phase {
                Phase::Submitted => Phase::InLog,
                Phase::Reconnected if request.to == Some(self.old_leader) => Phase::Sent,
                phase => phase,
            };
        }
        false
    }

    /// Whether the new leader has the command. With a second copy, its log would be longer than
    /// the old leader's, and it would refuse its vote.
    pub(super) fn has_command(&self) -> bool {
        self.phase != Phase::Submitted
    }
}

/// The result of one trial.
pub(super) struct Trial {
    method: String,
    /// Whether a call has reached the old leader while it led.
    has_call: bool,
    /// Whether it has then saved the rival's command, and has won the election.
    is_reached: bool,
}

impl<N: Node> WaitingCalls<'_, N> {
    /// Returns the methods that earlier jobs have tested often enough, such as their final read.
    pub(super) fn methods_with_enough_waits(&self) -> Vec<String> {
        let mut methods = self.waited_methods.clone();
        methods.retain(|method| {
            self.waited_methods.iter().filter(|&other| other == method).count() >= TRIALS_PER_METHOD
        });
        methods
    }

    /// Makes one trial with a method. Returns the rivals, and whether the method needs no more.
    #[track_caller]
    pub(super) fn reelect_leader(
        &mut self,
        method: &str,
        trials: &mut Vec<Trial>,
    ) -> (Vec<Helper<()>>, bool) {
        let (g, old) = self.isolate_leader();
        let group = self.groups[g];
        let context = group.context();
        let leads = || group.leads(old);
        // A late call has the most time before its handler gives up. But some leaders step down
        // without a majority, and some callers stop retrying. Only an early call works with these.
        let is_early = trials.iter().any(|trial| trial.method == method && !trial.has_call);
        let has_early_call = is_early && self.admit_request();
        let first_text = self.rival_text(0);
        self.isolate_successor(group, old, &first_text);
        let first = self.spawn_rival(&self.rival, g, first_text.clone());
        poll_until(MAX_WAIT, || self.phase() != Phase::Submitted);
        let has_call = has_early_call || leads() && self.admit_request();
        let has_command = self.replicate_to(group, old, &first_text);
        poll_until(PROMPT_END, leads);
        let has_ended_promptly = self.filter.with(|filter| filter.has_retried);
        let is_reached = has_call && has_command && poll_until(LEADER_TIMEOUT, leads);
        let has_waited = is_reached && !self.filter.with(|filter| filter.has_retried);
        context.cover("a deposed leader leads again before it applies a command", is_reached);
        context.cover("a call waits until its deposed leader leads again", has_waited);

        self.faults.set([]);
        self.filter.with(|filter| (filter.reelection, filter.old_leader) = (None, None));
        // A leader commits earlier entries only with one of its own, and the first rival may wait.
        let second_rival = self.second_rival.as_ref().expect("`check` has found a second rival");
        let second = self.spawn_rival(second_rival, g, self.rival_text(1));
        poll_until(MAX_WAIT, || second.is_finished());
        if has_waited {
            self.waited_methods.push(method.to_owned());
            // Redundant retries are still dropped, so some of them give up during this sleep.
            sleep(SETTLE_TIME);
        }

        trials.push(Trial { method: method.to_owned(), has_call, is_reached });
        let count = trials.iter().filter(|trial| trial.method == method).count();
        let is_last = has_waited || is_reached && has_ended_promptly || count == MAX_TRIALS;
        if is_last && !trials.iter().any(|trial| trial.is_reached) {
            self.warn_of_miss(&format!("a deposed leader leads again after a call of {method}"));
        }
        (vec![first, second], is_last)
    }

    /// Waits for the next leader, and keeps it from committing anything, even a no-op.
    #[track_caller]
    fn isolate_successor(&self, group: &Cluster<N>, old: usize, text: &str) {
        poll_every(ms(1), LEADER_TIMEOUT, || group.connected().into_iter().any(|i| group.leads(i)));
        let new = wait_for("a leader of the majority", LEADER_TIMEOUT, || group.leader());
        let (old_leader, new_leader) = (group.server_id(old), group.server_id(new));
        // The others still get its heartbeats, so they start no election.
        let others = (0..group.n()).filter(|&i| i != old && i != new);
        self.faults.set(others.map(|i| Kind::OneWay.of(new_leader).against(group.server_id(i))));
        let reelection = Reelection {
            group: parties(group),
            old_leader,
            new_leader,
            text: text.to_owned(),
            phase: Phase::Submitted,
        };
        self.filter.with(|filter| filter.reelection = Some(reelection));
    }

    /// Reconnects the old leader, and returns whether it saves the command with this text.
    fn replicate_to(&self, group: &Cluster<N>, old: usize, text: &str) -> bool {
        self.set_phase(Phase::Reconnected);
        group.connect(old);
        poll_until(MAX_WAIT, || {
            if self.phase() != Phase::Sent {
                return false;
            }
            // The rate limit delays the request, for example if each save writes a long log.
            sleep(ms(10) + labrt::work::delay());
            let is_saved = contains(&group.raft_state_of(old), text);
            if !is_saved {
                // The logs did not match yet, so the new leader must backtrack.
                self.set_phase(Phase::Reconnected);
            }
            is_saved
        })
    }

    fn rival_text(&self, number: usize) -> String {
        format!("{RIVAL_REQUEST_TAG} {}.{number}", self.job_run_count)
    }

    fn spawn_rival(&self, rival: &RivalCall, g: usize, text: String) -> Helper<()> {
        let rival = Arc::clone(rival);
        self.groups[g].context().spawn("rival", move || rival(g, &text))
    }

    fn phase(&self) -> Phase {
        self.filter.with(|filter| filter.reelection.as_ref().expect("a trial runs").phase)
    }

    fn set_phase(&self, phase: Phase) {
        self.filter.with(|filter| filter.reelection.as_mut().expect("a trial runs").phase = phase);
    }
}
