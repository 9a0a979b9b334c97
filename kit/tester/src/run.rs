//! One test, from its options to its outcome, and the tools of its body.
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
//! | `context` | the handle that a test's body gets |
//! | `lab_test` | the macros that define the tests of a lab |
//! | `stopwatch` | measures the time and the CPU time of a part of a test |
//! | `waiting` | polls until a condition holds |
//! | `random` | the course's random strings |
//! | `child_test` | runs a test in a child process and checks its output |
//! | `allocator` | counts the bytes in use, for tests that measure memory |
//! | `parts` | checks that a filter such as `2A` selects exactly its part |
//! | `spare` | threads for small jobs beside the runs |
//! | `shared` | the two locks that work outside the simulation |

pub(crate) mod allocator;
pub(crate) mod amounts;
pub(crate) mod attempt;
pub(crate) mod check;
pub(crate) mod child_test;
pub(crate) mod context;
pub(crate) mod driver;
pub(crate) mod early_exit;
pub(crate) mod edits;
pub(crate) mod filter_hint;
pub(crate) mod findings;
pub(crate) mod lab_test;
pub(crate) mod name;
pub(crate) mod options;
pub(crate) mod outcome;
pub(crate) mod parts;
pub(crate) mod post_run;
pub(crate) mod progress;
pub(crate) mod random;
pub(crate) mod shared;
pub(crate) mod spare;
pub(crate) mod stopwatch;
pub(crate) mod waiting;
pub(crate) mod watchdog;
