//! The bodies of most torture tests.

pub mod disorder;
pub mod leaders;
pub mod replicas;
pub mod restores;
pub mod sweeps;
pub mod walk;
