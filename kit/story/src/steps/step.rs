//! Defines a step, and the facts that belong to each kind of step.

use std::fmt;
use std::sync::Arc;

use record::description::Change;

use super::LATE_NANOS;

/// One entry of a trace summary. Times are in nanoseconds.
#[derive(Debug, Default)]
pub(crate) struct Step {
    pub(crate) t: u64,
    pub(crate) kind: Kind,
    /// Where it happens. For a call: its receiver.
    pub(crate) party: Party,
    pub(crate) thread: u64,
    pub(crate) label: Label,
    /// The arguments of a call, or else what happens. Its values and its length also affect which
    /// steps a report shows.
    pub(crate) text: String,
    /// The reply of a call, or the result of an action.
    pub(crate) reply: Option<String>,
    /// The time of the reply or result. For a stall: its latest possible end.
    pub(crate) answered_at: u64,
    pub(crate) changes: Vec<ServerChange>,
    /// The steps that have certainly led to this one.
    pub(crate) causes: Vec<usize>,
    /// The steps without which a reader cannot judge this one.
    pub(crate) context_steps: Vec<usize>,
    pub(crate) is_after_kill: bool,
    /// Whether this is a provisional loss whose request arrived after all, and so not a step.
    pub(crate) is_superseded: bool,

    // Each of the other fields belongs to only some kinds of steps.
    pub(crate) call: Option<CallInfo>,
    pub(crate) handler: HandlerInfo,
    pub(crate) continuation: Option<Continuation>,
    pub(crate) operation: Option<OperationInfo>,
    pub(crate) fault: Option<FaultInfo>,
    pub(crate) restart: Option<RestartInfo>,
    /// Whether nothing is known of a local step but its thread and its changes.
    pub(crate) is_only_change: bool,
    /// For an action: the thread of its server that has sent the value, and the line.
    pub(crate) sender: Option<String>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) enum Kind {
    /// A request arrives.
    Arrival,
    /// A request is sent, and never arrives.
    Loss,
    /// A server changes its state apart from an arrival, or one of its threads continues.
    #[default]
    Local,
    /// The changes of several steps, which the tester could not tell apart.
    Summary,
    /// The test does or sees something.
    Action,
    /// A client begins an operation, which may need many calls.
    Operation,
    Fault,
    Restart,
}

/// Groups similar steps.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Label {
    /// The method of a call, the source location of a local step, or the first words of an action.
    Name(String),
    Panic,
    Operation,
    Restart,
    Crash,
    /// A link is cut or connected again.
    Cut,
    Stall,
    /// A randomized fault begins or ends. Its effects appear in other steps.
    RandomFault,
    InterruptedWrite,
    /// A new service replaces an earlier one.
    NewService,
}

impl Default for Label {
    fn default() -> Self {
        Label::Name(String::new())
    }
}

/// A participant in a step.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum Party {
    Server(u64),
    /// The name of a thread that works for no server.
    Client(Arc<str>),
    /// The destination of a call without a route, or the location of a fault.
    #[default]
    Network,
}

impl Party {
    pub(crate) fn server(&self) -> Option<u64> {
        if let Party::Server(server) = self { Some(*server) } else { None }
    }
}

impl fmt::Display for Party {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Party::Server(server) => write!(f, "S{server}"),
            Party::Client(name) => f.write_str(name),
            Party::Network => f.write_str("(server not recorded)"),
        }
    }
}

/// A change of one field in a server's description.
#[derive(Debug)]
pub(crate) struct ServerChange {
    pub(crate) server: u64,
    pub(crate) change: Change,
    /// The call site of the lock. Empty if unknown.
    pub(crate) site: Arc<str>,
    /// The step that has changed this field before.
    pub(crate) previous_writer: Option<usize>,
}

/// The caller's side of a step.
#[derive(Clone, Debug)]
pub(crate) struct CallInfo {
    pub(crate) caller: Party,
    pub(crate) thread: u64,
    pub(crate) site: Option<(Arc<str>, u32)>,
    /// The part of the method's name before the dot.
    pub(crate) service: String,
    /// When the caller made the call.
    pub(crate) since: u64,
    /// When the request entered the network.
    pub(crate) sent: Option<u64>,
    /// When the call has returned, and whether with this step's reply.
    pub(crate) returned: Option<(u64, bool)>,
    /// Whether the network has repeated the request.
    pub(crate) is_copy: bool,
}

