//! Starts the coordinator and the workers of a MapReduce job, and replaces workers that exit.

use std::cell::Cell;
use std::collections::BTreeSet;
use std::fs;
use std::path::Path;
use std::sync::Arc;

use labrpc::{ClientEnd, Server, Service};
use labrt::channel::{self, Receiver, Sender};
use labrt::sync::Mutex;
use labrt::thread;
use labrt::time::{Duration, Instant};
use tester::unstable::Shared;

use crate::connection::{Call, Connection, CoordinatorLink, RecordingTransport, TaskReports};
use crate::env::{Faults, SimulatedEnv};
use crate::file_ops::FileState;
use crate::journal::{self, Actor, Ending, Event, Journal};
use crate::plan::{FileMode, Plan, Site};
use crate::process::{Machine, Program};
use crate::recording_app::RecordingApp;
use crate::{Coordinator, OnClose, Solution, report};

labrt::thread_local! {
    /// The number of jobs that this test thread has started.
    static JOB_COUNT: Cell<u32> = Cell::new(0);
}

const PIDS_PER_JOB: u32 = 100_000;

/// The time between two calls of `done`, and after the last one, as in `mrcoordinator`.
pub(crate) const DONE_POLL_INTERVAL: Duration = Duration::from_secs(1);

/// Holds one worker at a time.
pub(crate) enum WorkerSlot {
    /// The next worker starts at this time.
    Free(Instant),
    Taken(Arc<Program>, OnClose),
    Closed,
}

/// A running job.
pub struct Job<'a> {
    solution: Solution,
    site: &'a Site,
    pub(crate) plan: Plan,
    pub(crate) machine: Arc<Machine>,
    pub(crate) coordinator: Arc<Program>,
    pub(crate) slots: Vec<WorkerSlot>,
    pub(crate) workers: Vec<Arc<Program>>,
    live_workers: Arc<Mutex<BTreeSet<u64>>>,
    faults: Arc<Faults>,
    reports: TaskReports,
    /// A message triggers the next call of `done` early.
    pub(crate) poll_done: Sender<()>,
    pub(crate) failure: Arc<Shared<report::Failure>>,
}

impl<'a> Job<'a> {
    /// Starts a job in a folder, which becomes the current one.
    pub fn start(solution: Solution, site: &'a Site, folder: &Path, plan: Plan) -> Self {
        let mode = if plan.trap.is_some() { FileMode::FileFaults } else { FileMode::Portable };
        Self::start_in(mode, solution, site, folder, plan)
    }

    /// Starts a job whose workers also stall and crash at file operations.
    pub fn start_with_file_faults(
        solution: Solution,
        site: &'a Site,
        folder: &Path,
        plan: Plan,
    ) -> Self {
        Self::start_in(FileMode::FileFaults, solution, site, folder, plan)
    }

    fn start_in(
        mode: FileMode,
        solution: Solution,
        site: &'a Site,
        folder: &Path,
        plan: Plan,
    ) -> Self {
        let folder = fs::canonicalize(folder).expect("the folder exists");
        // A message may contain a path, whose length differs between machines.
        labrt::work::set_throttling(false);
        let mut journal =
            Journal { reduces: plan.reduces, begin: journal::now(), ..Journal::default() };
        for input in &plan.inputs {
            let length = fs::metadata(folder.join(input)).expect("the input exists").len();
            journal.inputs.push((input.clone(), length as usize));
        }
        JOB_COUNT.set(JOB_COUNT.get() + 1);
        let machine = Arc::new(Machine {
            folder,
            journal: Shared::new(journal),
            coordinator: Shared::default(),
            lenient_outputs: plan.is_twin,
            at_done: Shared::default(),
            first_id: PIDS_PER_JOB * JOB_COUNT.get(),
            mode,
            is_coordinator_gone: Shared::default(),
            faults: Faults::new(plan.faults / 2),
            trap: Shared::new(plan.trap),
            written: Shared::default(),
            files: FileState::new(),
            marked_files: Shared::default(),
            stalls: Shared::default(),
            next_job: Shared::default(),
        });
        let (coordinator, process) = Program::new(&machine, Actor::Coordinator);
        process.host(site.number);
        let (poll_done, asked) = channel::bounded(1);
        let job = Job {
            solution,
            poll_done,
            site,
            machine,
            coordinator,
            slots: (0..plan.workers).map(|_| WorkerSlot::Free(Instant::now())).collect(),
            workers: Vec::new(),
            live_workers: Arc::default(),
            faults: Faults::new(plan.faults),
            reports: TaskReports::default(),
            failure: Arc::default(),
            plan,
        };
        tester::unstable::programs::enter(&job.machine.folder);
        job.prepare_report();
        let machine = Arc::downgrade(&job.machine);
        let describe = move || machine.upgrade()?.coordinator.get()?.describe();
        site.test.state().servers.describe(site.number, describe);
        job.start_coordinator(asked);
        job
    }

