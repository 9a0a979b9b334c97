//! The small cases with several controllers at once.

use std::fmt;

use super::Change::Away;
use super::{Fault, is_any, is_to_group, list_recovery_calls};
use crate::shardcfg::ShardConfig;
use crate::small::{Call, Cases, Controller, Listing, Service, Stop};
use crate::small::{SECOND_SHARD, SHARD};

/// What other controllers do while the old one is paused.
#[derive(Clone, Copy)]
enum Rival {
    /// One completes the old one's change, and makes this many more.
    Completes(usize),
    /// One completes the change, and lets group 2 leave. The group is then switched off.
    SwitchesOff,
    /// One proposes to give this shard to group 3, under the same number. This many changes follow.
    Proposes(usize, usize),
}

use Rival::{Completes, Proposes, SwitchesOff};

impl fmt::Display for Rival {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Completes(_) | SwitchesOff => f.write_str("another one completes the change")?,
            Proposes(shard, _) => write!(f, "a rival proposes group 3 for shard {shard}")?,
        }
        f.write_str(match self {
            SwitchesOff => " and lets group 2 leave",
            Completes(0) | Proposes(_, 0) => "",
            Proposes(..) => ", with one more change after that",
            Completes(1) => " and makes one more",
            Completes(_) => " and makes two more",
        })
    }
}

impl Rival {
    /// Plays a case. The old controller makes the change to `next`, or completes it if it
    /// `recovers`, and pauses at `stop`.
    fn play(
        self,
        s: &mut Service,
        old: &Controller,
        next: &ShardConfig,
        recovers: bool,
        stop: Stop,
    ) {
        let (controller, later_changes) = if let Proposes(shard, later_changes) = self {
            let other = s.propose(&[shard], 3);
            // A rival that started later would complete the old controller's change first.
            let rival = s.successor();
            s.pause(old, Some(next), stop);
            s.compete(&rival, &other, Stop::Never);
            if later_changes == 0 {
                s.resume(old);
                s.finish(old);
                s.finish(&rival);
            }
            let controller = s.successor();
            s.finish(&rival);
            if s.query().num < next.num {
                // The old controller may have won with a lock, before it has stored anything.
                s.cut_short("a rival changes nothing while the first controller pauses");
                s.finish(old);
            }
            s.expect(&[next, &other]);
            (controller, later_changes)
        } else {
            s.pause(old, (!recovers).then_some(next), stop);
            (s.take_over(next), if let Completes(more) = self { more } else { 1 })
        };
        s.use_configuration();
        for _ in 0..later_changes {
            s.move_shard(&controller);
        }
        let last = s.query();
        if let SwitchesOff = self {
            s.switch_off(2);
        }
        s.finish(old);
        s.expect(&[&last]);
        let successor = s.successor();
        s.check(&successor);
    }
}

fn precedes_moves(earlier: &[Call], _call: &Call) -> bool {
    !earlier.iter().any(Call::writes_to_group)
}

/// Accepts the calls that decide who wins. Before its first call, a controller has not begun.
fn is_in_race(earlier: &[Call], call: &Call) -> bool {
    !earlier.is_empty() && precedes_moves(earlier, call)
}

fn is_write_to_store(_earlier: &[Call], call: &Call) -> bool {
    !call.is_to_group() && !call.is_get()
}

/// Returns the cases of `small_rivals_X`.
pub fn cases() -> Cases {
    let mut cases = Cases::default();
    let calls = Away.list_calls(&mut cases);
    for (rival, points) in [
        (Completes(0), calls.points(is_any)),
        (Proposes(SECOND_SHARD, 0), calls.points(is_any)),
        (Proposes(SHARD, 0), calls.points(precedes_moves)),
        (Completes(1), calls.points(is_any)),
        (Proposes(SECOND_SHARD, 1), calls.points(is_any)),
        (Completes(2), calls.points(is_any)),
        (SwitchesOff, calls.points(is_to_group)),
    ] {
        for pause in Fault::pauses(points) {
            add_rival(&mut cases, pause, rival);
        }
    }
    for loss in Fault::losses(calls.points(is_write_to_store)) {
        for rival in [Proposes(SECOND_SHARD, 0), Completes(1), Proposes(SECOND_SHARD, 1)] {
            add_rival(&mut cases, loss, rival);
        }
    }
    add_paused_recoveries(&mut cases);
    add_races(&mut cases, calls);
    add_returns_during_later_change(&mut cases, calls);
    cases
}

fn add_rival(cases: &mut Cases, fault: Fault, rival: Rival) {
    cases.add(format!("while {Away}, {fault}, and {rival}"), &[fault.point()], move |s| {
        let next = Away.prepare(s);
        rival.play(s, &s.first_controller(), &next, false, fault.stop());
    });
}

/// The old controller is itself completing the change of a crashed one.
fn add_paused_recoveries(cases: &mut Cases) {
    for point in list_recovery_calls(cases).points(is_any) {
        for rival in [Completes(1), Completes(2)] {
            let sentence = format!(
                "while {Away}, the controller crashes, the next one pauses before its {point}, and \
                 {rival}"
            );
            cases.add(sentence, &[point], move |s| {
                let next = Away.crash(s, Stop::AfterGroup);
                let old = s.new_controller();
                rival.play(s, &old, &next, true, Stop::Before(point.index));
            });
        }
    }
}

/// Both controllers pause before either has moved a shard.
fn add_races(cases: &mut Cases, calls: Listing) {
    for one in calls.points(is_in_race) {
        for other in calls.points(is_in_race) {
            let sentence = format!(
                "two controllers propose different changes, and pause before {one} and {other}"
            );
            cases.add(sentence, &[one, other], move |s| {
                let next = Away.prepare(s);
                let rivals_next = s.propose(&[SECOND_SHARD], 3);
                let first = s.first_controller();
                let rival = s.successor();
                s.pause(&first, Some(&next), Stop::Before(one.index));
                s.compete(&rival, &rivals_next, Stop::Before(other.index));
                s.resume(&first);
                s.resume(&rival);
                s.finish(&first);
                s.finish(&rival);
                let successor = s.successor();
                s.expect(&[&next, &rivals_next]);
                s.check(&successor);
            });
        }
    }
}

/// The old controller continues in the middle of the next change, whose controller has crashed.
fn add_returns_during_later_change(cases: &mut Cases, calls: Listing) {
    for point in calls.points(is_any) {
        let sentence = format!(
            "while {Away}, the controller pauses before its {point}, and continues when the \
             controller of the next change has crashed"
        );
        cases.add(sentence, &[point], move |s| {
            let next = Away.prepare(s);
            let old = s.first_controller();
            s.pause(&old, Some(&next), Stop::Before(point.index));
            let second = s.take_over(&next);
            s.use_configuration();
            let last = s.propose_move();
            s.crash(&second, Some(&last), Stop::AfterGroup);
            s.resume(&old);
            let third = s.take_over(&last);
            s.finish(&old);
            s.check(&third);
        });
    }
}
