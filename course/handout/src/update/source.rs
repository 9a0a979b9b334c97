//! Defines [`Source`], where an update comes from. [`history`](super::history) reads a class's.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use crate::files::item::Item;
use crate::files::{checkout, git};
use crate::lab_selection::Handout;
use crate::workspace::contents::LOCK;
use crate::workspace::create::prune_lockfile;
use crate::workspace::record::Record;

/// The files of the kit or of a class.
pub(super) struct Source {
    /// The record of the latest files.
    pub(super) record: Record,
    pub(super) latest: BTreeMap<PathBuf, Item>,
    /// All known contents of each file, with LF line endings. The kit knows only the latest.
    pub(super) versions: BTreeMap<PathBuf, Vec<Vec<u8>>>,
    /// The class's files that an update cannot copy. It leaves the student's versions alone.
    pub(super) skipped: BTreeSet<PathBuf>,
    /// The files that the class has ever removed. An update may have removed the student's too.
    pub(super) removed: BTreeSet<PathBuf>,
    /// The files that have changed since the class first had the student's record, or `None` if it
    /// never had it. The student may have some of these changes already, because an instructor's
    /// own commit leaves the record as it is. So this serves only for the notes.
    pub(super) changed: Option<BTreeSet<PathBuf>>,
    pub(super) published: Published,
}

/// Identifies the class's own commits in the student's repository. It is empty for the kit.
#[derive(Default)]
pub(super) struct Published {
    /// The student's remotes that are the class's repository.
    pub(super) remotes: BTreeSet<String>,
    /// The paths and blobs on all branches of the class, which a fork or a template copies. An
    /// empty blob stands for a removal.
    pub(super) changes: BTreeSet<(PathBuf, String)>,
}

impl Source {
    /// Returns the kit's files, as a new workspace would have them. `own` is the student's record.
    pub(super) fn of_kit(handout: &Handout, items: &[Item], own: &Record) -> Result<Self, String> {
        let mut latest = BTreeMap::from_iter(items.iter().map(|it| (it.path.clone(), it.clone())));
        // Cargo and Git need the files on disk.
        let record = git::with_temp_folder(|folder| {
            items.iter().try_for_each(|item| item.write(folder))?;
            prune_lockfile(folder);
            if let Some(lock) = latest.get_mut(Path::new(LOCK)) {
                lock.contents = checkout::read(&folder.join(LOCK))?;
            }
            Record::with_hashes_like(Some(own), handout, items, folder)
        })?;
        let mut versions = BTreeMap::new();
        for (path, item) in &latest {
            versions.insert(path.clone(), vec![checkout::with_lf(&item.contents)]);
        }
        Ok(Source {
            record,
            latest,
            versions,
            skipped: BTreeSet::new(),
            removed: BTreeSet::new(),
            changed: None,
            published: Published::default(),
        })
    }

    /// Returns whether a file has ever had these contents, apart from its line endings.
    pub(super) fn has_handed_out(&self, path: &Path, contents: &[u8]) -> bool {
        self.versions.get(path).is_some_and(|all| all.contains(&checkout::with_lf(contents)))
    }
}
