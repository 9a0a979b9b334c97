//! Reads and writes `.handout.json`, which records a workspace's labs and original file hashes.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

use serde::de::DeserializeOwned;
use serde::ser::{Serialize, SerializeMap, Serializer};
use serde_json::{Map, Value};

use crate::edition::Edition;
use crate::item::Item;
use crate::lab_selection::Handout;
use crate::originals::{README, README_ORIGINAL};
use crate::own_packages::{self, ROOT_MANIFEST};
use crate::{checkout, git, links, root_manifest};

/// The name of the file.
pub const NAME: &str = ".handout.json";

pub(crate) const FIRST_COMMIT_MESSAGE: &str = "Start of the labs";

/// The latest version of the file format.
const FORMAT_VERSION: u32 = 1;

/// The contents of the file.
#[derive(Debug)]
pub struct Record {
    pub(crate) year: u16,
    labs: Vec<String>,
    solved_labs: Vec<String>,
    pub(crate) has_walkthroughs: bool,
    /// The labs whose source files are from a release without labstd.
    pre_labstd_labs: Vec<String>,
    kit_hashes: BTreeMap<PathBuf, String>,
    /// The original hashes of the student's files.
    skeleton_hashes: BTreeMap<PathBuf, String>,
}

impl Record {
    /// Creates the record of a handout. Its files must already be in the folder.
    pub fn new(handout: &Handout, items: &[Item], folder: &Path) -> Result<Self, String> {
        Self::new_or_updated(handout, items, folder, None)
    }

    /// Creates a record. `update` has the old record, and the student's files that were written.
    pub(crate) fn new_or_updated(
        handout: &Handout,
        items: &[Item],
        folder: &Path,
        update: Option<(&Record, &[&Path])>,
    ) -> Result<Self, String> {
        let name = |item: &Item| PathBuf::from(links::to_slash(&item.path));
        let (students, kit): (Vec<_>, Vec<_>) = items.iter().partition(|item| item.is_students);
        let old = update.map(|(old, _)| old);
        let mut kit = hash_files(folder, old, kit.into_iter().map(name).collect())?;
        // The README in the folder may have edits.
        kit.insert(README.into(), kit[Path::new(README_ORIGINAL)].clone());
        // `Cargo.toml` may have the student's members.
        if let Some(hash) = kit.get_mut(Path::new(ROOT_MANIFEST)) {
            *hash = git::hash_of(folder, &own_packages::root_manifest(items).contents, hash)?;
        }
        let is_unedited = |item: &&Item| {
            update.is_none_or(|(_, written)| {
                written.contains(&&*item.path) || item.matches_disk(folder)
            })
        };
        let mut skeletons = update.map(|(old, _)| old.skeleton_hashes.clone()).unwrap_or_default();
        skeletons.extend(hash_files(
            folder,
            old,
            students.into_iter().filter(is_unedited).map(name).collect(),
        )?);
        Ok(Record {
            year: handout.edition.year,
            labs: handout.labs.iter().map(|lab| lab.package.to_owned()).collect(),
            solved_labs: handout.solved.iter().map(|&package| package.to_owned()).collect(),
            has_walkthroughs: update.is_none_or(|(old, _)| old.has_walkthroughs),
            pre_labstd_labs: update.map(|(old, _)| old.pre_labstd_labs.clone()).unwrap_or_default(),
            kit_hashes: kit,
            skeleton_hashes: skeletons,
        })
    }

    /// Returns whether a folder has a record, so that it can be updated.
    pub(crate) fn exists_in(folder: &Path) -> bool {
        folder.join(NAME).exists()
    }

    /// Reads the record in a folder.
    pub fn read(folder: &Path) -> Result<Self, String> {
        let path = folder.join(NAME);
        let shown = printing::escaped_name(folder).into_owned();
        let text = fs::read(&path).map_err(|error| {
            format!("{shown} is not a workspace from scripts/handout: cannot read {NAME}: {error}")
        })?;
        Self::parse(&text, &format!("{shown}/{NAME}"))
    }

