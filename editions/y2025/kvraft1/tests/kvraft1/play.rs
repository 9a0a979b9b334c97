//! Runs [scenarios](tester::scenario) against the servers of this package.

use kvraft1_harness::play::Service;
use tester::Context;
use tester::scenario::{Stage, Start};

use crate::harness::solution;

/// The servers and clients of a scenario. It has a method for each command.
pub(crate) struct Play(Service);

impl Play {
    /// Begins a scenario in Rust, as the command `servers` does.
    #[allow(dead_code, reason = "only a student's own tests need it")]
    pub(crate) fn servers(context: &Context, servers: usize) -> Self {
        Play(Self::start_lab(context, servers))
    }
}

impl Start for Play {
    type Lab = Service;

    fn on(stage: Stage) -> Service {
        Service::on(stage, solution(), tester::read_raft!(kvraft1::KvServer))
    }
}

impl std::ops::Deref for Play {
    type Target = Service;

    fn deref(&self) -> &Service {
        &self.0
    }
}
