//! Simulates machines and disk faults. Each runs a minimal Raft over the real membership protocol.
//!
//! Marker files are not modelled, as if each were lost and restored together with its disk.

use std::collections::BTreeMap;

use labrt::Generator;

use super::member::{Member, Stamp};
use super::raft::{Entry, PersistentState, Raft, Role};
use super::roster::Roster;

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Protocol {
    /// The protocol of release edfd5597: rosters have no boot IDs, and `replace` copies from any
    /// leader and reuses the old disk's ID. Here, `recover` reuses the IDs too.
    FixedRoster,
    Current,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Violation {
    LostWrite,
    ReplicasDiffer,
}

#[derive(Clone, Copy, PartialEq)]
pub(super) enum RunState {
    Running,
    Paused,
    Stopped,
}

type Disk = (Stamp, PersistentState);

pub(super) struct Machine {
    member: Member,
    pub(super) raft: Raft,
    pub(super) state: RunState,
    /// The machine's previous disks, which may be reinstalled.
    old_disks: Vec<Disk>,
    /// The source leader and the new disk's ID, while a `replace` is in progress.
    pending_replace: Option<(usize, u64)>,
}

impl Machine {
    fn disk(&self) -> Disk {
        (self.member.stamp.clone(), self.raft.saved.clone())
    }
}

pub(super) struct World {
    protocol: Protocol,
    pub(super) rng: Generator,
    pub(super) machines: Vec<Machine>,
    /// The longest log that a leader has committed.
    committed_log: Vec<Entry>,
    last_write: u64,
    /// The last write before the last restore or recovery, which may undo it.
    last_undoable_write: u64,
    backup: Option<(Vec<Disk>, Vec<Entry>)>,
    /// Disks that were copied one by one, while the other nodes ran.
    pub(super) disk_copies: Vec<Disk>,
    is_repaired: bool,
    pub(super) commits_after_repair: u64,
    pub(super) violation: Option<Violation>,
}

impl World {
    /// Returns a cluster after its first start.
    pub(super) fn new(protocol: Protocol, size: usize, seed: u64) -> Self {
        let mut rng = Generator::from_seed(seed);
        let machines = Vec::from_iter((0..size).map(|node| Machine {
            member: Member::new(node, 0..size, Stamp::for_empty_disk(rng.next_u64())),
            raft: Raft::default(),
            state: RunState::Running,
            old_disks: Vec::new(),
            pending_replace: None,
        }));
        let mut world = World {
            protocol,
            rng,
            machines,
            committed_log: Vec::new(),
            last_write: 0,
            last_undoable_write: 0,
            backup: None,
            disk_copies: Vec::new(),
            is_repaired: false,
            commits_after_repair: 0,
            violation: None,
        };
        (0..size).for_each(|node| world.restart(node));
        world
    }

    pub(super) fn is_serving(&self, node: usize) -> bool {
        self.machines[node].state == RunState::Running
            && self.machines[node].member.stamp.has_joined()
    }

    pub(super) fn is_leader(&self, node: usize) -> bool {
        self.is_serving(node) && self.machines[node].raft.role == Role::Leader
    }

    pub(super) fn pause(&mut self, node: usize) {
        if self.machines[node].state == RunState::Running {
            self.machines[node].state = RunState::Paused;
        }
    }

    /// Stops a node, and gives its machine this disk.
    fn install_disk(&mut self, node: usize, (stamp, saved): Disk) {
        self.machines[node].member = Member::new(node, 0..self.machines.len(), stamp);
        self.machines[node].raft = Raft { saved, ..Raft::default() };
        self.machines[node].state = RunState::Stopped;
    }

    pub(super) fn restart(&mut self, node: usize) {
        self.install_disk(node, self.machines[node].disk());
        self.machines[node].state = RunState::Running;
        if !self.is_serving(node) {
            self.join(node);
        }
        if self.is_serving(node) && self.protocol == Protocol::Current {
            self.machines[node].member.stamp.roster.add_boot(node, self.rng.next_u64());
        }
    }

    fn join(&mut self, node: usize) {
        let mut stamps = BTreeMap::new();
        for (peer, machine) in self.machines.iter().enumerate() {
            if machine.state == RunState::Running {
                stamps.insert(peer, machine.member.stamp.clone());
            }
        }
        match self.machines[node].member.initial_roster(&stamps, self.machines.len()) {
            Ok(Some(roster)) => self.machines[node].member.stamp.roster = roster,
            Ok(None) => {}
            Err(_) => self.machines[node].state = RunState::Stopped,
        }
    }

    fn roster(&self, node: usize) -> Roster {
        self.machines[node].member.stamp.roster.clone()
    }

    fn send_roster(&mut self, node: usize, roster: &Roster) {
        if self.machines[node].member.merge_roster(roster).is_err() {
            self.machines[node].state = RunState::Stopped;
        }
    }

    fn admits(&self, node: usize, from: usize) -> bool {
        self.machines[node].member.admits(self.machines[from].member.credentials())
    }

    /// Appends a write if the node is a leader, and otherwise starts an election.
    pub(super) fn write_or_campaign(&mut self, node: usize) {
        if self.is_leader(node) {
            self.write(node);
        } else if self.is_serving(node) {
            self.machines[node].raft.campaign(node);
        }
    }

    fn write(&mut self, node: usize) {
        self.last_write += 1;
        self.machines[node].raft.lead_and_write(self.last_write);
    }

    /// Delivers the request of a candidate or a leader, and its reply.
    pub(super) fn call(&mut self, from: usize, to: usize) {
        let is_follower = self.machines[from].raft.role == Role::Follower;
        if from == to || is_follower || !self.is_serving(from) || !self.is_serving(to) {
            return;
        }
        if !self.admits(to, from) {
            self.send_roster(to, &self.roster(from));
            self.send_roster(from, &self.roster(to));
        }
        if !self.admits(to, from) {
            return;
        }
        let size = self.machines.len();
        let [sender, receiver] = self.machines.get_disjoint_mut([from, to]).unwrap();
        let succeeds = receiver.raft.handle(from, &sender.raft);
        assert!(sender.member.accept_reply(receiver.member.credentials()));
        sender.raft.observe_term(&receiver.raft);
        if !succeeds {
            return;
        }
        let is_leader = sender.raft.role == Role::Leader;
        if is_leader && !receiver.raft.saved.log.starts_with(&sender.raft.saved.log) {
            self.violation.get_or_insert(Violation::ReplicasDiffer);
        }
        if sender.raft.acks.insert(to) && sender.raft.acks.len() == size / 2 {
            if is_leader { self.commit(from) } else { self.write(from) }
        }
    }

    fn commit(&mut self, leader: usize) {
        let log = &self.machines[leader].raft.saved.log;
        if log.iter().all(|entry| entry.write <= self.last_undoable_write) {
            return;
        }
        if log.starts_with(&self.committed_log) {
            self.committed_log.clone_from(log);
            self.commits_after_repair += u64::from(self.is_repaired);
        } else if !self.committed_log.starts_with(log) {
            self.violation = Some(Violation::LostWrite);
        }
    }

    fn swap_disk(&mut self, node: usize, disk: Disk) {
        let old = self.machines[node].disk();
        if old.0.has_joined() {
            self.machines[node].old_disks.push(old);
        }
        self.install_disk(node, disk);
    }

    /// Wipes a disk, unless it is the last with data, which would bootstrap a new cluster.
    pub(super) fn lose_disk(&mut self, node: usize) {
        if self.machines.iter().filter(|it| it.member.stamp.has_joined()).count() > 1 {
            let stamp = Stamp::for_empty_disk(self.rng.next_u64());
            self.swap_disk(node, (stamp, PersistentState::default()));
        }
    }

    pub(super) fn reinstall_old_disk(&mut self, node: usize) {
        let old_disks = &mut self.machines[node].old_disks;
        if !old_disks.is_empty() {
            let disk = old_disks.swap_remove(self.rng.below(old_disks.len() as u64) as usize);
            self.swap_disk(node, disk);
            self.restart(node);
        }
    }

    /// Runs `replace` up to its wait for a majority.
    pub(super) fn begin_replace(&mut self, node: usize, leader: usize) {
        let peers = Vec::from_iter((0..self.machines.len()).filter(|&peer| self.is_serving(peer)));
        let has_replied =
            peers.iter().any(|&peer| self.machines[peer].member.replied_peers.contains(&node));
        let has_majority = 2 * peers.len() > self.machines.len();
        if self.is_serving(node) || has_replied || !has_majority || !self.is_leader(leader) {
            return;
        }
        let mut roster = self.roster(leader);
        if self.protocol == Protocol::Current {
            roster.replace_disk(node, self.rng.next_u64());
            self.send_roster(leader, &roster);
        }
        self.machines[node].pending_replace = Some((leader, roster.disk_number(node).unwrap()));
        self.finish_replace(node);
    }

    /// Completes a pending `replace` by copying the leader's disk, if the leader is ready.
    pub(super) fn finish_replace(&mut self, node: usize) {
        let Some((leader, disk)) = self.machines[node].pending_replace else { return };
        let is_ready = self.protocol != Protocol::Current
            || self.machines[leader].member.majority_has_replied();
        let (stamp, saved) = self.machines[leader].disk();
        if is_ready
            && self.is_leader(leader)
            && let Some(stamp) = stamp.for_replacement(node, disk)
        {
            self.machines[node].pending_replace = None;
            self.swap_disk(node, (stamp, saved));
            self.restart(node);
            self.is_repaired = true;
        }
    }

    /// Copies all disks while no node runs, if none is empty.
    pub(super) fn back_up(&mut self) {
        if self.machines.iter().all(|it| it.member.stamp.has_joined()) {
            let disks = self.machines.iter().map(Machine::disk).collect();
            self.backup = Some((disks, self.committed_log.clone()));
            (0..self.machines.len()).for_each(|node| self.restart(node));
        }
    }

    /// Restores all machines but a minority, which may even keep running.
    pub(super) fn restore(&mut self, missed: &[usize]) {
        let Some((disks, committed_log)) = self.backup.clone() else { return };
        self.roll_back_to(disks, committed_log, missed);
    }

    /// Stops one node, copies its disk unless it is empty, and starts it.
    pub(super) fn copy_disk(&mut self, node: usize) {
        if self.machines[node].member.stamp.has_joined() {
            self.disk_copies.push(self.machines[node].disk());
            self.restart(node);
        }
    }

    /// Runs `recover` on any copy, and gives the new disks to all machines but a minority.
    pub(super) fn recover(&mut self, missed: &[usize]) {
        let chosen = self.rng.below(self.disk_copies.len() as u64) as usize;
        let (old, saved) = self.disk_copies[chosen].clone();
        let nodes = 0..self.machines.len();
        let numbers = Vec::from_iter(nodes.clone().map(|node| match self.protocol {
            Protocol::Current => self.rng.next_u64(),
            Protocol::FixedRoster => old.roster.disk_number(node).unwrap(),
        }));
        let disks = nodes.map(|node| (Stamp::for_new_cluster(node, &numbers), saved.clone()));
        // The new cluster must keep all of the copy's entries, committed or not.
        self.roll_back_to(disks.collect(), saved.log, missed);
    }

    pub(super) fn roll_back_to(&mut self, disks: Vec<Disk>, kept: Vec<Entry>, missed: &[usize]) {
        for (node, disk) in disks.into_iter().enumerate() {
            // Together with the missed machines, these disks could be a second majority.
            self.machines[node].old_disks.clear();
            self.machines[node].pending_replace = None;
            if !missed.contains(&node) {
                self.install_disk(node, disk);
                self.restart(node);
            }
        }
        self.committed_log = kept;
        self.last_undoable_write = self.last_write;
        self.is_repaired = true;
    }
}
