//! The messages that wait.

use std::fmt;

use labrpc::Message;

use super::party::name;

/// The number of characters that a line keeps at each end of a message.
const KEPT: usize = 80;

/// A choice among the messages.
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

/// A message, and what the scenario knows about it.
pub(super) struct Letter {
    pub(super) message: Message,
    /// Only a message that outlasts a command gets a number. So the numbers stay small.
    pub(super) number: Option<u64>,
    pub(super) is_held: bool,
    pub(super) is_copy: bool,
    /// Whether this is a request that a callee has sent to its caller while it handled the call.
    pub(super) is_callback: bool,
}

impl Letter {
    pub(super) fn new(message: Message) -> Self {
        Letter { message, number: None, is_held: false, is_copy: false, is_callback: false }
    }

    /// Returns the caller and the callee.
    pub(super) fn call(&self) -> (usize, usize) {
        let parties = self.message.caller().zip(self.message.callee());
        parties.expect("in a scenario, only servers and the clients of `Stage::spawn` make calls")
    }

    /// Returns the sender and the receiver.
    pub(super) fn link(&self) -> (usize, usize) {
        let (caller, callee) = self.call();
        if self.message.is_reply() { (callee, caller) } else { (caller, callee) }
    }

    pub(super) fn is_among(&self, messages: Messages) -> bool {
        match messages {
            Messages::Number(number) => self.number == Some(number),
            Messages::Link(from, to) => self.link() == (from, to),
            Messages::Copies => self.is_copy,
            Messages::All => true,
        }
    }

    /// Describes the message without its content.
    pub(super) fn heading(&self) -> String {
        let number = self.number.map(|number| number.to_string()).unwrap_or_default();
        format!("{number:>3} {}", self.label())
    }

    /// Names the sender, the receiver and the method.
    pub(super) fn label(&self) -> String {
        let (from, to) = self.link();
        let request = self.message.content().filter(|_| !self.message.is_reply());
        let (method, _) =
            record::variant::named(self.message.method(), request.unwrap_or_default());
        let method = method.rsplit('.').next().unwrap_or_default();
        let reply = if self.message.is_reply() { " reply" } else { "" };
        format!("{} → {} {method}{reply}", name(from), name(to))
    }
}

impl fmt::Display for Letter {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let content = story::message(self.message.content().unwrap_or_default());
        write!(f, "{}: {}", self.heading(), printing::without_middle(&content, KEPT))
    }
}

/// All waiting messages, the oldest first. To drop a message is an operation, so no method does.
#[derive(Default)]
pub(super) struct Mail {
    pub(super) letters: Vec<Letter>,
    /// How many messages there have been.
    pub(super) count: u64,
    last_number: u64,
}

impl Mail {
    /// Removes the chosen messages.
    pub(super) fn take(&mut self, is_chosen: &dyn Fn(&Letter) -> bool) -> Vec<Letter> {
        self.letters.extract_if(.., |letter| is_chosen(letter)).collect()
    }

    /// Numbers the new messages and returns them. The order of the senders' threads depends on the
    /// seed, so the numbers follow the links.
    pub(super) fn number(&mut self) -> &[Letter] {
        self.letters.sort_by_key(|letter| (letter.number.unwrap_or(u64::MAX), letter.link()));
        let first = self.letters.partition_point(|letter| letter.number.is_some());
        for letter in &mut self.letters[first..] {
            self.last_number += 1;
            letter.number = Some(self.last_number);
        }
        &self.letters[first..]
    }
}
