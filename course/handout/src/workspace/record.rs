//! Reads and writes `.handout.json`, which records a workspace's labs and original file hashes.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

use catalog::edition::Edition;
use serde::de::DeserializeOwned;
use serde::ser::{Serialize, SerializeMap, Serializer};
use serde_json::{Map, Value};

use crate::files::item::Item;
use crate::files::originals::README;
use crate::files::{checkout, git, links};
use crate::lab_selection::Handout;

/// The name of the file.
pub const NAME: &str = catalog::RECORD_FILE;

/// The latest version of the file format.
const FORMAT_VERSION: u32 = 1;

/// The contents of the file.
#[derive(Clone, Debug)]
pub struct Record {
    pub(crate) year: u16,
    labs: Vec<String>,
    solved_labs: Vec<String>,
    pub(crate) has_walkthroughs: bool,
    kit_hashes: BTreeMap<PathBuf, String>,
    /// The original hashes of the student's files.
    pub(crate) skeleton_hashes: BTreeMap<PathBuf, String>,
}

impl Record {
    /// Creates the record of a handout. Its files must already be in the folder.
    pub fn new(handout: &Handout, items: &[Item], folder: &Path) -> Result<Self, String> {
        Self::with_hashes_like(None, handout, items, folder)
    }

    /// Like [`Self::new`], but with the hash algorithm of an earlier record.
    pub(crate) fn with_hashes_like(
        earlier: Option<&Record>,
        handout: &Handout,
        items: &[Item],
        folder: &Path,
    ) -> Result<Self, String> {
        let hash = |is_students| {
            let items = items.iter().filter(|item| item.is_students == is_students);
            let paths = items.map(|item| PathBuf::from(links::to_slash(&item.path)));
            hash_files(folder, earlier, paths.collect())
        };
        Ok(Record {
            year: handout.edition.year,
            labs: handout.labs.iter().map(|lab| lab.package.to_owned()).collect(),
            solved_labs: handout.solved.iter().map(|&package| package.to_owned()).collect(),
            has_walkthroughs: true,
            kit_hashes: hash(false)?,
            skeleton_hashes: hash(true)?,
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
                kit_hashes: parse_field(&fields, "kit").map_err(damaged)?,
                skeleton_hashes: parse_field::<Option<_>>(&fields, "skeletons")
                    .map_err(damaged)?
                    .unwrap_or_default(),
            }),
        }
    }

    /// Writes the record into a folder.
    pub fn write(&self, folder: &Path) -> Result<(), String> {
        checkout::write_if_changed(&folder.join(NAME), &self.to_item().contents)
    }

    pub(crate) fn to_item(&self) -> Item {
        let text = serde_json::to_string_pretty(self).expect("all keys are texts") + "\n";
        Item { path: NAME.into(), contents: text.into(), is_students: false, is_program: false }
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

    /// Returns the student's files that the kit has handed out.
    pub(crate) fn skeletons(&self) -> impl Iterator<Item = &PathBuf> {
        self.skeleton_hashes.keys()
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
}

impl Serialize for Record {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut fields = serializer.serialize_map(None)?;
        fields.serialize_entry("format", &FORMAT_VERSION)?;
        fields.serialize_entry("year", &self.year)?;
        fields.serialize_entry("labs", &self.labs)?;
        fields.serialize_entry("with_solution", &self.solved_labs)?;
        fields.serialize_entry("walkthroughs", &self.has_walkthroughs)?;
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
pub(crate) fn hash_files(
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
