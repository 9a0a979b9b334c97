//! Generates the harness methods with which a test changes the shard configuration.

/// Adds the methods that change the configuration to the `impl` of a harness: `join`, `leave`,
/// `move_shard` and `changer`. The harness has a field `admin` with the controller's clerk in an
/// `Arc`, and a method `group_size(g)`. This is a macro because the clerk is the student's.
///
/// All methods ignore the clerk's results, because a student's clerk may return nothing. The
/// tests see a change in the next configuration.
#[macro_export]
macro_rules! controller_calls {
    () => {
        /// Makes groups join. They receive their shards some time later.
        #[track_caller]
        pub fn join(&self, groups: &[usize]) {
            use $crate::sharded::{Change, gid, names};
            let groups = groups.iter().map(|&g| (gid(g), names(g, self.group_size(g)))).collect();
            self.changer()(Change::Join(groups));
        }

        /// Makes groups leave. They hand over their shards some time later.
        #[track_caller]
        pub fn leave(&self, groups: &[usize]) {
            let gids = Vec::from_iter(groups.iter().map(|&g| $crate::sharded::gid(g)));
            self.changer()($crate::sharded::Change::Leave(gids));
        }

        /// Gives a shard to a group.
        #[track_caller]
        pub fn move_shard(&self, shard: usize, g: usize) {
            self.changer()($crate::sharded::Change::Move(shard, $crate::sharded::gid(g)));
        }

        /// Returns a function that changes the configuration, for another thread.
        pub fn changer(&self) -> impl Fn($crate::sharded::Change) + Send + use<> {
            use $crate::{sharded::Change, unstable::trace_call};
            let admin = std::sync::Arc::clone(&self.admin);
            move |change| match change {
                Change::Join(groups) => {
                    trace_call(|| format!("join({:?})", groups.keys()), || _ = admin.join(&groups));
                }
                Change::Leave(gids) => {
                    trace_call(|| format!("leave({gids:?})"), || _ = admin.leave(&gids));
                }
                Change::Move(shard, gid) => {
                    let text = || format!("move_shard({shard}, {gid})");
                    trace_call(text, || _ = admin.move_shard(shard, gid));
                }
            }
        }
    };
}
