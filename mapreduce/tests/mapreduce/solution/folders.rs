//! Tests that only one job can use a folder at a time.

use std::fs;
use std::os::unix::net::UnixStream;
use std::process::Stdio;

use labrt::thread;
use labrt::time::{Duration, Instant};

use crate::processes::{LIMIT, Place, Process, program};
use crate::restarts::{APP, OldWorkers, TASKS, coordinator, expected, next_job_is_right};

/// Starts a coordinator, and waits until it holds its folder.
fn holder(place: &Place) -> Process {
    let mut coordinator = coordinator(place, &place.inputs);
    // The file exists before it is locked, but it gets its text only afterwards.
    let is_locked = || fs::read(place.job().join("mr-lock")).is_ok_and(|text| !text.is_empty());
    coordinator.wait_until("the lock of the folder", is_locked);
    coordinator
}

#[test]
fn workers_of_a_killed_job_print_at_most_one_line() {
    tester::test_mostly_waiting("Test: workers of a killed job print at most one line", |ctx| {
        for worker in next_job_is_right(ctx, OldWorkers::Stopped) {
            let is_quiet =
                worker.stderr.lines().count() <= 1 && !worker.stderr.contains("panicked");
            assert!(is_quiet, "{worker:?}");
        }
    });
}

/// A second job is refused, because two coordinators would replace each other's
/// outputs.
#[test]
fn a_second_job_in_a_folder_is_refused() {
    tester::test_in_real_time("Test: a second job in a folder is refused", |_| {
        let place = Place::new(TASKS, 400);
        let first = holder(&place);
        let mut command = program("mrcoordinator");
        command.current_dir(place.job()).args(["--socket", "other"]).args(&place.inputs);
        let second = Process::start("mrcoordinator", &mut command).end_within(LIMIT);
        let socket = place.socket();
        let holder =
            format!("process {}, at {}: wait until that job ends", first.id(), socket.display());
        assert!(second.stderr.contains(&holder), "{second:?}");
        assert_eq!((second.stderr.lines().count(), second.status.code()), (1, Some(1)));
        assert!(!place.job().join("other").exists(), "a refused coordinator removes its socket");

        // A coordinator in another folder learns the workers' folder when its first
        // worker registers.
        let elsewhere = place.job().join("../in");
        let mut command = program("mrcoordinator");
        let other = elsewhere.join("other");
        command.current_dir(&elsewhere).arg("--socket").arg(&other).args(&place.inputs);
        let mut third = Process::start("mrcoordinator", &mut command);
        while UnixStream::connect(&other).is_err() {
            thread::sleep(Duration::from_millis(2));
        }
        let mut command = program("mrworker");
        command.current_dir(place.job()).arg(APP).arg("--socket").arg(&other);
        let refused = Process::start("mrworker", &mut command).end_within(LIMIT);
        assert!(refused.stderr.contains(&holder), "{refused:?}");
        assert_eq!((refused.stderr.lines().count(), refused.status.code()), (1, Some(1)));
        let line = third.next_line();
        assert!(line.starts_with("mrcoordinator: a worker was refused: "), "{line}");
        assert!(line.contains(&holder), "{line}");

        // mrsequential also writes outputs, so it is refused, too.
        let mut command = program("mrsequential");
        command.current_dir(place.job()).arg("wc").args(&place.inputs);
        let ended = Process::start("mrsequential", &mut command).end_within(LIMIT);
        assert!(ended.stderr.contains(&holder), "{ended:?}");

        let workers = [place.worker(APP), place.worker(APP)];
        assert!(first.end_within(LIMIT).status.success());
        assert_eq!(place.output(), expected(&place.inputs));
        for worker in workers {
            assert!(worker.end_within(LIMIT).status.success());
        }
    });
}

/// Two users start jobs with different inputs in one folder. The second job starts at a
/// random moment: it is refused, or starts after the end of the first.
#[test]
fn two_jobs_in_a_folder_do_not_mix_their_outputs() {
    tester::test_in_real_time("Test: two jobs in a folder do not mix their outputs", |_| {
        let place = Place::new(2 * TASKS, 800);
        let (one, two) = place.inputs.split_at(TASKS);
        let start = |name: &str, program_name, arguments: &[String]| {
            let mut command = program(program_name);
            command.current_dir(place.job()).args(["--socket", name]).args(arguments);
            Process::start(program_name, command.stdout(Stdio::null()))
        };
        let job = |name, of: &[String]| {
            let mut coordinator = start(name, "mrcoordinator", of);
            while !place.job().join(name).exists() && !coordinator.has_ended() {
                thread::sleep(Duration::from_millis(1));
            }
            let worker = || start(name, "mrworker", &[APP.to_owned()]);
            (coordinator, [worker(), worker()])
        };
        let (mut first, workers) = job("one", one);
        let begin = Instant::now();
        let wait = Duration::from_millis(labrt::rng().below(3000));
        while begin.elapsed() < wait && !first.has_ended() {
            thread::sleep(Duration::from_millis(1));
        }
        let (second, others) = job("two", two);
        let first = first.end_within(LIMIT);
        let output = place.output();
        let second = second.end_within(LIMIT);
        first.assert_success("mrcoordinator");
        assert_eq!(output, expected(one), "when the first job has ended: {second:?}");
        let last = if second.status.success() { two } else { one };
        assert_eq!(place.output(), expected(last), "{second:?}");
        let is_refused = second.stderr.contains("is in use by job");
        assert!(second.status.success() || is_refused, "{second:?}");
        workers.into_iter().chain(others).for_each(|worker| _ = worker.end_within(LIMIT));
    });
}

#[test]
fn the_next_job_removes_the_files_of_a_killed_job() {
    tester::test_mostly_waiting("Test: the next job removes the files of a killed job", |_| {
        let place = Place::new(TASKS, 400);
        let mut first = coordinator(&place, &place.inputs);
        let mut worker = place.worker(APP);
        while place.files("mr-").iter().all(|name| !name.contains("-map-0-")) {
            thread::sleep(Duration::from_millis(2));
        }
        first.kill();
        worker.kill();
        let _ = first.end_within(LIMIT);
        let other = "mr-0123456789abcdef-reduce-2-7";
        fs::write(place.job().join(other), "x").expect("there is room");
        let second = coordinator(&place, &place.inputs);
        let worker = place.worker(APP);
        assert!(second.end_within(LIMIT).status.success());
        assert!(worker.end_within(LIMIT).status.success());
        assert_eq!(place.files("mr-").len(), 10);
        assert_eq!(place.output(), expected(&place.inputs));
    });
}
