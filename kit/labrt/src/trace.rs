//! The trace: the events of a simulation, in order, and their hash.
//!
//! Two runs are the same run if their hashes are equal. The hash covers the
//! thread, the virtual time, the kind and the field values of each event. It
//! does not cover the source line of the event, so that editing an unrelated
//! line does not change the hash. Tracing has no effect on the run: recording
//! an event is not an operation, costs no virtual time and consumes no random
//! number. The same holds for a [`Recorder`], which sees each event.
//!
//! A crate declares its events with [`trace_events!`](crate::trace_events) and
//! records them with [`event`]:
//!
//! ```
//! labrt::trace_events! {
//!     /// The commit index rises.
//!     Commit = "commit" { index: u64, term: u64 }
//! }
//!
//! labrt::trace::event(Commit { index: 7, term: 3 });
//! ```
//!
//! Only the declaration contains the names of an event and of its fields.
//! Reports and bundles read these names from the [`Kind`] of each event.

mod events_macro;
pub(crate) mod history;
pub(crate) mod kind;
pub(crate) mod recorder;

use std::any::Any;
use std::panic::Location;
use std::sync::Arc;

use crate::sim;

#[doc(hidden)]
pub use kind::pad;
pub use kind::{Declared, Encoding, FIELDS, Field, Kind, Traced, Value};
pub use recorder::{Event, EventContext, Origin, Recorder};

/// Records an event of a simulation, such as the sending of a message. Does
/// nothing in real mode.
///
/// The field values must depend on the seed alone: counters and indexes, never
/// addresses or real times.
#[inline]
#[track_caller]
pub fn event<E: Declared>(event: E) {
    if let Some(sim) = sim::current() {
        sim.record(E::KIND, &event.numbers(), Location::caller());
    }
}

/// Returns whether a [`Recorder`] sees this run.
#[inline]
pub fn is_recorded() -> bool {
    sim::current().is_some_and(|sim| sim.is_recorded())
}

/// Lets the recorder truncate the next messages, until their sizes add up to `bytes`.
pub fn keep_brief(bytes: u64) {
    sim::current().inspect(|sim| sim.truncation_budget.set(bytes));
}

/// Counts a message of this size, and returns whether [`keep_brief`] covers it.
pub fn is_brief(bytes: u64) -> bool {
    let Some(left) = sim::current().map(|sim| &sim.truncation_budget) else { return false };
    left.replace(left.get().saturating_sub(bytes)) > bytes
}

/// Stores a value that all threads of this simulation can read with [`attachment`].
pub fn attach(value: Arc<dyn Any + Send + Sync>) {
    sim::current().inspect(|sim| *sim.attachment.borrow_mut() = Some(value));
}

/// Returns a copy of the [attached](attach) value, if it has this type.
pub fn attachment<T: Any + Clone>() -> Option<T> {
    sim::current()?.attachment.borrow().as_ref()?.downcast_ref().cloned()
}

/// Sends an event with a text to the recorder, if the run has one. The event is not part of the
/// trace, so a recorded run has the same hash.
#[inline]
#[track_caller]
pub fn note<E: Declared>(event: E, text: impl FnOnce() -> String) {
    if let Some(sim) = sim::current()
        && sim.is_recorded()
    {
        sim.note(E::KIND, &event.numbers(), Location::caller(), &text());
    }
}
