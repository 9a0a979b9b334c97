//! The simulated network's API for connecting clients to servers and configuring faults.

pub(crate) mod core;
mod server_faults;

use std::fmt;
use std::sync::Arc;

use labrt::trace;

use self::core::Core;
use crate::call::SimulatedEnd;
use crate::end::ClientEnd;
use crate::events;
use crate::intercept::Wire;
use crate::latency::Latency;
use crate::manual_delivery::Message;
use crate::name::Name;
use crate::profile::Profile;
use crate::server::Server;
use crate::topology::ServerId;

/// A network of client ends and servers inside this process.
///
/// A clone is another handle to the same network. Keep a handle for as long as
/// the network is in use, because ends do not keep their network alive. A
/// network owns its servers, and servers usually own ends. If ends also owned
/// their network, they would form a cycle that is never freed.
///
/// A new network is reliable, and both long delays and long reordering are off.
#[derive(Clone)]
pub struct Network {
    core: Arc<Core>,
}

impl Network {
    /// Creates a reliable network without ends and servers.
    pub fn new() -> Self {
        Self { core: Arc::new(Core::new()) }
    }

    /// Makes the network reliable or unreliable from now on. An unreliable
    /// network delays requests by up to 26 ms, and loses one request in ten and
    /// one reply in ten.
    pub fn set_reliable(&self, reliable: bool) {
        trace::event(events::Reliable { on: reliable });
        self.core.state.lock().conditions.reliable = reliable;
    }

    /// Sets how many of 1000 requests, and of 1000 replies, the network loses while it
    /// is unreliable. The default is 100. [`Profile::Sockets`] ignores this setting.
    ///
    /// # Panics
    ///
    /// If `per_mille` is above 1000.
    #[track_caller]
    pub fn set_loss(&self, per_mille: u64) {
        assert!(per_mille <= 1000, "a network cannot lose {per_mille} of 1000 messages");
        trace::event(events::SetLoss { per_mille });
        self.core.state.lock().conditions.lost_per_mille = per_mille;
    }

    /// Makes every call after the first `max` panic, to bound each attempt to find a shorter run.
    pub fn limit_calls(&self, max: u64) {
        self.core.max_calls.store(max, std::sync::atomic::Ordering::Relaxed);
    }

    /// Switches long delays on or off. With long delays, a call that reaches no
    /// server fails after up to 7 s instead of 100 ms.
    pub fn set_long_delays(&self, long: bool) {
        trace::event(events::LongDelays { on: long });
        self.core.state.lock().conditions.long_delays = long;
    }

    /// Switches long reordering on or off. With long reordering, the network
    /// delays two thirds of the replies by 0.2 to 2.2 s.
    pub fn set_long_reordering(&self, reordering: bool) {
        trace::event(events::LongReordering { on: reordering });
        self.core.state.lock().conditions.long_reordering = reordering;
    }

    /// Sets the kind of network, and the default [`Latency`] of this kind.
    pub fn set_profile(&self, profile: Profile) {
        trace::event(events::SetSockets { on: profile == Profile::Sockets });
        let conditions = &mut self.core.state.lock().conditions;
        conditions.profile = profile;
        conditions.latency = Latency::for_profile(profile);
    }

    /// Sets the time on the wire for later calls.
    pub fn set_latency(&self, latency: Latency) {
        let [min, max] = latency.range_nanos();
        trace::event(events::SetLatency { min, max });
        self.core.state.lock().conditions.latency = latency;
    }

    /// Returns whether the network is reliable.
    pub fn is_reliable(&self) -> bool {
        self.core.state.lock().conditions.reliable
    }

    /// Returns whether long delays are on.
    pub fn is_long_delays(&self) -> bool {
        self.core.state.lock().conditions.long_delays
    }

    /// Creates a client end, disabled and unconnected.
    ///
    /// # Panics
    ///
    /// If there already is an end of this name.
    #[track_caller]
    pub fn make_end(&self, name: impl Into<Name>) -> ClientEnd {
        let id = self.core.state.lock().topology.make_end(name.into());
        trace::event(events::MakeEnd { end: id });
        let end = SimulatedEnd { network: Arc::downgrade(&self.core), id };
        match self.core.interceptor.get() {
            Some(intercept) => intercept(Wire(end)),
            None => ClientEnd::new(end),
        }
    }

    /// From now on, [`make_end`](Self::make_end) returns the end that `intercept` makes from
    /// the new wire. So a test sees all calls, also on ends that the code under test makes.
    ///
    /// # Panics
    ///
    /// If this method was called before.
    #[track_caller]
    pub fn intercept(&self, intercept: impl Fn(Wire) -> ClientEnd + Send + Sync + 'static) {
        let is_first = self.core.interceptor.set(Arc::new(intercept)).is_ok();
        assert!(is_first, "the calls of this network are already intercepted");
    }

