//! The bodies of the torture tests.

pub mod leaders;
pub mod logs;
pub mod restores;
pub mod small;
pub mod stops;
pub mod sweeps;
pub mod walk;
