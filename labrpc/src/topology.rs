//! Tracks which client end is connected to which server.
//!
//! The topology is plain data, without locks and without time. Calls find ends
//! and servers by id. Only the functions that change the wiring look up names.
//! Ids are assigned in order of creation, so an id means the same in every run
//! with the same seed.

use std::collections::BTreeMap;
use std::sync::Arc;

use labrt::trace::{Encoding, Traced};

use crate::ingress::IngressFaults;
use crate::name::Name;
use crate::server::{Incarnation, Server};

/// The number of a client end, in order of creation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct EndId(usize);

impl Traced for EndId {
    const FORM: Encoding = Encoding::Number;

    fn number(self) -> u64 {
        self.0.number()
    }
}

/// The number of a server name, in the order in which the names are first used.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct ServerId(usize);

impl Traced for ServerId {
    const FORM: Encoding = Encoding::Number;

    fn number(self) -> u64 {
        self.0.number()
    }
}

/// A client end, and the server that it leads to.
#[derive(Debug, Default)]
struct End {
    enabled: bool,
    server: Option<ServerId>,
    server_before_delete: Option<ServerId>,
}

/// A server name, and the server that has this name now.
#[derive(Debug)]
struct ServerSlot {
    name: Name,
    server: Option<Arc<Server>>,
    ingress: IngressFaults,
    /// An anonymous end to this server name, which therefore cannot be disabled.
    bypass_end: Option<EndId>,
}

/// The route of a request, to the server incarnation that was connected when it was sent.
#[derive(Clone, Debug)]
pub(crate) struct Route {
    /// The end that sent the request.
    pub(crate) end: EndId,
    pub(crate) server_id: ServerId,
    pub(crate) name: Name,
    /// A restart gives the name to a new incarnation.
    pub(crate) incarnation: Arc<Incarnation>,
    pub(crate) ingress: IngressFaults,
}

/// All ends and servers of a network.
#[derive(Debug, Default)]
pub(crate) struct Topology {
    end_ids: BTreeMap<Name, EndId>,
    /// Indexed by id. A deleted end remains in the list, disabled.
    ends: Vec<End>,
    server_ids: BTreeMap<Name, ServerId>,
    /// Indexed by id.
    servers: Vec<ServerSlot>,
}

impl Topology {
    /// Creates an end, disabled and unconnected.
    #[track_caller]
    pub(crate) fn make_end(&mut self, name: Name) -> EndId {
        let id = EndId(self.ends.len());
        let previous = self.end_ids.insert(name.clone(), id);
        assert!(previous.is_none(), "the network already has an end named {name}");
        self.ends.push(End::default());
        id
    }

    /// Deletes an end. Calls on a deleted end then fail, as on a disabled end.
    /// A new end of the same name does not change this, because it gets another
    /// id.
    #[track_caller]
    pub(crate) fn delete_end(&mut self, name: &Name) -> EndId {
        let id = self.end_id(name);
        self.end_ids.remove(name);
        self.ends[id.0] = End { server_before_delete: self.ends[id.0].server, ..End::default() };
        id
    }

    /// Connects an end to a server name. The server may be added later.
    #[track_caller]
    pub(crate) fn connect(&mut self, end: &Name, server: Name) -> (EndId, ServerId) {
        let (end, server) = (self.end_id(end), self.server_id(server));
        self.ends[end.0].server = Some(server);
        (end, server)
    }

    #[track_caller]
    pub(crate) fn enable(&mut self, end: &Name, enabled: bool) -> EndId {
        let end = self.end_id(end);
        self.ends[end.0].enabled = enabled;
        end
    }

    /// Sets or removes the server of a name, and returns the previous server.
    pub(crate) fn set_server(
        &mut self,
        name: Name,
        server: Option<Arc<Server>>,
    ) -> (ServerId, Option<Arc<Server>>) {
        let id = self.server_id(name);
        (id, std::mem::replace(&mut self.servers[id.0].server, server))
    }

    pub(crate) fn server(&self, name: &Name) -> Option<&Arc<Server>> {
        self.servers[self.server_ids.get(name)?.0].server.as_ref()
    }

    pub(crate) fn change_ingress(
        &mut self,
        name: Name,
        change: impl FnOnce(&mut IngressFaults),
    ) -> ServerId {
        let id = self.server_id(name);
        change(&mut self.servers[id.0].ingress);
        id
    }

    /// Returns the route of a new request from an end to its current server, if
    /// there is one.
    pub(crate) fn route(&mut self, end: EndId) -> Option<(Route, Arc<Server>)> {
        let End { enabled: true, server: Some(id), .. } = self.ends[end.0] else { return None };
        let slot = &mut self.servers[id.0];
        let server = Arc::clone(slot.server.as_ref().filter(|server| server.is_open())?);
        if slot.ingress.drops_requests {
            return None;
        }
        let ingress = slot.ingress.clone();
        if slot.ingress.fail_before_reply.take().is_some() {
            slot.server = None;
        }
        let name = slot.name.clone();
        let incarnation = Arc::clone(&server.incarnation);
        Some((Route { end, server_id: id, name, incarnation, ingress }, server))
    }

    /// Returns the owner of the server to which an end leads. If the end is enabled, also
    /// returns the bypass to that server's name.
    pub(crate) fn destination(&mut self, end: EndId) -> (Option<usize>, Option<EndId>) {
        let End { enabled, server: Some(id), .. } = self.ends[end.0] else { return (None, None) };
        let slot = &mut self.servers[id.0];
        let bypass_end = *slot.bypass_end.get_or_insert_with(|| {
            self.ends.push(End { enabled: true, server: Some(id), server_before_delete: None });
            EndId(self.ends.len() - 1)
        });
        (slot.server.as_ref().and_then(|server| server.owner()), enabled.then_some(bypass_end))
    }

    /// Returns the server name to which an end is connected, or was before its deletion.
    pub(crate) fn server_name(&self, end: EndId) -> Option<&Name> {
        let End { server, server_before_delete, .. } = self.ends[end.0];
        server.or(server_before_delete).map(|id| &self.servers[id.0].name)
    }

    /// Returns whether a route's end is still enabled, and its server is still the current one.
    pub(crate) fn is_alive(&self, route: &Route) -> bool {
        self.ends[route.end.0].enabled && self.is_current(route)
    }

    /// Returns whether the server's name still belongs to the same incarnation.
    pub(crate) fn is_current(&self, route: &Route) -> bool {
        let now = self.servers[route.server_id.0].server.as_ref();
        now.is_some_and(|server| Arc::ptr_eq(&server.incarnation, &route.incarnation))
    }

    #[track_caller]
    fn end_id(&self, name: &Name) -> EndId {
        match self.end_ids.get(name) {
            Some(id) => *id,
            None => panic!("the network has no end named {name}"),
        }
    }

    /// Returns the id of a server name. The first use of a name assigns a new
    /// id.
    fn server_id(&mut self, name: Name) -> ServerId {
        let servers = &mut self.servers;
        *self.server_ids.entry(name).or_insert_with_key(|name| {
            servers.push(ServerSlot {
                name: name.clone(),
                server: None,
                ingress: IngressFaults::default(),
                bypass_end: None,
            });
            ServerId(servers.len() - 1)
        })
    }
}
