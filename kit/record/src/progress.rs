//! The stored summary of a run that stopped making progress. Times are in nanoseconds.

use serde::{Deserialize, Serialize};

/// The period without progress at the end of a run. Each list is sorted by importance.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct PeriodWithoutProgress {
    /// When it begins: mostly at the last fault, or at the last result of a client.
    pub since: u64,
    /// For a service with clients: the time from which `links` count calls.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub counted_since: Option<u64>,
    /// Whether a service without `links` has had no call of a consensus layer either.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub lacks_consensus: bool,
    /// The servers that the test waits for.
    pub behind: Vec<u64>,
    /// The operation that the test waits for; earlier releases list its threads too. Alternatively,
    /// a test call that had no effect and its RPCs, or a typical slow operation and its steps.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub chain: Vec<String>,
    /// Whether the chain is about a call without effect, or about a caller of a killed server. Then
    /// there are no links and states.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub has_returned: bool,
    /// Whether the failure is a cycle of waiting threads. Then a report shows only the chain and
    /// the history.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_cycle: bool,
    /// What has led to the wait. Each list has a heading, and then its sentences.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub history: Vec<Vec<String>>,
    /// Sentences about the faults.
    pub situation: Vec<String>,
    /// The calls that go on until the end.
    pub links: Vec<Link>,
    /// One sentence about the consensus layer inside the groups of a service.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub inside: Option<String>,
    /// For each other method: its last call. Calls that a fault blocks at the end do not count.
    pub stopped: Vec<Link>,
    /// The states of the servers at the end.
    pub fields: Vec<Field>,
    /// The `Instant`s of these states that have long passed, as in `deadline: S1 6.10 s ago`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub overdue: Vec<String>,
    /// Sentences about the threads that have ended. Earlier releases list stuck ones too.
    pub threads: Vec<String>,
    /// The source lines at which threads wait.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub waits: Vec<Wait>,
    /// Only from earlier releases: a sentence that repeats the end of the chain.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub chain_end: Option<String>,
    /// If the failure is a cost: a sentence that quotes the longest field of the servers.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub longest_field: Option<String>,
}

/// The threads that wait or poll at one source line.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct Wait {
    /// The source line.
    pub site: String,
    /// Whose threads these are, such as `S1 S2` or `client 0`.
    pub owners: String,
    /// The number of threads. It is 0 for handlers that return after their timeout.
    pub count: usize,
    /// What the oldest of them waits in, such as `Condvar::wait` or `a polling loop`.
    pub what: String,
    /// When that wait began, if it is known.
    pub since: Option<u64>,
    /// The servers that have waited so long, if the others have not.
    pub since_on: String,
}

/// The calls of one method from one caller to one server. In a service, the caller and the server
/// may each be several servers of a replica group.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct Link {
    /// The caller: a server such as `S0`, servers such as `S3 S4 of server-100`, or a client.
    pub from: String,
    /// The server, if it is known and the only one.
    pub to: Option<u64>,
    /// In a service with several groups: the group that is called.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub callee: Option<String>,
    /// The method, without its service.
    pub method: String,
    /// The call site of the latest call.
    pub site: String,
    /// The time of the latest call.
    pub last: u64,
    /// The mean time between two calls; 0 if there is only one, and for a service's own calls.
    pub interval: u64,
    /// The requests. If nearly all are equal to the last one, only these and their outcomes count.
    pub requests: Messages,
    /// The number of earlier calls that the other fields leave out, because nearly all requests
    /// are equal to the last one.
    #[serde(skip_serializing_if = "is_zero")]
    pub omitted: u64,
    /// How many of the last requests are equal.
    pub equal: u64,
    /// The replies, by their flags and variants. The most frequent are first.
    pub replies: Vec<Messages>,
    /// In a service: each server, if it is known, with its last reply or the lack of one.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub last_outcomes: Vec<(Option<u64>, String)>,
    /// If these calls succeed and do not explain the failure: a typical reply, for a single line.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub routine_reply: Option<String>,
    /// The number of calls that have returned without a reply.
    pub failed: u64,
    /// The other callers and servers whose calls of this method mostly get the same kind of reply.
    pub similar: Vec<(String, Option<u64>)>,
}

/// A summary of several messages.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct Messages {
    /// The number.
    pub count: u64,
    /// Each is `name=value`, or `name=first … last` if the value has moved. A value that it has
    /// had in between may stand in the middle.
    pub fields: Vec<String>,
}

/// A field in the descriptions of the servers.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct Field {
    /// The name.
    pub name: String,
    /// The servers that have it, and their values. A long value is summarised.
    pub values: Vec<(u64, String)>,
    /// The lines of the locks under which it has changed, the latest first.
    pub sites: Vec<String>,
}

fn is_zero(count: &u64) -> bool {
    *count == 0
}
