//! Computes a MapReduce job's expected output sequentially, without the library under test.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;
use std::time::Duration;

use mrapps::{App, Counters, Env, Records, Sink, Values};

/// The values of each key, in the order in which Map emitted them.
#[derive(Default)]
struct ValuesByKey(BTreeMap<String, Vec<String>>);

impl Sink for ValuesByKey {
    fn emit(&mut self, key: &str, value: &str) {
        self.0.entry(key.into()).or_default().push(value.into());
    }
}

/// Calls Map for all inputs. Their names are relative to `folder`.
fn map_inputs(app: &dyn App, folder: &Path, inputs: &[String]) -> ValuesByKey {
    let (env, mut pairs) = (SequentialEnv::default(), ValuesByKey::default());
    for input in inputs {
        let text = fs::read_to_string(folder.join(input)).expect("an input");
        match app.records() {
            Records::Files => app.map(&env, input, &text, &mut pairs),
            Records::Lines => text.lines().for_each(|line| app.map(&env, input, line, &mut pairs)),
        }
    }
    pairs
}

/// Returns the reduce tasks that have at least one key.
pub fn tasks_with_keys(
    app: &dyn App,
    folder: &Path,
    inputs: &[String],
    reduces: usize,
) -> BTreeSet<usize> {
    map_inputs(app, folder, inputs).0.keys().map(|key| app.partition(key, reduces)).collect()
}

/// Returns the lines that a job must write, sorted.
pub fn reference(app: &dyn App, folder: &Path, inputs: &[String]) -> Vec<String> {
    let env = SequentialEnv::default();
    let pairs = map_inputs(app, folder, inputs);
    let line = |(key, values): (&String, &Vec<String>)| {
        let values = values.iter().map(|value| (value.as_str(), 1));
        format!("{key} {}", app.reduce(&env, key, Values::new(values)))
    };
    let mut lines: Vec<String> = pairs.0.iter().map(line).collect();
    lines.sort_unstable();
    lines
}

/// The environment of an application that runs without other workers. Sleeping takes no time.
#[derive(Default)]
struct SequentialEnv {
    counters: Counters,
}

impl Env for SequentialEnv {
    fn worker_id(&self) -> u64 {
        0
    }

    fn is_alive(&self, id: u64) -> bool {
        id == 0
    }

    fn write_file(&self, _name: &str, _data: &[u8]) {}

    fn remove_file(&self, _name: &str) {}

    fn list_dir(&self) -> Vec<String> {
        Vec::new()
    }

    fn now(&self) -> f64 {
        0.0
    }

    fn sleep(&self, _duration: Duration) {}

    fn random_below(&self, n: u64) -> u64 {
        n - 1
    }

    fn exit(&self, status: i32) -> ! {
        panic!("the application exits with status {status}")
    }

    fn next_call(&self) -> u64 {
        0
    }

    fn counters(&self) -> &Counters {
        &self.counters
    }
}