    /// Makes this job the subject of the failure report.
    pub(crate) fn prepare_report(&self) {
        let machine = Arc::clone(&self.machine);
        let failure = Arc::clone(&self.failure);
        let test = self.site.test.clone();
        self.site.test.report().customize(move || {
            machine.journal.with(|journal| report::build(&test, journal, &failure.get(), &machine))
        });
    }

    /// Simulates the `mrcoordinator` binary.
    fn start_coordinator(&self, asked: Receiver<()>) {
        let make = self.solution.make;
        let sender = self.poll_done.clone();
        let program = Arc::clone(&self.coordinator);
        let inputs = self.plan.inputs.clone();
        let reduces = self.plan.reduces;
        self.spawn_in_coordinator(move || {
            // The channel must stay open even if a test drops its job early.
            let _sender = sender;
            let coordinator = make(inputs, reduces);
            let machine = &program.machine;
            machine.coordinator.with(|slot| *slot = Some(Arc::clone(&coordinator)));
            while !poll_done(&program, &*coordinator) {
                let _ = asked.recv_timeout(DONE_POLL_INTERVAL);
            }
            machine.record_output_read();
            let outputs = machine.outputs();
            machine.at_done.with(|slot| *slot = Some(outputs));
            thread::sleep(DONE_POLL_INTERVAL);
            program.end(Ending::Returned);
        });
    }

    /// Delivers calls from an earlier job's workers, one at a time.
    pub fn receive(&self, calls: Vec<Call>) {
        let Some(coordinator) = self.wait_for_coordinator() else { return };
        let link = self.connect_caller(Actor::EarlierJob, coordinator.connect().0);
        thread::go("earlier job", move || {
            for call in calls {
                thread::sleep(Duration::from_millis(labrt::rng().below(1000)));
                let _ = link.deliver(call);
            }
        });
    }

    /// Registers the coordinator's service for one caller, and connects to it.
    fn connect_caller(&self, caller: Actor, service: Service) -> CoordinatorLink {
        let name = match self.site.number {
            0 => format!("coordinator for {caller}"),
            number => format!("coordinator {number} for {caller}"),
        };
        thread::on_behalf_of(Some(self.site.number), || {
            self.site
                .network
                .network()
                .add_server(name.clone(), Server::new().with_service(service));
        });
        CoordinatorLink {
            end: self.site.network.dial(name),
            caller,
            coordinator: Arc::clone(&self.coordinator),
        }
    }

    /// Cleans up after exited workers, and starts those that are due.
    pub(crate) fn supervise_workers(&mut self) {
        let Some(coordinator) = self.machine.coordinator.get() else { return };
        let is_over = self.machine.is_job_over();
        for slot in 0..self.slots.len() {
            self.slots[slot] = match std::mem::replace(&mut self.slots[slot], WorkerSlot::Closed) {
                WorkerSlot::Free(_) if is_over => WorkerSlot::Closed,
                WorkerSlot::Free(due) if due <= Instant::now() => self.start_worker(&coordinator),
                WorkerSlot::Taken(worker, close) if worker.has_ended() => {
                    self.on_worker_exit(&worker, close)
                }
                unchanged => unchanged,
            };
        }
    }

