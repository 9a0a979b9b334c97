//! The `lab cluster` shell: reads commands, and runs them on an existing or new cluster.

use std::fs::{self, File};
use std::io::{self, BufRead, BufReader, IsTerminal};
use std::process::Stdio;
use std::sync::Arc;

use anyhow::{Context, Error, Result, anyhow, bail};
use clap::Parser;
use labrt::time::{Duration, Instant};
use labrt::{channel, thread};

use crate::cluster::{Cluster, POLL_INTERVAL};
use crate::data_dir::DataDir;
use crate::identity::{Identity, NodeDir};
use crate::lab::Lab;
use crate::layout::Layout;
use crate::options::{Command, Options, PromptLine, Task};
use crate::supervisor::{self, ControlClient, Supervisor};
use crate::{client, escape_args, node, platform, processes, recover};

enum CommandTarget {
    InProcess(Arc<Cluster>),
    /// The supervisor in another process.
    Remote(ControlClient),
}

enum DirState {
    Running(ControlClient),
    /// No cluster is running, and this process holds the lock.
    Idle(File),
}

/// Executes the parsed command line.
pub(crate) fn run(lab: &'static Lab, options: Options) -> Result<()> {
    let (dir, timeout) = (DataDir::new(lab, &options), options.timeout);
    if lab.sharding.is_none() && options.groups.is_some() {
        bail!("{} has no groups", lab.name);
    }
    if let Some(Task::Node { name, supervised, no_advice, side }) = &options.task {
        let layout = Layout::from_peers(lab, &options)?;
        let number = layout.find_node(name)?;
        if *supervised {
            thread::go("supervised", || {
                let _ = io::copy(&mut io::stdin(), &mut io::sink());
                std::process::exit(0)
            });
        }
        node::exit_on_panic();
        let mut node_dir = NodeDir::new(&layout, number, &dir);
        node_dir.prints_repair_hint = !no_advice;
        let (identity, persister) = Identity::open(node_dir)?;
        let serving = node::start(&identity, persister, options.max_raft_state, side.clone())?;
        printing::error_line!("{} serves at {}", layout.identity(number), serving.address());
        node::wait_forever();
    }
    if let Some(Task::Recover { folders }) = &options.task {
        return printing::to_stdout(recover::run(lab, &options, folders)?).map_err(Error::msg);
    }
    let target = if options.peers.is_empty() {
        // In a new store, these could only give the impression that data is lost.
        if let Some(Task::Run(
            Command::Get { .. } | Command::Leave { .. } | Command::Replace { .. },
        )) = options.task
            && dir.read_size()?.is_none()
        {
            bail!("{} has no cluster: check --data, or create one with `start`", dir.0.display());
        }
        match lock_or_connect(lab, &options, &dir)? {
            DirState::Running(supervisor) => CommandTarget::Remote(supervisor),
            DirState::Idle(lock) => return run_in_idle_dir(lab, &options, lock),
        }
    } else {
        let layout = Layout::from_peers(lab, &options)?;
        client::check_token(&layout)?;
        CommandTarget::InProcess(Arc::new(Cluster::new(layout, dir.clone(), None)))
    };
    match options.task {
        None => read_commands(lab, &target, timeout),
        Some(Task::Run(command)) => target.run(command, timeout),
        Some(_) if options.peers.is_empty() => {
            printing::to_stdout(format!("{} already runs in {}\n", lab.name, dir.0.display()))
                .map_err(Error::msg)
        }
        Some(_) => bail!("start each node of --peers on its machine, with `node NAME`"),
    }
}

/// Waits while another process starts a cluster in the directory, or runs a single command there.
fn lock_or_connect(lab: &Lab, options: &Options, dir: &DataDir) -> Result<DirState> {
    let started = Instant::now();
    loop {
        if let Some(lock) = dir.try_lock()? {
            return Ok(DirState::Idle(lock));
        } else if let Some(supervisor) = supervisor::connect(dir) {
            dir.checked_size(lab, options)?;
            if options.max_raft_state.is_some() {
                bail!("the cluster runs: stop it to change --max-raft-state");
            }
            return Ok(DirState::Running(supervisor));
        } else if started.elapsed() > options.timeout {
            bail!("another command uses {}: wait for its end", dir.0.display());
        }
        thread::sleep(POLL_INTERVAL);
    }
}

/// Runs the task in a directory that has no running cluster.
fn run_in_idle_dir(lab: &'static Lab, options: &Options, lock: File) -> Result<()> {
    let (dir, timeout) = (DataDir::new(lab, options), options.timeout);
    match &options.task {
        Some(Task::Start) => start_in_background(lab, options, lock),
        Some(Task::Run(Command::Stop)) => {
            printing::to_stdout("no cluster runs\n").map_err(Error::msg)
        }
        Some(Task::Run(
            Command::Status
            | Command::Kill { .. }
            | Command::Restart { .. }
            | Command::Partition { .. }
            | Command::Heal,
        )) => bail!("no cluster runs in {}: begin with `start`", dir.0.display()),
        Some(Task::Run(command)) => {
            let supervisor = Supervisor::start(lab, options, lock)?;
            CommandTarget::InProcess(Arc::clone(&supervisor.cluster)).run(command.clone(), timeout)
        }
        task => {
            let mut supervisor = Supervisor::start(lab, options, lock)?;
            let (end, ended) = channel::unbounded();
            supervisor.serve(end.clone())?;
            if task.is_none() {
                let target = CommandTarget::InProcess(Arc::clone(&supervisor.cluster));
                thread::go("shell", move || {
                    let read = labrt::catch_panic(|| read_commands(lab, &target, timeout));
                    let _ = end.send(read.map_err(Error::msg).and_then(|result| result));
                });
            }
            ended.recv().expect("the supervisor has a sender")
        }
    }
}

