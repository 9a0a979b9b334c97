//! The contents of a bundle's `story.json`. Times are in nanoseconds.

use serde::{Deserialize, Serialize};

/// A selection of the steps before a failure. The crate `story` chooses and prints them.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct Story {
    /// The chosen steps, in the order of time.
    pub steps: Vec<Passage>,
    /// The number of the other steps before `end`.
    pub left_out: usize,
    /// The time of the wrong result, of the broken rule, or else of the failure.
    pub end: u64,
    /// For a panic or a broken rule: its thread and its lines of code.
    pub place: Option<String>,
    /// The servers that have a name.
    pub names: Vec<(u64, String)>,
    /// The states of the servers at `end`, as far as they fit into a report.
    pub states: Vec<(u64, String)>,
    /// When these states were read. This is before `end` if a server is down or locked.
    pub seen: Vec<(u64, u64)>,
    /// From `lab explain`: the beginning and the end of the deciding moment.
    pub deciding: Option<(u64, u64)>,
    /// From `lab explain`: how the risk of the failure rises.
    pub risks: Vec<Risk>,
    /// In place of steps and states, if the run has made no progress.
    pub stretch: Option<crate::progress::Stretch>,
    /// If the steps are the life of a key.
    #[doc(hidden)]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub life: Option<Life>,
    /// In place of steps and states, if the test has told the failure itself.
    #[doc(hidden)]
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub account: Vec<String>,
}

/// The key that a story is about, and the calls that it only counts.
#[doc(hidden)]
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct Life {
    /// The key, as messages show it.
    pub key: String,
    /// Whether the service has keys. Then the empty key is one of them.
    #[doc(hidden)]
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub has_keys: bool,
    /// Its shard, if the service has shards.
    pub shard: Option<u64>,
    /// The number of calls about the key or the shard that seem refused, and are left out.
    pub refused: usize,
    /// The calls of the layer below, in the group that has answered. Only older files have them.
    pub inside: Vec<Inside>,
}

/// The calls of one method inside a group.
#[doc(hidden)]
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct Inside {
    /// The method.
    pub method: String,
    /// The number of calls.
    pub count: usize,
    /// The time of the last call.
    pub last: u64,
    /// The server that has made it.
    pub caller: u64,
}

/// A step of a story.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct Passage {
    /// The time. For a call, this is when its request arrives.
    pub t: u64,
    /// The number among all steps of the run, from 1.
    pub number: usize,
    /// What happens. A second line says what changes.
    pub text: String,
    /// The same with fewer fields, for a report. Empty in older files.
    pub brief: String,
    /// 0 for the step that is most important, 1 for the next, and so on.
    pub rank: usize,
    /// The servers that take part.
    pub servers: Vec<u64>,
    /// For a call that has reached the network: the time of its event `send`.
    pub sent: Option<u64>,
}

/// How many runs have failed in the same way with other random numbers from a time on.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Risk {
    /// The time.
    pub t: u64,
    /// The number of runs that have failed.
    pub failed: u64,
    /// The number of all runs.
    pub tries: u64,
}

impl Story {
    /// Returns the contents of the file.
    pub fn file(&self) -> String {
        serde_json::to_string(self).expect("numbers and strings serialize to JSON") + "\n"
    }
}
