//! Tests how process output is captured, and what a failed test reports and keeps.

use std::fs::{self, File};
use std::path::Path;
use std::process::{Command, Stdio};
use std::sync::Arc;

use mrapps::{App, Env, Sink, Values};
use tester::{ChildTest, Context};
use tester_mapreduce::{ARE_WATCHED, Job, Plan, Program, Site};

use crate::evidence::Evidence;
use crate::outputs::assert_same;
use crate::processes::place::{EndedJob, Place};
use crate::simulated_job::SOLUTION;
use crate::torture::write_inputs;

/// Returns a command that runs a shell script before the program.
fn after(script: &str, program: &Command) -> Command {
    let mut command = Command::new("sh");
    command.arg("-c").arg(format!("{script}; exec \"$0\" \"$@\""));
    command.arg(program.get_program()).args(program.get_args());
    command.current_dir(program.get_current_dir().expect("programs run in the job's folder"));
    command.stdout(Stdio::piped()).stderr(Stdio::piped());
    command
}

/// Runs a job whose programs begin with a script, and expects these lines of the text `a b b`.
fn job(context: &Context, script: &str, expected: [&str; 2]) -> EndedJob {
    let place = Place::new(1, 1).reported_to(context);
    place.write_input(0, "a b b");
    let command = place.coordinator_command(&[], &place.inputs);
    let coordinator = place.start_coordinator(&mut after(script, &command));
    let mut workers =
        vec![place.start("mrworker", &mut after(script, &place.worker_command("wc")))];
    let ended = coordinator.end_with(&mut workers);
    let job = place.judge(ended, workers, |worker| worker.assert_success("mrworker"));
    assert!(!place.socket().exists(), "the coordinator removes its socket");
    assert_same(&job.output, &expected.map(String::from));
    job
}

/// Returns the folder that a report names.
fn kept_folder(report: &str) -> &Path {
    let (_, rest) = report.split_once(" are kept in ").expect(report);
    Path::new(rest.lines().next().expect(report))
}

#[test]
fn programs_may_print_any_amount_of_any_bytes() {
    tester::test_mostly_waiting("Test: programs may print any amount of any bytes", |context| {
        let script = r"p() { seq 50000; head -c 999999 /dev/zero; printf '\377end'; }; p; p >&2";
        let job = job(context, script, ["a 1", "b 2"]);
        for ended in [&job.coordinator, &job.workers[0]] {
            for text in [&ended.stdout, &ended.stderr] {
                assert!(text.ends_with("\u{fffd}end") && text.len() <= 256_000, "{}", text.len());
            }
        }
    });
}

#[test]
fn a_failure_shows_the_last_lines_and_keeps_the_folder() {
    for (child, is_live) in [
        (ChildTest::new(), false),
        (ChildTest::new().arg("--nocapture"), true),
        (ChildTest::new().arg("--show-output"), true),
    ] {
        let Some(output) = child.run(|| {
            tester::test_mostly_waiting("Test: a planted failure", |context| {
                job(context, "echo passes", ["a 1", "b 2"]);
                let script = r"echo hi; printf 'it panicked at a.rs:1:2:\nwhy\n' >&2
                    seq 99 >&2; printf 'stack backtrace:\n   0: main\n' >&2";
                job(context, script, ["a 1", "b 3"]);
            });
        }) else {
            return;
        };
        output.assert_contains(&[
            "yours:    \"b 2\"",
            "expected: \"b 3\"",
            "the last lines of mrcoordinator-",
            "the last lines of mrworker-",
            "(stdout):\n      | hi\n",
            "(stderr):\n      | 95\n",
            "| it panicked at a.rs:1:2:\n      | why\n",
        ]);
        let report = &output.stderr;
        assert!(!report.contains("| passes"), "{report}");
        assert_eq!(report.contains(": 50\n"), is_live, "{report}");
        let kept = kept_folder(report);
        assert_eq!(crate::outputs::sorted_lines(&kept.join("job"), 10), ["a 1", "b 2"]);
        fs::remove_dir_all(kept).expect("the folder is ours");
    }
}

