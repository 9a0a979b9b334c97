//! The `Network` methods that inject faults into individual servers.

use std::sync::Arc;

use labrt::time::Duration;
use labrt::trace;

use crate::events;
use crate::ingress::IngressFaults;
use crate::name::Name;
use crate::network::Network;
use crate::topology::ServerId;

/// Faults of single servers.
///
/// A fault belongs to the server's name. It remains when a server restarts
/// under this name, until the test ends the fault.
impl Network {
    /// Makes one server reliable or unreliable from now on. An unreliable server
    /// loses requests and replies as an unreliable network does. If the whole
    /// network is unreliable, all servers are.
    pub fn set_server_reliable(&self, server: impl Into<Name>, reliable: bool) {
        let peer = self.change_ingress(server, |ingress| ingress.unreliable = !reliable);
        trace::event(events::ServerReliable { peer, on: reliable });
    }

    /// Starts or stops dropping new requests to a server, even its own. It can still call others.
    pub fn set_deaf(&self, server: impl Into<Name>, deaf: bool) {
        let peer = self.change_ingress(server, |ingress| ingress.drops_requests = deaf);
        trace::event(events::Deaf { peer, on: deaf });
    }

    /// Puts a queue in front of a server. From now on, the server gets one
    /// request at a time, each `delay` after the handler of the previous request
    /// has returned. A later call changes the delay of the waiting requests too,
    /// except that of the first. A delay of zero removes the queue.
    ///
    /// Have only one such server at a time. If the handlers of two of them call
    /// each other, each can wait in the other's queue forever.
    pub fn set_ingress_delay(&self, server: impl Into<Name>, delay: Duration) {
        let nanos = u64::try_from(delay.as_nanos()).expect("delays are below 584 years");
        let peer = self.change_ingress(server, |ingress| {
            let queue = Arc::clone(ingress.queue.get_or_insert_default());
            queue.set_delay(nanos);
            ingress.queue = (nanos > 0).then_some(queue);
        });
        trace::event(events::IngressDelay { peer, nanos });
    }

    /// Makes a server fail before it replies to its next request. The server
    /// executes this request, but the caller gets no reply, and notices that only
    /// after `hang`. All later requests fail, as after
    /// [`close_server`](Self::close_server).
    pub fn fail_before_reply(&self, server: impl Into<Name>, hang: Duration) {
        let peer = self.change_ingress(server, |ingress| ingress.fail_before_reply = Some(hang));
        trace::event(events::FailBeforeReply { peer });
    }

    /// Unregisters a server, like a process that closes its listening socket. Later requests reach
    /// no server. With [`Profile::Sockets`](crate::Profile::Sockets), it still answers the requests
    /// in progress. To make them fail, use [`delete_server`](Self::delete_server).
    pub fn close_server(&self, server: impl Into<Name>) {
        let (peer, previous) = self.set_server(server.into(), None);
        trace::event(events::CloseServer { peer });
        drop(previous);
    }

    /// Renames a server. From now on, only callers that know the new name can reach it.
    ///
    /// # Panics
    ///
    /// If there is no server of the old name.
    #[track_caller]
    pub fn rename_server(&self, old: impl Into<Name>, new: impl Into<Name>) {
        let old = old.into();
        let (peer, server) = self.set_server(old.clone(), None);
        trace::event(events::CloseServer { peer });
        match server {
            Some(server) => self.add_server(new, server),
            None => panic!("the network has no server named {old}"),
        }
    }

    fn change_ingress(
        &self,
        server: impl Into<Name>,
        change: impl FnOnce(&mut IngressFaults),
    ) -> ServerId {
        self.core.state.lock().topology.change_ingress(server.into(), change)
    }
}
