//! Spawns, supervises, pauses and kills a server process on behalf of the test.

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

use super::ChildDeath;
use super::PROCESSES;
use super::arguments::Outgoing;
use super::child_main::{CHILD_ENV_VAR, START_METHOD, ServiceList, StartArgs};
use super::proxies::{DESCRIBE_METHOD, IS_LEADER_METHOD};
use super::socket::{Address, Connection, Message};
use crate::cluster::node::Node;
use crate::platform;
use crate::run::locks::Shared;

/// How many lines of a child's output a failure report shows.
const MAX_OUTPUT_LINES: usize = 20;

/// How long a report waits for a child's description, or for the rest of its output.
const REPORT_TIMEOUT: Duration = Duration::from_millis(500);

/// A child process of the test. Dropping this value kills it.
pub struct Process {
    child: Arc<Child>,
    service_list: ServiceList,
    /// What [`Node::is_leader`] returns during a pause.
    was_leader: AtomicBool,
}

impl Process {
    /// Starts a child that runs a function, and waits until the function has returned. For the
    /// macros of this crate only.
    #[doc(hidden)]
    pub fn start(function: &str, mut arguments: Outgoing) -> Self {
        let name = function.rsplit("::").next().unwrap_or(function);
        let (socket, theirs) = platform::socket_pair().unwrap_or_else(|e| fail_to_spawn(&e));
        let server = thread::server();
        let child = Arc::new(Child {
            server,
            name: server.map_or_else(|| format!("a {name}"), |id| format!("S{id}")),
            link: Connection::new(socket),
            handle: Mutex::new(None),
            is_ready: AtomicBool::new(false),
            is_paused: AtomicBool::new(false),
            is_killed: AtomicBool::new(false),
            output_tail: Shared::default(),
        });
        let test = PROCESSES.with(|table| {
            table.children.retain(|child| !child.is_killed());
            table.children.push(Arc::clone(&child));
            table.has_spawned_child = true;
            table.test_path.clone()
        });
        let values = std::mem::take(&mut arguments.values);
        let start: StartArgs = (function.to_owned(), values, log::max_level().to_string());
        let watched = Watcher(Arc::clone(&child));
        // The watcher must survive a crash of the caller's threads.
        thread::on_behalf_of(server, || {
            let watcher = Builder::new().name(format!("watcher of {}", child.name));
            watcher.spawn(move || watched.watch(&test, theirs, &arguments))
        })
        .unwrap_or_else(|error| fail_to_spawn(&error));
        // Without a reply the run is over, or the watcher has failed it.
        let service_list =
            child.client_end().call(START_METHOD, &start).unwrap_or_else(|| thread::shut_down());
        child.is_ready.store(true, SeqCst);
        Process { child, service_list, was_leader: AtomicBool::new(false) }
    }

    /// Returns an end to the child's services. Its calls do not cross the network.
    pub fn end(&self) -> ClientEnd {
        self.child.client_end()
    }

    /// Calls a method of the child, bypassing the network. Returns `None` if it has exited.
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
        self.service_list
            .iter()
            .map(|(name, methods)| Service::relay(name, methods, &end))
            .collect()
    }

    fn kill(&self) {
        self.child.kill();
    }

    fn is_leader(&self) -> bool {
        if !self.is_paused() {
            self.was_leader.store(self.ask(IS_LEADER_METHOD, &()) == Some(true), SeqCst);
        }
        self.was_leader.load(SeqCst)
    }

    fn describe(&self) -> Option<String> {
        if self.is_paused() {
            return Some("(paused)".to_owned());
        }
        self.child
            .link
            .end_with_timeout(Address::ChildServices, REPORT_TIMEOUT)
            .call(DESCRIBE_METHOD, &())
            .flatten()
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
    link: Arc<Connection>,
    /// `None` once the child is reaped, so that no signal hits a reused process id.
    handle: Mutex<Option<std::process::Child>>,
    /// Whether the child has arranged to end with its parent, even during a pause.
    is_ready: AtomicBool,
    is_paused: AtomicBool,
    is_killed: AtomicBool,
    output_tail: Shared<VecDeque<String>>,
}

impl Child {
    pub(super) fn client_end(&self) -> ClientEnd {
        self.link.client_end(Address::ChildServices)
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
        let mut handle = self.handle.lock();
        let mut child = handle.take()?;
        // Killing a child that has already exited does not change its exit status.
        child.kill().and_then(|()| child.wait()).ok()
    }

