//! Defines [`Item`], one generated file of a student workspace.

use std::path::{Path, PathBuf};

use crate::files::checkout;

/// A file of a handout.
#[derive(Clone, Debug)]
pub struct Item {
    /// The path in the handout.
    pub path: PathBuf,
    /// The contents, translated to the year's names.
    pub contents: Vec<u8>,
    /// Whether the file belongs to the student. Otherwise it is provided, and an update replaces it.
    pub is_students: bool,
    /// Whether the file is executable.
    pub is_program: bool,
}

/// Returns whether a path in a handout is reserved for the student's own tests.
pub(crate) fn is_student_test(path: &Path) -> bool {
    let names = Vec::from_iter(path.iter().filter_map(|name| name.to_str()));
    matches!(names[..], [_, "tests", _, "mine.rs"] | [_, "scenarios", "mine", _])
}

impl Item {
    /// Writes the file into the folder of the handout.
    pub fn write(&self, folder: &Path) -> Result<(), String> {
        checkout::write(&folder.join(&self.path), &self.contents, self.is_program)
    }

    /// Returns whether a folder has this file with these contents.
    pub(crate) fn matches_disk(&self, folder: &Path) -> bool {
        checkout::read(&folder.join(&self.path)).is_ok_and(|bytes| bytes == self.contents)
    }
}
