//! Starts the programs as a user does. `.ci/store` has the slow checks.

mod commands;
#[cfg(all(target_os = "linux", target_env = "gnu"))]
mod disks;
mod releases;
mod support;
