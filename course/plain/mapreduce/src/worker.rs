//! A worker. It asks the coordinator for tasks, and runs them.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::thread;
use std::time::Duration;

use labrpc::{ClientEnd, codec};
use mrapps::{App, Env, ihash};

use crate::rpc::CoordinatorClient;
use crate::rpc::{Finished, Next, Phase, Task};

/// How long a worker waits before it asks again.
const PAUSE: Duration = Duration::from_millis(200);

/// Keys and values, as Map emits them.
type Pairs = Vec<(String, String)>;

/// Works until the job is done or the coordinator does not reply.
pub fn work(end: ClientEnd, app: &dyn App, env: &dyn Env, folder: &Path) {
    let coordinator = CoordinatorClient::new(end);
    let folder = fs::canonicalize(folder).expect("the folder exists");
    let worker = Worker { app, env, folder };
    while let Some(next) = coordinator.next(&()) {
        match next {
            Next::Run(task) => {
                let output = worker.run(&task);
                coordinator.finish(&Finished { task, output });
            }
            Next::Wait => thread::sleep(PAUSE),
            Next::Exit => return,
        }
    }
}

struct Worker<'a> {
    app: &'a dyn App,
    env: &'a dyn Env,
    folder: PathBuf,
}

impl Worker<'_> {
    /// Runs a task. Returns the file that a reduce task has written.
    fn run(&self, task: &Task) -> Option<PathBuf> {
        match &task.phase {
            Phase::Map { file, n_reduce } => {
                self.map(task, file, *n_reduce);
                None
            }
            Phase::Reduce { n_map } => Some(self.reduce(task, *n_map)),
        }
    }

    fn map(&self, task: &Task, file: &str, n_reduce: usize) {
        let contents = fs::read_to_string(self.folder.join(file)).expect("the input is a text");
        let mut pairs = Pairs::new();
        self.app.map(self.env, file, &contents, &mut pairs);
        let mut buckets = vec![Pairs::new(); n_reduce];
        for (key, value) in pairs {
            buckets[ihash(&key) as usize % n_reduce].push((key, value));
        }
        for (reduce, bucket) in buckets.iter().enumerate() {
            let name = self.folder.join(intermediate(task.job, task.number, reduce));
            fs::rename(self.write(&codec::encode(bucket)), name).expect("the file exists");
        }
    }

    fn reduce(&self, task: &Task, n_map: usize) -> PathBuf {
        let mut groups = BTreeMap::<String, Vec<String>>::new();
        for map in 0..n_map {
            let name = intermediate(task.job, map, task.number);
            let bytes = fs::read(self.folder.join(name)).expect("all maps are done");
            let pairs: Pairs = codec::decode(&bytes).expect("the file is complete");
            for (key, value) in pairs {
                groups.entry(key).or_default().push(value);
            }
        }
        let mut output = String::new();
        for (key, values) in &groups {
            let result = self.app.reduce(self.env, key, values.into());
            output += &format!("{key} {result}\n");
        }
        self.write(output.as_bytes())
    }

    /// Writes a file under a temporary name, so that no program reads an incomplete
    /// file. Returns the name.
    fn write(&self, bytes: &[u8]) -> PathBuf {
        let temporary = self.folder.join(format!("tmp-{}", rand::random::<u64>()));
        fs::write(&temporary, bytes).expect("there is room");
        temporary
    }
}

/// Returns the name of the file in which a map task stores the pairs for a reduce
/// task.
fn intermediate(job: u64, map: usize, reduce: usize) -> String {
    format!("mr-{job}-{map}-{reduce}")
}
