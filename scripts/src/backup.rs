//! Keeps a copy of a file of results, unless its new contents have all that it had.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use printing::escaped_name;

use crate::files::{self, cannot};

/// The number of results that a file has of each subject, such as a student.
pub(crate) type Counts = BTreeMap<String, u64>;

/// Counts the results in the text of a file. Returns `None` if the text has a different format.
pub(crate) type Counter = fn(&str) -> Option<Counts>;

/// The copy of a file that is being replaced. It outlives a crash.
#[must_use]
pub(crate) struct Backup {
    path: PathBuf,
    copy: PathBuf,
    counter: Counter,
}

/// Counts the results in a file.
pub(crate) fn count(path: &Path, counter: Counter) -> Option<Counts> {
    if !files::is_ordinary(path) {
        return None;
    }
    counter(&reading::read_to_string(path).ok()?)
}

impl Backup {
    /// Copies a file that has contents to `FILE.~N~`, as `cp --backup=numbered` does.
    pub(crate) fn of(path: Option<&Path>, counter: Counter) -> Result<Option<Self>> {
        let Some(path) = path else { return Ok(None) };
        if !files::is_ordinary(path) || path.metadata().is_ok_and(|data| data.len() == 0) {
            return Ok(None);
        }
        let mut names = (1u64..).map(|number| {
            let mut name = path.as_os_str().to_owned();
            name.push(format!(".~{number}~"));
            PathBuf::from(name)
        });
        let copy = names.find(|name| name.symlink_metadata().is_err()).expect("a name is free");
        fs::copy(path, &copy).with_context(|| cannot("write", &copy))?;
        Ok(Some(Backup { path: path.to_owned(), copy, counter }))
    }

    fn is_needed(&self) -> bool {
        let Some(old) = count(&self.copy, self.counter) else { return true };
        let new = count(&self.path, self.counter).unwrap_or_default();
        old.iter().any(|(subject, number)| new.get(subject).unwrap_or(&0) < number)
    }
}

impl Drop for Backup {
    fn drop(&mut self) {
        if self.is_needed() {
            let [path, copy] = [&self.path, &self.copy].map(escaped_name);
            printing::error_line!("warning: {path} lacks some of what it had: {copy} keeps it");
        } else {
            let _ = fs::remove_file(&self.copy);
        }
    }
}
