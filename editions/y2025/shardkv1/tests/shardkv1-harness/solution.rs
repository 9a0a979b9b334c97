//! What the harness needs of the code under test.

use std::any::Any;
use std::sync::Arc;

use labrpc::{ClientEnd, Service};
use tester::unstable::processes::{Portable, Process};
use tester::{Factory, Node};

use super::Gid;
use crate::shardcfg::ShardConfig;

/// Makes the servers, clerks and controllers under test.
#[derive(Clone)]
pub struct Solution {
    /// Makes the servers of the groups.
    pub servers: MakeServer,
    /// Makes the server that stores the configurations.
    pub store: fn() -> Box<dyn Node>,
    /// Makes a clerk. The end leads to the store.
    pub clerk: fn(ClientEnd, MakeEnd) -> KvClerk,
    /// Makes a controller. The end leads to the store.
    pub controller: fn(ClientEnd, MakeEnd) -> Box<dyn Ctrler>,
    /// Returns whether the store's encoded reply to a put is `WrongVersion`.
    pub is_wrong_version: fn(&[u8]) -> bool,
}

/// Returns the end to the server with this name.
pub type MakeEnd = Arc<dyn Fn(&str) -> ClientEnd + Send + Sync>;

/// What a server of a group needs in addition to its [`Setup`](tester::Setup).
pub struct Member {
    /// The id of the server's group.
    pub gid: Gid,
    /// The size in bytes above which the server trims its log.
    pub max_raft_state: Option<usize>,
}

/// Makes the servers of the groups.
pub type MakeServer = Factory<Box<dyn Node>, Member>;

/// A clerk, perhaps in another process.
pub type KvClerk = Box<dyn tester::versioned::Clerk>;

/// A controller, perhaps in another process. The tests ignore the results of changes, because
/// another controller may be faster.
pub trait Ctrler: Any + Send + Sync {
    /// Stores the first configuration.
    fn init_config(&self, first: &ShardConfig);
    /// Completes a change that another controller has begun.
    fn init_controller(&self);
    /// Returns the current configuration.
    fn query(&self) -> ShardConfig;
    /// Changes the configuration.
    fn change_config_to(&self, new: &ShardConfig);
    /// Ends the controller's process, if it has one.
    fn kill(&self) {}
}

impl Ctrler for Process {
    fn init_config(&self, first: &ShardConfig) {
        self.demand::<_, ()>("tests::Ctrler.InitConfig", first);
    }

    fn init_controller(&self) {
        self.demand::<_, ()>("tests::Ctrler.InitController", &());
    }

    fn query(&self) -> ShardConfig {
        self.demand("tests::Ctrler.Query", &())
    }

    fn change_config_to(&self, new: &ShardConfig) {
        self.demand::<_, ()>("tests::Ctrler.Change", new);
    }

    fn kill(&self) {
        Node::kill(self);
    }
}

impl Portable for Box<dyn Ctrler> {
    fn serve(self) -> Vec<Service> {
        let change = Arc::new(self);
        let [first, init, query] = [(); 3].map(|()| Arc::clone(&change));
        let service = Service::new("tests::Ctrler")
            .method("InitConfig", move |config| first.init_config(&config))
            .method("InitController", move |(): ()| init.init_controller())
            .method("Query", move |(): ()| query.query())
            .method("Change", move |config| change.change_config_to(&config));
        vec![service]
    }

    fn stand_in(process: Process) -> Self {
        Box::new(process)
    }
}
