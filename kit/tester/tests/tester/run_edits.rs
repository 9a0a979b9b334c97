//! Tests `LAB_EDITS`, the variable with which `lab explain` modifies a run to simplify a failure.

use std::sync::Arc;

use labrpc::Service;
use labrt::sync::Mutex;
use labrt::thread::sleep;
use labrt::time::Duration;
use tester::{Amount, ChildTest, Cluster, Context, Net, Node, test};

#[test]
fn trial_run_stops_silently_and_replay_detects_changed_code() {
    let body = |ctx: &Context| {
        sleep(Duration::from_secs(5));
        ctx.fatal("too late")
    };
    let run = |edits| ChildTest::new().env("LAB_EDITS", edits).run(|| test("Test: late", body));
    let Some(stopped) = run("stop:1000000") else { return };
    assert!(!stopped.passed() && !stopped.stderr.contains("--- FAIL"), "{}", stopped.stderr);
    let replayed = run("fork:7:8,hash:1").unwrap();
    replayed.assert_contains(&["the code has changed", "too late", " LAB_EDITS=fork:7:8,hash:1 "]);
    run("fork:7").unwrap().assert_contains(&["LAB_EDITS=\"fork:7\" is not valid"]);
}

#[test]
fn limits_reduce_counts_and_skip_a_workload_that_needs_more() {
    let body = |ctx: &Context| {
        Amount::Servers.need(3);
        let numbers = [Amount::Servers, Amount::Clients, Amount::Operations].map(|a| a.up_to(5));
        ctx.fatal(format!("the numbers are {numbers:?}"))
    };
    let run = |edits| ChildTest::new().env("LAB_EDITS", edits).run(|| test("Test: small", body));
    let Some(lowered) = run("servers:3,clients:1,ops:9") else { return };
    lowered.assert_contains(&["the numbers are [3, 1, 5]"]);
    run("ops:4").unwrap().assert_contains(&["the numbers are [5, 5, 4]"]);
    assert!(run("servers:2").unwrap().passed());
    run("servers:0").unwrap().assert_contains(&["LAB_EDITS=\"servers:0\" is not valid"]);
}

/// A server whose calls change its state twice, under one lock.
struct TwoStepCounter(Arc<Mutex<u64>>);

impl Node for TwoStepCounter {
    fn services(&self) -> Vec<Service> {
        let state = Arc::clone(&self.0);
        vec![Service::new("Doubler").method("Add", move |(): ()| {
            let mut state = state.lock();
            *state += 1;
            sleep(Duration::from_millis(1));
            *state += 1;
        })]
    }

    fn kill(&self) {}

    fn is_leader(&self) -> bool {
        false
    }

    fn describe(&self) -> Option<String> {
        Some(self.0.try_lock().map_or("locked".into(), |count| format!("count={count}")))
    }
}

#[test]
fn trial_run_with_one_idle_server_passes() {
    let body = |ctx: &Context| {
        let _cluster = Cluster::new(ctx, Amount::Servers.up_to(3), Net::Reliable, |_| {
            TwoStepCounter(Arc::default())
        });
        (1..Amount::Operations.up_to(2)).for_each(|_| ctx.progress().add_op());
        ctx.fatal("no progress")
    };
    let run = |edits| ChildTest::new().env("LAB_EDITS", edits).run(|| test("Test: alone", body));
    let Some(idle) = run("stop:1000000,servers:1,ops:1") else { return };
    assert!(idle.passed(), "{}", idle.stderr);
    for edits in ["stop:1000000,servers:1", "stop:1000000,servers:2,ops:1", "servers:1,ops:1"] {
        assert!(!run(edits).unwrap().passed(), "{edits}");
    }
}

#[test]
fn lossless_run_gets_all_replies_up_to_its_limit() {
    let body = |ctx: &Context| {
        let cluster = Cluster::new(ctx, 1, Net::Unreliable, |_| TwoStepCounter(Arc::default()));
        let clerk = cluster.clerk_ends();
        clerk.connect([0]);
        (0..100).for_each(|_| clerk.ends()[0].call::<_, ()>("Doubler.Add", &()).unwrap());
    };
    let child = ChildTest::new().env("LAB_EDITS", "lossless,calls:60");
    let Some(output) = child.run(|| test("Test: few calls", body)) else { return };
    output.assert_contains(&["too many calls", "count=120"]);
}

#[test]
fn the_trace_has_partitions_and_each_unlocked_state() {
    let body = |ctx: &Context| {
        let cluster = Cluster::new(ctx, 3, Net::Reliable, |_| TwoStepCounter(Arc::default()));
        cluster.partition(&[&[0, 2], &[1]]);
        let clerk = cluster.clerk_ends();
        clerk.connect([1]);
        (0..2).for_each(|_| clerk.ends()[1].call::<_, ()>("Doubler.Add", &()).unwrap());
        ctx.fatal("the end")
    };
    let folder = tempfile::tempdir().unwrap();
    let child = ChildTest::new().env("LAB_EDITS", "states:0").env("LAB_BUNDLE", folder.path());
    let Some(output) = child.run(|| test("Test: states", body)) else { return };
    assert!(!output.stderr.contains("warning"), "{}", output.stderr);
    let bundle = folder.path().join("the_trace_has_partitions_and_each_unlocked_state-0x2a");
    let trace = std::fs::read(bundle.join("trace.jsonl")).unwrap();
    let of = |kind| timeline::events(&trace[..], move |other| other == kind).map(Result::unwrap);
    let states = of("state").filter(|event| event.server == Some(1));
    let states = Vec::from_iter(states.map(|event| event.fields["text"].clone()));
    assert_eq!(states, ["count=0", "count=2", "count=4"]);
    let servers = std::fs::read_to_string(bundle.join("servers.txt")).unwrap();
    assert!(servers.contains("S0 alive=true connected=true incarnation=1 partitioned_from=S1 "));
    // The handler makes its change in a step of its own, so the call is not without an effect.
    assert!(!output.stderr.contains("2 times"), "{}", output.stderr);
    let sides = Vec::from_iter(of("partition").map(|event| event.number("servers").unwrap()));
    assert_eq!(sides, [0b101, 0b010]);
}
