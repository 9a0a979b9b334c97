//! Lists what a folder or an archive contains, and writes archives.
//!
//! Only the download of a class is unpacked to the disk, and without links. So no name in an
//! archive can lead to a file of this machine.

use std::fs::{self, File};
use std::io::{self, Cursor, Read, Seek, Write};
use std::path::{Path, PathBuf};

use flate2::read::MultiGzDecoder;
use handout::contents::Item;
use zip::write::SimpleFileOptions;

const MAX_ENTRIES: usize = 100_000;

/// The size limit for archives that must be read in full: tar files and class downloads.
const MAX_STREAM_BYTES: u64 = 2 << 30;

/// Archive extensions, the longest first.
const EXTENSIONS: [&str; 4] = [".tar.gz", ".tgz", ".tar", ".zip"];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Kind {
    Folder,
    File,
    /// A link could lead to a file of the instructor, and a named pipe would wait forever.
    Other,
}

/// Returns the contents of a file, or `None` if it has more than this number of bytes.
pub(crate) type ReadContents<'a> = &'a mut dyn FnMut(u64) -> io::Result<Option<Vec<u8>>>;

/// Called with the relative path, kind and contents of each entry.
pub(crate) type Visitor<'a> = &'a mut dyn FnMut(&Path, Kind, ReadContents<'_>) -> io::Result<()>;

/// Returns the name of an archive without its extension, and `None` for other names.
pub fn stem(name: &str) -> Option<&str> {
    let lower = name.to_ascii_lowercase();
    EXTENSIONS.iter().find_map(|end| lower.strip_suffix(end)).map(|stem| &name[..stem.len()])
}

/// Visits the entries of a folder in the order of their names. `prune` gets the path of a folder
/// with its entries, and removes those that do not matter.
pub(crate) fn walk_folder(
    top: &Path,
    prune: &dyn Fn(&Path, &mut Vec<PathBuf>),
    visit: Visitor<'_>,
) -> io::Result<()> {
    let (mut pending, mut count) = (vec![PathBuf::new()], 0);
    while let Some(folder) = pending.pop() {
        let entries =
            fs::read_dir(top.join(&folder)).map_err(|error| error_with_path(&folder, &error))?;
        let paths = entries.map(|entry| Ok(folder.join(entry?.file_name())));
        let mut paths = paths.collect::<io::Result<Vec<_>>>()?;
        paths.sort();
        prune(&folder, &mut paths);
        count += paths.len();
        check_entry_count(count)?;
        for path in paths {
            let data = fs::symlink_metadata(top.join(&path))
                .map_err(|error| error_with_path(&path, &error))?;
            let kind = entry_kind(data.is_dir(), data.is_file());
            let mut contents = |limit| read_limited(File::open(top.join(&path))?, limit);
            visit(&path, kind, &mut contents).map_err(|error| error_with_path(&path, &error))?;
            pending.extend(data.is_dir().then_some(path));
        }
    }
    Ok(())
}

/// Visits the entries of an archive. Detects the format by content, because people rename files.
pub(crate) fn walk(mut file: impl Read + Seek, visit: Visitor<'_>) -> io::Result<()> {
    let mut start = Vec::new();
    (&mut file).take(512).read_to_end(&mut start)?;
    file.rewind()?;
    match start[..] {
        [b'P', b'K', ..] => walk_zip(file, visit),
        [0x1f, 0x8b, ..] => walk_tar(MultiGzDecoder::new(file), visit),
        _ if start.get(257..262) == Some(b"ustar") => walk_tar(file, visit),
        _ => Err(io::Error::other("it is not a folder, or a zip, tar or tar.gz archive")),
    }
}

/// Writes the files of an archive into an empty folder.
pub fn unpack(file: impl Read + Seek, folder: &Path) -> io::Result<()> {
    let mut bytes_left = MAX_STREAM_BYTES;
    walk(file, &mut |path, kind, contents| {
        let destination = folder.join(path);
        match kind {
            Kind::Folder => fs::create_dir_all(destination),
            Kind::Other => Err(io::Error::other("it is a link")),
            Kind::File => {
                let bytes =
                    contents(bytes_left)?.ok_or(io::Error::other("there are more than 2 GiB"))?;
                bytes_left -= bytes.len() as u64;
                fs::create_dir_all(destination.parent().unwrap_or(folder))?;
                // The file of one student must not replace that of another.
                File::create_new(destination)?.write_all(&bytes)
            }
        }
    })
}

fn walk_zip(file: impl Read + Seek, visit: Visitor<'_>) -> io::Result<()> {
    let mut archive = zip::ZipArchive::new(file)?;
    check_entry_count(archive.len())?;
    for index in 0..archive.len() {
        let entry = archive.by_index_raw(index)?;
        // Many programs write UTF-8 without saying so. Windows writes an old code page.
        let path = match str::from_utf8(entry.name_raw()) {
            Ok(name) => sanitize_path(name.as_bytes())?,
            Err(_) => sanitize_path(entry.name()?.as_bytes())?,
        };
        let kind = entry_kind(entry.is_dir(), !entry.is_symlink());
        let method = entry.compression();
        drop(entry);
        let mut contents = |limit| {
            if !zip::SUPPORTED_COMPRESSION_METHODS.contains(&method) {
                let advice = "pack it again with the usual one, Deflate";
                return Err(io::Error::other(format!("its compression is unusual: {advice}")));
            }
            read_limited(archive.by_index(index)?, limit)
        };
        visit(&path, kind, &mut contents).map_err(|error| error_with_path(&path, &error))?;
    }
    Ok(())
}

fn walk_tar(stream: impl Read, visit: Visitor<'_>) -> io::Result<()> {
    let mut stream = stream.take(MAX_STREAM_BYTES);
    let mut read = || {
        for (index, entry) in tar::Archive::new(&mut stream).entries()?.enumerate() {
            check_entry_count(index + 1)?;
            let mut entry = entry?;
            let (path, form) = (sanitize_path(&entry.path_bytes())?, entry.header().entry_type());
            let kind = entry_kind(form.is_dir(), form.is_file());
            let mut contents = |limit| read_limited(&mut entry, limit);
            visit(&path, kind, &mut contents).map_err(|error| error_with_path(&path, &error))?;
        }
        // The checksum is at the end.
        io::copy(&mut stream, &mut io::sink()).map(drop)
    };
    let done = read();
    if stream.limit() == 0 {
        return Err(io::Error::other("it unpacks to more than 2 GiB: leave out `target`"));
    }
    done
}

/// Returns the path for a name in an archive. Some programs on Windows write backslashes.
fn sanitize_path(name: &[u8]) -> io::Result<PathBuf> {
    let name = String::from_utf8_lossy(name);
    let parts = name.split(['/', '\\']).filter(|part| !["", "."].contains(part));
    if parts.clone().any(|part| part == "..") {
        return Err(io::Error::other(format!("the name {name} leads out of the archive")));
    }
    Ok(parts.collect())
}

fn entry_kind(is_folder: bool, is_file: bool) -> Kind {
    match (is_folder, is_file) {
        (true, _) => Kind::Folder,
        (_, true) => Kind::File,
        _ => Kind::Other,
    }
}

fn check_entry_count(entries: usize) -> io::Result<()> {
    if entries > MAX_ENTRIES {
        return Err(io::Error::other(format!("it has more than {MAX_ENTRIES} files")));
    }
    Ok(())
}

/// Reads a file without trusting its declared size. Returns `None` if it exceeds `limit`.
fn read_limited(file: impl Read, limit: u64) -> io::Result<Option<Vec<u8>>> {
    let mut bytes = Vec::new();
    file.take(limit + 1).read_to_end(&mut bytes)?;
    Ok((bytes.len() as u64 <= limit).then_some(bytes))
}

fn error_with_path(path: &Path, error: &io::Error) -> io::Error {
    io::Error::other(format!("{}: {error}", Path::new(".").join(path).display()))
}

/// Returns a zip archive with these files. The same files give the same bytes.
pub fn zip(items: &[Item]) -> Vec<u8> {
    let write = || {
        let mut archive = zip::ZipWriter::new(Cursor::new(Vec::new()));
        for Item { path, contents, is_program, .. } in items {
            let mode = if *is_program { 0o755 } else { 0o644 };
            let name = printing::with_slashes(&path.to_string_lossy()).into_owned();
            archive.start_file(name, SimpleFileOptions::default().unix_permissions(mode))?;
            archive.write_all(contents)?;
        }
        Ok::<_, io::Error>(archive.finish()?.into_inner())
    };
    write().expect("files with different names fit an archive in memory")
}
