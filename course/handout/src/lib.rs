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
//! The file `.handout.json` records the files as they were handed out. `--update` replaces
//! a file only if nobody has changed it.
//!
//! This package is separate from the other tools, because it is the first binary that an
//! instructor or a student builds. The other tools use its modules.
//!
//! | file | contents |
//! |---|---|
//! | `options` | the command line |
//! | `course` | reads `course.toml`, the table of all labs and years |
//! | `edition` | one year: its labs, and the names of packages and tests |
//! | `lab_selection`, `item` | the labs of a handout, and one of its files |
//! | `year_names` | translates the names in a text to those of a year |
//! | `page_markers` | the markers in the Markdown files |
//! | `walkthroughs` | `--no-walkthroughs` |
//! | `book_outputs` | the tests and their counts in the handbook's outputs |
//! | `listings` | the parts in the README and the workflow, the chapters in the book |
//! | `sources` | finds the tests in source files |
//! | `other_year_tests` | marks the tests that run only on request |
//! | `contents` | which file of the kit goes where |
//! | `strip` | the code of the kit that a workspace does not get |
//! | `checkout` | line endings and permissions |
//! | `links` | the links in the Markdown files |
//! | `manifest`, `manifest_gen`, `lints` | read and make the `Cargo.toml` files |
//! | `settings` | the build profile, Cargo aliases, lab dependencies and the editor's settings |
//! | `facades` | labstd and the facades of other crates |
//! | `cluster_stores` | the binaries behind `lab cluster` |
//! | `record` | `.handout.json` |
//! | `update` | `--update`, and `lab update` |
//! | `root_manifest` | a student's edits of the top `Cargo.toml` |
//! | `own_packages` | the packages that a student has added to a workspace |
//! | `harness_compat` | a harness function whose signature differs between releases |
//! | `originals` | unmodified copies of the README and the manifests |
//! | `class`, `hidden_tests` | an instructor's crates and hidden tests, and who gets them |
//! | `sync` | brings a folder up to date, for `lab grade` and `handbook` |
//! | `git` | calls Git |

mod book_outputs;
pub mod checkout;
pub mod class;
mod cluster_stores;
pub mod contents;
pub mod course;
#[doc(hidden)]
pub mod debug_lines;
pub mod edition;
pub mod facades;
pub mod git;
mod harness_compat;
mod hidden_tests;
mod item;
mod lab_selection;
pub mod links;
mod lints;
mod listings;
pub mod manifest;
mod manifest_gen;
mod options;
pub mod originals;
mod other_year_tests;
mod own_packages;
mod page_markers;
pub mod record;
mod root_manifest;
mod settings;
pub mod sources;
mod strip;
pub mod sync;
#[doc(hidden)]
pub mod update;
mod walkthroughs;
mod year_names;

use std::fs;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode, Stdio};

use contents::Handout;
use edition::Edition;
use options::Options;
use record::Record;

const ERROR_STATUS: u8 = 2;

/// Returns the kit's root: `HANDOUT_KIT` if set, or else the checkout that built these tools or
/// contains the current directory.
///
/// # Errors
///
/// If there is no kit, for example because the tools were installed from a package.
pub fn kit() -> Result<PathBuf, String> {
    let built = Path::new(env!("CARGO_MANIFEST_DIR")).ancestors().nth(2);
    let here = std::env::current_dir().unwrap_or_default();
    let path = std::env::var_os("HANDOUT_KIT").map(PathBuf::from);
    let candidates = match &path {
        Some(path) => vec![path.as_path()],
        None => built.into_iter().chain(here.ancestors()).collect(),
    };
    let kit = candidates.into_iter().find(|folder| folder.join("course/starter").is_dir());
    let kit = kit.ok_or("the skeletons are missing: set HANDOUT_KIT to a clone of the kit")?;
    dunce::canonicalize(kit).map_err(|error| failed("read", kit, &error))
}

/// Formats the error message for a failed file operation.
pub fn failed(action: &str, path: &Path, error: &std::io::Error) -> String {
    format!("cannot {action} {}: {error}", printing::escaped_name(path))
}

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
        return printing::to_stdout(update::from_kit::run(&kit, path, options)?);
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

/// Creates the folder, which must be outside of the kit, and new or empty.
fn create_folder(kit: &Path, folder: &Path) -> Result<PathBuf, String> {
    // The Finder of macOS leaves this file in a folder that it has shown.
    let is_of_finder = |entry: fs::DirEntry| entry.file_name() == ".DS_Store";
    match fs::read_dir(folder).map(|mut entries| entries.all(|it| it.is_ok_and(is_of_finder))) {
        Ok(true) => {}
        Ok(false) => {
            let name = printing::escaped_name(folder).into_owned();
            let other = if Record::exists_in(folder) { ", or use --update" } else { "" };
            return Err(format!("{name} is not empty: choose a new folder{other}"));
        }
        Err(error) if error.kind() == ErrorKind::NotFound => {
            fs::create_dir(folder).map_err(|error| failed("create", folder, &error))?;
        }
        Err(error) => return Err(failed("read", folder, &error)),
    }
    let full = dunce::canonicalize(folder).map_err(|error| failed("read", folder, &error))?;
    if full.starts_with(kit) {
        // The folder is empty. An error is harmless: it only leaves an empty folder.
        let _ = fs::remove_dir(&full);
        return Err(format!(
            "{} is inside this repository: choose a folder outside of it",
            printing::escaped_name(folder)
        ));
    }
    Ok(full)
}

/// Writes all files, and commits them to a new Git repository. Returns a note for the user.
fn write_workspace(
    handout: &Handout,
    kit: &Path,
    folder: &Path,
    has_walkthroughs: bool,
) -> Result<String, String> {
    let (mut items, note) = handout.student_items(kit)?;
    if !has_walkthroughs {
        walkthroughs::remove(&mut items)?;
    }
    settings::remove_service_test_deps(kit, &mut items)?;
    items.iter().try_for_each(|item| item.write(folder))?;
    settings::editor_settings(kit)?.write(folder)?;
    prune_lockfile(folder);
    let mut record = Record::new(handout, &items, folder)?;
    record.has_walkthroughs = has_walkthroughs;
    record.write(folder)?;
    git::create(folder, record::FIRST_COMMIT_MESSAGE).map(|()| note)
}

/// Removes the packages of the kit that are not in the workspace from `Cargo.lock`, so
/// that the first build does not change this file. Versions stay as they are.
fn prune_lockfile(folder: &Path) {
    let mut cargo = Command::new("cargo");
    cargo.args(["update", "--workspace", "--offline", "--quiet"]).current_dir(folder);
    // Ignore an error: the first build would then remove these packages.
    let _ = cargo.stdin(Stdio::null()).stderr(Stdio::null()).status();
}
