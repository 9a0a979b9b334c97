//! Detects whether the code under test installs its own logger.

use crate::{library_files, packages, read_crate, this_package, with_dependencies};

/// Tokens that set up a logger. The first stands for env_logger and the crates that are named like it.
const LOGGER_PATTERNS: [&str; 4] =
    ["_logger ::", "set_logger", "set_boxed_logger", "tracing_subscriber"];

/// Returns whether the code under test, or one of its tests, seems to set up a logger. It knows
/// only the commonest ways.
pub fn has_own_logger() -> bool {
    let tested = this_package();
    let workspace = packages::workspace_of(&tested);
    let mut files = Vec::new();
    for package in with_dependencies(&tested, workspace) {
        if !packages::is_framework(&package, workspace) {
            files.extend(library_files(&package));
            files.extend(packages::sources(&package.join("tests")));
        }
    }
    let sources = read_crate(files, workspace);
    let code = String::from_iter(sources.iter().map(|source| source.tokens.to_string()));
    LOGGER_PATTERNS.iter().any(|name| code.contains(name))
}
