//! The clients, the faults and the history check, for any register.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

use labrt::time::Duration;
use porcupine::register::{RegisterInput, RegisterModel, RegisterOutput};
use porcupine::{Limits, Operation, Verdict, check_operations};
use tester::clients::{self, Calls, CheckedPage, Frame, Harness};
use tester::faults::{Crashes, Walk};
use tester::{Cluster, Context};

use crate::{Client, Node};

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

/// Lets three clients read and write during four rounds of faults.
pub(crate) fn run(ctx: &Context, cluster: Cluster<Node>) {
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
}
