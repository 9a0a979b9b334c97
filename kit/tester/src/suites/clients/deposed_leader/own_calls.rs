//! Lets a client use the new leader, and then wait at the deposed one.
//!
//! The client's own earlier commands then have the index of its waiting call. This catches a handler
//! that compares only the client's id, or only the operation and its key.

use std::sync::Arc;

use super::{
    CALL_TIMEOUT, RIVAL_WRITE_COUNT, Store, WRONG_REPLY_HINT, WaitingCalls, check_value_with_hint,
};
use crate::{Node, wait_for};

/// The keys are numbers from here on, because the keys of a controller are gids.
const FIRST_KEY: usize = 9000;

impl<N: Node> WaitingCalls<'_, N> {
    /// Tries a read and each write while earlier calls of the same client get their indexes.
    #[track_caller]
    pub fn check_own_calls<S: Store>(&self, client: &Arc<S>, writes: &[fn(&S, &str, &str)]) {
        let mut keys = (FIRST_KEY..).map(|number| number.to_string());
        let mut new_key = || keys.next().expect("there is no end");
        let earlier_reads = |key: &str| {
            for _ in 0..RIVAL_WRITE_COUNT {
                client.fetch(key);
            }
            // The results of these reads are now stale.
            client.create(key, "a");
        };
        self.return_to_old_leader(client, new_key(), earlier_reads, |_, _, _| ());
        for &write in writes {
            let key = new_key();
            let earlier_writes = |_: &str| {
                for _ in 0..RIVAL_WRITE_COUNT {
                    write(client, &new_key(), "a");
                }
            };
            self.return_to_old_leader(client, key, earlier_writes, write);
        }
    }

    /// Makes the `earlier` calls at a new leader. Then calls `write`, and reads the key. The first of
    /// these requests waits at the old leader.
    #[track_caller]
    fn return_to_old_leader<S: Store>(
        &self,
        client: &Arc<S>,
        key: String,
        earlier: impl FnOnce(&str),
        write: fn(&S, &str, &str),
    ) {
        let context = self.groups[0].context();
        if context.ends_early() {
            return;
        }
        context.set_limit(context.elapsed() + 2 * CALL_TIMEOUT);
        self.filter.with(|it| (it.tested_methods, it.is_client_rival) = (Some(Vec::new()), true));
        // This shows the filter which group has the key.
        client.fetch(&key);
        let text = "a client uses the new leader, and then waits at the deposed one";
        let call = context.step("scene", text, || {
            let (g, old) = self.isolate_leader();
            earlier(&key);
            self.filter.with(|filter| filter.is_client_rival = false);
            let client = Arc::clone(client);
            let call = context.spawn("client", move || {
                write(&client, &key, "a");
                check_value_with_hint(&*client, &key, "a", || Some(WRONG_REPLY_HINT));
            });
            let has_call = self.admit_request();
            // A retry gets the next index. That matters if the new leader began with a no-op.
            let is_reached = self.admit_request() || has_call;
            let situation = "a client's earlier command gets the index of its call";
            context.cover(situation, is_reached);
            if !is_reached {
                self.warn_of_miss(situation);
            }
            self.reconnect(self.groups[g], old);
            call
        });
        self.reset_filter();
        let what = "a write and a read after a change of leader";
        wait_for(what, CALL_TIMEOUT, || call.is_finished().then_some(()));
        call.join();
    }
}
