//! Schedules the tasks of one phase (parts III and IV).

use std::thread;

use crossbeam_channel::Receiver;

use crate::protocol::{DoTaskArgs, WorkerClient};

/// Runs all tasks. The channel `workers` delivers the clients of the workers. Each
/// worker gets one task at a time. Returns when the last task is done.
///
/// If a call fails, the worker counts as lost: it gets no more tasks, and another
/// worker gets its task. Maybe the lost worker has done the task and only the reply
/// was lost. This is harmless, because a task gives the same result when it runs
/// again.
pub(crate) fn schedule(tasks: Vec<DoTaskArgs>, workers: &Receiver<WorkerClient>) {
    let mut left = tasks.len();
    let mut waiting = tasks;
    waiting.reverse();
    let mut idle: Vec<WorkerClient> = Vec::new();
    let (ended, endings) = crossbeam_channel::unbounded();
    while left > 0 {
        while let Some((task, worker)) = pop_both(&mut waiting, &mut idle) {
            let ended = ended.clone();
            thread::spawn(move || {
                let done = worker.do_task(&task).is_some();
                // If `send` fails, `schedule` has already returned, so nobody needs the result.
                let _ = ended.send((task, worker, done));
            });
        }
        crossbeam_channel::select! {
            recv(workers) -> worker => idle.push(worker.expect("the master registers workers")),
            recv(endings) -> ending => {
                let (task, worker, done) = ending.expect("this function holds a sender");
                if done {
                    left -= 1;
                    idle.push(worker);
                } else {
                    waiting.push(task);
                }
            }
        }
    }
}

/// Removes one task and one worker from the lists. If a list is empty, removes
/// nothing and returns `None`.
fn pop_both<T, W>(tasks: &mut Vec<T>, workers: &mut Vec<W>) -> Option<(T, W)> {
    if tasks.is_empty() || workers.is_empty() {
        return None;
    }
    tasks.pop().zip(workers.pop())
}
