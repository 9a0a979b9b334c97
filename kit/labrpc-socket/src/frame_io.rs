//! Sends and receives frames on a connection after the handshake.

use std::io::{self, ErrorKind, Read, Write};
use std::net::Shutdown;
use std::sync::Arc;
use std::time::Duration;

use labrt::sync::Mutex;
use labrt::time::Instant;
use socket2::Socket;

use crate::connection_error::ConnectionError;
use crate::deadline_io::ignore_if_closed;
use crate::frame::{Frame, PREFIX_LEN};
use crate::options::Options;

const READ_SIZE: usize = 1 << 16;

/// The sending half of a connection. Many threads may send at the same time;
/// each frame is sent as a whole.
#[derive(Debug)]
pub(crate) struct FrameSender {
    socket: Arc<Socket>,
    write_lock: Mutex<()>,
    max_frame: usize,
}

#[derive(Debug)]
pub(crate) enum SendError {
    /// The frame is longer than the limit. The connection is still usable.
    TooLong {
        /// The length of the frame in bytes.
        length: usize,
        /// The maximum number of bytes that the other side accepts.
        limit: usize,
    },
    Broken,
}

impl FrameSender {
    /// Sends a frame. A system error closes the connection for both halves.
    pub(crate) fn send(&self, frame: &Frame) -> Result<(), SendError> {
        let (length, limit) = (frame.length(), self.max_frame);
        if length > limit {
            return Err(SendError::TooLong { length, limit });
        }
        let bytes = frame.encode();
        let _guard = self.write_lock.lock();
        let sent = (&*self.socket).write_all(&bytes);
        if sent.is_err() {
            // A part of the frame may already be sent. The other side would
            // read the next frame as the rest of this one, so close the
            // connection.
            self.close();
        }
        sent.map_err(|_| SendError::Broken)
    }

    /// Closes the connection. This wakes the threads that read from the
    /// connection.
    pub(crate) fn close(&self) {
        // Ignore an error here: the other side may have closed the connection already.
        let _ = self.socket.shutdown(Shutdown::Both);
    }
}

/// The receiving half of a connection. Only one thread uses it.
#[derive(Debug)]
pub(crate) struct FrameReceiver {
    socket: Arc<Socket>,
    read_buffer: Box<[u8]>,
    undecoded: Vec<u8>,
    last_received: Instant,
    max_frame: usize,
    max_idle: Duration,
}

/// Splits a connection after its handshake into its two halves.
pub(crate) fn split(
    socket: Arc<Socket>,
    options: &Options,
) -> io::Result<(FrameSender, FrameReceiver)> {
    ignore_if_closed(socket.set_read_timeout(Some(options.ping_period())))?;
    ignore_if_closed(socket.set_write_timeout(Some(options.idle_timeout)))?;
    let sender = FrameSender {
        socket: Arc::clone(&socket),
        write_lock: Mutex::new(()),
        max_frame: options.max_frame,
    };
    let receiver = FrameReceiver {
        socket,
        read_buffer: vec![0; READ_SIZE].into(),
        undecoded: Vec::new(),
        last_received: Instant::now(),
        max_frame: options.max_frame,
        max_idle: options.idle_timeout,
    };
    Ok((sender, receiver))
}

impl FrameReceiver {
    /// Returns the next frame, or `None` if no data arrived within a ping
    /// period (the time between two pings). A broken connection is an error.
    pub(crate) fn receive(&mut self) -> Result<Option<Frame>, ConnectionError> {
        loop {
            if let Some(frame) = self.take_frame()? {
                return Ok(Some(frame));
            }
            if !self.read()? {
                return Ok(None);
            }
        }
    }

    /// Removes a complete frame from the buffer, if there is one.
    fn take_frame(&mut self) -> Result<Option<Frame>, ConnectionError> {
        let Some(length) = self.undecoded.first_chunk() else { return Ok(None) };
        let length = u32::from_le_bytes(*length) as usize;
        if length > self.max_frame {
            return Err(ConnectionError::TooLong { length, limit: self.max_frame });
        }
        let end = PREFIX_LEN + length;
        let Some(bytes) = self.undecoded.get(PREFIX_LEN..end) else { return Ok(None) };
        let frame = Frame::decode(bytes).ok_or(ConnectionError::Malformed)?;
        self.undecoded.drain(..end);
        // Free the memory of a large frame.
        self.undecoded.shrink_to(READ_SIZE.max(self.undecoded.len()));
        Ok(Some(frame))
    }

    /// Reads the available bytes. Returns false if no bytes arrived within a
    /// ping period.
    fn read(&mut self) -> Result<bool, ConnectionError> {
        match (&*self.socket).read(&mut self.read_buffer) {
            Ok(0) if self.undecoded.is_empty() => Err(ConnectionError::Closed),
            Ok(0) => Err(ConnectionError::Truncated),
            Ok(length) => {
                self.undecoded.extend_from_slice(&self.read_buffer[..length]);
                self.last_received = Instant::now();
                Ok(true)
            }
            Err(error) if error.kind() == ErrorKind::Interrupted => Ok(true),
            Err(error) if is_timeout(&error) && self.last_received.elapsed() < self.max_idle => {
                Ok(false)
            }
            Err(error) if is_timeout(&error) => Err(ConnectionError::TimedOut(self.max_idle)),
            Err(error) if error.kind() == ErrorKind::ConnectionReset => {
                Err(ConnectionError::Closed)
            }
            Err(error) => Err(ConnectionError::Io(error)),
        }
    }
}

/// Operating systems report timeouts with different error kinds.
fn is_timeout(error: &io::Error) -> bool {
    matches!(error.kind(), ErrorKind::WouldBlock | ErrorKind::TimedOut)
}
