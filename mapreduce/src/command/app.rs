//! The `mrapp` binary, which runs an application's Map or Reduce under Hadoop Streaming.

use std::env::VarError;
use std::io;
use std::path::Path;
use std::process::ExitCode;

use clap::{Parser, Subcommand};
use mrapps::ProcessEnv;

use super::program::{find_app, finish, start};
use crate::streaming::{self, StreamError};

/// The environment variables in which Hadoop and Spark pass the name of Map's input.
/// Hadoop 1 used the second name.
const INPUT_NAMES: [&str; 2] = ["mapreduce_map_input_file", "map_input_file"];

/// Runs Map or Reduce of an application for an engine that uses the Hadoop
/// Streaming protocol. Reads lines from the standard input, and writes lines KEY
/// tab VALUE to the standard output.
#[derive(Debug, Parser)]
#[command(name = "mrapp")]
struct AppOptions {
    #[command(subcommand)]
    half: Half,
}

#[derive(Debug, Subcommand)]
enum Half {
    /// Call Map for the standard input. The environment variable
    /// mapreduce_map_input_file sets the name of the input
    Map {
        /// Name of the application, such as wc. A path as in the course, such as
        /// ../mrapps/wc.so, also works
        app: String,
    },
    /// Read lines KEY tab VALUE, sorted by key, from the standard input, and call
    /// Reduce for each key
    Reduce {
        /// Name of the application, such as wc. A path as in the course, such as
        /// ../mrapps/wc.so, also works
        app: String,
    },
}

/// The entry point of `mrapp`.
pub fn app() -> ExitCode {
    let options: AppOptions = start();
    finish("mrapp", run(&options.half))
}

fn run(half: &Half) -> Result<(), String> {
    let env = ProcessEnv::new(Path::new("."));
    let (input, out) = (io::stdin().lock(), io::stdout().lock());
    let result = match half {
        Half::Map { app } => {
            let file = input_name()?;
            streaming::map(find_app(app)?, &env, file.as_deref().unwrap_or("-"), input, out)
        }
        Half::Reduce { app } => streaming::reduce(find_app(app)?, &env, input, out),
    };
    match result {
        // A reader that closes the pipe needs no more data. This is not an error.
        Err(StreamError::Write(error)) if error.kind() == io::ErrorKind::BrokenPipe => Ok(()),
        result => result.map_err(|error| error.to_string()),
    }
}

/// Returns the name of the input, if the engine passes it.
fn input_name() -> Result<Option<String>, String> {
    let Some(variable) = INPUT_NAMES.iter().find(|name| std::env::var_os(name).is_some()) else {
        return Ok(None);
    };
    match std::env::var(variable) {
        Err(VarError::NotUnicode(name)) => {
            let name = printing::escaped_name(&name);
            Err(format!("{variable}: the name {name} is not UTF-8: rename the file"))
        }
        name => Ok(name.ok()),
    }
}
