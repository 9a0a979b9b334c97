//! Reads the states of running servers for invariant checks, replica comparison and the trace
//! summary, and tracks what they missed.
//!
//! Each reader has its own budget. Only a replay builds a summary, so with a shared budget its
//! invariant checks would see different steps than in the failed run.

use std::sync::Arc;

use labrt::sync::{if_unlocked, peek_at};
use labrt::time::Duration;

use crate::run::budget::Budget;
use crate::run::locks::{Once, Shared};

/// The form in which a server shows its state.
#[derive(Clone, Copy)]
pub enum StateForm {
    /// A value for invariant checks.
    View,
    /// Text for the trace summary.
    Description,
}

/// The sampler of a run. Clones refer to the same one, and do not keep the run alive.
#[derive(Clone, Default)]
pub struct Sampler(Arc<MissedStates>);

#[derive(Default)]
struct MissedStates {
    /// For each form, the line about its first panic.
    panics: [Once<String>; 2],
    budgets: Shared<Vec<Budget>>,
}

impl Sampler {
    /// Calls `read` without any effect on the run. Returns `None` if the server shows nothing, is
    /// locked, or panics.
    pub fn sample<T>(
        &self,
        form: StateForm,
        server: usize,
        now: Duration,
        read: impl FnOnce() -> Option<T>,
    ) -> Option<T> {
        // Blocking on a lock also panics here, but only means that the state is locked.
        match if_unlocked(|| peek_at(now, read))? {
            Ok(state) => state,
            Err(message) => {
                self.note_panic(form, server, now, &message);
                None
            }
        }
    }

    fn note_panic(&self, form: StateForm, server: usize, now: Duration, message: &str) {
        let (what, effect) = match form {
            StateForm::View => ("view", "the rules miss steps"),
            StateForm::Description => ("description", "this report lacks states"),
        };
        let at = now.as_secs_f64();
        self.0.panics[form as usize].get_or_init(|| {
            format!("the {what} of S{server} panics, first at {at:.3} s, so {effect}: {message}")
        });
    }

    /// Returns the first panic during a read of this kind of state.
    pub fn first_panic(&self, form: StateForm) -> Option<&String> {
        self.0.panics[form as usize].get()
    }

    /// Adds the budget of a reader. Returns a text for the report, which is empty until the budget
    /// has run out.
    pub fn add_budget(&self, budget: &Budget, effect: &'static str) -> impl Fn() -> String + use<> {
        let budget = budget.clone();
        self.0.budgets.with(|all| all.push(budget.clone()));
        move || match budget.exhausted_at().as_ref().map(Duration::as_secs_f64) {
            Some(at) => format!("note: after {at:.3} s, {effect}, to keep the test fast"),
            None => String::new(),
        }
    }

    /// Returns whether reading has stopped somewhere, because it cost too much.
    pub fn any_budget_spent(&self) -> bool {
        self.0.budgets.with(|all| all.iter().any(|budget| budget.exhausted_at().is_some()))
    }
}
