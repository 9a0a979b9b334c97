//! The network of a test, which several clusters can share.

use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

use labrpc::{ClientEnd, Name, Network, Profile};
use labrt::time::{self, Duration};
use labrt::{Clock, thread};

use crate::cluster::log_names;
use crate::cluster::wiring::{Net, fresh_end};
use crate::run::context::Context;
use crate::run::locks::Shared;
use crate::run::options::RunOptions;
use crate::run::output::Totals;

/// After the network closes, calls to other clusters return `None` for this long.
const GRACE_PERIOD: Duration = Duration::from_secs(2);

/// The simulated network of a test, with one or several clusters.
///
/// [`Cluster::new`](crate::Cluster::new) creates its own test network. Labs with
/// several groups of servers (a controller, and groups of replicas) create a
/// test network first and add their clusters to it with
/// [`Cluster::on`](crate::Cluster::on).
///
/// A clone refers to the same test network. The network is closed when the last
/// clone and the last cluster are dropped. See [`close`](Self::close).
#[derive(Clone, Debug)]
pub struct TestNetwork(Arc<SharedNetwork>);

impl TestNetwork {
    /// Creates a network without servers. Its calls and bytes count in the test's statistics.
    pub fn new(context: &Context, net: Net) -> Self {
        let network = Network::new();
        network.set_reliable(net != Net::Unreliable);
        if net == Net::Unreliable {
            context.state().coverage().record_lossy_network();
        }
        let edits = RunOptions::edits();
        network.limit_calls(edits.max_calls.unwrap_or(u64::MAX));
        if edits.is_lossless {
            network.set_loss(0);
        }
        if net == Net::Sockets {
            network.set_profile(Profile::Sockets);
            // The Go tests with this network have no time limit of their own.
            context.progress().extend_limit_on_progress();
        }
        if let Some(faults) = context.faults() {
            faults.attach(&network);
        }
        if let Some(inbox) = context.state().interceptor.with(Option::take) {
            network.deliver_manually(inbox);
        }
        let counted = network.clone();
        context.state().add_counter(move || Totals {
            rpcs: counted.total_count(),
            bytes: counted.total_bytes(),
            ..Totals::default()
        });
        let shared = Arc::new(SharedNetwork {
            network,
            peers_by_id: Shared::default(),
            is_closed: AtomicBool::new(false),
            context: context.clone(),
        });
        // A server that still runs may hold a clone, with which it makes its ends.
        let left_open = Arc::downgrade(&shared);
        context
            .state()
            .at_end(move || left_open.upgrade().into_iter().for_each(|shared| shared.close()));
        TestNetwork(shared)
    }

    /// Closes the network: no new call reaches a server.
    ///
    /// The call of a client ends its thread. The call of a server returns `None`, so the server can
    /// show that it ends its threads itself. There is one exception: a server may use the clerk of
    /// another cluster, which never gives up. It is not the server's fault that this cluster has
    /// gone, so after two seconds such a call ends its thread too.
    pub fn close(&self) {
        self.0.close();
    }

    /// The network, for settings that only some tests need.
    pub fn network(&self) -> &Network {
        &self.0.network
    }

    /// Creates an enabled end to the server of this name. A server uses it to
    /// call the servers of another group.
    pub fn dial(&self, server: impl Into<Name>) -> ClientEnd {
        let (name, end) = fresh_end(self.network(), server.into());
        self.network().enable(name, true);
        end
    }

    /// Allocates consecutive ids for the servers of a cluster, and returns the first id.
    pub(crate) fn allocate_ids(&self, names: &[Name]) -> usize {
        self.0.peers_by_id.with(|peers| {
            let first = peers.len();
            peers.resize(first + names.len(), names.into());
            log_names::add_group(first..peers.len());
            first
        })
    }

    /// The test.
    pub fn context(&self) -> &Context {
        &self.0.context
    }
}

struct SharedNetwork {
    network: Network,
    /// For each server id, the names of the servers of its cluster.
    peers_by_id: Shared<Vec<Arc<[Name]>>>,
    is_closed: AtomicBool,
    context: Context,
}

impl SharedNetwork {
    fn close(&self) {
        if self.is_closed.swap(true, Relaxed) {
            return;
        }
        let peers = self.peers_by_id.get();
        let end_of_grace = time::peek() + GRACE_PERIOD;
        self.network.cleanup_except(move |called| {
            let own_cluster = thread::server().and_then(|id| peers.get(id));
            own_cluster.is_some_and(|peers| peers.contains(called) || time::peek() < end_of_grace)
        });
    }
}

impl fmt::Debug for SharedNetwork {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.network.fmt(f)
    }
}

impl Drop for SharedNetwork {
    /// Closes the network, except after a failed simulation, whose threads never run again.
    fn drop(&mut self) {
        if !(labrt::thread::panicking() && labrt::clock() == Clock::Virtual) {
            self.close();
        }
    }
}
