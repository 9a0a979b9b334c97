//! `handout --update`: updates a workspace from the kit, and adds labs or solutions to it.
//!
//! This update replaces or removes only unedited files. A lab from before labstd works together
//! with newer ones, because both use the types of labrt.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use super::changes::{self, Change};
use super::{list, readme};
use crate::contents::{Handout, Item, LOCK};
use crate::course::Lab;
use crate::options::Options;
use crate::own_packages::ROOT_MANIFEST;
use crate::record::Record;
use crate::{
    checkout, debug_lines, facades, git, harness_compat, item, links, own_packages, root_manifest,
    settings, sync, walkthroughs,
};

/// A workspace has `scripts/lab update` if it has this file.
const UPDATE_COMMAND_SOURCE: &str = "scripts/src/lab/update.rs";

/// The students of an older workspace have only its handbook, which describes a `git pull`.
const CHANGEOVER_NOTE: &str = "
If a class uses this workspace, commit and push it. Then send your students this
message, with the address of its repository in place of ADDRESS:

    There is a new way to take updates. Do not pull from the class's repository
    with the Git commands in your book/src/updates.md: they can erase your work.
    Save your files, and run these two commands in your workspace's top folder.
    In a team, one member runs them, after pulling everyone's work.

    git clone ADDRESS ../class-copy
    cargo run -q --manifest-path ../class-copy/Cargo.toml -p handout -- --update . --from ADDRESS

    The second command prints nothing for about a minute. Each lab that you have
    begun keeps your code. Then commit the changes, and delete ../class-copy.
    From now on, run `scripts/lab update ADDRESS`: see book/src/updates.md.
";

/// A workspace before its update.
struct OldWorkspace<'a> {
    folder: &'a Path,
    record: Record,
    handout: Handout,
    /// The student's files that are unchanged since they were handed out.
    unedited: BTreeSet<PathBuf>,
}

/// What an update does with the student's files.
#[derive(Default)]
struct UpdatePlan<'a> {
    to_write: Vec<&'a Item>,
    to_remove: Vec<&'a Path>,
    /// The files that stay although their skeleton has changed.
    outdated: Vec<&'a Path>,
}

/// Updates the workspace in a folder, and returns the text for the user.
pub(crate) fn run(kit: &Path, folder: &Path, options: &Options) -> Result<String, String> {
    let mut record = Record::read(folder)?;
    record.recover_skeletons(folder)?;
    let had_walkthroughs = record.has_walkthroughs;
    record.has_walkthroughs = options.walkthroughs.unwrap_or(record.has_walkthroughs);
    let (handout, unedited) = (record.handout()?, record.unedited_files(folder)?);
    let mut old = OldWorkspace { folder, record, handout, unedited };
    let handout = old.extended_handout(options)?;
    let (mut items, mut text) = handout.student_items(kit)?;
    if !old.record.has_walkthroughs {
        walkthroughs::remove(&mut items)?;
        if had_walkthroughs {
            text += "warning: the workspace's earlier commits still have the walkthroughs\n";
        }
    }
    if !facades::has_atomics(folder) {
        facades::remove_atomics(&mut items)?;
    }
    if !settings::has_service_test_deps(folder) {
        settings::remove_service_test_deps(kit, &mut items)?;
    }
    let debug_notes = old.configure_debug_output(kit, &mut items, options.debug_lines)?;
    harness_compat::keep_old_signature(folder, &mut items);
    old.check_kit_files(&items)?;
    old.mark_migrated_labs(&handout, &items)?;
    let plan = old.plan(&handout, &items)?;
    let readme = readme::merge(folder, &old.record, &items)?;
    let own_packages = own_packages::find(folder, &own_packages::given(&old.record, &items));
    let root_manifest = own_packages::root_manifest_with(&own_packages, &items)?;
    text += &old.save_reformatted(&items, &root_manifest)?;

    // Write the merged README before the unedited copy that the next merge uses as its base. If the
    // update stopped after writing only that copy, a retry would find no new text to merge.
    readme.item.write_if_changed(folder)?;
    root_manifest.write_if_changed(folder)?;
    let is_merged = |item: &Item| item.path == readme.item.path || item.path == root_manifest.path;
    let kits = items.iter().filter(|item| !item.is_students && !is_merged(item));
    let is_lock = |item: &&Item| item.path == Path::new(LOCK);
    for item in kits.chain(plan.to_write.iter().copied()).filter(|item| !is_lock(item)) {
        item.write_if_changed(folder)?;
    }
    let is_gone = |path: &&Path| items.iter().all(|item| item.path != *path);
    let gone = old.record.kit_files().map(PathBuf::as_path).filter(is_gone);
    gone.chain(plan.to_remove.iter().copied())
        .try_for_each(|path| checkout::remove_and_prune(folder, path))?;
    let completed = settings::add_missing_settings(folder, &items)?;
    let mut written: Vec<&Path> = plan.to_write.iter().map(|item| &*item.path).collect();
    if let Some(lock) = plan.to_write.iter().copied().find(is_lock) {
        write_lock_file(folder, lock)?;
    }
    Record::new_or_updated(&handout, &items, folder, Some((&old.record, &written)))?
        .write(folder)?;

    written.retain(|path| *path != Path::new(LOCK));
    text += &format!("The tests and tools are up to date. {completed}\n");
    let own_paths = Vec::from_iter(own_packages.iter().map(Path::new));
    for (what, paths) in [
        ("New from the kit", &written),
        ("Removed for the solution", &plan.to_remove),
        ("In an edited lab, so they did not get the changes of their skeletons", &plan.outdated),
        ("Your packages, listed in Cargo.toml for `cargo test`", &own_paths),
    ] {
        if !paths.is_empty() {
            text += &format!("{what}: {}\n", list(paths));
        }
    }
    for lab in old.handout.labs.iter().filter(|lab| old.handout.is_solved(lab.package)) {
        let name = handout.edition.package(lab);
        let folder = Path::new(&name);
        if written.iter().any(|it| it.starts_with(folder) && !item::is_student_test(it)) {
            text += &format!(
                "The released solution of {name} has changed: students who have taken it get the \
                 change with their next update, unless they have edited it\n"
            );
        }
    }
    text = text + &readme.note + &debug_notes + &old.facade_notes() + &old.view_warnings(&items);
    if !old.record.has_kit_file(UPDATE_COMMAND_SOURCE.as_ref()) {
        text += CHANGEOVER_NOTE;
    }
    Ok(text)
}

