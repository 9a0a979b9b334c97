//! Reads and writes files, and runs Git. These modules know nothing about labs.
//!
//! | file | contents |
//! |---|---|
//! | `item` | one file of a workspace, in memory |
//! | `checkout` | line endings, permissions and atomic writes |
//! | `manifest`, `links` | read `Cargo.toml` files, and the links in Markdown files |
//! | `originals` | unmodified copies of the README and the manifests |
//! | `git` | calls Git |
//! | `sync` | mirrors files into a build folder, for `lab grade` and `handbook` |

pub mod checkout;
pub mod git;
pub(crate) mod item;
pub mod links;
pub mod manifest;
pub mod originals;
pub mod sync;

use std::path::{Path, PathBuf};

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
pub(crate) fn failed(action: &str, path: &Path, error: &std::io::Error) -> String {
    format!("cannot {action} {}: {error}", printing::escaped_name(path))
}
