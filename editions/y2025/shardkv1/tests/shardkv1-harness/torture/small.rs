//! The cases of the tests in `tests/shardkv1/small.rs`.

pub mod rivals;

use std::fmt;

use crate::shardcfg::{GID_1, ShardConfig};
use crate::small::{Call, Cases, Listing, Point, Service, Stop};
use crate::small::{EMPTY_SHARD, SECOND_SHARD, SHARD};

/// The change that a case disturbs.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Change {
    Away,
    Back,
    TwoShards,
}

use Change::{Away, Back, TwoShards};

impl fmt::Display for Change {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Away => write!(f, "shard {SHARD} goes to group 2"),
            Back => write!(f, "shard {SHARD} returns to group {GID_1}"),
            TwoShards => write!(f, "shards {SHARD} and {SECOND_SHARD} go to group 2"),
        }
    }
}

impl Change {
    /// Makes the earlier changes, and returns the configuration of this one.
    fn prepare(self, s: &mut Service) -> ShardConfig {
        if self == Back {
            s.move_shard(&s.first_controller());
        }
        if self == TwoShards { s.propose(&[SHARD, SECOND_SHARD], 2) } else { s.propose_move() }
    }

    /// Adds the case that makes this change without faults.
    fn list_calls(self, cases: &mut Cases) -> Listing {
        cases.add_listing(format!("{self}, without any fault"), move |s| {
            let next = self.prepare(s);
            let controller = s.first_controller();
            s.change(&controller, &next);
            let calls = controller.calls();
            s.check(&controller);
            calls
        })
    }

    /// Begins this change with a controller that crashes, and returns its configuration.
    fn crash(self, s: &mut Service, stop: Stop) -> ShardConfig {
        let next = self.prepare(s);
        s.crash(&s.first_controller(), Some(&next), stop);
        next
    }
}

fn is_any(_earlier: &[Call], _call: &Call) -> bool {
    true
}

fn is_write(_earlier: &[Call], call: &Call) -> bool {
    !call.is_get()
}

fn is_to_group(_earlier: &[Call], call: &Call) -> bool {
    call.is_to_group()
}

fn follows_group(earlier: &[Call], _call: &Call) -> bool {
    earlier.last().is_some_and(Call::is_to_group)
}

/// What happens to one call of a controller. After a loss, the controller pauses too.
#[derive(Clone, Copy)]
enum Fault {
    Pause(Point),
    LostRequest(Point),
    LostReply(Point),
}

impl Fault {
    fn pauses(points: Vec<Point>) -> Vec<Fault> {
        points.into_iter().map(Fault::Pause).collect()
    }

    fn losses(points: Vec<Point>) -> Vec<Fault> {
        points.into_iter().flat_map(|it| [Fault::LostRequest(it), Fault::LostReply(it)]).collect()
    }

    fn point(self) -> Point {
        let (Fault::Pause(point) | Fault::LostRequest(point) | Fault::LostReply(point)) = self;
        point
    }

    fn stop(self) -> Stop {
        match self {
            Fault::Pause(point) => Stop::Before(point.index),
            Fault::LostRequest(point) => Stop::RequestLost(point.index),
            Fault::LostReply(point) => Stop::ReplyLost(point.index),
        }
    }
}

impl fmt::Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Fault::Pause(point) => write!(f, "the controller pauses before its {point}"),
            Fault::LostRequest(point) => {
                write!(f, "the request of the controller's {point} is lost")
            }
            Fault::LostReply(point) => write!(f, "the reply to the controller's {point} is lost"),
        }
    }
}

fn restart_clause(restarts: bool) -> &'static str {
    if restarts { ", the groups restart" } else { "" }
}

/// Returns the cases of `small_moves_X`.
pub fn moves() -> Cases {
    let mut cases = Cases::default();
    for change in [Away, Back, TwoShards] {
        let calls = change.list_calls(&mut cases);
        if change == Away {
            add_single_moves(&mut cases);
        }
        let pauses = Fault::pauses(calls.points(follows_group));
        add_slow_moves(&mut cases, change, &pauses, false);
        add_slow_moves(&mut cases, change, &Fault::losses(calls.points(is_write)), false);
        if change != TwoShards {
            add_slow_moves(&mut cases, change, &pauses, true);
        }
    }
    // These come last, so that a report blames `init_config` only if the changes work.
    add_first_configs(&mut cases);
    cases
}

