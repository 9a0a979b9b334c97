//! Injects random faults into shard groups and their controller while the configuration changes.

use std::collections::BTreeMap;

use labrt::channel::bounded;
use labrt::time::Duration;

use super::{Gid, Groups, gid, names};
use crate::faults::{Crashes, Walk, one_of};
use crate::{Cluster, Node};

const SHARD_COUNT: u64 = 10;

const ROUND_DURATION: Duration = Duration::from_secs(4);

const MAX_CHANGE_INTERVAL: Duration = Duration::from_millis(700);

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

/// Generates valid configuration changes. `present` lists the groups that have joined, and never
/// becomes empty. `sizes` holds each group's number of servers.
fn random_changes(present: &mut Vec<usize>, sizes: &[usize]) -> Vec<Change> {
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
        _ => vec![Change::Move(rng.below(SHARD_COUNT) as usize, gid(one_of(present)))],
    }
}

impl Groups {
    /// Injects rounds of random faults into all groups and the controller, while `apply` makes
    /// random changes. `present` lists the groups that have joined. Finally ends all faults.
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
        // A change waits for the controller, whose servers only this thread can restart.
        let (trigger, triggers) = bounded(1);
        let administrator = context.spawn("administrator", move || {
            while let Ok(()) = triggers.recv() {
                for change in random_changes(&mut present, &sizes) {
                    apply(change);
                    faults.moved();
                }
            }
        });
        for _ in walk.rounds(rounds) {
            walk.round_with(ROUND_DURATION, MAX_CHANGE_INTERVAL, || _ = trigger.try_send(()));
            walk.run(Duration::from_millis(labrt::rng().below(1000)));
        }
        drop(trigger);
        administrator.join();
    }
}
