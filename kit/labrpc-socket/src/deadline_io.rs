//! Applies one deadline to all reads and writes on a socket, however slow the peer is.

use std::io::{self, ErrorKind, Read, Write};

use labrt::time::{Duration, Instant};
use socket2::Socket;

/// Reads from a socket and writes to it until a deadline. The deadline applies
/// to all operations together. After the deadline, operations fail with
/// [`ErrorKind::TimedOut`].
#[derive(Debug)]
pub(crate) struct Timed<'a> {
    socket: &'a Socket,
    deadline: Instant,
}

impl<'a> Timed<'a> {
    /// Sets the deadline to `limit` from now.
    pub(crate) fn new(socket: &'a Socket, limit: Duration) -> Self {
        Timed { socket, deadline: Instant::now() + limit }
    }

    /// Returns the time until the deadline, or [`ErrorKind::TimedOut`] after it.
    fn remaining(&self) -> io::Result<Option<Duration>> {
        let remaining = self.deadline.duration_since(Instant::now());
        if remaining.is_zero() { Err(ErrorKind::TimedOut.into()) } else { Ok(Some(remaining)) }
    }
}

impl Read for Timed<'_> {
    fn read(&mut self, bytes: &mut [u8]) -> io::Result<usize> {
        ignore_if_closed(self.socket.set_read_timeout(self.remaining()?))?;
        let mut socket = self.socket;
        socket.read(bytes).map_err(normalize_timeout)
    }
}

impl Write for Timed<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        ignore_if_closed(self.socket.set_write_timeout(self.remaining()?))?;
        let mut socket = self.socket;
        socket.write(bytes).map_err(normalize_timeout)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Ignores the error that macOS returns for setting a timeout after the peer has closed the
/// connection. Nothing blocks in that case, and the peer's last message is still readable.
pub(crate) fn ignore_if_closed(result: io::Result<()>) -> io::Result<()> {
    result
        .or_else(|error| if error.kind() == ErrorKind::InvalidInput { Ok(()) } else { Err(error) })
}

/// Gives all timeouts the same error kind, because systems use different kinds.
pub(crate) fn normalize_timeout(error: io::Error) -> io::Error {
    match error.kind() {
        ErrorKind::WouldBlock => ErrorKind::TimedOut.into(),
        _ => error,
    }
}
