//! `lab` shows a student the next step, explains failures, and grades the code of students.
//!
//! ```console
//! $ scripts/lab grade ../alice raft
//! ```
//!
//! `docs/grading.md` is the guide for instructors.
//!
//! | file | contents |
//! |---|---|
//! | `options` | the command line |
//! | `cluster` | builds and starts the store of a lab |
//! | `progress` | the state of each part, and the next step |
//! | `past_runs` | the results that `cargo test` and dstest have kept |
//! | `grade` | grades submissions, one after the other |
//! | `submission` | finds the submissions, and reads the files of a student |
//! | `bench` | the workspace with the pristine tests, in which submissions are built |
//! | `points` | the points of each test |
//! | `report` | the results as text, JSON, JUnit XML and a page |

#[cfg(feature = "dstest")]
mod bench;
mod cluster;
#[cfg(feature = "dstest")]
mod grade;
pub(crate) mod options;
pub(crate) mod past_runs;
#[cfg(feature = "dstest")]
mod points;
mod progress;
#[cfg(feature = "dstest")]
mod report;
#[cfg(feature = "dstest")]
mod submission;

use std::process::ExitCode;

use options::{Cli, Subcommands};

/// The exit status after an error.
const FAILED: u8 = 2;

/// Runs the program. Its exit status is 0 if it has done its task, and 2 if an error
/// prevented that.
pub fn main() -> ExitCode {
    let cli: Cli = arguments::parse(std::env::args_os(), FAILED.into());
    let done = match cli.command {
        Subcommands::Cluster(options) => cluster::run(options),
        Subcommands::Status => progress::status(),
        Subcommands::Next => progress::next(),
        #[cfg(feature = "dstest")]
        Subcommands::Explain(options) => crate::explain::run(&options),
        #[cfg(not(feature = "dstest"))]
        Subcommands::Explain(_) => explain_with_dstest(),
        #[cfg(feature = "dstest")]
        Subcommands::Grade(options) => grade::run(&options),
        #[cfg(not(feature = "dstest"))]
        Subcommands::Grade(_) => Err(crate::root::FOR_STUDENTS.to_owned()),
    };
    done.map_or_else(
        |error| {
            printing::error_line!("error: {error}");
            ExitCode::from(FAILED)
        },
        |()| ExitCode::SUCCESS,
    )
}

/// Lets dstest do the work. A student's `lab` has none of dstest's code, so that `lab status` is
/// built quickly.
#[cfg(not(feature = "dstest"))]
fn explain_with_dstest() -> Result<(), String> {
    let mut command = crate::cargo::command("run");
    command.arg("--manifest-path").arg(crate::root::find()?.folder.join("Cargo.toml"));
    command.args("--quiet -p scripts --no-default-features --features dstest".split(' '));
    command.args(["--bin", "dstest", "--"]).args(std::env::args_os().skip(1));
    // Leave no parent behind, which Ctrl-C would end before the story is printed.
    #[cfg(unix)]
    let status: std::io::Result<std::process::ExitStatus> =
        Err(std::os::unix::process::CommandExt::exec(&mut command));
    #[cfg(not(unix))]
    let status = command.status();
    let status = status.map_err(|error| format!("cannot start Cargo: {error}"))?;
    std::process::exit(status.code().unwrap_or(FAILED.into()))
}
