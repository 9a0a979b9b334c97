//! The test harness: runs a MapReduce job over files of numbers, and checks its output.

use std::fs;
use std::path::Path;
use std::sync::Arc;

use labrpc::Network;
use labrt::channel::{RecvTimeoutError, bounded};
use labrt::thread;
use labrt::time::Duration;
use mapreduce_library::{JobSpec, KeyValue, MapFunction, Master, Parallelism, WorkerSpec};
use tempfile::TempDir;
use tester::unstable::RunOptions;
use tester::{Columns, Context, Net, TestNetwork, ensure, ensure_eq, fail};

/// The inputs of the course's tests contain all numbers from 0 to `NUMBERS - 1`.
const NUMBERS: usize = 100_000;

/// The name prefix of a job's folder, which distinguishes the job's files from the tester's.
pub(crate) const FOLDER_PREFIX: &str = ".mr-library-job-";

/// Creates the folder of a job.
pub(crate) fn job_folder() -> TempDir {
    tester::unstable::programs::temp_folder(|| TempDir::with_prefix(FOLDER_PREFIX))
        .expect("a folder")
}

/// Emits each word, without a value.
pub(crate) fn map(file: &str, contents: &str) -> Vec<KeyValue> {
    tester::unstable::note_detail(|| format!("calls Map for {file} ({} bytes)", contents.len()));
    let pair = |word: &str| KeyValue { key: word.into(), value: String::new() };
    contents.split_whitespace().map(pair).collect()
}

/// Returns an empty result, because only the keys matter.
fn reduce(_key: &str, _values: &[String]) -> String {
    String::new()
}

/// A job whose inputs are numbers, with its files and its network.
pub(crate) struct Harness {
    pub(crate) folder: TempDir,
    pub(crate) job: JobSpec,
    network: Network,
    numbers: usize,
    /// The Map of new workers.
    pub(crate) map: MapFunction,
}

impl Harness {
    /// Creates a job with `n_reduce` reduce tasks. Its inputs are the numbers,
    /// divided among `files` files.
    pub(crate) fn new(ctx: &Context, files: usize, n_reduce: usize) -> Self {
        Self::of(ctx, NUMBERS, files, n_reduce)
    }

    /// Creates a job as [`new`](Self::new) does, with `count` numbers.
    pub(crate) fn of(ctx: &Context, count: usize, files: usize, n_reduce: usize) -> Self {
        let folder = job_folder();
        let names: Vec<String> =
            (0..files).map(|number| format!("824-mrinput-{number}.txt")).collect();
        for (number, name) in names.iter().enumerate() {
            let numbers = count * number / files..count * (number + 1) / files;
            let text: String = numbers.map(|number| format!("{number}\n")).collect();
            fs::write(folder.path().join(name), text).expect("there is room");
        }
        let job = JobSpec {
            name: "test".into(),
            folder: folder.path().to_owned(),
            files: names,
            n_reduce,
        };
        ctx.progress().add_unseen_work(Duration::from_micros(4 * count as u64));
        ctx.set_columns(Columns::None);
        let owner = TestNetwork::new(ctx, Net::Reliable);
        let network = owner.network().clone();
        ctx.state().at_end(move || drop(owner));
        watch_progress(ctx, folder.path());
        Harness { folder, job, network, numbers: count, map }
    }

    /// Starts a master that runs all tasks itself.
    pub(crate) fn sequential(&self) -> Arc<Master> {
        Master::sequential(self.job.clone(), map, reduce)
    }

    /// Starts a master that sends the tasks to workers.
    pub(crate) fn distributed(&self) -> Arc<Master> {
        Master::distributed(&self.network, "master", self.job.clone())
    }

    /// Starts a worker. `budget` is the number of requests that it accepts.
    pub(crate) fn worker(&self, number: usize, budget: Option<u64>) {
        self.worker_with(number, budget, None);
    }

