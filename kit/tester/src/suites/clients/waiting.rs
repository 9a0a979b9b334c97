//! A call waits at a deposed leader, and another command gets its index.
//!
//! Each handler that waits for the log can take that command for its own. So the scene tries each
//! method that it sees in the run, whether a client, a controller or another group calls it.

use std::sync::Arc;

use labrt::thread::sleep;
use labrt::time::{Duration, Instant};

use super::bulk::Store;
use super::mix::TIMEOUT;
use super::restores::{check_value, parties};
use crate::faults::{Faults, Kind, Parties, Request};
use crate::for_suites::Shared;
use crate::{Amount, Cluster, Helper, Node, ms, wait_for};

/// What the requests of the rival contain. The rival is the client of the new leader.
const RIVAL: &str = "a rival's write";

/// The number of the rival's writes. The old leader has two calls, and maybe commands of its own.
const WRITES: usize = 4;

/// How many turns a method gets, because a needless retry of its caller can hide a wrong reply.
/// After that, and in real time, it gets one turn in each job.
const TURNS: usize = 3;

/// How long servers get for the calls that follow a client's call, or to learn a configuration.
const SETTLE: Duration = ms(500);

/// How long the scene waits for a retry, or for the rival. Then it goes on without them.
const PATIENCE: Duration = ms(2000);

/// How long servers without faults may take to elect a leader.
const ELECTION: Duration = Duration::from_secs(10);

/// Makes a call that a group executes, and whose request contains a text.
type Rival = Arc<dyn Fn(usize, &str) + Send + Sync>;

/// Decides which requests get lost.
#[derive(Default)]
struct Trap {
    /// The servers of each group.
    groups: Vec<Parties>,
    /// The methods that have had their turns. `None` lets all requests pass.
    tried: Option<Vec<String>>,
    /// The method whose turn it is.
    caught: Option<String>,
    /// The group of its latest request. A client may first ask a group that has lost the shard.
    called: usize,
    /// The deposed leader.
    old: Option<usize>,
    /// Whether the next request of the method may reach the deposed leader.
    admits: bool,
}

impl Trap {
    fn loses(&mut self, request: &Request<'_>) -> bool {
        let Some(tried) = &self.tried else { return false };
        let is_called = |group: &Parties| group.has(request.to) && !group.has(request.from);
        let Some(group) = self.groups.iter().position(is_called) else { return false };
        let is_for_old = request.to == self.old;
        let mut parts = request.bytes.windows(RIVAL.len());
        if request.from.is_none() && parts.any(|part| part == RIVAL.as_bytes()) {
            return is_for_old;
        }
        if self.caught.is_none() && !tried.iter().any(|method| method == request.method) {
            self.caught = Some(request.method.to_owned());
        }
        if self.caught.as_deref() == Some(request.method) {
            self.called = group;
            // If the new leader executed the request, it would make a wrong reply right.
            return !(is_for_old && std::mem::take(&mut self.admits));
        }
        is_for_old
    }
}

/// The scene, with the groups whose leaders it deposes.
pub struct WaitingCalls<'a, N: Node> {
    groups: Vec<&'a Cluster<N>>,
    rival: Rival,
    /// If set, the rival reads missing keys with this function before it writes.
    rival_read: Option<Rival>,
    faults: Faults,
    trap: Arc<Shared<Trap>>,
    /// How often a job has run so far.
    runs: usize,
    /// The method of each turn so far.
    turns: Vec<String>,
}

impl<'a, N: Node> WaitingCalls<'a, N> {
    /// `rival(g, text)` makes a write that group `g` executes, and whose request contains the
    /// text. Each text is new.
    ///
    /// # Panics
    ///
    /// If the test has created no [`Faults`].
    pub fn new(
        groups: impl IntoIterator<Item = &'a Cluster<N>>,
        rival: impl Fn(usize, &str) + Send + Sync + 'static,
    ) -> Self {
        Amount::Servers.need(3);
        let groups = Vec::from_iter(groups);
        let context = groups[0].context();
        context.hint("in this test, other commands get the indexes of a deposed leader's calls");
        let faults = context.faults().expect("the test has called Faults::new");
        let servers = groups.iter().map(|group| parties(group)).collect();
        let trap = Arc::new(Shared::new(Trap { groups: servers, ..Trap::default() }));
        let shared = Arc::clone(&trap);
        faults.lose_requests(move |request| shared.with(|trap| trap.loses(request)));
        let rival = Arc::new(rival);
        WaitingCalls { groups, rival, rival_read: None, faults, trap, runs: 0, turns: Vec::new() }
    }

    /// Tries the methods of a read, and of each write. A write gets a new key and its value.
    #[track_caller]
    pub fn check_writes<S: Store>(&mut self, client: S, writes: &[fn(&S, &str, &str)]) {
        let client = Arc::new(client);
        // `create` needs a new key, and `check_errors` comes here a second time.
        let old = if self.rival_read.is_some() { "older" } else { "old" };
        client.create(old, "a");
        self.check("a read", |_| {
            let client = Arc::clone(&client);
            move || check_value(&*client, old, "a")
        });
        for &write in writes {
            self.check("a write and a read", |number| {
                let client = Arc::clone(&client);
                let key = format!("key {number}");
                move || {
                    write(&client, &key, "a");
                    check_value(&*client, &key, "a");
                }
            });
        }
    }

