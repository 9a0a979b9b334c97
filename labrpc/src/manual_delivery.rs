//! Manual delivery: holds each request and reply until a test delivers or drops it.
//!
//! The two sides of a call may have different [clocks], so they never exchange an `Instant`.

use std::fmt;
use std::sync::Arc;

use labrt::channel::{Receiver, RecvTimeoutError, Sender, unbounded};
use labrt::time::{Duration, Instant};
use labrt::{clocks, thread, trace};

use crate::call::{self, LIVENESS_INTERVAL};
use crate::error::CallError;
use crate::method_name::MethodName;
use crate::name::Name;
use crate::network::core::{Core, WeakCore};
use crate::payload::Payload;
use crate::server::Server;
use crate::topology::{EndId, Route, ServerId};
use crate::{events, last_received};

/// How long a failed call takes on the caller's clock, so that a retry loop cannot spin.
const FAIL_DELAY: Duration = Duration::from_millis(20);

/// Gets each new message; see [`Network::deliver_manually`](crate::Network::deliver_manually).
pub(crate) type Inbox = Box<dyn Fn(Message) + Send + Sync>;

/// A request or reply that awaits delivery. If it is dropped, its call fails.
pub struct Message {
    call: Call,
    is_reply: bool,
    payload: Payload,
    /// The channel to the caller. `None` for a copy, and after `fail_call`.
    updates: Option<Sender<CallUpdate>>,
}

/// What a request and its reply share.
#[derive(Clone)]
struct Call {
    network: WeakCore,
    number: u64,
    method: String,
    end: EndId,
    to: ServerId,
    name: Name,
    caller_clock: Option<usize>,
    caller_server: Option<usize>,
    caller_label: String,
    callee: Option<usize>,
}

/// A progress update for the waiting caller.
enum CallUpdate {
    /// The handler runs on this server, which may die.
    HandlerStarted(Route),
    HandlerReturned,
    Reply(Result<Payload, CallError>),
}

/// Passes a request to the test, and waits for the reply.
pub(crate) fn call(
    network: &Arc<Core>,
    number: u64,
    route: Route,
    method: MethodName<'_>,
    payload: Payload,
    deadline: Option<Instant>,
) -> Result<Option<Payload>, CallError> {
    let call = Call {
        network: Arc::downgrade(network),
        number,
        method: method.to_string(),
        end: route.end,
        to: route.server_id,
        name: route.name.clone(),
        caller_clock: clocks::current(),
        caller_server: thread::server(),
        caller_label: call::caller(),
        callee: route.incarnation.owner,
    };
    let request = call::recorded_request(method, &payload);
    let (updates, received) = unbounded();
    Message { call: call.clone(), is_reply: false, payload, updates: Some(updates) }
        .send_to_inbox();
    let Some(reply) = call.wait(network, &received, deadline).transpose()? else {
        call::sleep_capped(FAIL_DELAY, deadline);
        return Ok(None);
    };
    call::record_reply_received(network, number, &route, request, &reply);
    Ok(Some(reply))
}

impl Call {
    fn wait(
        &self,
        network: &Core,
        updates: &Receiver<CallUpdate>,
        deadline: Option<Instant>,
    ) -> Option<Result<Payload, CallError>> {
        let Call { end, number: call, to, .. } = *self;
        let mut handled_by = None;
        loop {
            let check = Instant::now() + LIVENESS_INTERVAL;
            match updates.recv_deadline(check.min(deadline.unwrap_or(check))) {
                Ok(CallUpdate::HandlerStarted(route)) => handled_by = Some(route),
                Ok(CallUpdate::HandlerReturned) => handled_by = None,
                Ok(CallUpdate::Reply(reply)) => return Some(reply),
                Err(RecvTimeoutError::Disconnected) if handled_by.is_none() => return None,
                Err(RecvTimeoutError::Timeout) if call::has_passed(deadline) => {
                    trace::event(events::GiveUp { end, call, bytes: 0, to: Some(to) });
                    return None;
                }
                Err(RecvTimeoutError::Timeout)
                    if handled_by.as_ref().is_none_or(|route| network.is_current(route)) => {}
                Err(_) => {
                    trace::event(events::Dead { end, call, bytes: 0, to: Some(to) });
                    return None;
                }
            }
        }
    }
}

impl Message {
    /// Returns the number of the caller's [clock](labrt::clocks::current).
    pub fn caller(&self) -> Option<usize> {
        self.call.caller_clock
    }

