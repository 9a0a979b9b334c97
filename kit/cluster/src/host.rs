//! Parses and resolves node addresses. Each new connection repeats the DNS lookup, because a
//! stopped container loses its name and may come back with a different address.

use std::fmt;
use std::net::SocketAddr;
use std::sync::Arc;

use labrpc_socket::Address;
use labrt::sync::Mutex;
use labrt::time::Duration;
use labrt::{channel, thread};

/// A lookup that times out keeps running, and caches its result for the next caller.
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(1);

/// An entry of `--peers`.
#[derive(Clone, Debug)]
pub(crate) enum Host {
    Fixed(Address),
    Named(Arc<HostName>),
}

/// A name and a port.
#[derive(Debug)]
pub(crate) struct HostName {
    text: String,
    resolver: fn(&str) -> Option<Address>,
    /// The last resolved address, which keeps the cluster working while DNS is down.
    cached: Mutex<Option<Address>>,
}

impl Host {
    pub(crate) fn parse(text: &str) -> Result<Self, &'static str> {
        let error = "expected a host and a port, such as 127.0.0.1:7000";
        let text = text.trim();
        let text = text.trim_prefix("tcp:");
        let (name, port) = text.rsplit_once(':').ok_or(error)?;
        let is_name = name.chars().all(|it| it.is_alphanumeric() || "-._:%".contains(it));
        if !port.parse::<u16>().is_ok_and(|port| port != 0) {
            Err(error)
        } else if let Ok(address) = text.parse::<SocketAddr>() {
            Ok(Host::Fixed(Address::Tcp(address)))
        } else if is_name && !name.is_empty() {
            Ok(Host::named(text, |text| text.parse().ok()))
        } else {
            Err(error)
        }
    }

    pub(crate) fn named(text: &str, resolver: fn(&str) -> Option<Address>) -> Self {
        Host::Named(Arc::new(HostName {
            text: format!("tcp:{text}"),
            resolver,
            cached: Mutex::new(None),
        }))
    }

    /// Returns the current address, falling back to the cached one.
    pub(crate) fn resolve(&self) -> Result<Address, String> {
        self.resolve_within(LOOKUP_TIMEOUT)
    }

    pub(crate) fn resolve_within(&self, timeout: Duration) -> Result<Address, String> {
        let name = match self {
            Host::Fixed(address) => return Ok(address.clone()),
            Host::Named(name) => name,
        };
        let (done, finished) = channel::bounded(1);
        let shared = Arc::clone(name);
        thread::go("lookup", move || {
            if let Some(address) = (shared.resolver)(&shared.text) {
                *shared.cached.lock() = Some(address);
            }
            let _ = done.send(());
        });
        let _ = finished.recv_timeout(timeout);
        name.cached.lock().clone().ok_or_else(|| format!("cannot find the address of {self}"))
    }
}

impl fmt::Display for Host {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Host::Fixed(address) => address.fmt(f),
            Host::Named(name) => name.text.fmt(f),
        }
    }
}
