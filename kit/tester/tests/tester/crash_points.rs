//! Tests machines that fail at a chosen save.

use std::sync::Arc;

use labrpc::Service;
use labrt::storage::Persister;
use labrt::{channel, thread};
use tester::faults::{CrashPoint, Faults};
use tester::{Cluster, Net, Setup};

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

/// A server whose worker passes the reply to the handler, and saves only afterwards.
struct LateSaver(Arc<Persister>);

impl LateSaver {
    fn services(self: &Arc<Self>) -> Vec<Service> {
        let persister = Arc::clone(&self.0);
        vec![Service::new("Counter").method("Get", move |(): ()| {
            let (reply_tx, reply) = channel::bounded(1);
            let persister = Arc::clone(&persister);
            thread::spawn(move || {
                reply_tx.send(1_u64).unwrap();
                persister.save(vec![1], Vec::new());
            });
            reply.recv().unwrap()
        })]
    }
}

tester::node! {
    struct LateSaverNode(LateSaver) without kill, is_leader;
}

#[test]
fn a_reply_that_is_queued_before_a_lost_save_gets_out() {
    tester::test("Test: a reply before a lost save", |ctx| {
        Faults::new(ctx);
        let make = |setup: Setup| LateSaverNode(Arc::new(LateSaver(setup.persister)));
        let cluster = Cluster::new(ctx, 1, Net::Reliable, make);
        let clerk = cluster.clerk_ends();
        clerk.connect([0]);
        let machine = cluster.machine(0).unwrap();
        machine.crash_at(Some(CrashPoint { after: 0, saved: false }));
        assert_eq!(get(&clerk.ends()[0]), Some(1));
        thread::sleep(tester::ms(10));
        assert!(machine.has_failed());
        cluster.restart(0);
        assert_eq!(cluster.node(0).unwrap().0.0.raft_state_size(), 0);
    });
}
