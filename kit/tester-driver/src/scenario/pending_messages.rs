//! Stores a scenario's undelivered messages.

use std::fmt;

use labrpc::Message;
use labrt::time::Duration;

use super::participants::name;

/// The number of characters that a line keeps at each end of a message.
const HEAD_TAIL_CHARS: usize = 80;

/// Selects pending messages.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Messages {
    /// The message with this number.
    Number(u64),
    /// The requests and replies from the first party to the second.
    Link(usize, usize),
    /// The messages that `copy` has made.
    Copies,
    /// All messages.
    All,
}

pub(super) struct Envelope {
    pub(super) message: Message,
    /// Identifies the message in frames.
    pub(super) id: u64,
    /// How long it has travelled during `flow`.
    pub(super) age: Duration,
    /// How long it has been held during `flow` since another call has used its link.
    pub(super) idle_time: Duration,
    /// Assigned only if the message outlasts a command, to keep the numbers small.
    pub(super) number: Option<u64>,
    pub(super) is_held: bool,
    pub(super) is_copy: bool,
    /// Whether this is a request that a callee has sent to its caller while it handled the call.
    pub(super) is_callback: bool,
}

impl Envelope {
    /// Returns the caller and the callee.
    pub(super) fn endpoints(&self) -> (usize, usize) {
        let parties = self.message.caller().zip(self.message.callee());
        parties.expect("in a scenario, only servers and the clients of `Stage::spawn` make calls")
    }

    /// Returns the sender and the receiver.
    pub(super) fn route(&self) -> (usize, usize) {
        let (caller, callee) = self.endpoints();
        if self.message.is_reply() { (callee, caller) } else { (caller, callee) }
    }

    pub(super) fn matches(&self, messages: Messages) -> bool {
        match messages {
            Messages::Number(number) => self.number == Some(number),
            Messages::Link(from, to) => self.route() == (from, to),
            Messages::Copies => self.is_copy,
            Messages::All => true,
        }
    }

    pub(super) fn numbered_label(&self) -> String {
        let number = self.number.map_or_default(|number| number.to_string());
        format!("{number:>3} {}", self.label())
    }

    /// Names the sender, the receiver and the method.
    pub(super) fn label(&self) -> String {
        let (from, to) = self.route();
        let reply = if self.message.is_reply() { " reply" } else { "" };
        format!("{} → {} {}{reply}", name(from), name(to), self.method())
    }

    pub(super) fn method(&self) -> String {
        let request = self.message.content().filter(|_| !self.message.is_reply());
        let (method, _) =
            record::variant::named(self.message.method(), request.unwrap_or_default());
        method.rsplit('.').next().unwrap_or_default().to_owned()
    }
}

impl fmt::Display for Envelope {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let content = story::message(self.message.content().unwrap_or_default());
        write!(
            f,
            "{}: {}",
            self.numbered_label(),
            printing::with_hashed_middle(&content, HEAD_TAIL_CHARS)
        )
    }
}

/// The pending messages, oldest first. Dropping one is a simulator operation, so no method does.
#[derive(Default)]
pub(super) struct MessageQueue {
    pub(super) envelopes: Vec<Envelope>,
    pub(super) total_sent: u64,
    pub(super) last_id: u64,
    last_number: u64,
}

impl MessageQueue {
    pub(super) fn push(&mut self, message: Message, is_copy: bool) {
        self.last_id += 1;
        self.envelopes.push(Envelope {
            message,
            id: self.last_id,
            age: Duration::ZERO,
            idle_time: Duration::ZERO,
            number: None,
            is_held: false,
            is_copy,
            is_callback: false,
        });
    }

    /// Lets the messages up to this id travel, and updates the idle time of the held ones.
    pub(super) fn add_age(&mut self, last_id: u64, time: Duration) {
        let mut used_links = Vec::new();
        for envelope in &mut self.envelopes {
            if envelope.id <= last_id && !envelope.is_held {
                envelope.age += time;
                used_links.push(envelope.endpoints());
            }
        }
        for held in self.envelopes.iter_mut().filter(|envelope| envelope.is_held) {
            let is_used = used_links.contains(&held.endpoints());
            held.idle_time = if is_used { Duration::ZERO } else { held.idle_time + time };
        }
    }

    pub(super) fn take(&mut self, is_chosen: &dyn Fn(&Envelope) -> bool) -> Vec<Envelope> {
        self.envelopes.extract_if(.., |envelope| is_chosen(envelope)).collect()
    }

    /// Numbers the new messages and returns them. The order of the senders' threads depends on the
    /// seed, so the numbers follow the links.
    pub(super) fn assign_ids(&mut self) -> &[Envelope] {
        self.envelopes
            .sort_by_key(|envelope| (envelope.number.unwrap_or(u64::MAX), envelope.route()));
        let first = self.envelopes.partition_point(|envelope| envelope.number.is_some());
        for envelope in &mut self.envelopes[first..] {
            self.last_number += 1;
            envelope.number = Some(self.last_number);
        }
        &self.envelopes[first..]
    }
}
