//! The event log of a MapReduce job. It does not affect the verdict, but explains a failed check.
//! Hidden tests reach it through `Program::machine`.

use std::backtrace::Backtrace;
use std::collections::BTreeMap;
use std::fmt;

/// A call that takes this many seconds to arrive, or to get its reply, is late.
pub(crate) const LATE_CALL_SECS: f64 = 0.1;

/// The actor that performs a step.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Actor {
    /// The coordinator.
    Coordinator,
    /// Workers are numbered from 1.
    Worker(usize),
    /// A worker of the job that ran in the same folder before.
    EarlierJob,
    /// The test itself.
    Test,
}

impl Actor {
    /// Returns a worker's number, or 0 for other actors.
    pub fn number(self) -> usize {
        if let Actor::Worker(number) = self { number } else { 0 }
    }
}

impl fmt::Display for Actor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Actor::Coordinator => f.write_str("the coordinator"),
            Actor::Worker(number) => write!(f, "worker {number}"),
            Actor::EarlierJob => f.write_str("a worker of the earlier job"),
            Actor::Test => f.write_str("the test"),
        }
    }
}

/// The exit status of a simulated process.
#[derive(Clone, Debug, PartialEq)]
pub enum Ending {
    /// The main function has returned.
    Returned,
    /// The exit status (`None` for `abort`) and the call site.
    Exited(Option<i32>, String),
    /// A thread has panicked.
    Panicked,
    /// The test crashed the process. The text says when.
    Crashed(String),
}

impl Ending {
    /// Returns whether the process aborted or exited with a nonzero status.
    pub(crate) fn is_failure(&self) -> bool {
        matches!(self, Ending::Exited(status, _) if *status != Some(0))
    }
}

impl fmt::Display for Ending {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Ending::Returned => f.write_str("returned"),
            Ending::Exited(Some(status), line) => write!(f, "exited with status {status} ({line})"),
            Ending::Exited(None, line) => write!(f, "aborted ({line})"),
            Ending::Panicked => f.write_str("panicked"),
            Ending::Crashed(when) => write!(f, "was crashed by the test {when}"),
        }
    }
}

/// A file operation.
#[derive(Clone, Debug, PartialEq)]
#[allow(dead_code, reason = "not all platforms can watch files")]
pub enum FileOp {
    /// Creates or truncates a file.
    Creates,
    /// Opens a file for writing, and keeps its contents.
    Extends,
    /// Writes to an open file.
    Writes,
    /// Closes a file that it has opened for writing.
    Closes,
    /// Opens a file of this length for reading.
    Reads(u64),
    /// Tries to read a file that does not exist.
    Misses,
    /// Renames the file with this name.
    Renames(String),
    /// Removes a file.
    Removes,
}

impl fmt::Display for FileOp {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            FileOp::Creates => f.write_str("created"),
            FileOp::Extends => f.write_str("added to"),
            FileOp::Writes => f.write_str("wrote"),
            FileOp::Closes => f.write_str("closed"),
            FileOp::Reads(_) => f.write_str("read"),
            FileOp::Misses => f.write_str("did not find"),
            FileOp::Renames(old) => write!(f, "renamed {old} to"),
            FileOp::Removes => f.write_str("removed"),
        }
    }
}

/// A file under its present name. The inode identifies it after a rename.
#[derive(Clone, Debug)]
pub struct File {
    /// The name, without the folder.
    pub name: String,
    /// The number that the file system gives it.
    pub inode: u64,
}

/// A call that has reached the coordinator.
pub struct Call {
    /// The name of the RPC.
    pub method: String,
    /// The argument and the reply are JSON.
    pub argument: String,
    /// When the worker made the call. All copies of a call have the same time.
    pub sent: f64,
    /// The time and the value of the reply.
    pub reply: Option<(f64, String)>,
    /// The steps with the coordinator's states before and after the call, if both were readable.
    pub states: Option<(usize, usize)>,
}

/// An event in a job.
pub enum Event {
    /// Calls Map with this name and this number of bytes.
    Maps(String, usize),
    /// Map returns for this name, and has emitted these pairs.
    Mapped(String, Vec<(String, String)>),
    /// Calls Reduce with this key and these values.
    Reduces(String, Vec<String>),
    /// Reduce returns for this key.
    Reduced(String),
    /// Uses a file.
    File(FileOp, File),
    /// Calls the coordinator.
    Call(Call),
    /// A call of this method returns `None`.
    Unanswered(String),
    /// The coordinator's process calls `done` (`None`), or gets this result.
    Done(Option<bool>),
    /// The coordinator's state has changed to this.
    State(String),
    /// Prints this line.
    Prints(String),
    /// The test injects a fault that does not end the process.
    Fault(String),
    /// The test stalls a thread for up to this many seconds. The text says where.
    Stalls(f64, String),
    /// The process ends.
    Ends(Ending),
}

