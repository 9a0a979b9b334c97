//! Creates a caller's RPC endpoints on demand, by server name, and lets a test disable them.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

use labrpc::{ClientEnd, Name, Network};
use labrt::sync::Mutex;

use crate::cluster::test_network::TestNetwork;
use crate::cluster::wiring::fresh_end;
use crate::faults::{Faults, LateRequests};

/// The connections of one caller, by the names of the servers that it calls.
///
/// In some labs, servers find each other by name: a view or a configuration
/// contains names. The caller then needs a function that makes an end from a
/// name, see [`make_end`](Self::make_end). The test can cut each connection, or
/// all connections, before or after the caller has made its ends.
///
/// A clone refers to the same connections.
#[derive(Clone)]
pub struct Links(Arc<LinksState>);

struct LinksState {
    network: Network,
    late_requests: LateRequests,
    table: Mutex<LinkTable>,
}

struct LinkTable {
    open_by_default: bool,
    links: BTreeMap<String, Link>,
}

/// The only end from the caller to one server.
#[derive(Clone)]
struct Link {
    end_name: Name,
    end: ClientEnd,
}

impl Links {
    /// Creates the connections of one caller. All of them are open.
    pub fn new(test_network: &TestNetwork) -> Self {
        Self::with_late_requests(test_network.network(), &LateRequests::default())
    }

    /// Creates the connections of one caller, as [`new`](Self::new) does. Some of the
    /// caller's requests may arrive again later.
    pub fn with_late_requests(network: &Network, late: &LateRequests) -> Self {
        let table = Mutex::new(LinkTable { open_by_default: true, links: BTreeMap::new() });
        Links(Arc::new(LinksState { network: network.clone(), late_requests: late.clone(), table }))
    }

    /// Creates the connections of the server that is starting. If it runs on a machine, they are
    /// cut when the machine fails, which isolates the server's remaining threads.
    pub fn of_server(network: &Network, late: &LateRequests, faults: Option<&Faults>) -> Self {
        let links = Self::with_late_requests(network, late);
        if let Some(machine) = faults.and_then(Faults::booting) {
            let links = links.clone();
            machine.on_failure(move || links.open_all(false));
        }
        links
    }

    /// Returns the end to a server.
    pub fn to(&self, server: &str) -> ClientEnd {
        self.get_or_create(server).end
    }

    /// Returns the ends to these servers.
    pub fn to_all(&self, servers: &[Name]) -> Vec<ClientEnd> {
        servers.iter().map(|server| self.to(server.as_str())).collect()
    }

    /// Returns the function that the caller uses to make ends.
    pub fn make_end(&self) -> Arc<dyn Fn(&str) -> ClientEnd + Send + Sync> {
        let links = self.clone();
        Arc::new(move |server: &str| links.to(server))
    }

    /// Opens or cuts the connection to one server. Calls in progress continue if
    /// the network's profile is [`Sockets`](labrpc::Profile::Sockets).
    pub fn open(&self, server: &str, open: bool) {
        self.0.network.enable(self.get_or_create(server).end_name, open);
    }

    /// Opens or cuts all connections, including those that the caller makes later.
    pub fn open_all(&self, open: bool) {
        let mut table = self.0.table.lock();
        table.open_by_default = open;
        for link in table.links.values() {
            self.0.network.enable(link.end_name.clone(), open);
        }
    }

    fn get_or_create(&self, server: &str) -> Link {
        let LinksState { network, late_requests, table } = &*self.0;
        let LinkTable { open_by_default, links } = &mut *table.lock();
        let link = links.entry(server.to_owned()).or_insert_with(|| {
            let (end_name, end) = fresh_end(network, server.into());
            network.enable(end_name.clone(), *open_by_default);
            Link { end_name, end: late_requests.wrap(&end) }
        });
        link.clone()
    }
}

impl fmt::Debug for Links {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Links").finish_non_exhaustive()
    }
}
