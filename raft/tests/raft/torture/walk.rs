//! A random walk: all kinds of faults in random order, one after another, while
//! clients offer commands to every server that believes it leads.

use std::sync::Arc;

use labrt::time::{Duration, Instant};
use tester::{Context, Net};

use super::faults::{CrashPoint, Faults, Weather};
use crate::harness::{Edition, Harness, MakeRaft, Snapshots, ms, random};

/// The interval at which a walk looks at the servers.
const LOOK_INTERVAL: Duration = ms(10);

/// How long a test may start new rounds. The whole test must end within 120
/// seconds, and slow servers need time for the last agreement.
const TIME: Duration = Duration::from_secs(70);

/// A cluster, its faults, and a client.
pub(crate) struct Walk {
    pub(crate) h: Harness,
    pub(crate) faults: Arc<Faults>,
}

impl Walk {
    /// Starts `servers` Rafts, which agree on a first command.
    pub(crate) fn new(ctx: &Context, make: MakeRaft, servers: usize, snapshots: Snapshots) -> Self {
        let faults = Faults::new();
        let make = faults.around(make);
        let h = Harness::with(ctx, make, servers, Net::Reliable, snapshots, Edition::Y2024);
        // The calls of a killed server must end within a limited time, or the test
        // fails. `Faults` already delays messages. With the network's long delays as
        // well, a call could take too long.
        h.cluster().network().set_long_delays(false);
        h.one(random(), servers, true);
        Walk { h, faults }
    }

    /// Returns the numbers of a test's rounds, and stops early if the test has
    /// run for [`TIME`].
    pub(crate) fn rounds(&self, limit: u64) -> impl Iterator<Item = u64> {
        (0..limit).take_while(|_| self.h.cluster().context().elapsed() < TIME)
    }

    /// Crashes a server.
    pub(crate) fn crash(&self, i: usize) {
        self.faults.stop(i);
        self.h.cluster().crash(i);
    }

    /// Starts these servers from their saved state, and connects them. Servers
    /// that are still running crash first.
    pub(crate) fn revive(&self, servers: impl IntoIterator<Item = usize>) {
        for i in servers {
            self.faults.stop(i);
            self.h.revive(&[i]);
        }
    }

    /// Returns the leader in half of the cases, and otherwise a random server.
    /// Without a leader, always returns a random server.
    pub(crate) fn victim(&self) -> usize {
        let any = labrt::rng().below(self.h.cluster().n() as u64) as usize;
        let leader = if labrt::rng().chance(1, 2) { self.h.cluster().leader() } else { None };
        leader.unwrap_or(any)
    }

    /// Returns whether server `i` believes that it leads.
    pub(crate) fn leads(&self, i: usize) -> bool {
        self.h.state(i).is_some_and(|(_, leads)| leads)
    }

    /// Cuts off one leader after another until server `i` leads. Returns false
    /// if that takes too long.
    pub(crate) fn elect(&self, i: usize) -> bool {
        for _ in 0..6 {
            match self.h.cluster().leader() {
                Some(leader) if leader == i => return true,
                Some(leader) => {
                    self.h.cluster().disconnect(leader);
                    self.run(ms(700));
                    self.h.cluster().connect(leader);
                }
                None => self.run(ms(300)),
            }
        }
        false
    }

    /// Lets the cluster run for a while. Servers that crash meanwhile start
    /// again at once.
    pub(crate) fn run(&self, duration: Duration) {
        let end = Instant::now() + duration;
        while Instant::now() < end {
            let left = end - Instant::now();
            if let Some(server) = self.faults.next_crash(left.min(LOOK_INTERVAL)) {
                self.revive([server]);
            }
            // Ask all servers for their state: the harness checks what they report.
            (0..self.h.cluster().n()).for_each(|i| _ = self.h.state(i));
        }
    }

    /// Starts and connects all servers, and ends all faults. Then all servers
    /// must agree.
    pub(crate) fn heal(&self) {
        self.faults.calm();
        self.h.cluster().set_reliable(true);
        // Replies that are on their way can still crash a server.
        self.run(LOOK_INTERVAL);
        (0..self.h.cluster().n()).for_each(|i| self.connect(i));
        self.h.one(random(), self.h.cluster().n(), true);
    }

    /// Connects a server, and starts it first if it is dead.
    fn connect(&self, i: usize) {
        match self.h.cluster().is_alive(i) {
            true => self.h.cluster().connect(i),
            false => self.revive([i]),
        }
    }

    /// Injects or ends one random fault.
    fn step(&self) {
        let (cluster, victim) = (self.h.cluster(), self.victim());
        let mut rng = labrt::rng();
        match rng.below(12) {
            0 => self.crash(victim),
            1 | 2 => self.revive([victim]),
            3 => cluster.disconnect(victim),
            4 | 5 => self.connect(victim),
            6 => {
                let mut servers: Vec<usize> = (0..cluster.n()).collect();
                rng.shuffle(&mut servers);
                let (left, right) = servers.split_at(rng.below(cluster.n() as u64) as usize);
                cluster.partition(&[left, right]);
            }
            7 => cluster.connect_living(),
            _ => {
                let point = CrashPoint { after: rng.below(4), saved: rng.chance(1, 2) };
                self.faults.crash_at(victim, point);
            }
        }
    }
}

/// Returns random weather.
fn weather() -> Weather {
    let mut rng = labrt::rng();
    let mut rarely = |limit: u64| if rng.chance(1, 3) { rng.below(limit) } else { 0 };
    Weather {
        request_delay: rarely(200),
        reply_delay: rarely(200),
        late: rarely(100),
        repeated: rarely(200),
        echoed: None,
        crashes_after_reply: rarely(60),
        sturdy: None,
        save_delay: rarely(10),
    }
}

/// Walks with a random number of servers.
pub(crate) fn walk(ctx: &Context, make: MakeRaft, snapshots: Snapshots) {
    let servers = labrt::rng().between(2, 7) as usize;
    let walk = Walk::new(ctx, make, servers, snapshots);
    for _ in walk.rounds(8) {
        for _ in 0..5 {
            let mut rng = labrt::rng();
            walk.faults.set(weather());
            walk.h.cluster().set_reliable(rng.chance(1, 2));
            for _ in 0..10 {
                walk.step();
                for _ in 0..rng.below(4) {
                    walk.h.submit_to_all(random);
                }
                let pause = if rng.chance(1, 4) { 800 } else { 50 };
                walk.run(ms(rng.below(pause)));
            }
        }
        walk.heal();
    }
}
