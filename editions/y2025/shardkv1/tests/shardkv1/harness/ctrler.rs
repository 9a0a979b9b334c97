//! The lab's controller, in the test's process or in a process of its own.

use std::sync::Arc;

use labrpc::{ClientEnd, Service};
use shardkv1::ShardCtrler;
use shardkv1::shardcfg::ShardConfig;
use tester::unstable::processes::{Portable, Process};

use super::nodes::MakeEnd;

pub(super) enum Ctrler {
    Here(ShardCtrler),
    Away(Process),
}

tester::portable! {
    /// Makes a controller. `store` leads to the server with the configurations.
    pub(super) fn controller(store: ClientEnd, make_end: MakeEnd) -> Ctrler {
        Ctrler::Here(ShardCtrler::new(store, make_end))
    }
}

// The tests ignore the results of changes, because another controller may be faster.
#[allow(clippy::let_unit_value, reason = "a student's methods may return nothing")]
impl Ctrler {
    pub(super) fn init_config(&self, first: &ShardConfig) {
        match self {
            Ctrler::Here(ctrler) => _ = ctrler.init_config(first),
            Ctrler::Away(process) => process.demand("tests::Ctrler.InitConfig", first),
        }
    }

    pub(super) fn init_controller(&self) {
        match self {
            Ctrler::Here(ctrler) => _ = ctrler.init_controller(),
            Ctrler::Away(process) => process.demand("tests::Ctrler.InitController", &()),
        }
    }

    pub(super) fn query(&self) -> ShardConfig {
        match self {
            Ctrler::Here(ctrler) => ctrler.query(),
            Ctrler::Away(process) => process.demand("tests::Ctrler.Query", &()),
        }
    }

    pub(super) fn change_config_to(&self, new: &ShardConfig) {
        match self {
            Ctrler::Here(ctrler) => _ = ctrler.change_config_to(new),
            Ctrler::Away(process) => process.demand("tests::Ctrler.Change", new),
        }
    }
}

impl Portable for Ctrler {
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
        Ctrler::Away(process)
    }
}
