//! Tests the reports about a server whose state belongs to one thread.

use std::sync::Arc;

use labrpc::Service;
use labrt::channel::{Receiver, Sender, bounded, unbounded};
use labrt::sync::Mutex;
use labrt::thread;
use tester::rules::comparison::{Difference, Observation};
use tester::rules::{Kind, Rules, Step};
use tester::{ChildOutput, ChildTest, Cluster, Context, Net, ms, test};

/// For this value, the handler changes the state itself before the loop does.
const COUNTED_VALUE: i64 = -9;

/// A new value, and the channel for the answer.
type Event = (i64, Sender<()>);

/// The loop of a server. It gets the published copy of the value.
type Loop = fn(&Receiver<Event>, &Mutex<i64>);

/// A server that stores a number.
struct Register {
    events: Mutex<Option<Sender<Event>>>,
    published: Arc<Mutex<i64>>,
}

impl Register {
    fn start(run: Loop) -> LoopNode {
        let (sender, events) = unbounded();
        let published = Arc::new(Mutex::new(0));
        let copy = Arc::clone(&published);
        thread::spawn(move || run(&events, &copy));
        LoopNode(Arc::new(Register { events: Mutex::new(Some(sender)), published }))
    }

    fn services(self: &Arc<Self>) -> Vec<Service> {
        let register = Arc::clone(self);
        vec![Service::new("Register").method("Set", move |value: i64| {
            // Like a server with a big lock, this handler sends while it holds that lock.
            let mut guard = (value == COUNTED_VALUE).then(|| register.published.lock());
            if let Some(published) = &mut guard {
                **published += 1;
            }
            let (done, answer) = bounded(1);
            register.events.lock().as_ref().unwrap().send((value, done)).unwrap();
            drop(guard);
            _ = answer.recv_timeout(ms(100));
        })]
    }

    fn describe(&self) -> String {
        format!("value={}", *self.published.lock())
    }

    fn kill(&self) {
        self.events.lock().take();
    }
}

tester::node! {
    struct LoopNode(Register) without is_leader;
}

fn publish_each(events: &Receiver<Event>, published: &Mutex<i64>) {
    for (value, done) in events {
        *published.lock() = value;
        _ = done.send(());
    }
}

/// Sets each value with a call of its own, all at once. Then restarts the server, and fails.
fn run(
    run: Loop,
    rules: fn() -> Rules<i64, Memory>,
    values: &'static [i64],
) -> Option<ChildOutput> {
    let body = move |ctx: &Context| {
        let cluster = Cluster::new(ctx, 1, Net::Reliable, move |_| Register::start(run));
        cluster.check_rules(rules(), |node| Some(*node.0.published.try_lock()?));
        let ends = cluster.clerk_ends();
        ends.connect([0]);
        for value in values {
            let end = ends.ends()[0].clone();
            thread::spawn(move || end.call::<_, ()>("Register.Set", value));
        }
        thread::sleep(ms(200));
        cluster.restart(0);
        panic!("the symptom");
    };
    ChildTest::new().run(|| test("Test", body))
}

/// The latest step whose handler has replied.
type Memory = Option<Step<i64>>;

fn stays_positive() -> Rules<i64, Memory> {
    Rules::new(None).rule("it stays positive", |_, step, _| {
        if *step.after() < 0 { Err(step.broke("it is negative")) } else { Ok(()) }
    })
}

fn reply_survives_restart() -> Rules<i64, Memory> {
    Rules::new(None)
        .remember(|reply, step| *reply = (step.kind == Kind::Reply).then(|| step.clone()))
        .rule("a reply holds", |reply, step, _| match reply {
            Some(reply) if step.kind == Kind::Start => Err(reply.broke("it is lost")),
            _ => Ok(()),
        })
}

fn marked_step(output: &ChildOutput) -> &str {
    let marked = output.stderr.lines().find(|line| line.trim_start().starts_with("> "));
    marked.unwrap_or_else(|| panic!("no step is marked in {}", output.stderr))
}

#[test]
fn the_marked_step_shows_the_forwarded_request_X() {
    let Some(output) = run(publish_each, stays_positive, &[-3]) else { return };
    assert!(marked_step(&output).contains("Set -3"), "{}", output.stderr);
}

#[test]
fn two_copies_for_one_request_are_one_step_X() {
    let publish_twice: Loop = |events, published| {
        for (value, _done) in events {
            *published.lock() = 1;
            *published.lock() = value;
        }
    };
    let Some(output) = run(publish_twice, stays_positive, &[-3]) else { return };
    output.assert_contains(&["Set -3", "value 0 → -3"]);
}

#[test]
fn a_handler_that_makes_its_own_step_only_wakes_the_loop_X() {
    let Some(output) = run(publish_each, stays_positive, &[COUNTED_VALUE]) else { return };
    assert!(!marked_step(&output).contains("Set"), "{}", output.stderr);
}

#[test]
fn a_step_for_a_batch_shows_no_request_X() {
    let publish_batch: Loop = |events, published| {
        while let Ok((first, _done)) = events.recv() {
            let rest = events.recv_timeout(ms(50)).map_or(0, |(value, _)| value);
            *published.lock() = first + rest;
        }
    };
    let Some(output) = run(publish_batch, stays_positive, &[-3, -4]) else { return };
    output.assert_contains(&["it is negative", "0 → -7"]);
    assert!(!marked_step(&output).contains("Set"), "{}", output.stderr);
}

#[test]
fn a_step_after_a_sleep_shows_no_request_X() {
    let publish_later: Loop = |events, published| {
        for (value, _done) in events {
            thread::sleep(ms(5));
            *published.lock() = value;
        }
    };
    let Some(output) = run(publish_later, stays_positive, &[-3]) else { return };
    assert!(!marked_step(&output).contains("Set"), "{}", output.stderr);
}

#[test]
fn a_replay_blames_the_step_whose_reply_a_restart_has_undone_X() {
    let Some(output) = run(publish_each, reply_survives_restart, &[7]) else { return };
    output.assert_contains(&["S0 breaks the rule that a reply holds", "the symptom"]);
    assert!(marked_step(&output).contains("Set 7"), "{}", output.stderr);
}

#[test]
fn a_handler_that_gets_no_answer_tells_nothing_X() {
    let never_answer: Loop = |events, published| {
        events.iter().for_each(|(value, _done)| *published.lock() = value);
    };
    let Some(output) = run(never_answer, reply_survives_restart, &[7]) else { return };
    output.assert_contains(&["the symptom"]);
    assert!(!output.stderr.contains("a reply holds"), "{}", output.stderr);
}

#[test]
fn a_stale_view_replaces_the_accusation_X() {
    let rules = || {
        stays_positive().compare("the usual design", |server, observation, _| match observation {
            Observation::Step(_, step) if step.change().is_some() => {
                Err(Difference::stale_view(server, step.time(), "shows it late".to_owned()))
            }
            _ => Ok(()),
        })
    };
    let Some(output) = run(publish_each, rules, &[-3]) else { return };
    output.assert_contains(&["your view lags: ", "S0 shows it late", "#views-in-an-event-loop"]);
    output.assert_contains(&["so this may not have happened: "]);
    assert!(!output.stderr.contains("  > "), "{}", output.stderr);
}
