//! Lints that find where the code under test bypasses the simulator.
//!
//! This crate is internal to the kit, and may change in any release.
//!
//! A real lock, sleep or clock does not belong to the simulation. Code that uses one may hang or
//! find no leader, and then the failure says nothing about the cause. A `static` outlives its
//! run, so that a seed no longer reproduces it. The simulator cannot see any of this. So the report
//! of a failed run in virtual time searches the sources. The atomics of `core` hide failures, so a
//! run that passes searches for them too. The crate also finds the function that contains a source
//! line, and the lines that write a field.
//!
//! This is a crate of its own so that Cargo need not optimise it.

// Clippy accepts this only for a whole crate.
#![expect(clippy::disallowed_macros, reason = "the parsed files outlive each run")]

mod atomics;
mod functions;
mod loggers;
mod nondeterminism;
mod packages;
mod paths;
mod statics_and_guards;
#[cfg(test)]
mod tests;
mod writers;

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use proc_macro2::TokenStream;
use serde_json::Value;

pub use functions::Functions;
pub use loggers::has_own_logger;
pub use packages::with_dependencies;
pub use packages::{test_crate_name, workspace_of};
pub use writers::Mentions;

/// The maximum number of warnings of each kind in a report.
const MAX_WARNINGS: usize = 3;

/// Lint warnings about the code under test. A warning may span several lines.
#[derive(Clone, Debug, Default)]
pub struct Lints {
    /// Nondeterminism: uses of the real std or real crates. They make a report unreliable.
    pub of_machine: Vec<String>,
    /// Statics and dropped guards. They may have nothing to do with the failure.
    pub of_habit: Vec<String>,
}

struct Source {
    /// The path from the top of the workspace.
    name: String,
    text: String,
    tokens: TokenStream,
}

/// Lints the running test binary, its package, and that package's dependencies. Only the first call
/// in a process reads the files.
pub fn find() -> Lints {
    #[expect(clippy::disallowed_types, reason = "the result outlives each run")]
    static CACHED_LINTS: std::sync::OnceLock<Lints> = std::sync::OnceLock::new();
    CACHED_LINTS.get_or_init(|| lint_package(&this_package(), &this_binary())).clone()
}

/// Returns the source lines at which the code under test names an atomic type of `core`, each with
/// the right import.
pub fn core_atomics() -> Vec<String> {
    atomics::find(&this_package(), &this_binary())
}

/// Returns the name and source location of a mutable static in the code under test, if any.
pub fn changing_static() -> Option<String> {
    let tested = this_package();
    let workspace = workspace_of(&tested);
    for package in with_dependencies(&tested, workspace) {
        if !packages::is_framework(&package, workspace)
            && let Some(found) = statics_and_guards::first_static(
                &read_crate(library_files(&package), workspace),
                true,
            )
        {
            return Some(found);
        }
    }
    None
}

/// Returns the name and source location of a mutable static that can hold more than a number, a flag
/// or a time. `files` are the paths and texts of one crate, its root first.
pub fn static_with_state(files: Vec<(String, String)>) -> Option<String> {
    let source = |(name, text): (String, String)| Source {
        name,
        tokens: text.parse().unwrap_or_default(),
        text,
    };
    statics_and_guards::first_static(&Vec::from_iter(files.into_iter().map(source)), false)
}

fn this_package() -> PathBuf {
    let package = std::env::var_os("CARGO_MANIFEST_DIR").map(PathBuf::from);
    package.unwrap_or_else(|| ".".into()).canonicalize().unwrap_or_default()
}

fn this_binary() -> String {
    let binary = std::env::current_exe().unwrap_or_default();
    let name = test_crate_name(&binary).or_else(|| binary.file_stem()?.to_str());
    name.unwrap_or_default().to_owned()
}

