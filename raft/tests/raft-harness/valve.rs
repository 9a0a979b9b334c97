//! Lets a scenario decide when a service receives from `apply_tx`.

use labrt::channel::{Receiver, Select, Sender, unbounded};
use tester::unstable::Shared;

/// Which messages a service receives.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Intake {
    All,
    /// One message, after which the service is paused.
    One,
    Paused,
    /// The server has crashed during a pause. Its sends return, but the service sees none of them.
    Discard,
}

/// Controls which messages one service receives.
pub struct Valve {
    intake: Shared<Intake>,
    changed_tx: Sender<()>,
    changed: Receiver<()>,
}

impl Valve {
    pub(crate) fn new() -> Self {
        let (changed_tx, changed) = unbounded();
        Valve { intake: Shared::new(Intake::All), changed_tx, changed }
    }

    pub(crate) fn is_paused(&self) -> bool {
        self.intake.get() == Intake::Paused
    }

    pub(crate) fn set(&self, intake: Intake) {
        self.intake.with(|present| *present = intake);
        self.changed_tx.send(()).expect("the valve has the receiver");
    }

    /// Waits for a message that the service may take. A pause also ends a wait that has begun,
    /// because otherwise the first send of Raft would still find a receiver.
    pub fn recv<T>(&self, channel: &Receiver<T>) -> Option<T> {
        loop {
            let mut select = Select::new_biased();
            let changed = select.recv(&self.changed);
            if !self.is_paused() {
                select.recv(channel);
            }
            let ready = select.select();
            if ready.index() == changed {
                ready.recv(&self.changed).expect("the valve has the sender");
                continue;
            }
            let message = ready.recv(channel).ok()?;
            match self.intake.get() {
                Intake::Discard => continue,
                Intake::One => self.intake.with(|intake| *intake = Intake::Paused),
                Intake::All | Intake::Paused => {}
            }
            return Some(message);
        }
    }
}
