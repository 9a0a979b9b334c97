//! Defines the events that `dslogs --command` shows for an entry of a replicated log.

use super::step::Step;
use super::topic::Topic;

/// An event in the history of a log entry.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Event {
    Step(Step),
    /// Another debug line of a server that mentions the entry.
    Mention(Mention),
    TestAction(String),
}

/// A debug line that mentions an entry, but that is not a step.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Mention {
    /// The server that the line begins with.
    pub(crate) server: usize,
    pub(crate) topic: Topic,
    /// The text after the server.
    pub(crate) text: String,
}
