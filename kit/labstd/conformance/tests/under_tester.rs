//! Tests invariant checks and systematic fault injection on a server whose state is in two atomics.

#![allow(non_snake_case, reason = "a broken rule fails only a test that ends in _X")]

use std::sync::Arc;

use labrpc::Service;
use labrt::thread;
use labstd::sync::atomic::{AtomicBool, AtomicU64, Ordering::SeqCst};
use tester::faults::{Class, Crashes, Faults, Walk};
use tester::rules::Rules;
use tester::{ChildTest, Cluster, Context, Net, ms};

/// Leads term 1, until an RPC makes it a follower in term 2.
struct Leader {
    term: AtomicU64,
    leads: AtomicBool,
    calls: parking_lot::Mutex<u64>,
}

impl Leader {
    fn services(self: &Arc<Self>) -> Vec<Service> {
        let server = Arc::clone(self);
        vec![Service::new("Leader").method("Depose", move |keeps_role: bool| {
            server.term.store(2, SeqCst);
            // The tester reads the view at this unlock, in the middle of the change.
            *server.calls.lock() += 1;
            server.leads.store(keeps_role, SeqCst);
        })]
    }

    fn state(&self) -> (u64, bool) {
        (self.term.load(SeqCst), self.leads.load(SeqCst))
    }
}

tester::node! {
    struct Server(Leader) without kill, is_leader;
}

fn cluster(ctx: &Context) -> Cluster<Server> {
    Cluster::new(ctx, 1, Net::Reliable, |_| {
        Server(Arc::new(Leader { term: 1.into(), leads: true.into(), calls: Default::default() }))
    })
}

fn depose(ctx: &Context, keeps_role: bool) {
    let cluster = cluster(ctx);
    let rules = Rules::new(()).rule("it leads only term 1", |(), step, _| match step.after() {
        (2, true) => Err(step.broke("it leads term 2")),
        _ => Ok(()),
    });
    cluster.check_rules(rules, |server| Some(server.0.state()));
    let ends = cluster.clerk_ends();
    ends.connect([0]);
    ends.ends()[0].call::<_, ()>("Leader.Depose", &keeps_role).expect("the network is reliable");
}

#[test]
fn a_change_that_is_half_done_breaks_no_rule_X() {
    let child = ChildTest::new().env("LAB_RUNS", "50");
    let Some(output) = child.run(|| tester::test("Test", |ctx| depose(ctx, false))) else { return };
    assert!(output.passed(), "{}", output.stderr);
}

#[test]
fn a_wrong_change_breaks_its_rule_X() {
    let child = ChildTest::new();
    let Some(output) = child.run(|| tester::test("Test", |ctx| depose(ctx, true))) else { return };
    output.assert_caught(&[&["it leads term 2"]]);
}

/// Checks the server's state long after a thread started to change it.
fn check_for_torn_state(ctx: &Context) {
    Faults::new(ctx);
    let cluster = cluster(ctx);
    let server = cluster.node(0).expect("the server runs");
    Walk::new(ctx).over(&cluster, Crashes::Never).without(Class::Losses).sweep(50, |workload| {
        let leader = Arc::clone(&server.0);
        thread::on_behalf_of(Some(0), || {
            thread::go("deposer", move || {
                leader.term.store(2, SeqCst);
                leader.leads.store(false, SeqCst);
            });
        });
        workload.run(ms(50));
        assert_ne!(server.0.state(), (2, true), "the state is torn");
    });
}

#[test]
fn fault_injection_stalls_between_two_atomics_X() {
    let Some(output) = ChildTest::new().run(|| tester::test("Test", check_for_torn_state)) else {
        return;
    };
    output.assert_caught(&[&["the state is torn"], &["a thread of S0 stalls before "]]);
}
