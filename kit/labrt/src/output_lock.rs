//! Detects whether a thread of a failed simulation holds the lock of stdout or stderr.
//!
//! std's `println!` holds the lock while it formats, and a `Display` may block. If that thread were
//! leaked, the next print by the test or libtest would hang. These locks have no `try_lock`, so the
//! thread that started the run takes them, and the simulation waits for it with a timeout.

use std::io;
use std::time::Duration;

use crossbeam_channel::{Receiver, Sender, bounded};

use crate::watchdog::heartbeat::Heartbeat;

/// The output counts as locked if there is no reply after this many polls.
const MAX_POLLS: u32 = 20;
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// The simulation's side, which sends requests. Each request carries its reply channel.
pub(crate) struct OutputLockProbe(Sender<Sender<()>>);

/// Answers the probe, on the thread that started the simulation.
pub(crate) struct ProbeResponder(Receiver<Sender<()>>);

pub(crate) fn probe() -> (OutputLockProbe, ProbeResponder) {
    let (sender, receiver) = bounded(1);
    (OutputLockProbe(sender), ProbeResponder(receiver))
}

impl OutputLockProbe {
    pub(crate) fn is_held(&self, heartbeat: &Heartbeat) -> bool {
        let (reply, replies) = bounded(1);
        _ = self.0.send(reply);
        for _ in 0..MAX_POLLS {
            heartbeat.beat();
            if crate::outside(|| replies.recv_timeout(POLL_INTERVAL)).is_ok() {
                return false;
            }
        }
        true
    }
}

impl ProbeResponder {
    /// Replies until the probe is dropped.
    pub(crate) fn serve(self) {
        for reply in self.0 {
            printing::to_captured_stderr("");
            drop(io::stdout().lock());
            drop(io::stderr().lock());
            _ = reply.send(());
        }
    }
}
