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
//! | `choice`, `item` | the labs of a handout, and one of its files |
//! | `names` | translates these names in a text |
//! | `pages` | the markers in the Markdown files |
//! | `outputs` | the tests and their counts in the handbook's outputs |
//! | `lists` | the parts in the README and the workflow, the chapters in the book |
//! | `sources` | finds the tests in source files |
//! | `other_years` | marks the tests that run only on request |
//! | `contents` | which file of the kit goes where |
//! | `unusable` | the code of the kit that a workspace does not get |
//! | `checkout` | line ends and permissions |
//! | `links` | the links in the Markdown files |
//! | `manifest`, `packages`, `lints` | read and make the `Cargo.toml` files |
//! | `settings` | the profile, the aliases and the other settings of the daily work |
//! | `facades` | labstd and the facades of other crates |
//! | `stores` | the binaries behind `lab cluster` |
//! | `record` | `.handout.json` |
//! | `update`, `readme` | `--update`, and its merge of the README |
//! | `old_names` | a harness function whose signature differs between releases |
//! | `originals` | the README and the labs' manifests as the kit has them |
//! | `class`, `secrets` | an instructor's crates and hidden tests, and who gets them |
//! | `sync` | brings a folder up to date, for `lab grade` and `handbook` |
//! | `git` | calls Git |

pub mod checkout;
mod choice;
pub mod class;
pub mod contents;
pub mod course;
#[doc(hidden)]
pub mod debug_lines;
pub mod edition;
pub mod facades;
pub mod git;
mod item;
pub mod links;
mod lints;
mod lists;
pub mod manifest;
mod names;
mod old_names;
mod options;
pub mod originals;
mod other_years;
mod outputs;
mod packages;
mod pages;
mod readme;
pub mod record;
mod secrets;
mod settings;
pub mod sources;
mod stores;
pub mod sync;
mod unusable;
mod update;

use std::fs;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode, Stdio};

use contents::Handout;
use edition::Edition;
use options::Options;
use record::Record;

/// The exit status after an error.
const FAILED: u8 = 2;

/// Returns the top folder of the kit: the folder that `HANDOUT_KIT` names, the one from which
/// these tools were built, or the one around the current folder.
///
/// # Errors
///
/// If there is no kit, for example because the tools were installed from a package.
pub fn kit() -> Result<PathBuf, String> {
    let built = Path::new(env!("CARGO_MANIFEST_DIR")).ancestors().nth(2);
    let here = std::env::current_dir().unwrap_or_default();
    let named = std::env::var_os("HANDOUT_KIT").map(PathBuf::from);
    let places = match &named {
        Some(named) => vec![named.as_path()],
        None => built.into_iter().chain(here.ancestors()).collect(),
    };
    let kit = places.into_iter().find(|folder| folder.join("course/starter").is_dir());
    let kit = kit.ok_or("the skeletons are missing: set HANDOUT_KIT to a clone of the kit")?;
    dunce::canonicalize(kit).map_err(|error| failed("read", kit, &error))
}

/// Returns the message about a file or folder that could not be used.
pub fn failed(action: &str, path: &Path, error: &std::io::Error) -> String {
    format!("cannot {action} {}: {error}", printing::escaped_name(path))
}

/// Runs the program. Its exit status is 0 if the workspace is complete, and 2 if an error
/// prevented that.
pub fn main() -> ExitCode {
    let options = Options::parse(FAILED.into());
    run(&options).map_or_else(
        |error| {
            printing::error_line!("error: {error}");
            ExitCode::from(FAILED)
        },
        |()| ExitCode::SUCCESS,
    )
}

fn run(options: &Options) -> Result<(), String> {
    let chosen = options.year.map(Edition::of).transpose()?;
    let Some(named) = &options.folder else { return printing::to_stdout(lists::tests(chosen)) };
    let kit = kit()?;
    if options.update {
        return printing::to_stdout(update::run(&kit, named, options)?);
    }
    let edition = chosen.map_or_else(|| Edition::of(course::USUAL_YEAR), Ok)?;
    let solved = edition.choose_solved(&options.with_solution)?;
    let handout = Handout { edition, labs: edition.choose(&options.lab)?, solved };
    let folder = new_folder(&kit, named)?;
    let made = fill(&handout, &kit, &folder);
    if made.is_err() {
        // Ignore an error of the removal, because the first error, in `made`, says more.
        let _ = fs::remove_dir_all(&folder);
    }
    let note = made?;
    let shown = printing::shell_quoted(named.as_os_str().as_encoded_bytes()).into_owned();
    printing::to_stdout(format!("{note}{shown} is ready: continue with its README.md\n"))
}

/// Creates the folder, which must be outside of the kit, and new or empty.
fn new_folder(kit: &Path, folder: &Path) -> Result<PathBuf, String> {
    match fs::read_dir(folder).map(|mut entries| entries.next().is_none()) {
        Ok(true) => {}
        Ok(false) => {
            let name = printing::escaped_name(folder).into_owned();
            let other = if Record::is_in(folder) { ", or use --update" } else { "" };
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
fn fill(handout: &Handout, kit: &Path, folder: &Path) -> Result<String, String> {
    let (mut items, note) = handout.published(kit)?;
    settings::remove_services(kit, &mut items)?;
    items.iter().try_for_each(|item| item.write(folder))?;
    remove_other_packages(folder);
    Record::new(handout, &items, folder)?.write(folder)?;
    git::create(folder, record::FIRST_COMMIT).map(|()| note)
}

/// Removes the packages of the kit that are not in the workspace from `Cargo.lock`, so
/// that the first build does not change this file. Versions stay as they are.
fn remove_other_packages(folder: &Path) {
    let mut cargo = Command::new("cargo");
    cargo.args(["update", "--workspace", "--offline", "--quiet"]).current_dir(folder);
    // Ignore an error: the first build would then remove these packages.
    let _ = cargo.stdin(Stdio::null()).stderr(Stdio::null()).status();
}
