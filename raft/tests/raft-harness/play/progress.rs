//! The scenario command `expect progress`, which checks that the cluster can still commit.

use tester::finding;
use tester::scenario::Lab;

use super::{Play, ms};

/// What keeps a cluster from making progress.
enum Obstacle {
    NoLeader,
    Lagging { leader: usize, servers: Vec<usize> },
    NotApplied { leader: usize },
}

impl Play {
    /// Runs the servers that are up, for at most the ten seconds that the course gives to an
    /// agreement. Their services resume. They must catch up with a leader, which must then apply a
    /// new command.
    pub fn expect_progress(&self) {
        if self.stage.is_partitioned() {
            self.stage.refuse("the network is partitioned; `heal` it first");
        }
        let up = self.cluster().status().living_servers();
        if up.len() <= self.stage.servers() / 2 {
            self.stage.refuse("no majority is up");
        }
        for server in 0..self.stage.servers() {
            self.stage.fail_held_calls_of(server);
        }
        for &server in &up {
            if self.node(server).valve().is_paused() {
                self.resume(server);
            }
        }
        let command = self.new_filler();
        let mut offered_in_term = 0;
        let mut obstacle = Obstacle::NoLeader;
        for _ in 0..100 {
            let states = up.iter().map(|&server| (self.state(server), server));
            let ((term, leads), leader) = states.max().expect("a majority is up");
            let lagging = if leads { self.lagging(leader, &up) } else { Vec::new() };
            if !leads {
                obstacle = Obstacle::NoLeader;
            } else if !lagging.is_empty() {
                obstacle = Obstacle::Lagging { leader, servers: lagging };
            } else if self.index_of(leader, &command).is_some() {
                return;
            } else {
                // A leader that is replaced may lose the command.
                if term > offered_in_term && self.try_start(leader, &command).is_some() {
                    offered_in_term = term;
                }
                obstacle = Obstacle::NotApplied { leader };
            }
            self.stage.run(ms(100));
        }
        self.fail_without_progress(obstacle)
    }

    fn fail_without_progress(&self, obstacle: Obstacle) -> ! {
        let (finding, what) = match obstacle {
            Obstacle::NoLeader => (finding!(NoProgress), "no server leads".to_owned()),
            Obstacle::Lagging { leader, servers } => {
                let counts =
                    servers.iter().map(|&it| format!("{} on S{it}", self.applied(it).len()));
                let names = Vec::from_iter(servers.iter().map(|server| format!("S{server}")));
                let what = format!(
                    "{} {} behind the leader S{leader}",
                    names.join(" "),
                    if servers.len() == 1 { "lags" } else { "lag" },
                );
                self.stage.context().explain(format!(
                    "applied commands: {} on S{leader}, {}",
                    self.applied(leader).len(),
                    Vec::from_iter(counts).join(", ")
                ));
                (finding!(NoProgress { servers, compared: "applied" }), what)
            }
            Obstacle::NotApplied { leader } => {
                let what = format!("the leader S{leader} has not applied a new command");
                (finding!(NoProgress { servers: [leader] }), what)
            }
        };
        self.stage.fail(finding, &format!("after 10 s without a fault, {what}"))
    }

    /// Returns the servers that lack commands which the leader knows to be committed.
    fn lagging(&self, leader: usize, servers: &[usize]) -> Vec<usize> {
        let applied = self.applied(leader).len();
        // After a restart, a leader need not know that its snapshot is committed.
        if applied <= self.h.ledger.snapshot_end(leader) {
            return Vec::new();
        }
        servers.iter().copied().filter(|&server| self.applied(server).len() < applied).collect()
    }
}
