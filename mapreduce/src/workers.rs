//! The table of the workers that have registered for a job.

use std::collections::BTreeMap;

use crate::error::{Refusal, shorten};
use crate::protocol::{RegisterArgs, RequestArgs, VERSION, WorkerId};

/// The maximum number of workers that a job knows. If the table is full, a new
/// worker replaces the oldest one that is gone or has requested no task yet.
const MOST: usize = 10_000;

/// The maximum length of an application's name, in bytes.
const LONGEST_APP: usize = 200;

/// All workers that have registered, except those that were removed to make room.
#[derive(Debug, Default)]
pub(crate) struct WorkerTable {
    workers: BTreeMap<WorkerId, WorkerRecord>,
    /// The application, as the first worker named it.
    app: Option<String>,
    /// How many workers have registered so far.
    count: u64,
    /// How many task requests have been queued so far.
    requests: u64,
}

/// What the coordinator knows about a worker.
#[derive(Clone, Copy, Debug)]
struct WorkerRecord {
    /// How many workers had registered before this one.
    number: u64,
    /// The session of the worker's last call.
    session: u64,
    /// The sequence number of the worker's last request.
    sequence: u64,
    /// Whether the connection of the last request was closed, so that nobody waits
    /// for the reply.
    is_void: bool,
    /// The queue position of the last request. `None` if the request is not waiting.
    turn: Option<Turn>,
    presence: Presence,
}

/// A position in the queue of requests that wait for a task.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Turn {
    /// The number of the request among all requests of the job, from 1.
    number: u64,
    /// Whether the worker accepts backups.
    backups: bool,
}

/// Whether a worker is connected.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Presence {
    /// The worker has called, and its connection is open.
    Connected,
    /// The worker's connection broke.
    Lost,
    /// The worker knows that the job has ended.
    Dismissed,
}

impl WorkerTable {
    /// Checks whether a worker may register. The error says why it may not.
    pub(crate) fn admits(&self, args: &RegisterArgs) -> Result<(), Refusal> {
        if args.version != VERSION {
            return Err(Refusal::Unsuitable(format!(
                "this worker is built from {}, but the coordinator from {VERSION}: build both from \
                 the same source",
                shorten(args.version.clone())
            )));
        }
        if args.app.len() > LONGEST_APP {
            let length = args.app.len();
            return Err(Refusal::Unsuitable(format!(
                "the name of this worker's application has {length} bytes, but the limit is \
                 {LONGEST_APP}"
            )));
        }
        if self.workers.len() >= MOST
            && !self.knows(args.worker)
            && self.first_to_forget().is_none()
        {
            return Err(Refusal::Unsuitable(format!(
                "this job already has {MOST} workers, which is the limit"
            )));
        }
        match &self.app {
            Some(app) if *app != args.app => Err(Refusal::Unsuitable(format!(
                "this job runs {app}, but this worker runs {}",
                args.app
            ))),
            _ => Ok(()),
        }
    }

    /// Adds a worker that [`admits`](Self::admits) accepts. Returns false if the worker
    /// has already registered. This happens when the worker repeats the call.
    pub(crate) fn register(&mut self, args: &RegisterArgs, session: u64) -> bool {
        self.app.get_or_insert_with(|| args.app.clone());
        if self.knows(args.worker) {
            return false;
        }
        if self.workers.len() >= MOST {
            let idle = self.first_to_forget().expect("a worker is admitted if there is room");
            self.workers.remove(&idle);
        }
        let (number, presence) = (self.count, Presence::Connected);
        self.count += 1;
        let known =
            WorkerRecord { number, session, sequence: 0, is_void: false, turn: None, presence };
        self.workers.insert(args.worker, known);
        true
    }

    /// Returns the worker that registered first among those that are gone or have
    /// requested no task yet. Workers without a request must be replaceable.
    /// Otherwise one connection could fill the table by registering many workers.
    fn first_to_forget(&self) -> Option<WorkerId> {
        let is_idle =
            |known: &WorkerRecord| known.presence != Presence::Connected || known.sequence == 0;
        let idle = self.workers.iter().filter(|(_, known)| is_idle(known));
        idle.min_by_key(|(_, known)| known.number).map(|(worker, _)| *worker)
    }

    /// Returns whether a worker is in the table.
    pub(crate) fn knows(&self, worker: WorkerId) -> bool {
        self.workers.contains_key(&worker)
    }

    /// Queues the request of a known worker. Returns false if the request is not newer than the
    /// worker's last request.
    pub(crate) fn request(&mut self, args: &RequestArgs, session: u64) -> bool {
        let known = self.workers.get_mut(&args.member.worker).expect("the worker is known");
        if args.sequence <= known.sequence {
            return false;
        }
        self.requests += 1;
        *known = WorkerRecord {
            number: known.number,
            session,
            sequence: args.sequence,
            is_void: false,
            turn: Some(Turn { number: self.requests, backups: args.backups }),
            presence: Presence::Connected,
        };
        true
    }

