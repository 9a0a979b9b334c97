//! The reason why a run failed.

use std::any::Any;
use std::fmt;
use std::time::Duration;

/// In a thread's label, this comes before the number of its server: `'ticker' #4 of S1`.
pub(crate) const SERVER_PREFIX: &str = " of S";

/// The reason why a run failed: a panic in any of its threads, or a report of
/// the simulator (deadlock, virtual time limit).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Failure {
    /// The panic's message, or the whole report.
    pub message: String,
    /// `file:line:column` of the panic. `None` for a report of the simulator,
    /// because the report itself contains the source lines.
    pub location: Option<String>,
    /// The thread that panicked; in virtual mode its format is
    /// `'name' #number`. For a report the text is `scheduler`.
    pub thread: String,
    /// The run's clock at the time of the failure.
    pub time: Duration,
}

impl Failure {
    /// Returns the text of the `todo!` that ended the run, or `None` if the run
    /// failed for another reason.
    pub fn todo(&self) -> Option<&str> {
        todo_text(&self.message)
    }

    /// Returns the server that the failed thread has worked for.
    pub fn server(&self) -> Option<usize> {
        self.thread.rsplit_once(SERVER_PREFIX)?.1.parse().ok()
    }
}

/// If a `todo!` has caused this panic message, returns the text of the `todo!`.
pub(crate) fn todo_text(message: &str) -> Option<&str> {
    message.strip_prefix("not yet implemented: ")
}

/// Returns the message in a panic's payload.
pub(crate) fn payload_text(payload: &(dyn Any + Send)) -> String {
    let text = payload.downcast_ref::<&str>().copied();
    let text = text.or_else(|| payload.downcast_ref::<String>().map(String::as_str));
    text.unwrap_or("a panic without a message").into()
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "thread {} at {:.6} s", self.thread, self.time.as_secs_f64())?;
        if let Some(location) = &self.location {
            write!(f, ", {location}")?;
        }
        write!(f, ":\n{}", self.message)
    }
}
