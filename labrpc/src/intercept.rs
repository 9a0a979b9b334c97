//! Lets a test intercept the calls of every client end, to inject its own faults.

use std::fmt;
use std::sync::Arc;

use labrt::time::Instant;

use crate::call::SimulatedEnd;
use crate::end::{ClientEnd, Transport};
use crate::error::CallError;
use crate::method_name::MethodName;
use crate::payload::Payload;

/// Makes the end that the user gets; see [`Network::intercept`](crate::Network::intercept).
pub(crate) type Interceptor = Arc<dyn Fn(Wire) -> ClientEnd + Send + Sync>;

/// The transport of an end of the simulated network.
#[derive(Clone)]
pub struct Wire(pub(crate) SimulatedEnd);

/// Where a [`Wire`] leads at some moment.
#[derive(Debug, Default)]
#[non_exhaustive]
pub struct Destination {
    /// The server for which the handlers work; see [`labrt::thread::on_behalf_of`].
    pub server: Option<usize>,
    /// If the end is enabled: a wire to the same name that nobody can disable. It carries a
    /// request that has left its sender, and arrives whatever happens to the sender later.
    pub bypass: Option<Wire>,
    /// Whether the network is [closed](crate::Network::cleanup).
    pub is_closed: bool,
}

impl Wire {
    /// Returns where the wire leads now.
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
