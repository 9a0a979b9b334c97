//! Makes random changes to the shard configuration: joins, leaves and moves.

use super::Service;
use crate::Node;
use crate::kv::Clerk;
use crate::sharded::gid;

/// The number of shards.
pub(super) const SHARDS: u64 = 10;

/// The groups that are present, and those that have not joined yet. A group that has left
/// never joins again.
pub struct Changes<'a, N: Node, C> {
    service: &'a Service<N, C>,
    present: Vec<usize>,
    absent: Vec<usize>,
}

impl<'a, N: Node, C: Clerk> Changes<'a, N, C> {
    /// Adds the first group.
    pub fn new(service: &'a Service<N, C>) -> Self {
        service.join(0);
        Changes { service, present: vec![0], absent: (1..service.groups().len()).rev().collect() }
    }

    /// Adds or removes a group, or moves a shard.
    pub fn make_one(&mut self) {
        let chosen = labrt::rng().below(self.present.len() as u64) as usize;
        match labrt::rng().below(8) {
            0 | 1 if !self.absent.is_empty() => {
                let group = self.absent.pop().expect("the list is not empty");
                self.service.join(group);
                self.present.push(group);
            }
            2 if self.present.len() > 1 => {
                self.service.leave(self.present.swap_remove(chosen));
            }
            _ => {
                let shard = labrt::rng().below(SHARDS) as usize;
                self.service.admin().move_shard(shard, gid(self.present[chosen]));
            }
        }
        self.service.clerks().cluster().context().faults().inspect(|faults| faults.moved());
    }
}
