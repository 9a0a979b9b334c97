//! A minimal MapReduce. An environment variable selects how workers publish intermediate files.

use std::fs::{self, File};
use std::io::{self, BufWriter, ErrorKind, Write};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use labrpc::{ClientEnd, Service};
use labrt::sync::Mutex;
use labrt::thread;
use labrt::time::{Duration, Instant};
use mrapps::{App, ihash};
use tester_mapreduce::env::SimulatedEnv;
use tester_mapreduce::{Coordinator, OnClose, Solution};

pub(crate) const PUBLISH_VAR: &str = "WAY_TO_PUBLISH";

/// With this variable, the coordinator releases its lock before it marks a task as assigned.
pub(crate) const EARLY_UNLOCK_VAR: &str = "UNLOCKS_TOO_EARLY";

/// With this variable, the coordinator prints each request, and a reduce task prints an error. The
/// worker then asks for the next task (`continue`), or fails (`panic`).
pub(crate) const ON_ERROR_VAR: &str = "AFTER_PRINTING_AN_ERROR";

pub(crate) const SOLUTION: Solution = Solution { make, work };

fn publish(method: &str, name: &str, text: &str) -> io::Result<()> {
    let temporary = PathBuf::from(format!("tmp-{}", labrt::rng().below(u64::MAX)));
    let prepared = |path: PathBuf| fs::write(&path, text).map(|()| path);
    match method {
        "rename" => fs::rename(prepared(temporary)?, name),
        "rename from temp_dir" => fs::rename(prepared(std::env::temp_dir().join(temporary))?, name),
        "persist_noclobber" => {
            let file = tempfile::NamedTempFile::new_in(".")?;
            BufWriter::new(file.as_file()).write_all(text.as_bytes())?;
            file.persist_noclobber(name).map(drop).map_err(|error| error.error)
        }
        "hard_link" => fs::hard_link(prepared(temporary)?, name),
        "copy, then rename" => {
            fs::copy(prepared(temporary.with_extension("first"))?, &temporary)?;
            fs::rename(temporary, name)
        }
        "rename under File::lock" => {
            let lock = File::create("lock")?;
            lock.lock()?;
            publish("rename", name, text)
        }
        "lose" => Ok(()),
        "write" => fs::write(name, text),
        "copy" => fs::copy(prepared(temporary)?, name).map(drop),
        "append" => {
            File::options().create(true).append(true).open(name)?.write_all(text.as_bytes())
        }
        "create_new" => File::create_new(name)?.write_all(text.as_bytes()),
        "remove, then write" => {
            let _ = fs::remove_file(name);
            fs::write(name, text)
        }
        "rename, then flush" => {
            let mut writer = BufWriter::new(File::create(&temporary)?);
            writer.write_all(text.as_bytes())?;
            fs::rename(temporary, name)
        }
        _ => panic!("unknown way: {method}"),
    }
}

labrpc::service! {
    /// Both phases have the same number of tasks. The map tasks come first.
    pub(crate) service Tasks {
        /// Returns a task, and the inputs of the job.
        fn next(()) -> Option<(usize, Vec<String>)>;
        /// Reports a task.
        fn finish(usize) -> ();
    }
}

/// When each task may be assigned, or `None` if it is finished, and the inputs.
#[derive(Clone)]
struct TaskTable(Arc<Mutex<Vec<Option<Instant>>>>, Vec<String>);

fn make(inputs: Vec<String>, reduces: usize) -> Arc<dyn Coordinator> {
    let tasks = vec![Some(Instant::now()); inputs.len() + reduces];
    Arc::new(TaskTable(Arc::new(Mutex::new(tasks)), inputs))
}

impl TasksService for TaskTable {
    fn next(&self, (): ()) -> Option<(usize, Vec<String>)> {
        let mut tasks = self.0.lock();
        let count = tasks.len() / 2;
        let now = Instant::now();
        if std::env::var_os(ON_ERROR_VAR).is_some() {
            print(&format!("a request at {now:?}"));
        }
        let task = tasks.iter().position(|due| due.is_some_and(|due| due <= now))?;
        if task >= count && tasks[..count].iter().any(Option::is_some) {
            return None;
        }
        if std::env::var_os(EARLY_UNLOCK_VAR).is_some() {
            drop(tasks);
            tasks = self.0.lock();
        }
        tasks[task] = Some(now + Duration::from_secs(10));
        Some((task, self.1.clone()))
    }

    fn finish(&self, task: usize) {
        self.0.lock()[task] = None;
    }
}

impl Coordinator for TaskTable {
    fn done(&self) -> bool {
        self.0.lock().iter().all(Option::is_none)
    }

    fn connect(&self) -> (Service, OnClose) {
        (tasks_service(Arc::new(self.clone())), Box::new(|| {}))
    }

    fn describe(&self) -> Option<String> {
        None
    }
}

fn work(end: ClientEnd, app: &dyn App, env: &SimulatedEnv, _: &Path) {
    let coordinator = TasksClient::new(end);
    loop {
        // A panic after the job must not fail a test.
        let Some((task, inputs)) = coordinator.next(&()).expect("the coordinator replies") else {
            thread::sleep(Duration::from_millis(500));
            continue;
        };
        let count = inputs.len();
        if task < count {
            map(app, env, task, &inputs);
        } else if let Ok(action) = std::env::var(ON_ERROR_VAR) {
            print(&format!("cannot read: {}", fs::read("mr-9-9").unwrap_err().kind()));
            assert_eq!(action, "continue");
            continue;
        } else {
            reduce(app, env, task - count, count);
        }
        coordinator.finish(&task);
    }
}

/// Prints as labstd's `println!` does.
fn print(line: &str) {
    thread::program().expect("a simulated process").prints(line);
}

/// Each reduce task has one key, so each pair gets a file.
fn map(app: &dyn App, env: &SimulatedEnv, task: usize, inputs: &[String]) {
    let input = &inputs[task];
    let mut pairs = Vec::new();
    app.map(env, input, &fs::read_to_string(input).unwrap(), &mut pairs);
    for pair in pairs {
        let name = format!("mr-{task}-{}", ihash(&pair.0) as usize % inputs.len());
        let text = serde_json::to_string(&pair).unwrap();
        if let Err(error) = publish(&std::env::var(PUBLISH_VAR).unwrap(), &name, &text) {
            assert_eq!(error.kind(), ErrorKind::AlreadyExists);
        }
    }
}

fn reduce(app: &dyn App, env: &SimulatedEnv, task: usize, count: usize) {
    if std::env::var(PUBLISH_VAR).unwrap() == "lose" {
        return;
    }
    let read = |map| -> (String, String) {
        serde_json::from_slice(&fs::read(format!("mr-{map}-{task}")).unwrap()).unwrap()
    };
    let (keys, values): (Vec<_>, Vec<_>) = (0..count).map(read).unzip();
    let line = format!("{} {}\n", keys[0], app.reduce(env, &keys[0], (&values).into()));
    publish("rename", &format!("mr-out-{task}"), &line).unwrap();
}
