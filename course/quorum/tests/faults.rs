//! Clients use the register while servers crash and the network fails.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

use labrt::time::Duration;
use porcupine::register::{RegisterInput, RegisterModel, RegisterOutput};
use porcupine::{Limits, Operation, Verdict, check_operations};
use quorum::{Client, Server, Stamped};
use tester::clients::{self, Calls, CheckedPage, Frame, Harness};
use tester::faults::{Crashes, Faults, Walk};
use tester::rules::Rules;
use tester::{Cluster, Net};

tester::node! {
    /// A server, as the cluster sees it. It has no threads to kill, and never leads.
    struct Node(Server) without kill, is_leader;
}

/// Says what the history records, and which model it must fit.
#[derive(Default)]
struct RegisterCalls;

const MODEL: RegisterModel = RegisterModel { initial: None };

type History = [Operation<RegisterInput, RegisterOutput>];

impl Calls for RegisterCalls {
    type Input = RegisterInput;
    type Output = RegisterOutput;

    /// A request may arrive twice.
    const KNOWS_REPEATS: bool = true;

    fn check(history: &History, limits: Limits) -> Verdict {
        check_operations(&MODEL, history, limits).verdict
    }

    fn page(history: &History, limits: Limits, frame: &Frame) -> CheckedPage {
        frame.checked_page(&MODEL, || MODEL, history, limits)
    }
}

/// Makes one random call, and records it.
fn read_or_write(client: &clients::Client<Client, RegisterCalls>, value: i64) {
    if labrt::rng().chance(1, 3) {
        let call = client.begin(format_args!("write({value})"));
        client.clerk().write(value);
        call.end(|_| (RegisterInput::Write(value), RegisterOutput::Written));
        client.done(&"ok");
    } else {
        let call = client.begin(format_args!("read()"));
        let found = client.clerk().read();
        call.end(|_| (RegisterInput::Read, RegisterOutput::Value(found)));
        client.done(&format_args!("{found:?}"));
    }
}

/// The tester checks this at each step of a server.
fn rules() -> Rules<Stamped> {
    Rules::new(()).rule("a server keeps the newest value", |(), step, _| match step.change() {
        Some((before, after)) if after < before => Err(step.broke("it takes an older one")),
        _ => Ok(()),
    })
}

#[test]
fn survives_faults() {
    tester::test("Test: the register survives random faults", |ctx| {
        Faults::new(ctx);
        let start = |setup: tester::Setup| Node(Server::start(setup.persister));
        let cluster = Cluster::new(ctx, 3, Net::Reliable, start);
        cluster.check_rules(rules(), |node| node.0.view());
        let harness = Harness::new(cluster, Client::new);

        let is_over = Arc::new(AtomicBool::new(false));
        let must_stop = Arc::clone(&is_over);
        let clients = harness.spawn_clients(3, move |number, client| {
            // The tester checks the recorded history after the run.
            client.record_as(number);
            for value in (1000 * number as i64..).take_while(|_| !must_stop.load(Relaxed)) {
                read_or_write(client, value);
                labrt::thread::sleep(Duration::from_millis(labrt::rng().below(50)));
            }
        });

        let walk = Walk::new(ctx).over(harness.cluster(), Crashes::Restart);
        for _ in walk.rounds(4) {
            walk.round(Duration::from_secs(3));
        }
        // No fault is left, so each client must finish its call.
        is_over.store(true, Relaxed);
        clients.into_iter().for_each(tester::Helper::join);
    });
}
