//! Systematic fault injection ([`tester::faults::sweep`]) during two view changes.

use std::ops::Range;
use std::sync::Arc;

use labrt::sync::Mutex;
use labrt::thread::sleep;
use tester::Helper;
use tester::faults::{Crashes, Faults, Walk};
use viewservice::{Clerk, DEAD_PINGS, PING_INTERVAL};

use crate::harness::{Harness, Pinger, reference};
use crate::random::{Checker, check_changes, keep_alive};

/// The number of ping intervals in which the view service should notice a failure.
const ACT: u64 = DEAD_PINGS + 3;

/// Pings once, and checks the reply. Returns the number of the view, unless the call fails.
fn ping(name: &str, clerk: &Clerk, viewnum: u64, checker: &Mutex<Checker>) -> Option<u64> {
    let known = {
        let mut checker = checker.lock();
        checker.ping(name, viewnum);
        checker.view.viewnum
    };
    let view = clerk.ping(viewnum)?;
    let number = view.viewnum;
    let mut checker = checker.lock();
    let is_overtaken = (known..checker.view.viewnum).contains(&number);
    if !is_overtaken {
        checker.see(view);
    }
    Some(number)
}

/// The primary fails, and then its successor does. All servers ping at the same moments, so
/// that their handlers race with the view server's timer.
#[test]
fn sweep_new_view_X() {
    tester::test("Test: systematic faults, two changes of the view", |ctx| {
        ctx.checks_rules("viewservice:2,3,7,8,9");
        Faults::new(ctx);
        let h = Harness::new(ctx, reference());
        let [a, b, c] = &h.servers;
        keep_alive(&h, &[a]);
        keep_alive(&h, &[a, b]);
        let mut checker = Checker::default();
        checker.see(h.view());
        let first = checker.view.viewnum;
        checker.ping(a.name, first);
        let checker = Arc::new(Mutex::new(checker));
        let start = |pinger: &Pinger, mut viewnum, silence: Range<u64>| {
            let name = pinger.name;
            let clerk = Arc::clone(&pinger.clerk);
            let checker = Arc::clone(&checker);
            ctx.spawn(format!("server {name}"), move || {
                for round in 0..2 * ACT {
                    if !silence.contains(&round) {
                        viewnum = ping(name, &clerk, viewnum, &checker).unwrap_or(viewnum);
                    }
                    sleep(PING_INTERVAL);
                }
            })
        };
        let restarts = labrt::rng().chance(1, 2);
        let servers = Walk::new(ctx).over(&h.cluster, Crashes::Never).sweep(150, |scene| {
            let primary = start(a, if restarts { 0 } else { first }, 1..ACT);
            let servers = [primary, start(b, first, ACT..2 * ACT), start(c, first, 0..0)];
            scene.run(ACT as u32 * PING_INTERVAL);
            let has_changed = checker.lock().view.primary == b.name;
            scene.move_on("the backup has replaced the primary", has_changed);
            scene.run(ACT as u32 * PING_INTERVAL);
            let has_changed_again = has_changed && checker.lock().view.primary != b.name;
            scene.move_on("the primary has changed again", has_changed_again);
            servers
        });
        servers.into_iter().for_each(Helper::join);
        checker.lock().see(h.view());
        // After a restart, a fault may have left no server with the data.
        if !restarts {
            check_changes(&h);
        }
    });
}
