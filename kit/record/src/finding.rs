//! Describes a test failure as structured data: its kind, and the failed check's evidence.

use std::fmt::{Debug, Display};

use serde::{Deserialize, Serialize};

use crate::Diagnosis;
use crate::bundle::Operation;

const HEAD_TAIL_CHARS: usize = 200;

/// How a run has failed. In JSON, the names are in snake case.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum FailureKind {
    /// A client, a service or a job has got a wrong result.
    WrongResult,
    /// The history of the clients is not linearizable.
    WrongHistory,
    /// Servers contradict each other, such as two leaders of one term.
    Disagreement,
    /// A server has done what its protocol forbids, such as a commit without a majority.
    Violation,
    /// A server's state view violates an invariant: see [`Finding::breach`].
    BrokenRule,
    /// Something that must happen has not happened in time.
    NoProgress,
    /// A call of the test has returned without its effect. [`Finding::waiting`] has the functions.
    NoEffect,
    /// A thread or an object of a server is still there long after its kill.
    OutlivesKill,
    /// The servers need too many calls or bytes, or too much memory or time.
    TooCostly,
    /// A plain assertion of a test has failed.
    Assertion,
    /// The code under test has panicked.
    Panic,
    /// The run has reached a `todo!`.
    Todo,
    /// Threads wait for each other.
    Deadlock,
    /// The test has not ended within its limit, on the run's clock.
    TimeLimit,
    /// More threads are alive than a simulation allows.
    TooManyThreads,
    /// A thread computes, blocks or recurses without end, outside the simulator's control.
    Stuck,
    /// Two runs of one seed differ.
    NotDeterministic,
    /// The test cannot run with these options.
    NotRun,
    /// A process has ended without a result.
    Crashed,
    /// A tool has ended the test's process, because its time on the wall clock was over.
    TimedOut,
    /// The test's process has exceeded a limit of the grader's sandbox.
    Exceeded,
    /// The machine could not give the test what its limits allow.
    Shortage,
    /// The report of the run is damaged, or the tester has not written it.
    Forged,
    /// The kind is not recorded, or a later release has added it.
    #[default]
    #[serde(other)]
    Unknown,
}

impl FailureKind {
    /// Returns whether a result was wrong. Which check notices this first is a matter of luck.
    pub fn is_about_result(self) -> bool {
        matches!(self, FailureKind::WrongResult | FailureKind::WrongHistory)
    }

    /// Returns whether the process may end before libtest prints the output that it has captured.
    pub fn ends_process(self) -> bool {
        matches!(self, FailureKind::Crashed | FailureKind::Stuck | FailureKind::TimedOut)
    }

    /// Returns whether a thread that waits or spins could be the cause. It never makes a value wrong.
    pub fn may_be_due_to_waits(self) -> bool {
        use FailureKind::{BrokenRule, Disagreement, Panic, Violation};
        !self.is_about_result() && !matches!(self, Disagreement | Violation | BrokenRule | Panic)
    }
}

