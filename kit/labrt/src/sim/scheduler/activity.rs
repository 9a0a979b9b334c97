//! Describes what a simulated thread is doing, for failure reports.

use crate::file_and_line;
use crate::sim::operation::ThreadOperation;
use crate::sim::thread_table::{Thread, ThreadState};

/// Describes what a thread is doing, and where. For an RPC, names the method and its call site.
pub(super) fn describe_activity(thread: &Thread) -> String {
    let (operation, site) = (thread.operation, file_and_line(thread.site));
    if let Some(call) = &thread.call {
        return format!(
            "waits for the reply to {}, called at {}",
            call.method(),
            file_and_line(call.site)
        );
    }
    let name = thread.operation_kind().name();
    match thread.state {
        ThreadState::Runnable if operation == ThreadOperation::Start => "has not started".into(),
        ThreadState::Runnable => format!("can run, after {name} at {site}"),
        _ if operation == ThreadOperation::Stall => "is stalled by the test".into(),
        _ => format!("waits in {name} at {site}"),
    }
}
