//! A client's connection, as the server sees it.

use std::fmt;

use labrt::sync::Mutex;

use crate::connection_error::ConnectionError;
use crate::frame::Frame;
use crate::frame_io::{FrameSender, SendError};

type CloseCallback = Box<dyn FnOnce(&ConnectionError) + Send>;

/// A client's connection, as the server sees it.
pub struct Peer {
    sender: FrameSender,
    close_callbacks: Mutex<Vec<CloseCallback>>,
}

impl Peer {
    /// Creates a peer whose replies go through `sender`.
    pub(crate) fn new(sender: FrameSender) -> Self {
        Peer { sender, close_callbacks: Mutex::default() }
    }

    /// Registers a function. As soon as the connection ends for any reason, the
    /// function is called once. Handlers may still be running at that time.
    pub fn at_close(&self, callback: impl FnOnce(&ConnectionError) + Send + 'static) {
        self.close_callbacks.lock().push(Box::new(callback));
    }

    pub(crate) fn send(&self, frame: &Frame) -> Result<(), SendError> {
        self.sender.send(frame)
    }

    /// Calls the functions that [`at_close`](Self::at_close) registered.
    pub(crate) fn run_close_callbacks(&self, error: &ConnectionError) {
        for callback in std::mem::take(&mut *self.close_callbacks.lock()) {
            callback(error);
        }
    }

    pub(crate) fn close(&self) {
        self.sender.close();
    }
}

impl fmt::Debug for Peer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Peer").finish_non_exhaustive()
    }
}
