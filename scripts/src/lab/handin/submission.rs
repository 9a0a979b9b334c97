//! Reads the code of one student from a folder or an archive.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::io::{self, Cursor};
use std::path::{Path, PathBuf};
use std::sync::LazyLock;

use anyhow::{Result, anyhow, bail};
use catalog::course::COURSE;
use handout::record;

use super::archive::{self, Kind, ReadContents, Visitor};
use super::letter_case;

const MAX_FILE_BYTES: u64 = 1 << 20;

/// Maximum (files, bytes) of Rust code, and separately of other files for `include_str!`.
const TOTAL_LIMITS: (usize, usize) = (1000, 16 << 20);

const MAX_NESTED_ARCHIVE_BYTES: u64 = 256 << 20;

const MAX_LISTED_FILES: usize = 5;

/// The folders of the labs in all years.
static LAB_FOLDERS: LazyLock<BTreeSet<String>> = LazyLock::new(|| {
    let editions = COURSE.editions.iter();
    editions.flat_map(|year| year.labs_and_extras().map(|lab| year.package(lab))).collect()
});

/// The code of a student.
#[derive(Debug, Default)]
pub struct Submission {
    /// The year of its workspace.
    pub year: Option<u16>,
    /// The folders of the labs that it has.
    pub labs: BTreeSet<String>,
    /// The source files, with paths such as `raft/src/lib.rs`.
    pub files: BTreeMap<PathBuf, Vec<u8>>,
    /// The files in the `src` folders that do not count, each with the reason.
    pub left_out: BTreeMap<PathBuf, &'static str>,
}

/// Collects the source files while visiting the entries of a submission.
#[derive(Default)]
struct Scanner {
    /// For each folder that has labs, its code.
    code_by_root: BTreeMap<PathBuf, Submission>,
    year_by_root: BTreeMap<PathBuf, u16>,
    /// For the `src` folder of each lab, its path as the student has spelled it.
    src_dir_spellings: BTreeMap<PathBuf, PathBuf>,
    /// The files and bytes of Rust code, and of other files.
    files_and_bytes: [(usize, usize); 2],
    nested_archives: Vec<PathBuf>,
}

impl Submission {
    /// Reads a folder or an archive. The error says why it cannot be graded.
    pub fn open(path: &Path) -> Result<Self> {
        let entries = |visit: Visitor<'_>| match path.metadata()? {
            data if data.is_dir() => {
                archive::walk_folder(path, &|at, all| prune_non_source(path, at, all), visit)
            }
            data if data.is_file() => archive::walk(File::open(path)?, visit),
            _ => Err(io::Error::other("it is neither a folder nor a file")),
        };
        let read = || {
            let found = Scanner::scan(&entries)?;
            // Learning platforms put what a student has uploaded into a folder or an archive.
            let ([inner], true) = (&found.nested_archives[..], found.code_by_root.is_empty())
            else {
                return Ok(found);
            };
            let mut bytes = None;
            entries(&mut |path, _, contents| {
                if path == inner {
                    bytes = contents(MAX_NESTED_ARCHIVE_BYTES)?;
                }
                Ok(())
            })?;
            let bytes = bytes.ok_or(io::Error::other("its archive is larger than 256 MiB"))?;
            Scanner::scan(&|visit| archive::walk(Cursor::new(&bytes), visit))
        };
        // An error of `zip` prints its cause itself, so a context would repeat that cause.
        read().map_err(|error: io::Error| anyhow!("cannot be read: {error}"))?.into_submission()
    }

    /// Returns a line about the files that do not count.
    pub fn warning(&self) -> Option<String> {
        let shown =
            |(path, why): (&PathBuf, _)| format!("{} ({why})", printing::escaped_name(path));
        let mut names: Vec<String> =
            self.left_out.iter().take(MAX_LISTED_FILES).map(shown).collect();
        let more = self.left_out.len() - names.len();
        names.extend((more > 0).then(|| format!("and {more} more")));
        (!names.is_empty()).then(|| format!("left out: {}", names.join(", ")))
    }

    /// Returns the name and source location of a static in which a lab's state could survive a crash.
    pub fn static_with_state(&self, lab: &str) -> Option<String> {
        let mut files = Vec::from_iter(&self.files);
        files.retain(|(path, _)| path.starts_with(lab) && is_rust(path));
        files.sort_by_key(|(path, _)| **path != Path::new(lab).join("src/lib.rs"));
        let text = |(path, text): (&PathBuf, &Vec<u8>)| {
            let name = printing::with_slashes(&path.to_string_lossy()).into_owned();
            (name, String::from_utf8_lossy(text).into_owned())
        };
        lints::static_with_state(files.into_iter().map(text).collect())
    }

    /// Returns why the code of a lab is incomplete. It may compile all the same.
    pub fn packing_defect(&self, lab: &str) -> Option<String> {
        let is_code = |path: &Path| path.starts_with(lab) && is_rust(path) && !is_hidden(path);
        if let Some((path, why)) = self.left_out.iter().find(|(path, _)| is_code(path)) {
            return Some(format!("{} is left out: {why}", printing::escaped_name(path)));
        }
        if let Some(mismatch) = letter_case::mismatch(&self.files, lab) {
            return Some(mismatch);
        }
        let has_root = self.files.contains_key(&Path::new(lab).join("src/lib.rs"));
        (self.labs.contains(lab) && !has_root).then(|| format!("{lab}/src/lib.rs is missing"))
    }
}

