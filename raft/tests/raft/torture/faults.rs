//! Faults that the tester's network and cluster do not have: crashes at a
//! chosen save or right after a reply, slow disks, late requests and replies,
//! and requests that arrive twice or again and again.
//!
//! All of them happen outside the Raft under test, in its client ends and in its
//! storage. So they work with any Raft, whatever messages it sends.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Weak};

use labrpc::{CallError, ClientEnd, MethodName, Payload, Transport};
use labrt::channel::{Receiver, Sender, unbounded};
use labrt::storage::{Change, Persister, SaveObserver};
use labrt::sync::Mutex;
use labrt::thread::{go, sleep};
use labrt::time::{Duration, Instant};
use tester::{Factory, Setup};

use crate::harness::{MakeRaft, ms};

/// How often messages are late, repeated or followed by a crash, and how slow
/// messages and disks are. Chances are in per mille of all calls; delays are
/// upper bounds in ms.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Weather {
    /// How long a request may wait before it is sent.
    pub(crate) request_delay: u64,
    /// How long a reply may wait before the caller gets it.
    pub(crate) reply_delay: u64,
    /// How often a request is up to [`LATE`] late. By then its sender may be
    /// disconnected or dead.
    pub(crate) late: u64,
    /// How often an answered request arrives again, up to [`LATE`] later.
    pub(crate) repeated: u64,
    /// If this is set, each request from the first of these servers to the
    /// second arrives again and again, every [`ECHO_INTERVAL`].
    pub(crate) echoed: Option<[usize; 2]>,
    /// How often a server crashes right after it has replied.
    pub(crate) crashes_after_reply: u64,
    /// If this is set, every server except these two crashes after each of its
    /// replies.
    pub(crate) sturdy: Option<[usize; 2]>,
    /// How long a save may take.
    pub(crate) save_delay: u64,
}

/// The longest delay of a late or repeated request, in ms.
const LATE: u64 = 2000;

/// The time between two arrivals of an echoed request. It is shorter than any
/// election timeout.
const ECHO_INTERVAL: Duration = ms(50);

/// A call from a machine that is down fails within this many ms.
const UNREACHABLE_DELAY: u64 = 100;

/// A crash at one of the next saves of a server.
#[derive(Clone, Copy, Debug)]
pub(crate) struct CrashPoint {
    /// How many saves succeed before the one at which the server crashes.
    pub(crate) after: u64,
    /// Whether the save at which the server crashes still succeeds.
    pub(crate) saved: bool,
}

/// The faults of one test.
pub(crate) struct Faults {
    weather: Mutex<Weather>,
    /// The machine of each server's latest incarnation.
    machines: Mutex<Vec<Arc<Machine>>>,
    crash_tx: Sender<usize>,
    crashes: Receiver<usize>,
}

impl Faults {
    /// Creates the faults of a test before its servers start. At first nothing
    /// fails.
    pub(crate) fn new() -> Arc<Self> {
        let (crash_tx, crashes) = unbounded();
        let (weather, machines) = (Mutex::default(), Mutex::default());
        Arc::new(Faults { weather, machines, crash_tx, crashes })
    }

    /// Returns a factory of the same Rafts, on machines with these faults.
    pub(crate) fn around(self: &Arc<Self>, make: MakeRaft) -> MakeRaft {
        let faults = Arc::clone(self);
        Factory::new(move |setup, apply_tx| make.make(faults.boot(setup), apply_tx))
    }

