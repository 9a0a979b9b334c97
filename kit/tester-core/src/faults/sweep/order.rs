//! The order in which a sweep tries its faults.
//!
//! Most points of a run are alike: the same timer takes the same lock a hundred times. In a random
//! order, these would use up the budget. So the families of faults take turns, in each family its
//! places, and at each place its circumstances.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{DefaultHasher, Hash, Hasher};

use labrt::Generator;
use labrt::stall::Stop;
use labrt::time::{self, Duration};

use super::{Injection, LONGEST, Point, Scope};
use crate::faults::{Class, Kind};

/// The families of faults.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Family {
    /// A thread stalls between two locks or atomics, where it would not wait by itself.
    Gap,
    /// Any other stall is much like a late message or timer.
    Stall,
    /// A message between the servers of one cluster.
    Message,
    /// A message of a client or of another cluster. It must not drown among the others, which
    /// often belong to an earlier lab.
    Outside,
    Crash,
    Cut,
    /// A thread stalls in the code of the test.
    OfTest,
}

impl Family {
    /// Returns how long the family waits between two of its turns.
    fn interval(self) -> usize {
        match self {
            Family::Gap | Family::Outside => 2,
            Family::Message => 4,
            Family::Crash | Family::Stall => 8,
            Family::Cut => 16,
            Family::OfTest => 1 << 16,
        }
    }
}

/// A kind of fault at a point.
#[derive(Clone, Copy, Debug)]
struct Entry {
    point: u64,
    kind: Kind,
    time: Duration,
    /// How often the scene has moved on before.
    step: usize,
    family: Family,
    /// A hash of the kind, and of the line or method.
    place: u64,
    /// A hash of the parties, and of the size of the message.
    circumstances: u64,
}

impl Entry {
    fn injection(&self, steps: usize) -> Injection {
        Injection { point: self.point, kind: self.kind, steps }
    }
}

/// The faults that a run could have.
#[derive(Clone, Debug, Default)]
pub(crate) struct Listing {
    entries: Vec<Entry>,
    /// The first reply of each method whose requests may arrive again.
    first_replies: Vec<Entry>,
    /// Whether the leaders can restart after the last step.
    pub(super) has_restart: bool,
    /// The times at which the scene has moved on.
    steps: Vec<Duration>,
    /// The threads that have locked or used an atomic in the code under test, and have not
    /// sent or waited since.
    have_locked: BTreeSet<u32>,
    /// The place of each thread's latest stop in the code under test.
    latest: BTreeMap<u32, Option<usize>>,
    /// The places of the last two such stops of the thread that has stopped last.
    path: [Option<usize>; 2],
}

impl Listing {
    /// Notes that the scene has moved on.
    pub(super) fn step(&mut self, time: Duration) {
        self.steps.push(time);
    }

    /// Adds the faults of a point.
    pub(super) fn add(
        &mut self,
        number: u64,
        point: &Point,
        kinds: impl Iterator<Item = Kind>,
        scope: &Scope,
    ) {
        let of_stall = if let Point::Stop(stop) = point { Some(self.follow(stop)) } else { None };
        // Most code saves at only one line, so the stop before it tells its callers apart.
        let (place, circumstances) = match *point {
            Point::Stop(stop) => (hash(stop.place), hash(stop.server)),
            Point::Message { method, bytes, from, to, .. } => {
                (hash(method), hash((from, to, bytes)))
            }
            Point::Save(server) => (hash(self.path), hash(server)),
        };
        // The lock of the storage counts as the caller's, but a stall there is just a slow disk.
        if let (Point::Save(_), Some(last)) = (point, self.entries.last_mut())
            && (last.family, last.point + 1) == (Family::Gap, number)
        {
            last.family = Family::Stall;
        }
        for kind in kinds {
            let family = of_stall.unwrap_or(match (kind, kind.class()) {
                (_, Class::Restarts | Class::Deaths) => Family::Crash,
                (Kind::OneWay | Kind::Deaf, _) => Family::Cut,
                _ if scope.is_inside(point) => Family::Message,
                _ => Family::Outside,
            });
            let entry = Entry {
                point: number,
                kind,
                time: time::peek(),
                step: self.steps.len(),
                family,
                place: hash((place, kind as usize)),
                circumstances,
            };
            if kind != Kind::Repeated {
                self.entries.push(entry);
            } else if self.first_replies.iter().all(|first| first.place != entry.place) {
                self.first_replies.push(entry);
            }
        }
    }

