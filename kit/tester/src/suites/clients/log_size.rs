//! Checks that servers keep their Raft logs short during a fault.
//!
//! A randomized fault test cannot bound the log size: a leader without a majority, or a server
//! whose applier stalls, must keep all its entries. So these faults still let a group commit.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

use labrt::thread::sleep;
use labrt::time::{Duration, Instant};

use super::large_data::Store;
use super::snapshot_restore::parties;
use super::steady_load::SteadyLoad;
use crate::faults::{Kind, Parties};
use crate::{Amount, Cluster, Helper, Node, ensure, ms, randstring};

/// The maximum log size as a multiple of `max_raft_state`, as in the course.
const MAX_LOG_FACTOR: usize = 8;

/// How long a server may take to notice that its log is too long.
pub(super) const TRIM_TIMEOUT: Duration = Duration::from_secs(2);

const CLIENT_COUNT: usize = 10;

const CALLS_PER_CLIENT: usize = 30;

const STRING_LEN: usize = 20;

const RETRY_DURATION: Duration = Duration::from_secs(5);

/// Checks that all servers of a group keep their logs short. The calls are enough to show this
/// for a `max_raft_state` of up to 1000 bytes.
pub struct ShortLogs<'a, N: Node, S> {
    group: &'a Cluster<N>,
    max_raft_state: usize,
    clients: Vec<Arc<S>>,
}

impl<'a, N: Node, S: Store> ShortLogs<'a, N, S> {
    /// Prepares the checks of a group. `client` makes a client of the service.
    pub fn new(group: &'a Cluster<N>, max_raft_state: usize, client: impl Fn() -> S) -> Self {
        let clients =
            (0..Amount::Clients.up_to(CLIENT_COUNT)).map(|_| Arc::new(client())).collect();
        ShortLogs { group, max_raft_state, clients }
    }

    /// While one server is down, fills the logs with one kind of command after the other: writes,
    /// reads, and repeated writes. The group must serve all keys.
    ///
    /// # Panics
    ///
    /// If a log stays too long, or if the test has created no [`Faults`](crate::faults::Faults).
    #[track_caller]
    pub fn check_with_a_server_down(&self) {
        Amount::Servers.need(3);
        let group = self.group;
        let faults = group.context().faults().expect("the test must call Faults::new");
        write_new_key(&*self.clients[0]);
        let down = labrt::rng().below(group.n() as u64) as usize;
        group.crash(down);

        let writes = self.clients.clone().into_iter().map(|client| move || write_new_key(&*client));
        let load =
            SteadyLoad::start(group.context(), Amount::Operations.up_to(CALLS_PER_CLIENT), writes);
        (0..group.n()).filter(|&i| i != down).for_each(|i| self.check_under_load(i));
        load.stop();
        self.wait_for_trim("after writes, while a server is down");
        self.spawn_callers(read_random_key).into_iter().for_each(Helper::join);
        self.wait_for_trim("after reads, while a server is down");

        let servers = parties(group);
        faults.set([Kind::LostReplies.of(servers).against(Parties::CLIENTS).up_to(ms(10))]);
        self.check_while_clients_retry("while all replies to clients get lost", || faults.calm());
        group.restart(down);
    }

    /// Lets clients write while a fault makes them repeat their requests. `when` describes this
    /// fault, and `repair` ends it.
    ///
    /// # Panics
    ///
    /// If a log stays too long.
    #[track_caller]
    pub fn check_while_clients_retry(&self, when: &str, repair: impl FnOnce()) {
        let should_stop = Arc::new(AtomicBool::new(false));
        let has_ended = Arc::clone(&should_stop);
        // The fault may affect only some keys, so each client keeps writing until it hits one.
        let clients = self.spawn_callers(move |client| {
            if !has_ended.load(Relaxed) {
                write_new_key(client);
            }
        });
        sleep(RETRY_DURATION);
        self.wait_for_trim(when);
        should_stop.store(true, Relaxed);
        repair();
        clients.into_iter().for_each(Helper::join);
    }

    /// Starts a thread for each client, which repeats this call.
    #[track_caller]
    fn spawn_callers(&self, call: impl Fn(&S) + Clone + Send + 'static) -> Vec<Helper<()>> {
        let start = |(number, client): (usize, &Arc<S>)| {
            let (client, call) = (Arc::clone(client), call.clone());
            let calls =
                move || (0..Amount::Operations.up_to(CALLS_PER_CLIENT)).for_each(|_| call(&client));
            self.group.context().spawn(format!("client {number}"), calls)
        };
        self.clients.iter().enumerate().map(start).collect()
    }

    /// Accepts any log that shrinks: if a server trims periodically, polling may never see it
    /// short.
    #[track_caller]
    fn check_under_load(&self, i: usize) {
        let limit = MAX_LOG_FACTOR * self.max_raft_state;
        let deadline = Instant::now() + TRIM_TIMEOUT;
        let mut previous = 0;
        loop {
            let size = self.group.log_size_of(i);
            if size <= limit || size < previous {
                return;
            }
            let id = self.group.server_id(i);
            ensure!(
                Instant::now() < deadline,
                TooCostly { servers: [id], expected: limit, found: size },
                "the log of S{id} was not trimmed ({size} > {MAX_LOG_FACTOR}*{}) within \
                 {TRIM_TIMEOUT:?} under steady load\n{}",
                self.max_raft_state,
                describe_excess(size, MAX_LOG_FACTOR, limit)
            );
            previous = size;
            sleep(ms(10));
        }
    }

    #[track_caller]
    fn wait_for_trim(&self, when: &str) {
        let limit = MAX_LOG_FACTOR * self.max_raft_state;
        let deadline = Instant::now() + TRIM_TIMEOUT;
        loop {
            let size = self.group.log_size();
            if size <= limit {
                return;
            }
            ensure!(
                Instant::now() < deadline,
                TooCostly { expected: limit, found: size },
                "logs were not trimmed ({size} > {MAX_LOG_FACTOR}*{}) within {TRIM_TIMEOUT:?} \
                 {when}\n{}",
                self.max_raft_state,
                describe_excess(size, MAX_LOG_FACTOR, limit)
            );
            sleep(ms(10));
        }
    }
}

/// Explains the numbers in the course's message about a long log.
pub(super) fn describe_excess(size: usize, factor: usize, limit: usize) -> String {
    format!(
        "Raft's saved state has {size} bytes; the limit is {limit} bytes, {factor} times the \
         test's `max_raft_state`"
    )
}

fn write_new_key(client: &impl Store) {
    client.create(&randstring(STRING_LEN), &randstring(STRING_LEN));
}

fn read_random_key(client: &impl Store) {
    client.fetch(&randstring(STRING_LEN));
}
