//! The test's side of a child: starts, watches, pauses and kills it.

use std::collections::VecDeque;
use std::fs::File;
use std::io::{self, BufRead, BufReader, PipeReader};
use std::process::ExitStatus;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::SeqCst};

use labrpc::{ClientEnd, Service};
use labrt::sync::Mutex;
use labrt::thread::{self, Builder};
use labrt::time::{Duration, Instant};
use labrt::{Cause, Failure};
use serde::Serialize;
use serde::de::DeserializeOwned;

use super::Death;
use super::FAMILY;
use super::arguments::Outgoing;
use super::host::{MARKER, Offer, START, Start};
use super::link::{Address, Link, Message};
use super::portable::{DESCRIBE, IS_LEADER};
use crate::cluster::node::Node;
use crate::platform;
use crate::run::shared::Shared;

/// How many lines of a child's output a failure report shows.
const LAST_LINES: usize = 20;

/// How long a report waits for a child's description, or for the rest of its output.
const PATIENCE: Duration = Duration::from_millis(500);

/// A child of the test. Dropping this value kills the child.
pub struct Process {
    child: Arc<Child>,
    offer: Offer,
    /// What [`Node::is_leader`] returns during a pause.
    has_led: AtomicBool,
}

impl Process {
    /// Starts a child that runs a function, and waits until the function has returned. For the
    /// macros of this crate only.
    #[doc(hidden)]
    pub fn start(function: &str, mut arguments: Outgoing) -> Self {
        let name = function.rsplit("::").next().unwrap_or(function);
        let (socket, theirs) = platform::socket_pair().unwrap_or_else(|e| cannot_start(&e));
        let server = thread::server();
        let child = Arc::new(Child {
            server,
            name: server.map_or_else(|| format!("a {name}"), |id| format!("S{id}")),
            link: Link::new(socket),
            os: Mutex::new(None),
            is_ready: AtomicBool::new(false),
            is_paused: AtomicBool::new(false),
            is_killed: AtomicBool::new(false),
            output: Shared::default(),
        });
        let test = FAMILY.with(|family| {
            family.children.retain(|child| !child.is_killed());
            family.children.push(Arc::clone(&child));
            family.has_started = true;
            family.test.clone()
        });
        let values = std::mem::take(&mut arguments.values);
        let start: Start = (function.to_owned(), values, log::max_level().to_string());
        let watched = Watched(Arc::clone(&child));
        // The watcher must survive a crash of the caller's threads.
        thread::on_behalf_of(server, || {
            let watcher = Builder::new().name(format!("watcher of {}", child.name));
            watcher.spawn(move || watched.watch(&test, theirs, &arguments))
        })
        .unwrap_or_else(|error| cannot_start(&error));
        // Without a reply the run is over, or the watcher has failed it.
        let offer = child.end().call(START, &start).unwrap_or_else(|| thread::shut_down());
        child.is_ready.store(true, SeqCst);
        Process { child, offer, has_led: AtomicBool::new(false) }
    }

    /// Returns an end to the child's services. Its calls do not cross the network.
    pub fn end(&self) -> ClientEnd {
        self.child.end()
    }

    /// Calls a method of the child, past the network. Returns `None` if the child has ended.
    #[track_caller]
    pub fn ask<A: Serialize, R: DeserializeOwned>(&self, method: &str, argument: &A) -> Option<R> {
        self.end().call(method, argument)
    }

    /// Calls a method as [`ask`](Self::ask) does. If the child has ended, the calling thread
    /// ends too, like a thread whose network is gone.
    #[track_caller]
    pub fn demand<A: Serialize, R: DeserializeOwned>(&self, method: &str, argument: &A) -> R {
        self.ask(method, argument).unwrap_or_else(|| thread::shut_down())
    }

    /// Returns whether a fault has stopped the child. A call then waits for the end of the pause.
    pub fn is_paused(&self) -> bool {
        self.child.is_paused.load(SeqCst)
    }
}

impl Node for Process {
    fn services(&self) -> Vec<Service> {
        let end = self.end();
        self.offer.iter().map(|(name, methods)| Service::relay(name, methods, &end)).collect()
    }

    fn kill(&self) {
        self.child.kill();
    }

    fn is_leader(&self) -> bool {
        if !self.is_paused() {
            self.has_led.store(self.ask(IS_LEADER, &()) == Some(true), SeqCst);
        }
        self.has_led.load(SeqCst)
    }

    fn describe(&self) -> Option<String> {
        if self.is_paused() {
            return Some("(paused)".to_owned());
        }
        self.child.link.end_with_patience(Address::Own, PATIENCE).call(DESCRIBE, &()).flatten()
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        self.child.kill();
    }
}

pub(super) struct Child {
    /// The id of the server, or `None` for a client.
    pub(super) server: Option<usize>,
    name: String,
    link: Arc<Link>,
    /// `None` once the system has forgotten the child, so that no signal hits another process.
    os: Mutex<Option<std::process::Child>>,
    /// Whether the child has arranged to end with its parent, even during a pause.
    is_ready: AtomicBool,
    is_paused: AtomicBool,
    is_killed: AtomicBool,
    /// The last lines that the child has printed.
    output: Shared<VecDeque<String>>,
}

impl Child {
    pub(super) fn end(&self) -> ClientEnd {
        self.link.end(Address::Own)
    }

    pub(super) fn is_killed(&self) -> bool {
        self.is_killed.load(SeqCst)
    }

