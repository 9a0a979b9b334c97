//! The tester's logger, which writes debug lines in the format that `dslogs` reads.
//!
//! `VERBOSE=1` shows the records of the crate `log` down to the level `debug`.
//! `VERBOSE=2` also shows the level `trace`. `RUST_LOG` adds the lines that its
//! [`Filter`] selects.
//!
//! ```text
//! 012345 VOTE S1 gives S2 its vote in T3
//! ```
//!
//! A line has the time in tenths of milliseconds since the start of the run,
//! the topic (the target of the record), and the message, which begins with the
//! server.
//!
//! The lines of a passing test are not shown, as in libtest. With `--nocapture`
//! all lines are written immediately. Tests with debug lines run one at a time.
//! So they can share one buffer, and their lines never mix.
//!
//! A process has one logger and one level. If a test has installed its own logger before the first
//! run, that logger gets the lines, and keeps its level. A run that needs a different level has
//! the process to itself, because the level decides whether the arguments of a line are evaluated.

use std::collections::{BTreeSet, VecDeque};

use labrpc::logging::Filter;
use labrt::Clock;
use labrt::time::Duration;
use log::{LevelFilter, Log, Metadata, Record};
use real_lazy_static::lazy_static;

use crate::program::invocation::invocation;
use crate::report::bundle::Tail;
use crate::report::logger_conflict;
use tester_core::cluster::log_names;
use tester_core::run::allocator::outside_run;
use tester_core::run::console;
use tester_core::run::locks::{RunLock, Shared};
use tester_core::run::options::RunOptions;
use tester_core::run::printed::PrintBuffer;

lazy_static! {
    static ref RUST_LOG: Filter = Filter::from_env();
}

/// Whether the process has the tester's logger; `None` until the tester tries to install it.
static INSTALLED: Shared<Option<bool>> = Shared::new(None);

/// Runs at the default log level share this lock. Acquire it before the recording lock.
pub(crate) static LEVEL_LOCK: RunLock = RunLock::new();

/// Whether lines are dropped instead of shown.
static IS_MUTED: Shared<bool> = Shared::new(false);

/// Lines of the running test that are not written yet.
static PENDING_LINES: Shared<Option<PrintBuffer<TAIL_BYTES>>> = Shared::new(None);

/// The clock's time at the start of the run. In virtual time it is zero.
static START_TIME: Shared<Duration> = Shared::new(Duration::ZERO);

/// The log of the run that is being recorded.
static REPLAY_LOG: Shared<Option<Tail>> = Shared::new(None);

/// Whether the replay is in the part whose lines the bundle may keep.
static CAPTURES_REPLAY: Shared<bool> = Shared::new(false);

/// Whether that part has the lines of all levels.
static RECORDS_ALL_LEVELS: Shared<bool> = Shared::new(false);

/// The last lines of a real-time run, at all levels, if it may need a bundle.
static REAL_TIME_TAIL: Shared<Option<VecDeque<u8>>> = Shared::new(None);

/// The topics of the lines that the code under test has written.
static LAB_TOPICS: Shared<BTreeSet<String>> = Shared::new(BTreeSet::new());

/// Returns whether the code under test writes debug lines of this topic, such as `LEAD`.
/// If it does not, the test writes lines about what it sees from outside. Also returns true
/// if nobody reads debug lines.
pub fn lab_logs(topic: &str) -> bool {
    !log::log_enabled!(log::Level::Debug) || LAB_TOPICS.with(|topics| topics.contains(topic))
}

/// Remembers the topic if the line comes from the code under test.
fn remember_topic(record: &Record<'_>) {
    let file = printing::with_slashes(record.file().unwrap_or_default());
    if (file.contains("/src/") || file.starts_with("src/")) && !labrt::is_framework(&file) {
        LAB_TOPICS.with(|topics| {
            if !topics.contains(record.target()) {
                topics.insert(record.target().to_owned());
            }
        });
    }
}

/// The number of bytes of debug lines that a bundle keeps. A report keeps as many of the first too.
pub(crate) const TAIL_BYTES: usize = 8 << 20;

