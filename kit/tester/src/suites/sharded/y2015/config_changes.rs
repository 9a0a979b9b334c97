//! Makes random changes to the shard configuration: joins, leaves and moves.

use super::Service;
use crate::Node;
use crate::kv::Clerk;
use crate::sharded::gid;

pub(super) const SHARD_COUNT: u64 = 10;

/// Generates random configuration changes. A group that has left never rejoins.
pub struct Changes<'a, N: Node, C> {
    service: &'a Service<N, C>,
    joined: Vec<usize>,
    unjoined: Vec<usize>,
}

impl<'a, N: Node, C: Clerk> Changes<'a, N, C> {
    /// Adds the first group.
    pub fn new(service: &'a Service<N, C>) -> Self {
        service.join(0);
        Changes { service, joined: vec![0], unjoined: (1..service.groups().len()).rev().collect() }
    }

    /// Adds or removes a group, or moves a shard.
    pub fn make_one(&mut self) {
        let chosen = labrt::rng().below(self.joined.len() as u64) as usize;
        match labrt::rng().below(8) {
            0 | 1 if !self.unjoined.is_empty() => {
                let group = self.unjoined.pop().expect("the list is not empty");
                self.service.join(group);
                self.joined.push(group);
            }
            2 if self.joined.len() > 1 => {
                self.service.leave(self.joined.swap_remove(chosen));
            }
            _ => {
                let shard = labrt::rng().below(SHARD_COUNT) as usize;
                self.service.admin().move_shard(shard, gid(self.joined[chosen]));
            }
        }
        self.service.clerks().cluster().context().faults().inspect(|faults| faults.moved());
    }
}
