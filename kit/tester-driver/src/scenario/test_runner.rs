//! Runs scenarios (scripts that control every clock and message) under `cargo test`.

use std::io::{self, ErrorKind};
use std::panic::Location;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use labrt::Clock;
use record::scenario::{EMPTY, EXTENSION, FOLDER, Invalid, OWN_FOLDER, REQUEST};

use super::Lab;
use super::player::{Observer, Player};
use super::script::Script;
use super::{interactive, random_search};
use crate::driver::scenario_queue::ScenarioQueue;
use crate::driver::single_run::{Test, TestKind};
use crate::driver::{must_run_serially, run_test};
use crate::program::test_name::TestName;
use crate::report::outcome::ScenarioFile;
use tester_core::run::context::Context;
use tester_core::run::options::RunOptions;

/// Runs the test of a [`scenario_test!`](crate::scenario_test!). `test` is the test function, and
/// `files` has the name and the text of each scenario.
///
/// # Panics
///
/// As for [`test`](crate::test()).
#[track_caller]
pub fn test_text<L: Lab>(test: impl Fn(), rules: &'static str, files: &[(&str, &str)]) {
    let folder = lab_folder().join(FOLDER);
    let mut names = Vec::new();
    let mut texts = Vec::new();
    for &(file, text) in files {
        names.push(file);
        texts.push((folder.join(format!("{file}.{EXTENSION}")), text.to_owned()));
    }
    let title = format!("Test: scenario {}", names.join(", then "));
    let name = TestName::current(std::any::type_name_of_val(&test), &title);
    run(name, rules, &Player::new::<L>(), texts);
}

/// Runs the test that plays all files in a lab's folder `scenarios/mine`, up to the first failure.
/// `test` is the test function, which must be in the folder of the lab's `main.rs`. If its name is
/// `my_scenarios`, `lab play` and `lab search` use it as their player.
///
/// # Panics
///
/// As for [`test`](crate::test()).
#[track_caller]
pub fn test_own<L: Lab>(test: impl Fn()) {
    let name = TestName::current(std::any::type_name_of_val(&test), "Test: your own scenarios");
    match std::env::var_os(REQUEST) {
        _ if std::env::var_os(record::search::SERVE).is_some() => random_search::serve::<L>(&name),
        Some(path) => interactive::serve(name, &Player::new::<L>(), Path::new(&path)),
        None => run_student_files(name, &Player::new::<L>(), &lab_folder()),
    }
}

/// Runs a test with a list of small cases, in their order and up to the first failure. Each case is
/// a simulated run of its own, which `LAB_EDITS=case:N` selects by its index.
///
/// # Panics
///
/// As for [`test`](crate::test()).
pub fn test_cases<C, F>(title: &str, cases: Vec<C>, play: F)
where
    C: Copy + Send + Sync + 'static,
    F: Fn(&Context, C) + Send + Sync + 'static,
{
    let name = TestName::current(std::any::type_name::<F>(), title);
    let body = Arc::new(move |context: &Context| {
        note_simulator(context);
        play(context, cases[context.cases().select_case(cases.len())]);
    });
    let test = Test::new(name, TestKind::SmallCases, body);
    run_test(&test, &options(), must_run_serially(RunOptions::from_env()));
}

/// Like [`test_cases`], but plays the same body `count` times, each with its own random numbers.
pub fn test_random_cases<F>(title: &str, count: usize, play: F)
where
    F: Fn(&Context) + Send + Sync + 'static,
{
    let name = TestName::current(std::any::type_name::<F>(), title);
    let body = Arc::new(move |context: &Context| {
        note_simulator(context);
        context.cases().select_case(count);
        play(context);
    });
    let test = Test::new(name, TestKind::RandomCases, body);
    run_test(&test, &options(), must_run_serially(RunOptions::from_env()));
}

/// Says why a test ignores `LAB_CLOCK=real` and `LAB_SERVERS=processes`.
fn note_simulator(context: &Context) {
    if RunOptions::has_processes() || RunOptions::from_env().config.clock == Clock::Real {
        context
            .print("note: this test controls each step, so it runs in virtual time with threads");
    }
}

