//! Says in words what a thread does, for reports.

use crate::sim::operation::{CallSite, ThreadOperation};
use crate::sim::thread_table::{Thread, ThreadState};

/// Returns the file and the line of a call, without the column.
pub(super) fn line_of(site: CallSite) -> String {
    format!("{}:{}", printing::with_slashes(site.file()), site.line())
}

/// Says what a thread does, and where. If the thread is in a remote call, the
/// text names the method and the line of the call.
pub(super) fn describe_activity(thread: &Thread) -> String {
    let (operation, site) = (thread.operation, line_of(thread.site));
    if let Some(call) = &thread.call {
        return format!(
            "waits for the reply to {}, called at {}",
            call.method(),
            line_of(call.site)
        );
    }
    match thread.state {
        ThreadState::Runnable if operation == ThreadOperation::Start => "has not started".into(),
        ThreadState::Runnable => format!("can run, after {} at {site}", operation.name()),
        _ if operation == ThreadOperation::Stall => "is stalled by the test".into(),
        _ => format!("waits in {} at {site}", operation.name()),
    }
}
