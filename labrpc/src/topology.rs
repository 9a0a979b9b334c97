//! Tracks which client end is connected to which server.
//!
//! The topology is plain data, without locks and without time. Calls find ends
//! and servers by id. Only the functions that change the wiring look up names.
//! Ids are assigned in order of creation, so an id means the same in every run
//! with the same seed.

use std::collections::BTreeMap;
use std::sync::Arc;

use labrt::trace::{Form, Traced};

use crate::ingress::Ingress;
use crate::name::Name;
use crate::server::{Incarnation, Server};

/// The number of a client end, in order of creation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct EndId(usize);

impl Traced for EndId {
    const FORM: Form = Form::Number;

    fn number(self) -> u64 {
        self.0.number()
    }
}

/// The number of a server name, in the order in which the names are first used.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct ServerId(usize);

impl Traced for ServerId {
    const FORM: Form = Form::Number;

    fn number(self) -> u64 {
        self.0.number()
    }
}

/// A client end, and the server that it leads to.
#[derive(Debug, Default)]
struct End {
    enabled: bool,
    server: Option<ServerId>,
    /// The server to which the end was connected before it was deleted.
    old_server: Option<ServerId>,
}

/// A server name, and the server that has this name now.
#[derive(Debug)]
struct ServerSlot {
    name: Name,
    server: Option<Arc<Server>>,
    ingress: Ingress,
    /// An anonymous end to this server name, which therefore cannot be disabled.
    bypass: Option<EndId>,
}

/// The route of a request, to the server incarnation that was connected when it was sent.
#[derive(Clone, Debug)]
pub(crate) struct Route {
    /// The end that sent the request.
    pub(crate) end: EndId,
    /// The number of the server's name.
    pub(crate) id: ServerId,
    pub(crate) name: Name,
    /// The server object. After a restart, the name belongs to another object.
    pub(crate) server: Arc<Incarnation>,
    /// The faults for the server's incoming requests.
    pub(crate) ingress: Ingress,
}

/// All ends and servers of a network.
#[derive(Debug, Default)]
pub(crate) struct Topology {
    end_ids: BTreeMap<Name, EndId>,
    /// Indexed by id. A deleted end remains in the list, disabled.
    ends: Vec<End>,
    server_ids: BTreeMap<Name, ServerId>,
    /// Indexed by id.
    slots: Vec<ServerSlot>,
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
        self.ends[id.0] = End { old_server: self.ends[id.0].server, ..End::default() };
        id
    }

    /// Connects an end to a server name. The server may be added later.
    #[track_caller]
    pub(crate) fn connect(&mut self, end: &Name, server: Name) -> (EndId, ServerId) {
        let (end, server) = (self.end_id(end), self.server_id(server));
        self.ends[end.0].server = Some(server);
        (end, server)
    }

    /// Enables or disables an end.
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
        (id, std::mem::replace(&mut self.slots[id.0].server, server))
    }

    pub(crate) fn server(&self, name: &Name) -> Option<&Arc<Server>> {
        self.slots[self.server_ids.get(name)?.0].server.as_ref()
    }

    /// Changes the faults of a server name.
    pub(crate) fn change_ingress(
        &mut self,
        name: Name,
        change: impl FnOnce(&mut Ingress),
    ) -> ServerId {
        let id = self.server_id(name);
        change(&mut self.slots[id.0].ingress);
        id
    }

    /// Returns the route of a new request from an end to its current server, if
    /// there is one.
    pub(crate) fn route(&mut self, end: EndId) -> Option<(Route, Arc<Server>)> {
        let End { enabled: true, server: Some(id), .. } = self.ends[end.0] else { return None };
        let slot = &mut self.slots[id.0];
        let server = Arc::clone(slot.server.as_ref().filter(|server| server.is_open())?);
        if slot.ingress.deaf {
            return None;
        }
        let ingress = slot.ingress.clone();
        if slot.ingress.fail_before_reply.take().is_some() {
            slot.server = None;
        }
        let name = slot.name.clone();
        Some((Route { end, id, name, server: Arc::clone(&server.incarnation), ingress }, server))
    }

    /// Returns the owner of the server to which an end leads. If the end is enabled, also
    /// returns the bypass to that server's name.
    pub(crate) fn destination(&mut self, end: EndId) -> (Option<usize>, Option<EndId>) {
        let End { enabled, server: Some(id), .. } = self.ends[end.0] else { return (None, None) };
        let slot = &mut self.slots[id.0];
        let bypass = *slot.bypass.get_or_insert_with(|| {
            self.ends.push(End { enabled: true, server: Some(id), old_server: None });
            EndId(self.ends.len() - 1)
        });
        (slot.server.as_ref().and_then(|server| server.owner()), enabled.then_some(bypass))
    }

    /// Returns the server name to which an end leads, or has led before it was deleted.
    pub(crate) fn target(&self, end: EndId) -> Option<&Name> {
        let End { server, old_server, .. } = self.ends[end.0];
        server.or(old_server).map(|id| &self.slots[id.0].name)
    }

    /// Returns whether a route is still valid. Its end must be enabled, and the
    /// server's name must still belong to the same server object. After a
    /// restart the name belongs to another object.
    pub(crate) fn is_alive(&self, route: &Route) -> bool {
        self.ends[route.end.0].enabled && self.is_current(route)
    }

    /// Returns whether the server's name still belongs to the same incarnation.
    pub(crate) fn is_current(&self, route: &Route) -> bool {
        let now = self.slots[route.id.0].server.as_ref();
        now.is_some_and(|server| Arc::ptr_eq(&server.incarnation, &route.server))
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
        let slots = &mut self.slots;
        *self.server_ids.entry(name).or_insert_with_key(|name| {
            slots.push(ServerSlot {
                name: name.clone(),
                server: None,
                ingress: Ingress::default(),
                bypass: None,
            });
            ServerId(slots.len() - 1)
        })
    }
}
