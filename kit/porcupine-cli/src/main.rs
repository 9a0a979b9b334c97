//! The binary `porcupine`, which checks whether histories in files are
//! linearizable.
//!
//! It reads all files before it checks or writes anything, so an
//! invalid file stops it early. `args.rs` contains the command line, `text.rs` reads a file,
//! `subject.rs` contains a history with its model, `advice.rs` finds a forgotten initial value,
//! and `show.rs` contains the output.

mod advice;
mod args;
mod show;
mod subject;
mod text;

use std::path::PathBuf;
use std::process::ExitCode;
use std::time::{Duration, Instant};

use args::Args;
use porcupine::{Report, Verdict};
use printing::escaped_name;
use subject::Subject;

/// A history that has been checked.
struct Checked {
    file: PathBuf,
    model: args::ModelName,
    operations: usize,
    report: Report,
    /// The operation that makes the history not linearizable, if a full check has found
    /// it.
    reason: Option<String>,
    /// The time that the check took, without reading the file or writing the
    /// page.
    time: Duration,
}

fn main() -> ExitCode {
    match run(&Args::of_process()) {
        Ok(status) => ExitCode::from(status),
        Err(message) => {
            printing::error_line!("porcupine: {message}");
            ExitCode::from(2)
        }
    }
}

/// Checks the histories in the files of the arguments. Returns the exit status,
/// or an error message of one line.
fn run(args: &Args) -> Result<u8, String> {
    let subjects: Vec<Subject> =
        args.files.iter().map(|file| Subject::read(file, args)).collect::<Result<_, _>>()?;
    let mut checked = Vec::new();
    for (file, subject) in args.files.iter().zip(&subjects) {
        let start = Instant::now();
        let report = subject.check(args);
        let time = start.elapsed();
        if report.verdict == Verdict::Illegal
            && args.init == "nil"
            && let Some(advice) = subject.advice()
        {
            printing::error_line!("{}: {advice}", escaped_name(file));
        }
        if let Some(page) = &args.page {
            let written = subject.save_page(&file.to_string_lossy(), &report, page);
            written
                .map_err(|error| format!("{}: cannot be written: {error}", escaped_name(page)))?;
        }
        let (model, operations) = (subject.model(), subject.operations());
        let reason = if args.is_full() { subject.explain(&report) } else { None };
        checked.push(Checked { file: file.clone(), model, operations, report, reason, time });
    }
    let text = if args.json { show::json(&checked) } else { show::text(&checked, args.counts) };
    printing::to_stdout(text)?;
    Ok(status(&checked))
}

/// Returns the exit status: 1 if a history is not linearizable, else 2 if a check is
/// undecided, else 0.
fn status(checked: &[Checked]) -> u8 {
    let any = |verdict| checked.iter().any(|one| one.report.verdict == verdict);
    if any(Verdict::Illegal) {
        1
    } else if any(Verdict::Unknown) {
        2
    } else {
        0
    }
}