    /// Replaces ends and storage of a server by those of a new machine.
    fn boot(self: &Arc<Self>, setup: Setup) -> Setup {
        let machine = Arc::new(Machine {
            server: setup.me,
            loopback: setup.ends[setup.me].transport(),
            disk: Arc::clone(&setup.persister),
            down: AtomicBool::new(false),
            crash_point: Mutex::default(),
            faults: Arc::downgrade(self),
        });
        let persister = Arc::new(setup.persister.copy());
        persister.observe(Arc::clone(&machine) as Arc<dyn SaveObserver>);
        let wrap = |(to, end): (usize, ClientEnd)| {
            let (from, faults) = (Arc::clone(&machine), Arc::clone(self));
            let end = end.transport();
            ClientEnd::new(DisturbedEnd { from, to, end, faults })
        };
        let ends = setup.ends.into_iter().enumerate().map(wrap).collect();
        let mut machines = self.machines.lock();
        match machines.get_mut(setup.me) {
            Some(old) => *old = machine,
            // Servers start in order.
            None => machines.push(machine),
        }
        Setup { ends, persister, ..setup }
    }

    /// Sets how messages and disks are disturbed from now on.
    pub(crate) fn set(&self, weather: Weather) {
        *self.weather.lock() = weather;
    }

    /// Ends all faults. Servers that are down stay down.
    pub(crate) fn calm(&self) {
        self.set(Weather::default());
        for machine in self.machines.lock().iter() {
            *machine.crash_point.lock() = None;
        }
    }

    fn weather(&self) -> Weather {
        *self.weather.lock()
    }

    /// Stops the machine of a server. Call this before the cluster crashes the
    /// server: from now on, none of its threads can save or send anything.
    pub(crate) fn stop(&self, server: usize) {
        self.machine(server).down.store(true, Ordering::Relaxed);
    }

    /// Makes a server crash at one of its next saves.
    pub(crate) fn crash_at(&self, server: usize, point: CrashPoint) {
        *self.machine(server).crash_point.lock() = Some(point);
    }

    /// Returns whether a server has not reached its crash point yet.
    pub(crate) fn will_crash(&self, server: usize) -> bool {
        self.machine(server).crash_point.lock().is_some()
    }

    /// Waits for the next crash of a server. The caller has to start the server
    /// again.
    pub(crate) fn next_crash(&self, timeout: Duration) -> Option<usize> {
        let server = self.crashes.recv_timeout(timeout).ok()?;
        // The test may have restarted the server meanwhile.
        self.machine(server).is_down().then_some(server)
    }

    fn machine(&self, server: usize) -> Arc<Machine> {
        Arc::clone(&self.machines.lock()[server])
    }
}

/// The machine on which one incarnation of a server runs.
///
/// The server works on a copy of its storage. The machine writes each change to
/// the cluster's storage, until the machine is down. A server on a machine that
/// is down still runs until the cluster stops it. But this server saves
/// nothing, and no message leaves or reaches it. So for the other servers it is
/// dead.
struct Machine {
    server: usize,
    /// The end from the server to itself.
    loopback: Arc<dyn Transport>,
    disk: Arc<Persister>,
    down: AtomicBool,
    crash_point: Mutex<Option<CrashPoint>>,
    faults: Weak<Faults>,
}

impl Machine {
    fn is_down(&self) -> bool {
        self.down.load(Ordering::Relaxed)
    }

    /// Crashes the server now.
    fn crash(&self) {
        if !self.down.swap(true, Ordering::Relaxed)
            && let Some(faults) = self.faults.upgrade()
        {
            log::info!(target: "TEST", "the machine of S{} fails", self.server);
            // The receiver lives as long as `faults`, so this cannot fail.
            let _ = faults.crash_tx.send(self.server);
        }
    }

    /// Counts a save. If the server must crash at this save, returns whether
    /// the change is still saved.
    fn crashes_at_this_save(&self) -> Option<bool> {
        let mut point = self.crash_point.lock();
        match &mut *point {
            Some(CrashPoint { after: 0, .. }) => point.take().map(|point| point.saved),
            Some(point) => {
                point.after -= 1;
                None
            }
            None => None,
        }
    }
}

