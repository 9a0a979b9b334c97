//! Replays a failed run (any run with `LAB_RECORD=1`) to write its bundle of debugging files.
//!
//! In virtual time, the bundle costs nothing until a run fails. The tester then
//! repeats the run and records everything. In real time the bundle has only
//! what the run itself collected. If there is an error here, the bundle may be
//! missing, but the failure report is always printed.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use labrt::Clock;
use record::FailureKind;
use record::bundle::{FAILURE, FINDING, LOG, PAGE, SERVERS, STEPS, STORY};

use crate::driver::single_run::{Replay, RunSetup, StuckReporter, Test, run_once};
use crate::driver::{full_report, replay};
use crate::report::bundle::{self, Draft, Recording};
use crate::report::function_names::with_functions;
use crate::report::outcome::Outcome;
use crate::report::{failure_report, logging};
use tester_core::platform::OPEN_COMMAND;
use tester_core::replay::server_states::Window;
use tester_core::run::console;
use tester_core::run::locks::RunLock;
use tester_core::run::options::RunOptions;

/// The path of a bundle, and the result of pointing `latest` to it.
type WrittenBundle = (PathBuf, io::Result<()>);

const STATE_BUDGET_BYTES: usize = 2 << 20;

/// Runs are recorded one at a time, because they share one log.
pub(super) static RECORDING_LOCK: RunLock = RunLock::new();

/// If `LAB_BUNDLE` is set, writes the run's bundle, and prints its path or the error.
pub(crate) fn write_bundle(test: &Test, first: &Outcome, has_ended: bool) {
    let Some(folder) = &first.run().options.bundle else { return };
    // A stuck run never releases its shared lock, but then the process is about to exit.
    let clock = first.run().options.config.clock;
    let _level = (clock == Clock::Virtual && has_ended).then(|| logging::LEVEL_LOCK.lock());
    let _guard = RECORDING_LOCK.lock();
    // Ignore VERBOSE and RUST_LOG, because the bundle's log.txt has all debug lines anyway.
    let mut first = first.clone();
    first.run_mut().options.verbose = 0;
    first.run_mut().log.clear();
    let written = Draft::new(folder, first.run()).and_then(|draft| match clock {
        Clock::Virtual if RunOptions::edits().is_summary_only => {
            finish_bundle(&draft, &first, &first, None)
        }
        Clock::Virtual if labrt::is_out_of_memory() => finish_bundle(
            &draft,
            &first,
            &first,
            Some("the run fills the memory, so it is not replayed"),
        ),
        Clock::Virtual => record_replay(draft, test, &first, None),
        Clock::Real => {
            draft.write(LOG, logging::take_tail())?;
            finish_bundle(&draft, &first, &first, None)
        }
    });
    print_paths(folder, written);
}

fn print_paths(folder: &Path, written: io::Result<WrittenBundle>) {
    console::print(match written {
        Ok((path, Ok(()))) => {
            let page = path.join("history.html");
            let page = page.exists().then(|| format!("page {}\n", page.display()));
            let mut text = format!("bundle {}\n{}", path.display(), page.unwrap_or_default());
            let timeline = path.join(PAGE);
            if timeline.exists() {
                let quoted = printing::shell_quoted(timeline.as_os_str().as_encoded_bytes());
                text += &format!("    {OPEN_COMMAND} {quoted}\n");
            }
            text
        }
        Ok((path, Err(error))) => format!(
            "bundle {}\nLAB_BUNDLE={}: could not update `latest`: {error}\n",
            path.display(),
            folder.display()
        ),
        Err(error) => format!("LAB_BUNDLE={}: no bundle: {error}\n", folder.display()),
    });
}

/// Replays a virtual-time run, records everything and writes the bundle.
///
/// The first attempt enables all debug lines, which can change the run: for example, a line may
/// draw a random number. If the run differs, the function calls itself with a `log_warning` that
/// says so. This second attempt enables only the log levels of the original run.
fn record_replay(
    draft: Draft,
    test: &Test,
    first: &Outcome,
    log_warning: Option<String>,
) -> io::Result<WrittenBundle> {
    let mut options = first.run().options.clone();
    // Record backtraces too: they do not change the run.
    options.config.backtrace = true;
    let folder = options.bundle.clone().expect("`write_bundle` checked that LAB_BUNDLE is set");
    let has_states = first.failed().is_none_or(|failed| failed.explanation.has_states);
    let has_all_levels = log_warning.is_none();
    let (recording, replay) = prepare_replay(&draft, first, has_states, has_all_levels)?;
    let original = first.clone();
    let finish = Arc::new(move |again: &Outcome| {
        recording.finish(&draft)?;
        let warning = mismatch_warning(&original, again).or(log_warning.as_deref());
        if let Some(warning) = warning {
            console::print_wrapped(format!("warning: {warning}\n"));
        }
        finish_bundle(&draft, &original, again, warning)
    });
    let on_stuck: StuckReporter = {
        let (finish, folder) = (Arc::clone(&finish), folder.clone());
        Box::new(move |again| print_paths(&folder, finish(&again)))
    };
    let setup = RunSetup { replay: Some(replay), on_stuck: Some(on_stuck), ..RunSetup::default() };
    let again = run_once(test, &options, setup);
    if !has_all_levels || mismatch_warning(first, &again).is_none() {
        return finish(&again);
    }
    // The extra log lines changed the run, which makes the bundle useless. Retry without them.
    drop(finish);
    record_replay(Draft::new(&folder, first.run())?, test, first, Some(reduced_log_warning(&again)))
}

