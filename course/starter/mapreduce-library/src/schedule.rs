//! Schedules the tasks of one phase (parts 1C and 1D).

use crossbeam_channel::Receiver;

use crate::protocol::{DoTaskArgs, WorkerClient};

/// Runs all tasks, and returns when the last task is done. The channel `workers` delivers
/// the clients of the workers: first those that have registered already, then each new
/// worker. In Go, the channel is `registerChan`, and the function may be `RunMaster`.
pub(crate) fn schedule(tasks: Vec<DoTaskArgs>, workers: &Receiver<WorkerClient>) {
    // `worker.do_task(&task)` runs a task on a worker, and waits until the task is done. It
    // returns `None` if the worker is lost.
    //
    // A worker does one task at a time. `std::thread::spawn(|| ...)` starts a thread.
    todo!("1C: give all tasks to the workers; 1D: give a task to another worker if one is lost")
}