impl OldWorkspace<'_> {
    /// Returns the handout with the labs and the solutions that the options add.
    fn extended_handout(&self, options: &Options) -> Result<Handout, String> {
        let Handout { edition, labs, solved } = &self.handout;
        let labs = labs.iter().map(|lab| lab.package.to_owned());
        let more = options.lab.iter().chain(&options.with_solution).cloned();
        let labs = edition.choose(&labs.chain(more).collect::<Vec<_>>())?;
        let mut more = edition.choose_solved(&options.with_solution)?;
        more.retain(|package| !solved.contains(package));
        Ok(Handout { edition, labs, solved: [solved.clone(), more].concat() })
    }

    /// Decides whether the workspace gets labstd's `print` feature and the `log` facade, and
    /// removes them from `items` if not. Returns notes for the user.
    ///
    /// The workspace gets each one if it already has it, or if `is_wanted` (`--debug-lines`). But
    /// the student's code must still compile: for example, `use std::println` rules out `print`.
    fn configure_debug_output(
        &self,
        kit: &Path,
        items: &mut [Item],
        is_wanted: bool,
    ) -> Result<String, String> {
        let mut with_import = None;
        let mut with_log = None;
        let mut paths = self.student_code();
        // The record lacks the kit's files that an interrupted update has written.
        for item in items.iter().filter(|item| !item.is_students) {
            paths.remove(&item.path);
        }
        for path in paths {
            // Cargo reports a file that it needs and cannot read.
            let contents = fs::read(self.folder.join(&path)).unwrap_or_default();
            if debug_lines::rules_out_print(&path, &contents) {
                with_import.get_or_insert(path);
            } else if debug_lines::needs_real_log(kit, &path, &contents)? {
                with_log.get_or_insert(path);
            }
        }
        let gets_print =
            is_wanted || facades::has_labstd_feature(self.folder, debug_lines::PRINT_FEATURE);
        if !gets_print || with_import.is_some() {
            debug_lines::remove_print(items)?;
        }
        let gets_log = is_wanted || debug_lines::has_log_facade(self.folder);
        if !gets_log || with_log.is_some() {
            debug_lines::use_real_log(items)?;
        }
        let mut text = String::new();
        if let Some(path) = with_import {
            text += &format!(
                "note: a `println!` can change a run, because {} imports `*` or a macro for \
                 printing from std: remove that import, and update with --debug-lines\n",
                printing::escaped(&links::to_slash(&path))
            );
        }
        if let Some(path) = with_log {
            text += &format!(
                "note: a line of `log` can change a run, because {} needs the real crate: write \
                 only `log.workspace = true` there if you can, and update with --debug-lines\n",
                printing::escaped(&links::to_slash(&path))
            );
        }
        if text.is_empty() && !(gets_print && gets_log) {
            text += "note: a debug line can change a run; --debug-lines prevents that, but may \
                     break the code of students who take this workspace (docs/upgrading.md)\n";
        }
        Ok(text)
    }

    /// Returns the sources and manifests that the update may keep, including those in packages that
    /// the student added.
    fn student_code(&self) -> BTreeSet<PathBuf> {
        let mut files = BTreeSet::new();
        let mut folders = vec![PathBuf::new()];
        while let Some(folder) = folders.pop() {
            for entry in fs::read_dir(self.folder.join(&folder)).into_iter().flatten().flatten() {
                let path = folder.join(entry.file_name());
                let full = entry.path();
                let lab = self.handout.lab_at(&path);
                let is_old = lab.is_some_and(|lab| self.record.predates_labstd(lab.package));
                let is_ours =
                    self.record.has_kit_file(&path) || self.unedited.contains(&path) && !is_old;
                let is_code =
                    path.ends_with("Cargo.toml") || path.extension() == Some("rs".as_ref());
                if full.is_file() && is_code && !is_ours {
                    files.insert(path);
                } else if full.is_dir()
                    && !path.to_string_lossy().starts_with('.')
                    && path != Path::new(sync::TARGET)
                    // A lab or its `src` may be a link. Other links may lead anywhere.
                    && (!full.is_symlink() || lab.is_some() && path.iter().count() <= 2)
                {
                    folders.push(path);
                }
            }
        }
        files
    }

    /// Returns an error if writing the kit's files would overwrite a user's work.
    fn check_kit_files(&self, items: &[Item]) -> Result<(), String> {
        let changed = self.record.changed(self.folder, items)?;
        // Without this file, the update would not know the workspace's features.
        if changed.iter().any(|path| path == Path::new(ROOT_MANIFEST)) {
            let hint = match root_manifest::original(self.folder, &self.record)? {
                Some(_) => "",
                None => "; if `cargo remove` has changed it, copy it from your download",
            };
            return Err(format!(
                "{ROOT_MANIFEST} belongs to the kit, but was changed: undo your edits other than \
                 further members, and repeat them after the update{hint}"
            ));
        }
        if !changed.is_empty() {
            let names = Vec::from_iter(changed.iter().map(printing::escaped_name)).join(", ");
            return Err(match changed.len() {
                1 => format!(
                    "{names} belongs to the kit, but was changed: move it out of the workspace, \
                     and run this again"
                ),
                count => format!(
                    "{count} files of the kit were changed; move them out of the workspace, and \
                     run this again: {names}"
                ),
            });
        }
        items.iter().filter(|item| !item.is_students).try_for_each(|item| self.ensure_vacant(item))
    }

    /// Saves the provided files that lose changes of their whitespace, and returns a note. Such a
    /// change can matter, as in a string or a YAML file.
    fn save_reformatted(&self, items: &[Item], root_manifest: &Item) -> Result<String, String> {
        let mut replaced = Vec::new();
        for path in self.record.differing(self.folder)? {
            let old = changes::read(&self.folder.join(&path))?;
            let new = [root_manifest].into_iter().chain(items).find(|item| item.path == path);
            if !new.is_some_and(|item| item.matches_disk(self.folder)) {
                replaced.push(Change { path, old, new: None });
            }
        }
        let Some(saved) = changes::save(self.folder, &replaced)? else { return Ok(String::new()) };
        let files = list(replaced.iter().map(|change| &change.path));
        Ok(format!("Saved in {}, because they differ from the kit's: {files}\n", list([saved])))
    }

    /// Returns an error if a user's file occupies the path of an item or of one of its folders.
    fn ensure_vacant(&self, item: &Item) -> Result<(), String> {
        let is_taken = |path: &&Path| {
            let full = self.folder.join(path);
            if *path != item.path {
                return full.symlink_metadata().is_ok() && !full.is_dir();
            }
            let is_ours = self.record.has_kit_file(path) && full.is_file();
            full.symlink_metadata().is_ok()
                && !(is_ours || self.unedited.contains(*path) || item.matches_disk(self.folder))
        };
        item.path.ancestors().find(is_taken).map_or(Ok(()), |own| {
            let own = printing::escaped_name(own);
            Err(format!("the kit now needs the path of your file {own}: move the file"))
        })
    }

    /// Records which labs from a release without labstd get the new source files.
    fn mark_migrated_labs(&mut self, new: &Handout, items: &[Item]) -> Result<(), String> {
        for lab in &self.handout.labs {
            if new.is_solved(lab.package) && !self.handout.is_solved(lab.package) {
                // The solution would be built with the student's manifest.
                let bypassed = facades::bypassed(self.folder, &new.edition.package(lab));
                if let Some(problem) = bypassed.into_iter().next() {
                    return Err(problem);
                }
            } else if self.is_started(lab, items) || self.has_legacy_solution(lab, items) {
                continue;
            }
            self.record.mark_migrated(lab.package);
        }
        Ok(())
    }

    /// Returns whether the student has edited or removed a file of a lab.
    fn is_started(&self, lab: &Lab, items: &[Item]) -> bool {
        let students = || items.iter().filter(|item| item.is_students);
        let exists = |path: &Path| self.folder.join(path).exists();
        // The record may lack files that were edited before an earlier update.
        let present = students().map(|item| &item.path).filter(|path| exists(path));
        // It also has the files that an earlier update has removed for a solution.
        let is_current = |path: &&PathBuf| exists(path) || students().any(|it| it.path == **path);
        // An interrupted update may have written a file.
        let is_new =
            |path| students().any(|item| item.path == path && item.matches_disk(self.folder));
        let files = self.record.skeletons().filter(is_current).chain(present).map(PathBuf::as_path);
        let files = files.filter(|path| !item::is_student_test(path));
        let mut own = files.filter(|path| self.handout.lab_at(path) == Some(lab));
        own.any(|path| !self.unedited.contains(path) && !is_new(path))
    }

    /// Returns whether a lab has a solution with files that today's solution lacks. The student's
    /// later labs may use them.
    fn has_legacy_solution(&self, lab: &Lab, items: &[Item]) -> bool {
        let mut own = self.record.skeletons().filter(|path| self.handout.lab_at(path) == Some(lab));
        self.handout.is_solved(lab.package)
            && own.any(|path| items.iter().all(|item| item.path != *path))
    }

    /// Returns a warning for each real crate used instead of its facade. The update that introduces
    /// labstd also explains how to use it.
    fn facade_notes(&self) -> String {
        let labs = || self.handout.labs.iter().map(|lab| self.handout.edition.package(lab));
        let mut text = String::new();
        if !self.record.has_kit_file(&Path::new(facades::LABSTD_DIR).join("Cargo.toml")) {
            text += &facades::migration_hint(self.folder, labs());
        }
        for problem in labs().flat_map(|lab| facades::bypassed(self.folder, &lab)) {
            text += &format!("warning: {problem}\n");
        }
        text
    }

    /// Returns a warning for each lab that has a `view` method, but does not export `View`, or keeps
    /// it private.
    ///
    /// For example, a student copies `view` from the new skeleton into `raft.rs`, but keeps the old
    /// `lib.rs`. The tests then cannot read the view.
    fn view_warnings(&self, items: &[Item]) -> String {
        let mut text = String::new();
        for item in items.iter().filter(|item| item.is_students) {
            let skeleton = String::from_utf8_lossy(&item.contents);
            let Some(signature) = skeleton.lines().find(|line| line.contains("pub fn view("))
            else {
                continue;
            };
            let root = item.path.with_file_name("lib.rs");
            let [own, exports] = [&item.path, &root]
                .map(|path| fs::read_to_string(self.folder.join(path)).unwrap_or_default());
            if let Some(name) = private_view_type(&own).filter(|_| item.path.starts_with("raft")) {
                text += &format!(
                    "warning: the tests of a server with `shown_raft` compile only if the type \
                     `{name}` in raft/src/raft.rs is `pub`\n"
                );
            }
            if own.contains(signature) && !exports.contains("View") && !exports.contains("::*") {
                let root = links::to_slash(&root);
                text +=
                    &format!("warning: the tests read your view only if {root} exports `View`\n");
            }
        }
        text
    }

    /// Decides which of the student's files to write, remove or keep.
    fn plan<'a>(&'a self, new: &Handout, items: &'a [Item]) -> Result<UpdatePlan<'a>, String> {
        let mut plan = UpdatePlan::default();
        let lab_of = |path: &Path| new.lab_at(path).map(|lab| lab.package);
        let is_solved_now = |lab| new.is_solved(lab) && !self.handout.is_solved(lab);
        let mut kept_labs = Vec::new();
        for lab in self.handout.labs.iter().filter(|lab| !is_solved_now(lab.package)) {
            if self.record.predates_labstd(lab.package) || self.is_started(lab, items) {
                kept_labs.push(lab.package);
            }
        }
        for item in items.iter().filter(|item| item.is_students && !item.matches_disk(self.folder))
        {
            let (path, lab) = (&*item.path, lab_of(&item.path));
            let handed_out = self.record.skeleton_hash(path);
            let is_source = !path.ends_with("Cargo.toml");
            let is_there = self.folder.join(path).symlink_metadata().is_ok();
            let is_new_lab = lab.is_some_and(|lab| !self.handout.has_lab(lab));
            if item::is_student_test(path) {
                // The test binary needs the Rust file. A deleted example is not restored.
                let is_needed = handed_out.is_none() || path.extension() == Some("rs".as_ref());
                if self.unedited.contains(path) || !is_there && is_needed {
                    self.ensure_vacant(item)?;
                    plan.to_write.push(item);
                }
                continue;
            }
            // A provided solution also keeps its `Cargo.toml`: today's solution may have dropped a
            // crate that the old source files use.
            let stays = |lab| kept_labs.contains(&lab) && (is_source || new.is_solved(lab));
            if lab.is_some_and(stays) {
                let is_code = is_there && is_source;
                if let Some(hash) = handed_out.filter(|_| is_code)
                    && !lab.is_some_and(|lab| self.record.predates_labstd(lab))
                    && !git::has_hash(self.folder, &item.contents, hash)?
                {
                    plan.outdated.push(path);
                }
                continue;
            }
            if is_new_lab || lab.is_some_and(is_solved_now) && (is_source || !is_there) {
                self.ensure_vacant(item)?;
                plan.to_write.push(item);
            } else if self.unedited.contains(path) {
                plan.to_write.push(item);
            } else if handed_out.is_some() {
                continue;
            } else if !is_there && path == Path::new(settings::IGNORE_FILE) {
                plan.to_write.push(item);
            } else if !is_there && lab.is_some() && self.has_skeleton_of(new, lab) {
                self.ensure_vacant(item)?;
                plan.to_write.push(item);
            }
        }
        let is_gone = |path: &&Path| items.iter().all(|item| item.path != *path);
        let gone = self.unedited.iter().map(PathBuf::as_path).filter(is_gone);
        plan.to_remove = gone.filter(|path| lab_of(path).is_some_and(is_solved_now)).collect();
        Ok(plan)
    }

    /// Returns whether a lab is still there, and its files are known. Otherwise a missing file may
    /// be one that the student has removed.
    fn has_skeleton_of(&self, new: &Handout, lab: Option<&str>) -> bool {
        let is_in_lab = |path: &&PathBuf| new.lab_at(path).map(|lab| lab.package) == lab;
        self.record.skeletons().filter(is_in_lab).any(|path| self.folder.join(path).exists())
    }
}

/// Returns the type that a public method `view` returns, if this source defines it without `pub`.
fn private_view_type(source: &str) -> Option<&str> {
    let (_, method) = source.split_once("pub fn view(")?;
    let (_, result) = method.split('{').next()?.split_once("->")?;
    let is_defined = |visibility, name| source.contains(&format!("{visibility}struct {name} "));
    let mut names = result.split(|symbol: char| !symbol.is_alphanumeric());
    names.find(|&name| is_defined("", name) && !is_defined("pub ", name))
}

/// Writes the kit's `Cargo.lock`, and lets Cargo prune it. If the result is the old file, that
/// keeps its modification time.
fn write_lock_file(folder: &Path, lock: &Item) -> Result<(), String> {
    let path = folder.join(LOCK);
    let old = fs::read(&path).ok();
    let modified = path.metadata().and_then(|file| file.modified());
    lock.write(folder)?;
    crate::prune_lockfile(folder);
    if fs::read(&path).ok() == old {
        // After an error, the file only has a newer time.
        let _ =
            modified.and_then(|it| fs::File::options().append(true).open(path)?.set_modified(it));
    }
    Ok(())
}