    /// Returns the called server; see [`labrt::thread::on_behalf_of`].
    pub fn callee(&self) -> Option<usize> {
        self.call.callee
    }

    /// Returns whether this is a reply, which goes from the callee to the caller.
    pub fn is_reply(&self) -> bool {
        self.is_reply
    }

    /// Returns the full name of the method.
    pub fn method(&self) -> &str {
        &self.call.method
    }

    /// Returns the content as possibly truncated JSON, if the run is recorded.
    pub fn content(&self) -> Option<&str> {
        self.payload.content()
    }

    /// Returns the encoded arguments or reply.
    pub fn bytes(&self) -> Vec<u8> {
        self.payload.clone().into_bytes()
    }

    /// Delivers the message. A request goes to the current server of that name, even after a
    /// restart. Returns false, and drops the message, if its receiver is gone.
    pub fn deliver(self) -> bool {
        if self.is_reply {
            if self.notify_caller(CallUpdate::Reply(Ok(self.payload.clone()))) {
                return true;
            }
        } else if let Some((route, server)) = self.route() {
            let name = format!("{}/{}", route.name, self.call.method);
            thread::on_behalf_of(route.incarnation.owner, || {
                thread::go(name, move || self.run_handler(&route, &server));
            });
            return true;
        }
        self.lose();
        false
    }

    /// Loses the message. Its call fails 20 ms later on the caller's clock.
    pub fn lose(self) {
        let Call { end, number: call, to, caller_server, .. } = self.call;
        let bytes = self.payload.size();
        thread::on_behalf_of(caller_server, || match self.is_reply {
            true => trace::event(events::DropReply { end, call, bytes, to: Some(to) }),
            false => trace::event(events::DropRequest { end, call, bytes, to: Some(to) }),
        });
    }

    /// Fails the call, but leaves the message in flight.
    pub fn fail_call(&mut self) {
        self.updates = None;
    }

    /// Returns a copy of a request. Nobody waits for its reply. Returns `None` for a reply, because
    /// a call returns only once, and if the network is closed.
    pub fn copy(&self) -> Option<Message> {
        if self.is_reply {
            return None;
        }
        let Call { end, to, caller_server, .. } = self.call;
        let number = self.call.network.upgrade()?.accept(end, self.payload.size()).ok()?.number;
        thread::on_behalf_of(caller_server, || {
            call::record_request(end, number, Some(to), self.method(), &self.payload);
        });
        let call = Call { number, ..self.call.clone() };
        Some(Message { call, is_reply: false, payload: self.payload.clone(), updates: None })
    }

    fn route(&self) -> Option<(Route, Arc<Server>)> {
        let Call { network, end, to, name, .. } = &self.call;
        let target = network.upgrade()?.server(name)?;
        let incarnation = Arc::clone(&target.incarnation);
        let ingress = <_>::default();
        let route = Route { end: *end, server_id: *to, name: name.clone(), incarnation, ingress };
        Some((route, target))
    }

    /// Runs the handler of a request, and posts the reply if the server still runs.
    fn run_handler(self, route: &Route, server: &Server) {
        let Call { network, number, method, caller_label, .. } = &self.call;
        self.notify_caller(CallUpdate::HandlerStarted(route.clone()));
        let to = route.server_id;
        trace::event(events::Deliver { to, call: *number, bytes: self.payload.size() });
        if let Some(request) = self.payload.describe_request(method, || caller_label.clone()) {
            last_received::record_request(request, &self.payload);
        }
        match server.answer(method, self.payload.clone()) {
            Ok(payload) if network.upgrade().is_some_and(|network| network.is_current(route)) => {
                call::record_reply_sent(*number, &payload);
                self.notify_caller(CallUpdate::HandlerReturned);
                Message { is_reply: true, payload, ..self }.send_to_inbox();
            }
            Ok(_) => {}
            Err(error) => _ = self.notify_caller(CallUpdate::Reply(Err(error))),
        }
    }

    /// Sends an update to the caller, and returns whether it is still waiting.
    fn notify_caller(&self, updates: CallUpdate) -> bool {
        self.updates.as_ref().is_some_and(|caller| caller.send(updates).is_ok())
    }

    fn send_to_inbox(self) {
        if let Some(network) = self.call.network.upgrade()
            && let Some(inbox) = network.inbox.get()
        {
            inbox(self);
        }
    }
}

impl fmt::Debug for Message {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Message")
            .field("method", &self.call.method)
            .field("is_reply", &self.is_reply)
            .finish_non_exhaustive()
    }
}
