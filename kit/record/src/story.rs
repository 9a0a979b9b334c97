//! The format of a failure's trace summary, stored in `story.json`. Times are in nanoseconds.

use serde::{Deserialize, Serialize};

/// A trace summary: selected steps before a failure. The `story` crate selects and formats them.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
#[doc(alias = "trace summary")]
pub struct Story {
    /// The chosen steps, in the order of time.
    pub steps: Vec<Passage>,
    /// The number of the other steps before `end`.
    pub left_out: usize,
    /// The time of the wrong result, of the invariant violation, or else of the failure.
    pub end: u64,
    /// For a panic or an invariant violation: its thread and source locations.
    pub place: Option<String>,
    /// The servers that have a name.
    pub names: Vec<(u64, String)>,
    /// The states of the servers at `end`, as far as they fit into a report.
    pub states: Vec<(u64, String)>,
    /// The same states by field, for a table. Empty in older files.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub fields: Vec<crate::progress::Field>,
    /// When these states were read. This is before `end` if a server is down or locked.
    pub seen: Vec<(u64, u64)>,
    /// From `lab explain`: the beginning and the end of the deciding moment.
    pub deciding: Option<(u64, u64)>,
    /// From `lab explain`: how the risk of the failure rises.
    pub risks: Vec<Risk>,
    /// The period without progress, if any. Replaces the steps and states.
    pub stretch: Option<crate::progress::PeriodWithoutProgress>,
    /// Set if the steps are a key history.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub life: Option<KeyHistory>,
    /// If the briefs of some steps are rows of a table: the names of its columns, aligned.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub columns: String,
    /// A custom report that the test formatted itself. Replaces the steps and states.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub account: Vec<String>,
    /// The words of a search that shows more, and the time at which it should begin.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub search: Option<(String, Option<u64>)>,
}

/// The metadata of a key history: its key, and counts of the omitted calls.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct KeyHistory {
    /// The key, as messages show it.
    pub key: String,
    /// Whether the service has keys. Then the empty key is one of them.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub has_keys: bool,
    /// Its shard, if the service has shards.
    pub shard: Option<u64>,
    /// The number of omitted calls about the key or shard that seem to have been rejected.
    pub refused: usize,
    /// The consensus layer's calls in the group that answered. Only legacy files have them.
    pub inside: Vec<Inside>,
}

/// The calls of one method inside a group.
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

/// A formatted step of a trace summary.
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
    /// The shorter form for a report. Empty in older files, and if no report has the step.
    pub brief: String,
    /// Whether a report leaves this step out.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_extra: bool,
    /// Whether this step breaks a rule or panics.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_marked: bool,
    /// 0 for the step that is most important, 1 for the next, and so on.
    pub rank: usize,
    /// The servers that take part.
    pub servers: Vec<u64>,
    /// For a call that has reached the network: the time of its event `send`.
    pub sent: Option<u64>,
}

/// How many runs fail in the same way if they get different random numbers from time `t` on.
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
