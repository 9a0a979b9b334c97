//! Tests that released command lines and hidden tests still work. Add cases, but never change one.

use std::fs;
use std::process::{Command, Stdio};
use std::sync::Arc;

use mrapps::{App, Env, Sink, Values};
use tester::programs::Shared;
use tester_mapreduce::Plan;

use crate::processes::{Place, Process, SOON, program};
use crate::simulated_job::{Job, Program, Site};
use crate::torture::write_inputs;

/// Each line passes the parser, and then ends because a file or folder is missing.
const LINES: &str = "\
mrcoordinator --socket missing/s --reduces 3 --no-backups --skip-bad-records --counters a b
mrcoordinator --socket unix:missing/s --worker-losses 5 --timeline out --status 127.0.0.1:0 a
mrcoordinator --socket tcp:127.0.0.1:0 --token-file missing a
mrcoordinator missing/5840-mr-1 a b
mrcoordinator missing/824-mr-1 a
mrcoordinator missing/a.sock a
mrcoordinator unix:missing/s a
mrcoordinator missing/sock123 a
mrworker wc.so missing/sock123
mrworker wc missing/s
mrworker wc indexer
mrworker ../mrapps/wc.so missing/5840-mr-1
mrworker --socket missing/s wc
mrworker wc --socket missing/s --token-file missing
mrsequential wc missing other
mrsequential --reduces 3 --counters ../mrapps/indexer.so missing";

/// Command lines that run successfully.
const WORKING_LINES: &str = "\
mrapp map wc
mrapp reduce ../mrapps/wc.so
mrgen --seed 7 --bytes 2k --files 2 texts";

#[test]
fn the_programs_accept_their_command_lines() {
    tester::test_in_real_time("Test: the command lines of the releases", |_| {
        let place = Place::new(1, 1000);
        let run = |line: &'static str| {
            let (name, arguments) = line.split_once(' ').expect("each line has arguments");
            let generator = || Command::new(env!("CARGO_BIN_EXE_mrgen"));
            let mut command = if name == "mrgen" { generator() } else { program(name) };
            command.args(arguments.split(' ')).current_dir(place.job()).stderr(Stdio::piped());
            Process::start(name, &mut command).end_within(SOON)
        };
        for line in LINES.lines() {
            let error = run(line).stderr;
            let last = error.lines().last().unwrap_or_default();
            assert!(last.contains("No such file"), "{line}: {error}");
        }
        WORKING_LINES.lines().for_each(|line| run(line).assert_success(line));
    });
}

#[test]
fn an_input_may_have_the_name_of_a_socket() {
    tester::test_in_real_time("Test: an input has the name of a socket", |_| {
        let place = Place::new(1, 1000);
        fs::write(place.job().join("windsock"), "wind").expect("there is room");
        fs::write(place.job().join("in.txt"), "text").expect("there is room");
        let start = |name, arguments: &[&str]| {
            let mut command = program(name);
            // The default socket is in the temporary folder.
            command.args(arguments).current_dir(place.job()).env("TMPDIR", place.job());
            Process::start(name, &mut command)
        };
        let mut coordinator =
            start("mrcoordinator", &["--status", "127.0.0.1:0", "windsock", "in.txt"]);
        // The coordinator prints this line when its socket is ready.
        let line = coordinator.next_line();
        assert!(line.contains("status page"), "{line}");
        start("mrworker", &["wc"]).end_within(SOON).assert_success("mrworker");
        coordinator.end_within(SOON).assert_success("mrcoordinator");
        assert_eq!(place.output(), ["text 1", "wind 1"]);
    });
}

/// An application that remembers the worker of each call of Map.
#[derive(Default)]
struct Callers(Shared<Vec<Arc<Program>>>);

impl App for Callers {
    fn name(&self) -> &str {
        "callers"
    }

    fn map(&self, _: &dyn Env, _: &str, _: &str, _: &mut dyn Sink) {
        let worker = Program::current();
        self.0.with(|callers| callers.extend(worker));
    }

    fn reduce(&self, _: &dyn Env, _: &str, _: Values<'_>) -> String {
        String::new()
    }
}

#[test]
fn a_hidden_test_recognises_a_worker_and_reaches_its_coordinator() {
    tester::programs::test("Test: the processes of a job in a hidden test", |ctx| {
        let folder = labrt::outside(tempfile::tempdir).expect("a folder");
        let app = Arc::new(Callers::default());
        let inputs = ["a", "b"].map(|prefix| write_inputs(folder.path(), prefix)).concat();
        let plan = Plan::new(Arc::clone(&app) as _, inputs, 1, 1);
        Job::check(&mut Job::start(&Site::new(ctx), folder.path(), plan));
        let callers = app.0.with(std::mem::take);
        assert!(Arc::ptr_eq(&callers[0], &callers[1]), "the job has only one worker");
        assert!(Program::has_ended(&callers[0]));
        let (other, _) = Program::new(&callers[0].machine, callers[0].who);
        assert!(Arc::ptr_eq(&other.machine, &callers[0].machine));
        Program::crash(&other, "at the end of the test");
        let coordinator = callers[0].machine.coordinator.get().expect("`make` has returned");
        assert!(mapreduce::Coordinator::done(&coordinator));
    });
}
