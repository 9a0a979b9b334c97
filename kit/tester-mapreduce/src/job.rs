//! Starts the coordinator and the workers of a job, and replaces workers that end.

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
use tester::programs::Shared;

use crate::connection::{Call, Connection, Host, Noted, Reports};
use crate::env::{Faults, SimulatedEnv};
use crate::files::Files;
use crate::journal::{self, Ending, Journal, What, Who};
use crate::plan::{Mode, Plan, Site};
use crate::program::{Machine, Program};
use crate::watched::Watched;
use crate::{Check, Coordinator, OnClose, Solution, report};

labrt::thread_local! {
    /// The number of jobs that this thread of a test has started.
    static JOBS: Cell<u32> = Cell::new(0);
}

/// Each job has this many ids for its processes.
const IDS: u32 = 100_000;

/// The time between two calls of `done`, and after the last one, as in `mrcoordinator`.
pub(crate) const DONE_INTERVAL: Duration = Duration::from_secs(1);

/// The place of one worker at a time.
pub(crate) enum Slot {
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
    pub(crate) slots: Vec<Slot>,
    pub(crate) workers: Vec<Arc<Program>>,
    /// The ids of the workers that are running.
    alive: Arc<Mutex<BTreeSet<u64>>>,
    faults: Arc<Faults>,
    reports: Reports,
    /// A message brings the next call of `done` forward.
    pub(crate) ask_done: Sender<()>,
    /// The check that has failed, and where the threads waited then.
    pub(crate) failed: Arc<Shared<(Option<Check>, Vec<String>)>>,
}

impl<'a> Job<'a> {
    /// Starts a job in a folder, which becomes the current one.
    pub fn start(solution: Solution, site: &'a Site, folder: &Path, plan: Plan) -> Self {
        let mode = if plan.trap.is_some() { Mode::FileFaults } else { Mode::Portable };
        Self::start_in(mode, solution, site, folder, plan)
    }

    /// Starts a job whose workers also stall and crash at file operations.
    pub fn start_with_file_faults(
        solution: Solution,
        site: &'a Site,
        folder: &Path,
        plan: Plan,
    ) -> Self {
        Self::start_in(Mode::FileFaults, solution, site, folder, plan)
    }

    pub(crate) fn start_in(
        mode: Mode,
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
        JOBS.set(JOBS.get() + 1);
        let machine = Arc::new(Machine {
            folder,
            journal: Shared::new(journal),
            coordinator: Shared::default(),
            is_twin: plan.is_twin,
            at_done: Shared::default(),
            first_id: IDS * JOBS.get(),
            mode,
            is_coordinator_gone: Shared::default(),
            faults: Faults::new(plan.faults / 2),
            trap: Shared::new(plan.trap),
            written: Shared::default(),
            files: Files::new(),
            marks: Shared::default(),
            stalls: Shared::default(),
        });
        let (coordinator, process) = Program::new(&machine, Who::Coordinator);
        process.host(site.number);
        let (ask_done, asked) = channel::bounded(1);
        let job = Job {
            solution,
            ask_done,
            site,
            machine,
            coordinator,
            slots: (0..plan.workers).map(|_| Slot::Free(Instant::now())).collect(),
            workers: Vec::new(),
            alive: Arc::default(),
            faults: Faults::new(plan.faults),
            reports: Reports::default(),
            failed: Arc::default(),
            plan,
        };
        if mode != Mode::SharedProcess {
            tester::programs::enter(&job.machine.folder);
            job.prepare_report();
        }
        let machine = Arc::downgrade(&job.machine);
        site.test
            .describe_server(site.number, move || machine.upgrade()?.coordinator.get()?.describe());
        job.start_coordinator(asked);
        job
    }

    /// Makes this job the subject of the failure report.
    pub(crate) fn prepare_report(&self) {
        let machine = Arc::clone(&self.machine);
        let failed = Arc::clone(&self.failed);
        let test = self.site.test.clone();
        self.site.test.tell_by(move || {
            let (check, threads) = failed.get();
            machine
                .journal
                .with(|journal| report::account(&test, journal, check.as_ref(), &threads, &machine))
        });
    }

    /// Does what `mrcoordinator` does.
    fn start_coordinator(&self, asked: Receiver<()>) {
        let make = self.solution.make;
        let sender = self.ask_done.clone();
        let program = Arc::clone(&self.coordinator);
        let inputs = self.plan.inputs.clone();
        let reduces = self.plan.reduces;
        self.in_coordinator(move || {
            // The channel must stay open even if a test drops its job early.
            let _sender = sender;
            let coordinator = make(inputs, reduces);
            let machine = &program.machine;
            machine.coordinator.with(|slot| *slot = Some(Arc::clone(&coordinator)));
            while !ask_done(&program, &*coordinator) {
                let _ = asked.recv_timeout(DONE_INTERVAL);
            }
            machine.note_reading();
            let outputs = machine.outputs();
            machine.at_done.with(|slot| *slot = Some(outputs));
            thread::sleep(DONE_INTERVAL);
            program.end(Ending::Returned);
        });
    }