/// Formats the whole event, to follow the name of its actor.
impl fmt::Display for Event {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Event::Maps(file, bytes) => write!(f, "called Map for {file} ({bytes} bytes)"),
            Event::Mapped(file, pairs) => write!(f, "finished Map for {file}: {pairs:?}"),
            Event::Reduces(key, values) => write!(f, "called Reduce for {key:?} with {values:?}"),
            Event::Reduced(key) => write!(f, "finished Reduce for {key:?}"),
            Event::File(FileOp::Reads(bytes), file) => {
                write!(f, "read {} ({bytes} bytes)", file.name)
            }
            Event::File(verb, file) => write!(f, "{verb} {}", file.name),
            Event::Call(call) => write!(f, "called {}({})", call.method, call.argument),
            Event::Unanswered(method) => write!(f, "got None from {method}"),
            Event::Done(None) => f.write_str("called `done`"),
            Event::Done(Some(answer)) => write!(f, "got {answer} from `done`"),
            Event::State(text) | Event::Fault(text) => f.write_str(text),
            Event::Prints(line) => write!(f, "printed {line}"),
            Event::Stalls(time, site) => {
                write!(f, "had one thread stalled for at most {time:.3} s, {site}")
            }
            Event::Ends(ending) => ending.fmt(f),
        }
    }
}

/// An event, with its time and its actor.
pub struct Step {
    /// In seconds on the run's clock.
    pub at: f64,
    /// The process that made the step.
    pub who: Actor,
    /// What it did.
    pub what: Event,
    /// Only reports and recorded traces resolve its source locations.
    pub(crate) backtrace: Option<Backtrace>,
}

impl Step {
    /// Returns the step's call site in the code under test.
    pub fn line(&self) -> Option<String> {
        labrt::callers_in(self.backtrace.as_ref()?).into_iter().next()
    }

    /// Returns the call site in parentheses, to follow the name of the actor.
    pub(crate) fn in_line(&self) -> String {
        self.line().map_or_default(|line| format!(" ({line})"))
    }

    /// Returns the name of the file that the step creates, or the target of its rename.
    pub fn made(&self) -> Option<&str> {
        let (verb, file) = self.file()?;
        matches!(verb, FileOp::Creates | FileOp::Renames(_)).then_some(&file.name)
    }

    /// Returns the name of the file that the step makes, changes or removes.
    pub fn changed(&self) -> Option<&str> {
        let (verb, file) = self.file()?;
        (!matches!(verb, FileOp::Reads(_) | FileOp::Misses | FileOp::Closes)).then_some(&file.name)
    }

    /// Returns the file operation, if the step is one.
    pub fn file(&self) -> Option<(&FileOp, &File)> {
        match &self.what {
            Event::File(verb, file) => Some((verb, file)),
            _ => None,
        }
    }

    /// Returns the coordinator's new state, if the step is a change of it.
    pub fn state(&self) -> Option<&str> {
        match &self.what {
            Event::State(state) => Some(state),
            _ => None,
        }
    }

    /// Returns the call, if the step is one.
    pub fn call(&self) -> Option<&Call> {
        match &self.what {
            Event::Call(call) => Some(call),
            _ => None,
        }
    }
}

/// A job and its steps.
#[derive(Default)]
pub struct Journal {
    /// The name and the length of each input.
    pub inputs: Vec<(String, usize)>,
    /// The number of reduce tasks.
    pub reduces: usize,
    /// When the job began, in seconds on the run's clock.
    pub begin: f64,
    /// The number of workers that have started.
    pub workers: usize,
    /// Whether a worker has asked for the combiner, which changes the values that Reduce gets.
    pub has_combined: bool,
    /// The steps, from the first.
    pub steps: Vec<Step>,
    pub(crate) printed_bytes: usize,
    /// The step with the latest state of the coordinator.
    pub state: Option<usize>,
    /// The numbers of the outputs that existed when they were last read.
    pub outputs: Vec<usize>,
    /// The numbers of the outputs that were missing at the latest check.
    pub(crate) missing: Vec<usize>,
    /// The lines of the outputs at the latest check.
    pub(crate) lines: Option<Vec<String>>,
    /// The folder that each process has last opened as a file, and the number of steps until then.
    pub(crate) opened_folders: BTreeMap<Actor, (String, usize)>,
    /// The inode that each process is about to write. After a crash, the entry stays.
    pub(crate) next_write: BTreeMap<Actor, u64>,
    /// The files that the test's application has written, each with the worker that ran it.
    pub(crate) app_files: BTreeMap<String, Actor>,
    /// The step at which the test has found a file that was rewritten in place, and its name.
    pub(crate) detected_rewrite: Option<(usize, String)>,
    /// The call whose handler has panicked. Only a replay knows it.
    pub(crate) panicked_call: Option<usize>,
}

