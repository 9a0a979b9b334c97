//! Observes a cluster during a randomized fault test.
//!
//! The observer tracks the leaders, because the test often aims a fault at one of them. It also
//! records situations such as "a leader crashes" for `dstest --coverage`.

use labrt::time::{self, Duration};

use super::held_messages::Trigger;
use super::{Fault, Faults, Kind, Parties};

/// A crash within this time of the server's restart interrupts its recovery.
const RECOVERY_WINDOW: Duration = Duration::from_millis(500);

/// The state of a cluster at one instant.
#[derive(Clone, Copy, Default, PartialEq)]
pub(super) struct Observation {
    pub(super) servers: Parties,
    pub(super) down: Parties,
    /// The servers that believe that they lead.
    pub(super) leaders: Parties,
    /// The sum of the sizes of the servers' snapshots.
    pub(super) snapshot_bytes: usize,
    /// How many transitions, such as a new shard configuration, [`Faults::moved`] has signalled.
    pub(super) transitions: u64,
}

/// Compares successive observations of a cluster.
#[derive(Default)]
pub(super) struct ClusterObserver {
    pub(super) latest: Observation,
    past_leaders: Parties,
    last_elected: Parties,
    /// The servers that restarted last, and when.
    last_restart: (Parties, Duration),
    /// The servers that were cut off, if the latest poll found no change.
    stable_partition: Option<Parties>,
}

impl ClusterObserver {
    pub(super) fn update(&mut self, view: Observation, may_crash: bool, faults: &Faults) {
        let before = std::mem::replace(&mut self.latest, view);
        let note = |name, happened| faults.0.coverage.record_situation(name, happened);
        let any = |parties: Parties| parties != Parties::NONE;
        let victims = |kinds: &[Kind]| {
            let chosen = faults.active().map(|a| a.fault).filter(|f| kinds.contains(&f.kind));
            chosen.fold(Parties::NONE, |all, Fault { servers, .. }| all | servers) & view.servers
        };
        let cut = victims(&[Kind::Partition, Kind::Bridge, Kind::OneWay, Kind::Deaf, Kind::Outage]);
        // Most polls would only record the same situations again.
        if view == before && self.stable_partition == Some(cut) {
            return;
        }
        self.stable_partition = (view == before).then_some(cut);
        let (crashed, count) = (view.down & !before.down, |set: Parties| set.ids().count());
        let has_moved = view.transitions > before.transitions;
        if view.transitions > 0 {
            note("a move during a partition", has_moved && any(cut));
        }
        if may_crash {
            let (restarted, at) = self.last_restart;
            let recovering =
                if time::peek() < at + RECOVERY_WINDOW { restarted } else { Parties::NONE };
            note("a crash during a partition", any(crashed) && any(cut));
            note("a crash right after a restart", any(crashed & recovering));
            note("a majority is down", 2 * count(view.down) > count(view.servers));
            note("all servers of a group are down", view.down == view.servers);
            if view.transitions > 0 {
                note("a move while a server is down", has_moved && any(view.down));
            }
        }
        let elected = view.leaders & !before.leaders;
        if any(self.past_leaders) && count(view.servers) > 1 {
            let is_electing = !any(view.leaders) && !any(before.leaders);
            note("a leader crashes", any(crashed & before.leaders));
            note("a leader is cut off", any(cut & view.leaders));
            note("two servers believe that they lead", count(view.leaders) > 1);
            note(
                "a deposed leader leads again",
                any(elected & self.past_leaders & !self.last_elected),
            );
            let paused = victims(&[Kind::Pause]);
            note(
                "an election while the leader is paused",
                any(elected) && any(paused & before.leaders),
            );
            if view.snapshot_bytes > 0 {
                let is_new = view.snapshot_bytes != before.snapshot_bytes;
                note("a snapshot during an election", is_new && is_electing);
                note("a crash right after a snapshot", is_new && any(crashed));
            }
            if view.transitions > 0 {
                note("a move during an election", has_moved && is_electing);
            }
        }
        if any(elected) {
            (self.past_leaders, self.last_elected) = (self.past_leaders | elected, elected);
            faults.0.held.signal(Trigger::Election);
        }
    }

    pub(super) fn record_restart(&mut self, server: usize) {
        self.latest.down = self.latest.down & !Parties::from(server);
        self.last_restart = (server.into(), time::peek());
    }
}
