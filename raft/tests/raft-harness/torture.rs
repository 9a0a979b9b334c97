//! The bodies of the tests in `tests/raft/torture.rs`.

pub mod scenes;
pub mod sizes;
mod stage;
pub mod sweeps;
pub mod walk;
pub mod witness;
