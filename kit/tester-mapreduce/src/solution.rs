//! The interface to the MapReduce library under test. It has no type parameters, so editing that
//! library does not recompile this crate.

use std::any::Any;
use std::path::Path;
use std::sync::Arc;

use labrpc::{ClientEnd, Service};
use mrapps::App;

use crate::env::SimulatedEnv;

/// The entry points of a MapReduce library.
#[derive(Clone, Copy)]
pub struct Solution {
    /// Creates the coordinator for these inputs and this number of reduce tasks.
    pub make: fn(Vec<String>, usize) -> Arc<dyn Coordinator>,
    /// Runs a worker in a folder.
    pub work: fn(ClientEnd, &dyn App, &SimulatedEnv, &Path),
}

/// Notifies the coordinator that a worker's connection has closed.
pub type OnClose = Box<dyn FnOnce() + Send>;

/// The coordinator under test.
pub trait Coordinator: Any + Send + Sync {
    /// Returns whether the job is done.
    fn done(&self) -> bool;

    /// Accepts the connection of a worker.
    fn connect(&self) -> (Service, OnClose);

    /// Returns the state as text, for reports.
    fn describe(&self) -> Option<String>;
}
