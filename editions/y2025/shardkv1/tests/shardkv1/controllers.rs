//! Tests of controllers that wait for groups, fail, and compete (parts 5B and 5C).
//!
//! What differs from Go:
//!
//! 1. The first wait of `join_leave_5B` is two seconds. In Go it is two nanoseconds, by mistake.
//! 2. A controller that is to be cut off gets up to five more seconds to reach the group that is
//!    down. Go assumes that one second is enough, and else fails a correct controller.

use std::sync::Arc;

use labrt::channel::unbounded;
use labrt::sync::Mutex;
use labrt::thread::sleep;
use labrt::time::{Duration, Instant};
use shardkv1::shardcfg::GID_1;
use tester::versioned::Writers;
use tester::{Context, Helper, Net, ensure, ensure_eq};

use crate::harness::{Controller, Gid, Harness, MakeServer, PAUSE, Table, ms, reference};

/// How long a change may take when all groups are up again.
const TIMEOUT: Duration = Duration::from_secs(2);

/// How many controllers `concurrent` has.
const CONTROLLERS: usize = 4;

/// Shuts a group down, and starts a change that needs the group. The change must wait until
/// the group is up again.
#[track_caller]
fn check_waits(h: &Harness, down: Gid, change: impl FnOnce(&Controller) -> bool + Send + 'static) {
    h.shut_down(down);
    let ((done_tx, done), controller) = (unbounded(), h.controller());
    let changing = h.context().spawn("controller", move || {
        controller.init();
        done_tx.send(change(&controller))
    });
    let early = done.recv_timeout(TIMEOUT);
    ensure!(
        early.is_err(),
        Violation,
        "change_config_to has returned while group {down} is down, but must wait for this group"
    );
    h.start(down);
    let is_done = done.recv_timeout(TIMEOUT);
    ensure!(
        is_done == Ok(true),
        NoProgress { waiting: "a change", expected: Ok::<_, ()>(true), found: is_done },
        "group {down} is up again, but the change is not complete within {:?}: {}",
        // `change` pauses before it returns.
        TIMEOUT - ms(PAUSE),
        if is_done.is_ok() {
            "query() does not show it"
        } else {
            "the controller had not returned by then"
        }
    );
    changing.join().expect("the test has received the result");
}

#[test]
fn join_leave_5B() {
    tester::test("Test (5B): Join/leave while a shardgrp is down (reliable network)", |ctx| {
        let h = Harness::with_group_1(ctx, reference(), Net::Reliable, None);
        let (controller, client) = (h.controller(), h.client(0));
        let table = Table::put(&client);
        let (before, gid) = (controller.query(), h.new_gid());
        check_waits(&h, GID_1, move |controller| controller.join_groups([gid]));
        ensure_eq!(
            controller.query().num,
            before.num + 1,
            WrongResult,
            "the number of the configuration after one join"
        );
        check_waits(&h, gid, |controller| controller.leave_groups([GID_1]));
        table.check(&client);
    });
}

/// What a controller is doing with a group.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Step {
    Join(Gid),
    Leave(Gid),
}

/// Lets a new group join and leave, and repeats this. Ends when another controller has been
/// faster.
fn join_and_leave_forever(controller: &Controller, step: &Mutex<Step>, new_gid: impl Fn() -> Gid) {
    loop {
        let gid = new_gid();
        *step.lock() = Step::Join(gid);
        if !controller.join_groups([gid]) {
            return;
        }
        *step.lock() = Step::Leave(gid);
        controller.leave_groups([gid]);
    }
}

/// A controller is cut off in the middle of a change. Another controller completes the
/// change. If `comes_back`, the first controller is connected again afterwards, and may make
/// more changes until the caller crashes it.
#[track_caller]
fn replace_controller(h: &Harness, comes_back: bool) -> Arc<Controller> {
    let first = h.controller();
    first.init();
    let before = first.query();
    let step = Arc::new(Mutex::new(Step::Join(0)));
    let (controller, doing, world) = (Arc::clone(&first), Arc::clone(&step), h.world());
    let _ = h.context().spawn("controller", move || {
        join_and_leave_forever(&controller, &doing, || world.new_gid());
    });
    // Group 1 takes part in every change. Without it, the controller must wait.
    sleep(ms(1000 + labrt::rng().below(400)));
    h.shut_down(GID_1);
    let calls = first.calls_to(GID_1);
    sleep(ms(1000));
    // After lost messages, it may not even have stored its change, which nobody could complete.
    let deadline = Instant::now() + ms(5000);
    while first.calls_to(GID_1) == calls && Instant::now() < deadline {
        sleep(ms(100));
    }
    first.connect(false);
    if comes_back {
        sleep(ms(1000));
    }
    h.start(GID_1);

    let second = h.controller();
    second.init();
    let (now, step) = (second.query(), *step.lock());
    ensure!(
        now.num > before.num,
        NoEffect { index: now.num, waiting: "init_controller" },
        "the change is not complete after init_controller of the next controller: expected a \
         number above {}, found {now:?}",
        before.num
    );
    match step {
        Step::Join(gid) => {
            ensure!(
                now.is_member(gid),
                NoEffect { index: now.num, waiting: "init_controller" },
                "group {gid} has not joined after init_controller of the next controller: {now:?}"
            );
            second.leave_or_fail([gid]);
        }
        Step::Leave(gid) => ensure!(
            !now.is_member(gid),
            NoEffect { index: now.num, waiting: "init_controller" },
            "group {gid} has not left after init_controller of the next controller: {now:?}"
        ),
    }
    if comes_back {
        first.connect(true);
        sleep(ms(100));
    }
    first
}