    /// Parses a record. An error calls it `name`.
    pub(crate) fn parse(text: &[u8], name: &str) -> Result<Self, String> {
        let damaged = |error| format!("{name} is damaged: {error}");
        let fields = serde_json::from_slice(text).map_err(|error| damaged(error.to_string()))?;
        // A file without this field has the format 1.
        match parse_field::<Option<u32>>(&fields, "format").map_err(damaged)? {
            Some(format) if format > FORMAT_VERSION => Err(format!(
                "{name} has the format {format}, but this version of the kit reads only \
                 {FORMAT_VERSION}: use a newer version"
            )),
            _ => Ok(Record {
                year: parse_field(&fields, "year").map_err(damaged)?,
                labs: parse_field(&fields, "labs").map_err(damaged)?,
                solved_labs: parse_field(&fields, "with_solution").map_err(damaged)?,
                has_walkthroughs: parse_field::<Option<_>>(&fields, "walkthroughs")
                    .map_err(damaged)?
                    .unwrap_or(true),
                pre_labstd_labs: parse_field::<Option<_>>(&fields, "before_labstd")
                    .and_then(|labs| labs.map_or_else(|| parse_field(&fields, "labs"), Ok))
                    .map_err(damaged)?,
                kit_hashes: parse_field(&fields, "kit").map_err(damaged)?,
                skeleton_hashes: parse_field::<Option<_>>(&fields, "skeletons")
                    .map_err(damaged)?
                    .unwrap_or_default(),
            }),
        }
    }

    /// Writes the record into a folder.
    pub fn write(&self, folder: &Path) -> Result<(), String> {
        let text = serde_json::to_string_pretty(self).expect("all keys are texts") + "\n";
        checkout::write_if_changed(&folder.join(NAME), text.as_bytes(), false)
    }

    /// Returns the handout that this record describes.
    pub fn handout(&self) -> Result<Handout, String> {
        let edition = Edition::of(self.year)?;
        let solved = edition.choose_solved(&self.solved_labs)?;
        Ok(Handout { edition, labs: edition.choose(&self.labs)?, solved })
    }

    /// Returns the folders of the labs. Unlike [`Self::handout`], it accepts the record of a later
    /// release, which may have new labs.
    pub(crate) fn lab_folders(&self) -> BTreeSet<String> {
        self.labs.iter().map(|package| self.folder_of(package)).collect()
    }

    /// Returns whether the lab in this folder comes with a solution.
    pub(crate) fn is_solved(&self, folder: &str) -> bool {
        self.solved_labs.iter().any(|package| self.folder_of(package) == folder)
    }

    /// Returns a lab's name in this year, such as `shardmaster` for `shardctrler` in 2020.
    fn folder_of(&self, package: &str) -> String {
        let edition = Edition::until(self.year);
        edition.lab_in(package).map_or(package.to_owned(), |lab| edition.package(lab))
    }

    /// Returns the hash that a file had when it was handed out.
    pub(crate) fn hash_of(&self, path: &Path) -> Option<&String> {
        self.kit_hashes.get(path).or(self.skeleton_hashes.get(path))
    }

    /// Returns the files that belong to the kit.
    pub fn kit_files(&self) -> impl Iterator<Item = &PathBuf> {
        self.kit_hashes.keys()
    }

    pub(crate) fn has_kit_file(&self, path: &Path) -> bool {
        self.kit_hashes.contains_key(path)
    }

    pub(crate) fn hash_of_kit_file(&self, path: &Path) -> Option<&str> {
        self.kit_hashes.get(path).map(String::as_str)
    }

    /// Returns whether the source files of a lab are from a release without labstd.
    pub(crate) fn predates_labstd(&self, package: &str) -> bool {
        self.pre_labstd_labs.iter().any(|lab| lab == package)
    }

    /// Records that a lab's source files are now from this release.
    pub(crate) fn mark_migrated(&mut self, package: &str) {
        self.pre_labstd_labs.retain(|lab| lab != package);
    }

    /// Returns the student's files that the kit has handed out.
    pub(crate) fn skeletons(&self) -> impl Iterator<Item = &PathBuf> {
        self.skeleton_hashes.keys()
    }

    pub(crate) fn skeleton_hash(&self, path: &Path) -> Option<&String> {
        self.skeleton_hashes.get(path)
    }

    /// Returns the student's files that are still as they were handed out.
    pub(crate) fn unedited_files(&self, folder: &Path) -> Result<BTreeSet<PathBuf>, String> {
        self.unedited_among(folder, self.skeletons())
    }

