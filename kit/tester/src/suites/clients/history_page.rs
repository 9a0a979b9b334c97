//! Checks a history for linearizability, and renders the result as an HTML page.

use std::sync::Arc;

use porcupine::{
    Limits, Model, Operation, Page, Report, Verdict, check_operations_verbose, explain,
};
use record::SuspectWrite;
use record::bundle::{self, Operation as TimelineOp};

use super::fault_annotations::annotations;
use super::history::Calls;
use super::linearizability::first_violations;
use super::timeline_ops;
use crate::unstable::{Incident, Shared};

/// The visualization of a checked history.
pub struct CheckedPage {
    /// The page, as an HTML file.
    pub html: Vec<u8>,
    /// The operation that makes the history not linearizable, if there is one.
    pub reason: Option<String>,
    /// The operations of the history, for the timeline.
    pub(crate) operations: Vec<TimelineOp>,
    /// The operations that `reason` names, as their clients and times of call.
    pub(crate) named: Vec<(usize, i64)>,
    /// The writes that certainly explain `reason`.
    pub(crate) writes: Vec<SuspectWrite>,
}

impl CheckedPage {
    /// Returns the first operations that cannot be linearized, for the key in `reason`.
    pub(crate) fn violations<'a, I, O>(
        &self,
        history: &'a [Operation<I, O>],
    ) -> Vec<&'a Operation<I, O>> {
        let first = first_violations(self.operations.clone());
        first.iter().filter_map(|op| find_if_violating(op, history)).collect()
    }

    /// Sets the keys of the operations that cannot be linearized.
    pub(super) fn add_keys<R: Calls>(&mut self, history: &[Operation<R::Input, R::Output>]) {
        for op in &mut self.operations {
            op.key = find_if_violating(op, history).and_then(|one| R::key_of(&one.input));
        }
    }

    /// Marks a write that was applied more than once.
    pub(crate) fn mark_duplicate<I, O>(&mut self, write: &Operation<I, O>) {
        for op in &mut self.operations {
            op.doubled |= (op.client, op.call) == (write.client, write.call);
        }
    }

    /// Prepends a line to the reason that summarizes the error.
    pub(crate) fn prepend_reason(&mut self, line: &str) {
        self.reason = self.reason.take().map(|reason| format!("{line}\n{reason}"));
    }
}

fn find_if_violating<'a, I, O>(
    op: &TimelineOp,
    history: &'a [Operation<I, O>],
) -> Option<&'a Operation<I, O>> {
    if op.verdict != bundle::Verdict::Misfit {
        return None;
    }
    history.iter().find(|one| (one.client, one.call) == (op.client, op.call))
}

/// The context that a history's page shows: the name of the test, and the fault log.
pub struct Frame {
    pub(super) incidents: Arc<Shared<Vec<Incident>>>,
}

impl Frame {
    /// Checks a history and returns its page.
    ///
    /// If `model` gives no verdict, retries with the model that `faster` returns. That model must
    /// give the same verdicts, but its states may show less. Users' copies of `register.rs` call this.
    pub fn checked_page<M, F>(
        &self,
        model: &M,
        faster: impl FnOnce() -> F,
        history: &[Operation<M::Input, M::Output>],
        limits: Limits,
    ) -> CheckedPage
    where
        M: Model,
        F: Model<Input = M::Input, Output = M::Output>,
    {
        let report = check_operations_verbose(model, history, limits);
        if report.verdict != Verdict::Unknown {
            return self.page(model, history, &report);
        }
        let faster = faster();
        let report = check_operations_verbose(&faster, history, limits);
        self.page(&faster, history, &report)
    }

    /// Returns the page of a report.
    pub fn page<M: Model>(
        &self,
        model: &M,
        history: &[Operation<M::Input, M::Output>],
        report: &Report,
    ) -> CheckedPage {
        let thread = std::thread::current();
        let end = history.iter().map(|operation| operation.ret).max().unwrap_or(0);
        let mut html = Vec::new();
        Page::new(model, history, report)
            .title(thread.name().unwrap_or("history"))
            .annotate(annotations(&self.incidents.get(), end))
            .write(&mut html)
            .expect("a write to memory cannot fail");
        CheckedPage {
            html,
            reason: explain(model, history, report),
            operations: timeline_ops::from_history(model, history, report),
            named: Vec::new(),
            writes: Vec::new(),
        }
    }
}
