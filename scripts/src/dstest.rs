//! `dstest` runs tests of the labs many times. It reports which tests fail, how often
//! they fail, and how to replay a failure.
//!
//! ```console
//! $ scripts/dstest -n 1000 2A 2B 2C 2D
//! ```
//!
//! The course's teaching assistants wrote a script of the same name. dstest has its
//! options, its file names and its table. The tests run in virtual time or in real time.
//! In virtual time a run takes milliseconds, so one process makes many runs (`LAB_RUNS`).
//! If a run fails, dstest runs the same seed again, which repeats the failure. It keeps
//! the debug lines of the second run as the log, and a bundle that explains the failure
//! (`docs/bundle.md`). It also prints the command that repeats the run. In real time
//! (`--real`) a process makes one run, and its output is the log.
//!
//! # The stages of a batch
//!
//! 1. `workspace` builds and lists the tests; `names` finds the tests that the user
//!    names.
//! 2. `scheduler` cuts each test's seeds into chunks, which the workers of `batch` take.
//! 3. `runner` starts a `process` that makes the runs of a chunk. The process writes the
//!    results into the file that `LAB_REPORT` names, and `verdicts` judges them,
//!    together with the process's status and output. A process stops at
//!    its first failure; the remaining seeds go back to the scheduler.
//! 4. For a failed run, `replay` produces the log and the bundle, and `logs` keeps them.
//!    dstest keeps only the first logs and bundles of each kind of failure. After that, the tester
//!    skips its own replay too, which it needs only for the report.
//! 5. `results` collects the figures and the failures, and writes the JSON file; `table`
//!    and `junit` write the other output.
//!
//! # Source files
//!
//! The files that other commands also use are in `toolbox::runner`. These are dstest's own:
//!
//! | file | contents |
//! |---|---|
//! | `options` | the command line |
//! | `scheduler` | which runs come next |
//! | `batch` | the workers |
//! | `progress`, `colours`, `table` | the output |
//!
//! # Not supported
//!
//! dstest accepts `--race` and ignores it, because safe Rust has no data races. In Go the
//! race detector also helps to find code that depends on the order of events. Here the
//! simulator finds such code: at random locks and sends, it switches to another thread
//! (`LAB_PREEMPT`).

mod batch;
mod colours;
mod options;
mod progress;
mod scheduler;
mod table;

use std::hash::{BuildHasher, Hasher, RandomState};
use std::io::IsTerminal;
use std::path::PathBuf;
use std::process::ExitCode;
use std::time::SystemTime;

use anyhow::{Context, Result, bail};
use batch::Batch;
use catalog::edition::is_of_other_years;
use colours::Colours;
use options::{Options, Subcommands};
use printing::escaped_name;
use record::code::Present;
use toolbox::backup::{Writer, has_added_field};
use toolbox::past_runs::store;
use toolbox::plural::pluralize;
use toolbox::runner::lock::Lock;
use toolbox::runner::logs::LogFolder;
use toolbox::runner::names::{self, Years};
use toolbox::runner::results::Results;
use toolbox::runner::stop::StopFlag;
use toolbox::runner::workspace::{Test, Workspace};
use toolbox::runner::{Clock, Runner, coverage, environment, junit, packages, replay};
use toolbox::{files, root};

/// The exit status if a test failed, or if the user interrupted the batch.
const EXIT_FAILED: u8 = 1;

/// The exit status if no test could run, or if results or output could not be written.
const EXIT_ERROR: u8 = 2;

/// Runs the program. Its exit status is 0 if all tests passed, 1 if a test failed or
/// the user interrupted the batch, and 2 if the batch could not run.
pub fn main() -> ExitCode {
    environment::print_if_runner();
    let cli = options::parse(std::env::args_os());
    let colours = Colours::for_stdout();
    let status = match cli.command {
        Some(Subcommands::Merge { files, json, junit, coverage }) => {
            merge(&files, &Outputs { json, junit }, coverage, colours)
        }
        None => run(&cli.options, colours),
    };
    status.unwrap_or_else(|error| {
        printing::error_line!("error: {error:#}");
        ExitCode::from(EXIT_ERROR)
    })
}

