//! Checks that a group can resume each stage of a shard handover from a snapshot.

use std::sync::Arc;

use labrt::thread::sleep;
use labrt::time::Duration;

use super::{Change, Groups, gid, names};
use crate::clients::snapshot_restore::check_value;
use crate::clients::{Restore, Store, Unanswered};
use crate::ms;

/// How long to wait for groups to make all possible progress on a configuration change.
const SETTLE_TIME: Duration = ms(1000);

impl Groups {
    /// Restores shards that must leave, shards that have not arrived, and shards that have moved.
    /// Group 0 has all shards before and after, and group 1 has not joined. `change` changes the
    /// configuration, and `client` makes a client of the service.
    #[track_caller]
    pub fn check_restored_handovers<S: Store>(
        &self,
        restore: Restore,
        change: impl Fn(Change),
        client: impl Fn() -> S,
        append: fn(&S, &str, &str),
    ) {
        let [first, second] = [0, 1].map(|g| self.group(g));
        let start_second = || (0..second.n()).for_each(|i| second.restart(i));
        let give_to = |g: usize| {
            change(Change::Move(0, gid(g)));
            sleep(SETTLE_TIME);
        };
        change(Change::Join([(gid(1), names(1, second.n()))].into()));
        give_to(0);
        // This client is reused, so after each change it first asks the previous owner.
        let writer = Arc::new(client());
        // A key that begins with "2" is in shard 0.
        let key = format!("2 at {restore:?}");
        let write = |text: &'static str| {
            let (writer, key) = (Arc::clone(&writer), key.clone());
            move || append(&writer, &key, text)
        };
        writer.create(&key, "a");

        // The second group is down, so the first one can neither send nor receive the shard.
        for (owner, text, expected) in [(1, "b", "ab"), (0, "c", "abc")] {
            self.shutdown_group(1);
            restore.after(first, || give_to(owner));
            let waiting = first.context().spawn("writer", write(text));
            sleep(SETTLE_TIME);
            start_second();
            waiting.join();
            check_value(&client(), &key, expected);
            sleep(SETTLE_TIME);
        }

        // Duplicate detection state moves with the shard, out of one snapshot and into another.
        let unanswered = Unanswered::start(&[first, second], write("d"));
        self.shutdown_group(1);
        restore.after(first, || give_to(1));
        start_second();
        restore.after(second, || sleep(SETTLE_TIME));
        unanswered.finish();
        check_value(&*writer, &key, "abcd");

        // The client asks the second group, which has deleted the shard.
        restore.after(second, || restore.after(first, || give_to(0)));
        append(&writer, &key, "e");
        change(Change::Leave(vec![gid(1)]));
        sleep(SETTLE_TIME);
        check_value(&client(), &key, "abcde");
    }
}
