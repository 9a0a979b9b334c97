//! Adapts a lab's shard master and its clerk to the shared tests.

use labrpc::ClientEnd;

use crate::sharded::Gid;
use crate::{Node, Setup};

/// A clerk of the shard master.
pub trait Admin: Send + Sync {
    /// Adds a group with these servers.
    fn join(&self, gid: Gid, servers: &[String]);

    /// Removes a group.
    fn leave(&self, gid: Gid);

    /// Gives a shard to a group.
    fn move_shard(&self, shard: usize, gid: Gid);
}

/// Makes a shard master's servers and clerks; see [`shard_master!`](crate::shard_master!).
#[derive(Clone, Copy, Debug)]
pub struct Master {
    /// Makes a server.
    pub make_server: fn(Setup) -> Box<dyn Node>,
    /// Makes a clerk from its ends to the servers.
    pub make_admin: fn(Vec<ClientEnd>) -> Box<dyn Admin>,
}

/// Returns the [`Master`] for these server and clerk types. The server needs `make(ends, me)`. The
/// clerk needs `new(ends)` and the methods of [`Admin`].
#[macro_export]
macro_rules! shard_master {
    ($server:ty, $clerk:ty) => {{
        $crate::node! {
            struct MasterNode($server) without is_leader;
        }

        struct MasterClerk($clerk);

        impl $crate::sharded::y2015::Admin for MasterClerk {
            fn join(&self, gid: u64, servers: &[String]) {
                $crate::unstable::trace_call(
                    || format!("join({gid})"),
                    || _ = self.0.join(gid, servers),
                );
            }

            fn leave(&self, gid: u64) {
                $crate::unstable::trace_call(|| format!("leave({gid})"), || _ = self.0.leave(gid));
            }

            fn move_shard(&self, shard: usize, gid: u64) {
                let text = || format!("move_shard({shard}, {gid})");
                $crate::unstable::trace_call(text, || _ = self.0.move_shard(shard, gid));
            }
        }

        $crate::sharded::y2015::Master {
            make_server: |setup| Box::new(MasterNode(<$server>::make(setup.ends, setup.me))),
            make_admin: |ends| Box::new(MasterClerk(<$clerk>::new(ends))),
        }
    }};
}
