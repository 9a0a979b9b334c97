//! Checks the results of versioned puts with and without retries.

use std::sync::Arc;

use super::clerk::{Clerk, KvError};
use super::history::Client;
use crate::clients::{Restore, Store, Unanswered, parties};
use crate::faults::{Kind, Parties};
use crate::{Cluster, Node, ensure_eq, ms};

/// Checks that a clerk never reports a definite result as `Maybe`. The cluster has a single server,
/// because a clerk may send even its first request to several. The test must have created
/// [`Faults`](crate::faults::Faults).
#[track_caller]
pub fn check_certain_results<N: Node, C: Clerk>(server: &Cluster<N>, client: &Client<C>) {
    assert_eq!(server.n(), 1, "the workload needs one server");
    let faults = server.context().faults().expect("the test must call Faults::new");
    let lose = |kind: Kind| {
        faults.inject(kind.of(parties(server)).against(Parties::CLIENTS).up_to(ms(50)), ms(300));
    };
    client.create("k", "a");

    lose(Kind::LostReplies);
    ensure_eq!(
        client.put("missing", "b", 1),
        Err(KvError::NoKey),
        WrongResult { key: "missing" },
        "put(\"missing\", \"b\", 1) of a key that does not exist, so it cannot have taken effect"
    );
    lose(Kind::LostRequests);
    for (expected, put) in [
        (Ok(()), "a put with the right version, while the test drops only requests"),
        (Err(KvError::WrongVersion), "a put with an old version"),
    ] {
        let before = server.rpc_count(0);
        let result = client.put("k", "b", 1);
        // On a busy machine, a clerk with a timeout repeats a request that is only slow.
        if result != Err(KvError::Maybe) || server.rpc_count(0) <= before + 1 {
            ensure_eq!(result, expected, WrongResult { key: "k" }, "{put}");
        }
    }
}

/// Checks restored values and versions, also after a put whose replies were lost. The group must
/// serve all keys.
#[track_caller]
pub fn check_restored_puts<N: Node, C: Clerk>(
    restore: Restore,
    group: &Cluster<N>,
    client: Client<C>,
) {
    let [old, new] = ["old", "new"].map(|name| format!("{name} at {restore:?}"));
    client.create(&old, "a");
    // Nobody else writes, so each put takes effect, even if its result is `Maybe`.
    restore.after(group, || {
        _ = client.put(&old, "b", 1);
        client.create(&new, "");
    });
    client.check(&old, "b", 2);
    client.check(&new, "", 1);

    let client = Arc::new(client);
    let (writer, key) = (Arc::clone(&client), old.clone());
    let put = move || _ = writer.put(&key, "c", 2);
    restore.after(group, || Unanswered::start(&[group], put)).finish();
    client.check(&old, "c", 3);
}
