//! Follows a request or a reply through a server's channels, in a recorded run.
//!
//! In an event loop, one thread gets an RPC message and *forwards* it through a channel, and a
//! different thread changes the state. So a channel message carries its sender's RPC message, and
//! the receiver's [steps](crate::steps) belong to that message until it waits again.
//!
//! A report must not name a wrong cause. So a step has no forwarded message in these cases:
//!
//! * The receiver has got several messages, and this step may publish the changes for all of them.
//! * The sender has made a step of its own, or the channel's type has no data. Such a channel only
//!   wakes the receiver.
//! * The sender is an event loop itself. What it passes on, such as an entry, has many causes.
//!
//! Nothing here is an operation of the simulator, so the run stays the same.

use std::any::Any;
use std::panic::Location;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::time::Duration;

use crate::sim::{self, Sim};
use crate::time;
use crate::trace::Declared;

crate::trace_events! {
    /// The thread forwards its request or reply through a channel. Each time has a new `number`.
    Forward = "forward" { number: u64 }

    /// From now on, the thread acts on the message that was forwarded with this `number`, or on none.
    ActOn = "act_on" { number: Option<u64> }
}

/// A request that a thread handles, or a reply that it has got.
#[derive(Debug)]
pub struct Message {
    /// The number of that thread.
    pub thread: u32,
    /// The argument of [`set_message`].
    pub content: Arc<dyn Any + Send + Sync>,
    is_request: bool,
    server: usize,
    /// Whether that thread has made a step of its own for it, or has replied.
    is_handled: AtomicBool,
}

/// The messages of one thread.
#[derive(Default)]
pub(crate) struct Messages {
    /// The message that the thread has got from the network.
    own: Option<Arc<Message>>,
    /// Whether it has forwarded `own`.
    has_forwarded: bool,
    /// The message that a different thread has forwarded to it.
    forwarded: Option<Arc<Message>>,
    /// Whether it has ever acted on such a message.
    pub(crate) is_loop: bool,
    /// See [`answer_time`].
    answer_time: Option<Duration>,
    /// How it has last received from a channel, if it has not waited since.
    last_receive: Option<Receive>,
    /// Whether it may have changed its state for a channel message, without showing that yet. A
    /// thread must show a change before it sends, so both a step and a send clear this.
    is_dirty: bool,
}

/// How a thread has received a channel message.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Receive {
    /// The message has ended a wait.
    Blocking,
    /// The thread was awake for a different reason, such as a timer or an earlier message.
    Polling,
}

impl Messages {
    fn is_handler(&self) -> bool {
        self.own.as_ref().is_some_and(|own| own.is_request)
    }
}

/// Notes that the calling thread has got a request or a reply. A handler that makes a call keeps
/// its request.
pub fn set_message(is_request: bool, content: Arc<dyn Any + Send + Sync>) {
    let Some(sim) = recorded_sim() else { return };
    let Some(server) = sim.server() else { return };
    stop_acting(sim);
    let thread = sim.current_serial();
    let message = Message { thread, content, is_request, server, is_handled: false.into() };
    sim.with_messages(|messages| {
        if is_request || !messages.is_handler() {
            messages.own = Some(Arc::new(message));
            messages.has_forwarded = false;
            messages.answer_time = None;
        }
    });
}

/// Returns the message of a different thread, if the calling thread acts on that message alone.
pub fn forwarded() -> Option<Arc<Message>> {
    recorded_sim()?.with_messages(|messages| messages.forwarded.clone())?
}

/// If the calling handler has received an answer through a channel, returns when it was sent.
pub fn answer_time() -> Option<Duration> {
    recorded_sim()?.with_messages(|messages| messages.answer_time)?
}

/// Returns whether the test [stalls](crate::stall) a thread of this server that has acted on
/// forwarded messages.
pub fn is_loop_stalled(server: usize) -> bool {
    recorded_sim().is_some_and(|sim| sim.is_loop_stalled(server))
}

/// A value in a simulated channel.
pub(crate) struct Envelope<T> {
    pub(crate) value: T,
    /// Only a recorded run has headers.
    header: Option<Box<Header>>,
}