/// Runs `dstest TESTS...`.
fn run(options: &Options, colours: Colours) -> Result<ExitCode> {
    let files = Outputs { json: options.json.clone(), junit: options.junit.clone() };
    let output = options.output_folder();
    let _lock = Lock::acquire(&output)?;
    if options.race {
        progress::print_line(&colours.yellow(
            "--race has no effect: dstest uses no race detector, because safe Rust has no data \
             races. The simulator varies the order of events by preemption (LAB_PREEMPT)",
        ));
    }
    let (manifest, is_here) = match &options.manifest_path {
        Some(manifest) => (manifest.clone(), false),
        None => root::find().map(|root| (root.folder.join("Cargo.toml"), root.contains_cwd))?,
    };
    let workspace = Workspace {
        manifest,
        release: options.release,
        features: options.features.arguments(),
        target: None,
    };
    // Ask Cargo now: the user may edit `Cargo.toml` while the batch runs.
    let metadata = workspace.metadata()?;
    let began = SystemTime::now();
    let years = Years::new(metadata.year(), options.year);
    let tests = packages::build(&options.tests, years, &workspace, &metadata)?;
    let tests =
        without_ignored(options, years, names::select_fuzzy(&options.tests, years, &tests)?)?;
    files.check_writable()?;
    let stop = StopFlag::on_signals()?;
    let mut runner = Runner::new(options.clock(), options.timeout(), stop.clone())
        .context("cannot create a temporary folder")?;
    runner.servers_as_processes = options.processes;
    let variable = |name: &str| std::env::var(name).ok();
    let manifest = (!is_here).then_some(&workspace.manifest);
    let replay = replay::CommandBuilder::new(options.clock(), &workspace, manifest, variable)
        .with_processes(options.processes);
    print_source_warnings(&tests);
    print_batch_header(options, &tests);
    let batch = Batch::new(options, &tests, &runner, &replay, LogFolder::new(output), colours);
    let (results, fatal_error) = batch.run(&first_seeds(options, &tests));
    let mut stored = Ok(());
    if options.clock() == Clock::Virtual {
        let (root, target) = (&metadata.workspace_root, &metadata.target_directory);
        stored = store::save(root, target, began, &tests, &results, None, false);
    }
    print_results(&results, options.timing, options.coverage, colours);
    let present = Present::at(&metadata.workspace_root);
    if results.runs() > 0 && tests.iter().any(|test| !present.has_code(&test.source_hashes)) {
        printing::error_line!("note: these results are for the code before your last change");
    }
    let status = finish(&results, &files, stop.interrupted());
    match fatal_error {
        Some(error) => bail!("cannot run a test: {error}"),
        None => stored.map_err(Into::into).and(status),
    }
}

/// Removes the tests that `cargo test` would skip too, and prints their names.
fn without_ignored(options: &Options, years: Years, tests: Vec<Test>) -> Result<Vec<Test>> {
    // Tests of other years are selected only by an explicit name, so run them even if ignored.
    let is_asked_for = |test: &Test| years.has_lab(&test.package) && is_of_other_years(test.name());
    let runs = |test: &Test| options.should_run(test) || is_asked_for(test);
    let (kept, left_out): (Vec<_>, Vec<_>) = tests.into_iter().partition(runs);
    let ignored = Vec::from_iter(left_out.iter().filter(|test| test.is_ignored).map(Test::name));
    let note = format!("ignored: {}; --include-ignored runs them", ignored.join(", "));
    match (kept.is_empty(), ignored.is_empty()) {
        (true, true) => bail!("none of these tests is ignored: leave out --ignored"),
        (true, false) => bail!("no test is left to run; {note}"),
        (false, false) => printing::error_line!("{note}"),
        (false, true) => {}
    }
    Ok(kept)
}

fn first_seeds(options: &Options, tests: &[Test]) -> Vec<u64> {
    // `RandomState` has random keys, so the hash of an empty input is a random number.
    let random = || RandomState::new().build_hasher().finish();
    tests.iter().map(|_| options.seed_start.unwrap_or_else(random)).collect()
}

/// Prints the warnings about the sources, which the processes of a batch have no time to read.
fn print_source_warnings(tests: &[Test]) {
    let mut shown = Vec::new();
    for of_binary in tests.chunk_by(|one, next| one.binary == next.binary) {
        for line in of_binary[0].source_warnings().lines().map(str::to_owned) {
            if !shown.contains(&line) {
                printing::error_line!("{line}");
                shown.push(line);
            }
        }
    }
}

fn print_batch_header(options: &Options, tests: &[Test]) {
    let shard = options.shard.map(|shard| format!(", shard {}/{}", shard.index, shard.count));
    printing::error_line!(
        "{} x {}{}, {}, {}",
        pluralize(tests.len() as u64, "test"),
        pluralize(options.iter, "run"),
        shard.unwrap_or_default(),
        describe_clocks(options, tests),
        pluralize(options.workers(), "worker"),
    );
}

