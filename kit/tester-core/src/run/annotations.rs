//! Lets a test add its own events to the trace, for the summary of a failed run.

use labrt::trace;

use crate::run::context::Context;

labrt::trace_events! {
    /// The test does or sees what `text` says.
    Action = "action" {}

    /// A client begins the operation in `text`.
    Operation = "operation" {}

    /// The operation is about a key, which is the first `key_bytes` of `text`. The rest is the
    /// value that it writes.
    Access = "access" { key_bytes: usize, is_write: bool }

    /// The history records the thread's next operation as one of this client.
    Client = "client" { number: usize }

    /// The key of the operation belongs to this shard.
    Shard = "shard" { shard: usize }

    /// The service does not confirm the thread's write, as for a wrong version.
    Rejected = "rejected" {}

    /// The thread's operation or action ends with the result in `text`.
    Ending = "result" {}

    /// The test calls a function of the code under test. `text` has the name and the arguments.
    Enter = "enter" {}

    /// That function returns.
    Leave = "leave" {}

    /// The thread now works for the client in `text`, or for none if that is empty.
    Caller = "caller" {}

    /// Something that only a search shows, such as the result of a function.
    Detail = "detail" {}

    /// The thread's server crashes during the write in `text`.
    Interrupted = "interrupted" {}

    /// The thread may have changed the state of its server.
    Change = "change" {}

    /// A check fails, but its thread goes on.
    Failure = "failure" {}
}

/// Adds a test action or observation, such as `start(7)`, to the trace summary. The step also shows
/// any state change that the thread then makes. Does not affect the run, and calls `text` only in a
/// replay.
pub fn note_action(text: impl FnOnce() -> String) {
    trace::note(Action {}, text);
}

/// Signals that the thread may have changed its server's [description](crate::Node::describe). The
/// tester detects this itself only when the code under test releases a lock.
pub fn note_change() {
    trace::note(Change {}, String::new);
}

/// Returns whether the event comes from [`note_change`].
pub fn is_change(event: &trace::Event) -> bool {
    event.kind.name() == <Change as trace::Declared>::KIND.name()
}

/// Adds a result to the thread's latest [action](note_action).
pub fn note_result(text: impl FnOnce() -> String) {
    trace::note(Ending {}, text);
}

/// Tells the trace summary under which number the history records the thread's next operation.
pub fn note_client(number: usize) {
    trace::note(Client { number }, String::new);
}

/// Adds the start of a client operation to the trace summary.
pub fn note_operation(text: impl FnOnce() -> String) {
    trace::note(Operation {}, text);
}

/// Traces a call into the code under test that is not a client operation. `text` returns
/// `function(arguments)`. If the call hangs or has no effect, the report begins with it.
pub fn note_call<T>(text: impl FnOnce() -> String, call: impl FnOnce() -> T) -> T {
    trace::note(Enter {}, text);
    let result = call();
    trace::note(Leave {}, String::new);
    result
}

/// Like [`note_call`], but a search also finds the result.
pub fn trace_call<T: std::fmt::Debug>(text: impl Fn() -> String, call: impl FnOnce() -> T) -> T {
    let result = note_call(&text, call);
    note_detail(|| format!("{} ⇒ {result:?}", text()));
    result
}

/// Runs `work`, whose calls have this name in reports in place of the thread's.
pub fn note_caller<T>(name: &str, work: impl FnOnce() -> T) -> T {
    trace::note(Caller {}, || name.to_owned());
    let result = work();
    trace::note(Caller {}, String::new);
    result
}

/// Adds a line that a search can find, but that a report never selects.
pub fn note_detail(text: impl FnOnce() -> String) {
    trace::note(Detail {}, text);
}

/// Records that the thread's server crashes during a write. Its restart then names the write.
pub fn note_interrupted_write(text: impl FnOnce() -> String) {
    trace::note(Interrupted {}, text);
}

/// Adds its key to the operation that the thread has just begun, and the value if it writes one.
pub fn note_access(context: &Context, key: &str, value: Option<&str>) {
    let access = Access { key_bytes: key.len(), is_write: value.is_some() };
    trace::note(access, || [key, value.unwrap_or_default()].concat());
    if trace::is_recorded()
        && let Some(shard_of) = context.report().shard_of.get()
    {
        trace::note(Shard { shard: shard_of(key) }, String::new);
    }
}

/// Runs and traces an operation of a service without keys, such as a shard controller.
pub fn note_without_key<T: std::fmt::Debug>(
    is_write: bool,
    text: std::fmt::Arguments<'_>,
    call: impl FnOnce() -> T,
) -> T {
    note_operation(|| text.to_string());
    trace::note(Access { key_bytes: 0, is_write }, String::new);
    let result = call();
    note_result(|| format!("{result:?}"));
    result
}

/// Records that the service rejected the thread's write.
pub fn note_rejection() {
    trace::note(Rejected {}, String::new);
}