    /// From now on, the network neither delivers nor loses a message that has a route. It passes
    /// each request and each reply to `inbox`, on the sender's thread.
    ///
    /// # Panics
    ///
    /// If this method was called before.
    #[track_caller]
    pub fn deliver_manually(&self, inbox: impl Fn(Message) + Send + Sync + 'static) {
        let is_first = self.core.inbox.set(Box::new(inbox)).is_ok();
        assert!(is_first, "the messages of this network are already delivered manually");
    }

    /// Deletes an end. Later calls on the deleted end fail, as on a disabled
    /// end. This is so even if a new end gets the same name.
    ///
    /// # Panics
    ///
    /// If there is no end of this name.
    #[track_caller]
    pub fn delete_end(&self, name: impl Into<Name>) {
        let id = self.core.state.lock().topology.delete_end(&name.into());
        trace::event(events::DeleteEnd { end: id });
    }

    /// Connects an end to a server name. The server itself may be added later.
    /// Calls reach the server only if the end is also enabled.
    ///
    /// # Panics
    ///
    /// If there is no end of this name.
    #[track_caller]
    pub fn connect(&self, end: impl Into<Name>, server: impl Into<Name>) {
        let (end, server) = self.core.state.lock().topology.connect(&end.into(), server.into());
        trace::event(events::Connect { end, to: server });
    }

    /// Enables or disables an end.
    ///
    /// # Panics
    ///
    /// If there is no end of this name.
    #[track_caller]
    pub fn enable(&self, end: impl Into<Name>, enabled: bool) {
        let end = self.core.state.lock().topology.enable(&end.into(), enabled);
        trace::event(events::Enable { end, on: enabled });
    }

    /// Adds a server under a name. If another server has this name, the new
    /// server replaces it, and calls in progress on the old server fail.
    pub fn add_server(&self, name: impl Into<Name>, server: impl Into<Arc<Server>>) {
        let (id, previous) = self.set_server(name.into(), Some(server.into()));
        trace::event(events::AddServer { peer: id });
        drop(previous);
    }

    /// Deletes the server of that name. Calls in progress on the server fail.
    pub fn delete_server(&self, name: impl Into<Name>) {
        let (id, previous) = self.set_server(name.into(), None);
        trace::event(events::DeleteServer { peer: id });
        if let Some(server) = &previous {
            server.set_deleted();
        }
        drop(previous);
    }

    /// Sets or removes the server of a name. Returns the previous server,
    /// because the caller must drop it outside the lock: its destructor runs
    /// the user's code.
    fn set_server(
        &self,
        name: Name,
        server: Option<Arc<Server>>,
    ) -> (ServerId, Option<Arc<Server>>) {
        self.core.state.lock().topology.set_server(name, server)
    }

    /// Returns the number of requests that reached the current server of this
    /// name, if there is one.
    pub fn count(&self, server: impl Into<Name>) -> Option<u64> {
        self.core.state.lock().topology.server(&server.into()).map(|server| server.count())
    }

    /// Returns the number of calls since the network was created, including
    /// lost calls.
    pub fn total_count(&self) -> u64 {
        self.core.call_count()
    }

    /// Returns the number of payload bytes in all arguments sent and all
    /// replies delivered since the network was created.
    pub fn total_bytes(&self) -> u64 {
        self.core.byte_count()
    }

    /// Closes the network at the end of a test.
    ///
    /// From now on, a new call does not return. Instead it silently unwinds and
    /// ends its thread, and this does not count as a failure; see
    /// [`shut_down`](labrt::thread::shut_down). In Go, such a
    /// call returns false immediately, so a clerk of one test may still retry
    /// its calls during the next test. Calls that the network has already
    /// accepted continue. The network keeps its servers for these calls. To
    /// free the servers, delete them.
    pub fn cleanup(&self) {
        self.cleanup_except(|_| false);
    }

    /// Closes the network as [`cleanup`](Self::cleanup) does, but lets some calls return `None`
    /// after 10 ms. `returns` chooses them by the name of the called server. It runs on the
    /// caller's thread, and must neither wait nor use the network.
    pub fn cleanup_except(&self, returns: impl Fn(&Name) -> bool + Send + 'static) {
        trace::event(events::Cleanup {});
        self.core.state.lock().closed = Some(Box::new(returns));
    }
}

impl Default for Network {
    fn default() -> Self {
        Self::new()
    }
}

impl fmt::Debug for Network {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Network")
            .field("total_count", &self.total_count())
            .field("total_bytes", &self.total_bytes())
            .finish_non_exhaustive()
    }
}
