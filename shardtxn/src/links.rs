//! Sends RPCs to other replica groups, with retries.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::thread;
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use rsm::{NotLeader, Servers};
use shardctrler::Gid;
use shardkv::MakeEnd;

use crate::peers::{Peer, Peers};
use crate::service::ShardTxnClient;

/// How long a server waits for the replies of several groups. If a vote is missing
/// then, the coordinator aborts the attempt, because other transactions need the
/// locked keys. This time is longer than most elections.
const TIMEOUT: Duration = Duration::from_secs(1);

/// How long a caller waits before it calls a group again, if no server of the
/// group has replied as the leader.
const RETRY_PAUSE: Duration = Duration::from_millis(20);

/// A call of [`ShardTxnClient`].
pub(crate) type Call<A, R> = fn(&ShardTxnClient, &A) -> Option<Result<R, NotLeader>>;

/// The connections of a server to other groups.
pub(crate) struct Links {
    make_end: MakeEnd,
    /// The groups, by the names of their servers. They remember which server
    /// leads.
    groups: Mutex<BTreeMap<Vec<String>, Arc<Servers<ShardTxnClient>>>>,
}

impl Links {
    /// Creates the connections of a server.
    pub(crate) fn new(make_end: MakeEnd) -> Arc<Self> {
        Arc::new(Links { make_end, groups: Mutex::default() })
    }

    /// Retries a call until the group has executed it. Returns `None` when `is_useful` no longer
    /// holds.
    pub(crate) fn call<A, R>(
        &self,
        peer: &Peer<A>,
        call: Call<A, R>,
        is_useful: impl Fn() -> bool,
    ) -> Option<R> {
        let servers = self.servers(&peer.servers);
        while is_useful() {
            if let Some(reply) = servers.ask_once(|server| call(server, &peer.message)) {
                return Some(reply);
            }
            thread::sleep(RETRY_PAUSE);
        }
        None
    }

    /// Makes a call to each of these groups at the same time. Returns the replies
    /// that arrive in time. Does not wait for more replies after one that
    /// `is_last`.
    pub(crate) fn call_all<A: Send + 'static, R: Send + 'static>(
        self: &Arc<Self>,
        peers: Peers<A>,
        call: Call<A, R>,
        is_last: impl Fn(&R) -> bool,
    ) -> BTreeMap<Gid, R> {
        let (deadline, count) = (Instant::now() + TIMEOUT, peers.len());
        let (reply_tx, arriving) = crossbeam_channel::unbounded();
        for (gid, peer) in peers {
            let (links, reply_tx) = (Arc::clone(self), reply_tx.clone());
            thread::spawn(move || {
                if let Some(reply) = links.call(&peer, call, || Instant::now() < deadline) {
                    // The send fails if the caller no longer waits.
                    let _ = reply_tx.send((gid, reply));
                }
            });
        }
        let mut replies = BTreeMap::new();
        while replies.len() < count {
            let left = deadline.duration_since(Instant::now());
            let Ok((gid, reply)) = arriving.recv_timeout(left) else { break };
            let is_last = is_last(&reply);
            replies.insert(gid, reply);
            if is_last {
                break;
            }
        }
        replies
    }

    fn servers(&self, names: &[String]) -> Arc<Servers<ShardTxnClient>> {
        let mut groups = self.groups.lock();
        let servers = groups.entry(names.to_vec()).or_insert_with(|| {
            let ends = names.iter().map(|name| (self.make_end)(name));
            Arc::new(Servers::new(ends.map(ShardTxnClient::new).collect()))
        });
        Arc::clone(servers)
    }
}
