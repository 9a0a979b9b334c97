//! Tests machines that fail at a chosen save.

use tester::faults::{CrashPoint, Faults};
use tester::{Cluster, Net};

use crate::counter::{Counter, get};

#[test]
fn a_machine_fails_right_before_or_after_a_save() {
    tester::test("Test: crash points", |ctx| {
        Faults::new(ctx);
        let cluster = Cluster::new(ctx, 2, Net::Reliable, Counter::make);
        let machine = || cluster.machine(0).expect("with faults, each server has a machine");
        let clerk = cluster.clerk_ends();
        clerk.connect([0]);
        let server = &clerk.ends()[0];
        for (saved, before) in [(false, 0), (true, 1)] {
            machine().crash_at(Some(CrashPoint { after: 1, saved }));
            assert_eq!(get(server), Some(before + 1));
            assert_eq!(get(server), None, "no reply leaves the machine");
            let dead = cluster.node(0).expect("the cluster has not crashed the server");
            assert!(!dead.reaches(1), "no call leaves the machine");
            assert!(machine().has_failed());
            cluster.restart(0);
            assert!(!machine().has_failed());
        }
        assert_eq!(get(server), Some(4), "the last save took effect");
    });
}
