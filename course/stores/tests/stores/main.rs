//! End-to-end tests of the `lab cluster` binaries. `.ci/store` has the slow checks.

#[cfg(unix)]
mod chapter;
mod commands;
#[cfg(all(target_os = "linux", target_env = "gnu"))]
mod disks;
mod identity;
mod machines;
mod recover;
mod releases;
mod repairs;
mod support;