fn add_single_moves(cases: &mut Cases) {
    cases.add(format!("shard {EMPTY_SHARD}, which has no keys, goes to group 2"), &[], |s| {
        let next = s.propose(&[EMPTY_SHARD], 2);
        s.change(&s.first_controller(), &next);
        s.write(EMPTY_SHARD, 14);
    });
    cases.add(format!("{Away}, and the groups restart without snapshots"), &[], |s| {
        s.move_shard(&s.first_controller());
        s.restart_groups();
        s.check(&s.first_controller());
    });
    for (is_clerk_first, order) in [(true, "before"), (false, "after")] {
        let sentence =
            format!("while {Away}, a put reaches group 1 just {order} the controller's request");
        cases.add(sentence, &[], move |s| {
            let next = Away.prepare(s);
            let controller = s.first_controller();
            s.pause(&controller, Some(&next), Stop::BeforeGroup);
            s.overlap(&controller, is_clerk_first);
            s.finish(&controller);
            s.expect(&[&next]);
            s.check(&controller);
        });
    }
}

fn add_slow_moves(cases: &mut Cases, change: Change, faults: &[Fault], restarts: bool) {
    for &fault in faults {
        let restart = restart_clause(restarts);
        let sentence = format!("while {change}, {fault}{restart}, and clerks write and read");
        let case = cases.add(sentence, &[fault.point()], move |s| {
            let next = change.prepare(s);
            let controller = s.first_controller();
            s.pause(&controller, Some(&next), fault.stop());
            if restarts {
                s.restart_groups();
            }
            s.let_clerks_try();
            s.finish(&controller);
            s.expect(&[&next]);
            s.check(&controller);
        });
        case.with_snapshots(restarts);
    }
}

/// Loses each message of `init_config` in turn.
fn add_first_configs(cases: &mut Cases) {
    let calls = cases.add_listing("init_config runs without any fault".to_owned(), |s| {
        s.init_config(Stop::Never).calls()
    });
    cases.case_of(calls).with_empty_store();
    for fault in Fault::losses(calls.points(is_any)) {
        let case = cases.add(format!("in init_config, {fault}"), &[fault.point()], move |s| {
            let controller = s.init_config(fault.stop());
            s.write_first_values();
            s.check(&controller);
        });
        case.with_empty_store();
    }
}

/// The times at which a request can arrive again. The index is the number of later changes.
const MOMENTS: [&str; 3] = [
    "after the change",
    "after the shard has returned",
    "after the shard has returned and left again",
];

/// Returns the cases of `small_copies_X`.
pub fn copies() -> Cases {
    let mut cases = Cases::default();
    let calls = Away.list_calls(&mut cases);
    for restarts in [false, true] {
        for later_changes in 0..MOMENTS.len() {
            for copied in calls.points(is_to_group) {
                add_copy_after(&mut cases, copied, later_changes, restarts);
            }
        }
    }
    for copied in calls.points(is_to_group) {
        for pause in calls.points(follows_group) {
            add_copy_during_return(&mut cases, copied, pause);
        }
    }
    for (later_changes, moment) in MOMENTS.iter().enumerate() {
        let sentence =
            format!("the reply to a put is lost, {Away}, and the put is repeated {moment}");
        cases.add(sentence, &[], move |s| {
            s.write_without_reply();
            for _ in 0..=later_changes {
                s.move_shard(&s.first_controller());
            }
            s.check(&s.first_controller());
        });
    }
    cases
}

