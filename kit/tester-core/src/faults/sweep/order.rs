//! Orders the candidate faults of systematic fault injection.
//!
//! Most injection points are alike: the same timer takes the same lock a hundred times. In random
//! order, these would exhaust the budget. So the order is round-robin over fault families, over the
//! sites within a family, and over the circumstances at a site.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{DefaultHasher, Hash, Hasher};

use labrt::Generator;
use labrt::stall::StallPoint;
use labrt::time::{self, Duration};

use super::{Injection, MAX_DURATION, Point, Scope};
use crate::faults::{Class, Kind};

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum FaultFamily {
    /// A thread stalls between two locks or atomics, where it would not wait by itself.
    Preemption,
    /// Any other stall is much like a late message or timer.
    Stall,
    /// A message between the servers of one cluster.
    Message,
    /// A message of a client or a different cluster. Internal messages, which often belong to an
    /// earlier lab, must not crowd these out.
    ExternalMessage,
    Crash,
    LinkCut,
    /// A thread stalls in the code of the test.
    TestCode,
}

impl FaultFamily {
    /// Returns the distance between two turns of the family in the round-robin order. A family
    /// with stride 2 gets four times as many turns as one with stride 8.
    fn round_robin_stride(self) -> usize {
        match self {
            FaultFamily::Preemption | FaultFamily::ExternalMessage => 2,
            FaultFamily::Message => 4,
            FaultFamily::Crash | FaultFamily::Stall => 8,
            FaultFamily::LinkCut => 16,
            FaultFamily::TestCode => 1 << 16,
        }
    }
}

/// A kind of fault at a point.
#[derive(Clone, Copy, Debug)]
struct Candidate {
    point: u64,
    kind: Kind,
    time: Duration,
    /// The number of preceding workload steps.
    step: usize,
    family: FaultFamily,
    /// A hash of the kind, and of the line or method.
    site_hash: u64,
    /// A hash of the parties, and of the size of the message.
    context_hash: u64,
}

impl Candidate {
    fn injection(&self, duration_steps: usize) -> Injection {
        Injection { point: self.point, kind: self.kind, duration_steps }
    }
}

/// The faults that a run could have.
#[derive(Clone, Debug, Default)]
pub struct Candidates {
    entries: Vec<Candidate>,
    /// The points for [`Kind::Repeated`]: only the first reply of each RPC method, such as `Put`.
    /// That is enough, because one such fault repeats many requests of the method.
    first_replies: Vec<Candidate>,
    /// Whether the leaders can restart after the last step.
    pub(super) has_restart: bool,
    step_start_times: Vec<Duration>,
    /// The threads that have locked or used an atomic in the code under test, and have not
    /// sent or waited since.
    recent_lockers: BTreeSet<u32>,
    /// The call site of each thread's latest stall point in the code under test.
    last_site: BTreeMap<u32, Option<usize>>,
    /// The last two such call sites of the thread that ran most recently.
    recent_sites: [Option<usize>; 2],
}

impl Candidates {
    pub(super) fn record_step(&mut self, time: Duration) {
        self.step_start_times.push(time);
    }

    pub(super) fn add(
        &mut self,
        number: u64,
        point: &Point,
        kinds: impl Iterator<Item = Kind>,
        scope: &Scope,
    ) {
        let stall_family =
            if let Point::Thread(stop) = point { Some(self.classify_stall(stop)) } else { None };
        // The site of a save is the thread's last two stall points. Most Rafts save at one line in
        // `persist`, so that line alone could not tell the save of a vote from that of an entry.
        let (site_hash, context_hash) = match *point {
            Point::Thread(stop) => (hash(stop.place), hash(stop.server)),
            Point::Message { method, bytes, from, to, .. } => {
                (hash(method), hash((from, to, bytes)))
            }
            Point::Save(server) => (hash(self.recent_sites), hash(server)),
        };
        // A save first locks the `Persister`, and that stall point has its caller's source line. So
        // it looks like a preemption between two locks, but a stall there is just a slow disk.
        if let (Point::Save(_), Some(last)) = (point, self.entries.last_mut())
            && (last.family, last.point + 1) == (FaultFamily::Preemption, number)
        {
            last.family = FaultFamily::Stall;
        }
        for kind in kinds {
            let family = stall_family.unwrap_or(match (kind, kind.class()) {
                (_, Class::Restarts | Class::Deaths) => FaultFamily::Crash,
                (Kind::OneWay | Kind::Deaf, _) => FaultFamily::LinkCut,
                _ if scope.is_intra_cluster(point) => FaultFamily::Message,
                _ => FaultFamily::ExternalMessage,
            });
            let entry = Candidate {
                point: number,
                kind,
                time: time::peek(),
                step: self.step_start_times.len(),
                family,
                site_hash: hash((site_hash, kind as usize)),
                context_hash,
            };
            if kind != Kind::Repeated {
                self.entries.push(entry);
            } else if self.first_replies.iter().all(|first| first.site_hash != entry.site_hash) {
                self.first_replies.push(entry);
            }
        }
    }