/// What the handler of an arrival has done.
#[derive(Debug, Default)]
pub(crate) struct HandlerInfo {
    pub(crate) has_saved: bool,
    /// The size of the new snapshot that it has saved.
    pub(crate) snapshot: Option<u64>,
    pub(crate) has_panicked: bool,
}

/// The RPC that a local step continues.
#[derive(Debug)]
pub(crate) struct Continuation {
    /// The text before the arguments.
    pub(crate) head: String,
    pub(crate) arrival: usize,
    /// Whether the step handles the reply. Otherwise it belongs to the handler.
    pub(crate) has_reply: bool,
}

/// What the test has declared about a client's operation.
#[derive(Debug, Default)]
pub(crate) struct OperationInfo {
    /// The number of its client.
    pub(crate) client: Option<u64>,
    pub(crate) key: Option<String>,
    /// The value that it writes.
    pub(crate) value: Option<String>,
    /// The shard of its key.
    pub(crate) shard: Option<u64>,
    /// Whether it is a write without a confirmation.
    pub(crate) is_rejected: bool,
}

/// The faults of a step. Near-simultaneous faults with the same label share a step.
#[derive(Debug, Default)]
pub(crate) struct FaultInfo {
    /// A sentence for each of these faults. The step's text joins them.
    pub(crate) descriptions: Vec<String>,
    /// A bit for each server that they hit.
    pub(crate) victims: u64,
    /// The write that a crash interrupts.
    pub(crate) interrupted_write: Option<String>,
}

/// What a restarting server finds on its disk. `add_restart` in `faults.rs` creates the step, and
/// writes its sentence. A report prints `saved` in `render/step.rs`, and `snapshot` in
/// `render/remarks.rs`. A search prints `saved` in `search.rs`.
#[derive(Debug)]
pub(crate) struct RestartInfo {
    /// The parts of the disk, as fields.
    pub(crate) saved: Option<String>,
    /// The size of the snapshot that was saved last.
    pub(crate) snapshot: Option<u64>,
}

impl Step {
    pub(crate) fn parties(&self) -> impl Iterator<Item = &Party> {
        let caller = self.call.as_ref().map(|call| &call.caller);
        let all = [Some(&self.party), caller.filter(|caller| **caller != self.party)];
        all.into_iter().flatten().filter(|party| **party != Party::Network)
    }

    /// Returns all texts that have values.
    pub(crate) fn texts(&self) -> impl Iterator<Item = &str> {
        let changes = self
            .changes
            .iter()
            .flat_map(|ServerChange { change: it, .. }| [&it.path, &it.new, &it.old]);
        [&self.text].into_iter().chain(&self.reply).chain(changes).map(String::as_str)
    }

    pub(crate) fn changes_of(&self, server: u64) -> impl Iterator<Item = &Change> {
        self.changes.iter().filter(move |it| it.server == server).map(|it| &it.change)
    }

    /// Groups consecutive changes that have the same server and the same site.
    pub(crate) fn change_groups(&self) -> impl Iterator<Item = &[ServerChange]> {
        self.changes.chunk_by(|one, next| one.server == next.server && one.site == next.site)
    }

    /// Returns the name in the label. For a call, this is its method.
    pub(crate) fn name(&self) -> &str {
        if let Label::Name(name) = &self.label { name } else { "" }
    }

    /// Returns the key of an operation.
    pub(crate) fn key(&self) -> Option<&str> {
        self.operation.as_ref()?.key.as_deref()
    }

    /// Returns what a restarting server finds on its disk.
    pub(crate) fn saved(&self) -> Option<&str> {
        self.restart.as_ref()?.saved.as_deref()
    }

    /// Returns the size of the snapshot that an arrival brings, or with which a server restarts.
    pub(crate) fn snapshot(&self) -> Option<u64> {
        self.restart.as_ref().map_or(self.handler.snapshot, |restart| restart.snapshot)
    }

    pub(crate) fn is_panic(&self) -> bool {
        self.handler.has_panicked || self.label == Label::Panic
    }

    pub(crate) fn is_client_call(&self) -> bool {
        self.call.as_ref().is_some_and(|call| call.caller.server().is_none())
    }

    /// Returns whether the request is a duplicate or arrived late.
    pub(crate) fn is_stale(&self) -> bool {
        self.call.as_ref().is_some_and(|call| call.is_copy || self.t > call.since + LATE_NANOS)
    }

    /// Returns whether the request or the reply does not arrive.
    pub(crate) fn is_lost(&self) -> bool {
        let call = self.call.as_ref().filter(|call| !call.is_copy);
        call.is_some_and(|call| matches!(call.returned, Some((_, false))))
    }
}