/// Returns the folder of the caller's lab, from the top of the workspace.
#[track_caller]
fn lab_folder() -> PathBuf {
    let mut folder = PathBuf::new();
    // Other packages compile a lab's tests too, by paths with `..`.
    for name in &Path::new(Location::caller().file()).join("../../..") {
        if name != ".." || !folder.pop() {
            folder.push(name);
        }
    }
    folder
}

fn run_student_files(mut name: TestName, player: &Player, lab: &Path) {
    let here = std::env::current_dir().unwrap_or_default();
    let root = here.ancestors().find(|root| root.join(lab).join(FOLDER).is_dir()).unwrap_or(&here);
    let folder = lab.join(OWN_FOLDER);
    let mut files = Vec::new();
    match collect_files(root, &folder, &mut files) {
        Err(error) if error.kind() != ErrorKind::NotFound => {
            panic!("{}: {error}", folder.display())
        }
        _ => name.title += &format!(" ({} in {})", files.len(), folder.display()),
    }
    run(name, "", player, files);
}

/// Adds the paths and texts of the scenarios below a folder, in the order of their paths.
fn collect_files(root: &Path, folder: &Path, files: &mut Vec<(PathBuf, String)>) -> io::Result<()> {
    for entry in std::fs::read_dir(root.join(folder))? {
        let entry = entry?;
        let path = folder.join(entry.file_name());
        // Editors and macOS put hidden files with the same extension beside a file.
        let is_hidden = entry.file_name().as_encoded_bytes().starts_with(b".");
        if entry.file_type()?.is_dir() {
            collect_files(root, &path, files)?;
        } else if !is_hidden
            && path.extension().is_some_and(|it| it.eq_ignore_ascii_case(EXTENSION))
        {
            let text = std::fs::read_to_string(entry.path());
            let text = text.unwrap_or_else(|error| panic!("{}: {error}", path.display()));
            files.insert(files.partition_point(|(other, _)| *other < path), (path, text));
        }
    }
    Ok(())
}

fn run(name: TestName, rules: &'static str, player: &Player, files: Vec<(PathBuf, String)>) {
    let mut scripts = Vec::new();
    for (path, text) in files {
        let path = printing::with_slashes(&path.to_string_lossy()).into_owned();
        match player.read(&path, &text) {
            Ok(script) if script.lines.is_empty() => panic!("{path}: {EMPTY}"),
            Ok(script) => scripts.push(script),
            Err(Invalid { line, message }) => {
                panic!("{path}:{line}: {}", printing::escaped(&message))
            }
        }
    }
    let play = player.play;
    let is_supplied = !name.is_student_test();
    let test = build_test(name, scripts, move |context, script| {
        if RunOptions::has_processes() {
            context.print("note: a scenario runs in the simulator, so its servers are threads");
        }
        for line in &script.lines {
            if let Some(warning) = &line.warning {
                let location = format!("{}:{}", script.name, line.number);
                let text = format!("{location}: {}", printing::escaped(warning));
                context.state().warn_about(location, &text);
            }
        }
        context.checks_rules(rules);
        play(context, script, &Observer { is_supplied, ..Observer::default() });
    });
    run_test(&test, &options(), must_run_serially(RunOptions::from_env()));
}

/// Returns a test that calls `play` with each script.
pub(super) fn build_test(
    name: TestName,
    scripts: Vec<Script>,
    play: impl Fn(&Context, &Script) + Send + Sync + 'static,
) -> Test {
    let files = scripts.iter().map(|it| ScenarioFile { path: it.name.clone(), seed: it.seed });
    let scenarios = Arc::new(ScenarioQueue::new(files.collect()));
    let own = Arc::clone(&scenarios);
    let body = Arc::new(move |context: &Context| {
        if let Some(script) = scripts.get(own.current()) {
            play(context, script);
        }
    });
    Test::new(name, TestKind::Scenarios(scenarios), body)
}

/// Returns the options of the environment, with the virtual clock.
pub(super) fn options() -> RunOptions {
    let mut options = RunOptions::from_env().clone();
    options.config.clock = Clock::Virtual;
    options
}
