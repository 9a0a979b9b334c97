//! The test framework of all labs.
//!
//! A test is a plain `#[test]` function that passes a title and a body to
//! [`test()`]:
//!
//! ```
//! # #[allow(non_snake_case)]
//! fn two_and_two_2A() {
//!     tester::test("Test (2A): sums", |ctx| {
//!         let helper = ctx.spawn("adder", || 2 + 2);
//!         assert_eq!(helper.join(), 4);
//!     });
//! }
//! # two_and_two_2A();
//! ```
//!
//! For the tests of a lab, [`lab_test!`] defines such functions.
//!
//! The body runs once, inside its own [`labrt`] run, on the clock that
//! `LAB_CLOCK` selects. While the body runs, the tester collects failures from
//! all threads, and counts RPCs and operations. It prints the same output lines
//! as the course's tests. After the body has returned, the tester checks the
//! limit of 120 seconds. If the test failed, the tester prints the seed and the
//! command that repeats the run.
//!
//! # The life of a test
//!
//! 1. [`test()`] reads [`RunOptions`]. Real-time tests run one at a time,
//!    behind a lock; virtual-time tests run in parallel, each in its own
//!    simulation.
//! 2. The body gets a [`Context`], which holds failures, counters, helper
//!    threads and actions for the end of the run.
//! 3. The body builds a [`Cluster`] of its lab's servers, which the tester sees
//!    as [`Node`]s. The body starts, crashes, disconnects and connects these
//!    servers.
//! 4. When the body returns, the cluster's [`Drop`] kills every server and
//!    closes the network. Then every object of the servers must be freed. If an
//!    object is not freed, a message names the server. It is a warning in a test
//!    of the course, and a failure in all other tests.
//! 5. The checks added by [`Context::post_run_check`] run outside the
//!    simulation, and can still fail the run.
//! 6. The tester prints the outcome, or adds it to the summary of a batch
//!    (`LAB_RUNS`). If `LAB_REPORT` is set, the tester also appends a line of
//!    JSON for tools. With `LAB_CHECK=1` the tester repeats each run, and both
//!    runs must have the same trace.
//! 7. If a run failed and `LAB_BUNDLE` is set, the tester repeats the run,
//!    records its events and writes a bundle, see `docs/bundle.md`.
//!
//! # From a panic to the bundle
//!
//! 1. labrt's panic hook records a [`labrt::Failure`]: message, location,
//!    thread and time. The failure ends the run, and [`labrt::run()`] returns
//!    the failure in a [`labrt::Run`], together with the times and the hash of
//!    the trace.
//! 2. `attempt` builds an `Outcome` from this `Run`. It adds the test, the
//!    options with the seed, the counts of the clusters, the states of the
//!    servers and the log. The outcome holds each fact exactly once. Step 3
//!    gets only the outcome.
//! 3. `driver` gives the outcome to `failure_report` (text), `report` (JSON
//!    line) and `recording`, which repeats the run and writes the files of the
//!    `bundle`.
//!
//! If a thread is stuck or its stack overflows, the run may be unable to end.
//! Then [`labrt::Observer::on_stuck`] starts step 2, and step 3 follows as
//! usual.
//!
//! # Source files
//!
//! | file | contents |
//! |---|---|
//! | `options` | the options of a test run, from the environment |
//! | `edits`, `amounts` | how `lab explain` changes a run, and the numbers that it may lower |
//! | `driver` | runs a `#[test]`, once or for many seeds |
//! | `early_exit` | fails a process that ends in the middle of a test |
//! | `attempt` | one run, from the empty context to its outcome |
//! | `outcome` | the result of a run |
//! | `post_run` | checks that run after the simulation |
//! | `check` | compares two runs of one seed |
//! | `watchdog` | fails a test that hangs in real time |
//! | `progress` | shows the progress of a test that runs for long |
//! | `filter_hint` | the filter that was meant if a filter selects no test |
//! | `name` | the name of a test, and the command that repeats it |
//! | `output` | the course's output lines |
//! | `between_lines` | prints between two lines of libtest, and not into one |
//! | `failure_report` | the text that a failed test prints |
//! | `slips` | what the code under test does outside the simulation |
//! | `report` | the JSON lines and the summary for tools |
//! | `bundle` | the folder that explains a failed run |
//! | `recording` | repeats a failed run for its bundle |
//! | `logging` | debug lines |
//! | `context` | the handle that a test's body gets |
//! | `lab_test` | the macros that define the tests of a lab |
//! | `node` | the trait of a server under test |
//! | `factory` | the factory that makes servers under test |
//! | `cluster` | the servers of a test, and their faults |
//! | `test_network` | the network that several clusters can share |
//! | `wiring` | which servers can reach each other |
//! | `status` | which servers are alive and connected |
//! | `fault_log` | the faults that the tester injected |
//! | [`faults`] | the faults of the torture tests, and the walk that injects them |
//! | [`processes`] | servers as processes |
//! | `coverage` | which faults and situations have happened |
//! | `events` | the injected faults as events of the trace |
//! | `clerk` | the client ends that connect a clerk to the servers |
//! | `links` | client ends that a server makes from the names of other servers |
//! | [`clients`] | the clients of a test, and the history of their calls |
//! | [`kv`] | shared tests and checks of the key/value labs of 2018 to 2024 |
//! | [`versioned`] | the same for the labs of 2025 and 2026, whose keys have versions |
//! | [`sharded`] | groups of servers that hand shards over, for the sharded labs |
//! | `stopwatch` | measures the time and the CPU time of a part of a test |
//! | `waiting` | polls until a condition holds |
//! | `random` | the course's random strings |
//! | `child_test` | runs a test in a child process and checks its output |
//! | `allocator` | counts the bytes in use, for tests that measure memory |
//! | `parts` | checks that a filter such as `2A` selects exactly its part |
//! | `shared` | the two locks that work outside the simulation |
//!
//! # What is left out
//!
//! The tester does not depend on any lab. Raft's appliers and agreement checks
//! are in Raft's tests. If a lab needs more than [`Node`] offers, its tests
//! have their own harness around a [`Cluster`].