impl Scanner {
    fn scan(entries: &dyn Fn(Visitor<'_>) -> io::Result<()>) -> io::Result<Self> {
        let mut found = Scanner::default();
        entries(&mut |path, kind, contents| found.add(path, kind, contents))?;
        Ok(found)
    }

    fn add(&mut self, path: &Path, kind: Kind, contents: ReadContents<'_>) -> io::Result<()> {
        let (folder, source) = split_at_lab(path);
        if folder.parent().is_some_and(is_ignored) || source.is_some() && is_ignored(&folder) {
            return Ok(());
        }
        let Some((lab, source)) = source else {
            let name = path.file_name().unwrap_or_default().to_string_lossy();
            if kind == Kind::Other && LAB_FOLDERS.contains(&*name) {
                return Err(io::Error::other("a lab must be a folder, not a link"));
            } else if kind == Kind::File && name == record::NAME {
                let text = contents(MAX_FILE_BYTES)?.unwrap_or_default();
                let text = text.trim_prefix("\u{feff}".as_bytes());
                let record: serde_json::Value = serde_json::from_slice(text).unwrap_or_default();
                let year = record["year"].as_u64().and_then(|year| u16::try_from(year).ok());
                self.year_by_root.extend(year.map(|year| (path.with_file_name(""), year)));
            } else if kind == Kind::File && archive::stem(&name).is_some() && !is_hidden(path) {
                self.nested_archives.push(path.to_owned());
            }
            return Ok(());
        };
        let spelled: PathBuf = path.iter().take(folder.iter().count() + 2).collect();
        let other = self.src_dir_spellings.insert(folder.join(&lab), spelled.clone());
        if let Some(other) = other.filter(|other| *other != spelled) {
            let other = printing::escaped_name(&other);
            return Err(io::Error::other(format!("there is also {other}: keep one of them")));
        }
        let code = self.code_by_root.entry(folder).or_default();
        code.labs.insert(lab);
        let (count, size) = &mut self.files_and_bytes[usize::from(!is_rust(&source))];
        let why = match kind {
            Kind::Folder => return Ok(()),
            _ if is_hidden(&source) => "its name begins with a dot",
            Kind::Other => "it is a link",
            Kind::File if *count >= TOTAL_LIMITS.0 || *size >= TOTAL_LIMITS.1 => "too many files",
            Kind::File => match contents(MAX_FILE_BYTES)? {
                None => "it is larger than 1 MiB",
                Some(bytes) => {
                    (*count, *size) = (*count + 1, *size + bytes.len());
                    code.files.insert(source, bytes);
                    return Ok(());
                }
            },
        };
        code.left_out.insert(source, why);
        Ok(())
    }

    /// Returns the code that is nearest to the top. Deeper folders are copies, such as a backup.
    fn into_submission(mut self) -> Result<Submission> {
        let depth = |top: &PathBuf| top.iter().count();
        let min_depth = self.code_by_root.keys().map(depth).min();
        self.code_by_root.retain(|top, _| Some(depth(top)) == min_depth);
        let candidates = if self.code_by_root.is_empty() {
            self.nested_archives
        } else {
            self.code_by_root.keys().cloned().collect()
        };
        if let [first, second, ..] = &candidates[..] {
            let [first, second] = [first, second].map(printing::escaped_name);
            bail!("has both {first} and {second}: keep one of them");
        }
        let (top, code) = self.code_by_root.pop_first().unwrap_or_default();
        Ok(Submission { year: self.year_by_root.get(&top).copied(), ..code })
    }
}

/// Splits `a/raft/src/lib.rs` into `a`, the lab, and `raft/src/lib.rs`. Returns other paths whole.
/// `Raft/Src` works on macOS and Windows, so it means the same.
fn split_at_lab(path: &Path) -> (PathBuf, Option<(String, PathBuf)>) {
    let names: Vec<_> = path.iter().map(|name| name.to_string_lossy().to_lowercase()).collect();
    let lab = names.windows(2).position(|pair| LAB_FOLDERS.contains(&pair[0]) && pair[1] == "src");
    let Some(lab) = lab else { return (path.to_owned(), None) };
    let mut source = Path::new(&names[lab]).join("src");
    source.extend(path.iter().skip(lab + 2));
    (path.iter().take(lab).collect(), Some((names[lab].clone(), source)))
}

/// Returns whether a folder has the name of a lab, and its `src`.
pub fn is_lab(folder: &Path) -> bool {
    let name = Path::new(folder.file_name().unwrap_or_default());
    let is_source = |inside: &Path| split_at_lab(&name.join(inside)).1.is_some();
    let entries = || fs::read_dir(folder).into_iter().flatten().flatten();
    is_source("src".as_ref()) && entries().any(|entry| is_source(entry.file_name().as_ref()))
}

/// Keeps the entries of a folder that may lead to code, so that logs and builds cost no time.
fn prune_non_source(top: &Path, folder: &Path, entries: &mut Vec<PathBuf>) {
    let is_source = |path: &Path| split_at_lab(path).1.is_some();
    let is_lab = |path: &PathBuf| is_lab(&top.join(path));
    if is_source(folder) {
        return;
    }
    if entries.iter().any(|path| is_source(path)) {
        entries.retain(|path| is_source(path));
    } else if entries.iter().any(is_lab) {
        entries.retain(|path| is_lab(path) || path.ends_with(record::NAME));
    } else {
        entries.retain(|path| !is_ignored(path) || path.ends_with(record::NAME));
    }
}

/// Returns whether a tool has made a folder, and not the student.
fn is_ignored(folder: &Path) -> bool {
    is_hidden(folder) || folder.iter().any(|name| name == "__MACOSX" || name == "target")
}

fn is_hidden(path: &Path) -> bool {
    path.iter().any(|name| name.as_encoded_bytes().starts_with(b"."))
}

fn is_rust(path: &Path) -> bool {
    path.extension().is_some_and(|end| end == "rs")
}

#[cfg(test)]
mod tests {
    use std::io::Write;

