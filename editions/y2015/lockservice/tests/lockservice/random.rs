//! A torture test: a random server fails at a random moment. The history of all calls must
//! be linearizable.

use std::collections::BTreeMap;

use labrt::thread::sleep;
use labrt::time::Duration;
use porcupine::{Limits, Model, Operation, Page, Verdict, check_operations_verbose};
use tester::faults::{Faults, Kind};
use tester::{CheckResult, Context, Finding};

use crate::harness::{Call, Client, Harness, MakeServer, reference};

const CLIENTS: usize = 4;

/// The number of services to test. Each has only one failure, and most bugs depend on its timing.
const SERVICES: usize = 30;

/// The number of calls of each client.
const CALLS: usize = 20;

/// A call and the name of its lock.
type Input = (Call, &'static str);

/// The locks. A state is whether a lock is held.
struct Locks;

impl Model for Locks {
    type Input = Input;
    type Output = bool;
    type State = bool;

    fn init(&self) -> bool {
        false
    }

    fn step(&self, &is_held: &bool, (call, _): &Input, &result: &bool) -> Option<bool> {
        match call {
            Call::Lock => (result != is_held).then_some(true),
            Call::Unlock => (result == is_held).then_some(false),
        }
    }

    fn describe_operation(&self, (call, lock): &Input, result: &bool) -> String {
        format!("{call:?} {lock:?} -> {result}")
    }

    fn partition(&self, history: &[Operation<Input, bool>]) -> Vec<Vec<usize>> {
        let mut by_lock = BTreeMap::<_, Vec<_>>::new();
        for (i, operation) in history.iter().enumerate() {
            by_lock.entry(operation.input.1).or_default().push(i);
        }
        by_lock.into_values().collect()
    }
}

/// Makes a call, and returns it as an operation of client `number`.
pub(crate) fn record(number: usize, client: &Client, input: Input) -> Operation<Input, bool> {
    let call = client.ctx.progress().history_time();
    let output = client.call(input.0, input.1);
    Operation { client: number, input, call, output, ret: client.ctx.progress().history_time() }
}

/// Makes random calls, with pauses of up to `pause`. Returns the history of the calls.
fn random_calls(number: usize, client: &Client, pause: Duration) -> Vec<Operation<Input, bool>> {
    let random_call = |_| {
        sleep(up_to(pause));
        let mut rng = labrt::rng();
        let call = if rng.chance(1, 2) { Call::Lock } else { Call::Unlock };
        record(number, client, (call, ["a", "b"][rng.below(2) as usize]))
    };
    (0..CALLS).take_while(|_| !client.ctx.ends_early()).map(random_call).collect()
}

fn up_to(most: Duration) -> Duration {
    Duration::from_micros(labrt::rng().below(1 + most.as_micros() as u64))
}

#[test]
fn random_failure_X() {
    tester::test("Test: a random failure", |ctx| {
        ctx.checks_rules("lockservice:1,2,3,4,6,5");
        ctx.forbid_leaks();
        let faults = Faults::new(ctx);
        for _ in (0..SERVICES).take_while(|_| !ctx.ends_early()) {
            let history = fail_once(ctx, &faults, reference());
            let (result, finding) = check(ctx, &history);
            // The report shows the end of the run, so stop at the first history that fails.
            if !matches!(result, CheckResult::Passed) {
                return ctx.state().post_run_check_with(move || (result, finding));
            }
        }
    });
}

/// Starts a service, and lets one of its servers fail while the clients make calls. Returns the
/// history of the calls.
fn fail_once(ctx: &Context, faults: &Faults, make: MakeServer) -> Vec<Operation<Input, bool>> {
    // The lab's only permitted failure is one crash, but threads may be slow.
    let stalls = Kind::Stall.per_mille(300).up_to(Duration::from_millis(5));
    faults.set(labrt::rng().chance(1, 2).then_some(stalls));
    let h = Harness::new(ctx, make);
    let pause = Duration::from_micros([0, 500, 10_000][labrt::rng().below(3) as usize]);
    let clients = (0..CLIENTS).map(|i| {
        let client = h.client();
        ctx.spawn(format!("client {i}"), move || random_calls(i, &client, pause))
    });
    let clients: Vec<_> = clients.collect();
    sleep(up_to(CALLS as u32 * Duration::from_micros(500).max(pause) / 2));
    let server = labrt::rng().below(2) as usize;
    match labrt::rng().below(3) {
        0 => h.servers().kill(server),
        1 => h.servers().crash(server),
        _ => h.fail_before_reply(server, up_to(pause.max(Duration::from_millis(1)))),
    }
    clients.into_iter().flat_map(|client| client.join()).collect()
}

/// Checks the history. If it is wrong, the failure bundle has a page that shows it.
pub(crate) fn check(ctx: &Context, history: &[Operation<Input, bool>]) -> (CheckResult, Finding) {
    let mut finding = tester::finding!(WrongHistory);
    let report = check_operations_verbose(&Locks, history, Limits::REPLAYABLE);
    let result = match report.verdict {
        Verdict::Ok => CheckResult::Passed,
        Verdict::Unknown => CheckResult::Unknown("the check of the history gave up".to_owned()),
        Verdict::Illegal => {
            let mut page = Vec::new();
            let written = Page::new(&Locks, history, &report).write(&mut page);
            written.expect("a write to memory cannot fail");
            ctx.report().attach("history.html", || page);
            let at = report.partitions.iter().find_map(|lock| lock.culprit(history));
            let wrong = &history[at.expect("a call fits no order")];
            finding = finding.key(wrong.input.1);
            finding.operations.push(Default::default());
            let shown = &mut finding.operations[0];
            (shown.client, shown.call, shown.ret) = (wrong.client, wrong.call, wrong.ret);
            shown.text = Locks.describe_operation(&wrong.input, &wrong.output);
            let reason = porcupine::explain(&Locks, history, &report).unwrap_or_default();
            finding.reason = Some(reason.clone());
            CheckResult::Failed(format!("the history is not linearizable\n{reason}"))
        }
    };
    (result, finding)
}