/// Returns the run's time in seconds, without side effects.
pub(crate) fn now() -> f64 {
    labrt::time::peek().as_secs_f64()
}

impl Journal {
    /// Adds a step of the calling thread, also to the trace of a recorded run. Returns its index.
    pub fn add(&mut self, who: Actor, what: Event) -> usize {
        // Backtraces are slow, so skip steps that are frequent or that reports never cite.
        let has_line = match &what {
            Event::File(verb, _) => *verb != FileOp::Closes && who != Actor::Test,
            Event::Maps(..) => true,
            Event::Reduces(..) => {
                !matches!(self.steps.last(), Some(Step { what: Event::Reduced(_), .. }))
            }
            _ => false,
        };
        let backtrace = has_line.then(|| labrt::outside(Backtrace::force_capture));
        let step = Step { at: now(), who, what, backtrace };
        // The network, the tester and the simulator record these themselves.
        if !matches!(step.what, Event::Call(_) | Event::State(_) | Event::Stalls(..)) {
            tester::note_action(|| {
                format!("{who} {}{}", step.what, labrt::outside(|| step.in_line()))
            });
        }
        self.steps.push(step);
        self.steps.len() - 1
    }

    /// Counts a printed text, and returns whether it becomes a step. A `println!` in a polling loop
    /// would otherwise fill the memory.
    pub(crate) fn has_room_for(&mut self, text: &str) -> bool {
        self.printed_bytes += text.len();
        self.has_all_prints()
    }

    pub(crate) fn has_all_prints(&self) -> bool {
        const MAX_PRINTED_BYTES: usize = 1 << 20;
        self.printed_bytes <= MAX_PRINTED_BYTES
    }

    /// Notes the call that the current thread handles, if any, as the one that has panicked.
    pub(crate) fn note_panicked_call(&mut self) {
        let sent = labrpc::handled_request().and_then(|it| it.message()).map(|it| it as f64 / 1e9);
        let is_own = |call: &Call| Some(call.sent) == sent && call.reply.is_none();
        self.panicked_call = self.last(self.steps.len(), |step| step.call().is_some_and(is_own));
    }

    /// Returns the step at which a process ended.
    pub(crate) fn end_of(&self, who: Actor) -> Option<(usize, &Ending)> {
        self.steps.iter().enumerate().find_map(|(index, step)| match &step.what {
            Event::Ends(ending) if step.who == who => Some((index, ending)),
            _ => None,
        })
    }

    /// Returns the step at which `done` has returned true.
    pub fn done(&self) -> Option<usize> {
        self.steps.iter().rposition(|step| matches!(step.what, Event::Done(Some(true))))
    }

    /// Returns the first step at which a process panicked.
    pub fn panic(&self) -> Option<usize> {
        self.next(0, |step| matches!(step.what, Event::Ends(Ending::Panicked)))
    }

    /// Returns the coordinator's states before and after the call at a step, if they differ and
    /// no other call can be the reason.
    pub fn effect(&self, index: usize) -> Option<(&str, &str)> {
        let arrived = self.steps[index].at;
        let (before, after) = self.steps[index].call()?.states.filter(|it| it.0 != it.1)?;
        let replied = |index: usize| Some(self.steps[index].call()?.reply.as_ref()?.0);
        let is_call = |step: &Step| step.call().is_some();
        let follows_other =
            self.last(index, is_call).and_then(replied).is_some_and(|at| at > arrived);
        let next = self.next(index + 1, is_call).map_or(f64::MAX, |next| self.steps[next].at);
        if follows_other || replied(index)? > next.min(arrived + LATE_CALL_SECS) {
            return None;
        }
        self.steps[before].state().zip(self.steps[after].state())
    }

    /// Returns the coordinator's states before and after a step, if no call has made this change.
    pub(crate) fn own_change(&self, index: usize) -> Option<(&str, &str)> {
        let after = self.steps[index].state()?;
        let before = self.last(index, |step| step.state().is_some())?;
        let is_in_call = |step: &Step| {
            step.call().is_some_and(|call| {
                call.reply.as_ref().is_none_or(|(at, _)| *at >= self.steps[index].at)
            })
        };
        self.steps[before]
            .state()
            .filter(|_| !self.steps[..index].iter().any(is_in_call))
            .zip(Some(after))
    }

    /// Returns the last matching step before the index `end`.
    pub fn last(&self, end: usize, matches: impl Fn(&Step) -> bool) -> Option<usize> {
        self.steps[..end].iter().rposition(matches)
    }

    /// Returns the first matching step at or after the index `start`.
    pub fn next(&self, start: usize, matches: impl Fn(&Step) -> bool) -> Option<usize> {
        Some(start + self.steps[start..].iter().position(matches)?)
    }
}
