//! Tests of a coordinator and workers in the simulator, with random crashes, stalls,
//! partitions and lost messages. The output must always equal the output of
//! [`mapreduce::sequential`].
//!
//! The files are real files in a temporary folder. Threads, time, random numbers
//! and the network are simulated. `LAB_RUNS=1000 cargo test -p mapreduce
//! simulated` tries a thousand seeds.

mod liar;

use std::collections::BTreeSet;
use std::fs;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed};

use labrpc::{ClientEnd, Network, Server};
use labrt::sync::Mutex;
use labrt::thread;
use labrt::time::Duration;
use mapreduce::status::{Ledger, Phase};
use mapreduce::{
    BadRecords, Coordinator, JobFolder, JobId, JobOptions, coordinator_service, counters,
    sequential, work,
};
use mrapps::App;
use tempfile::TempDir;
use tester::Context;
use tester_mapreduce::{Job, Plan, Site};

use crate::env::{Faults, SimulatedEnv, names};
use crate::outputs::sorted_lines;
use crate::simulated_job::SOLUTION;
use crate::solution::quiet_env;
use crate::torture::{slow, write_inputs};
use liar::Liar;

/// How many workers run at the same time.
const SLOTS: usize = 3;

/// Lines that crash a worker of `fragile`. None of them causes a panic, because
/// labrt treats panics as failures of the test.
const BAD_LINES: &str = "\nFatal\n\nso Fatal\n";

/// The number of reduce tasks.
const REDUCES: usize = 4;

#[test]
fn simulated_wc() {
    tester::test("Test: word count under faults", |ctx| job(ctx, "wc", "wc"));
}

#[test]
fn simulated_indexer() {
    tester::test("Test: indexer under faults", |ctx| job(ctx, "indexer", "indexer"));
}

#[test]
fn simulated_crash() {
    tester::test("Test: crash under faults", |ctx| job(ctx, "crash", "nocrash"));
}

/// Adds bad lines to all the other faults.
#[test]
fn simulated_bad_records() {
    tester::test("Test: bad records under faults", |ctx| job(ctx, "fragile", "wc"));
}

/// The coordinator also receives false reports and reports of another job, in
/// addition to late and repeated reports.
#[test]
fn simulated_false_reports() {
    tester::test("Test: false reports under faults", |ctx| {
        let simulated = Arc::new(SimulatedJob::new(ctx, "wc"));
        let liar = Arc::clone(&simulated);
        let answered = Arc::new(AtomicU64::new(0));
        let count = Arc::clone(&answered);
        let liar = ctx.spawn("liar", move || Liar::new(&liar, count).lie());
        run(ctx, &simulated, "wc");
        liar.join();
        let status = simulated.ledger.lock().status();
        assert!(
            status.failures_total >= answered.load(Relaxed),
            "the status counts each false report"
        );
    });
}

/// Runs a job with all faults, and compares its output with the reference.
fn job(ctx: &Context, app: &str, reference: &str) {
    run(ctx, &Arc::new(SimulatedJob::new(ctx, app)), reference);
}

fn run(ctx: &Context, simulated: &Arc<SimulatedJob>, reference: &str) {
    let slots: Vec<_> = (0..SLOTS)
        .map(|slot| {
            let simulated = Arc::clone(simulated);
            ctx.spawn(format!("slot {slot}"), move || simulated.keep_busy(slot))
        })
        .collect();
    assert_eq!(simulated.coordinator.wait(), Ok(()));
    let expected = simulated.reference(reference);
    assert_eq!(simulated.output(), expected, "when the job ends");
    simulated.over.store(true, Relaxed);
    slots.into_iter().for_each(tester::Helper::join);
    // Workers that were late must not have changed the output.
    assert_eq!(simulated.output(), expected, "when the last worker has ended");
    simulated.check_status(&expected);
    simulated.check_remaining_files();
}