    /// Cleans up after a worker, and returns the new state of its slot.
    fn on_worker_exit(&self, worker: &Program, close: OnClose) -> WorkerSlot {
        self.live_workers.lock().remove(&thread::Program::id(worker).into());
        // Sockets reveal that a worker is gone, but other networks may not. Test both cases.
        if !self.coordinator.has_ended() && (self.plan.is_twin || labrt::rng().chance(1, 2)) {
            self.spawn_in_coordinator(close);
        }
        match (self.plan.is_twin, self.is_crash_test()) {
            (true, false) => WorkerSlot::Closed,
            (true, true) => WorkerSlot::Free(Instant::now()),
            (false, _) => {
                WorkerSlot::Free(Instant::now() + Duration::from_millis(labrt::rng().below(1000)))
            }
        }
    }

    /// Returns whether this is the course's test with crashes.
    pub(crate) fn is_crash_test(&self) -> bool {
        self.plan.app.name() == "crash"
    }

    /// Simulates the `mrworker` binary.
    fn start_worker(&mut self, coordinator: &Arc<dyn Coordinator>) -> WorkerSlot {
        let who = Actor::Worker(self.workers.len() + 1);
        let (worker, process) = Program::new(&self.machine, who);
        self.workers.push(Arc::clone(&worker));
        self.machine.journal.with(|journal| journal.workers += 1);
        let id = thread::Program::id(&*worker).into();
        self.live_workers.lock().insert(id);
        let env = SimulatedEnv::new(
            id,
            &self.machine.folder,
            Arc::clone(&self.live_workers),
            Arc::clone(&self.faults),
        );
        let (service, on_close) = coordinator.connect();
        let end = ClientEnd::new(Connection {
            link: self.connect_caller(who, service),
            worker: Arc::clone(&worker),
            faults: Arc::clone(&self.faults),
            delays_replies: self.plan.faults > 0,
            has_run_task: env.worked(),
            reports: Arc::clone(&self.reports),
        });
        let end = self.plan.walk.as_ref().map_or(end.clone(), |faults| faults.wrap(&end));
        let end = ClientEnd::new(RecordingTransport { end, worker: Arc::clone(&worker) });
        let app = RecordingApp { app: Arc::clone(&self.plan.app), worker: Arc::clone(&worker) };
        let work = self.solution.work;
        let main = move || {
            work(end, &app, &env, Path::new("."));
            app.worker.end(Ending::Returned);
        };
        // The worker may crash before `go` returns, so this thread stays out of its process.
        thread::go(who.to_string(), move || process.run(main));
        WorkerSlot::Taken(worker, on_close)
    }

    /// Returns whether a worker has triggered the plan's [`Trap`](crate::Trap).
    pub fn has_trapped(&self) -> bool {
        self.machine.trap.get().is_some_and(|trap| trap.worker.is_some())
    }

    /// Returns the reports of the job's workers.
    pub fn reports(&self) -> Vec<Call> {
        self.reports.lock().clone()
    }

    fn spawn_in_coordinator(&self, job: impl FnOnce() + Send + 'static) {
        let server = Some(self.site.number);
        // The coordinator may exit before `go` returns, so this thread stays out of its process.
        thread::go("coordinator", move || thread::on_behalf_of(server, job));
    }
}

fn poll_done(program: &Program, coordinator: &dyn Coordinator) -> bool {
    program.machine.record_state();
    program.note(Event::Done(None));
    let is_done = coordinator.done();
    program.note(Event::Done(Some(is_done)));
    is_done
}