#[test]
fn kept_folders_are_few_and_small() {
    let shelf = tempfile::tempdir().expect("a folder");
    let root = tempfile::tempdir().expect("a folder");
    for (name, bytes) in [("huge", 50_000_001), ("small", 1)] {
        File::create(root.path().join(name)).and_then(|file| file.set_len(bytes)).expect("a file");
    }
    let evidence = Evidence::new(Arc::new(root));
    for _ in 0..15 {
        let report = evidence.report(shelf.path());
        assert!(report.ends_with("files left out, to stay below 50 MB: 1"), "{report}");
        let kept = kept_folder(&report);
        assert!(kept.join("small").exists() && !kept.join("huge").exists());
    }
    assert_eq!(fs::read_dir(shelf.path()).expect("the folder").count(), 12);
}

#[test]
fn a_job_without_workers_fails_long_before_its_limit() {
    let Some(output) = ChildTest::new().run(|| {
        tester::test_mostly_waiting("Test: a planted failure", |_| {
            Place::new(1, 1).coordinator().end_with(&mut Vec::new());
        });
    }) else {
        return;
    };
    output.assert_contains(&["hint: rule 3 may be broken: A worker", "all workers have exited"]);
}

#[test]
fn a_graded_test_ignores_what_the_course_ignores() {
    tester::test_mostly_waiting("Test: only the course's checks", |context| {
        let place = Place::of_course(context);
        let start =
            |name, script| place.start(name, &mut after(script, &place.worker_command("wc")));
        let coordinator =
            start("mrcoordinator", "until [ -e mr-out-3 ]; do sleep 1; done; sleep 1; exit");
        let mut workers =
            vec![start("mrworker", r"echo b >mr-out-tmp; printf 'a 1\n\n' >mr-out-3; exit 1")];
        let ended = coordinator.end_with(&mut workers);
        assert_eq!(place.judge(ended, workers, |_| {}).output, ["a 1"]);
    });
}

/// An application whose Map prints a line, and leaves a file that looks like an output.
struct Litters;

impl App for Litters {
    fn name(&self) -> &str {
        "litters"
    }

    #[expect(clippy::print_stdout, reason = "stands for a student's debug line")]
    fn map(&self, _: &dyn Env, _: &str, _: &str, _: &mut dyn Sink) {
        if Program::current().is_some() {
            labstd::println!("in Map");
            let file = tempfile::Builder::new().prefix("litter").rand_bytes(0).tempfile_in(".");
            file.expect("a file").persist("mr-outdated").expect("the file exists");
        }
    }

    fn reduce(&self, _: &dyn Env, _: &str, _: Values<'_>) -> String {
        String::new()
    }
}

fn litter(ctx: &Context) {
    let folder = labrt::outside(tempfile::tempdir).expect("a folder");
    let plan = Plan::new(Arc::new(Litters), write_inputs(folder.path(), "in"), 1, 1);
    Job::start(SOLUTION, &Site::new(ctx), folder.path(), plan).check();
}

#[test]
fn show_output_shows_what_a_worker_prints_in_the_simulator() {
    for (child, is_live) in [
        (ChildTest::new(), false),
        (ChildTest::new().arg("--show-output"), true),
        (ChildTest::new().arg("--nocapture").env("LAB_GREP", "Map"), false),
    ] {
        let run = || tester::unstable::programs::test("Test: a planted failure", litter);
        let Some(output) = child.run(run) else { return };
        // The report always has the last printed lines.
        let (before, _) = output.stderr.split_once("--- FAIL").expect(&output.stderr);
        assert_eq!(before.contains("worker 1: in Map\n"), is_live, "{}", output.stderr);
    }
}

#[test]
fn the_rename_of_another_crate_is_a_step() {
    let run = || tester::unstable::programs::test("Test: a planted failure", litter);
    let Some(output) = ChildTest::new().run(run) else { return };
    let step = if ARE_WATCHED { "renamed litter to mr-outdated" } else { "cannot watch files" };
    output.assert_contains(&["mr-outdated is not one of the 1 outputs", step]);
}
