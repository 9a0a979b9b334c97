//! Trace events, and the recorder callback that receives each event with its context.

use std::fmt;
use std::panic::Location;
use std::time::Duration;

use super::kind::{FIELDS, Kind, Value};

/// One step of a simulation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Event {
    /// Virtual time in nanoseconds.
    pub nanos: u64,
    /// The number of the simulated thread, in order of spawning; 0 is the body.
    pub thread: u32,
    /// What happened: an event that a crate declares, or the operation after
    /// which the thread continues, such as "Mutex::lock" or "sleep".
    pub kind: &'static Kind,
    /// The values of the fields as numbers, followed by zeros.
    pub numbers: [u64; FIELDS],
    /// The source line, if it is known. The hash does not cover it.
    pub site: Option<&'static Location<'static>>,
}

impl Event {
    /// Whether both events are the same step. Their source lines may differ.
    pub fn same(&self, other: &Event) -> bool {
        let key = |event: &Event| (event.nanos, event.thread, event.kind.name(), event.numbers);
        key(self) == key(other)
    }

    /// Returns the names and values of the fields.
    pub fn fields(&self) -> impl Iterator<Item = (&'static str, Value)> {
        let read =
            |(field, number): (&'static super::Field, u64)| (field.name, field.form.read(number));
        self.kind.fields().iter().zip(self.numbers).map(read)
    }

    /// Returns the value of one field.
    pub fn field(&self, name: &str) -> Option<Value> {
        let at = self.kind.fields().iter().position(|field| field.name == name)?;
        Some(self.kind.fields()[at].form.read(self.numbers[at]))
    }
}

impl fmt::Display for Event {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let seconds = Duration::from_nanos(self.nanos).as_secs_f64();
        write!(f, "{seconds:.6} s thread {} {}", self.thread, self.kind.name())?;
        for (name, value) in self.fields() {
            write!(f, " {name}={value}")?;
        }
        self.site.map_or(Ok(()), |site| write!(f, " at {site}"))
    }
}

/// The origin of a step of a simulation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Origin {
    /// A call of [`event`](super::event).
    Event,
    /// The scheduler lets a thread continue after the operation that the event
    /// names.
    Schedule,
    /// The timer of a waiting thread fires. Only recorders see this step,
    /// because it is not part of the trace.
    Timer,
}

/// An event with its context: its origin, and information about its thread.
#[derive(Debug)]
pub struct EventContext<'a> {
    /// The step.
    pub event: &'a Event,
    /// The origin of the step.
    pub origin: Origin,
    /// The name of the thread; empty if it has none.
    pub name: &'a str,
    /// The server that the thread works for; see
    /// [`crate::thread::on_behalf_of`].
    pub server: Option<usize>,
    /// The text of a [`note`](super::note).
    pub text: Option<&'a str>,
}

/// A callback for each step of a simulation. During the call the simulator's
/// state is borrowed, so the callback must not use any operation of this crate.
pub type Recorder = Box<dyn FnMut(&EventContext<'_>) + Send>;
