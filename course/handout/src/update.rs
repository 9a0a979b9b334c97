//! Brings a workspace up to date, from the kit or from the repository of a class.
//!
//! An update checks everything before it changes anything. Each write is atomic, and
//! `.handout.json` is written last, so an interrupted update loses nothing and can be retried.
//!
//! The source files of a lab use each other, so old and new ones must not be mixed. For example, a
//! new `server.rs` may name a field that the student has renamed in `common.rs`. So if the student
//! has edited one file of a lab, all its source files stay. Otherwise the update replaces them all.
//!
//! | file | contents |
//! |---|---|
//! | `from_kit`, `readme` | `handout --update`, and its merge of the README |
//! | `from_class` | `lab update`, and `handout --update --from` |
//! | `address` | the address of the class's repository |
//! | `history` | reads that repository |
//! | `rules` | decides what happens to each of the student's files |
//! | `changes` | saves files, and then replaces or removes them |

mod address;
mod changes;
pub mod from_class;
pub(crate) mod from_kit;
mod history;
mod readme;
mod rules;

use std::collections::BTreeSet;
use std::path::Path;

use crate::links;

/// The folder with the address of the class, and with the files that updates have replaced.
const STATE_DIR: &str = ".lab-update";

/// Lists paths for the user, in alphabetical order.
fn list(paths: impl IntoIterator<Item: AsRef<Path>>) -> String {
    let names = BTreeSet::from_iter(paths.into_iter().map(|path| links::to_slash(path.as_ref())));
    printing::escaped(&Vec::from_iter(names).join(", ")).into_owned()
}