    /// Starts a worker, as [`worker`](Self::worker) does. The workers that get the same
    /// `parallelism` count together how many tasks run at the same time.
    pub(crate) fn worker_with(
        &self,
        number: usize,
        budget: Option<u64>,
        parallelism: Option<Arc<Parallelism>>,
    ) {
        tester::unstable::note_detail(|| format!("starts worker{number} with budget={budget:?}"));
        let folder = self.folder.path().to_owned();
        let worker = WorkerSpec { map: self.map, reduce, folder, budget, parallelism };
        worker.run(&self.network, "master", &format!("worker{number}"));
    }

    /// Runs the job with two workers, and checks the output. `budget` is the number
    /// of requests that the first worker accepts.
    pub(crate) fn run_with_two(&self, budget: Option<u64>) -> Vec<u64> {
        let master = self.distributed();
        self.worker(0, budget);
        self.worker(1, None);
        let stats = master.wait();
        self.check();
        if !RunOptions::is_before(2017) {
            check_worker(&stats);
        }
        stats
    }

    /// Starts two new workers every second. Each worker fails after ten requests.
    pub(crate) fn replace_workers(&self, master: &Master) {
        for pair in 0.. {
            if master.is_done() {
                return;
            }
            self.worker(2 * pair, Some(10));
            self.worker(2 * pair + 1, Some(10));
            thread::sleep(Duration::from_secs(1));
        }
    }

    /// Names the tasks of the current phase whose files are missing.
    pub(crate) fn unfinished_tasks(&self) -> String {
        let JobSpec { name, folder, files, n_reduce } = &self.job;
        let lacks = |suffix: String| !folder.join(format!("mrtmp.{name}-{suffix}")).exists();
        let maps = Vec::from_iter((0..files.len()).filter(|task| lacks(format!("{task}-0"))));
        if !maps.is_empty() {
            return format!("map tasks without output: {maps:?}");
        }
        let reduces = Vec::from_iter((0..*n_reduce).filter(|task| lacks(format!("res-{task}"))));
        format!("all map tasks have output; reduce tasks without output: {reduces:?}")
    }

    /// Checks that the output contains every number once, in alphabetical order.
    pub(crate) fn check(&self) {
        let path = self.folder.path().join(format!("mrtmp.{}", self.job.name));
        let output = fs::read_to_string(path)
            .unwrap_or_else(|error| fail!(WrongResult, "the job has written no output: {error}"));
        let mut numbers: Vec<String> = (0..self.numbers).map(|number| number.to_string()).collect();
        numbers.sort_unstable();
        let differ = output
            .lines()
            .zip(&numbers)
            .find(|(line, number)| line.strip_suffix(": ") != Some(number.as_str()));
        if let Some((line, number)) = differ {
            ensure_eq!(line, format!("{number}: "), WrongResult, "the first wrong output line");
        }
        ensure_eq!(output.lines().count(), self.numbers, WrongResult, "the number of output lines");
    }
}

/// Counts the files of a job. Each task adds some, so this measures the job's progress.
pub(crate) fn count_files(folder: &Path) -> usize {
    fs::read_dir(folder).map_or(0, Iterator::count)
}

/// Extends the test's time limit while the job makes progress. The thread ends when the job
/// stalls, so that the simulator can report a deadlock.
fn watch_progress(ctx: &Context, folder: &Path) {
    ctx.progress().extend_limit_on_progress();
    let (running, ended) = bounded::<()>(0);
    ctx.state().at_end(move || drop(running));
    let test = ctx.clone();
    let folder = folder.to_owned();
    let mut files = count_files(&folder);
    ctx.spawn("progress", move || {
        while ended.recv_timeout(Duration::from_secs(50)) == Err(RecvTimeoutError::Timeout) {
            let before = std::mem::replace(&mut files, count_files(&folder));
            if files == before {
                return;
            }
            test.progress().note_progress();
        }
    });
}

/// Checks that each worker has done a task. `stats` contains only the workers that
/// answered `shutdown` at the end of the job.
pub(crate) fn check_worker(stats: &[u64]) {
    ensure!(
        stats.iter().all(|&tasks| tasks > 0),
        Violation { found: stats, checks_timing: true },
        "some worker didn't do any work: the workers did {stats:?} tasks, but each must get at \
         least one (rule 6)"
    );
}