/// Returns the time since the start of the run, without side effects.
fn since_start() -> Duration {
    labrt::time::peek().saturating_sub(START_TIME.get())
}

fn format_line(record: &Record<'_>) -> String {
    let mut message = record.args().to_string();
    if let Some(server) = labrt::thread::server().filter(|_| record.target() != "TEST") {
        message = log_names::corrected(&message, server).unwrap_or(message);
    }
    let mut corrected = Record::builder();
    corrected.metadata(record.metadata().clone());
    labrpc::logging::line(since_start(), &corrected.args(format_args!("{message}")).build())
}

fn capture_line(bytes: &[u8]) {
    if labrt::replaying() {
        let t = since_start().as_nanos() as u64;
        REPLAY_LOG.with(|recorded| {
            let Some(log) = recorded else { return };
            log.add(t, bytes);
            if log.has_ended() {
                set_replay_capture(false);
            }
        });
    } else {
        REAL_TIME_TAIL.with(|tail| {
            let Some(tail) = tail else { return };
            let excess = (tail.len() + bytes.len()).saturating_sub(TAIL_BYTES);
            tail.drain(..excess.min(tail.len()));
            tail.extend(bytes);
        });
    }
}

/// Captures a replay's lines for the bundle, and shows all others. Each has its own log level.
struct TestLogger {
    /// The lowest level that `VERBOSE` shows.
    verbose: LevelFilter,
    prints_immediately: bool,
}

impl Log for TestLogger {
    fn enabled(&self, _: &Metadata<'_>) -> bool {
        true
    }

    fn log(&self, record: &Record<'_>) {
        // The macros of the real `log` have evaluated their arguments, but not formatted them.
        let _line = labrt::unobserved::Line::begin();
        remember_topic(record);
        let replaying = labrt::replaying();
        let is_kept =
            if replaying { CAPTURES_REPLAY.get() } else { REAL_TIME_TAIL.with(|it| it.is_some()) };
        if is_kept {
            let line = format_line(record);
            outside_run(|| capture_line(line.as_bytes()));
        }
        let is_new = if replaying { !labrt::unobserved::is_repeated() } else { !IS_MUTED.get() };
        if is_new && (record.level() <= self.verbose || RUST_LOG.matches(record)) {
            let line = format_line(record);
            if self.prints_immediately {
                printing::to_stderr(line);
            } else {
                let site = (record.file_static().unwrap_or("?"), record.line().unwrap_or(0));
                PENDING_LINES.with(|lines| lines.get_or_insert_default().add(site, &line));
            }
        }
    }

    fn flush(&self) {}
}

/// Returns whether the user has asked for debug lines.
pub(crate) fn is_enabled(options: &RunOptions) -> bool {
    level(options) != LevelFilter::Off
}

/// Returns whether debug lines are written immediately.
pub(crate) fn is_streaming(options: &RunOptions) -> bool {
    is_enabled(options) && invocation().is_uncaptured
}

/// Installs the logger, once per process and only if the options ask for lines.
pub(crate) fn install(options: &RunOptions) {
    if is_enabled(options) || options.bundle.is_some() {
        INSTALLED.with(|installed| _ = installed.get_or_insert_with(|| try_install(options)));
    }
}

/// Installs the logger. Returns false if the process has one already.
fn try_install(options: &RunOptions) -> bool {
    // Many environments set `RUST_LOG` for other programs, so it must not make a test fail.
    let is_optional = options.verbose == 0 && options.bundle.is_none();
    if is_optional && logger_conflict::user_code_installs_logger() {
        return false;
    }
    let logger =
        TestLogger { verbose: verbose_level(options), prints_immediately: is_streaming(options) };
    if log::set_boxed_logger(Box::new(logger)).is_err() {
        if is_optional {
            return false;
        }
        console::print_wrapped(
            "warning: the test has its own logger, so VERBOSE shows no debug lines, and the \
             log.txt of a bundle is empty\n",
        );
        return false;
    }
    if is_enabled(options) && !invocation().is_uncaptured && !invocation().shows_output() {
        console::print("note: add `-- --nocapture` to see the debug lines of tests that pass\n");
    }
    log::set_max_level(level(options));
    if is_optional {
        logger_conflict::restart_on_conflict();
    }
    true
}

