//! Holds messages back until a trigger, such as an election or a restart, releases them.
//!
//! A late message does most harm if it arrives right after the next election or round, while its
//! receiver is in the same state as before. A random delay seldom ends at that moment.

use labrt::channel::{Sender, bounded};
use labrt::time::Duration;

use super::Faults;
use super::fault::{Fault, one_of, random_delay};
use super::kinds::Kind;
use super::sweep::Injection;
use crate::run::locks::Shared;

/// The calls of one method on one link: the link's number, and the method.
pub(super) type CallStream = (u64, String);

/// What a held message waits for.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Trigger<'a> {
    /// A server becomes a leader.
    Election,
    Restart,
    /// See [`Faults::moved`].
    Transition,
    /// The workload of systematic fault injection begins its next step.
    Step,
    /// The caller calls the same method on the same link again: a candidate begins its next
    /// election, a proposer its next round, a client its next attempt.
    Call(u64, &'a str),
}

/// The triggers that do not depend on the message, and the situations that they cause.
const GLOBAL_TRIGGERS: [(Trigger<'static>, &str); 3] = [
    (Trigger::Election, "a held message arrives after an election"),
    (Trigger::Restart, "a held message arrives after a restart"),
    (Trigger::Transition, "a held message arrives after a move"),
];

const NEXT_CALL_COVERAGE_LABEL: &str = "a held message arrives in its caller's next round";

#[derive(Default)]
pub(super) struct HeldMessages {
    waiting: Shared<Vec<HeldMessage>>,
    /// The [`GLOBAL_TRIGGERS`] seen so far, so that no message awaits one that the lab lacks.
    seen_triggers: Shared<[bool; GLOBAL_TRIGGERS.len()]>,
}

struct HeldMessage {
    kind: Kind,
    stream: CallStream,
    /// `None` waits for the next call of the stream.
    trigger: Option<Trigger<'static>>,
    triggers_left: u64,
    release: Sender<()>,
}

impl HeldMessages {
    /// Counts a trigger, and releases the messages that are due.
    pub(super) fn signal(&self, trigger: Trigger<'_>) {
        if let Some(event) = GLOBAL_TRIGGERS.iter().position(|(event, _)| *event == trigger) {
            self.seen_triggers.with(|seen| seen[event] = true);
        }
        for released in self.remove_if(|held| {
            let own = Trigger::Call(held.stream.0, &held.stream.1);
            held.triggers_left -= u64::from(held.trigger.unwrap_or(own) == trigger);
            held.triggers_left == 0
        }) {
            // The send fails if the wait has just timed out.
            let _ = released.release.send(());
        }
    }

    pub(super) fn release_all(&self) {
        drop(self.remove_if(|_| true));
    }

    /// Returns whether a fault of this kind holds a message of this stream. A stream has one at
    /// a time, so a rare message such as a snapshot is held as often as the frequent ones.
    pub(super) fn is_holding(&self, kind: Kind, (link, method): (u64, &str)) -> bool {
        let is_same = |held: &HeldMessage| (held.stream.0, &*held.stream.1) == (link, method);
        self.waiting.with(|waiting| waiting.iter().any(|held| held.kind == kind && is_same(held)))
    }

    /// Removes messages. The caller drops them, because dropping is a simulator operation.
    fn remove_if(&self, mut is_over: impl FnMut(&mut HeldMessage) -> bool) -> Vec<HeldMessage> {
        self.waiting.with(|waiting| waiting.extract_if(.., |held| is_over(held)).collect())
    }
}

impl Faults {
    /// Holds a message until its systematic fault ends. The returned closure waits, with a timeout.
    pub(super) fn hold_during(
        &self,
        fault: Injection,
        stream: CallStream,
    ) -> impl FnOnce(Duration) + use<> {
        let (release, released) = bounded(1);
        // A brief fault ends on its timeout, not on a step.
        let triggers_left =
            if fault.duration_steps == 0 { u64::MAX } else { fault.duration_steps as u64 };
        let held = HeldMessage {
            kind: fault.kind,
            stream,
            trigger: Some(Trigger::Step),
            triggers_left,
            release,
        };
        self.0.held.waiting.with(|waiting| waiting.push(held));
        move |limit| _ = released.recv_timeout(limit.min(fault.max_duration()))
    }

    /// Holds a message until a random trigger. The returned closure waits, with a timeout.
    pub(super) fn hold_until_trigger(
        &self,
        fault: &Fault,
        stream: CallStream,
    ) -> impl FnOnce(Duration) + use<> {
        let (faults, kind, mut rng) = (self.clone(), fault.kind, labrt::rng());
        let seen = GLOBAL_TRIGGERS
            .into_iter()
            .zip(self.0.held.seen_triggers.get())
            .filter(|(_, seen)| *seen);
        let events = seen.map(|((trigger, situation), _)| (Some(trigger), situation));
        let (trigger, situation) =
            one_of(&Vec::from_iter(events.chain([(None, NEXT_CALL_COVERAGE_LABEL)])));
        // After the second election, a deposed leader may lead again.
        let triggers_left = if rng.chance(2, 3) { 1 } else { 2 };
        let (release, released) = bounded(1);
        let held = HeldMessage { kind, stream: stream.clone(), trigger, triggers_left, release };
        self.0.held.waiting.with(|waiting| waiting.push(held));
        move |limit| {
            let is_triggered = released.recv_timeout(limit).is_ok();
            faults.0.coverage.record_situation(situation, is_triggered);
            if is_triggered {
                // The messages of the new leader or round may arrive before or after this one.
                labrt::thread::sleep(random_delay(Duration::from_millis(one_of(&[0, 1, 30]))));
            } else {
                drop(faults.0.held.remove_if(|held| held.kind == kind && held.stream == stream));
            }
        }
    }
}
