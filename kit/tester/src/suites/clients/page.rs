//! The HTML page that shows a history.

use std::sync::Arc;

use porcupine::{
    Limits, Model, Operation, Page, Report, Verdict, check_operations_verbose, explain,
};
use record::bundle::{self, Operation as Shown};

use super::faults::annotations;
use super::history::Calls;
use super::shown;
use super::verdict::first_misfits;
use crate::for_suites::{Incident, Shared};

/// A history that was checked for its page.
pub struct CheckedPage {
    /// The page, as an HTML file.
    pub html: Vec<u8>,
    /// The operation that makes the history not linearizable, if there is one.
    pub reason: Option<String>,
    /// The operations of the history, for the timeline.
    pub(super) operations: Vec<Shown>,
}

impl CheckedPage {
    /// Returns the operations that fit no order, of the key that the reason is about.
    pub(crate) fn misfits<'a, I, O>(
        &self,
        history: &'a [Operation<I, O>],
    ) -> Vec<&'a Operation<I, O>> {
        let first = first_misfits(self.operations.clone());
        first.iter().filter_map(|shown| misfit(shown, history)).collect()
    }

    /// Gives the operations that fit no order their keys.
    pub(super) fn add_keys<R: Calls>(&mut self, history: &[Operation<R::Input, R::Output>]) {
        for shown in &mut self.operations {
            shown.key = misfit(shown, history).and_then(|one| R::key_of(&one.input));
        }
    }

    /// Marks a write whose value a result has too often, and adds a line to the reason.
    pub(crate) fn mark_doubled<I, O>(&mut self, write: &Operation<I, O>, line: &str) {
        for shown in &mut self.operations {
            shown.doubled |= (shown.client, shown.call) == (write.client, write.call);
        }
        self.begin_reason(line);
    }

    /// Puts a line before the reason, which says the difference in plain words.
    pub(crate) fn begin_reason(&mut self, line: &str) {
        self.reason = self.reason.take().map(|reason| format!("{line}\n{reason}"));
    }
}

/// If an operation fits no order, finds it in the history.
fn misfit<'a, I, O>(shown: &Shown, history: &'a [Operation<I, O>]) -> Option<&'a Operation<I, O>> {
    if shown.verdict != bundle::Verdict::Misfit {
        return None;
    }
    history.iter().find(|one| (one.client, one.call) == (shown.client, shown.call))
}

/// What the page of a history shows in addition to the history: the name of the
/// test, and the fault log.
pub struct Frame {
    pub(super) incidents: Arc<Shared<Vec<Incident>>>,
}

impl Frame {
    /// Checks a history and returns its page.
    ///
    /// If the checker finds no verdict with the model, it checks again with the model
    /// that `faster` returns. That model must have the same verdicts, but its states may
    /// show less.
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
            operations: shown::operations(model, history, report),
        }
    }
}
