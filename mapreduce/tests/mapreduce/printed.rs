//! Reads what a process prints while it runs, because a full pipe would block the process.

use std::collections::VecDeque;
use std::io::{BufRead, BufReader, Read};
use std::sync::Arc;

use labrt::sync::Mutex;
use labrt::thread;
use labrt::time::{Duration, Instant};

/// The number of trailing bytes that are kept per stream.
const KEPT: usize = 256_000;

/// A longer line is read in pieces of this number of bytes.
const PIECE: u64 = 16_000;

/// The number of bytes of a stream that `--nocapture` shows.
const SHOWN: usize = 10_000_000;

/// How long a stream may stay open after its process exits. Child processes may have inherited it.
const PATIENCE: Duration = Duration::from_secs(5);

/// The standard output or the standard error of a process. Clones refer to the same stream.
#[derive(Clone, Default)]
pub(crate) struct Printed(Arc<Mutex<Tail>>);

#[derive(Default)]
struct Tail {
    /// The last lines, with their line ends.
    lines: VecDeque<String>,
    /// The total length of `lines`.
    bytes: usize,
    /// The two lines with the source location and the message of the first panic. A backtrace or
    /// the output of other threads may follow them.
    panic: Vec<String>,
    is_open: bool,
}

impl Tail {
    fn push(&mut self, line: String) {
        if self.panic.len() == 1 || (self.panic.is_empty() && line.contains(" panicked at ")) {
            self.panic.push(line.clone());
        }
        self.bytes += line.len();
        self.lines.push_back(line);
        while self.bytes > KEPT {
            self.pop();
        }
    }

    fn pop(&mut self) -> Option<String> {
        let line = self.lines.pop_front()?;
        self.bytes -= line.len();
        Some(line)
    }
}

impl Printed {
    /// Starts to read a pipe. Without a pipe, the stream is empty. `label` names the process.
    pub(crate) fn read(pipe: Option<impl Read + Send + 'static>, label: &str) -> Self {
        let printed = Printed::default();
        if let Some(pipe) = pipe {
            printed.0.lock().is_open = true;
            let reader = printed.clone();
            let label = label.to_owned();
            thread::spawn(move || reader.drain(&mut BufReader::new(pipe), &label));
        }
        printed
    }

    fn drain(&self, pipe: &mut dyn BufRead, label: &str) {
        let is_live = tester::unstable::programs::wants_output();
        let mut shown = 0;
        let mut bytes = Vec::new();
        while pipe.take(PIECE).read_until(b'\n', &mut bytes).expect("the pipe can be read") > 0 {
            let line = String::from_utf8_lossy(&bytes).into_owned();
            bytes.clear();
            if is_live && shown < SHOWN {
                let labelled = format!("{label}: {}\n", line.trim_end());
                shown += labelled.len();
                printing::to_stderr(labelled);
                if shown >= SHOWN {
                    printing::error_line!("{label} prints too much: the test hides the rest");
                }
            }
            self.0.lock().push(line);
        }
        self.0.lock().is_open = false;
    }

    /// Waits for the last lines of a process that has ended.
    pub(crate) fn wait_for_end(&self) {
        let begin = Instant::now();
        while self.0.lock().is_open && begin.elapsed() < PATIENCE {
            thread::sleep(Duration::from_millis(1));
        }
        self.0.lock().is_open = false;
    }

    /// Returns the text that is kept.
    pub(crate) fn text(&self) -> String {
        self.0.lock().lines.iter().map(String::as_str).collect()
    }

    /// Returns the lines of the first panic, or an empty text.
    pub(crate) fn panic(&self) -> String {
        self.0.lock().panic.concat()
    }

    /// Removes the first line, and returns it.
    pub(crate) fn take_line(&self) -> Option<String> {
        self.0.lock().pop()
    }
}

/// Formats the last `count` lines for a report. Each is truncated, and follows a newline and `|`.
pub(crate) fn last_lines(text: &str, count: usize) -> String {
    let mut lines = Vec::new();
    // A backtrace would hide what the program has printed before its panic.
    let mut is_backtrace = false;
    for line in text.lines() {
        is_backtrace = line == "stack backtrace:" || (is_backtrace && line.starts_with(' '));
        if !is_backtrace && !line.is_empty() {
            lines.push(line);
        }
    }
    let mut shown = String::new();
    for line in &lines[lines.len().saturating_sub(count)..] {
        shown += &format!("\n  | {}", printing::without_middle(line, 100));
    }
    shown
}
