//! The view service's client, which key/value servers and their clerks use.

use labrpc::ClientEnd;

use crate::messages::{PingArgs, View, ViewServerClient};

/// A server's or a client's access to the view service.
pub struct Clerk {
    me: String,
    server: ViewServerClient,
}

impl Clerk {
    /// Creates a clerk of the server `me`. `server` is the connection to the view
    /// service. Clients never ping, so their clerks need no name.
    pub fn new(me: &str, server: ClientEnd) -> Self {
        Clerk { me: me.to_owned(), server: ViewServerClient::new(server) }
    }

    /// Reports that this server is alive and confirms view `viewnum`, or that it has
    /// no data if `viewnum` is 0. Returns the current view, or `None` if the view
    /// service does not reply.
    pub fn ping(&self, viewnum: u64) -> Option<View> {
        self.server.ping(&PingArgs { me: self.me.clone(), viewnum })
    }

    /// Returns the current view, or `None` if the view service does not reply.
    pub fn get(&self) -> Option<View> {
        self.server.get(&())
    }

    /// Returns the name of the current primary. The name is empty if there is none,
    /// or if the view service does not reply.
    pub fn primary(&self) -> String {
        self.get().map_or_else(String::new, |view| view.primary)
    }
}
