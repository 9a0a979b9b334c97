//! Brings a workspace up to date, from the kit or from the repository of a class.
//!
//! Both commands take the same steps:
//!
//! | step | file | contents |
//! |---|---|---|
//! | 1 | `source` | the latest files, and the earlier versions that were handed out |
//! | 2 | `comparison` | what the student has edited, and which labs they have begun |
//! | 3 | `plan` | what happens to each file; `policy` has the differences between the commands |
//! | 4 | `changes` | saves files, and then replaces or removes them |
//!
//! A file is either *provided*, such as a test, or the student's. The record calls the provided
//! ones `kit` files.
//!
//! An update checks everything before it changes anything. Each write is atomic, and
//! `.handout.json` is written last, so an interrupted update loses nothing and can be repeated.
//!
//! The source files of a lab use each other, so old and new ones must not be mixed. For example, a
//! new `server.rs` may name a field that the student has renamed in `common.rs`. So if the student
//! has begun a lab, all its source files stay. Otherwise the update replaces them all.
//! Everything provided becomes today's: an update adapts nothing to older code.
//!
//! | other files | contents |
//! |---|---|
//! | `from_kit` | the command `handout --update` |
//! | `from_class` | the command `lab update`, which is also `handout --update --from` |
//! | `address`, `login`, `history` | the address of the class's repository, its clone, and its files |
//! | `repository`, `commits` | the student's stashes, branches and worktrees; reading commits |
//! | `state_dir` | the private folder `.lab-update` |
//! | `missing_files` | refuses a class's commit that would not build |
//! | `edited_provided` | finds the edits of provided files that `handout --update` refuses |
//! | `readme`, `root_manifest`, `own_packages` | merge the README and the top `Cargo.toml` |
//! | `retired` | removes the dependencies on packages that the kit no longer has |

mod address;
mod changes;
mod commits;
mod comparison;
mod edited_provided;
pub mod from_class;
pub(crate) mod from_kit;
mod history;
mod login;
mod missing_files;
mod own_packages;
mod plan;
mod policy;
mod readme;
mod repository;
mod retired;
mod root_manifest;
mod source;
mod state_dir;

use std::collections::BTreeSet;
use std::path::Path;

use crate::files::links;

/// The folder with the address of the class, and with the files that updates have replaced.
const STATE_DIR: &str = ".lab-update";

/// `git commit -a` would omit the new files.
const COMMIT_COMMANDS: &str = "`git add --all` and `git commit`";

/// Lists paths for the user, in alphabetical order.
fn list(paths: impl IntoIterator<Item: AsRef<Path>>) -> String {
    let names = BTreeSet::from_iter(paths.into_iter().map(|path| links::to_slash(path.as_ref())));
    printing::escaped(&Vec::from_iter(names).join(", ")).into_owned()
}
