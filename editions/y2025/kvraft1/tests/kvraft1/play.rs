//! Runs [scenarios](tester::scenario) against the servers of this package.

use kvraft1_harness::play::{Service, commands};
use tester::clients::play::{Parties, ServiceLab};
use tester::scenario::{Command, Lab, Painter, Stage, States};
use tester::{Cluster, Node};

use crate::harness::{Clerk, solution};

/// The servers and clients of a scenario. It has a method for each command.
pub(crate) struct Play(Service);

impl Lab for Play {
    type Node = Box<dyn Node>;

    const CLIENTS: usize = Service::CLIENTS;

    const REPLY_RULE: Option<&str> = Some("raft-2a:16");

    const COMMANDS: &[Command<Self>] = commands();

    fn on(stage: Stage) -> Self {
        Play(Service::on((stage, solution(), tester::read_raft!(kvraft1::KvServer))))
    }

    fn stage(&self) -> &Stage {
        self.0.stage()
    }

    fn cluster(&self) -> &Cluster<Self::Node> {
        self.0.cluster()
    }

    fn states(&self) -> States {
        self.0.states()
    }

    fn painter(&self) -> Painter<Self::Node> {
        self.0.painter()
    }
}

impl ServiceLab for Play {
    type Clerk = Clerk;

    fn parties(&self) -> &Parties<Clerk> {
        self.0.parties()
    }
}

impl std::ops::Deref for Play {
    type Target = Service;

    fn deref(&self) -> &Service {
        &self.0
    }
}
