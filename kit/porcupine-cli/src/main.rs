//! Checks whether histories in files are linearizable.
//!
//! Reads all files before checking or writing anything, so that invalid input fails early.

mod args;
mod history_file;
mod init_hint;
mod input;
mod output;

use std::path::PathBuf;
use std::process::ExitCode;
use std::time::{Duration, Instant};

use args::Args;
use history_file::HistoryFile;
use porcupine::{Report, Verdict};
use printing::escaped_name;

/// The result of checking one file.
struct CheckResult {
    file: PathBuf,
    model: args::ModelName,
    operations: usize,
    report: Report,
    /// Describes the first operation that cannot be linearized, if a full check found one.
    reason: Option<String>,
    /// The duration of the check, excluding reading the file and writing the page.
    time: Duration,
}

fn main() -> ExitCode {
    match run(&Args::from_env()) {
        Ok(status) => ExitCode::from(status),
        Err(message) => {
            printing::error_line!("porcupine: {message}");
            ExitCode::from(2)
        }
    }
}

/// Checks the given files. Returns the exit status, or a one-line error message.
fn run(args: &Args) -> Result<u8, String> {
    let histories: Vec<_> =
        args.files.iter().map(|file| HistoryFile::read(file, args)).collect::<Result<_, _>>()?;
    let mut results = Vec::new();
    for (file, (loaded, one_register)) in args.files.iter().zip(&histories) {
        let start = Instant::now();
        let mut report = loaded.check(args);
        let time = start.elapsed();
        let mut is_ambiguous = false;
        if let Some(one_register) =
            one_register.as_ref().filter(|_| report.verdict != Verdict::Unknown)
        {
            let other = one_register.check(args).verdict;
            is_ambiguous = other != report.verdict;
            if is_ambiguous {
                printing::error_line!(
                    "{}: the history is {} if each value is [key value], but {} if one register \
                     holds these pairs: pass --independent or --one-register",
                    escaped_name(file),
                    output::verdict_text(report.verdict),
                    output::verdict_text(other)
                );
                report.verdict = Verdict::Unknown;
                for partition in &mut report.partitions {
                    partition.verdict = Verdict::Unknown;
                }
            }
        }
        if report.verdict == Verdict::Illegal
            && args.init == "nil"
            && let Some(advice) = loaded.init_hint()
        {
            printing::error_line!("{}: {advice}", escaped_name(file));
        }
        if !is_ambiguous && let Some(page) = &args.page {
            let written = loaded.save_page(&file.to_string_lossy(), &report, page);
            written
                .map_err(|error| format!("{}: cannot be written: {error}", escaped_name(page)))?;
        }
        let (model, operations) = (loaded.model(), loaded.operation_count());
        let reason =
            if args.is_full_check() && !is_ambiguous { loaded.explain(&report) } else { None };
        results.push(CheckResult { file: file.clone(), model, operations, report, reason, time });
    }
    let text = if args.json {
        output::format_json(&results)
    } else {
        output::format_text(&results, args.counts)
    };
    printing::to_stdout(text)?;
    Ok(exit_status(&results))
}

/// Returns the exit status: 1 if a history is not linearizable, else 2 if a check is
/// undecided, else 0.
fn exit_status(results: &[CheckResult]) -> u8 {
    let any = |verdict| results.iter().any(|result| result.report.verdict == verdict);
    if any(Verdict::Illegal) {
        1
    } else if any(Verdict::Unknown) {
        2
    } else {
        0
    }
}
