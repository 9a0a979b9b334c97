//! Says what a user must do after the update of an older workspace.

use std::fs;
use std::path::Path;

use crate::cargo::facades;
use crate::files::item::Item;
use crate::files::links;
use crate::workspace::record::Record;

/// A workspace has `scripts/lab update` if it has this file.
const UPDATE_COMMAND_SOURCE: &str = "scripts/src/lab/update.rs";

/// The students of an older workspace have only its handbook, which describes a `git pull`.
const CHANGEOVER_NOTE: &str = "
If a class uses this workspace, run `git add --all`, `git commit` and `git push`.
Then send your students this message, with the address of its repository
in place of ADDRESS:

    There is a new way to take updates. Do not pull from the class's repository
    with the Git commands in your book/src/updates.md: they can erase your work.
    Save your files, and run these two commands in your workspace's top folder.
    In a team, one member runs them, after pulling everyone's work.

    git clone ADDRESS target/class-copy
    cargo run -q --manifest-path target/class-copy/Cargo.toml -p handout -- --update . --from ADDRESS

    The second command prints nothing for about a minute. Each lab that you have
    begun keeps your code. Then run `git add --all` and `git commit`, and delete
    target/class-copy. From now on, run `scripts/lab update ADDRESS`: see
    book/src/updates.md.
";

/// Returns the notes for an updated workspace. `record` is the one from before the update.
pub(crate) fn format(folder: &Path, record: &Record, items: &[Item]) -> String {
    let mut text = facade_notes(folder, record) + &view_warnings(folder, items);
    if !record.has_kit_file(UPDATE_COMMAND_SOURCE.as_ref()) {
        text += CHANGEOVER_NOTE;
    }
    text
}

/// Returns a warning for each real crate used instead of its facade. The update that introduces
/// labstd also explains how to use it.
fn facade_notes(folder: &Path, record: &Record) -> String {
    let labs = || record.lab_folders().into_iter();
    let mut text = String::new();
    if !record.has_kit_file(&Path::new(facades::LABSTD_DIR).join("Cargo.toml")) {
        text += &facades::migration_hint(folder, labs());
    }
    for problem in labs().flat_map(|lab| facades::bypassed(folder, &lab)) {
        text += &format!("warning: {problem}\n");
    }
    text
}

/// Returns a warning for each lab that has a `view` method, but does not export `View`, or keeps
/// it private.
///
/// For example, a student copies `view` from the new skeleton into `raft.rs`, but keeps the old
/// `lib.rs`. The tests then cannot read the view.
fn view_warnings(folder: &Path, items: &[Item]) -> String {
    let mut text = String::new();
    for item in items.iter().filter(|item| item.is_students) {
        let skeleton = String::from_utf8_lossy(&item.contents);
        let Some(signature) = skeleton.lines().find(|line| line.contains("pub fn view(")) else {
            continue;
        };
        let root = item.path.with_file_name("lib.rs");
        let [own, exports] = [&item.path, &root]
            .map(|path| fs::read_to_string(folder.join(path)).unwrap_or_default());
        if let Some(name) = private_view_type(&own).filter(|_| item.path.starts_with("raft")) {
            text += &format!(
                "warning: the tests of a server with `shown_raft` compile only if the type \
                 `{name}` in raft/src/raft.rs is `pub`\n"
            );
        }
        if own.contains(signature) && !exports.contains("View") && !exports.contains("::*") {
            let root = links::to_slash(&root);
            text += &format!("warning: the tests read your view only if {root} exports `View`\n");
        }
    }
    text
}

/// Returns the type that a public method `view` returns, if this source defines it without `pub`.
fn private_view_type(source: &str) -> Option<&str> {
    let (_, method) = source.split_once("pub fn view(")?;
    let (_, result) = method.split('{').next()?.split_once("->")?;
    let is_defined = |visibility, name| source.contains(&format!("{visibility}struct {name} "));
    let mut names = result.split(|symbol: char| !symbol.is_alphanumeric());
    names.find(|&name| is_defined("", name) && !is_defined("pub ", name))
}
