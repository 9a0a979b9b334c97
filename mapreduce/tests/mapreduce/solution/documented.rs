//! Tests the command lines of MIT's handouts and scripts, and those of our README.

use std::fs;
use std::process::Stdio;

use crate::processes::{Place, Process, SOON, program};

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
    tester::test_in_real_time("Test: the documented command lines", |_| {
        let place = Place::new(1, 1000);
        let run = |line: &'static str| {
            let (name, arguments) = line.split_once(' ').expect("each line has arguments");
            let mut command = program(name);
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
