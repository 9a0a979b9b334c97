//! Tests the deprecated `Machines` API, which crashes a server at a chosen save.

#![expect(deprecated, reason = "programs of earlier releases use `Machines`")]

use std::sync::Arc;

use labrt::time::Duration;
use tester::{Cluster, CrashPoint, Machines, Net, TestNetwork};

use crate::counter::{Counter, get};

#[test]
fn a_machine_fails_right_before_or_after_a_save() {
    tester::test("Test: crash points", |ctx| {
        let network = TestNetwork::new(ctx, Net::Reliable);
        let machines = Arc::new(Machines::new(&network));
        let booted = Arc::clone(&machines);
        let cluster =
            Cluster::on(&network, "", 2, move |setup| Counter::make(booted.boot(setup).0));
        let clerk = cluster.clerk_ends();
        clerk.connect([0]);
        let server = &clerk.ends()[0];
        for (saved, before) in [(false, 0), (true, 1)] {
            machines.crash_at(0, CrashPoint { after: 1, saved });
            assert_eq!(get(server), Some(before + 1));
            assert_eq!(get(server), None, "no reply leaves the machine");
            let dead = cluster.node(0).expect("the cluster has not crashed the server");
            assert!(!dead.reaches(1), "no call leaves the machine");
            assert_eq!(machines.next_failure(Duration::ZERO), Some(0));
            cluster.restart(0);
            assert_eq!(machines.next_failure(Duration::ZERO), None);
        }
        assert_eq!(get(server), Some(4), "the last save took effect");
    });
}
