//! Chooses and builds the packages that contain the named tests. It scans their sources first, to
//! report a wrong name before anything is built.

use std::io::IsTerminal;

use anyhow::{Result, bail};
use record::scenario::{PLAYER, is_saved};

use super::environment;
use super::names::{self, Years};
use super::workspace::{Lab, Metadata, Test, Workspace};

/// Builds the labs of the tests that the user names, and returns all tests of these labs.
pub fn build(
    names: &[String],
    years: Years,
    workspace: &Workspace,
    metadata: &Metadata,
) -> Result<Vec<Test>> {
    let packages = choose_packages(names, years, metadata)?;
    if !std::io::stderr().is_terminal() {
        printing::error_line!("building the tests; the first time takes a few minutes");
    }
    // A student builds one lab at a time. One command for several labs would unify the features of
    // their dependencies, and so build Raft's tests a second time.
    let is_own = |package: &Lab| !years.has_lab(&package.package);
    let mut tests = Vec::new();
    for labs in packages.chunk_by(|one, next| is_own(one) && is_own(next)) {
        tests.extend(workspace.copied_tests(labs, || {
            environment::query_cargo(workspace.test_command(labs)).unwrap_or_else(|error| {
                printing::error_line!("warning: the tests lack the variables of Cargo: {error:#}");
                Default::default()
            })
        })?);
    }
    Ok(tests)
}

/// Returns the packages that contain the named tests. Looks for each name in the course's labs,
/// then in other packages, then in the labs' unit tests, which need an extra build. A name that
/// matches nothing is treated as a substring.
fn choose_packages(names: &[String], years: Years, metadata: &Metadata) -> Result<Vec<Lab>> {
    let mut labs = metadata.labs();
    if !labs.iter().any(|lab| years.has_lab(&lab.package)) {
        labs.clear();
    }
    let (mut others, whole_labs): (Vec<_>, Vec<_>) = (metadata.packages_with_tests().into_iter())
        .partition(|other| labs.iter().all(|lab| lab.package != other.package));
    if labs.is_empty() && others.is_empty() {
        let root = printing::escaped_name(&metadata.workspace_root);
        bail!("{root} has no labs, and no other package with tests");
    }
    let is_in = |tests: &[Test], lab: &Lab| tests.iter().any(|test| test.package == lab.package);
    let lab_tests = scan_tests(&labs);
    if !labs.iter().all(|lab| is_in(&lab_tests, lab)) {
        return Ok(labs);
    }
    let mut named: Vec<Test> = Vec::new();
    for name in names.chunks(1) {
        let elsewhere = |error| names::select(name, years, &scan_tests(&others)).map_err(|_| error);
        match names::select(name, years, &lab_tests).or_else(elsewhere) {
            Ok(tests) => named.extend(tests),
            // A project may define its tests in ways that only the compiler sees.
            Err(_) if labs.is_empty() => return Ok(others),
            Err(_) if let Some(lab) = labs.iter().find(|it| is_saved(&it.folder, &name[0])) => {
                bail!("{} is a saved scenario, which `{}:{PLAYER}` plays", name[0], lab.package)
            }
            Err(error) => {
                let Ok(tests) = names::select(name, years, &scan_tests(&whole_labs)) else {
                    let elsewhere = |_| names::select_fuzzy(name, years, &scan_tests(&others));
                    let found = names::select_fuzzy(name, years, &lab_tests).or_else(elsewhere);
                    named.extend(found.map_err(|_| error)?);
                    continue;
                };
                labs.retain(|lab| !is_in(&tests, lab));
                labs.extend(whole_labs.iter().filter(|lab| is_in(&tests, lab)).cloned());
                named.extend(tests);
            }
        }
    }
    // Scanning the sources misses tests that macros generate.
    let is_all = labs.is_empty() && names.iter().any(|name| name == "all" || name == "everything");
    labs.append(&mut others);
    labs.retain(|lab| is_all || is_in(&named, lab));
    Ok(labs)
}

pub fn scan_tests(packages: &[Lab]) -> Vec<Test> {
    let of_package = |lab: &Lab| {
        let paths = lab.test_folders.iter().flat_map(|folder| catalog::sources::tests_in(folder));
        let paths = paths.chain(lab.custom_harnesses().map(str::to_owned));
        paths.map(|path| Test::new(&lab.package, &path)).collect::<Vec<_>>()
    };
    packages.iter().flat_map(of_package).collect()
}
