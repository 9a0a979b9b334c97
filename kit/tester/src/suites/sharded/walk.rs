//! A random walk of groups and their controller, while the configuration changes.

use std::collections::BTreeMap;

use labrt::channel::bounded;
use labrt::time::Duration;

use super::{Gid, Groups, gid, names};
use crate::faults::{Crashes, Walk, one_of};
use crate::{Cluster, Node};

/// The number of shards.
const SHARDS: u64 = 10;

/// The length of a round with its faults.
const ROUND: Duration = Duration::from_secs(4);

/// The longest time between two changes.
const PAUSE: Duration = Duration::from_millis(700);

/// A change of the configuration, with the arguments of the controller's clerk.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Change {
    /// Groups join, each with the names of its servers.
    Join(BTreeMap<Gid, Vec<String>>),
    /// Groups leave.
    Leave(Vec<Gid>),
    /// A shard goes to a group.
    Move(usize, Gid),
}

/// Draws changes that make sense. `present` has the groups that have joined, and never gets
/// empty. `sizes` has the number of servers of each group.
fn draw(present: &mut Vec<usize>, sizes: &[usize]) -> Vec<Change> {
    let mut rng = labrt::rng();
    rng.shuffle(present);
    let join = |groups: &[usize]| {
        Change::Join(groups.iter().map(|&g| (gid(g), names(g, sizes[g]))).collect())
    };
    let absent = (0..sizes.len()).filter(|g| !present.contains(g));
    let joining = Vec::from_iter(absent.filter(|_| labrt::rng().chance(2, 3)));
    match rng.below(10) {
        0..=2 if !joining.is_empty() => {
            present.extend(&joining);
            vec![join(&joining)]
        }
        3..=5 if present.len() > 1 => {
            let leaving = present.split_off(rng.between(1, present.len() as u64 - 1) as usize);
            vec![Change::Leave(leaving.into_iter().map(gid).collect())]
        }
        6 | 7 if present.len() > 1 => {
            vec![Change::Leave(vec![gid(present[0])]), join(&present[..1])]
        }
        _ => vec![Change::Move(rng.below(SHARDS) as usize, gid(one_of(present)))],
    }
}

impl Groups {
    /// Injects rounds of random faults into all groups and the controller, and makes random
    /// changes with `apply`. `present` are the groups that have joined. At the end no fault is
    /// left.
    ///
    /// # Panics
    ///
    /// If the test has created no [`Faults`](crate::faults::Faults).
    #[track_caller]
    pub fn walk<N: Node>(
        &self,
        ctrler: &Cluster<N>,
        mut present: Vec<usize>,
        rounds: u64,
        apply: impl Fn(Change) + Send + 'static,
    ) {
        let context = ctrler.context();
        let walk = Walk::new(context).over(ctrler, Crashes::Restart);
        let walk = self.groups.iter().fold(walk, |walk, group| walk.over(group, Crashes::Restart));
        let (faults, sizes) =
            (walk.faults().clone(), Vec::from_iter(self.groups.iter().map(Cluster::n)));
        // A change waits for the controller, whose servers only the walk's thread can restart.
        let (wish, wishes) = bounded(1);
        let administrator = context.spawn("administrator", move || {
            while let Ok(()) = wishes.recv() {
                for change in draw(&mut present, &sizes) {
                    apply(change);
                    faults.moved();
                }
            }
        });
        for _ in walk.rounds(rounds) {
            walk.round_with(ROUND, PAUSE, || _ = wish.try_send(()));
            walk.run(Duration::from_millis(labrt::rng().below(1000)));
        }
        drop(wish);
        administrator.join();
    }
}