mod allocator;
mod amounts;
mod attempt;
mod between_lines;
mod bundle;
mod check;
mod child_test;
mod clerk;
pub mod clients;
mod cluster;
mod context;
mod coverage;
mod deprecated;
mod description;
mod driver;
mod early_exit;
mod edits;
mod events;
mod factory;
mod failure_report;
mod fault_log;
pub mod faults;
mod filter_hint;
pub mod kv;
mod lab_test;
mod links;
mod logging;
mod name;
mod node;
mod options;
mod outcome;
mod output;
mod parts;
mod past_runs;
mod platform;
mod post_run;
pub mod processes;
mod progress;
mod random;
mod recording;
mod report;
pub mod sharded;
mod shared;
mod slips;
mod states;
mod status;
mod stopwatch;
mod test_network;
pub mod versioned;
mod waiting;
mod watchdog;
mod wiring;

pub use allocator::CountingAllocator;
pub use amounts::Amount;
pub use child_test::{ChildOutput, ChildTest};
pub use clerk::ClerkEnds;
pub use cluster::{Cluster, ONE_SERVER_RULE};
pub use context::{Context, Helper};
pub use deprecated::*;
pub use driver::{test, test_alone, test_in_real_time, test_in_virtual_time};
pub use factory::Factory;
pub use faults::{CrashPoint, LateRequests, Machine, SaveAlarm};
#[doc(hidden)]
pub use lab_test::run_body;
pub use links::Links;
pub use logging::lab_logs;
pub use node::{Node, Setup, Watch, watch};
pub use options::RunOptions;
pub use output::Columns;
pub use parts::assert_parts;
pub use post_run::CheckResult;
pub use random::{rand_value, randstring};
pub use status::Status;
pub use stopwatch::{Stopwatch, Taken};
pub use test_network::TestNetwork;
pub use waiting::{wait_for, wait_for_ok};
pub use wiring::Net;
