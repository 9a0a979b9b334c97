//! Defines the protocol by which `lab search` and the `lab play` prompt query a test binary.
//!
//! With the variable [`SERVE`], the test [`PLAYER`](crate::scenario::PLAYER) reads a [`Question`] from
//! each line of its input, and prints [`Answer`]s between whatever the lab's code prints. Both sides
//! are built from the same workspace, and nobody stores these messages.

use serde::{Deserialize, Serialize};

use crate::FailureKind;

/// The variable that makes the player answer questions.
pub const SERVE: &str = "SCENARIO_QUESTIONS";

/// The command with which a found scenario begins, so that it passes on corrected code.
pub const ALLOW_REFUSALS: &str = "allow refusals";

/// Marks an answer in the output. It may follow an unterminated line of the code under test.
const ANSWER_MARKER: &str = "\u{1e}answer ";

/// A task for the player.
#[derive(Debug, Serialize, Deserialize)]
pub enum Question {
    /// Generates and plays random commands, except those in `without`. The seed determines them.
    Draw {
        /// The seed of the lines and of the run.
        seed: u64,
        /// The commands that need an unimplemented part of the lab.
        without: Vec<String>,
    },
    /// Plays these lines.
    Play {
        /// The seed of the run.
        seed: u64,
        /// The size of the cluster.
        servers: usize,
        /// The commands after `servers`.
        lines: Vec<String>,
    },
    /// Asks which words can continue a line.
    Complete {
        /// The scenario before this line.
        scenario: String,
        /// The whole words of the line.
        words: Vec<String>,
    },
}

/// What the player reports. The process may abort at any time, so each line comes before it runs.
#[derive(Debug, Serialize, Deserialize)]
pub enum Answer {
    /// The cluster starts with this size.
    Servers(usize),
    /// This line begins.
    Line(Line),
    /// The run has ended. If it ended early, its last command is the cause.
    End(End),
    /// The words that can continue a line.
    Words(Vec<String>),
    /// The lab defines no commands to sample from.
    NoSearch,
}

/// A line that was played.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Line {
    /// The command.
    pub text: String,
    /// Commands that are easier to read, and may have the same effect.
    pub plainer: Vec<String>,
}

/// How a run has ended.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum End {
    /// All lines have passed.
    Passed,
    /// A command was rejected: it could not reach its goal. This is not a failure.
    Refused,
    /// The servers have made more calls than a search can afford.
    Flooded,
    /// The run has reached a `todo!` of the part with this command.
    Unwritten(String),
    /// The run has failed, and this text says how.
    Failed(FailureKind, String),
}

impl Answer {
    /// Returns the answer as a line of the output.
    pub fn line(&self) -> String {
        format!("{ANSWER_MARKER}{}\n", serde_json::to_string(self).expect("an answer has no maps"))
    }

    /// Returns the answer with which a line of the output ends.
    pub fn of(line: &str) -> Option<Answer> {
        serde_json::from_str(line.rsplit_once(ANSWER_MARKER)?.1).ok()
    }
}
