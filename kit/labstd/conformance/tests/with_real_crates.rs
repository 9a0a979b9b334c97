//! Runs the conformance tests against the real crates, to validate their expectations.

extern crate real_crossbeam_channel as crossbeam_channel;
extern crate real_lazy_static as lazy_static;
extern crate real_parking_lot as parking_lot;
extern crate real_rand as rand;
extern crate real_rand08 as rand08;

mod cases;
#[path = "cases/panics.rs"]
mod panics;

fn run_case(case: fn()) {
    case();
}
