//! The scenario commands that make a server's service slow.

use tester::scenario::Lab;

use super::{Play, ms};
use crate::valve::Intake;

impl Play {
    /// Stops a server's service from receiving, until [`resume`](Self::resume) or a crash.
    pub fn pause(&self, server: usize) {
        self.set_intake(server, Intake::Paused);
    }

    /// Lets a server's service take one message, if Raft has one, and then pauses it.
    pub fn take(&self, server: usize) {
        let node = self.node(server);
        self.set_intake(server, Intake::One);
        // Some appliers poll, so the clock runs. After a longer wait the server might time out.
        let has_taken = || node.valve().is_paused();
        if !self.tick_until(server, ms(100), &has_taken) {
            self.pause(server);
            self.stage.say(&format!("S{server} sends its service nothing within 100 ms"));
        }
    }

    /// Lets a server's service receive all messages again.
    pub fn resume(&self, server: usize) {
        self.set_intake(server, Intake::All);
    }

    fn set_intake(&self, server: usize, intake: Intake) {
        let node = self.node(server);
        let hint = format!(
            "the service of S{server} is paused, so a send to `apply_tx` waits. If a thread holds \
             the state's lock during this send, it breaks rule 9 of book/src/labs/raft-2b.md"
        );
        self.stage.hint_if_blocked(server, (intake != Intake::All).then_some(hint));
        self.stage.spawn(server, move || node.valve().set(intake));
    }
}
