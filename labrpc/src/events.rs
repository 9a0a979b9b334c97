//! The network's trace events. Calls are numbered from 1. Ends are numbered
//! from 0 in the order of their creation. Servers are numbered from 0 in the
//! order in which their names are first used.

use crate::topology::{EndId, ServerId};

labrt::trace_events! {
    /// A client end sends a call. `to` is null if the end has no route to a
    /// server.
    Send = "send" { end: EndId, call: u64, bytes: u64, to: Option<ServerId> }

    /// The code under test begins the call `message`. `text` has the method and the arguments.
    Call = "call" { message: u64 }

    /// The call `message` returns to the code under test, with the reply in `text` or without one.
    Return = "return" { message: u64, has_reply: bool }

    /// The method and the arguments of the call, as `text`. Copies have the same `message`.
    Request = "request" { call: u64, message: u64 }

    /// The request reaches its server, and the handler starts.
    Deliver = "deliver" { to: ServerId, call: u64, bytes: u64 }

    /// The handler returns, and the reply leaves the server. `text` has the content
    /// of the reply.
    Response = "response" { call: u64 }

    /// The reply reaches the caller.
    Reply = "reply" { end: EndId, call: u64, bytes: u64, to: Option<ServerId> }

    /// The network loses the request.
    DropRequest = "drop_request" { end: EndId, call: u64, bytes: u64, to: Option<ServerId> }

    /// The network loses the reply.
    DropReply = "drop_reply" { end: EndId, call: u64, bytes: u64, to: Option<ServerId> }

    /// The caller gives up, because the server died during the call.
    Dead = "dead" { end: EndId, call: u64, bytes: u64, to: Option<ServerId> }

    /// The caller gives up, because its time limit has passed.
    GiveUp = "give_up" { end: EndId, call: u64, bytes: u64, to: Option<ServerId> }

    /// The call has no route to a server, and will fail.
    Unreachable = "unreachable" { end: EndId, call: u64 }

    /// The network makes a client end.
    MakeEnd = "make_end" { end: EndId }

    /// The network deletes a client end.
    DeleteEnd = "fault_delete_end" { end: EndId }

    /// The network connects the end with this server.
    Connect = "fault_connect" { end: EndId, to: ServerId }

    /// The network switches the end on or off.
    Enable = "fault_enable" { end: EndId, on: bool }

    /// The network adds a server.
    AddServer = "fault_add_server" { peer: ServerId }

    /// The network deletes a server.
    DeleteServer = "fault_delete_server" { peer: ServerId }

    /// The network becomes reliable or unreliable.
    Reliable = "fault_reliable" { on: bool }

    /// Long delays are switched on or off. While they are on, calls that reach
    /// no server take longer to fail.
    LongDelays = "fault_long_delays" { on: bool }

    /// Long reordering is switched on or off. While it is on, the network
    /// delays many replies.
    LongReordering = "fault_long_reordering" { on: bool }

    /// The network switches to or from the Unix socket profile of the labs of 2013 to 2015.
    SetSockets = "fault_sockets" { on: bool }

    /// One server becomes reliable or unreliable.
    ServerReliable = "fault_server_reliable" { peer: ServerId, on: bool }

    /// The network starts or stops dropping all requests to a server.
    Deaf = "fault_deaf" { peer: ServerId, on: bool }

    /// From now on, requests wait in a queue in front of the server, each for
    /// this time.
    IngressDelay = "fault_ingress_delay" { peer: ServerId, nanos: u64 }

    /// The server will fail before it replies to its next request.
    FailBeforeReply = "fault_fail_before_reply" { peer: ServerId }

    /// The server accepts no more requests, but answers those in progress.
    CloseServer = "fault_close_server" { peer: ServerId }

    /// The time on the wire changes. Both limits are in nanoseconds.
    SetLatency = "fault_latency" { min: u64, max: u64 }

    /// While it is unreliable, the network now loses this many of 1000 messages.
    SetLoss = "fault_loss" { per_mille: u64 }

    /// The network closes.
    Cleanup = "cleanup" {}
}
