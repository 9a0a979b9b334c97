//! Stops a batch of tests early, on a signal or for an option such as `--until-fail`.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use anyhow::{Context, Result};

use crate::platform::STOP_SIGNALS;

/// Two flags that tell all workers to stop. Signals set `interrupted`, and
/// [`StopFlag::end_batch`] sets `ended`.
#[derive(Clone, Debug, Default)]
pub struct StopFlag {
    interrupted: Arc<AtomicBool>,
    batch_ended: Arc<AtomicBool>,
}

impl StopFlag {
    /// Creates the flags. SIGINT (Ctrl-C), SIGHUP and SIGTERM set `interrupted`.
    pub fn on_signals() -> Result<Self> {
        let stop = StopFlag::default();
        for signal in STOP_SIGNALS {
            signal_hook::flag::register(signal, Arc::clone(&stop.interrupted))
                .context("cannot install a signal handler")?;
        }
        Ok(stop)
    }

    /// Returns the flags of another batch, which the same signals interrupt.
    pub fn for_next_batch(&self) -> Self {
        StopFlag { interrupted: Arc::clone(&self.interrupted), batch_ended: Arc::default() }
    }

    /// Returns whether the user interrupted the batch.
    pub fn interrupted(&self) -> bool {
        self.interrupted.load(Ordering::SeqCst)
    }

    /// Ends the batch, for example after a failure with `--until-fail`.
    pub fn end_batch(&self) {
        self.batch_ended.store(true, Ordering::SeqCst);
    }

    /// Returns whether the batch was interrupted or has ended, so that no new run may start.
    pub fn is_requested(&self) -> bool {
        self.interrupted() || self.batch_ended.load(Ordering::SeqCst)
    }
}
