//! A minimal word-count job, with a hook that lets a test delay each task attempt.

use std::fs;
use std::ops::RangeInclusive;
use std::path::Path;
use std::sync::Arc;

use mrapps::{App, Env, Sink, Values, ihash};
use tempfile::TempDir;

use crate::{Plan, Program};

#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Phase {
    Map,
    Reduce,
}

/// Runs at the start of each attempt. It gets the worker, and the task's input or key.
pub(crate) type AttemptHook = Box<dyn Fn(&Program, Phase, &str) + Send + Sync>;

struct WordCount(AttemptHook);

impl WordCount {
    fn begin_attempt(&self, env: &dyn Env, phase: Phase, task: &str) {
        // The test also calls the application, for the expected output.
        if let Some(worker) = Program::current() {
            self.0(&worker, phase, task);
        }
        env.checkpoint();
    }
}

impl App for WordCount {
    fn name(&self) -> &str {
        "wc"
    }

    fn map(&self, env: &dyn Env, file: &str, contents: &str, sink: &mut dyn Sink) {
        self.begin_attempt(env, Phase::Map, file);
        for word in contents.split(' ') {
            sink.emit(word, "1");
        }
    }

    fn reduce(&self, env: &dyn Env, key: &str, values: Values<'_>) -> String {
        self.begin_attempt(env, Phase::Reduce, key);
        values.count().to_string()
    }
}

/// Prepares a job with this many tasks per phase. Each reduce task has one key.
pub(crate) fn short_job(tasks: usize, workers: usize, hook: AttemptHook) -> (TempDir, Plan) {
    let folder = labrt::outside(tempfile::tempdir).expect("a folder");
    let inputs = write_inputs(folder.path(), "in", 'a'..='z', tasks);
    (folder, Plan::new(Arc::new(WordCount(hook)), inputs, tasks, workers))
}

/// Prepares a second job in the folder of a short job. It has other inputs and other keys.
pub(crate) fn other_job(folder: &Path, tasks: usize, workers: usize, hook: AttemptHook) -> Plan {
    let inputs = write_inputs(folder, "old", 'A'..='Z', tasks);
    Plan::new(Arc::new(WordCount(hook)), inputs, tasks, workers)
}

/// Writes one input for each map task, with one of `keys` for each reduce task. Returns the names.
fn write_inputs(
    folder: &Path,
    prefix: &str,
    keys: RangeInclusive<char>,
    tasks: usize,
) -> Vec<String> {
    let key = |task| keys.clone().map(String::from).find(|key| ihash(key) as usize % tasks == task);
    let text = Vec::from_iter((0..tasks).filter_map(key)).join(" ");
    let inputs = Vec::from_iter((0..tasks).map(|number| format!("{prefix}-{number}.txt")));
    for input in &inputs {
        fs::write(folder.join(input), &text).expect("there is room");
    }
    inputs
}
