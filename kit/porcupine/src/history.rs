//! Defines the operations and events of a history, and pairs events into operations.

use std::collections::BTreeMap;
use std::fmt;

/// One operation of a client, from its call to its return.
///
/// If an operation never returned, set its return after all other returns, and
/// its output to a value that the model accepts in every state. For reads, see also
/// [`Model::is_lost_read`](crate::Model::is_lost_read).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Operation<I, O> {
    /// The client. It appears on the [page](crate::Page), but does not affect the verdict.
    pub client: usize,
    /// The input.
    pub input: I,
    /// The time of the call, in nanoseconds on a clock that all clients share.
    pub call: i64,
    /// The output.
    pub output: O,
    /// The time of the return on the same clock, never before `call`.
    pub ret: i64,
}

/// A call or a return, in a history that has an order but no times.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HistoryEvent<I, O> {
    /// The client.
    pub client: usize,
    /// The operation's unique ID, shared by its call and its return.
    pub id: usize,
    /// A call with its input, or a return with its output.
    pub kind: EventKind<I, O>,
}

/// The two kinds of event.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum EventKind<I, O> {
    /// The operation starts.
    Call(I),
    /// The operation ends.
    Return(O),
}

/// Why a list of events is not a valid history. Each variant holds the bad event's index.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum EventError {
    /// A call with the id of an earlier call.
    CalledTwice(usize),
    /// A return from an operation that was never called or has already returned.
    NotOpen(usize),
    /// A call without a return.
    NeverReturned(usize),
}

impl fmt::Display for EventError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            EventError::CalledTwice(at) => {
                write!(f, "event {at}: the id belongs to an earlier call")
            }
            EventError::NotOpen(at) => {
                write!(f, "event {at} returns from an operation that is not in progress")
            }
            EventError::NeverReturned(at) => write!(
                f,
                "event {at} calls an operation that never returns: \
                 add a return with an unknown outcome at the end"
            ),
        }
    }
}

impl std::error::Error for EventError {}

/// A call, and its return if the return has been found.
struct EventPair<I, O> {
    client: usize,
    input: I,
    call: usize,
    ret: Option<(O, usize)>,
}

/// Pairs calls with returns. Returns the operations in the order of their
/// calls. The times of an operation are the positions of its events.
///
/// # Errors
///
/// If an operation is called twice, returns without a call, or never returns.
pub fn operations_of<I, O>(
    events: impl IntoIterator<Item = HistoryEvent<I, O>>,
) -> Result<Vec<Operation<I, O>>, EventError> {
    let mut pairs: Vec<EventPair<I, O>> = Vec::new();
    let mut by_id = BTreeMap::new();
    for (at, HistoryEvent { client, id, kind }) in events.into_iter().enumerate() {
        match kind {
            EventKind::Call(input) => {
                if by_id.insert(id, pairs.len()).is_some() {
                    return Err(EventError::CalledTwice(at));
                }
                pairs.push(EventPair { client, input, call: at, ret: None });
            }
            EventKind::Return(output) => {
                let open = by_id.get(&id).map(|&index| &mut pairs[index]);
                match open {
                    Some(pair) if pair.ret.is_none() => pair.ret = Some((output, at)),
                    _ => return Err(EventError::NotOpen(at)),
                }
            }
        }
    }
    pairs
        .into_iter()
        .map(|EventPair { client, input, call, ret }| {
            let (output, ret) = ret.ok_or(EventError::NeverReturned(call))?;
            Ok(Operation { client, input, call: call as i64, output, ret: ret as i64 })
        })
        .collect()
}