/// Returns the warning that the log is incomplete, because full logging changed the run.
pub(crate) fn reduced_log_warning(recorded: &Outcome) -> String {
    let line = recorded.run().log_side_effect.as_deref().unwrap_or("a debug line changes the run");
    format!("the tester leaves debug lines out of log.txt, because they change the run: {line}")
}

pub(crate) fn prepare_replay(
    draft: &Draft,
    first: &Outcome,
    has_states: bool,
    has_all_levels: bool,
) -> io::Result<(Recording, Replay)> {
    let window =
        Window { reads_on_role_change: true, ..replay::state_window(first, STATE_BUDGET_BYTES) };
    let recording = Recording::new(draft, first.run(), window.until, has_all_levels)?;
    let recorder = recording.recorder();
    // Let the recorder truncate all messages, such as a request with a large snapshot. The bundle's
    // trace stores only the beginning of each one anyway.
    let replay =
        Replay { recorder, state_window: has_states.then_some(window), truncated_bytes: u64::MAX };
    Ok((recording, replay))
}

/// Describes how the recorded run differs from the first one.
fn mismatch_warning(first: &Outcome, again: &Outcome) -> Option<&'static str> {
    if again.failure().is_none() && first.failure().is_some() {
        Some(
            "the recorded run of the same seed passes; \
             run the test with LAB_CHECK=1 to find out why",
        )
    } else if !have_same_cause(again, first) {
        Some(
            "the recorded run of the same seed fails differently; \
             run the test with LAB_CHECK=1 to find out why",
        )
    } else if again.run().stats.hash != first.run().stats.hash {
        Some(
            "the recorded run of the same seed has a different trace; \
             run the test with LAB_CHECK=1 to find out why",
        )
    } else {
        None
    }
}

/// Whether both runs failed in the same way. A stuck thread may have got further in one of them.
fn have_same_cause(one: &Outcome, other: &Outcome) -> bool {
    let is_stuck =
        |run: &Outcome| run.failed().is_some_and(|it| it.finding.kind == FailureKind::Stuck);
    one.failure() == other.failure() || (is_stuck(one) && is_stuck(other))
}

/// Writes the remaining files, and moves the bundle to its final path. The
/// backtraces, descriptions and attachments come from the run `again`. All other
/// data comes from the run `first`.
fn finish_bundle(
    draft: &Draft,
    first: &Outcome,
    again: &Outcome,
    warning: Option<&str>,
) -> io::Result<WrittenBundle> {
    let mut calls = String::new();
    let mut threads = String::new();
    for backtrace in again.failed().iter().flat_map(|failed| &failed.details.backtraces) {
        let text = if backtrace.panicked { &mut calls } else { &mut threads };
        text.push_str(&failure_report::format_backtrace(backtrace));
    }
    let servers = again.failed().map(|again| again.state_lines() + &again.description_lines());
    draft.write(SERVERS, bundle::truncate(&servers.unwrap_or_default()))?;
    if let Some(failed) = first.failed() {
        draft.write(FAILURE, bundle::truncate(&(full_report(failed) + &calls)))?;
        draft.write(FINDING, failed.finding.file())?;
        if let Some(summary) = &failed.explanation.summary {
            draft.write(STORY, summary.story.file())?;
            draft.write(STEPS, summary.all_steps(|text| with_functions(text, &[])))?;
        }
    }
    let mut files =
        Vec::from_iter(again.run().attachments.iter().map(|(name, it)| (&**name, &**it)));
    if first.run().is_virtual() {
        files.insert(0, ("threads.txt", threads.as_bytes()));
    }
    let mut left_out = Vec::new();
    for (name, contents) in files {
        if !draft.attach(name, contents)? {
            left_out.push(name.to_owned());
        }
    }
    bundle::write_metadata(draft, first, left_out.clone(), warning)?;
    if !draft.write_timeline()? {
        left_out.push(PAGE.to_owned());
        bundle::write_metadata(draft, first, left_out, warning)?;
    }
    draft.finish()
}
