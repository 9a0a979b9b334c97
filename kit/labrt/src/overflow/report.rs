//! The report of a stack overflow, which the signal handler builds without allocating.

use std::fmt;
use std::sync::OnceLock;
use std::time::Duration;

use crate::backtrace::{self, Backtrace};
use crate::failure::Failure;
use crate::outcome::Run;

/// The innermost rows of the backtrace that a report keeps.
const MAX_BACKTRACE_ROWS: usize = 100;

/// How often the watchdog looks for the backtrace. Capturing it may hang on a lock of the thread.
const MAX_POLLS: usize = 200;
const POLL_INTERVAL: Duration = Duration::from_millis(10);

/// A stack overflow, as the signal handler reports it to the watchdog.
pub(crate) struct Overflow {
    /// The thread's label.
    pub(crate) thread: LineBuffer,
    /// The run's clock at the time of the overflow.
    pub(crate) time: Duration,
}

impl Overflow {
    /// Converts this for the run's observer. It allocates, so the signal handler must not call it.
    pub(crate) fn failed_run(
        &self,
        calls: &OnceLock<Option<std::backtrace::Backtrace>>,
    ) -> Run<()> {
        let (message, thread) = (self.to_string(), self.thread.text().to_owned());
        let failure = Failure { message, location: None, thread: thread.clone(), time: self.time };
        let mut run = Run::failed(failure);
        for _ in (0..MAX_POLLS).take_while(|_| calls.get().is_none()) {
            std::thread::sleep(POLL_INTERVAL);
        }
        if let Some(Some(calls)) = calls.get() {
            let all = backtrace::filter_frames(&calls.to_string());
            let frames = String::from_iter(all.split_inclusive('\n').take(MAX_BACKTRACE_ROWS));
            run.notes.extend(backtrace::describe_recursion(&frames));
            run.backtraces.push(Backtrace { thread, panicked: true, frames });
        }
        run
    }
}

impl fmt::Display for Overflow {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "stack overflow in simulated thread {}: look for endless recursion or \
             large values on the stack",
            self.thread.text()
        )
    }
}

/// A fixed-size text buffer that never allocates. It truncates text that does not fit.
pub(crate) struct LineBuffer {
    bytes: [u8; 512],
    len: usize,
}

impl LineBuffer {
    pub(crate) const EMPTY: Self = LineBuffer { bytes: [0; 512], len: 0 };

    pub(crate) fn text(&self) -> &str {
        let written = self.bytes[..self.len].utf8_chunks().next();
        written.map_or("", |chunk| chunk.valid())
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