    /// Follows a thread to its next stop, and returns the family of a stall there.
    fn follow(&mut self, stop: &Stop) -> Family {
        if stop.has_waited {
            self.have_locked.remove(&stop.thread);
        }
        let file = printing::with_slashes(stop.site.file());
        if labrt::is_framework(&file) {
            return Family::OfTest;
        }
        self.path = [self.latest.insert(stop.thread, stop.place).flatten(), stop.place];
        let is_of_test = is_of_test(&file);
        let has_locked = self.have_locked.remove(&stop.thread);
        let is_access = stop.is_lock || stop.is_atomic;
        if is_access && !is_of_test {
            self.have_locked.insert(stop.thread);
        }
        match (is_of_test, has_locked && is_access) {
            (true, _) => Family::OfTest,
            (false, true) => Family::Gap,
            (false, false) => Family::Stall,
        }
    }

    /// Returns all faults, in the order in which they should be tried.
    pub(crate) fn ordered(&self, rng: &mut Generator) -> Vec<Injection> {
        self.in_turns(rng).into_iter().map(|(entry, steps)| entry.injection(steps)).collect()
    }

    /// Returns all faults, and a number. So many of the first ones try each place of the code
    /// under test with each kind, both for a moment and for longer.
    pub(crate) fn covering(&self, rng: &mut Generator) -> (Vec<Injection>, u64) {
        let mut covered = BTreeSet::new();
        let mut first = Vec::new();
        let mut rest = Vec::new();
        for (entry, steps) in self.in_turns(rng) {
            let case = (entry.family, entry.place, steps == 0);
            if entry.family != Family::OfTest && covered.insert(case) {
                first.push(entry.injection(steps));
            } else {
                rest.push(entry.injection(steps));
            }
        }
        ([first, rest].concat(), covered.len() as u64)
    }

    /// Returns the faults that deliver late copies: one for each method and each later step.
    pub(crate) fn late_copies(&self) -> Vec<Injection> {
        let last = self.steps.len() + usize::from(self.has_restart);
        let mut all = Vec::new();
        for entry in &self.first_replies {
            all.extend((1..=last - entry.step).map(|steps| entry.injection(steps)));
        }
        all
    }

    /// Returns each entry with each number of steps that it can last.
    fn in_turns(&self, rng: &mut Generator) -> Vec<(&Entry, usize)> {
        let mut all = Vec::new();
        for entry in &self.entries {
            let later = self.steps[entry.step..].iter();
            let reachable = later.take_while(|&&time| time < entry.time + LONGEST).count();
            // If the next step is too far away, the fault ends at its limit.
            let most = if entry.kind.lasts() { reachable.max(1) } else { 0 };
            all.extend((0..=most).map(|steps| (entry, steps)));
        }
        rng.shuffle(&mut all);
        take_turns(&mut all, |&(e, steps)| ((e.place, e.circumstances, e.step, steps), 1));
        take_turns(&mut all, |(entry, _)| ((entry.family, entry.place), 1));
        take_turns(&mut all, |(entry, _)| (entry.family, entry.family.interval()));
        all
    }
}

/// Returns whether a file belongs to a test. The folders around its package must not decide this,
/// because they differ between machines.
fn is_of_test(file: &str) -> bool {
    file.rsplit('/').find(|folder| matches!(*folder, "src" | "tests")) == Some("tests")
}

/// Lets groups of items take turns, and keeps the order inside each group. `group` returns the
/// group of an item, and the interval between the turns of this group.
fn take_turns<T, G: Ord>(items: &mut Vec<T>, group: impl Fn(&T) -> (G, usize)) {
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
    fn the_folders_around_a_package_do_not_make_it_a_test() {
        assert!(!super::is_of_test("/home/tests/raft/src/raft.rs"));
        assert!(super::is_of_test("/usr/src/raft/tests/raft/harness.rs"));
    }
}
