//! The state and counters that all handles and ends of a network share.

#![expect(clippy::disallowed_types, reason = "no thread waits while the interceptor is set")]

use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::sync::{Arc, OnceLock, Weak};

use labrt::sync::Mutex;

use crate::fault_plan::{Conditions, LOST_PER_MILLE};
use crate::intercept::Interceptor;
use crate::latency::Latency;
use crate::manual_delivery::Inbox;
use crate::name::Name;
use crate::profile::Profile;
use crate::server::Server;
use crate::topology::{EndId, Route, Topology};

/// The state that all handles and ends of a network share.
pub(crate) struct Core {
    pub(super) state: Mutex<NetworkState>,
    pub(super) interceptor: OnceLock<Interceptor>,
    pub(crate) inbox: OnceLock<Inbox>,
    pub(super) max_calls: AtomicU64,
    call_count: AtomicU64,
    byte_count: AtomicU64,
}

pub(crate) type WeakCore = Weak<Core>;

/// The part of the state that a lock protects.
pub(super) struct NetworkState {
    pub(super) conditions: Conditions,
    pub(super) topology: Topology,
    /// This is set if the network is closed. A closed network never opens again.
    pub(super) closed: Option<ReturnsAfterClose>,
}

/// Whether a call to this server on a closed network returns, instead of ending its thread.
type ReturnsAfterClose = Box<dyn Fn(&Name) -> bool + Send>;

pub(crate) struct NetworkClosed {
    /// Whether the call returns, instead of ending its thread.
    pub(crate) call_returns: bool,
}

pub(crate) struct AcceptedCall {
    /// The call's number, from 1.
    pub(crate) number: u64,
    /// The network's settings when it accepted the call.
    pub(crate) conditions: Conditions,
    /// The call's route and its server, if there is one.
    pub(crate) route: Option<(Route, Arc<Server>)>,
}

impl Core {
    /// Creates the state of a reliable network without ends and servers.
    pub(super) fn new() -> Self {
        let conditions = Conditions {
            profile: Profile::default(),
            reliable: true,
            lost_per_mille: LOST_PER_MILLE,
            long_delays: false,
            long_reordering: false,
            latency: Latency::default(),
        };
        let state = NetworkState { conditions, topology: Topology::default(), closed: None };
        Core {
            state: Mutex::new(state),
            interceptor: OnceLock::new(),
            inbox: OnceLock::new(),
            max_calls: u64::MAX.into(),
            call_count: 0.into(),
            byte_count: 0.into(),
        }
    }

    /// Accepts a request: counts it, and reads the network's settings once for
    /// the whole call.
    pub(crate) fn accept(&self, end: EndId, bytes: u64) -> Result<AcceptedCall, NetworkClosed> {
        assert!(self.call_count() < self.max_calls.load(Relaxed), "the network has too many calls");
        let mut state = self.state.lock();
        if let Some(returns) = &state.closed {
            let call_returns = state.topology.server_name(end).is_some_and(returns);
            return Err(NetworkClosed { call_returns });
        }
        let number = self.call_count.fetch_add(1, Relaxed) + 1;
        self.byte_count.fetch_add(bytes, Relaxed);
        let route = state.topology.route(end);
        let mut conditions = state.conditions;
        conditions.reliable &= !route.as_ref().is_some_and(|(route, _)| route.ingress.unreliable);
        Ok(AcceptedCall { number, conditions, route })
    }

    /// Returns whether a reply on this route would still reach the caller.
    pub(crate) fn is_alive(&self, route: &Route) -> bool {
        let state = self.state.lock();
        match state.conditions.profile {
            Profile::Channels => state.topology.is_alive(route),
            // An open connection lasts until one of its processes ends.
            Profile::Sockets => !route.incarnation.is_deleted(),
        }
    }

    /// Returns whether the server of this route still accepts requests.
    pub(crate) fn is_current(&self, route: &Route) -> bool {
        self.state.lock().topology.is_current(route)
    }

    pub(crate) fn server(&self, name: &Name) -> Option<Arc<Server>> {
        self.state.lock().topology.server(name).cloned()
    }

    /// Returns the result of [`Topology::destination`], and whether the network is closed.
    pub(crate) fn destination(&self, end: EndId) -> ((Option<usize>, Option<EndId>), bool) {
        let mut state = self.state.lock();
        (state.topology.destination(end), state.closed.is_some())
    }

    /// Counts the bytes of a delivered reply.
    pub(crate) fn count_reply(&self, bytes: u64) {
        self.byte_count.fetch_add(bytes, Relaxed);
    }

    /// Returns the number of calls, including lost calls.
    pub(super) fn call_count(&self) -> u64 {
        self.call_count.load(Relaxed)
    }

    /// Returns the number of payload bytes in all arguments sent and all
    /// replies delivered.
    pub(super) fn byte_count(&self) -> u64 {
        self.byte_count.load(Relaxed)
    }
}
