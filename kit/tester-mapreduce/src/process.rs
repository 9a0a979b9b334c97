//! The simulated processes of a MapReduce job (coordinator and workers), and their shared state.

use std::any::Any;
use std::collections::BTreeMap;
use std::panic::Location;
use std::path::PathBuf;
use std::sync::Arc;

use labrt::stall::StallPoint;
use labrt::thread::{self, Process};
use labrt::time::Duration;
use tester::unstable::Shared;

use crate::Coordinator;
use crate::env::Faults;
use crate::file_ops::{FileState, Trap, Written};
use crate::journal::{Actor, Ending, Event, FileOp, Journal};
use crate::outputs::Outputs;
use crate::plan::FileMode;
use crate::publishing::MarkedFiles;
use crate::races::StallInjector;

/// The state that the processes of a job share.
pub struct Machine {
    /// The folder of the job.
    pub folder: PathBuf,
    /// The events of the job.
    pub journal: Shared<Journal>,
    /// `None` until `make` has returned.
    pub coordinator: Shared<Option<Arc<dyn Coordinator>>>,
    /// Whether the outputs are read as the course's tests read them.
    pub(crate) lenient_outputs: bool,
    /// The outputs when `done` has returned true.
    pub at_done: Shared<Option<Outputs>>,
    pub(crate) is_coordinator_gone: Shared<bool>,
    /// The id of the coordinator's process. The workers have the next ones.
    pub first_id: u32,
    /// The fault budget of file operations, which are so frequent that they would drain a shared
    /// one.
    pub faults: Arc<Faults>,
    /// The state of the plan's trap.
    pub trap: Shared<Option<Trap>>,
    /// The files that are open for writing, by their descriptors.
    pub written: Shared<BTreeMap<i32, Written>>,
    pub(crate) mode: FileMode,
    pub(crate) files: FileState,
    pub(crate) marked_files: Shared<Option<MarkedFiles>>,
    pub(crate) stalls: Shared<Option<Arc<StallInjector>>>,
    /// The job that runs in the folder after the test has killed this one's coordinator.
    pub(crate) next_job: Shared<Option<Arc<Machine>>>,
}

impl Machine {
    /// Returns whether `done` has returned true, or the coordinator has ended without that.
    pub(crate) fn is_job_over(&self) -> bool {
        self.at_done.with(|outputs| outputs.is_some()) || self.is_coordinator_gone.get()
    }

    /// Records the coordinator's state unless it is locked, and returns the step with this state.
    /// Does not affect the run.
    pub(crate) fn record_state(&self) -> Option<usize> {
        let coordinator = self.coordinator.get()?;
        let read = || labrt::sync::if_unlocked(|| coordinator.describe());
        let state = labrt::sync::peek_at(labrt::time::peek(), read).ok()???;
        self.journal.with(|journal| {
            if journal.state.and_then(|step| journal.steps[step].state()) != Some(&state) {
                journal.state = Some(journal.add(Actor::Coordinator, Event::State(state)));
            }
            journal.state
        })
    }

    /// Reads the outputs, without an effect on the run.
    pub fn outputs(&self) -> Outputs {
        let reduces = self.journal.with(|journal| journal.reduces);
        let read = if self.lenient_outputs { Outputs::read_as_course } else { Outputs::read };
        let outputs = labrt::outside(|| read(&self.folder, reduces));
        let existing = (0..reduces).filter(|number| !outputs.missing.contains(number)).collect();
        self.journal.with(|journal| journal.outputs = existing);
        outputs
    }
}

/// A simulated process: a coordinator or a worker.
#[doc(alias = "Process")]
pub struct Program {
    /// The identity of the process.
    pub who: Actor,
    /// The state that it shares with the other processes.
    pub machine: Arc<Machine>,
    /// `None` once the process has ended.
    process: Shared<Option<Process>>,
    /// How the process ended, and the outputs at that moment.
    exit: Shared<Option<(Ending, Outputs)>>,
}

impl Program {
    /// Creates a process without threads. Also returns the handle for running threads in it.
    pub fn new(machine: &Arc<Machine>, who: Actor) -> (Arc<Self>, Process) {
        let machine = Arc::clone(machine);
        let program =
            Arc::new(Program { who, machine, process: Shared::new(None), exit: Shared::new(None) });
        let process = Process::of(Arc::clone(&program) as _);
        program.process.with(|slot| *slot = Some(process.clone()));
        (program, process)
    }

    /// Returns the process of the calling thread.
    pub fn current() -> Option<Arc<Self>> {
        (thread::program()? as Arc<dyn Any + Send + Sync>).downcast().ok()
    }

