//! Tests when a failed suite stops early, and when it replays its long runs.
//!
//! Each case runs the module `lab` or `job` in a child process. One test there fails, and a later
//! one waits until the case releases it.

#![expect(clippy::disallowed_methods, clippy::disallowed_types, reason = "stands in for Cargo")]
#![allow(clippy::dbg_macro, clippy::print_stderr, clippy::print_stdout, reason = "and for a lab")]

use std::fs::{self, File};
use std::io::Read;
use std::path::Path;
use std::process::{Child, Command};
use std::thread::{self, JoinHandle};
use std::time::Duration;

use tempfile::TempDir;
use tester::unstable::programs;
use tester::{Context, fail, wait_for};

use crate::failure_grouping::lab_command;

const LIMIT: Duration = Duration::from_secs(100);

fn is_set(variable: &str) -> bool {
    std::env::var_os(variable).is_some()
}

fn cpu_time() -> Duration {
    let mut time = libc::timespec { tv_sec: 0, tv_nsec: 0 };
    // SAFETY: the pointer is valid.
    labrt::outside(|| unsafe { libc::clock_gettime(libc::CLOCK_THREAD_CPUTIME_ID, &raw mut time) });
    Duration::new(time.tv_sec as u64, time.tv_nsec as u32)
}

fn fail_if_asked(ctx: &Context, name: &str) {
    ctx.report().explain_in_replay();
    labstd::println!("a line of {name}");
    labstd::dbg!(name.len());
    if labrt::replaying() {
        printing::to_stderr(format!("replay of {name}\n"));
    } else if is_set("RUNS_LONG") {
        let begin = cpu_time();
        while cpu_time() < begin + Duration::from_millis(120) {}
    }
    if is_set("FAILS") {
        fail!(NoProgress, "no agreement");
    }
}

/// Keeps a process and a folder until the file `released` exists.
fn wait_for_release() {
    tester::test_mostly_waiting("Test: waits", |_| {
        if is_set("AS_LAB") {
            let _folder = programs::temp_folder(tempfile::tempdir).unwrap();
            let mut child = programs::spawn(Command::new("sleep").arg("200")).unwrap();
            fs::write("waiting", child.id().to_string()).unwrap();
            wait_for("the release", LIMIT, || Path::new("released").exists().then_some(()));
            child.kill().and_then(|()| child.wait()).unwrap();
        }
    });
}

mod lab {
    use super::*;

    #[test]
    fn a_a_plain_test() {
        labstd::eprintln!("my line");
        assert!(!is_set("OWN_TEST_FAILS"), "my message");
    }

    #[test]
    fn a_crowded_2B() {
        tester::test("Test: crowded", |ctx| {
            labrt::thread::spawn(|| ()).join().unwrap();
            fail_if_asked(ctx, "crowded");
        });
    }

    #[test]
    fn b_simple_2B() {
        tester::test("Test: simple", |ctx| fail_if_asked(ctx, "simple"));
    }

    #[test]
    fn c_waits_X() {
        wait_for_release();
    }

    #[test]
    fn d_last_X() {
        tester::test("Test: last", |_| {});
    }
}

mod job {
    use super::*;

    #[test]
    fn count_MR() {
        programs::warn_of_twin("early_stop::job::simulated_count_twin");
        wait_for_release();
    }

    #[test]
    fn simulated_count_twin() {
        programs::test("Test: twin", |ctx| fail_if_asked(ctx, "twin"));
    }
}

/// A running suite. Its workspace has the folders `lab` and `tmp`.
struct Suite {
    workspace: TempDir,
    child: Child,
    output: JoinHandle<Vec<u8>>,
}

