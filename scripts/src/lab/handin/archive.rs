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

/// The largest number of entries in a submission.
const MAX_ENTRIES: usize = 100_000;

/// The largest size in bytes of an archive that must be read from its start to its end: a tar
/// archive, or the download of a class.
const MAX_STREAM: u64 = 2 << 30;

/// The ends of the names of archives, the longest first.
const ENDINGS: [&str; 4] = [".tar.gz", ".tgz", ".tar", ".zip"];

/// What an entry is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::lab) enum Kind {
    Folder,
    File,
    /// A link could lead to a file of the instructor, and a named pipe would wait forever.
    Other,
}

/// Returns the contents of a file, or `None` if it has more than this number of bytes.
pub(in crate::lab) type Contents<'a> = &'a mut dyn FnMut(u64) -> io::Result<Option<Vec<u8>>>;

/// Gets each entry: its path from the top, its kind and its contents.
pub(in crate::lab) type Visitor<'a> =
    &'a mut dyn FnMut(&Path, Kind, Contents<'_>) -> io::Result<()>;

/// Returns the name of an archive without its ending, and `None` for other names.
pub(in crate::lab) fn stem(name: &str) -> Option<&str> {
    let lower = name.to_ascii_lowercase();
    ENDINGS.iter().find_map(|end| lower.strip_suffix(end)).map(|stem| &name[..stem.len()])
}

/// Visits the entries of a folder in the order of their names. `choose` gets the path of a folder
/// with its entries, and removes those that do not matter.
pub(in crate::lab) fn of_folder(
    top: &Path,
    choose: &dyn Fn(&Path, &mut Vec<PathBuf>),
    visit: Visitor<'_>,
) -> io::Result<()> {
    let (mut pending, mut count) = (vec![PathBuf::new()], 0);
    while let Some(folder) = pending.pop() {
        let entries = fs::read_dir(top.join(&folder)).map_err(|error| at(&folder, &error))?;
        let paths = entries.map(|entry| Ok(folder.join(entry?.file_name())));
        let mut paths = paths.collect::<io::Result<Vec<_>>>()?;
        paths.sort();
        choose(&folder, &mut paths);
        count += paths.len();
        check_count(count)?;
        for path in paths {
            let data = fs::symlink_metadata(top.join(&path)).map_err(|error| at(&path, &error))?;
            let kind = kind(data.is_dir(), data.is_file());
            let mut contents = |limit| up_to(File::open(top.join(&path))?, limit);
            visit(&path, kind, &mut contents).map_err(|error| at(&path, &error))?;
            pending.extend(data.is_dir().then_some(path));
        }
    }
    Ok(())
}

/// Visits the entries of an archive. Its first bytes tell the format, because people rename files.
pub(in crate::lab) fn of_archive(mut file: impl Read + Seek, visit: Visitor<'_>) -> io::Result<()> {
    let mut start = Vec::new();
    (&mut file).take(512).read_to_end(&mut start)?;
    file.rewind()?;
    match start[..] {
        [b'P', b'K', ..] => of_zip(file, visit),
        [0x1f, 0x8b, ..] => of_tar(MultiGzDecoder::new(file), visit),
        _ if start.get(257..262) == Some(b"ustar") => of_tar(file, visit),
        _ => Err(io::Error::other("it is no folder, and no zip, tar or tar.gz archive")),
    }
}

/// Writes the files of an archive into an empty folder.
pub(in crate::lab) fn unpack(file: impl Read + Seek, folder: &Path) -> io::Result<()> {
    let mut room = MAX_STREAM;
    of_archive(file, &mut |path, kind, contents| {
        let place = folder.join(path);
        match kind {
            Kind::Folder => fs::create_dir_all(place),
            Kind::Other => Err(io::Error::other("it is a link")),
            Kind::File => {
                let bytes = contents(room)?.ok_or(io::Error::other("there are more than 2 GiB"))?;
                room -= bytes.len() as u64;
                fs::create_dir_all(place.parent().unwrap_or(folder))?;
                // The file of one student must not replace that of another.
                File::create_new(place)?.write_all(&bytes)
            }
        }
    })
}

fn of_zip(file: impl Read + Seek, visit: Visitor<'_>) -> io::Result<()> {
    let mut archive = zip::ZipArchive::new(file)?;
    check_count(archive.len())?;
    for index in 0..archive.len() {
        let entry = archive.by_index_raw(index)?;
        // Many programs write UTF-8 without saying so. Windows writes an old code page.
        let path = match str::from_utf8(entry.name_raw()) {
            Ok(name) => inside(name.as_bytes())?,
            Err(_) => inside(entry.name()?.as_bytes())?,
        };
        let kind = kind(entry.is_dir(), !entry.is_symlink());
        let method = entry.compression();
        drop(entry);
        let mut contents = |limit| {
            if !zip::SUPPORTED_COMPRESSION_METHODS.contains(&method) {
                let advice = "pack it again with the usual one, Deflate";
                return Err(io::Error::other(format!("its compression is unusual: {advice}")));
            }
            up_to(archive.by_index(index)?, limit)
        };
        visit(&path, kind, &mut contents).map_err(|error| at(&path, &error))?;
    }
    Ok(())
}

fn of_tar(stream: impl Read, visit: Visitor<'_>) -> io::Result<()> {
    let mut stream = stream.take(MAX_STREAM);
    let mut read = || {
        for (index, entry) in tar::Archive::new(&mut stream).entries()?.enumerate() {
            check_count(index + 1)?;
            let mut entry = entry?;
            let (path, form) = (inside(&entry.path_bytes())?, entry.header().entry_type());
            let kind = kind(form.is_dir(), form.is_file());
            let mut contents = |limit| up_to(&mut entry, limit);
            visit(&path, kind, &mut contents).map_err(|error| at(&path, &error))?;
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
fn inside(name: &[u8]) -> io::Result<PathBuf> {
    let name = String::from_utf8_lossy(name);
    let parts = name.split(['/', '\\']).filter(|part| !["", "."].contains(part));
    if parts.clone().any(|part| part == "..") {
        return Err(io::Error::other(format!("the name {name} leads out of the archive")));
    }
    Ok(parts.collect())
}

fn kind(is_folder: bool, is_file: bool) -> Kind {
    match (is_folder, is_file) {
        (true, _) => Kind::Folder,
        (_, true) => Kind::File,
        _ => Kind::Other,
    }
}

fn check_count(entries: usize) -> io::Result<()> {
    if entries > MAX_ENTRIES {
        return Err(io::Error::other(format!("it has more than {MAX_ENTRIES} files")));
    }
    Ok(())
}

/// Reads a file, whatever size its archive claims.
fn up_to(file: impl Read, limit: u64) -> io::Result<Option<Vec<u8>>> {
    let mut bytes = Vec::new();
    file.take(limit + 1).read_to_end(&mut bytes)?;
    Ok((bytes.len() as u64 <= limit).then_some(bytes))
}

fn at(path: &Path, error: &io::Error) -> io::Error {
    io::Error::other(format!("{}: {error}", Path::new(".").join(path).display()))
}

/// Returns a zip archive with these files. The same files give the same bytes.
pub(in crate::lab) fn zip(items: &[Item]) -> Vec<u8> {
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
