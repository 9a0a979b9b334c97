//! The `mrcoordinator` binary, which serves a job to workers and shows its progress.

use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::sync::Arc;
use std::time::{Duration, Instant};

use clap::Parser;
use crossbeam_channel::Receiver;
use indicatif::{ProgressBar, ProgressStyle};
use labrpc::Server;
use labrpc_socket::Listener;
use mrapps::Counts;

use super::connection::{Connection, looks_like_socket};
use super::inputs;
use super::program::{MAX_REDUCES, REDUCES, finish, print_counts, start};
use super::recording::{self, Recording};
use crate::bad_records::BadRecords;
use crate::coordinator::{Coordinator, JobOptions, WORKER_LOSSES};
use crate::counters;
use crate::event::{Event, Observers};
use crate::folder::{FolderError, JobFolder};
use crate::old_outputs;
use crate::protocol::{End, coordinator_service};
use crate::status::{Ledger, StatusPage};

/// The maximum time that the coordinator waits for the workers to exit.
const GRACE: Duration = Duration::from_millis(500);

/// The maximum time that the coordinator waits for an open status page to fetch the
/// final status. A page fetches the status twice a second.
const PAGE_GRACE: Duration = Duration::from_secs(1);

/// Coordinates a MapReduce job: assigns its tasks to workers, and exits when all
/// mr-out files are complete.
#[derive(Debug, Parser)]
#[command(name = "mrcoordinator")]
struct CoordinatorOptions {
    #[command(flatten)]
    connection: Connection,
    /// Number of reduce tasks. Each reduce task writes one mr-out file
    #[arg(long, value_name = "N", default_value_t = REDUCES,
          value_parser = clap::value_parser!(u32).range(1..=MAX_REDUCES))]
    reduces: u32,
    /// Do not assign slow tasks to a second worker
    #[arg(long)]
    no_backups: bool,
    /// Skip and report each record on which two workers have crashed or panicked. A
    /// record is a line in a map task, or a key in a reduce task
    #[arg(long)]
    skip_bad_records: bool,
    /// Fail the job when N workers have exited during the same task without
    /// reporting a result
    #[arg(long, value_name = "N", default_value_t = WORKER_LOSSES,
          value_parser = clap::value_parser!(u32).range(1..))]
    worker_losses: u32,
    /// Print the counters at the end, one line name=value for each
    #[arg(long)]
    counters: bool,
    /// Serve a status page at this address, which must be local to this machine.
    /// Port 0 lets the system choose the port
    #[arg(long, value_name = "HOST:PORT")]
    status: Option<String>,
    /// Write the page timeline.html into this folder when the job ends. It shows workers,
    /// tasks, backups and crashes. The folder also gets the files from which dslogs can make
    /// the page if the coordinator is killed
    #[arg(long, value_name = "FOLDER")]
    timeline: Option<PathBuf>,
    /// The input files, as paths that the workers can open. If there are several
    /// arguments and the first looks like a socket address, it sets --socket, as in
    /// the course of 2026
    #[arg(required = true, value_name = "INPUT")]
    inputs: Vec<String>,
}

/// The entry point of `mrcoordinator`.
pub fn coordinator() -> ExitCode {
    finish("mrcoordinator", run(start()))
}

