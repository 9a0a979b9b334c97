//! `handout` writes a workspace in which students solve the labs.
//!
//! ```console
//! $ scripts/handout ../labs --year 2024
//! ```
//!
//! The workspace has the skeletons of `course/starter/` instead of the solutions. It also has
//! the tests, the simulator and the tools of this repository, which is called the
//! *kit*. The finished workspace does not need the kit.
//!
//! This package is separate from the other tools, because it is the first binary that an
//! instructor or a student builds. The other tools use its modules.
//!
//! The data flows through the folders in this order, and each imports only earlier ones:
//!
//! | folder | contents |
//! |---|---|
//! | `files` | reads and writes files, and runs Git |
//! | `catalog` | the labs, parts and tests of each year |
//! | `text` | adapts the kit's sources and pages to a year |
//! | `cargo` | generates the manifests and settings |
//! | `workspace` | decides which files a workspace gets, and records them in `.handout.json` |
//! | `update` | brings an existing workspace up to date, and keeps the student's work |
//!
//! `options` parses the command line.

mod cargo;
mod catalog;
mod files;
mod options;
mod text;
#[doc(hidden)]
pub mod update;
mod workspace;

use std::fs;
use std::process::ExitCode;

#[doc(hidden)]
pub use cargo::debug_lines;
pub use cargo::facades;
pub use catalog::{course, edition, sources};
pub use files::{checkout, failed, git, kit, links, manifest, originals, sync};
pub use workspace::{class, contents, record};

use contents::Handout;
use edition::Edition;
use options::Options;
use text::listings;
use workspace::create::{create_folder, write_workspace};

const ERROR_STATUS: u8 = 2;

/// Runs the tool. The exit status is 0 if the workspace is complete, and 2 after an error.
pub fn main() -> ExitCode {
    let options = Options::parse(ERROR_STATUS.into());
    run(&options).map_or_else(
        |error| {
            printing::error_line!("error: {error}");
            ExitCode::from(ERROR_STATUS)
        },
        |()| ExitCode::SUCCESS,
    )
}

fn run(options: &Options) -> Result<(), String> {
    let chosen = options.year.map(Edition::of).transpose()?;
    let Some(path) = &options.folder else {
        return printing::to_stdout(listings::test_list(chosen));
    };
    if let Some(request) = &options.from_class {
        return printing::to_stdout(update::from_class::run(path, request)?);
    }
    let kit = kit()?;
    if options.update {
        let request = update::from_kit::Request {
            labs: &options.lab,
            with_solution: &options.with_solution,
            debug_lines: options.debug_lines,
            walkthroughs: options.walkthroughs,
        };
        return printing::to_stdout(update::from_kit::run(&kit, path, &request)?);
    }
    let edition = chosen.map_or_else(|| Edition::of(course::USUAL_YEAR), Ok)?;
    let solved = edition.choose_solved(&options.with_solution)?;
    let handout = Handout { edition, labs: edition.choose(&options.lab)?, solved };
    let folder = create_folder(&kit, path)?;
    let result = write_workspace(&handout, &kit, &folder, options.walkthroughs.unwrap_or(true));
    if result.is_err() {
        // Ignore a cleanup error, because the original error is more useful.
        let _ = fs::remove_dir_all(&folder);
    }
    let note = result?;
    let shown = printing::shell_quoted(path.as_os_str().as_encoded_bytes()).into_owned();
    let year = edition.year;
    printing::to_stdout(format!(
        "{note}{shown} is ready (year {year}): continue with its README.md\n"
    ))
}