/// A structured test failure: its kind, and the evidence that the failed check had.
///
/// ```
/// use record::{FailureKind, Finding};
///
/// let finding = Finding::new(FailureKind::WrongResult).key("k").expected("a").found("ab");
/// assert_eq!(finding.found.as_deref(), Some(r#""ab""#));
/// ```
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
#[must_use]
pub struct Finding {
    /// The kind of the failure.
    pub kind: FailureKind,
    /// What the report says first. The tester adds this to the results that it stores.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub diagnosis: Option<Diagnosis>,
    /// The file and line of the check. Unlike the panic location, it is the same in all tests.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub check: Option<String>,
    /// The key, or the name of a lock or a file.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub key: Option<String>,
    /// The expected value or the limit, in `Debug` format. Long values are truncated.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub expected: Option<String>,
    /// The value that the check has found instead, in the same form.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub found: Option<String>,
    /// The index in a log, or the number of an instance, a view, a configuration or a task.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub index: Option<u64>,
    /// The term.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub term: Option<u64>,
    /// The shard.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub shard: Option<u64>,
    /// The number of the client.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub client: Option<u64>,
    /// The servers, with the numbers that they have in the trace.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub servers: Vec<u64>,
    /// What waits, or what the test waits for: threads, calls, or the task of a `todo!`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub waiting: Vec<String>,
    /// The numbers of the threads in `waiting`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub threads: Vec<u64>,
    /// Where each of these threads waits, as `file:line`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub places: Vec<String>,
    /// The operations that cannot be linearized. Two that contradict each other come first.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub operations: Vec<Operation>,
    /// The sentence of the message that says which operations are wrong, if it is not the first.
    #[serde(skip)]
    pub reason: Option<String>,
    /// The names of the causes that the test has proved, such as `persistence`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub causes: Vec<String>,
    /// Inferred causes and advice, the most specific first. Unlike the other fields, they may be
    /// wrong. A report prints at most two, after the facts.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub hints: Vec<String>,
    /// The rules that the test checks.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub rules: Vec<Rule>,
    /// The first invariant violation in a server's state view.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub breach: Option<InvariantViolation>,
    /// Whether the check assumes timely servers, for example that no election begins. In real
    /// time, a busy machine can then fail correct code.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub timed: bool,
    /// Whether the check is about when something happens, such as a late ping. Its failure then
    /// proves no violation of safety, whatever its kind.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub checks_timing: bool,
    /// Whether the test has invariants for a state view, but no server provided one.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub lacks_view: bool,
    /// A mutable static that the simulated processes have shared, with its source line.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub shared_static: Option<String>,
    /// Whether the seed reproduces the run only on Linux.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub needs_linux: bool,
    /// The writes that explain a wrong result, the most important first.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub writes: Vec<SuspectWrite>,
    /// What the check has compared at `servers`: `role`, `term` or `applied`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub compared: Option<String>,
}

/// A client's write that explains a wrong result.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct SuspectWrite {
    /// The time of the call, as in [`Operation::call`]. `None` if the check knows only the value.
    pub call: Option<i64>,
    /// The value, or the beginning of a long one.
    pub value: String,
    /// How it relates to the result.
    pub role: WriteRole,
}

impl SuspectWrite {
    /// Names a write.
    pub fn new(call: impl Into<Option<i64>>, value: &str, role: WriteRole) -> Self {
        let value = printing::prefix(value, HEAD_TAIL_CHARS).to_owned();
        SuspectWrite { call: call.into(), value, role }
    }
}

/// How a write relates to a wrong result.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum WriteRole {
    /// The value begins with this put.
    First,
    /// The result lacks its effect.
    Missing,
    /// The result has its effect a second time.
    Repeated,
    /// The result has its effect, although a put began after it had returned.
    Late,
    /// The result has its effect, although it returned an error.
    Rejected,
    /// It has written a key of the result. The check does not know whether it is at fault.
    Involved,
}

/// An invariant violation, and the step that caused it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct InvariantViolation {
    /// The name of the rule: a chapter and a number, as in `raft-2a:1`, or any text. It is empty if
    /// the steps do not show which rule is broken.
    pub rule: String,
    /// The server, with the number that it has in the trace.
    pub server: u64,
    /// The time of the step, in nanoseconds.
    pub nanos: u64,
    /// When it was detected, in nanoseconds. A missing save shows only at the next start.
    pub noticed: u64,
    /// Where the step took its lock, as `file:line`. `None` for the start of a server.
    pub place: Option<String>,
    /// Whether two replicas have different states at one index.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub diverged: bool,
    /// The first field in which they differ, such as `shards[3].values["k"]`, or else empty.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub field: String,
    /// Whether the evidence is what the servers' views show.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub from_view: bool,
    /// Whether the step only reveals the violation, so that `server` may be correct.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_symptom: bool,
    /// The server and the time of each further step that the check cites.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub related: Vec<(u64, u64)>,
    /// The number of the thread that took the lock. `None` for a start, and for a wrong request.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub thread: Option<u64>,
    /// The instance, if the server runs many instances of its protocol.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub index: Option<u64>,
}

/// A numbered rule of a lab.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Rule {
    /// The name of a page in `book/src/labs`, such as `raft-2a`.
    pub chapter: String,
    /// The number in the list of that page.
    pub number: u32,
}

impl Rule {
    /// Names a rule.
    pub fn new(chapter: &str, number: u32) -> Self {
        Rule { chapter: chapter.to_owned(), number }
    }
}

/// Builder methods that add evidence. Numbers may have any integer type; negative ones are ignored.
impl Finding {
    /// Creates a finding without evidence.
    pub fn new(kind: FailureKind) -> Self {
        Finding { kind, ..Finding::default() }
    }

