//! The applications that MapReduce runs, and the trait that they implement.
//!
//! An application of MapReduce (Dean and Ghemawat, OSDI 2004, section 2) consists
//! of two functions. *Map* reads one input and emits pairs of a key and a value.
//! *Reduce* gets a key with all its values and returns one result. Here, both are
//! methods of the trait [`App`]:
//!
//! ```
//! use mrapps::{App, Env, Sink, Values};
//!
//! /// Counts how many lines begin with each character.
//! struct Initials;
//!
//! impl App for Initials {
//!     fn name(&self) -> &str {
//!         "initials"
//!     }
//!
//!     fn map(&self, _env: &dyn Env, _file: &str, contents: &str, sink: &mut dyn Sink) {
//!         for line in contents.lines().filter(|line| !line.is_empty()) {
//!             let initial = line.chars().next().expect("the line is not empty");
//!             sink.emit(initial.encode_utf8(&mut [0; 4]), "1");
//!         }
//!     }
//!
//!     fn reduce(&self, _env: &dyn Env, _key: &str, values: Values<'_>) -> String {
//!         values.count().to_string()
//!     }
//! }
//! ```
//!
//! Map allocates no strings for its pairs: it lends each key and value to the
//! [`Sink`], which groups the pairs by key immediately. Reduce reads the values of
//! its key from the iterator [`Values`]. The iterator's `count` takes only one step
//! per *run* of equal values.
//!
//! # Refinements
//!
//! These methods of [`App`] have a default: [`records`](App::records) (files or
//! lines), [`partition`](App::partition), [`combiner`](App::combiner) and
//! [`allows_backups`](App::allows_backups). [`Env::count`] adds to a counter, which
//! is a sum over the whole job. `docs/mapreduce-refinements.md` describes the
//! purpose of each of them.
//!
//! # Add an application
//!
//! * In this crate: write a file with an `App`, and add a line to the table `APPS`
//!   in `registry.rs`.
//! * In another crate: write a binary whose `main` calls
//!   `mapreduce::worker_main(&Initials)`. See the example in `mapreduce/examples/`.
//!
//! # The course's applications, and ours
//!
//! | name | what it does |
//! |---|---|
//! | `wc` | counts words |
//! | `indexer` | lists the files that each word occurs in |
//! | `mtiming`, `rtiming` | check whether maps, or reduces, run in parallel |
//! | `jobcount` | counts the calls of Map |
//! | `early_exit` | has slow reduces, for the test that workers do not exit early |
//! | `fragile` | crashes or panics on certain lines |
//! | `straggler` | takes ten times as long in workers that the test marks as slow |
//! | `crash`, `nocrash` | `crash` ends its worker or stalls at random; `nocrash` produces the expected output |
//!
//! Some of these applications use their environment: process ids, files in the
//! worker's folder, and the time. They access it through [`Env`], so that the same
//! application runs in a process and in a simulated worker.

// Makes the threads, locks and clocks of `std` run in the simulator.
#[macro_use]
extern crate labstd as std;

mod app;
mod counters;
mod crash;
mod early_exit;
mod env;
mod fragile;
mod hash;
mod indexer;
mod jobcount;
mod parallel;
mod process_env;
mod registry;
mod straggler;
mod timing;
mod values;
mod wc;
mod words;

pub use app::{App, Combiner, Records, Sink};
pub use counters::{Counters, Counts, LONGEST_NAME, MOST_COUNTERS};
pub use env::Env;
pub use hash::ihash;
pub use process_env::ProcessEnv;
pub use registry::{lookup, names};
pub use values::Values;
pub use words::{Words, words};