    /// Returns the worker that has waited longest for a task. If `backups` is true,
    /// considers only workers that accept backups.
    pub(crate) fn first_in_line(&self, backups: bool) -> Option<WorkerId> {
        let turns = self.workers.iter().filter_map(|(worker, known)| Some((known.turn?, worker)));
        turns.filter(|(turn, _)| turn.backups || !backups).min().map(|(_, worker)| *worker)
    }

    /// Removes a worker's request from the queue.
    pub(crate) fn leave_line(&mut self, worker: WorkerId) {
        self.workers.get_mut(&worker).into_iter().for_each(|known| known.turn = None);
    }

    /// Marks a known worker as connected, because it has sent a report.
    pub(crate) fn report(&mut self, worker: WorkerId, session: u64) {
        let known = self.workers.get_mut(&worker).expect("the worker has registered");
        known.session = session;
        known.presence = Presence::Connected;
    }

    /// Returns whether the worker still waits for the reply to this request.
    pub(crate) fn is_current(&self, args: &RequestArgs) -> bool {
        let known = self.workers.get(&args.member.worker);
        known.is_some_and(|known| known.sequence == args.sequence && !known.is_void)
    }

    /// Closes a session, and cancels its requests. Returns the workers that were
    /// connected through this session.
    pub(crate) fn close(&mut self, session: u64) -> Vec<WorkerId> {
        let mut lost = Vec::new();
        for (worker, known) in &mut self.workers {
            if known.session == session {
                known.is_void = true;
                known.turn = None;
                if known.presence == Presence::Connected {
                    known.presence = Presence::Lost;
                    lost.push(*worker);
                }
            }
        }
        lost
    }

    /// Stores that a worker knows of the job's end. Returns false if this was already
    /// stored.
    pub(crate) fn dismiss(&mut self, worker: WorkerId) -> bool {
        let Some(known) = self.workers.get_mut(&worker) else { return false };
        known.turn = None;
        std::mem::replace(&mut known.presence, Presence::Dismissed) != Presence::Dismissed
    }

    /// Returns whether all connected workers know that the job has ended.
    pub(crate) fn all_know_end(&self) -> bool {
        self.workers.values().all(|known| known.presence != Presence::Connected)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::protocol::{JobId, Member};

    fn register(table: &mut WorkerTable, worker: WorkerId, session: u64) -> Result<bool, Refusal> {
        let (version, app) = (VERSION.to_owned(), "wc".to_owned());
        let args = RegisterArgs { version, app, worker, folder: Vec::new() };
        table.admits(&args)?;
        Ok(table.register(&args, session))
    }

    fn request(worker: WorkerId, sequence: u64) -> RequestArgs {
        RequestArgs { member: Member { job: JobId(0), worker }, sequence, backups: false }
    }

    #[test]
    fn closing_a_session_makes_its_requests_void() {
        let mut table = WorkerTable::default();
        assert_eq!(register(&mut table, 1, 1), Ok(true));
        for sequence in [1, u64::MAX] {
            let args = request(1, sequence);
            assert!(table.request(&args, 1) && table.is_current(&args));
            assert_eq!(table.close(1), [1]);
            assert_eq!(table.close(1), [0; 0]);
            assert!(!table.is_current(&args) && !table.request(&args, 1));
        }
    }

    #[test]
    fn a_full_table_forgets_the_first_worker_that_is_gone() {
        let mut table = WorkerTable::default();
        let most = MOST as u64;
        for worker in 0..most {
            assert_eq!(register(&mut table, worker, worker / 2), Ok(true));
            assert!(table.request(&request(worker, 1), worker / 2));
        }
        let refusal = register(&mut table, most, 0).expect_err("all are connected");
        assert_eq!(refusal.to_string(), "this job already has 10000 workers, which is the limit");
        assert_eq!(register(&mut table, 7, 0), Ok(false), "a call may be repeated");
        assert_eq!(table.close(3), [6, 7]);
        assert_eq!(register(&mut table, most, 0), Ok(true));
        assert_eq!((table.knows(6), table.knows(7), table.workers.len()), (false, true, MOST));
    }

    #[test]
    fn workers_that_only_register_keep_no_other_out() {
        let mut table = WorkerTable::default();
        let most = MOST as u64;
        assert_eq!(register(&mut table, 0, 1), Ok(true));
        assert!(table.request(&request(0, 1), 1));
        for worker in 1..most + 5 {
            assert_eq!(register(&mut table, worker, 2), Ok(true));
        }
        assert!(table.knows(0) && !table.knows(1) && !table.knows(5) && table.knows(6));
        assert_eq!(table.workers.len(), MOST);
    }

    #[test]
    fn long_names_are_refused() {
        let (version, app) = (VERSION.to_owned(), "x".repeat(LONGEST_APP + 1));
        let mut args = RegisterArgs { version, app, worker: 1, folder: Vec::new() };
        let refusal = WorkerTable::default().admits(&args).expect_err("a long name");
        let text = "the name of this worker's application has 201 bytes, but the limit is 200";
        assert_eq!(refusal.to_string(), text);
        args.version = "x".repeat(1 << 20);
        let refusal = WorkerTable::default().admits(&args).expect_err("another version");
        assert!(refusal.to_string().len() < 5000);
    }
}