/// A job's folder, network and coordinator.
struct SimulatedJob {
    folder: TempDir,
    inputs: Vec<String>,
    app: &'static dyn App,
    network: Network,
    coordinator: Arc<Coordinator>,
    ledger: Arc<Mutex<Ledger>>,
    job: JobId,
    /// Whether the coordinator notices crashed workers immediately, as it does with
    /// sockets.
    reports_crashes: bool,
    /// The running workers.
    alive: Arc<Mutex<BTreeSet<u64>>>,
    workers: AtomicU64,
    /// Whether the job has ended. If so, no more workers start.
    over: AtomicBool,
}

impl SimulatedJob {
    fn new(ctx: &Context, app: &str) -> Self {
        let mut rng = labrt::rng();
        let folder = labrt::outside(tempfile::tempdir).expect("a folder");
        fs::create_dir(folder.path().join("reference")).expect("a folder");
        let inputs: Vec<String> =
            (0..rng.between(1, 6)).map(|number| format!("in-{number}.txt")).collect();
        for input in &inputs {
            let bad = if app == "fragile" { BAD_LINES } else { "" };
            fs::write(folder.path().join(input), text() + bad).expect("there is room");
        }
        let network = Network::new();
        network.set_reliable(rng.chance(1, 4));
        network.set_long_reordering(rng.chance(1, 4));
        let mut options = JobOptions::default();
        if app == "fragile" {
            options.failure_policy = Box::new(BadRecords::default());
        }
        let ledger = Ledger::observe(&mut options.observers);
        let job = options.folder.job();
        let end = network.clone();
        ctx.state().at_end(move || end.cleanup());
        SimulatedJob {
            coordinator: Coordinator::with_options(inputs.clone(), REDUCES, options),
            ledger,
            job,
            folder,
            inputs,
            app: mrapps::lookup(app).expect("the application is registered"),
            network,
            // If the coordinator does not notice a crash, the job waits for ten
            // seconds. These applications crash often, so the job would then exceed
            // the course's time limit.
            reports_crashes: matches!(app, "crash" | "fragile") || rng.chance(1, 2),
            alive: Arc::default(),
            workers: AtomicU64::new(0),
            over: AtomicBool::new(false),
        }
    }

    /// Runs workers one after the other until the job is over. `slot` is the number
    /// of the thread that does this.
    fn keep_busy(self: &Arc<Self>, slot: usize) {
        while !self.over.load(Relaxed) {
            let id = self.workers.fetch_add(1, Relaxed);
            let simulated = Arc::clone(self);
            let worker = thread::Builder::new().name(format!("worker {id} in slot {slot}"));
            let session = self.coordinator.session();
            let server = Server::new().with_service(coordinator_service(Arc::clone(&session)));
            let name = format!("for-{id}");
            self.network.add_server(name.as_str(), server);
            self.alive.lock().insert(id);
            let worker = worker.spawn(move || simulated.live(id, &name)).expect("a thread");
            // An error means that the worker crashed.
            let _ = worker.join();
            self.alive.lock().remove(&id);
            if self.reports_crashes {
                session.close();
            }
            self.network.delete_server(format!("for-{id}"));
            thread::sleep(Duration::from_millis(labrt::rng().below(1000)));
        }
    }

    /// Returns a client end with this name, which calls `server`.
    fn end(&self, name: &str, server: &str) -> ClientEnd {
        let end = self.network.make_end(name);
        self.network.connect(name, server);
        self.network.enable(name, true);
        end
    }

    /// Runs a worker.
    fn live(self: &Arc<Self>, id: u64, server: &str) {
        let end = self.end(&format!("worker-{id}"), server);
        if labrt::rng().chance(1, 3) {
            self.disconnect_later(id);
        }
        let (alive, faults) = (Arc::clone(&self.alive), Faults::new(u64::MAX));
        let env = SimulatedEnv::new(id, self.folder.path(), alive, faults);
        // If a worker is disconnected for a long time, it exits with an error, and
        // another worker replaces it.
        let _ = work(end, self.app, &env, self.folder.path());
    }