/// `binary` is the crate name of the test binary.
fn lint_package(tested: &Path, binary: &str) -> Lints {
    let workspace = workspace_of(tested);
    let mut lints = Lints::default();
    for package in with_dependencies(tested, workspace) {
        let manifest = relative_path(&package.join("Cargo.toml"), workspace);
        let dependencies = packages::dependencies(&package, workspace);
        // The kit's own tests run on its libraries, which are not code under test.
        if !packages::is_framework(&package, workspace) {
            let library = read_crate(library_files(&package), workspace);
            lints.of_machine.extend(nondeterminism::find(&library, &manifest, &dependencies));
            lints.of_habit.extend(statics_and_guards::find(&library));
        }
        if package == tested {
            let tests = without_provided_tests(test_files(&package, binary), workspace);
            let tests = read_crate(tests, workspace);
            lints.of_machine.extend(nondeterminism::find(&tests, &manifest, &dependencies));
        }
    }
    // `replica` calls a library from one thread at a time, and gives it the run's clock and seed.
    let dependencies = packages::dependencies(tested, workspace);
    let uses = |package| dependencies.values().any(|it| it.package == package);
    if uses("replica") && !uses("labstd") {
        lints.of_machine.clear();
    }
    truncate(&mut lints.of_machine);
    truncate(&mut lints.of_habit);
    lints
}

fn truncate(warnings: &mut Vec<String>) {
    if warnings.len() > MAX_WARNINGS {
        let more = warnings.split_off(MAX_WARNINGS).len();
        warnings.push(format!("and {more} more like this"));
    }
}

/// Returns the files of a package's library. Its binaries run outside simulations.
fn library_files(package: &Path) -> Vec<PathBuf> {
    let folder = package.join("src");
    let mut files = packages::sources(&folder);
    files.retain(|file| !file.starts_with(folder.join("bin")) && *file != folder.join("main.rs"));
    with_crate_root_first(&folder.join("lib.rs"), files)
}

/// Returns the files of the test crate with this name.
fn test_files(package: &Path, binary: &str) -> Vec<PathBuf> {
    let files = [binary.to_owned(), binary.replace('_', "-")].map(|name| {
        let folder = package.join("tests").join(name);
        let roots = [folder.with_extension("rs"), folder.join("main.rs")];
        let root = roots.iter().find(|root| root.exists())?;
        Some(with_crate_root_first(root, packages::sources(&folder)))
    });
    files.into_iter().flatten().next().unwrap_or_default()
}

/// Removes the tests that a student's workspace came with, because parsing them takes as long as
/// many short runs. The crate root stays, because it decides what `std` means.
fn without_provided_tests(mut files: Vec<PathBuf>, workspace: &Path) -> Vec<PathBuf> {
    // `kit` has the provided files. Those that a student owns, such as `mine.rs`, are not in it.
    // Without a valid record, as outside a student's workspace, all tests are linted.
    let record = packages::read(&workspace.join(".handout.json"));
    let record: Value = record.parse().unwrap_or_default();
    let root = files.first().cloned();
    files.retain(|file| {
        let is_provided = record["kit"].get(relative_path(file, workspace)).is_some();
        !is_provided || Some(file) == root.as_ref()
    });
    files
}

/// Returns no files if the crate root does not exist.
fn with_crate_root_first(root: &Path, mut files: Vec<PathBuf>) -> Vec<PathBuf> {
    files.retain(|file| file != root);
    files.insert(0, root.to_owned());
    if root.exists() { files } else { Vec::new() }
}

fn read_crate(files: Vec<PathBuf>, workspace: &Path) -> Vec<Source> {
    let read = |file: PathBuf| {
        let text = packages::read(&file);
        let tokens = parse(&text);
        Source { name: relative_path(&file, workspace), text, tokens }
    };
    files.into_iter().map(read).collect()
}

/// Parses a text once per thread, because a report reads a file for three purposes.
fn parse(text: &str) -> TokenStream {
    thread_local! {
        static PARSED: RefCell<BTreeMap<String, TokenStream>> = RefCell::default();
    }
    PARSED.with_borrow_mut(|parsed| {
        // The compiler has accepted the file, unless somebody has changed it since.
        parsed.entry(text.to_owned()).or_insert_with(|| text.parse().unwrap_or_default()).clone()
    })
}

fn relative_path(file: &Path, workspace: &Path) -> String {
    let name = file.trim_prefix(workspace).to_string_lossy();
    printing::with_slashes(&name).into_owned()
}
