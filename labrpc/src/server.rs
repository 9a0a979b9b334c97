//! An RPC server, which dispatches requests to its services.

use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed};

use crate::error::CallError;
use crate::method::Method;
use crate::method_name::MethodName;
use crate::payload::Payload;
use crate::request_limit::RequestLimit;
use crate::service::Service;

/// A set of services that start and crash together, such as a Raft peer and
/// the key/value service on top of it.
///
/// A crash ends a server object. A restarted server is a new object under the
/// old name, and it counts its requests from zero again.
#[must_use = "a server gets no requests until it is added to a network"]
pub struct Server {
    /// In the order in which they were added. A server has few services, and each
    /// service few methods. So a call finds its method fastest in plain lists.
    services: Vec<Service>,
    request_count: AtomicU64,
    limit: RequestLimit,
    pub(crate) incarnation: Arc<Incarnation>,
}

/// Identifies a server object without keeping its services alive. A waiting caller holds only
/// this, because a caller that crashes never drops what it holds.
#[derive(Debug)]
pub(crate) struct Incarnation {
    /// The tester's index for this server, if any. Handler threads run on its behalf.
    pub(crate) owner: Option<usize>,
    /// Whether the network has deleted the server.
    deleted: AtomicBool,
}

impl Incarnation {
    pub(crate) fn is_deleted(&self) -> bool {
        self.deleted.load(Relaxed)
    }
}

impl Server {
    /// Creates a server without services.
    pub fn new() -> Self {
        let owner = labrt::thread::server();
        Server {
            services: Vec::new(),
            request_count: AtomicU64::new(0),
            limit: RequestLimit::new(),
            incarnation: Arc::new(Incarnation { owner, deleted: AtomicBool::new(false) }),
        }
    }

    /// Adds a service, and returns the server.
    ///
    /// # Panics
    /// In the same cases as [`add_service`](Self::add_service).
    pub fn with_service(mut self, service: Service) -> Self {
        self.add_service(service);
        self
    }

    /// Limits the requests that the server accepts, and returns the server.
    pub fn with_request_limit(mut self, limit: RequestLimit) -> Self {
        self.limit = limit;
        self
    }

    /// Adds a service.
    ///
    /// # Panics
    ///
    /// If the server already has a service of this name.
    pub fn add_service(&mut self, service: Service) {
        let name = service.name();
        assert!(self.service(name).is_none(), "the server already has a service named {name}");
        self.services.push(service);
    }

    /// Returns the number of requests that have reached this server.
    pub fn count(&self) -> u64 {
        self.request_count.load(Relaxed)
    }

    /// Returns the tester's index for this server, if any.
    pub(crate) fn owner(&self) -> Option<usize> {
        self.incarnation.owner
    }

    pub(crate) fn set_deleted(&self) {
        self.incarnation.deleted.store(true, Relaxed);
    }

    /// Returns whether the server accepts a request now.
    pub(crate) fn is_open(&self) -> bool {
        self.limit.is_open()
    }

    /// Counts a request from another process, runs its handler and returns the
    /// reply.
    ///
    /// # Errors
    ///
    /// If the server has no such method, or the argument is not a value of the
    /// method's type. Also if a [relay](Service::relay) gets no reply.
    pub fn answer(&self, method: &str, argument: Payload) -> Result<Payload, CallError> {
        self.count_request();
        let reply = self.method(MethodName::parse(method)?)?.handler()(argument)?;
        reply.ok_or_else(|| CallError::Remote { text: format!("{method} has got no reply") })
    }

    pub(crate) fn count_request(&self) {
        self.request_count.fetch_add(1, Relaxed);
        self.limit.count_request();
    }

    /// Finds a method by its full name.
    pub(crate) fn method(&self, name: MethodName<'_>) -> Result<&Method, CallError> {
        let service = self.service(name.service()).ok_or_else(|| CallError::UnknownService {
            service: name.service().to_string(),
            known: self.services.iter().map(|service| service.name().to_string()).collect(),
        })?;
        service.find(name.method())
    }

    fn service(&self, name: &str) -> Option<&Service> {
        self.services.iter().find(|service| service.name() == name)
    }
}

impl Default for Server {
    fn default() -> Self {
        Self::new()
    }
}

impl fmt::Debug for Server {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Server")
            .field("services", &self.services)
            .field("count", &self.count())
            .finish()
    }
}