    /// Returns those of these files that are still as they were handed out.
    pub(crate) fn unedited_among<'a>(
        &self,
        folder: &Path,
        paths: impl Iterator<Item = &'a PathBuf>,
    ) -> Result<BTreeSet<PathBuf>, String> {
        let is_file =
            |path: &&PathBuf| folder.join(path).symlink_metadata().is_ok_and(|it| it.is_file());
        let recorded = paths.filter(|path| self.hash_of(path).is_some());
        let found = hash_files(folder, Some(self), recorded.filter(is_file).cloned().collect())?;
        let same = found.into_iter().filter(|(path, hash)| self.hash_of(path) == Some(hash));
        Ok(same.map(|(path, _)| path).collect())
    }

    /// Recovers the skeleton hashes that a legacy record lacks from the workspace's first commit.
    /// Skips labs that are already started: an edited file may not work with a later release's.
    pub(crate) fn recover_skeletons(&mut self, folder: &Path) -> Result<(), String> {
        if !self.skeleton_hashes.is_empty() {
            return Ok(());
        }
        let handout = self.handout()?;
        let lab = |path: &Path| handout.lab_at(path).map(|lab| lab.package);
        let mut first = git::first_commit_files(folder, FIRST_COMMIT_MESSAGE);
        first.retain(|(path, _)| {
            !self.has_kit_file(path) && lab(path).is_some_and(|lab| !handout.is_solved(lab))
        });
        self.skeleton_hashes = first.into_iter().collect();
        let unedited = self.unedited_files(folder)?;
        // An earlier update may have added lines to the manifest.
        let is_edited =
            |path: &&PathBuf| !unedited.contains(*path) && !path.ends_with("Cargo.toml");
        let started: Vec<_> = self.skeletons().filter(is_edited).map(|path| lab(path)).collect();
        self.skeleton_hashes.retain(|path, _| !started.contains(&lab(path)));
        Ok(())
    }

    /// Returns the kit's files that differ from the recorded ones, except the README.
    pub(crate) fn differing(&self, folder: &Path) -> Result<Vec<PathBuf>, String> {
        let present = self.kit_hashes.keys().filter(|path| folder.join(path).is_file()).cloned();
        let mut differing = Vec::new();
        for (path, hash) in hash_files(folder, Some(self), present.collect())? {
            if hash != self.kit_hashes[&path] && path != Path::new(README) {
                differing.push(path);
            }
        }
        Ok(differing)
    }

    /// Returns the kit's files that were modified in more than their whitespace, except the README.
    /// Files that an interrupted update has already replaced count as unchanged, so that the user
    /// can retry.
    pub fn changed(&self, folder: &Path, new: &[Item]) -> Result<Vec<PathBuf>, String> {
        let mut changed = Vec::new();
        for path in self.differing(folder)? {
            let original = &self.kit_hashes[&path];
            let own = checkout::read(&folder.join(&path))?;
            let is_same = |text: &[u8]| {
                checkout::without_whitespace(text) == checkout::without_whitespace(&own)
            };
            let is_unedited = new.iter().any(|item| item.path == path && is_same(&item.contents))
                || git::run(folder, ["cat-file", "blob", original], "")
                    .is_ok_and(|it| is_same(&it))
                // The history of a download may lack the original, so only its hash is known.
                || git::has_hash(folder, &checkout::without_trailing_whitespace(&own), original)?
                || path == Path::new(ROOT_MANIFEST)
                    && root_manifest::is_unedited(folder, self, new)?;
            if !is_unedited {
                changed.push(path);
            }
        }
        Ok(changed)
    }
}

impl Serialize for Record {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut fields = serializer.serialize_map(None)?;
        fields.serialize_entry("format", &FORMAT_VERSION)?;
        fields.serialize_entry("year", &self.year)?;
        fields.serialize_entry("labs", &self.labs)?;
        fields.serialize_entry("with_solution", &self.solved_labs)?;
        fields.serialize_entry("walkthroughs", &self.has_walkthroughs)?;
        fields.serialize_entry("before_labstd", &self.pre_labstd_labs)?;
        fields.serialize_entry("kit", &self.kit_hashes)?;
        fields.serialize_entry("skeletons", &self.skeleton_hashes)?;
        fields.end()
    }
}

/// Reads a field of the file. A missing field counts as `null`.
fn parse_field<T: DeserializeOwned>(fields: &Map<String, Value>, name: &str) -> Result<T, String> {
    let value = fields.get(name).unwrap_or(&Value::Null);
    T::deserialize(value).map_err(|error| format!("field `{name}`: {error}"))
}

/// Returns Git's hashes of these files, with LF line endings. They use the algorithm of `record`,
/// because the workspace's repository may have a different one.
fn hash_files(
    folder: &Path,
    record: Option<&Record>,
    paths: Vec<PathBuf>,
) -> Result<BTreeMap<PathBuf, String>, String> {
    let text = |path: &PathBuf| path.to_str().expect("the kit's names are UTF-8").to_owned() + "\n";
    let input: String = paths.iter().map(text).collect();
    let arguments = ["-c", "core.autocrlf=input", "hash-object", "--stdin-paths"];
    let sample = record.and_then(|record| record.hash_of_kit_file(README.as_ref()));
    let output = git::run_in_temp_repo(folder, sample, &arguments, &input)?;
    let output = String::from_utf8(output).expect("hashes are ASCII");
    Ok(paths.into_iter().zip(output.lines().map(str::to_owned)).collect())
}
