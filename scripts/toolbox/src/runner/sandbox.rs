//! What the runner needs in order to run untrusted code. The sandbox itself is the grader's.

use std::io::{self, Read};
use std::path::Path;
use std::process::{Command, ExitStatus};
use std::sync::mpsc::{Receiver, channel};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use super::process::Process;

/// Truncated output of untrusted code keeps this many bytes of its start, and of its end.
pub(super) const HEAD_TAIL_BYTES: usize = 64 << 10;

/// The message for a process that was killed from outside the sandbox.
pub const KILLED_MESSAGE: &str = "was killed by the system, which may have run out of memory";

/// Limits and isolates a program.
pub trait Confinement: std::fmt::Debug + Send + Sync {
    /// Returns a command that runs `inner` in the sandbox, and lets it write the file `report`.
    fn confine(&self, inner: &Command, report: &Path) -> io::Result<Command>;

    /// Returns which limit a running program has exceeded.
    fn exceeded_limit(&self, process: &Process) -> Option<String>;

    /// Describes the limit for which the OS killed a program. `status` is from `inner_status`.
    fn kill_reason(&self, status: ExitStatus) -> Option<String>;

    /// Returns the status of the program inside the sandbox.
    fn inner_status(&self, status: ExitStatus) -> ExitStatus;
}

/// Returns whether a message shows that the host lacked resources that the limits allow.
pub fn is_resource_shortage(line: &str) -> bool {
    let texts = [
        KILLED_MESSAGE,
        "bwrap: ",
        "Resource temporarily unavailable",
        "Cannot allocate memory",
        "LAB_REPORT=",
    ];
    texts.iter().any(|text| line.contains(text))
}

/// Captures a program's output in bounded memory, by truncating its middle.
#[derive(Debug)]
pub struct OutputCapture {
    buffer: Arc<Mutex<Truncated>>,
    /// Closes at the end of the output.
    eof: Receiver<()>,
}

impl OutputCapture {
    /// Redirects both output streams of a command. Drop the command after spawning it.
    pub fn attach(command: &mut Command) -> io::Result<Self> {
        Self::with_limit(command, HEAD_TAIL_BYTES)
    }

    /// Like [`Self::attach`], but keeps `part` bytes of each end.
    pub(super) fn with_limit(command: &mut Command, part: usize) -> io::Result<Self> {
        let (mut reader, writer) = io::pipe()?;
        command.stdout(writer.try_clone()?).stderr(writer);
        let buffer = Arc::new(Mutex::new(Truncated { part, ..Truncated::default() }));
        let (open, eof) = channel();
        let shared = Arc::clone(&buffer);
        std::thread::Builder::new().spawn(move || {
            let _open = open;
            let mut block = vec![0; HEAD_TAIL_BYTES];
            while let Ok(length @ 1..) = reader.read(&mut block) {
                let mut buffer = shared.lock().expect("no holder panics");
                buffer.bytes.extend_from_slice(&block[..length]);
                if buffer.bytes.len() > 4 * part {
                    buffer.cut();
                }
            }
        })?;
        Ok(OutputCapture { buffer, eof })
    }

    /// Returns the output of a program that has ended. Without bubblewrap, a process that has left
    /// its group may keep the pipe open.
    pub fn finish(self) -> Vec<u8> {
        let _ = self.eof.recv_timeout(Duration::from_secs(5));
        let mut buffer = self.buffer.lock().expect("no holder panics");
        buffer.cut();
        let Truncated { part, left_out, .. } = *buffer;
        if left_out > 0 {
            let note = format!("\n({left_out} bytes of the output are left out here)\n");
            buffer.bytes.splice(part..part, note.bytes());
        }
        std::mem::take(&mut buffer.bytes)
    }
}

#[derive(Debug, Default)]
struct Truncated {
    bytes: Vec<u8>,
    part: usize,
    left_out: usize,
}

impl Truncated {
    fn cut(&mut self) {
        if let Some(excess) = self.bytes.len().checked_sub(2 * self.part) {
            self.bytes.drain(self.part..self.part + excess);
            self.left_out += excess;
        }
    }
}

#[cfg(all(test, unix))]
mod tests {
    use super::*;

    #[test]
    fn long_output_loses_its_middle() {
        for (middle, kept) in [
            ("", "12345678"),
            ("abc", "1234\n(3 bytes of the output are left out here)\n5678"),
            ("%100000s", "1234\n(100000 bytes of the output are left out here)\n5678"),
        ] {
            let mut command = Command::new("printf");
            let capture = OutputCapture::with_limit(command.arg(format!("1234{middle}5678")), 4);
            command.status().unwrap();
            drop(command);
            assert_eq!(capture.unwrap().finish(), kept.as_bytes());
        }
    }
}
