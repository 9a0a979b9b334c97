//! Clients that read and write a single register, for testing systems outside the course.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

use porcupine::register::{RegisterInput, RegisterModel, RegisterOutput};
use porcupine::{Limits, Operation, Verdict, check_operations};

use crate::clients::{Calls, CheckedPage, Client, Frame, Harness};
use crate::{Helper, Node, ms};

/// A client of a register. Its calls retry until they succeed.
pub trait Register: Send + Sync + 'static {
    /// Returns the value, or `None` before the first write.
    fn read(&self) -> Option<i64>;

    /// Replaces the value. No two writes of a run have the same value.
    fn write(&self, value: i64);
}

/// The operations of a register's history, and the model that checks them.
#[derive(Debug, Default)]
pub struct RegisterCalls;

const MODEL: RegisterModel = RegisterModel { initial: None };

type History = [Operation<RegisterInput, RegisterOutput>];

// No lab has a register. With `inline`, only the tests that have one compile its checker.
impl Calls for RegisterCalls {
    type Input = RegisterInput;
    type Output = RegisterOutput;

    const KNOWS_REPEATS: bool = true;

    #[inline]
    fn check(history: &History, limits: Limits) -> Verdict {
        check_operations(&MODEL, history, limits).verdict
    }

    #[inline]
    fn page(history: &History, limits: Limits, frame: &Frame) -> CheckedPage {
        frame.checked_page(&MODEL, || MODEL, history, limits)
    }
}

/// Runs three clients that read and write while `faults` runs. `faults` must heal all faults before
/// it returns, so that each client can finish its call. The history must be linearizable.
pub fn with_clients<N: Node, C: Register>(
    harness: &Harness<N, C, RegisterCalls>,
    faults: impl FnOnce(),
) {
    let is_over = Arc::new(AtomicBool::new(false));
    let must_stop = Arc::clone(&is_over);
    let clients = harness.spawn_clients(3, move |number, client| {
        client.record_as(number);
        // The last digit of a value identifies its client.
        let mut value = 1000 + number as i64;
        while !must_stop.load(Relaxed) {
            read_or_write(client, value);
            value += 10;
            labrt::thread::sleep(ms(labrt::rng().below(50)));
        }
    });
    faults();
    is_over.store(true, Relaxed);
    clients.into_iter().for_each(Helper::join);
}

/// Makes one random call, and records it.
fn read_or_write<C: Register>(client: &Client<C, RegisterCalls>, value: i64) {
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
