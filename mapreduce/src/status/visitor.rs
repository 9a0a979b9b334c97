//! A browser's connection to the status page. It has a time limit, so that a slow
//! browser cannot keep it open.

use std::io::{self, Read, Write};
use std::net::Shutdown;
use std::time::Duration;

use labrpc_socket::{Pending, Timed};

/// How long a connection may take in total.
const LIMIT: Duration = Duration::from_secs(2);

/// After the response, the server reads and drops at most this many bytes that the
/// browser still sends.
const REST: usize = 1 << 20;

/// The browser at the other end of a connection.
pub(super) struct Visitor<'a> {
    connection: &'a Pending,
    stream: Timed<'a>,
}

impl<'a> Visitor<'a> {
    /// Creates a visitor, and starts the time limit of its connection.
    pub(super) fn new(connection: &'a Pending) -> io::Result<Self> {
        connection.socket().set_tcp_nodelay(true)?;
        Ok(Visitor { connection, stream: Timed::new(connection.socket(), LIMIT) })
    }

    /// Ends the connection after the response. First reads what the visitor still
    /// sends: closing a socket with unread bytes resets the connection, and then
    /// the visitor could lose the response.
    pub(super) fn close(&mut self) -> io::Result<()> {
        self.connection.socket().shutdown(Shutdown::Write)?;
        let mut rest = [0; 1024];
        for _ in 0..REST / rest.len() {
            if self.read(&mut rest)? == 0 {
                break;
            }
        }
        Ok(())
    }
}

impl Read for Visitor<'_> {
    fn read(&mut self, bytes: &mut [u8]) -> io::Result<usize> {
        self.stream.read(bytes)
    }
}

impl Write for Visitor<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.stream.write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.stream.flush()
    }
}
