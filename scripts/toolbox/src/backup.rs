//! Writes result files, and keeps a backup when overwriting one would lose data.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use printing::{escaped, escaped_name};
use serde_json::Value;

use crate::files::{self, error_context};

/// Returns the names (of tests or students) whose data the old text has and the new text lacks, or
/// `None` if the old text has a different format.
pub(crate) type DiffFn = fn(old: &str, new: &str) -> Option<Vec<String>>;

/// Writes the results of one command, which may save a file many times. Only the final contents
/// show what is lost, so needless backups are removed on drop. After a crash, they all remain.
pub struct Writer {
    write_file: fn(&Path, &[u8]) -> Result<()>,
    keeps_backups: bool,
    /// The last contents written to each file, to detect a user's edit between two saves.
    last_written: BTreeMap<PathBuf, Vec<u8>>,
    backups: Vec<Backup>,
}

struct Backup {
    path: PathBuf,
    copy: PathBuf,
    diff: DiffFn,
}

impl Writer {
    pub fn new(write_file: fn(&Path, &[u8]) -> Result<()>, keeps_backups: bool) -> Self {
        Writer { write_file, keeps_backups, last_written: BTreeMap::new(), backups: Vec::new() }
    }

    pub fn write(&mut self, path: &Path, contents: Vec<u8>, diff: DiffFn) -> Result<()> {
        self.back_up(path, &contents, diff)?;
        (self.write_file)(path, &contents)?;
        self.last_written.insert(path.to_owned(), contents);
        Ok(())
    }

    /// Removes an outdated file, after backing it up.
    pub fn remove(&mut self, path: &Path) -> Result<()> {
        if !files::is_regular_file(path) {
            return Ok(());
        }
        self.back_up(path, &[], |_, _| None)?;
        fs::remove_file(path).with_context(|| error_context("remove", path))
    }

    /// Copies a file to `FILE.~N~`, as `cp --backup=numbered` does.
    fn back_up(&mut self, path: &Path, new: &[u8], diff: DiffFn) -> Result<()> {
        if !self.keeps_backups || !files::is_regular_file(path) {
            return Ok(());
        }
        let old = fs::read(path).with_context(|| error_context("read", path))?;
        if old.is_empty() || old == new || self.last_written.get(path) == Some(&old) {
            return Ok(());
        }
        let mut names = (1u64..).map(|number| {
            let mut name = path.as_os_str().to_owned();
            name.push(format!(".~{number}~"));
            PathBuf::from(name)
        });
        let copy = names.find(|name| name.symlink_metadata().is_err()).expect("a name is free");
        fs::copy(path, &copy).with_context(|| error_context("write", &copy))?;
        self.backups.push(Backup { path: path.to_owned(), copy, diff });
        Ok(())
    }
}

impl Drop for Backup {
    fn drop(&mut self) {
        let new = cli::read_to_string(&self.path).unwrap_or_default();
        let old = cli::read_to_string(&self.copy).ok();
        let lost = match old.and_then(|old| (self.diff)(&old, &new)) {
            Some(owners) if owners.is_empty() => {
                let _ = fs::remove_file(&self.copy);
                return;
            }
            Some(owners) => format!(" of {}", escaped(&owners.join(", "))),
            None => String::new(),
        };
        let [path, copy] = [&self.path, &self.copy].map(escaped_name);
        printing::error_line!("warning: {path} lacks some of what it had{lost}: {copy} keeps it");
    }
}

/// Returns whether a user added a field to a JSON file. `known` is the file after a round trip
/// through our types.
pub fn has_added_field(stored: &Value, known: &Value) -> bool {
    match stored {
        Value::Null => false,
        Value::Object(fields) => fields.iter().any(|(key, it)| has_added_field(it, &known[key])),
        Value::Array(all) => all.iter().enumerate().any(|(at, it)| has_added_field(it, &known[at])),
        _ => known.is_null(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_edit_between_two_saves_is_kept() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("grades");
        let mut writer = Writer::new(files::write_bytes, true);
        writer.write(&path, "first".into(), |_, _| None).unwrap();
        writer.write(&path, "second".into(), |_, _| None).unwrap();
        fs::write(&path, "edited").unwrap();
        writer.write(&path, "third".into(), |_, _| None).unwrap();
        drop(writer);
        assert_eq!(fs::read_to_string(folder.path().join("grades.~1~")).unwrap(), "edited");
        assert_eq!(fs::read_dir(&folder).unwrap().count(), 2);
    }
}