    use super::*;
    use handout::contents::Item;

    fn items(files: &[(&str, &[u8])]) -> Vec<Item> {
        let item = |&(path, contents): &(&str, &[u8])| Item {
            path: path.into(),
            contents: contents.to_vec(),
            is_students: true,
            is_program: false,
        };
        files.iter().map(item).collect()
    }

    /// Writes the raw header names, because the `tar` crate rejects dangerous paths.
    fn tar_gz(files: &[(&str, &[u8])]) -> Vec<u8> {
        let mut tar = tar::Builder::new(Vec::new());
        for (name, contents) in files {
            let mut header = tar::Header::new_gnu();
            header.as_old_mut().name[..name.len()].copy_from_slice(name.as_bytes());
            header.set_size(contents.len() as u64);
            header.set_cksum();
            tar.append(&header, *contents).unwrap();
        }
        let mut packed = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
        packed.write_all(&tar.into_inner().unwrap()).unwrap();
        packed.finish().unwrap()
    }

    fn open(bytes: &[u8]) -> Result<Submission> {
        let file = tempfile::NamedTempFile::new().unwrap();
        fs::write(&file, bytes).unwrap();
        Submission::open(file.path())
    }

    #[test]
    fn every_archive_format_gives_the_same_code() {
        let log = vec![b'x'; 2 << 20];
        let files: [(&str, &[u8]); 7] = [
            ("a/my labs/.handout.json", br#"{"year": 2026}"#),
            ("a/my labs/raft/src/lib.rs", b"mod a;"),
            ("a/my labs/raft/src/._lib.rs", b"\0"),
            ("a/my labs/raft/src/debug.log", &log),
            ("a/my labs/raft/tests/main.rs", b"other tests"),
            ("a/my labs/old/raft/src/lib.rs", b"a backup"),
            ("__MACOSX/a/raft/src/._lib.rs", b"\0"),
        ];
        let folder = tempfile::tempdir().unwrap();
        items(&files).iter().try_for_each(|item| item.write(folder.path())).unwrap();
        let windows_paths = files.map(|(name, _)| name.replace('/', "\\"));
        let windows_paths: Vec<_> =
            windows_paths.iter().zip(files).map(|(name, (_, text))| (&**name, text)).collect();
        let zip = archive::zip(&items(&files));
        let packings =
            [&zip, &tar_gz(&files), &tar_gz(&windows_paths), &tar_gz(&[("up/lab.zip", &zip)])];
        for found in
            packings.map(|bytes| open(bytes)).into_iter().chain([Submission::open(folder.path())])
        {
            let found = found.unwrap();
            assert_eq!(
                found.files,
                BTreeMap::from([("raft/src/lib.rs".into(), b"mod a;".to_vec())])
            );
            assert_eq!((found.year, found.packing_defect("raft")), (Some(2026), None));
            assert!(found.warning().unwrap().contains("debug.log (it is larger than 1 MiB)"));
        }
    }

    #[test]
    fn invalid_archives_are_rejected_with_a_reason() {
        let good = tar_gz(&[("raft/src/lib.rs", b"mod a;")]);
        for (bytes, reason) in [
            (&b"Rar!\x1a\x07"[..], "it is not a folder, or a zip, tar or tar.gz archive"),
            (&good[..good.len() - 6], "cannot be read: "),
            (&tar_gz(&[("raft/src/../../../x", b"")]), "../x leads out of the archive"),
            (&tar_gz(&[("a/raft/src/a.rs", b""), ("b/raft/src/a.rs", b"")]), "has both a and b"),
            (&tar_gz(&[("1.zip", b""), ("2.zip", b"")]), "has both 1.zip and 2.zip"),
        ] {
            let error = open(bytes).unwrap_err().to_string();
            assert!(error.contains(reason), "{error}");
        }
        let files = [("raft/src/lib.rs", &b"mod a;"[..]), ("raft/src/A.rs", b"")];
        let reason = open(&tar_gz(&files)).unwrap().packing_defect("raft").unwrap();
        assert!(reason.contains("A.rs must have the name"), "{reason}");
        let names: Vec<_> = (0..=1000).map(|number| format!("raft/src/{number}.rs")).collect();
        let many: Vec<_> = names.iter().map(|name| (&**name, &b""[..])).collect();
        let reason = open(&tar_gz(&many)).unwrap().packing_defect("raft").unwrap();
        assert!(reason.ends_with("1000.rs is left out: too many files"), "{reason}");
    }

    /// Returns a zip archive of 70 times `//`, which claims this method. The data are in Deflate64,
    /// where the last code for a length has 16 more bits. In Deflate it has none.
    fn zip_with_method(method: u8) -> Vec<u8> {
        let mut zip = zip::ZipWriter::new(Cursor::new(Vec::new()));
        let stored = zip::write::SimpleFileOptions::default();
        let stored = stored.compression_method(zip::CompressionMethod::Stored);
        zip.start_file("raft/src/lib.rs", stored).unwrap();
        zip.write_all(b"\xd3\x1f\x45\x04\x00\x00").unwrap();
        let mut bytes = zip.finish().unwrap().into_inner();
        let directory = bytes.windows(4).position(|word| word == b"PK\x01\x02").unwrap();
        for start in [8, directory + 10] {
            bytes[start] = method;
            bytes[start + 6..][..4].copy_from_slice(&0x583c_c955_u32.to_le_bytes());
            bytes[start + 14] = 140;
        }
        bytes
    }

    #[test]
    fn deflate64_is_read_and_another_method_gets_advice() {
        let code = open(&zip_with_method(9)).unwrap();
        assert_eq!(code.files[Path::new("raft/src/lib.rs")], b"//".repeat(70));
        let error = open(&zip_with_method(14)).unwrap_err().to_string();
        assert!(error.contains("lib.rs: its compression is unusual: pack it again"), "{error}");
    }

    #[test]
    fn the_folders_of_a_lab_may_have_capitals() {
        let files: [(&str, &[u8]); 2] = [("KVRaft/Src/lib.rs", b""), ("raft/src/lib.rs", b"")];
        let folder = tempfile::tempdir().unwrap();
        items(&files).iter().try_for_each(|item| item.write(folder.path())).unwrap();
        for code in [open(&tar_gz(&files)), Submission::open(folder.path())] {
            let paths = code.unwrap().files.into_keys();
            assert!(paths.eq(["kvraft/src/lib.rs", "raft/src/lib.rs"].map(PathBuf::from)));
        }
        let error = open(&tar_gz(&[files[1], ("Raft/src/a.rs", b"")])).unwrap_err().to_string();
        assert!(error.ends_with("Raft/src/a.rs: there is also raft/src: keep one of them"));
    }

    #[cfg(unix)]
    #[test]
    fn links_are_not_followed() {
        let scratch = tempfile::tempdir().unwrap();
        let (alice, secret) = (scratch.path().join("alice"), scratch.path().join("grades"));
        items(&[("raft/src/lib.rs", b"")])[0].write(&alice).unwrap();
        fs::write(&secret, "").unwrap();
        let link = |to: &Path, name| std::os::unix::fs::symlink(to, alice.join(name)).unwrap();
        link("alice@laptop.1234".as_ref(), "raft/src/.#lib.rs");
        assert_eq!(Submission::open(&alice).unwrap().packing_defect("raft"), None);
        link(&secret, "raft/src/a.rs");
        let found = Submission::open(&alice).unwrap();
        assert_eq!(found.files.len(), 1);
        assert_eq!(
            found.packing_defect("raft").unwrap(),
            "raft/src/a.rs is left out: it is a link"
        );
        link(&alice.join("raft"), "kvraft");
        let error = Submission::open(&alice).unwrap_err().to_string();
        assert!(error.contains("kvraft: a lab must be a folder"));
    }
}
