//! Lets a test intercept the calls of every client end, to inject its own faults.

use std::fmt;
use std::sync::Arc;

use labrt::time::Instant;

use crate::call::SimulatedEnd;
use crate::end::{ClientEnd, Transport};
use crate::error::CallError;
use crate::method_name::MethodName;
use crate::payload::Payload;

/// Wraps each new end's transport; see [`Network::intercept`](crate::Network::intercept).
pub(crate) type Interceptor = Arc<dyn Fn(Wire) -> ClientEnd + Send + Sync>;

/// The transport of an end of the simulated network.
#[derive(Clone)]
pub struct Wire(pub(crate) SimulatedEnd);

/// The current target of a [`Wire`].
#[derive(Debug, Default)]
#[non_exhaustive]
pub struct Destination {
    /// The server on whose behalf the handlers run; see [`labrt::thread::on_behalf_of`].
    pub server: Option<usize>,
    /// If the end is enabled, a wire to the same server name that cannot be disabled. Use it for a
    /// request in flight, which must arrive whatever happens to its sender.
    pub bypass: Option<Wire>,
    /// Whether the network is [closed](crate::Network::cleanup).
    pub is_closed: bool,
}

impl Wire {
    /// Returns the wire's current target.
    pub fn destination(&self) -> Destination {
        let SimulatedEnd { network, id } = &self.0;
        let Some(core) = network.upgrade() else { return Destination::default() };
        let ((server, bypass), is_closed) = core.destination(*id);
        let wire = |id| Wire(SimulatedEnd { network: network.clone(), id });
        Destination { server, bypass: bypass.map(wire), is_closed }
    }
}

impl Transport for Wire {
    fn call(
        &self,
        method: MethodName<'_>,
        argument: Payload,
        deadline: Option<Instant>,
    ) -> Result<Option<Payload>, CallError> {
        self.0.call(method, argument, deadline)
    }
}

impl fmt::Debug for Wire {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Wire").field(&self.0.id).finish()
    }
}