fn add_copy_after(cases: &mut Cases, copied: Point, later_changes: usize, restarts: bool) {
    let restart = if restarts { ", and after a restart of the groups" } else { "" };
    let moment = MOMENTS[later_changes];
    let sentence = format!("{Away}, and the controller's {copied} arrives again {moment}{restart}");
    let case = cases.add(sentence, &[copied], move |s| {
        let controller = s.first_controller();
        s.move_shard(&controller);
        let calls = controller.calls();
        for _ in 0..later_changes {
            s.move_shard(&controller);
        }
        if restarts {
            s.restart_groups();
        }
        s.read(14);
        s.send_copy(&calls, copied.index);
        s.read_after_copy(if later_changes == 0 { 4 } else { 5 });
        s.check(&controller);
    });
    case.with_snapshots(restarts);
}

fn add_copy_during_return(cases: &mut Cases, copied: Point, pause: Point) {
    let sentence = format!(
        "{Away}, and the controller's {copied} arrives again before {pause} of the change that \
         brings the shard back"
    );
    cases.add(sentence, &[copied, pause], move |s| {
        let controller = s.first_controller();
        s.move_shard(&controller);
        let calls = controller.calls();
        let next = s.propose_move();
        s.pause(&controller, Some(&next), Stop::Before(pause.index));
        s.send_copy(&calls, copied.index);
        s.let_clerks_try();
        s.finish(&controller);
        s.expect(&[&next]);
        s.check(&controller);
    });
}

/// Returns the cases of `small_crashes_X`.
pub fn crashes() -> Cases {
    let mut cases = Cases::default();
    for change in [Away, Back, TwoShards] {
        let calls = change.list_calls(&mut cases);
        // A crash before a get has the same effect as one before the next write.
        add_crashes(&mut cases, change, calls.points(is_write), false);
        match change {
            Away => {
                let recovery = list_recovery_calls(&mut cases);
                add_double_crashes(&mut cases, calls, recovery);
                add_lossy_recoveries(&mut cases, recovery);
            }
            Back => add_crashes(&mut cases, change, calls.points(follows_group), true),
            TwoShards => {}
        }
    }
    cases
}

fn add_crashes(cases: &mut Cases, change: Change, points: Vec<Point>, restarts: bool) {
    for point in points {
        let sentence = format!(
            "while {change}, the controller crashes before its {point}{}, and clerks write and read",
            restart_clause(restarts)
        );
        let case = cases.add(sentence, &[point], move |s| {
            let next = change.crash(s, Stop::Before(point.index));
            if restarts {
                s.restart_groups();
            }
            s.let_clerks_try();
            let successor = s.take_over(&next);
            s.check(&successor);
        });
        case.with_snapshots(restarts);
    }
}

/// Adds the case that lists the calls with which a controller completes a crashed one's change.
fn list_recovery_calls(cases: &mut Cases) -> Listing {
    let sentence = format!("while {Away}, the controller crashes after its first write to a group");
    cases.add_listing(sentence, |s| {
        let next = Away.crash(s, Stop::AfterGroup);
        let calls = s.successor().calls();
        let successor = s.take_over(&next);
        s.check(&successor);
        calls
    })
}

/// Loses each message with which a controller completes the change of a crashed one.
fn add_lossy_recoveries(cases: &mut Cases, recovery: Listing) {
    for fault in Fault::losses(recovery.points(is_write)) {
        let sentence = format!("while {Away}, a controller crashes; in init_controller, {fault}");
        cases.add(sentence, &[fault.point()], move |s| {
            let next = Away.crash(s, Stop::AfterGroup);
            let controller = s.new_controller();
            s.pause(&controller, None, fault.stop());
            s.finish(&controller);
            s.expect(&[&next]);
            s.check(&controller);
        });
    }
}

fn add_double_crashes(cases: &mut Cases, calls: Listing, recovery: Listing) {
    for first in calls.points(follows_group) {
        for second in recovery.points(is_write) {
            let sentence = format!(
                "while {Away}, the controller crashes before its {first}, and the next one before \
                 its {second}"
            );
            cases.add(sentence, &[first, second], move |s| {
                let next = Away.crash(s, Stop::Before(first.index));
                let controller = s.new_controller();
                s.crash(&controller, None, Stop::Before(second.index));
                s.let_clerks_try();
                let successor = s.take_over(&next);
                s.check(&successor);
            });
        }
    }
}