    /// Tries a read and a write while commands that fail get their indexes. A handler must not
    /// return another command's error. `read(g, text)` reads a missing key of group `g` that
    /// contains the text.
    #[doc(hidden)]
    #[track_caller]
    pub fn check_errors<S: Store>(
        &mut self,
        client: S,
        read: impl Fn(usize, &str) + Send + Sync + 'static,
    ) {
        self.rival_read = Some(Arc::new(read));
        self.check_writes(client, &[S::create]);
        self.rival_read = None;
    }

    /// Repeats a job until each method that it causes has had its turns. `prepare` gets a new
    /// number, runs without faults, and returns the job. The job must notice it if a call has
    /// returned without its effect.
    #[track_caller]
    pub fn check<J>(&mut self, job: &str, mut prepare: impl FnMut(usize) -> J)
    where
        J: FnOnce() + Send + 'static,
    {
        let context = self.groups[0].context();
        let mut tried = Vec::new();
        while !context.ends_early() {
            context.set_limit(context.elapsed() + 2 * TIMEOUT);
            self.runs += 1;
            let work = prepare(self.runs);
            // A late call of the preparation must not use up a turn.
            sleep(SETTLE);
            self.trap.with(|trap| trap.tried = Some(tried.clone()));
            let client = context.spawn("client", work);
            let is_caught = || self.trap.with(|trap| trap.caught.is_some());
            wait_for(job, TIMEOUT, || (is_caught() || client.is_finished()).then_some(()));
            poll(SETTLE, is_caught);
            let Some(method) = self.trap.with(|trap| trap.caught.clone()) else {
                self.disarm();
                return client.join();
            };
            let text = format!("{method} waits at a deposed leader");
            let rival = context.step("scene", text, || self.depose(&method));
            self.disarm();
            let what = format!("{job}, after a call of {method} had waited at a deposed leader");
            let are_done = || client.is_finished() && rival.is_finished();
            wait_for(&what, TIMEOUT, || are_done().then_some(()));
            client.join();
            rival.join();
            self.turns.push(method.clone());
            let turns = self.turns.iter().filter(|&other| *other == method).count();
            if turns >= TURNS || labrt::clock() == labrt::Clock::Real {
                tried.push(method);
            }
        }
    }

    /// Replaces the leader of the called group, and lets it return while a call waits. Returns the
    /// rival's thread.
    #[track_caller]
    fn depose(&self, method: &str) -> Helper<()> {
        // The caller and the group may first have to learn the next configuration.
        sleep(SETTLE);
        let g = self.trap.with(|trap| trap.called);
        let group = self.groups[g];
        let context = group.context();
        let old = wait_for("a leader", ELECTION, || group.leader());
        let id = group.server_id(old);
        group.disconnect(old);
        self.trap.with(|trap| trap.old = Some(id));
        // Some leaders step down without a majority, and accept no later call.
        let has_early_call = self.admit();
        wait_for("a leader of the majority", ELECTION, || group.leader());
        let write = Arc::clone(&self.rival);
        let run = self.runs;
        let read = self.rival_read.clone();
        let rival = context.spawn("rival", move || {
            // Writes always follow, because some designs keep reads out of the log.
            for call in read.into_iter().chain([write]) {
                for number in 0..WRITES {
                    call(g, &format!("{RIVAL} {run}.{number}"));
                }
            }
        });
        let has_written = poll(PATIENCE, || rival.is_finished());
        // Many handlers have a timeout, so the early call has returned by now.
        let has_late_call = self.admit();
        let is_reached = has_written && (has_early_call || has_late_call);
        context.cover("another command gets the index of a waiting call", is_reached);
        if !is_reached {
            context.warn(&format!(
                "the test never observed that another command gets the index of a call of \
                 {method}. Your code may be correct, but this test checks less of it"
            ));
        }
        // The old leader hears of the new term only from the message that replaces its entries.
        self.faults.inject(Kind::Deaf.of(parties(group)).against(id), SETTLE);
        group.connect(old);
        // Needless retries of the call are still lost, so many of them end in this time.
        sleep(PATIENCE);
        rival
    }

    /// Lets one request reach the deposed leader. Returns whether one has come.
    fn admit(&self) -> bool {
        self.trap.with(|trap| trap.admits = true);
        poll(PATIENCE, || self.trap.with(|trap| !trap.admits));
        !self.trap.with(|trap| std::mem::take(&mut trap.admits))
    }

    fn disarm(&self) {
        self.trap.with(|trap| *trap = Trap { groups: trap.groups.clone(), ..Trap::default() });
    }
}

/// Waits until a condition holds, but not longer than `limit`. Returns whether it holds.
fn poll(limit: Duration, holds: impl Fn() -> bool) -> bool {
    let end = Instant::now() + limit;
    while !holds() {
        if Instant::now() >= end {
            return false;
        }
        sleep(ms(10));
    }
    true
}
