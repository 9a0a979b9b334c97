//! Saves the script that a failed run has written, so that the report's command can open it.

use std::hash::{DefaultHasher, Hash, Hasher};
use std::io;

use record::scenario::{EXTENSION, FOLDER};

use crate::program::invocation::invocation;
use crate::program::test_name::TestName;
use crate::report::outcome::ScenarioFile;
use crate::report::{json_lines, past_runs};

/// Adds a script to the descriptions of a failed run. Saves it too, if `lab play` knows the lab.
pub(crate) fn save_and_describe(
    script: &str,
    test: &TestName,
    descriptions: &mut Vec<String>,
) -> Option<ScenarioFile> {
    if script.is_empty() {
        return None;
    }
    let lines = Vec::from_iter(script.lines());
    descriptions.push(format!("the script, up to the failure:\n  {}", lines.join("\n  ")));
    // The grader's folders are read-only, and a student could not open a file there.
    if test.is_lab_test() && !json_lines::is_graded() {
        match save(test.short_name(), script) {
            Ok(path) => return Some(ScenarioFile { path, seed: None }),
            Err(error) => descriptions.push(format!("cannot save this script: {error}")),
        }
    }
    None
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
    let package = invocation().package_dir.clone();
    let relative = package.and_then(|it| path.strip_prefix(lints::workspace_of(&it)).ok());
    let shown = relative.unwrap_or(&path);
    Ok(printing::with_slashes(&shown.to_string_lossy()).into_owned())
}
