//! Runs a map task or a reduce task, and merges all results.

use std::fmt;
use std::fs::File;
use std::io::{self, BufRead, BufReader, BufWriter, Write};
use std::path::Path;

use crate::protocol::{KeyValue, MapFunction, ReduceFunction};

/// Returns the name of the file of map task `map` for reduce task `reduce`.
fn reduce_name(job: &str, map: usize, reduce: usize) -> String {
    format!("mrtmp.{job}-{map}-{reduce}")
}

/// Returns the name of the file with the results of a reduce task.
fn result_name(job: &str, reduce: usize) -> String {
    format!("mrtmp.{job}-res-{reduce}")
}

/// Runs map task `task`: writes a file for each reduce task. In Go: `doMap`.
pub(crate) fn do_map(
    folder: &Path,
    job: &str,
    task: usize,
    file: &str,
    n_reduce: usize,
    map: MapFunction,
) {
    // `mrapps::ihash(&pair.key)` helps to choose the reduce task of a pair. All pairs with the
    // same key must go to the same reduce task. `file` is in `folder`. Use `reduce_name` and
    // `write_pairs`, also for a reduce task without pairs.
    todo!("1A: call `map` with the contents of the file, and write its pairs to the files")
}

/// Runs reduce task `task`: calls Reduce for each key, in ascending order, with the
/// key's values in the order of the map tasks. In Go: `doReduce`.
pub(crate) fn do_reduce(
    folder: &Path,
    job: &str,
    task: usize,
    n_map: usize,
    reduce: ReduceFunction,
) {
    // Use `read_pairs`, `result_name` and `write_pairs`, because `merge` reads the results.
    todo!("1A: read the pairs of all map tasks, call `reduce` for each key, write the results")
}

/// Merges all results into the job's output.
pub(crate) fn merge(folder: &Path, job: &str, n_reduce: usize) {
    let mut results: Vec<KeyValue> = Vec::new();
    for reduce in 0..n_reduce {
        results.extend(read_pairs(folder, &result_name(job, reduce)));
    }
    results.sort_unstable();
    write_lines(folder, &format!("mrtmp.{job}"), &results, |out, KeyValue { key, value }| {
        writeln!(out, "{key}: {value}")
    });
}

fn write_pairs(folder: &Path, name: &str, pairs: &[KeyValue]) {
    write_lines(folder, name, pairs, |out, pair| {
        serde_json::to_writer(&mut *out, pair)?;
        writeln!(out)
    });
}

fn read_pairs(folder: &Path, name: &str) -> Vec<KeyValue> {
    let lines = BufReader::new(File::open(folder.join(name)).or_die(name)).lines();
    lines.map(|line| serde_json::from_str(&line.or_die(name)).or_die(name)).collect()
}

/// Writes a file, item by item.
fn write_lines<T>(
    folder: &Path,
    name: &str,
    items: impl IntoIterator<Item = T>,
    write: impl Fn(&mut BufWriter<File>, T) -> io::Result<()>,
) {
    let mut out = BufWriter::new(File::create(folder.join(name)).or_die(name));
    for item in items {
        write(&mut out, item).or_die(name);
    }
    out.flush().or_die(name);
}

/// Ends the thread after an error. (In Go, `log.Fatal` ends the process.)
pub(crate) trait OrDie<T> {
    /// Returns the value. If there is an error, panics with a message that names
    /// the file.
    fn or_die(self, file: &str) -> T;
}

impl<T, E: fmt::Display> OrDie<T> for Result<T, E> {
    #[track_caller]
    fn or_die(self, file: &str) -> T {
        match self {
            Ok(value) => value,
            Err(error) => panic!("{file}: {error}"),
        }
    }
}