    /// Adds the file and line of the check.
    pub fn check(self, file: &str, line: u32) -> Self {
        Finding { check: Some(format!("{}:{line}", file.replace('\\', "/"))), ..self }
    }

    /// Adds the key.
    pub fn key(self, key: impl Display) -> Self {
        Finding { key: Some(key.to_string()), ..self }
    }

    /// Adds [involved](WriteRole::Involved) writes, each with the time of its call and its text.
    pub fn writes(self, writes: &[(i64, String)]) -> Self {
        let new =
            |(call, text): &(i64, String)| SuspectWrite::new(*call, text, WriteRole::Involved);
        Finding { writes: writes.iter().map(new).collect(), ..self }
    }

    /// Returns the number of the configuration, if the check has found a shard with a wrong owner.
    pub fn wrong_configuration(&self) -> Option<u64> {
        self.index.filter(|_| self.kind == FailureKind::WrongResult && self.shard.is_some())
    }

    /// Adds the right value.
    pub fn expected(self, value: impl Debug) -> Self {
        Finding { expected: Some(truncated_debug(&value)), ..self }
    }

    /// Adds the value that the check has found.
    pub fn found(self, value: impl Debug) -> Self {
        Finding { found: Some(truncated_debug(&value)), ..self }
    }

    /// Adds the index.
    pub fn index<N: Copy + TryInto<u64>>(self, index: &N) -> Self {
        Finding { index: to_u64(index), ..self }
    }

    /// Adds the term.
    pub fn term<N: Copy + TryInto<u64>>(self, term: &N) -> Self {
        Finding { term: to_u64(term), ..self }
    }

    /// Adds the shard.
    pub fn shard<N: Copy + TryInto<u64>>(self, shard: &N) -> Self {
        Finding { shard: to_u64(shard), ..self }
    }

    /// Adds the client.
    pub fn client<N: Copy + TryInto<u64>>(self, client: &N) -> Self {
        Finding { client: to_u64(client), ..self }
    }

    /// Adds servers.
    pub fn servers(mut self, servers: impl AsRef<[usize]>) -> Self {
        self.servers.extend(servers.as_ref().iter().filter_map(to_u64));
        self
    }

    /// Adds what the check has compared at its servers.
    pub fn compared(self, field: impl Display) -> Self {
        Finding { compared: Some(field.to_string()), ..self }
    }

    /// Says whether the check assumes timely servers.
    pub fn timed(self, timed: &bool) -> Self {
        Finding { timed: *timed, ..self }
    }

    /// Says whether the check is about when something happens.
    pub fn checks_timing(self, checks_timing: &bool) -> Self {
        Finding { checks_timing: *checks_timing, ..self }
    }

    /// Adds a possible cause, or a piece of advice.
    pub fn hint(mut self, hint: impl Display) -> Self {
        self.hints.push(hint.to_string());
        self
    }

    /// Adds something that waits, or that the test waits for.
    pub fn waiting(mut self, what: impl Display) -> Self {
        self.waiting.push(what.to_string());
        self
    }
}

fn to_u64<N: Copy + TryInto<u64>>(number: &N) -> Option<u64> {
    (*number).try_into().ok()
}

fn truncated_debug(value: &dyn Debug) -> String {
    printing::with_hashed_middle(&format!("{value:?}"), HEAD_TAIL_CHARS)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn json_omits_unset_fields() {
        let finding =
            Finding::new(FailureKind::NoProgress).index(&7usize).term(&-1).servers([0, 2]);
        let json = r#"{"kind":"no_progress","index":7,"servers":[0,2]}"#;
        assert_eq!(serde_json::to_string(&finding).unwrap(), json);
        assert_eq!(serde_json::from_str::<Finding>(json).unwrap(), finding);
    }

    #[test]
    fn unknown_kinds_and_fields_are_accepted() {
        let finding: Finding =
            serde_json::from_str(r#"{"kind":"new","rule":3,"key":"k"}"#).unwrap();
        assert_eq!(finding, Finding::new(FailureKind::Unknown).key("k"));
    }

    #[test]
    fn a_long_value_keeps_its_ends() {
        let value = format!("a{}z", "é".repeat(1_000_000));
        let found = Finding::new(FailureKind::WrongResult).found(value).found.unwrap();
        assert!(found.starts_with("\"aé") && found.ends_with("éz\"") && found.len() < 1000);
    }
}
