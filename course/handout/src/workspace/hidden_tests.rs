//! Keeps untracked files out of student workspaces, and adds hidden tests to the grader's.

use std::fs;
use std::path::{Path, PathBuf};

use catalog::course::Lab;

use crate::cargo::settings;
use crate::files::{checkout, failed, git, links};
use crate::workspace::class::{HIDDEN, HIDDEN_MODULE};
use crate::workspace::contents::{Handout, Item};

impl Handout {
    /// Returns the students' files, and a note that lists omitted ones. Untracked files are
    /// omitted, because they may be secret tests or grades.
    pub(crate) fn student_items(&self, kit: &Path) -> Result<(Vec<Item>, String), String> {
        let (mut files, untracked) = (git::files(kit)?, git::untracked_files(kit)?);
        files.retain(|file| !untracked.contains(file));
        let mut items = self.generate(kit, &files)?;
        settings::remove_service_test_deps(kit, &mut items)?;
        let mut left_out = Vec::new();
        for source in &untracked {
            let Some(path) = self.map_path(kit, source)? else { continue };
            let (shown, name) = (printing::escaped_name(source), path.file_stem());
            let declaration = format!("mod {};", name.unwrap_or_default().to_string_lossy());
            let parent = path.parent().unwrap_or(&path);
            let needs_it = |item: &&Item| {
                (item.path.parent() == Some(parent) || item.path.with_extension("") == parent)
                    && item.path.extension() == path.extension()
                    && String::from_utf8_lossy(&item.contents).contains(&declaration)
            };
            if let Some(user) = items.iter().find(needs_it) {
                return Err(format!(
                    "{shown} is not in Git, but {} needs it: hand it out with git add, or move a \
                     secret test to {HIDDEN}",
                    links::to_slash(&user.path)
                ));
            }
            left_out.push(shown);
        }
        let note = format!("Not in Git, so not handed out: {}\n", left_out.join(", "));
        Ok((items, if left_out.is_empty() { String::new() } else { note }))
    }

    /// Returns the files for the grader: those of [`Handout::items`], and the hidden tests. Each
    /// of their files becomes a module of its lab's tests.
    pub fn items_with_hidden_tests(&self, kit: &Path) -> Result<Vec<Item>, String> {
        let mut items = self.items(kit)?;
        for folder in list_folder(&kit.join(HIDDEN))?.iter().filter(|path| path.is_dir()) {
            let name = folder.file_name().unwrap_or_default().to_string_lossy();
            let lab = Lab::of(&name).map_or_else(|| self.edition.lab(&name), Ok);
            let lab = lab.map_err(|error| format!("{HIDDEN}: {error}"))?;
            let package = self.edition.package(lab);
            let main = PathBuf::from(format!("{package}/tests/{package}/main.rs"));
            let Some(index) = items.iter().position(|item| item.path == main) else { continue };
            for file in list_folder(folder)? {
                let name = file.file_name().unwrap_or_default().to_string_lossy();
                let Some(stem) = name.strip_suffix(".rs") else { continue };
                let module = format!("{HIDDEN_MODULE}{}", stem.replace('-', "_"));
                items[index].contents.extend(format!("mod {module};\n").bytes());
                let path = main.with_file_name(format!("{module}.rs"));
                let contents = checkout::read(&file)?;
                items.push(Item { path, contents, is_students: false, is_program: false });
            }
        }
        Ok(items)
    }
}

/// Lists a folder in sorted order, skipping dotfiles such as editors'. A missing folder is empty.
fn list_folder(folder: &Path) -> Result<Vec<PathBuf>, String> {
    if !folder.exists() {
        return Ok(Vec::new());
    }
    let entries = fs::read_dir(folder).and_then(Iterator::collect::<Result<Vec<_>, _>>);
    let mut entries = entries.map_err(|error| failed("read", folder, &error))?;
    entries.retain(|entry| !entry.file_name().as_encoded_bytes().starts_with(b"."));
    entries.sort_by_key(fs::DirEntry::file_name);
    Ok(entries.iter().map(fs::DirEntry::path).collect())
}
