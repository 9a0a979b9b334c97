//! labrt's own tests, one file per topic.
//!
//! The tests of a primitive run in real mode and under both virtual engines
//! ([`modes`]). Real mode uses crossbeam-channel and parking_lot, which define
//! how the simulator must behave.

extern crate real_crossbeam_channel as crossbeam_channel;
extern crate real_parking_lot as parking_lot;

mod channels;
mod child_process;
mod deadlocks;
mod determinism;
mod examples;
mod fairness;
mod forwarding;
#[path = "src/lock_helpers.rs"]
mod lock_helpers;
mod locks;
mod memory;
mod misuse;
mod modes;
mod oneshots;
mod panics;
mod processes;
mod random_programs;
mod randomness;
mod reports;
mod selects;
mod stalls;
mod storage;
mod stuck;
mod teardown;
mod thread_locals;
mod threads;
mod time;
mod work;