    /// Disconnects a worker for a while, after a random delay.
    fn disconnect_later(self: &Arc<Self>, id: u64) {
        let network = self.network.clone();
        let mut rng = labrt::rng();
        let (wait, length) = (rng.below(3000), rng.below(2000));
        thread::go("partition", move || {
            thread::sleep(Duration::from_millis(wait));
            network.enable(format!("worker-{id}"), false);
            thread::sleep(Duration::from_millis(length));
            network.enable(format!("worker-{id}"), true);
        });
    }

    /// Returns the output of the sequential job for the same inputs.
    fn reference(&self, app: &str) -> Vec<String> {
        let app = mrapps::lookup(app).expect("the application is registered");
        let folder = self.folder.path().join("reference");
        for input in &self.inputs {
            let text = fs::read_to_string(self.folder.path().join(input)).expect("an input");
            fs::write(folder.join(input), text.replace(BAD_LINES, "")).expect("there is room");
        }
        let env = quiet_env(u64::MAX, &folder);
        sequential(app, &env, &folder, &self.inputs).expect("the job succeeds");
        sorted_lines(&folder, 1)
    }

    /// Checks that the status reports all tasks as done, and counts each task once,
    /// even if workers ran it several times.
    fn check_status(&self, output: &[String]) {
        let status = self.ledger.lock().status();
        assert_eq!((status.phase, &status.failure), (Phase::Done, &None));
        assert_eq!((status.maps.done, status.reduces.done), (self.inputs.len(), REDUCES));
        let counts = status.counters;
        let length = |path: PathBuf| fs::metadata(path).expect("a file").len();
        let inputs = self.inputs.iter().map(|input| length(self.folder.path().join(input)));
        assert_eq!(counts[counters::INPUT_BYTES], inputs.sum::<u64>());
        let outputs = output.iter().map(|line| line.len() as u64 + 1);
        assert_eq!(counts.get(counters::OUTPUT_BYTES).copied().unwrap_or(0), outputs.sum::<u64>());
    }

    fn output(&self) -> Vec<String> {
        sorted_lines(self.folder.path(), REDUCES)
    }

    /// Checks that the next job in the folder removes all files of this job except
    /// the outputs. Workers that crashed or exited with an error may have left such
    /// files.
    fn check_remaining_files(&self) {
        let outputs = |name: &String| name.starts_with("mr-out-");
        let mut left = names(self.folder.path());
        left.retain(|name| name.starts_with("mr-") && !outputs(name));
        let job = format!("mr-{}-", self.job);
        assert!(left.iter().all(|name| name.starts_with(&job)), "{left:?}");
        let mut next = JobFolder::new("the next job");
        next.take(self.folder.path()).expect("the job has freed its folder");
        drop(next);
        let mut left = names(self.folder.path());
        left.retain(|name| name.starts_with("mr-"));
        assert!(left.len() == REDUCES && left.iter().all(outputs), "{left:?}");
    }
}

/// Returns some lines of a few words.
fn text() -> String {
    let mut rng = labrt::rng();
    let words = ["the", "whale", "Ahab", "ship", "of", "sea", "a", "white", "and", "call"];
    let mut text = String::new();
    for _ in 0..rng.below(200) {
        text.push_str(words[rng.below(10) as usize]);
        text.push(if rng.chance(1, 8) { '\n' } else { ' ' });
    }
    text
}

/// With a switch after each spawn and many faults, some workers crash before `spawn` returns.
#[test]
fn a_worker_that_crashes_at_once_leaves_the_test_running() {
    let child = tester::ChildTest::new().env("LAB_RUNS", "20").env("LAB_PREEMPT", "1");
    let Some(output) = child.run(|| {
        tester::unstable::programs::test("Test: early crashes", |ctx| {
            let folder = labrt::outside(tempfile::tempdir).expect("a folder");
            let plan = Plan::new(slow("wc"), write_inputs(folder.path(), "in"), 1, 40);
            Job::start_with_file_faults(
                SOLUTION,
                &Site::new(ctx),
                folder.path(),
                Plan { faults: 7, ..plan },
            )
            .check();
        });
    }) else {
        return;
    };
    assert!(output.passed(), "{}", output.stderr);
}