/// Describes the tests' clock and kind of servers, as far as they are known before the run.
fn describe_clocks(options: &Options, tests: &[Test]) -> String {
    let always_real = tests.iter().filter(|test| names::needs_real_clock(test)).count();
    match options.clock() {
        Clock::Real if options.processes => "real clock, servers as processes".to_owned(),
        Clock::Virtual if always_real == 0 => "virtual clock".to_owned(),
        Clock::Virtual if always_real < tests.len() => {
            format!("virtual clock, but real for {}", pluralize(always_real as u64, "test"))
        }
        _ => "real clock".to_owned(),
    }
}

/// Runs `dstest merge FILES...`.
fn merge(paths: &[PathBuf], files: &Outputs, coverage: bool, colours: Colours) -> Result<ExitCode> {
    let mut joined: Option<Results> = None;
    for path in paths {
        let name = || escaped_name(path).into_owned();
        let text = cli::read_to_string(path).with_context(name)?;
        let results = Results::parse(&text).with_context(name)?;
        match &mut joined {
            None => joined = Some(results),
            Some(joined) => {
                let duplicates = joined.merge(results).with_context(name)?;
                if duplicates > 0 {
                    let runs = pluralize(duplicates, "run");
                    let note = format!("an earlier file also has {runs} of it; each counts once");
                    printing::error_line!("{}: {note}", name());
                }
            }
        }
    }
    let results = joined.expect("clap requires at least one file");
    print_results(&results, false, coverage, colours);
    finish(&results, files, false)
}

fn print_results(results: &Results, timing: bool, coverage: bool, colours: Colours) {
    if results.runs() > 0 {
        progress::print_line(&table::table(results, timing, colours));
    }
    if coverage {
        progress::print_line(&coverage::format_tables(&results.tests));
    }
    progress::print_line(&table::summary(results));
    let columns = if std::io::stdout().is_terminal() { printing::columns() } else { usize::MAX };
    for warned in results.warnings() {
        let text = warned.format("", columns);
        progress::print_line(&format!("\n{}", colours.yellow(text.trim_end())));
    }
    for group in table::format_failure_groups(results, colours) {
        progress::print_line(&format!("\n{group}"));
    }
}

/// Writes the files and returns the exit status. If a test failed and a file could not be
/// written, the status is that of the failed test.
fn finish(results: &Results, files: &Outputs, interrupted: bool) -> Result<ExitCode> {
    let written = files.write(results).and(progress::check_output());
    if results.failed() == 0 && !interrupted {
        return written.map(|()| ExitCode::SUCCESS);
    }
    if let Err(error) = written {
        printing::error_line!("error: {error:#}");
    }
    Ok(ExitCode::from(EXIT_FAILED))
}

/// The result files that the user requests.
struct Outputs {
    json: Option<PathBuf>,
    junit: Option<PathBuf>,
}

impl Outputs {
    fn check_writable(&self) -> Result<()> {
        files::check_writable(self.json.as_deref())?;
        files::check_writable(self.junit.as_deref())
    }

    /// Writes both files, and returns the first error.
    fn write(&self, results: &Results) -> Result<()> {
        let mut writer = Writer::new(files::write_bytes, true);
        let json = self
            .json
            .as_ref()
            .map(|path| writer.write(path, results.to_json().into(), tests_lost_from_json));
        let junit = self
            .junit
            .as_ref()
            .map(|path| writer.write(path, junit::to_xml(results).into(), tests_lost_from_junit));
        json.into_iter().chain(junit).collect()
    }
}

/// Returns the tests that have fewer runs now, or `None` if the old file has unknown fields.
fn tests_lost_from_json(old: &str, new: &str) -> Option<Vec<String>> {
    let before = Results::parse(old).ok()?;
    let after = Results::parse(new).ok()?;
    let known = serde_json::from_str(&before.to_json()).ok()?;
    if has_added_field(&serde_json::from_str(old).ok()?, &known) {
        return None;
    }
    let mut lost = Vec::new();
    for was in &before.tests {
        let now = after.tests.iter().find(|it| it.package == was.package && it.test == was.test);
        if now.map_or(0, |now| now.runs) < was.runs {
            lost.push(before.display_name(was));
        }
    }
    Some(lost)
}

/// Returns the tests that only the old file has.
fn tests_lost_from_junit(old: &str, new: &str) -> Option<Vec<String>> {
    let mut lost = Vec::new();
    for case in old.split("<testcase name=\"").skip(1) {
        let (test, _) = case.split_once(" time=")?;
        if !new.contains(&format!("<testcase name=\"{test}")) {
            lost.push(test.split_once('"')?.0.to_owned());
        }
    }
    old.contains("<testsuites name=\"dstest\"").then_some(lost)
}
