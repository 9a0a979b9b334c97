//! Defines the frames of a scenario: the pictures that `lab play --web` draws.
//!
//! If [`FIRST_LINE`] is set, the [player](crate::scenario) prints frames between its events. A frame
//! belongs to the latest `Event::Line`, and each line has at least one. What the lab's code prints
//! belongs to the next frame. The tools pass frames on as JSON, so only the page reads them.
//!
//! The first frame is complete. Unless its line is `servers`, it shows the state before that line.
//! Each later one has only the parties that have changed, and describes only the new messages.

use serde::Serialize;

/// The variable with the number of the first line that gets frames.
pub const FIRST_LINE: &str = "SCENARIO_FRAMES";

/// If this variable is set, the fields that are documented as private stay empty.
pub const OMIT_PRIVATE: &str = "SCENARIO_OMIT_PRIVATE";

/// How many milliseconds a message travels during the command `flow`.
pub const LATENCY_MS: u64 = 20;

/// In the value of a field, an `Instant` is this character and its time in milliseconds.
pub const INSTANT_MARKER: char = '⏱';

/// Marks a frame in the output. It may follow an unterminated line of the code under test.
const MARKER: &str = "\u{1e}frame ";

/// The state of a scenario at one moment.
#[derive(Debug, Default, Serialize)]
#[non_exhaustive]
pub struct Frame {
    /// How many milliseconds the clocks have run since the line began.
    pub ms: u64,
    /// The time on the clock of each party, in milliseconds. Servers come before clients.
    pub clocks_ms: Vec<u64>,
    /// The parties that have changed. Servers come before clients.
    pub parties: Vec<Party>,
    /// The groups of parties that can reach each other. Empty if there is no partition.
    pub partition: Vec<Vec<String>>,
    /// The new messages. Each of them is also in `arrived`, `lost` or `waiting`.
    pub sent: Vec<Message>,
    /// The ids of the messages that have arrived since the previous frame.
    pub arrived: Vec<u64>,
    /// The ids of the messages that were lost since the previous frame.
    pub lost: Vec<u64>,
    /// All undelivered messages.
    pub waiting: Vec<Waiting>,
    /// What the command says, such as `a gets index 1 in term 1`.
    pub remarks: Vec<String>,
    /// New warnings about the script or the code. Private.
    pub warnings: Vec<String>,
    /// Why the scenario stops in this line. Only the last frame can have it.
    pub stop: Option<Stop>,
}

/// A server or a client.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Party {
    /// Its name in commands, such as `S0` or `C1`.
    pub name: String,
    /// Whether it is a client.
    pub is_client: bool,
    /// Whether it has crashed.
    pub is_down: bool,
    /// Whether it believes that it leads.
    pub leads: bool,
    /// Its term or ballot, which gives it a colour.
    pub epoch: Option<u64>,
    /// A few short lines beside it, such as `term 2` and `voted S1`.
    pub caption: Vec<String>,
    /// Why the picture lacks some of its state, such as `no view` or `view is locked`.
    pub notice: Option<&'static str>,
    /// How many entries at the start of its log are as before. `log` leaves them out.
    pub log_offset: usize,
    /// Its log. The first entry has the index `log_offset + 1`.
    pub log: Vec<Entry>,
    /// The label and the command of each action that applies. `$` stands for a new word.
    pub actions: Vec<(String, String)>,
    /// The names and values in its `describe`. Private.
    pub fields: Vec<(String, String)>,
}

/// An entry of a log.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Entry {
    /// Its term, if the server shows it.
    pub epoch: Option<u64>,
    /// Its command.
    pub text: String,
    /// How far it has come.
    pub status: Status,
}

/// How far an entry has come, as its server knows.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Status {
    /// It may still be overwritten.
    Stored,
    /// It is committed, but not applied.
    Committed,
    /// The server has applied it.
    Applied,
    /// A snapshot has replaced it.
    Snapshot,
}

/// A request or a reply.
#[derive(Debug, Serialize)]
pub struct Message {
    /// Identifies it in frames. A replay gives it the same id.
    pub id: u64,
    /// The name of its sender.
    pub from: String,
    /// The name of its receiver. A server that calls itself is both sender and receiver.
    pub to: String,
    /// The method, without its service.
    pub method: String,
    /// Whether it is a reply. Only a request can be copied.
    pub is_reply: bool,
    /// Whether it is a reply that seems to say no, such as `success=false`.
    pub is_rejection: bool,
    /// The names and values of its fields. A long value lacks its middle.
    pub fields: Vec<(String, String)>,
}

/// An undelivered message.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Waiting {
    /// The id of its [`Message`].
    pub id: u64,
    /// Its number in commands. It gets one at the end of the line that has sent it.
    pub number: Option<u64>,
    /// How far it has travelled, out of [`LATENCY_MS`].
    pub age_ms: u64,
    /// Whether `hold` has put it aside.
    pub is_held: bool,
    /// Whether a partition is in its way, or its receiver is down. Delivering it would lose it.
    pub is_blocked: bool,
}

/// Why a scenario stops before its end.
#[derive(Debug, Serialize)]
pub struct Stop {
    /// Whether a command has only missed its goal, which can happen to correct code.
    pub is_refusal: bool,
    /// The reason in one line, without its evidence.
    pub headline: String,
    /// The names of the parties that the failure is about.
    pub parties: Vec<String>,
    /// The line of the lab's code that has panicked, waits or loops, as `file:line`. Private.
    pub location: Option<String>,
}

impl Frame {
    /// Returns the frame as a line of the output.
    pub fn line(&self) -> String {
        format!("{MARKER}{}\n", serde_json::to_string(self).expect("a frame has no maps"))
    }

    /// Splits a line of the output into other text and the JSON of a frame.
    #[inline]
    pub fn split(line: &str) -> (&str, Option<&str>) {
        match line.rsplit_once(MARKER) {
            Some((text, json)) => (text, Some(json)),
            None => (line, None),
        }
    }
}

impl Party {
    /// Adds an action.
    pub fn offer(&mut self, label: &str, command: String) {
        self.actions.push((label.to_owned(), command));
    }
}
