//! The thread that takes a group from one configuration to the next.
//!
//! Every server of a group has a mover, and all movers do the same. A mover makes no
//! decisions: it reads the state machine, makes the calls that are due, and submits their
//! results. So it does no harm if two movers do the same work, or if a mover stops in the
//! middle.

use std::sync::Arc;
use std::thread;
use std::time::Duration;

use labrpc::ClientEnd;
use paxos::Replica;
use paxos_shardmaster::Clerk;

use crate::group::{Group, Op};
use crate::messages::{Handover, MakeEnd, ShardKvClient};

/// How long a mover waits when nothing is due.
const TICK: Duration = Duration::from_millis(250);

/// How long a mover waits for the reply of another group's server.
const TIMEOUT: Duration = Duration::from_secs(1);

/// The mover of one server.
pub(crate) struct Mover {
    replica: Arc<Replica<Group>>,
    masters: Clerk,
    make_end: MakeEnd,
}

impl Mover {
    /// Creates the mover of a server.
    pub(crate) fn new(
        replica: Arc<Replica<Group>>,
        masters: Vec<ClientEnd>,
        make_end: MakeEnd,
    ) -> Self {
        Mover { replica, masters: Clerk::new(masters), make_end }
    }

    /// Runs until the server is killed.
    pub(crate) fn run(&self) {
        // The movers of a group start at different times. So usually one of them does the
        // work, and the others see the result.
        thread::sleep(TICK * rand::random_range(0..1000) / 1000);
        while !self.replica.paxos().is_killed() {
            if !self.hand_over() && !self.advance() {
                thread::sleep(TICK);
            }
        }
    }

    /// Hands shards over to their new owners. Returns whether a group has taken some.
    fn hand_over(&self) -> bool {
        let mut is_taken = false;
        for (to, names, handover) in self.replica.read(Group::handovers) {
            if names.iter().any(|name| self.take_over(name, &handover)) {
                is_taken |= self.replica.submit(Op::Delete { num: handover.num, to }).is_some();
            }
        }
        is_taken
    }

    /// Asks a server of another group to take shards over. Returns whether its group has done
    /// so. A server that is cut off from its group may never reply, so the call has a time
    /// limit.
    fn take_over(&self, name: &str, handover: &Handover) -> bool {
        let server = ShardKvClient::new((self.make_end)(name)).with_timeout(TIMEOUT);
        server.take_over(handover) == Some(true)
    }

    /// Enters the next configuration, if the group is ready for it and it exists. Returns
    /// whether the group has entered it.
    fn advance(&self) -> bool {
        let (is_settled, num) =
            self.replica.read(|group| (group.is_settled(), group.config().num + 1));
        if !is_settled {
            return false;
        }
        let next = self.masters.query(Some(num));
        next.num == num && self.replica.submit(Op::Enter(next)).is_some()
    }
}
