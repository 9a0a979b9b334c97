//! An RPC service: a named set of method handlers.

use std::fmt;
use std::sync::Arc;

use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::end::ClientEnd;
use crate::error::CallError;
use crate::method::{Handler, Method};
use crate::method_name::MethodName;
use crate::payload::Payload;

/// A set of named methods, for a [`Server`](crate::Server).
///
/// Protocols use [`service!`](crate::service!), which generates this code. You
/// can also write it by hand:
///
/// ```
/// use labrpc::Service;
///
/// let service = Service::new("Greeter")
///     .method("Hello", |name: String| format!("hello {name}"))
///     .method("Length", |name: String| name.len() as u64);
/// assert_eq!(service.name(), "Greeter");
/// ```
#[must_use = "a service does nothing until it is added to a server"]
pub struct Service {
    name: String,
    /// The methods and their names, in the order in which they were added.
    methods: Vec<(String, Method)>,
}

impl Service {
    /// Creates a service without methods.
    pub fn new(name: impl Into<String>) -> Self {
        Self { name: name.into(), methods: Vec::new() }
    }

    /// Creates a service that passes the calls of these methods on to the service of the same
    /// name behind `end`, without decoding them. If that call gets no reply, the caller of the
    /// relay gets none either.
    pub fn relay(name: &str, methods: &[String], end: &ClientEnd) -> Self {
        let relay = |method: &String| {
            let (full, end) = (format!("{name}.{method}"), end.transport());
            let pass = move |argument| end.call(MethodName::parse(&full)?, argument, None);
            (method.clone(), Method::new(Arc::new(pass)))
        };
        Self { name: name.to_owned(), methods: methods.iter().map(relay).collect() }
    }

    /// Adds a method, and returns the service. Many calls of a method may run
    /// at the same time.
    ///
    /// # Panics
    ///
    /// If the service already has a method of this name.
    pub fn method<A, R>(
        mut self,
        name: impl Into<String>,
        handler: impl Fn(A) -> R + Send + Sync + 'static,
    ) -> Self
    where
        A: DeserializeOwned,
        R: Serialize,
    {
        let name = name.into();
        let handler: Handler = Arc::new(move |argument: Payload| {
            Ok(Some(Payload::encode(&handler(argument.decode()?))))
        });
        let is_new = self.methods.iter().all(|(known, _)| *known != name);
        assert!(is_new, "service {} already has a method named {name}", self.name);
        self.methods.push((name, Method::new(handler)));
        self
    }

    /// Calls `hook` with the method's name before each call of a handler, and
    /// returns the service. With `hook`, a test can observe or break a service
    /// without knowing its messages.
    pub fn before_each(self, hook: impl Fn(&str) + Send + Sync + 'static) -> Self {
        let hook = Arc::new(hook);
        let hooked = |(name, method): (String, Method)| {
            let (hook, called) = (Arc::clone(&hook), name.clone());
            let handler = Arc::clone(method.handler());
            let handler: Handler = Arc::new(move |argument| {
                hook(&called);
                handler(argument)
            });
            (name, Method::new(handler))
        };
        Self { name: self.name, methods: self.methods.into_iter().map(hooked).collect() }
    }

    /// Returns the service's name: the part before the dot in a call.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Returns the short names of the methods, such as `RequestVote`.
    pub fn methods(&self) -> Vec<String> {
        self.methods.iter().map(|(name, _)| name.clone()).collect()
    }

    /// Finds a method by its short name, such as `RequestVote`.
    pub(crate) fn find(&self, method: &str) -> Result<&Method, CallError> {
        let found = self.methods.iter().find(|(name, _)| name == method);
        found.map(|(_, method)| method).ok_or_else(|| CallError::UnknownMethod {
            method: method.to_string(),
            known: self.methods(),
        })
    }
}

impl fmt::Debug for Service {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let methods: Vec<_> = self.methods.iter().map(|(name, _)| name).collect();
        f.debug_struct("Service").field("name", &self.name).field("methods", &methods).finish()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_hook_runs_before_each_call() {
        let calls = Arc::new(labrt::sync::Mutex::new(Vec::new()));
        let (seen, handled) = (Arc::clone(&calls), Arc::clone(&calls));
        let service = Service::new("Greeter")
            .method("Hello", move |name: String| handled.lock().push(name))
            .before_each(move |method| seen.lock().push(format!("before {method}")));
        let method = service.find("Hello").expect("the service keeps its methods");
        method.handler()(Payload::encode("Ada")).expect("the argument is a string");
        assert_eq!(*calls.lock(), ["before Hello", "Ada"]);
    }
}
