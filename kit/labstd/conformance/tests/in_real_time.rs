//! Runs the conformance tests against labstd outside a simulation, as in a `lab cluster` server.

#[macro_use]
extern crate labstd as std;
extern crate rand as rand08;

mod cases;
#[path = "cases/panics.rs"]
mod panics;

fn run_case(case: fn()) {
    case();
}

/// No test in this binary enables logging.
#[test]
fn log_evaluates_only_its_level_while_logging_is_off() {
    let mut levels = [log::Level::Info].into_iter();
    let mut arguments = 0..1;
    log::log!(levels.next().unwrap(), "{:?}", arguments.next());
    assert_eq!((levels.len(), arguments.len()), (0, 1));
}
