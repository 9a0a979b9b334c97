//! Reads keys of several groups without locks.
//!
//! The reader reads all keys twice: after all groups have replied to the first
//! read, it asks each group whether a key has changed since then. If no key has
//! changed, then all groups had these values at one instant, between the two
//! reads.
//!
//! This must also be right if a transaction is committed in one group at that
//! instant, but not yet in another. In the other group the transaction's keys are
//! locked from before the decision until the commit. So the second read finds
//! either the lock or a change, and fails.
//!
//! If a read fails, the server executes a transaction with locks instead.

use std::collections::BTreeMap;
use std::sync::Arc;

use shardctrler::Gid;

use crate::keys::Keys;
use crate::links::Links;
use crate::peers::{Peers, with_messages};
use crate::service::{ReadArgs, Reading, ShardTxnClient};
use crate::transaction::Values;

/// Reads keys atomically. Returns `None` after a conflict with another transaction.
pub(crate) fn read(links: &Arc<Links>, owners: Peers<Keys>) -> Option<Values> {
    let first = read_once(links, owners.clone(), |_| None)?;
    read_once(links, owners, |gid| Some(first[&gid].number))?;
    Some(first.into_values().flat_map(|reading| reading.values).collect())
}

/// Reads the keys in all groups. Fails if a key has changed `since` an earlier
/// read.
fn read_once(
    links: &Arc<Links>,
    owners: Peers<Keys>,
    since: impl Fn(Gid) -> Option<u64>,
) -> Option<BTreeMap<Gid, Reading>> {
    let count = owners.len();
    let reads = with_messages(owners, |gid, keys| ReadArgs { keys, since: since(gid) });
    let replies = links.call_all(reads, ShardTxnClient::read, Option::is_none);
    let readings: BTreeMap<_, _> =
        replies.into_iter().filter_map(|(gid, reading)| Some((gid, reading?))).collect();
    (readings.len() == count).then_some(readings)
}
