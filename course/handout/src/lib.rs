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
//! instructor or a student builds. `lab` and the staff's tools use its modules.
//!
//! The data flows through the folders in this order, and each imports only earlier ones:
//!
//! | folder | contents |
//! |---|---|
//! | `files` | reads and writes files, and runs Git |
//! | `lab_selection` | the year, the labs and the solutions of one workspace |
//! | `text` | adapts the kit's sources and pages to a year |
//! | `cargo` | generates the manifests and settings |
//! | `workspace` | decides which files a workspace gets, and records them in `.handout.json` |
//! | `update` | brings an existing workspace up to date, and keeps the student's work |
//!
//! `options` parses the command line.
//!
//! # Write for all years
//!
//! MIT has renumbered its labs several times. Write all names as this repository has them. In a
//! workspace, the files of a lab get the names that its tests and parts had in that year.
//!
//! A Markdown file changes only where a *marker* says so. A marker is an HTML comment with one of
//! these texts:
//!
//! | marker | effect in a workspace |
//! |---|---|
//! | `names of raft kvraft` | from here on, the text has the year's names for these labs |
//! | `as written`, up to `end` | no name changes |
//! | `only 2021-2023 raft`, up to `end` | the text stays only if all conditions hold |
//!
//! `names of` translates the labs' tests, parts and words, and the address of MIT's handouts. If
//! the year has replaced a lab, the text gets the name of its successor, such as `kvraft1`.
//!
//! | condition of `only` | holds if |
//! |---|---|
//! | `2024`, `-2020`, `2025-`, `2013,2015` | the workspace is for one of these years |
//! | `raft` | the workspace has this lab |
//! | `kvraft:speed_3A` | the workspace has this test or part |
//! | `repository` | never, so only this repository has the text |
//!
//! In a row of a table, a marker covers the row and needs no `end`. In the first line of a page,
//! `only` without `end` covers the page. `only` also works in a lab's crate documentation,
//! `src/lib.rs`. The handbook's outputs of `cargo test` need no marker: they get the tests, the
//! counts and the `Passed` lines of the workspace.
//!
//! # Add a year
//!
//! `course/course.toml` has the labs, parts, tests and points, and says what each lab can do. The
//! tools take their lists of labs from it, but some checks in `.ci` name selected labs.
//!
//! 1. Add the year's entry to `course.toml`. Often `handouts` and `like` are enough.
//! 2. Run `cargo test -p handout`. The test `the_book_has_the_parts_of_each_year` prints the new
//!    table for `book/src/years.md`, and then the two other lines there that name the last year.
//! 3. Use `git grep` to find the other texts that name the previous year. Examples are the README's
//!    first command, and the link to a ZIP file in the handbook's introduction.
//! 4. Run `.ci/full years`.

mod cargo;
mod files;
mod lab_selection;
mod options;
mod text;
pub mod update;
mod workspace;

use std::fs;
use std::process::ExitCode;

use catalog::course;
use catalog::edition::Edition;

pub use cargo::facades;
pub use files::{checkout, git, kit, links, manifest, originals, sync};
pub use workspace::{class, contents, record};

use contents::Handout;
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
