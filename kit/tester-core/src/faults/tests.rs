//! Checks that a randomized fault test can inject every kind, and respects exclusions.

use labrpc::Service;
use labrt::thread::{go, sleep};

use super::*;
use crate::run::context::RunState;
use crate::{Cluster, Net, Node, Setup};

/// A server that saves at each request, and calls its peers until it is killed.
struct ChattyServer(Arc<Setup>);

impl Node for ChattyServer {
    fn services(&self) -> Vec<Service> {
        let (disk, alive) = (Arc::clone(&self.0.persister), Arc::downgrade(&self.0));
        go("caller", move || {
            while let Some(ends) = alive.upgrade().map(|setup| setup.ends.clone()) {
                call_random_peer(&ends);
            }
        });
        vec![Service::new("Chat").method("Say", move |(): ()| disk.save(vec![1], vec![]))]
    }

    fn kill(&self) {}

    fn is_leader(&self) -> bool {
        false
    }
}

fn call_random_peer(ends: &[ClientEnd]) {
    let _: Option<()> = ends[labrt::rng().below(3) as usize].call("Chat.Say", &());
    sleep(Duration::from_millis(20));
}

/// Returns the kinds that took effect in a round of random faults.
fn injected_kinds(seed: u64, crashes: Crashes, limit: fn(Walk<'_>) -> Walk<'_>) -> Vec<String> {
    let run = labrt::run(&labrt::Config { seed, ..labrt::Config::default() }, move || {
        let context = RunState::new_context("", Arc::default());
        context.state().begin();
        Faults::new(&context);
        let cluster =
            Cluster::new(&context, 3, Net::Reliable, |setup| ChattyServer(Arc::new(setup)));
        let clerk = cluster.clerk_ends();
        clerk.connect(0..3);
        go("client", move || {
            loop {
                call_random_peer(&clerk.ends());
            }
        });
        limit(Walk::new(&context).over(&cluster, crashes)).round(Duration::from_secs(20));
        context.state().coverage().get().faults
    });
    run.result
        .unwrap()
        .into_iter()
        .filter_map(|(name, happened)| happened.then_some(name))
        .collect()
}

#[test]
fn every_fault_kind_occurs_in_some_but_not_all_seeds() {
    let crashes = |seed| if seed % 2 == 0 { Crashes::Restart } else { Crashes::Minority };
    let runs = Vec::from_iter((0..40).map(|seed| injected_kinds(seed, crashes(seed), |walk| walk)));
    for name in Kind::ALL.iter().map(|kind| kind.name()) {
        let count = runs.iter().filter(|kinds| kinds.iter().any(|kind| kind == name)).count();
        assert!((1..runs.len()).contains(&count), "{name} in {count} runs");
    }
}

#[test]
fn excluded_kinds_never_happen() {
    for seed in 0..10 {
        let kinds = injected_kinds(seed, Crashes::Never, |walk| walk.without(Class::Losses));
        for name in ["crash", "crash after a save", "death", "partition", "lost replies"] {
            assert!(!kinds.iter().any(|kind| kind == name), "seed {seed}: {kinds:?}");
        }
    }
}

#[test]
fn a_slow_failure_does_not_reach_the_next_incarnation() {
    let run = labrt::run(&labrt::Config::default(), || {
        let context = RunState::new_context("", Arc::default());
        context.state().begin();
        Faults::new(&context);
        let cluster =
            Cluster::new(&context, 3, Net::Reliable, |setup| ChattyServer(Arc::new(setup)));
        let (clerk, machine) = (cluster.clerk_ends(), cluster.machine(0).unwrap());
        let stall = |stop: &labrt::stall::StallPoint| {
            Duration::from_millis(50) * (stop.server == Some(0)).into()
        };
        labrt::stall::set(Some(Arc::new(stall)));
        let failing = Arc::clone(&machine);
        labrt::thread::on_behalf_of(Some(0), || go("saver", move || failing.fail()));
        while !machine.has_failed() {
            sleep(Duration::from_millis(1));
        }
        cluster.restart(0);
        labrt::stall::set(None);
        sleep(Duration::from_secs(1));
        clerk.connect([0]);
        clerk.ends()[0].call::<_, ()>("Chat.Say", &())
    });
    assert_eq!(run.result, Ok(Some(())));
}
