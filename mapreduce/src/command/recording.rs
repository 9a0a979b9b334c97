//! Records a job for its timeline: `mrcoordinator --timeline FOLDER`.
//!
//! The folder gets the files of a failure bundle, so the page `timeline.html` and the
//! program `dslogs` can show the job. `docs/formats.md` describes the files. Every time
//! in them counts from the start of the job, on the clock of the coordinator.

use std::fs::{self, File};
use std::io::{self, BufWriter, ErrorKind, Write};
use std::path::PathBuf;
use std::time::{Duration, Instant};

use serde::Serialize;
use timeline::Page;
use timeline::bundle::{FACTS, FORMAT, Facts, LOG, PAGE, SERVERS, TRACE};

use crate::event::Event;
use crate::protocol::{End, WorkerId};
use crate::trace;

/// The environment variable that replaces the option `--timeline`. The tests use the
/// variable, because other implementations of the lab do not know the option.
pub(super) const VARIABLE: &str = "MR_TIMELINE";

/// The name of the program, in the bundle.
const PROGRAM: &str = "mrcoordinator";

/// The recording of a job.
#[derive(Debug)]
pub(super) struct Recording {
    folder: PathBuf,
    /// The files that grow with the job. `None` before the first event, and after an
    /// error.
    files: Option<Files>,
}

#[derive(Debug)]
struct Files {
    start: Instant,
    /// The workers in the order in which they joined.
    workers: Vec<WorkerId>,
    /// The steps of the job.
    trace: File,
    /// The messages for the user.
    log: File,
}

/// The fields of an event of the kind `job`.
#[derive(Serialize)]
struct Fields {
    worker: Option<WorkerId>,
    step: &'static str,
    text: String,
}

impl Recording {
    /// Creates the recording of a job that has not started.
    pub(super) fn new(folder: PathBuf) -> Self {
        Recording { folder, files: None }
    }

    /// Records an event. If the folder cannot be written, returns a message for the user,
    /// and records no more events.
    pub(super) fn add(&mut self, at: Instant, event: &Event) -> Option<String> {
        let error = self.record(at, event).err()?;
        self.files = None;
        let folder = printing::escaped_name(&self.folder);
        Some(format!("--timeline {folder}: the job has no timeline: {error}"))
    }

    fn record(&mut self, at: Instant, event: &Event) -> io::Result<()> {
        if let Event::JobStarted { .. } = event {
            self.begin(at)?;
        }
        let Some(files) = &mut self.files else { return Ok(()) };
        let time = at.duration_since(files.start);
        if let Some((worker, trace::Step(step), text)) = trace::step(event) {
            let (thread, name) = files.thread(worker);
            let (t, kind, site) = (time.as_nanos() as u64, "job".to_owned(), String::new());
            let fields = Fields { worker, step, text };
            let event = timeline::Event { t, thread, name, server: None, kind, fields, site };
            // One write per line, so that a killed coordinator leaves whole lines.
            files.trace.write_all(event.line().as_bytes())?;
        }
        for message in event.messages() {
            let tenths = time.as_micros() / 100;
            files.log.write_all(format!("{tenths:06} WARN {message}\n").as_bytes())?;
        }
        if let Event::JobEnded { end } = event {
            self.end(time, end)?;
        }
        Ok(())
    }

    /// Creates the files. They form a valid bundle from the start, in case the coordinator is
    /// killed.
    fn begin(&mut self, start: Instant) -> io::Result<()> {
        fs::create_dir_all(&self.folder)?;
        // Overwrite only an earlier recording, never a test's bundle or other files.
        let earlier = fs::read(self.folder.join(FACTS)).unwrap_or_default();
        let is_own = Facts::parse(&earlier).is_ok_and(|facts| facts.test == PROGRAM);
        if !is_own && fs::read_dir(&self.folder)?.next().is_some() {
            return Err(io::Error::other("the folder has other files: name a new folder"));
        }
        // The page of an earlier job would be wrong until this job ends.
        match fs::remove_file(self.folder.join(PAGE)) {
            Err(error) if error.kind() != ErrorKind::NotFound => return Err(error),
            _ => {}
        }
        self.write_facts("failed", "the coordinator was killed before the end of the job", None)?;
        fs::write(self.folder.join(SERVERS), "")?;
        let create = |name| File::create(self.folder.join(name));
        let (trace, log) = (create(TRACE)?, create(LOG)?);
        self.files = Some(Files { start, workers: Vec::new(), trace, log });
        Ok(())
    }

    /// Records how the job ended, and writes the timeline page.
    fn end(&self, time: Duration, end: &End) -> io::Result<()> {
        match end {
            Ok(()) => self.write_facts("passed", "the job succeeded", None)?,
            Err(error) => self.write_facts("failed", error, Some(time))?,
        }
        let page = self.folder.join(PAGE);
        let written = File::create(&page).and_then(|file| {
            let mut file = BufWriter::new(file);
            Page::read(&self.folder)?.write(&mut file)?;
            file.flush()
        });
        if written.is_err() {
            // A partial page would be misleading. Only the first error is reported.
            let _ = fs::remove_file(page);
        }
        written
    }

    fn write_facts(&self, verdict: &str, message: &str, time: Option<Duration>) -> io::Result<()> {
        let facts = Facts {
            format: FORMAT,
            package: Some("mapreduce".to_owned()),
            test: PROGRAM.to_owned(),
            clock: "real".to_owned(),
            verdict: Some(verdict.to_owned()),
            message: Some(message.to_owned()),
            time_s: time.map(|time| time.as_secs_f64()),
            ..Facts::default()
        };
        fs::write(self.folder.join(FACTS), facts.short_text())
    }
}

impl Files {
    /// Returns the number and the name of a worker, or of the coordinator. Other viewers
    /// show the lines of a thread together, so each worker is a thread.
    fn thread(&mut self, worker: Option<WorkerId>) -> (u64, String) {
        let Some(worker) = worker else { return (0, "coordinator".to_owned()) };
        let known = self.workers.iter().position(|&known| known == worker);
        let index = known.unwrap_or_else(|| {
            self.workers.push(worker);
            self.workers.len() - 1
        });
        (index as u64 + 1, format!("worker {}", index + 1))
    }
}
