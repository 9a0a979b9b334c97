//! The `mrgen` binary, which generates input texts for tests and benchmarks.

use std::fs::{self, File};
use std::io::{self, BufWriter, Write};
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use clap::Parser;
use printing::escaped_name;

use super::program::{finish, start};
use crate::corpus::{Corpus, file_name};

/// Writes texts with the word frequencies of a natural language (Zipf's law).
/// The first eight files have the names of the course's books.
#[derive(Debug, Parser)]
#[command(name = "mrgen")]
struct GenerateOptions {
    /// Seed of the random texts. The same seed gives the same texts
    #[arg(long, default_value_t = 1)]
    seed: u64,
    /// Total size of all files in bytes. The suffixes k, M and G mean 10^3, 10^6
    /// and 10^9
    #[arg(long, default_value = "3300k", value_parser = parse_bytes)]
    bytes: usize,
    /// Number of files
    #[arg(long, default_value_t = 8, value_parser = clap::value_parser!(u32).range(1..))]
    files: u32,
    /// Folder for the files. mrgen creates it if it is missing, and replaces no file
    folder: PathBuf,
}

/// The entry point of `mrgen`.
pub fn generate() -> ExitCode {
    let options: GenerateOptions = start();
    finish("mrgen", write_files(&options))
}

fn write_files(options: &GenerateOptions) -> Result<(), String> {
    let folder = &options.folder;
    fs::create_dir_all(folder)
        .map_err(|error| format!("cannot create {}: {error}", escaped_name(folder)))?;
    let count = options.files as usize;
    // The sizes of the files add up to `options.bytes`, and differ by at most one byte.
    let size = |number| options.bytes * (number + 1) / count - options.bytes * number / count;
    let files = Vec::from_iter((0..count).map(|it| (folder.join(file_name(it)), size(it))));
    if files.iter().any(|(path, _)| path.exists()) {
        check_existing(&files, Corpus::new(options.seed))?;
    }
    let mut corpus = Corpus::new(options.seed);
    for (path, bytes) in &files {
        let written = if path.exists() {
            corpus.write(*bytes, &mut io::sink())
        } else {
            write_new(path, *bytes, &mut corpus)
        };
        written.map_err(|error| format!("cannot write {}: {error}", escaped_name(path)))?;
    }
    Ok(())
}

/// Checks that each of the files that exists already has its text. It could be a real book.
fn check_existing(files: &[(PathBuf, usize)], mut corpus: Corpus) -> Result<(), String> {
    for (path, bytes) in files {
        let mut text = Vec::new();
        corpus.write(*bytes, &mut text).expect("a vector takes all bytes");
        let Ok(metadata) = fs::metadata(path) else { continue };
        let name = escaped_name(path);
        let read = || fs::read(path).map_err(|error| format!("cannot read {name}: {error}"));
        if !metadata.is_file() || metadata.len() != text.len() as u64 || read()? != text {
            return Err(format!("{name} has different contents: remove it, or use another folder"));
        }
    }
    Ok(())
}

/// Leaves no incomplete file after an error, because the next run would refuse to replace it.
fn write_new(path: &Path, bytes: usize, corpus: &mut Corpus) -> io::Result<()> {
    let mut out = BufWriter::new(File::create_new(path)?);
    let written = corpus.write(bytes, &mut out).and_then(|()| out.flush());
    written.inspect_err(|_| _ = fs::remove_file(path))
}

/// Parses a number of bytes: `17`, `250k`, `1G`.
fn parse_bytes(text: &str) -> Result<usize, String> {
    let (digits, unit) = match text.chars().last() {
        Some('k') => (&text[..text.len() - 1], 1_000),
        Some('M') => (&text[..text.len() - 1], 1_000_000),
        Some('G') => (&text[..text.len() - 1], 1_000_000_000),
        _ => (text, 1),
    };
    let number: Option<usize> = digits.parse().ok();
    number
        .and_then(|number| number.checked_mul(unit))
        .ok_or_else(|| "expected a number of bytes, such as 17, 250k or 1G".into())
}
