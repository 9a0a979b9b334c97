//! Keeps a test binary running to serve search and completion requests. Unfinished lab code may
//! abort, hang or leak, so the process is restarted when needed.

use std::io::{BufRead, BufReader, Read, Write};
use std::process::{Child, Stdio};
use std::sync::mpsc::{self, Receiver, RecvTimeoutError};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail};
use record::FailureKind;
use record::search::{Answer, End, Line, Question, SERVE};

use super::player::Player;

/// The wall-clock timeout of a request. A typical run takes milliseconds.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);

/// A failed or rejected run leaks its threads, so a process is restarted after this many runs.
const MAX_RUNS_PER_PROCESS: u32 = 100;

/// Output without a newline is split into lines of this size.
const MAX_LINE_BYTES: u64 = 1 << 20;

/// A scenario: the number of servers, and the commands.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Script {
    pub(super) servers: usize,
    pub(super) lines: Vec<Line>,
}

impl Script {
    pub(super) fn line_texts(&self) -> Vec<String> {
        self.lines.iter().map(|line| line.text.clone()).collect()
    }
}

pub(super) struct Worker<'a> {
    player: &'a Player,
    /// The time limit of a run on the wall clock.
    pub(super) timeout: Duration,
    process: Option<Process>,
}

struct Process {
    child: Child,
    answers: Receiver<Answer>,
    runs: u32,
}

impl<'a> Worker<'a> {
    pub(super) fn new(player: &'a Player) -> Self {
        Worker { player, timeout: REQUEST_TIMEOUT, process: None }
    }

    /// Returns the words that can continue the next line of a scenario.
    pub(super) fn completions(&mut self, scenario: &str, words: &[String]) -> Result<Vec<String>> {
        let question = Question::Complete { scenario: scenario.to_owned(), words: words.to_vec() };
        match self.send_request(&question)?.answers.recv_timeout(REQUEST_TIMEOUT)? {
            Answer::Words(words) => Ok(words),
            other => bail!("the test binary has answered {other:?}"),
        }
    }

    /// Runs a scenario. Returns the lines that started, and the outcome.
    pub(super) fn run(&mut self, question: &Question) -> Result<(Script, End)> {
        let package = self.player.package();
        let deadline = Instant::now() + self.timeout;
        let process = self.send_request(question)?;
        let mut script = Script::default();
        let end = loop {
            match process.answers.recv_timeout(deadline.saturating_duration_since(Instant::now())) {
                Ok(Answer::Servers(servers)) => script.servers = servers,
                Ok(Answer::Line(line)) => script.lines.push(line),
                Ok(Answer::End(end)) => break end,
                Ok(_) => bail!("{package} has scenarios, but no search; raft and paxos have one"),
                Err(RecvTimeoutError::Timeout) => break End::Flooded,
                Err(RecvTimeoutError::Disconnected) => {
                    let status = process.child.wait()?;
                    // Ctrl-C still reaches a new process until it has its own process group.
                    // Like a run that takes too long, this one has no verdict.
                    if script.servers == 0 && toolbox::platform::is_ended_by_user(status) {
                        break End::Flooded;
                    } else if script.servers == 0 {
                        bail!("the test binary ended ({status}); try `cargo test -p {package}`");
                    }
                    let why = format!("the process has ended ({status})");
                    break End::Failed(FailureKind::Crashed, why);
                }
            }
        };
        process.runs += 1;
        let may_be_broken =
            matches!(end, End::Flooded | End::Failed(FailureKind::Crashed | FailureKind::Stuck, _));
        if may_be_broken || process.runs == MAX_RUNS_PER_PROCESS {
            self.process = None;
        }
        Ok((script, end))
    }

    fn send_request(&mut self, question: &Question) -> Result<&mut Process> {
        let process = match self.process.take() {
            Some(process) => process,
            None => Process::start(self.player)?,
        };
        let process = self.process.insert(process);
        let line = serde_json::to_string(question)? + "\n";
        // Ignore an error: if the process has exited, the caller sees a closed channel.
        let _ =
            process.child.stdin.as_mut().expect("the input is a pipe").write_all(line.as_bytes());
        Ok(process)
    }
}

impl Process {
    fn start(player: &Player) -> Result<Self> {
        let mut command = player.base_command();
        // Each rejection is a panic, whose backtrace would take longer than the run.
        command.env(SERVE, "1").env_remove("RUST_BACKTRACE").env_remove("LAB_BACKTRACE");
        command.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::piped());
        // The search would mistake an exit by Ctrl-C for a failure.
        toolbox::platform::shield_from_ctrl_c(&mut command);
        let mut child = command.spawn().context("cannot start the test binary")?;
        let mut output = BufReader::new(child.stderr.take().expect("the output is a pipe"));
        let (sender, answers) = mpsc::channel();
        std::thread::spawn(move || {
            let mut line = Vec::new();
            while let Ok(1..) = output.by_ref().take(MAX_LINE_BYTES).read_until(b'\n', &mut line) {
                if let Some(answer) = Answer::of(&String::from_utf8_lossy(&line)) {
                    let _ = sender.send(answer);
                }
                line.clear();
            }
        });
        Ok(Process { child, answers, runs: 0 })
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}
