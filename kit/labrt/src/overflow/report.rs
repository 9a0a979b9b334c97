//! The report of a stack overflow, which the signal handler builds without allocating.

use std::fmt;
use std::panic::Location;
use std::time::Duration;

use crate::failure::Failure;

/// A stack overflow, as the signal handler reports it to the watchdog.
pub(crate) struct Overflow {
    /// The thread's label.
    pub(crate) thread: LineBuffer,
    pub(crate) spawned_at: &'static Location<'static>,
    /// The run's clock at the time of the overflow.
    pub(crate) time: Duration,
}

impl Overflow {
    /// Converts this for the run's observer. It allocates, so the signal handler must not call it.
    pub(crate) fn failure(&self) -> Failure {
        let (message, thread) = (self.to_string(), self.thread.text().to_owned());
        Failure { message, location: None, thread, time: self.time }
    }
}

impl fmt::Display for Overflow {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "stack overflow in simulated thread {} spawned at {}: look for endless recursion or \
             large values on the stack",
            self.thread.text(),
            self.spawned_at
        )
    }
}

/// A fixed-size text buffer that never allocates. It truncates text that does not fit.
pub(crate) struct LineBuffer {
    bytes: [u8; 512],
    len: usize,
}

impl LineBuffer {
    pub(crate) fn text(&self) -> &str {
        let written = self.bytes[..self.len].utf8_chunks().next();
        written.map_or("", |chunk| chunk.valid())
    }
}

impl Default for LineBuffer {
    fn default() -> Self {
        LineBuffer { bytes: [0; 512], len: 0 }
    }
}

impl fmt::Write for LineBuffer {
    fn write_str(&mut self, text: &str) -> fmt::Result {
        let room = &mut self.bytes[self.len..];
        let fits = text.len().min(room.len());
        room[..fits].copy_from_slice(&text.as_bytes()[..fits]);
        self.len += fits;
        Ok(())
    }
}
