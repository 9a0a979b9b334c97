//! The coordinator of a job. It hands out tasks, but runs none itself.

use std::fs;
use std::sync::Arc;
use std::time::{Duration, Instant};

use parking_lot::Mutex;

use crate::rpc::CoordinatorService;
use crate::rpc::{Finished, Next, Phase, Task};

/// How long a worker may take for a task.
const TIME_LIMIT: Duration = Duration::from_secs(10);

/// The coordinator of a job.
#[derive(Debug)]
pub struct Coordinator {
    job: u64,
    files: Vec<String>,
    state: Mutex<State>,
}

/// The progress of each task.
#[derive(Debug)]
struct State {
    maps: Vec<Progress>,
    reduces: Vec<Progress>,
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum Progress {
    Idle,
    /// A worker got the task at this time.
    Running(Instant),
    Done,
}

impl CoordinatorService for Coordinator {
    fn next(&self, (): ()) -> Next {
        let mut state = self.state.lock();
        let (n_map, n_reduce) = (state.maps.len(), state.reduces.len());
        let task = if !all_done(&state.maps) {
            pick(&mut state.maps)
                .map(|number| (number, Phase::Map { file: self.files[number].clone(), n_reduce }))
        } else if !all_done(&state.reduces) {
            pick(&mut state.reduces).map(|number| (number, Phase::Reduce { n_map }))
        } else {
            return Next::Exit;
        };
        task.map_or(Next::Wait, |(number, phase)| Next::Run(Task { job: self.job, number, phase }))
    }

    fn finish(&self, Finished { task, output }: Finished) {
        let mut state = self.state.lock();
        let tasks = if output.is_some() { &mut state.reduces } else { &mut state.maps };
        if task.job != self.job || tasks[task.number] == Progress::Done {
            return;
        }
        if let Some(file) = output {
            let name = file.with_file_name(format!("mr-out-{}", task.number));
            fs::rename(file, name).expect("the worker has written the file");
        }
        tasks[task.number] = Progress::Done;
    }
}

/// Returns a task that no worker has, or a task whose worker has taken too
/// long.
fn pick(tasks: &mut [Progress]) -> Option<usize> {
    let number = tasks.iter().position(|task| match task {
        Progress::Idle => true,
        Progress::Running(since) => since.elapsed() > TIME_LIMIT,
        Progress::Done => false,
    })?;
    tasks[number] = Progress::Running(Instant::now());
    Some(number)
}

fn all_done(tasks: &[Progress]) -> bool {
    tasks.iter().all(|task| *task == Progress::Done)
}

impl Coordinator {
    /// Creates the coordinator of a job.
    pub fn make(files: Vec<String>, n_reduce: usize) -> Arc<Coordinator> {
        let maps = vec![Progress::Idle; files.len()];
        let reduces = vec![Progress::Idle; n_reduce];
        let state = Mutex::new(State { maps, reduces });
        Arc::new(Coordinator { job: rand::random(), files, state })
    }

    /// Describes the state for the story of a failure. It must not wait for the lock.
    pub fn describe(&self) -> String {
        let state = self.state.try_lock().map(|state| format!("{state:?}"));
        state.unwrap_or_else(|| "its state is locked".to_owned())
    }

    /// Returns whether the whole job is done.
    pub fn done(&self) -> bool {
        all_done(&self.state.lock().reduces)
    }
}