fn start_in_background(lab: &Lab, options: &Options, lock: File) -> Result<()> {
    let dir = DataDir::new(lab, options);
    dir.load_or_init_size(lab, options)?;
    let log = dir.log_path("supervisor");
    labdisk::create_file(&log)?;
    drop(lock);
    let mut command = std::process::Command::new(processes::current_exe()?);
    command.args(["supervise", "--timeout", &options.timeout.as_secs_f64().to_string()]);
    command.args(options.max_raft_state.map(|size| format!("--max-raft-state={size}")));
    platform::detach(command.stdin(Stdio::null()));
    let mut child = processes::spawn(&mut command, &dir, "supervisor")?;
    // No timeout is needed here, because the supervisor's startup has its own.
    while supervisor::connect(&dir).is_none() {
        // The child exits successfully if a concurrent `start` won the race.
        if let Ok(Some(status)) = child.try_wait()
            && supervisor::connect(&dir).is_none()
        {
            bail!(processes::exit_reason(status, &log));
        }
        thread::sleep(POLL_INTERVAL);
    }
    // Forward its warnings about nodes that failed to start.
    printing::to_stderr(fs::read(&log).unwrap_or_default());
    printing::to_stdout(format!("{} runs in {}, until `stop`\n", lab.name, dir.0.display()))
        .map_err(Error::msg)
}

impl CommandTarget {
    /// Runs a command, and prints its output.
    fn run(&self, command: Command, timeout: Duration) -> Result<()> {
        command.check_size()?;
        printing::to_stdout(match self {
            CommandTarget::InProcess(cluster) => cluster.run(command, timeout)?,
            CommandTarget::Remote(control) => control
                .run(&(command, timeout))
                .context("the cluster has stopped")?
                .map_err(Error::msg)?,
        })
        .map_err(Error::msg)
    }
}

/// Executes each line of stdin. An error aborts a script, but not an interactive session.
fn read_commands(lab: &Lab, target: &CommandTarget, timeout: Duration) -> Result<()> {
    let is_prompt = io::stdin().is_terminal();
    if is_prompt {
        printing::error_line!(
            "Try `put k v`, `status` and `kill leader`; `help` lists the commands."
        );
    }
    // A decoder would wait for more input after an empty first line, or after Ctrl-D.
    let input: Box<dyn io::Read> =
        if is_prompt { Box::new(io::stdin()) } else { Box::new(cli::Text::new(io::stdin())) };
    let mut input = BufReader::new(input);
    for number in 1.. {
        if is_prompt {
            printing::raw_to_stderr(&format!("{}> ", lab.name));
        }
        let mut line = String::new();
        let should_continue = match input.read_line(&mut line) {
            Ok(0) => Ok(false),
            Ok(_) => run_line(&line, target, timeout),
            Err(error) if is_prompt && error.kind() == io::ErrorKind::InvalidData => {
                Err(anyhow!("the line is not UTF-8: type it again"))
            }
            Err(error) => bail!("cannot read line {number}: {error}"),
        };
        match should_continue {
            Ok(true) => {}
            Ok(false) => break,
            Err(error) if is_prompt => printing::error_line!("error: {error:#}"),
            Err(error) => bail!("line {number}: {error:#}"),
        }
    }
    Ok(())
}

/// Runs a line, and returns whether to read another one.
fn run_line(line: &str, target: &CommandTarget, timeout: Duration) -> Result<bool> {
    let line = line.trim_start_matches('\u{feff}').trim_end_matches(['\r', '\n']);
    if line.contains(['\0', '\r']) {
        bail!("a script must be text, with LF or CR LF after each line");
    }
    let words = shlex::split(line).context("a quote is not closed, or the line ends in \\")?;
    if words.is_empty() {
        return Ok(true);
    }
    let words = escape_args::escape::<PromptLine>(words.into_iter().map(Into::into));
    match PromptLine::try_parse_from(words) {
        Ok(PromptLine::Run(Command::Stop)) => {
            return target.run(Command::Stop, timeout).map(|()| false);
        }
        Ok(PromptLine::Run(command)) => target.run(command, timeout)?,
        Ok(PromptLine::Sleep { seconds }) => thread::sleep(seconds),
        Ok(PromptLine::Quit) => return Ok(false),
        Err(error) if error.use_stderr() => bail!(cli::one_line(&error)),
        Err(help) => printing::to_stdout(help.to_string()).map_err(Error::msg)?,
    }
    Ok(true)
}
