//! Finds the caller of the function that saves a server's state.
//!
//! Most servers save in one function, so the line of a save says little about a mistake.

use std::backtrace::Backtrace;
use std::cell::RefCell;
use std::sync::Arc;

labrt::thread_local! {
    static LATEST: RefCell<SaveStack> = RefCell::default();
}

/// The call stack of a save. It is empty unless the run is recorded.
#[derive(Clone, Debug, Default)]
pub(super) struct SaveStack(Option<Arc<Backtrace>>);

impl SaveStack {
    /// Captures the stack of the calling thread, which is saving.
    pub(super) fn record() {
        if labrt::trace::is_recorded() {
            let stack = Arc::new(labrt::outside(Backtrace::force_capture));
            LATEST.with(|latest| latest.replace(SaveStack(Some(stack))));
        }
    }

    /// Returns the stack of the calling thread's latest save.
    pub(super) fn latest() -> Self {
        if !labrt::trace::is_recorded() {
            return SaveStack::default();
        }
        LATEST.with(|latest| latest.borrow().clone())
    }

    /// Adds the caller to the source line of the save, if the stack has both. This is slow.
    pub(super) fn with_caller(&self, line: String) -> String {
        let Some(stack) = &self.0 else { return line };
        let lines = labrt::outside(|| labrt::callers_in(stack));
        match lines.iter().skip_while(|it| **it != line).nth(1) {
            Some(caller) => format!("{line}, called at {caller}"),
            None => line,
        }
    }
}