    /// Lets the calls of an earlier job's workers arrive, one after the other.
    pub fn receive(&self, calls: Vec<Call>) {
        let Some(coordinator) = self.wait_for_make() else { return };
        let host = self.host(Who::EarlierJob, coordinator.connect().0);
        thread::go("earlier job", move || {
            for call in calls {
                thread::sleep(Duration::from_millis(labrt::rng().below(1000)));
                let _ = host.deliver(call);
            }
        });
    }

    /// Returns the coordinator, as a connection sees it.
    fn host(&self, caller: Who, service: Service) -> Host {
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
        Host {
            end: self.site.network.dial(name),
            caller,
            coordinator: Arc::clone(&self.coordinator),
        }
    }

    /// Checks the workers that have ended, and starts those that are due.
    pub(crate) fn tend_workers(&mut self) {
        let Some(coordinator) = self.machine.coordinator.get() else { return };
        let is_over = self.machine.is_job_over();
        for slot in 0..self.slots.len() {
            self.slots[slot] = match std::mem::replace(&mut self.slots[slot], Slot::Closed) {
                Slot::Free(_) if is_over => Slot::Closed,
                Slot::Free(due) if due <= Instant::now() => self.start_worker(&coordinator),
                Slot::Taken(worker, close) if worker.has_ended() => self.after(&worker, close),
                unchanged => unchanged,
            };
        }
    }

    /// Returns what follows a worker that has ended.
    fn after(&self, worker: &Program, close: OnClose) -> Slot {
        self.alive.lock().remove(&thread::Program::id(worker).into());
        // With sockets, the coordinator notices that the worker is gone. With other
        // networks, it may not notice this. So test both cases.
        if !self.coordinator.has_ended() && (self.plan.is_twin || labrt::rng().chance(1, 2)) {
            self.in_coordinator(close);
        }
        match (self.plan.is_twin, self.has_crashes()) {
            (true, false) => Slot::Closed,
            (true, true) => Slot::Free(Instant::now()),
            (false, _) => {
                Slot::Free(Instant::now() + Duration::from_millis(labrt::rng().below(1000)))
            }
        }
    }

    /// Returns whether this is the course's test with crashes.
    pub(crate) fn has_crashes(&self) -> bool {
        self.plan.app.name() == "crash"
    }

    /// Does what `mrworker` does.
    fn start_worker(&mut self, coordinator: &Arc<dyn Coordinator>) -> Slot {
        let who = Who::Worker(self.workers.len() + 1);
        let (worker, process) = Program::new(&self.machine, who);
        self.workers.push(Arc::clone(&worker));
        self.machine.journal.with(|journal| journal.workers += 1);
        let id = thread::Program::id(&*worker).into();
        self.alive.lock().insert(id);
        let env = SimulatedEnv::new(
            id,
            &self.machine.folder,
            Arc::clone(&self.alive),
            Arc::clone(&self.faults),
        );
        let (service, on_close) = coordinator.connect();
        let end = ClientEnd::new(Connection {
            host: self.host(who, service),
            worker: Arc::clone(&worker),
            faults: Arc::clone(&self.faults),
            holds_replies: self.plan.faults > 0,
            worked: env.worked(),
            reports: Arc::clone(&self.reports),
        });
        let end = self.plan.walk.as_ref().map_or(end.clone(), |faults| faults.wrap(&end));
        let end = ClientEnd::new(Noted { end, worker: Arc::clone(&worker) });
        let app = Watched { app: Arc::clone(&self.plan.app), worker: Arc::clone(&worker) };
        let work = self.solution.work;
        let folder = match self.machine.mode {
            Mode::SharedProcess => self.machine.folder.clone(),
            _ => ".".into(),
        };
        let main = move || {
            work(end, &app, &env, &folder);
            app.worker.end(Ending::Returned);
        };
        // The worker may crash before `go` returns, so this thread stays out of its process.
        thread::go(who.to_string(), move || process.run(main));
        Slot::Taken(worker, on_close)
    }

    /// Returns whether a worker has got into the plan's trap.
    pub fn has_trapped(&self) -> bool {
        self.machine.trap.get().is_some_and(|trap| trap.worker.is_some())
    }

    /// Returns the reports of the job's workers.
    pub fn reports(&self) -> Vec<Call> {
        self.reports.lock().clone()
    }

    /// Starts a thread of the coordinator's program.
    fn in_coordinator(&self, job: impl FnOnce() + Send + 'static) {
        let server = Some(self.site.number);
        // The coordinator may exit before `go` returns, so this thread stays out of its process.
        thread::go("coordinator", move || thread::on_behalf_of(server, job));
    }
}

fn ask_done(program: &Program, coordinator: &dyn Coordinator) -> bool {
    program.machine.note_state();
    program.note(What::Done(None));
    let is_done = coordinator.done();
    program.note(What::Done(Some(is_done)));
    is_done
}
