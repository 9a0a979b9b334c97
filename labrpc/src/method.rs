//! An RPC method: its handler, and the name of the threads that run it.

#![expect(clippy::disallowed_types, reason = "no thread waits while the name is created")]

use std::sync::{Arc, OnceLock};

use labrt::thread::ThreadName;

use crate::error::CallError;
use crate::method_name::MethodName;
use crate::name::Name;
use crate::payload::Payload;

/// A handler that decodes its argument and encodes its reply. Only a relay can have no reply.
pub(crate) type Handler = Arc<dyn Fn(Payload) -> Result<Option<Payload>, CallError> + Send + Sync>;

/// A method of a service on a server.
pub(crate) struct Method {
    handler: Handler,
    thread_name: OnceLock<ThreadName>,
}

impl Method {
    pub(crate) fn new(handler: Handler) -> Self {
        Method { handler, thread_name: OnceLock::new() }
    }

    pub(crate) fn handler(&self) -> &Handler {
        &self.handler
    }

    /// Returns the name of the handler's threads, `SERVER/Service.Method`, created on first use.
    pub(crate) fn thread_name(&self, server: &Name, method: MethodName<'_>) -> ThreadName {
        self.thread_name.get_or_init(|| format!("{server}/{method}").into()).clone()
    }
}