impl SaveObserver for Machine {
    fn before(&self, _: &Change<'_>) {}

    fn after(&self, change: &Change<'_>) {
        if let Some(faults) = self.faults.upgrade() {
            pause(faults.weather().save_delay);
        }
        let crash = self.crashes_at_this_save();
        if crash == Some(false) {
            self.crash();
        }
        if !self.is_down() {
            let Change { head, kept, appended, snapshot } = *change;
            self.disk.save_delta(head, kept, snapshot.cloned(), |log| {
                log.extend_from_slice(appended);
            });
        }
        if crash == Some(true) {
            self.crash();
        }
    }
}

/// What a call returns: nothing if no reply arrives.
type Reply = Option<Payload>;

/// A client end that delays and repeats messages. The server at the other side
/// may crash right after its reply.
struct DisturbedEnd {
    from: Arc<Machine>,
    to: usize,
    end: Arc<dyn Transport>,
    faults: Arc<Faults>,
}

impl Transport for DisturbedEnd {
    /// Ignores the deadline, because Raft's calls have none.
    fn call(
        &self,
        method: MethodName<'_>,
        argument: Payload,
        _: Option<Instant>,
    ) -> Result<Reply, CallError> {
        if self.from.is_down() {
            pause(UNREACHABLE_DELAY);
            return Ok(None);
        }
        let weather = self.faults.weather();
        if weather.echoed == Some([self.from.server, self.to]) {
            self.echo(method, argument.clone());
        }
        let mut rng = labrt::rng();
        let late = rng.chance(weather.late, 1000);
        let reply = match late {
            true => self.deliver_late(method, argument.clone())?,
            false => self.deliver(method, argument.clone())?,
        };
        if reply.is_some() && rng.chance(self.faults.weather().repeated, 1000) {
            self.deliver_late(method, argument)?;
        }
        Ok(reply.filter(|_| !self.from.is_down()))
    }
}

impl DisturbedEnd {
    /// Delivers a request over the tester's network.
    fn deliver(&self, method: MethodName<'_>, argument: Payload) -> Result<Reply, CallError> {
        pause(self.faults.weather().request_delay);
        let receiver = self.faults.machine(self.to);
        let reply = self.end.call(method, argument, None)?;
        if reply.is_none() || receiver.is_down() {
            return Ok(None);
        }
        let weather = self.faults.weather();
        if weather.sturdy.is_some_and(|sturdy| !sturdy.contains(&self.to))
            || labrt::rng().chance(weather.crashes_after_reply, 1000)
        {
            receiver.crash();
        }
        pause(self.faults.weather().reply_delay);
        Ok(reply)
    }

    /// Delivers a request that was in the network for a long time. The request
    /// must arrive even if the sender is dead by now. The client ends of a dead
    /// sender deliver nothing, so the receiver's client end to itself delivers
    /// the request.
    fn deliver_late(&self, method: MethodName<'_>, argument: Payload) -> Result<Reply, CallError> {
        pause(LATE);
        let receiver = self.faults.machine(self.to);
        let reply = receiver.loopback.call(method, argument, None)?;
        Ok(reply.filter(|_| !receiver.is_down()))
    }

    /// Delivers a request again and again, until the weather changes.
    fn echo(&self, method: MethodName<'_>, argument: Payload) {
        let (link, method) = ([self.from.server, self.to], method.to_string());
        let faults = Arc::clone(&self.faults);
        go("echoed request", move || {
            let method = MethodName::parse(&method).expect("the first call had the same name");
            loop {
                sleep(ECHO_INTERVAL);
                if faults.weather().echoed != Some(link) {
                    return;
                }
                // Nobody waits for this reply, and the first call reports any error.
                let _ = faults.machine(link[1]).loopback.call(method, argument.clone(), None);
            }
        });
    }
}

/// Sleeps for a random time below this many ms.
fn pause(limit: u64) {
    if limit > 0 {
        sleep(ms(1).mul_f64(labrt::rng().below(limit * 1000) as f64 / 1000.0));
    }
}