    /// Sends SIGSTOP or SIGCONT. Returns whether the child is paused now.
    pub(super) fn set_paused(&self, paused: bool) -> bool {
        let handle = self.handle.lock();
        let Some(child) = handle.as_ref().filter(|_| self.is_ready.load(SeqCst)) else {
            return false;
        };
        if self.is_paused.swap(paused, SeqCst) != paused {
            platform::set_paused(child, paused);
        }
        paused
    }

    /// Spawns the test binary. Returns its output pipe, unless the child was already killed.
    fn spawn(&self, test: &str, socket: File) -> io::Result<Option<PipeReader>> {
        let (output, writer) = io::pipe()?;
        let mut command = platform::self_command();
        command.args([test, "--exact", "--include-ignored", "--nocapture", "--quiet"]);
        command.arg("--test-threads=1").env(CHILD_ENV_VAR, "1").env_remove("LAB_SERVERS");
        command.stdin(socket).stdout(writer.try_clone()?).stderr(writer);
        let mut handle = self.handle.lock();
        if self.is_killed() {
            return Ok(None);
        }
        *handle = Some(platform::tie_to_parent(&mut command).spawn()?);
        Ok(Some(output))
    }

    /// Passes the child's output on to the run, which shows it if the test fails.
    fn forward_output(&self, output: PipeReader) {
        let lines = BufReader::new(output).split(b'\n').map_while(Result::ok);
        for line in lines.skip_while(|line| line.is_empty() || line == b"running 1 test") {
            let line = String::from_utf8_lossy_owned(line);
            let text = printing::escaped_lines(&format!("{}: {line}\n", self.name)).to_string();
            if labrt::output::offer(&text) {
                printing::raw_to_captured_stderr(&text);
            }
            self.output_tail.with(|last| {
                last.push_back(line);
                last.drain(..last.len().saturating_sub(MAX_OUTPUT_LINES));
            });
        }
    }

    /// Handles a message of the child. Returns the failure if the child has panicked.
    fn on_message(&self, message: Message, arguments: &Outgoing) -> Option<Failure> {
        match message {
            Message::Call(call) => {
                let end = match &call.to {
                    Address::EndByIndex(number) => arguments.ends[*number].clone(),
                    Address::EndByName(name) => arguments.make_end.as_ref()?(name),
                    Address::ChildServices => unreachable!("the test has no services of its own"),
                };
                // A closed network ends the calling thread, which must not affect the watcher.
                thread::on_behalf_of(self.server, || self.link.serve_call(call, end));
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

/// Owned by a child's watcher thread. Kills the child when that thread ends for any reason.
struct Watcher(Arc<Child>);

impl Watcher {
    /// Spawns the child and handles its messages. One thread must do both, because Linux kills the
    /// child when the thread that spawned it exits.
    ///
    /// # Panics
    ///
    /// If the child ends by itself. The panic fails the run at once.
    fn watch(&self, test: &str, socket: File, arguments: &Outgoing) {
        let child = &self.0;
        let Some(output) = child.spawn(test, socket).unwrap_or_else(|e| fail_to_spawn(&e)) else {
            return;
        };
        let collector = Arc::clone(child);
        let collector = thread::spawn(move || collector.forward_output(output));
        let mut panic = None;
        child.link.receive(&mut |message| {
            // The socket may still hold messages of a child that has crashed.
            if !child.is_killed() && panic.is_none() {
                panic = child.on_message(message, arguments);
            }
        });
        let status = child.reap();
        if panic.is_none() && child.is_killed() {
            return;
        }
        let begin = Instant::now();
        while !collector.is_finished() && begin.elapsed() < REPORT_TIMEOUT {
            thread::sleep(Duration::from_millis(1));
        }
        let mut death = panic.unwrap_or_else(|| {
            let status = status.map_or_default(|status| format!(" ({status})"));
            let message = format!("the process of {} has ended by itself{status}", child.name);
            Failure { message, location: None, thread: thread::label(), time: Duration::ZERO }
        });
        let lines = child.output_tail.get();
        if !lines.is_empty() && death.todo().is_none() {
            death.message += &format!("\nthe last lines of {}:", child.name);
            lines.iter().for_each(|line| death.message += &format!("\n  {line}"));
        }
        let message = death.message.clone();
        Cause::Own(Arc::new(ChildDeath(death))).raise(message);
    }
}

impl Drop for Watcher {
    fn drop(&mut self) {
        self.0.kill();
    }
}

fn fail_to_spawn(error: &io::Error) -> ! {
    crate::fail!(Shortage, "the system cannot start another process: {error}")
}
