//! The `mrsequential` binary, which runs a whole job in one thread.

use std::path::Path;
use std::process::ExitCode;

use clap::Parser;
use mrapps::ProcessEnv;

use super::program::{MAX_REDUCES, find_app, finish, run_here, start};
use crate::error::TaskError;

/// Runs a whole MapReduce job in one process and thread, and writes mr-out-0 to
/// the current folder.
///
/// With --reduces it runs the same map and reduce tasks as workers would, one after
/// the other, and writes the same files. Use this for debugging: you can set
/// breakpoints in the partition function and in the combiner.
#[derive(Debug, Parser)]
#[command(name = "mrsequential")]
struct SequentialOptions {
    /// Run the same tasks as workers would, with N reduce tasks
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..=MAX_REDUCES))]
    reduces: Option<u32>,
    /// Print the counters at the end, one line name=value for each
    #[arg(long, requires = "reduces")]
    counters: bool,
    /// Name of the application, such as wc. A path as in the course, such as
    /// ../mrapps/wc.so, also works
    app: String,
    /// The input files
    #[arg(required = true)]
    inputs: Vec<String>,
}

/// The entry point of `mrsequential`.
pub fn sequential() -> ExitCode {
    let options: SequentialOptions = start();
    let run = || {
        let app = find_app(&options.app)?;
        if let Some(reduces) = options.reduces {
            return run_here(app, &options.inputs, reduces, options.counters);
        }
        let here = Path::new(".");
        crate::sequential::sequential(app, &ProcessEnv::new(here), here, &options.inputs)
            .map_err(|error: TaskError| error.to_string())
    };
    finish("mrsequential", run())
}
