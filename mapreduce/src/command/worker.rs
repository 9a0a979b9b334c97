//! The `mrworker` binary, and the `main` of workers that have their own application.

use std::io;
use std::path::Path;
use std::process::ExitCode;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::thread;
use std::time::Duration;

use clap::Parser;
use labrpc_socket::dial;
use mrapps::{App, ProcessEnv};

use super::connection::{Connection, socket_advice};
use super::program::{REDUCES, find_app, finish, run_here, start};
use crate::error::WorkerError;
use crate::job_end::JobEnd;
use crate::protocol::{CoordinatorClient, Member};
use crate::work::{Parts, work_as};
use crate::worker::{join, retry_until_dead};

/// How long the main thread waits for the watch thread to print an error and end
/// the process.
const PAUSE: Duration = Duration::from_millis(400);

/// Works for a MapReduce coordinator until its job is done.
#[derive(Debug, Parser)]
#[command(name = "mrworker")]
struct WorkerOptions {
    #[command(flatten)]
    connection: Connection,
    /// Name of the application, such as wc. A path as in the course, such as
    /// ../mrapps/wc.so, also works
    app: String,
    /// Address of the coordinator, in place of --socket, as in the course of 2026
    // The parser accepts further arguments, so that the program can print a clear error.
    #[arg(value_name = "SOCKET")]
    surplus: Vec<String>,
}

/// Works for a MapReduce coordinator until its job is done.
#[derive(Debug, Parser)]
struct OwnWorkerOptions {
    #[command(flatten)]
    connection: Connection,
    /// Run a whole job with these input files in this process and thread, without a
    /// coordinator. This is for debugging
    #[arg(long, value_name = "INPUT", num_args = 1.., conflicts_with_all = ["socket", "surplus"])]
    local: Vec<String>,
    /// Address of the coordinator, in place of --socket, as in the course of 2026
    // The parser accepts further arguments, so that the program can print a clear error.
    #[arg(value_name = "SOCKET")]
    surplus: Vec<String>,
}

/// The entry point of `mrworker`.
pub fn worker() -> ExitCode {
    let WorkerOptions { mut connection, app, mut surplus } = start();
    let mut run = || {
        let is_app = |name: &String| mrapps::lookup(name).is_some();
        let is_swapped = !is_app(&app) && surplus.iter().any(is_app);
        refuse(is_swapped.then_some(&app))?;
        connection.take_socket(&mut surplus);
        refuse(surplus.first())?;
        run("mrworker", find_app(&app)?, &connection)
    };
    finish("mrworker", run())
}

/// The `main` of a worker that has its own application. The worker takes the same
/// arguments as `mrworker`, except for the name of the application. With `--local
/// INPUT...` the program runs a whole job in one thread, without a coordinator.
///
/// ```no_run
/// # use mrapps::{App, Env, Sink, Values};
/// # struct Initials;
/// # impl App for Initials {
/// #     fn name(&self) -> &str { "initials" }
/// #     fn map(&self, _: &dyn Env, _: &str, _: &str, _: &mut dyn Sink) {}
/// #     fn reduce(&self, _: &dyn Env, _: &str, _: Values<'_>) -> String { String::new() }
/// # }
/// fn main() -> std::process::ExitCode {
///     mapreduce::worker_main(&Initials)
/// }
/// ```
pub fn worker_main(app: &dyn App) -> ExitCode {
    let OwnWorkerOptions { mut connection, mut surplus, local } = start();
    if !local.is_empty() {
        return finish(app.name(), run_here(app, &local, REDUCES, false));
    }
    connection.take_socket(&mut surplus);
    let run = || {
        refuse(surplus.first())?;
        run(app.name(), app, &connection)
    };
    finish(app.name(), run())
}

/// Returns an error if there is an unexpected argument.
fn refuse(surplus: Option<&String>) -> Result<(), String> {
    surplus.map_or(Ok(()), |argument| {
        Err(format!("unexpected argument {argument}; {}", socket_advice(argument)))
    })
}

fn run(program: &str, app: &dyn App, connection: &Connection) -> Result<(), String> {
    let end = dial(&connection.address()?, connection.options()?);
    let client = CoordinatorClient::new(end.map_err(|error| error.to_string())?);
    let here = Path::new(".");
    let member = join(&client, app, here).map_err(|error| error.to_string())?;
    let leaving = Arc::new(AtomicBool::new(false));
    let job_end = Arc::new(JobEnd::default());
    watch(member, client.clone(), Arc::clone(&leaving), Arc::clone(&job_end), program.to_owned())
        .map_err(|error| format!("cannot watch the coordinator: {error}"))?;
    let env = ProcessEnv::new(here);
    let result =
        work_as(member, client, &Parts { app, env: &env, folder: here, job_end: Some(&job_end) });
    if leaving.swap(true, Relaxed) {
        // The watch thread has already noticed that the coordinator is gone. It
        // prints the error and ends the process.
        thread::sleep(PAUSE);
    }
    result.map_err(|error| error.to_string())
}

/// Starts a thread that pings the coordinator. The main thread cannot do this,
/// because it does not call the coordinator while it runs a task. The new thread
/// sets `job_end` when the job has ended, and ends the process when the coordinator
/// dies.
fn watch(
    member: Member,
    client: CoordinatorClient,
    leaving: Arc<AtomicBool>,
    job_end: Arc<JobEnd>,
    program: String,
) -> io::Result<()> {
    thread::Builder::new().name("watch".to_owned()).spawn(move || {
        // The coordinator replies to a ping only after a delay, so the loop needs no
        // pause.
        while let Ok(reply) = retry_until_dead(|| client.ping(&member)) {
            match reply {
                Ok(None) => {}
                Ok(Some(end)) => return job_end.set(end.map_err(WorkerError::JobFailed)),
                Err(refusal) => return job_end.set(Err(refusal.into())),
            }
        }
        // If `leaving` is already set, the main thread is ending the process, and reports
        // any error itself.
        if !leaving.swap(true, Relaxed) {
            printing::error_line!("{program}: {}", WorkerError::CoordinatorGone);
            std::process::exit(1);
        }
    })?;
    Ok(())
}
