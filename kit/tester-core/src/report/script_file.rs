//! Saves the script that a failed run has written, so that the report's command can open it.

use std::hash::{DefaultHasher, Hash, Hasher};
use std::io;
use std::path::PathBuf;

use record::scenario::{EXTENSION, FOLDER};

use crate::report::outcome::{Outcome, ScenarioFile};
use crate::report::past_runs;

/// Adds a script to the report of a failed run. Saves it too, if `lab play` knows the lab.
pub(crate) fn add_to_outcome(script: &str, outcome: &mut Outcome) {
    if script.is_empty() || outcome.failure().is_none() {
        return;
    }
    let lines = Vec::from_iter(script.lines());
    outcome.descriptions.push(format!("the script, up to the failure:\n  {}", lines.join("\n  ")));
    if outcome.test.is_lab_test() {
        match save(outcome.test.short_name(), script) {
            Ok(path) => outcome.scenario = Some(ScenarioFile { path, seed: None }),
            Err(error) => outcome.descriptions.push(format!("cannot save this script: {error}")),
        }
    }
}

/// Returns the path of the new file, from the top of the workspace if it is inside.
fn save(test: &str, script: &str) -> io::Result<String> {
    let binary = std::env::current_exe()?;
    let folder = past_runs::build_folder(&binary)
        .ok_or_else(|| io::Error::other("the test's binary is not in Cargo's build folder"))?
        .join(FOLDER);
    // Seeds that run in parallel may fail with different scripts.
    let mut hasher = DefaultHasher::new();
    script.hash(&mut hasher);
    let path = folder.join(format!("{test}-{:08x}.{EXTENSION}", hasher.finish() as u32));
    std::fs::create_dir_all(folder)?;
    std::fs::write(&path, script)?;
    let package = std::env::var_os("CARGO_MANIFEST_DIR").map(PathBuf::from);
    let relative = package.and_then(|it| path.strip_prefix(slips::workspace_of(&it)).ok());
    let shown = relative.unwrap_or(&path);
    Ok(printing::with_slashes(&shown.to_string_lossy()).into_owned())
}