    /// Sends SIGKILL and waits, so that two incarnations never run at the same time.
    pub(super) fn kill(&self) {
        self.is_killed.store(true, SeqCst);
        self.is_paused.store(false, SeqCst);
        self.reap();
        self.link.close();
    }

    fn reap(&self) -> Option<ExitStatus> {
        let mut os = self.os.lock();
        let mut child = os.take()?;
        // A child that has ended by itself keeps its status.
        child.kill().and_then(|()| child.wait()).ok()
    }

    /// Sends SIGSTOP or SIGCONT. Returns whether the child is paused now.
    pub(super) fn set_paused(&self, paused: bool) -> bool {
        let os = self.os.lock();
        let Some(child) = os.as_ref().filter(|_| self.is_ready.load(SeqCst)) else { return false };
        if self.is_paused.swap(paused, SeqCst) != paused {
            platform::set_paused(child, paused);
        }
        paused
    }

    /// Starts the test program once more. Returns the pipe with its output, unless the child was
    /// killed before its start.
    fn spawn(&self, test: &str, socket: File) -> io::Result<Option<PipeReader>> {
        let (output, writer) = io::pipe()?;
        let mut command = platform::own_program();
        command.args([test, "--exact", "--include-ignored", "--nocapture", "--quiet"]);
        command.arg("--test-threads=1").env(MARKER, "1").env_remove("LAB_SERVERS");
        command.stdin(socket).stdout(writer.try_clone()?).stderr(writer);
        let mut os = self.os.lock();
        if self.is_killed() {
            return Ok(None);
        }
        *os = Some(platform::tie_to_parent(&mut command).spawn()?);
        Ok(Some(output))
    }

    /// Passes the child's output on to libtest, which shows it if the test fails.
    fn collect(&self, output: PipeReader) {
        let lines = BufReader::new(output).split(b'\n').map_while(Result::ok);
        for line in lines.skip_while(|line| line.is_empty() || line == b"running 1 test") {
            let line = String::from_utf8_lossy(&line).into_owned();
            printing::to_captured_stderr(format!("{}: {line}\n", self.name));
            self.output.with(|last| {
                last.push_back(line);
                last.drain(..last.len().saturating_sub(LAST_LINES));
            });
        }
    }

    /// Handles a message of the child. Returns the failure if the child has panicked.
    fn take(&self, message: Message, arguments: &Outgoing) -> Option<Failure> {
        match message {
            Message::Call(call) => {
                let end = match &call.to {
                    Address::End(number) => arguments.ends[*number].clone(),
                    Address::Named(name) => arguments.make_end.as_ref()?(name),
                    Address::Own => unreachable!("the test has no services of its own"),
                };
                // A closed network ends the thread of a call. That must not concern the watcher.
                thread::on_behalf_of(self.server, || self.link.answer(call, end));
            }
            Message::Save(head, kept, appended, snapshot) => {
                let append = |log: &mut Vec<u8>| log.extend_from_slice(&appended);
                arguments.persister.as_ref()?.save_delta(&head, kept, snapshot, append);
            }
            Message::Log(level, target, module, file, text) => {
                let level = level.parse().expect("the child sends the name of a level");
                log::logger().log(
                    &(log::Record::builder().level(level).target(&target).file(file.as_deref()))
                        .module_path(module.as_deref())
                        .args(format_args!("{text}"))
                        .build(),
                );
            }
            Message::Panic(message, location, thread) => {
                let thread = format!("{thread} of {}", self.name);
                return Some(Failure { message, location, thread, time: Duration::ZERO });
            }
            Message::Reply(..) => unreachable!("the link gives replies to their callers"),
        }
        None
    }
}

/// A child that its watcher kills when the watcher ends, for whatever reason.
struct Watched(Arc<Child>);

impl Watched {
    /// Starts the child, and handles its messages. The same thread must do both: Linux kills the
    /// child when the thread ends that has started it.
    ///
    /// # Panics
    ///
    /// If the child ends by itself. The panic fails the run at once.
    fn watch(&self, test: &str, socket: File, arguments: &Outgoing) {
        let child = &self.0;
        let Some(output) = child.spawn(test, socket).unwrap_or_else(|e| cannot_start(&e)) else {
            return;
        };
        let collector = Arc::clone(child);
        let collector = thread::spawn(move || collector.collect(output));
        let mut panic = None;
        child.link.receive(&mut |message| {
            // The socket may still hold messages of a child that has crashed.
            if !child.is_killed() && panic.is_none() {
                panic = child.take(message, arguments);
            }
        });
        let status = child.reap();
        if panic.is_none() && child.is_killed() {
            return;
        }
        let begin = Instant::now();
        while !collector.is_finished() && begin.elapsed() < PATIENCE {
            thread::sleep(Duration::from_millis(1));
        }
        let mut death = panic.unwrap_or_else(|| {
            let status = status.map(|status| format!(" ({status})")).unwrap_or_default();
            let message = format!("the process of {} has ended by itself{status}", child.name);
            Failure { message, location: None, thread: thread::label(), time: Duration::ZERO }
        });
        let lines = child.output.get();
        if !lines.is_empty() && death.todo().is_none() {
            death.message += &format!("\nthe last lines of {}:", child.name);
            lines.iter().for_each(|line| death.message += &format!("\n  {line}"));
        }
        let message = death.message.clone();
        Cause::Own(Arc::new(Death(death))).raise(message);
    }
}

impl Drop for Watched {
    fn drop(&mut self) {
        self.0.kill();
    }
}

fn cannot_start(error: &io::Error) -> ! {
    crate::fail!(Shortage, "the system cannot start another process: {error}")
}