    /// Records that a thread reached a stall point, and returns the family of a stall there.
    fn classify_stall(&mut self, stop: &StallPoint) -> FaultFamily {
        if stop.has_waited {
            self.recent_lockers.remove(&stop.thread);
        }
        let file = printing::with_slashes(stop.site.file());
        if labrt::is_framework(&file) {
            return FaultFamily::TestCode;
        }
        self.recent_sites = [self.last_site.insert(stop.thread, stop.place).flatten(), stop.place];
        let is_test_file = is_test_file(&file);
        let has_locked = self.recent_lockers.remove(&stop.thread);
        let is_access = stop.is_lock || stop.is_atomic;
        if is_access && !is_test_file {
            self.recent_lockers.insert(stop.thread);
        }
        match (is_test_file, has_locked && is_access) {
            (true, _) => FaultFamily::TestCode,
            (false, true) => FaultFamily::Preemption,
            (false, false) => FaultFamily::Stall,
        }
    }

    pub fn in_trial_order(&self, rng: &mut Generator) -> Vec<Injection> {
        self.interleave_families(rng)
            .into_iter()
            .map(|(entry, steps)| entry.injection(steps))
            .collect()
    }

    /// Returns all faults, with a covering sample first, and the size of that sample.
    ///
    /// The sample has each kind of fault at each site in the code under test: once briefly, and
    /// once for longer if the kind can last. For example, a lock that a timer takes a hundred times
    /// gets one brief and one long stall. The other stalls at this lock come after the sample.
    pub fn ordered_for_coverage(&self, rng: &mut Generator) -> (Vec<Injection>, u64) {
        let mut covered = BTreeSet::new();
        let mut first = Vec::new();
        let mut rest = Vec::new();
        for (entry, steps) in self.interleave_families(rng) {
            let case = (entry.family, entry.site_hash, steps == 0);
            if entry.family != FaultFamily::TestCode && covered.insert(case) {
                first.push(entry.injection(steps));
            } else {
                rest.push(entry.injection(steps));
            }
        }
        ([first, rest].concat(), covered.len() as u64)
    }

    /// Returns the faults that deliver late copies: one for each method and each later step.
    pub fn late_copies(&self) -> Vec<Injection> {
        let last = self.step_start_times.len() + usize::from(self.has_restart);
        let mut all = Vec::new();
        for entry in &self.first_replies {
            all.extend((1..=last - entry.step).map(|steps| entry.injection(steps)));
        }
        all
    }

    /// Returns each entry with each number of steps that it can last.
    fn interleave_families(&self, rng: &mut Generator) -> Vec<(&Candidate, usize)> {
        let mut all = Vec::new();
        for entry in &self.entries {
            let later = self.step_start_times[entry.step..].iter();
            let reachable = later.take_while(|&&time| time < entry.time + MAX_DURATION).count();
            // If the next step is too far away, the fault ends at its limit.
            let max_steps = if entry.kind.has_duration() { reachable.max(1) } else { 0 };
            all.extend((0..=max_steps).map(|steps| (entry, steps)));
        }
        rng.shuffle(&mut all);
        round_robin(&mut all, |&(e, steps)| ((e.site_hash, e.context_hash, e.step, steps), 1));
        round_robin(&mut all, |(entry, _)| ((entry.family, entry.site_hash), 1));
        round_robin(&mut all, |(entry, _)| (entry.family, entry.family.round_robin_stride()));
        all
    }
}

/// Returns whether a file belongs to a test. The folders around its package must not decide this,
/// because they differ between machines.
fn is_test_file(file: &str) -> bool {
    file.rsplit('/').find(|folder| matches!(*folder, "src" | "tests")) == Some("tests")
}

/// Interleaves groups of items, preserving the order within each group. `group` returns an item's
/// group, and the interval between that group's turns.
fn round_robin<T, G: Ord>(items: &mut Vec<T>, group: impl Fn(&T) -> (G, usize)) {
    let mut turns = BTreeMap::new();
    let mut with_turns = Vec::from_iter(items.drain(..).map(|item| {
        let (group, interval) = group(&item);
        let turn = turns.entry(group).and_modify(|turn| *turn += interval).or_insert(0);
        (*turn, item)
    }));
    with_turns.sort_by_key(|(turn, _)| *turn);
    items.extend(with_turns.into_iter().map(|(_, item)| item));
}

fn hash(value: impl Hash) -> u64 {
    let mut hasher = DefaultHasher::new();
    value.hash(&mut hasher);
    hasher.finish()
}

#[cfg(test)]
mod tests {
    #[test]
    fn is_test_file_ignores_dirs_above_the_package() {
        assert!(!super::is_test_file("/home/tests/raft/src/raft.rs"));
        assert!(super::is_test_file("/usr/src/raft/tests/raft/harness.rs"));
    }
}