struct Header {
    sent_at: Duration,
    /// The sender's message, and the number of its [`Forward`] event.
    message: Option<(Arc<Message>, u64)>,
}

impl<T> Envelope<T> {
    #[inline]
    pub(crate) fn new(value: T) -> Self {
        Envelope { value, header: new_header(size_of::<T>() > 0) }
    }

    #[inline]
    pub(crate) fn open(self, receive: Receive) -> T {
        if let Some(header) = self.header {
            on_receive(*header, receive);
        }
        self.value
    }
}

fn new_header(has_data: bool) -> Option<Box<Header>> {
    let sim = recorded_sim()?;
    let own = sim.with_messages(|messages| {
        messages.is_dirty = false;
        // Only the first send after a reply is about that reply. A later one may be a tick.
        if !has_data || messages.has_forwarded && !messages.is_handler() {
            return None;
        }
        messages.has_forwarded = true;
        messages.own.clone()
    })?;
    let mut header = Header { sent_at: time::peek(), message: None };
    if let Some(own) = own.filter(|own| !own.is_handled.load(Relaxed)) {
        let number = sim.forward_count.replace(sim.forward_count.get() + 1);
        note(sim, Forward { number });
        header.message = Some((own, number));
    }
    Some(Box::new(header))
}

fn on_receive(header: Header, receive: Receive) {
    let Some(sim) = recorded_sim() else { return };
    stop_acting(sim);
    let server = sim.server();
    let number = sim.with_messages(|messages| {
        if messages.is_handler() {
            messages.answer_time = Some(header.sent_at);
            return None;
        }
        let is_in_batch =
            messages.is_dirty || receive == Receive::Polling && messages.last_receive.is_some();
        messages.is_dirty = true;
        messages.last_receive = Some(receive);
        let (message, number) = header.message?;
        if is_in_batch || Some(message.server) != server || message.is_handled.load(Relaxed) {
            return None;
        }
        messages.forwarded = Some(message);
        messages.is_loop = true;
        Some(number)
    });
    if let Some(number) = number.flatten() {
        note(sim, ActOn { number: Some(number) });
    }
}

/// Called before a thread waits for new work.
#[cold]
pub(crate) fn on_wait(sim: &Sim) {
    stop_acting(sim);
    sim.with_messages(|messages| {
        messages.last_receive = None;
        messages.own.take_if(|own| !own.is_request);
    });
}

/// Called before a `try_recv`. A loop that a message has woken may look for more, find none, and
/// then publish its changes. Any other loop goes on to other work.
pub(crate) fn on_poll() {
    let Some(sim) = recorded_sim() else { return };
    let is_at_work =
        sim.with_messages(|it| it.is_dirty && it.last_receive == Some(Receive::Blocking));
    if is_at_work == Some(false) {
        stop_acting(sim);
    }
}

/// Called when a step ends, before anybody asks for its message.
#[cold]
pub(crate) fn on_step(sim: &Sim, lock: &Location<'_>) {
    if crate::is_framework(lock.file()) {
        return;
    }
    finish_own(sim);
    sim.with_messages(|messages| messages.is_dirty = false);
    // The sender may have held its own lock while it has sent.
    if forwarded().is_some_and(|message| message.is_handled.load(Relaxed)) {
        stop_acting(sim);
    }
}

/// Notes that no later step of a different thread belongs to the calling thread's message.
#[cold]
pub(crate) fn finish_own(sim: &Sim) {
    sim.with_messages(|messages| {
        if let Some(own) = &messages.own {
            own.is_handled.store(true, Relaxed);
        }
    });
}

fn stop_acting(sim: &Sim) {
    if sim.with_messages(|messages| messages.forwarded.take()).flatten().is_some() {
        note(sim, ActOn { number: None });
    }
}

#[inline]
fn recorded_sim() -> Option<&'static Sim> {
    sim::current().filter(|sim| sim.is_recorded())
}

fn note<E: Declared>(sim: &Sim, event: E) {
    sim.note_if_running(E::KIND, event.numbers(), Location::caller());
}