impl Suite {
    /// Starts a module's tests as a student would, after `change` has adapted the command and the
    /// workspace. Returns when the suite waits for its release.
    fn start(module: &str, change: impl FnOnce(&mut Command, &Path)) -> Self {
        let workspace = tempfile::tempdir().unwrap();
        let [lab, tmp] = ["lab", "tmp"].map(|name| workspace.path().join(name));
        fs::create_dir(&lab).and_then(|()| fs::create_dir(&tmp)).unwrap();
        fs::write(workspace.path().join(".handout.json"), r#"{"year": 2023}"#).unwrap();
        let (mut user, program) = crate::terminal::open(80);
        let mut command = lab_command(&format!("early_stop::{module}::"));
        for name in
            ["CI", "LAB_FINISH", "LAB_LIMIT", "LAB_RUNS", "LAB_SWEEP", "RUST_TEST_NOCAPTURE"]
        {
            command.env_remove(name);
        }
        command.current_dir(&lab).env("TMPDIR", tmp).env("RUST_TEST_THREADS", "1");
        command.env("FAILS", "1").stdout(program.try_clone().unwrap()).stderr(program);
        change(&mut command, workspace.path());
        let child = command.spawn().unwrap();
        let output = thread::spawn(move || {
            let mut text = Vec::new();
            // On Linux, the end of a terminal's output is an error.
            let _ = user.read_to_end(&mut text);
            text
        });
        wait_for("the waiting test", LIMIT, || lab.join("waiting").exists().then_some(()));
        Suite { workspace, child, output }
    }

    fn release(&self) {
        File::create(self.workspace.path().join("lab/released")).unwrap();
    }

    /// Returns the exit status and the output, and checks that nothing is left behind.
    fn wait(mut self) -> (Option<i32>, String) {
        let status = self.child.wait().unwrap();
        let text = String::from_utf8(self.output.join().unwrap()).unwrap().replace('\r', "");
        let process = fs::read_to_string(self.workspace.path().join("lab/waiting")).unwrap();
        // A zombie has no command line.
        let command_line = fs::read(format!("/proc/{process}/cmdline")).unwrap_or_default();
        assert_eq!(command_line, b"", "{text}");
        assert_eq!(fs::read_dir(self.workspace.path().join("tmp")).unwrap().count(), 0, "{text}");
        (status.code(), text)
    }
}

#[test]
fn only_a_students_failed_suite_at_a_terminal_stops_early() {
    let mut others = Vec::new();
    let mut start = |name, change: &dyn Fn(&mut Command, &Path)| {
        others.push((name, Suite::start("lab", change)));
    };
    for (name, value) in [
        ("CI", "true"),
        ("LAB_FINISH", "1"),
        ("LAB_RUNS", "2"),
        ("LAB_CLOCK", "real"),
        ("LAB_LIMIT", "200"),
        ("LAB_REPORT", "/dev/null"),
        ("VERBOSE", "1"),
    ] {
        start(name, &|command, _| _ = command.env(name, value));
    }
    start("an option", &|command, _| _ = command.arg("--show-output"));
    start("a pipe", &|command, _| _ = command.stderr(std::process::Stdio::piped()));
    start("no Cargo", &|command, _| _ = command.env_remove("CARGO_PKG_NAME"));
    start("no failure", &|command, _| _ = command.env_remove("FAILS"));
    start("a clone", &|_, workspace| fs::remove_file(workspace.join(".handout.json")).unwrap());
    #[cfg(target_os = "linux")]
    others.push(("a debugger", Suite::start("lab", |_, _| {})));
    let debugged = others.last().unwrap().1.child.id();

    // The end of this thread detaches it from the debugged process.
    let stopped = thread::spawn(move || {
        #[cfg(target_os = "linux")]
        // SAFETY: the call uses no pointer.
        assert_eq!(unsafe { libc::ptrace(libc::PTRACE_SEIZE, debugged, 0_usize, 0_usize) }, 0);
        let _ = debugged;
        // These two fail last, so by their end the other suites would have stopped too.
        let lab = Suite::start("lab", |command, _| {
            command.env("RUNS_LONG", "1").env("OWN_TEST_FAILS", "1");
            command.args(["--skip", "none", "--color=never"]);
        });
        let job = Suite::start("job", |command, _| _ = command.args(["-q", "--test-threads=1"]));
        [lab.wait(), job.wait()]
    });
    let [(lab_status, lab), (job_status, job)] = stopped.join().unwrap();
    assert_eq!([lab_status, job_status], [Some(101); 2]);
    let (_, end) = lab.split_once("replay of simple\n").expect(&lab);
    let (printed, _) = end.split_once("--- FAIL: early_stop::lab::b_simple_2B at ").expect(&lab);
    for line in ["my line\n", "my message\n", "a line of simple\n", "] name.len() = 6\n"] {
        assert!(printed.contains(line) && lab.matches(line).count() == 1, "{line}: {lab}");
    }
    assert_eq!(job.matches("a line of twin\n").count(), 1, "{job}");
    assert!(end.contains("\nstopped: 2 tests did not finish (0 of the course); "), "{lab}");
    assert!(job.contains("--- FAIL: early_stop::job::simulated_count_twin at "), "{job}");
    assert!(job.contains("\nstopped: 1 test did not finish (1 of the course); "), "{job}");

    for (name, suite) in others {
        suite.release();
        let (status, text) = suite.wait();
        let passed = if name == "no failure" { 5 } else { 3 };
        assert!(text.contains(&format!(". {passed} passed; ")), "with {name}:\n{text}");
        assert_eq!(status, Some(if passed == 5 { 0 } else { 101 }), "with {name}");
    }
}

#[test]
fn long_runs_give_their_verdicts_first_and_only_the_simplest_is_replayed() {
    let suite = Suite::start("lab", |command, _| {
        command.env("RUNS_LONG", "1").env("LAB_FINISH", "1");
    });
    suite.release();
    let (_, text) = suite.wait();
    let (before, after) = text.split_once("replay of simple\n").expect(&text);
    for test in ["a_crowded_2B", "b_simple_2B"] {
        assert!(before.contains(&format!("--- FAIL: early_stop::lab::{test}, seed ")), "{text}");
    }
    assert!(after.contains("--- FAIL: early_stop::lab::b_simple_2B at "), "{text}");
    assert!(!text.contains("replay of crowded") && !text.contains("no steps to show"), "{text}");
}