fn run(mut options: CoordinatorOptions) -> End {
    // In the course of 2026, the socket comes before the inputs.
    let first = &options.inputs[0];
    if options.inputs.len() > 1 && looks_like_socket(first) && !Path::new(first).is_file() {
        options.connection.take_socket(&mut options.inputs);
    }
    let warnings = inputs::check(&options.inputs, options.connection.socket.is_some())?;
    // The workers usually run here. If they do not, the check is repeated for their folder.
    old_outputs::check_inputs(Path::new("."), &options.inputs)?;
    let status = options.status.as_deref().map(StatusPage::bind).transpose()?;
    let address = options.connection.address()?;
    let listener = Listener::bind(&address, options.connection.options()?)
        .map_err(|error| error.to_string())?;
    warnings.iter().for_each(|warning| printing::error_line!("mrcoordinator: {warning}"));
    let mut folder = JobFolder::new(address.to_string());
    match folder.take(Path::new(".")) {
        // The coordinator's own folder may be unusable, for example because it is not
        // writable. Ignore this, because the workers may run in another folder. The job
        // then uses their folder.
        Ok(()) | Err(FolderError::Io { .. }) => {}
        Err(error @ FolderError::InUse { .. }) => return Err(error.to_string()),
    }
    let mut how = JobOptions {
        backups: !options.no_backups,
        worker_losses: options.worker_losses,
        folder,
        ..JobOptions::default()
    };
    if options.skip_bad_records {
        how.failure_policy = Box::new(BadRecords::default());
    }
    let status = status.map(|page| (page, Ledger::observe(&mut how.observers)));
    let events = receive(&mut how.observers);
    let coordinator = Coordinator::with_options(options.inputs, options.reduces as usize, how);
    let sessions = Arc::clone(&coordinator);
    let serving = listener.serve(move |peer| {
        let session = sessions.session();
        let closing = Arc::clone(&session);
        peer.at_close(move |_| closing.close());
        Server::new().with_service(coordinator_service(session))
    });
    let serving = serving.map_err(|error| format!("cannot serve {address}: {error}"))?;
    if let Some(warning) = options.connection.warning(serving.address()) {
        printing::error_line!("mrcoordinator: {warning}");
    }
    if options.connection.is_open_port() {
        printing::error_line!("mrcoordinator: listening at {}", serving.address());
    }
    let audience = status.map(|(page, ledger)| {
        printing::error_line!("mrcoordinator: status page at {}", page.url());
        page.serve(ledger)
    });
    let audience = audience.transpose()?;
    let folder = options.timeline.or_else(|| std::env::var_os(recording::VARIABLE).map(Into::into));
    let (end, counts) = follow(&events, folder.map(Recording::new));
    coordinator.dismiss(GRACE);
    if let Some(audience) = audience {
        audience.dismiss(PAGE_GRACE);
    }
    serving.close(GRACE);
    // If the job failed and the counters cannot be written either, report only why
    // the job failed.
    let printed = if options.counters { print_counts(&counts) } else { Ok(()) };
    end.and(printed)
}

/// Sends the events of a job to a channel. The observer itself does not print,
/// because printing may be slow and an observer must be fast.
fn receive(observers: &mut Observers) -> Receiver<(Instant, Event)> {
    let (sender, receiver) = crossbeam_channel::unbounded();
    // If there is no receiver, the program is about to exit.
    observers.add(move |at, event| _ = sender.send((at, event.clone())));
    receiver
}

/// Shows and records the progress of the job until it ends. Returns how it ended, and
/// its counters.
fn follow(events: &Receiver<(Instant, Event)>, mut recording: Option<Recording>) -> (End, Counts) {
    // The bar draws nothing unless the standard error is a terminal.
    let bar = ProgressBar::new(1);
    let style = ProgressStyle::with_template("{msg:>20} {wide_bar} {pos}/{len} tasks {elapsed}");
    bar.set_style(style.expect("the template is valid"));
    let mut counts = Counts::new();
    loop {
        let (at, event) = events.recv().expect("the coordinator sends until the job ends");
        counters::apply(&mut counts, &event);
        let problem = recording.as_mut().and_then(|recording| recording.add(at, &event));
        for line in event.messages().into_iter().chain(problem) {
            bar.suspend(|| printing::error_line!("mrcoordinator: {line}"));
        }
        match event {
            Event::JobStarted { inputs, n_reduce } => {
                bar.set_length((inputs.len() + n_reduce) as u64);
                bar.set_message("map");
            }
            Event::ReducePhaseStarted => bar.set_message("reduce"),
            Event::TaskDone { .. } => bar.inc(1),
            Event::JobEnded { end } => {
                bar.finish_and_clear();
                return (end, counts);
            }
            _ => {}
        }
    }
}
