//! A cache of one clerk per replica group, for controllers and clients.

use std::collections::BTreeMap;
use std::sync::Arc;

use labrpc::ClientEnd;
use parking_lot::Mutex;

use crate::shardcfg::{Gid, ShardConfig};
use crate::shardgrp;

/// Makes an end to a server, from the server's name in a configuration (in the course,
/// the tester's `Clnt` does this).
pub type MakeEnd = Arc<dyn Fn(&str) -> ClientEnd + Send + Sync>;

/// The clerks of all groups that one client has called. Each clerk remembers the leader.
pub(crate) struct Groups {
    make_end: MakeEnd,
    /// The clerk for the servers with these names. A group can leave, and join again under
    /// other names.
    known: Mutex<BTreeMap<Vec<String>, Arc<shardgrp::Clerk>>>,
}

impl Groups {
    /// Creates an empty list.
    pub(crate) fn new(make_end: MakeEnd) -> Self {
        Groups { make_end, known: Mutex::default() }
    }

    /// Returns the clerk of a group, or `None` if the configuration does not have the group.
    pub(crate) fn clerk(&self, config: &ShardConfig, gid: Gid) -> Option<Arc<shardgrp::Clerk>> {
        let names = config.groups.get(&gid)?;
        let mut known = self.known.lock();
        if let Some(clerk) = known.get(names) {
            return Some(Arc::clone(clerk));
        }
        let ends = names.iter().map(|name| (self.make_end)(name)).collect();
        let clerk = Arc::new(shardgrp::Clerk::new(ends));
        known.insert(names.clone(), Arc::clone(&clerk));
        Some(clerk)
    }
}