/// Sets the lowest level of lines to format, unless the logger is the test's own.
fn set_level(level: LevelFilter) {
    if INSTALLED.get() == Some(true) {
        log::set_max_level(level);
    }
}

/// Runs `work` without showing the lines that would be written immediately. Their arguments are
/// still evaluated, as in a replay. A test with such lines runs alone.
pub(crate) fn run_muted<T>(options: &RunOptions, work: impl FnOnce() -> T) -> T {
    IS_MUTED.with(|is_muted| *is_muted = is_streaming(options));
    let result = work();
    IS_MUTED.with(|is_muted| *is_muted = false);
    result
}

/// Returns the lowest level of lines to show.
fn level(options: &RunOptions) -> LevelFilter {
    verbose_level(options).max(RUST_LOG.level())
}

fn verbose_level(options: &RunOptions) -> LevelFilter {
    match options.verbose {
        0 => LevelFilter::Off,
        1 => LevelFilter::Debug,
        _ => LevelFilter::Trace,
    }
}

/// Returns whether a run must capture its own log, because real time allows no replay.
pub(crate) fn captures_tail(options: &RunOptions) -> bool {
    options.bundle.is_some() && options.config.clock == Clock::Real
}

/// Keeps the lines of all levels until this is dropped. The caller has [`LEVEL_LOCK`] to itself.
pub(crate) struct TailCapture(());

impl TailCapture {
    pub(crate) fn start() -> Self {
        REAL_TIME_TAIL.with(|tail| *tail = Some(VecDeque::new()));
        set_level(LevelFilter::Trace);
        TailCapture(())
    }
}

impl Drop for TailCapture {
    fn drop(&mut self) {
        REAL_TIME_TAIL.with(Option::take);
        set_level(level(RunOptions::from_env()));
    }
}

/// Starts to write the lines of a replay to this file. The caller has [`LEVEL_LOCK`] to itself.
/// Without `has_all_levels`, the replay has only the lines that the first run had.
pub(crate) fn start_recording(log: Tail, has_all_levels: bool) -> Recording {
    REPLAY_LOG.with(|recorded| *recorded = Some(log));
    RECORDS_ALL_LEVELS.with(|records| *records = has_all_levels);
    Recording(())
}

/// Sets whether the lines of a replay are formatted and kept.
pub(crate) fn set_replay_capture(is_on: bool) {
    CAPTURES_REPLAY.with(|keeps| *keeps = is_on);
    let has_all = is_on && RECORDS_ALL_LEVELS.get();
    set_level(if has_all { LevelFilter::Trace } else { level(RunOptions::from_env()) });
}

pub(crate) struct Recording(());

impl Recording {
    pub(crate) fn take(&self) -> Tail {
        REPLAY_LOG.with(Option::take).expect("a recording ends once")
    }
}

impl Drop for Recording {
    fn drop(&mut self) {
        REPLAY_LOG.with(Option::take);
        set_replay_capture(false);
    }
}

/// Takes the last lines of the real-time run that has just ended.
pub(crate) fn take_tail() -> Vec<u8> {
    REAL_TIME_TAIL.with(|tail| tail.as_mut().map(std::mem::take)).unwrap_or_default().into()
}

/// Begins a run, and drops the lines of the previous run.
pub(crate) fn start(options: &RunOptions) {
    PENDING_LINES.with(Option::take);
    log_names::forget_groups();
    if options.config.clock == Clock::Real {
        REAL_TIME_TAIL.with(|tail| tail.as_mut().map(VecDeque::clear));
        START_TIME.with(|start| *start = labrt::time::peek());
    }
}

/// Returns the lines of the run that has just ended.
pub(crate) fn pending_lines() -> String {
    PENDING_LINES.with(|lines| lines.as_mut().map(|it| it.printed().text)).unwrap_or_default()
}