    /// Adds a step to the journal, unless the process has ended. Once the next job runs in the
    /// folder, a change of a file goes to that job's journal.
    pub fn note(&self, what: Event) {
        if self.has_ended() {
            return;
        }
        let (machine, who) = match (&what, self.machine.next_job.get()) {
            (Event::File(verb, _), Some(next))
                if !matches!(verb, FileOp::Reads(_) | FileOp::Misses) =>
            {
                (next, Actor::EarlierJob)
            }
            _ => (Arc::clone(&self.machine), self.who),
        };
        machine.journal.with(|journal| journal.add(who, what));
    }

    /// Records a fault that the test injects.
    pub(crate) fn note_fault(&self, text: String) {
        self.note(Event::Fault(text));
    }

    /// Returns whether the process has ended.
    pub fn has_ended(&self) -> bool {
        self.process.with(|process| process.is_none())
    }

    /// Returns how the process ended, and the outputs at that moment.
    pub fn ending(&self) -> Option<(Ending, Outputs)> {
        self.exit.get()
    }

    /// Ends the process. Its threads stop when they block, so a caller among them must block next.
    pub fn end(&self, ending: Ending) {
        self.note(Event::Ends(ending.clone()));
        if let Some(process) = self.process.with(Option::take) {
            let outputs = self.machine.outputs();
            self.exit.with(|exit| *exit = Some((ending, outputs)));
            self.machine.is_coordinator_gone.with(|it| *it |= self.who == Actor::Coordinator);
            self.release_file_locks();
            process.kill();
        }
    }

    /// Injects a crash. `when` describes the moment for reports.
    pub fn crash(&self, when: &str) {
        self.end(Ending::Crashed(when.to_owned()));
    }

    /// Keeps the calling thread of a worker waiting until the coordinator has ended.
    pub fn hang(&self) {
        self.note_fault("was paused by the test in its task; other threads went on".to_owned());
        while !self.machine.is_coordinator_gone.get() {
            thread::sleep(Duration::from_secs(1));
        }
    }

    /// Returns the process's threads that are blocked in the code under test.
    pub fn threads(&self) -> Vec<labrt::Waiter> {
        let mut threads = self.process.get().map_or_default(|process| process.threads());
        threads.retain(|thread| is_under_test(&thread.place));
        threads
    }

    /// Describes the coordinator's thread that holds the lock of its state, if one does.
    pub(crate) fn describe_lock_holder(&self) -> Option<String> {
        let threads = self.process.get()?.threads();
        self.machine.coordinator.get()?;
        self.machine.record_state();
        let (holder, site) = labrt::sync::blocker()?;
        let activity = &threads.iter().find(|it| it.thread == holder)?.text;
        let taken_at = labrt::file_and_line(site);
        Some(format!("the coordinator holds its lock (taken at {taken_at}) while it {activity}"))
    }
}

/// Returns whether a source file belongs neither to the kit nor to the lab's tests.
pub(crate) fn is_under_test(file: &str) -> bool {
    !labrt::is_framework(file) && !printing::with_slashes(file).contains("/tests/mapreduce/")
}

impl thread::Program for Program {
    fn stalls(&self, stop: &StallPoint, time: Duration) {
        if is_under_test(stop.site.file()) {
            let (when, verb) =
                if stop.is_unlock { ("after", "released the lock of") } else { ("before", "ran") };
            let place =
                format!("just {when} that thread {verb} {}", labrt::file_and_line(stop.site));
            self.note(Event::Stalls(time.as_secs_f64(), place));
        }
    }

    fn id(&self) -> u32 {
        self.machine.first_id + self.who.number() as u32
    }

    fn prints(&self, text: &str) -> bool {
        let is_shown = tester::unstable::programs::wants_output();
        let has_room = self.machine.journal.with(|journal| journal.has_room_for(text));
        for line in text.lines().filter(|line| !line.trim().is_empty()) {
            // A replay would show all lines again, and a search shows only its matches.
            if is_shown
                && !labrt::replaying()
                && !labrt::unobserved::is_repeated()
                && !self.has_ended()
            {
                let now = crate::journal::now();
                // This may be a child process, whose captured output is discarded.
                printing::to_stderr(format!("{now:7.3} {}: {line}\n", self.who));
            }
            if has_room {
                self.note(Event::Prints(line.to_owned()));
            }
        }
        has_room || is_shown
    }

    fn exits(&self, status: Option<i32>, at: &'static Location<'static>) {
        let line = format!("{}:{}", printing::with_slashes(at.file()), at.line());
        self.end(Ending::Exited(status, line));
    }

    fn panics(&self) {
        if self.has_ended() {
            return;
        }
        // After the job, a worker may find that the coordinator or its files are gone.
        if self.who != Actor::Coordinator && self.machine.is_job_over() {
            return self.end(Ending::Exited(Some(101), "a panic after the job".to_owned()));
        }
        self.machine.journal.with(Journal::note_panicked_call);
        self.note(Event::Ends(Ending::Panicked));
        self.machine.outputs();
    }
}