/// Crashes a controller, and waits until its last request has arrived. Otherwise this
/// request could begin a change after the next controller has looked for one.
fn crash(controller: &Controller) {
    controller.crash();
    sleep(ms(100));
}

#[test]
fn recover_ctrler_5B() {
    tester::test("Test (5B): recover controller (reliable network)", |ctx| {
        replace_controllers(ctx, reference(), Net::Reliable, 5, false);
    });
}

#[test]
fn partition_recovery_reliable_no_clerk_5C() {
    tester::test("Test (5C): controllers with leased leadership (reliable network)", |ctx| {
        replace_controllers(ctx, reference(), Net::Reliable, 5, true);
    });
}

#[test]
fn partition_recovery_unreliable_no_clerk_5C() {
    tester::test("Test (5C): controllers with leased leadership (unreliable network)", |ctx| {
        replace_controllers(ctx, reference(), Net::Unreliable, 3, true);
    });
}

/// Replaces controllers while no client writes.
fn replace_controllers(ctx: &Context, make: MakeServer, net: Net, rounds: usize, comes_back: bool) {
    let h = Harness::with_group_1(ctx, make, net, None);
    let client = h.client(0);
    let table = Table::put(&client);
    for _ in 0..rounds {
        let first = replace_controller(&h, comes_back);
        table.check(&client);
        crash(&first);
    }
}

#[test]
fn partition_recovery_reliable_clerks_5C() {
    tester::test("Test (5C): controllers with leased leadership (reliable network)", |ctx| {
        replace_controllers_with_clerks(ctx, reference(), Net::Reliable, 5);
    });
}

#[test]
fn partition_recovery_unreliable_clerks_5C() {
    tester::test("Test (5C): controllers with leased leadership (unreliable network)", |ctx| {
        replace_controllers_with_clerks(ctx, reference(), Net::Unreliable, 3);
    });
}

/// Replaces controllers while five clients write.
fn replace_controllers_with_clerks(ctx: &Context, make: MakeServer, net: Net, rounds: usize) {
    let h = Harness::with_group_1(ctx, make, net, None);
    let begin = Instant::now();
    let writers = Writers::start(h.clerks(), 5, vec!["k0".to_owned()]);
    for _ in 0..rounds {
        crash(&replace_controller(&h, true));
    }
    // The last controller may have crashed in the middle of a change.
    h.controller().init();
    sleep(Duration::from_secs(60).saturating_sub(begin.elapsed()));
    writers.stop();
}

#[test]
fn concurrent_reliable_5C() {
    tester::test("Test (5C): Concurrent ctrlers (reliable network)", |ctx| {
        concurrent(ctx, reference(), Net::Reliable);
    });
}

#[test]
fn acquire_lock_concurrent_unreliable_5C() {
    tester::test("Test (5C): Concurrent ctrlers (unreliable network)", |ctx| {
        concurrent(ctx, reference(), Net::Unreliable);
    });
}

/// Several controllers change the configuration at the same time.
fn concurrent(ctx: &Context, make: MakeServer, net: Net) {
    let h = Harness::with_group_1(ctx, make, net, None);
    let client = h.client(0);
    let table = Table::put(&client);
    let begin = Instant::now();
    let change = |_| {
        let world = h.world();
        h.context().spawn("controller", move || {
            while begin.elapsed() < ms(2000) {
                let (gid, controller) = (world.new_gid(), world.controller());
                controller.init();
                if controller.join_groups([gid]) {
                    controller.leave_groups([gid]);
                }
            }
        })
    };
    let threads = Vec::from_iter((0..CONTROLLERS).map(change));
    threads.into_iter().for_each(Helper::join);
    table.check(&client);
}

/// A controller is cut off while it waits for a group that joins. Another controller
/// completes the change, and then the first controller comes back.
#[test]
fn partition_controller_join_5C() {
    tester::test("Test (5C): partition controller in join (reliable network)", |ctx| {
        let h = Harness::with_group_1(ctx, reference(), Net::Reliable, None);
        let client = h.client(0);
        let table = Table::put(&client);
        let (first, gid) = (h.controller(), h.new_gid());
        first.init();
        h.start_group(gid);
        h.shut_down(gid);
        let controller = Arc::clone(&first);
        let joining = h.context().spawn("controller", move || controller.join(gid));
        sleep(ms(1000));
        first.connect(false);
        sleep(ms(1000));
        h.start(gid);

        let second = h.controller();
        second.init();
        ensure!(
            second.query().is_member(gid),
            NoEffect { waiting: "init_controller" },
            "group {gid} has not joined after init_controller of the next controller"
        );
        first.connect(true);
        joining.join();
        sleep(ms(1000));
        table.check(&client);
    });
}
