//! Wakes the test when a server persists its state, so that the test can crash it right then.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use labrt::channel::{Receiver, Sender, bounded};
use labrt::storage::{Change, SaveObserver};
use labrt::time::Duration;

use crate::cluster::factory::Factory;
use crate::cluster::node::Setup;

/// Counts the saves of one or several servers. Clones share one counter.
#[derive(Clone)]
pub struct SaveAlarm(Arc<Alarm>);

struct Alarm {
    /// The number of saves until the alarm rings, or 0 if the alarm is off.
    saves_left: AtomicU64,
    sender: Sender<()>,
    receiver: Receiver<()>,
}

impl SaveAlarm {
    /// Creates an alarm that watches no server.
    pub fn new() -> Self {
        let (sender, receiver) = bounded(1);
        SaveAlarm(Arc::new(Alarm { saves_left: AtomicU64::new(0), sender, receiver }))
    }

    /// Returns a factory that makes the same servers, and counts the saves of
    /// these servers. A test with [`Faults`](super::Faults) uses their alarm instead.
    pub fn watch<S: 'static, X: 'static>(&self, make: Factory<S, X>) -> Factory<S, X> {
        let alarm = Arc::clone(&self.0);
        Factory::new(move |setup: Setup, extra| {
            setup.persister.observe(Arc::clone(&alarm) as Arc<dyn SaveObserver>);
            make.make(setup, extra)
        })
    }

    /// Waits until the `n`th save from now is done, but not longer than
    /// `timeout`. When this method returns, the messages that the server sends
    /// after the save have not arrived yet.
    pub fn wait_for_save(&self, n: u64, timeout: Duration) {
        // Discard a signal that arrived after an earlier call timed out.
        let _ = self.0.receiver.try_recv();
        self.0.saves_left.store(n, Ordering::Relaxed);
        let _ = self.0.receiver.recv_timeout(timeout);
        self.0.saves_left.store(0, Ordering::Relaxed);
    }

    pub(super) fn count_save(&self) {
        self.0.count_save();
    }
}

impl Default for SaveAlarm {
    fn default() -> Self {
        Self::new()
    }
}

impl SaveObserver for Alarm {
    fn before(&self, _: &Change<'_>) {}

    fn after(&self, _: &Change<'_>) {
        self.count_save();
    }
}

impl Alarm {
    fn count_save(&self) {
        let count = |saves_left: u64| saves_left.checked_sub(1);
        if self.saves_left.try_update(Ordering::Relaxed, Ordering::Relaxed, count) == Ok(1) {
            // If the channel is full, an earlier signal will wake the test.
            let _ = self.sender.try_send(());
        }
    }
}

#[cfg(test)]
mod tests {
    use labrt::storage::Persister;
    use labrt::thread::{sleep, spawn};
    use labrt::time::Instant;

    use super::*;

    #[test]
    fn the_alarm_rings_at_the_chosen_save() {
        const PAUSE: Duration = Duration::from_millis(10);
        let run = labrt::run(&labrt::Config::default(), || {
            let alarm = SaveAlarm::new();
            let server = alarm.watch(Factory::new(|setup: Setup, ()| setup.persister));
            let persister = Arc::new(Persister::new());
            let setup = Setup { ends: Vec::new(), me: 0, persister, incarnation: 1 };
            let saved = server.make(setup, ());
            let begin = Instant::now();
            let saves = spawn(move || {
                for _ in 0..5 {
                    sleep(PAUSE);
                    saved.save(vec![1], vec![]);
                }
            });
            alarm.wait_for_save(3, 10 * PAUSE);
            assert!((3 * PAUSE..4 * PAUSE).contains(&begin.elapsed()));
            alarm.wait_for_save(3, 10 * PAUSE);
            assert!(begin.elapsed() >= 13 * PAUSE, "there are only two more saves");
            saves.join().expect("the saves succeed");
        });
        assert_eq!(run.result, Ok(()));
    }
}
