//! Runs [scenarios](tester::scenario) against the key/value service. Each command is a method.

use tester::clients::play::{Outcome, Parties, ServiceLab};
use tester::scenario::{Command, Lab, Painter, Stage, States};
use tester::{Cluster, Net, Node};

use crate::harness::{Harness, KvClerk, clerk, harness, reference};

/// The servers and clients of a scenario. The methods take a client as `client(0)`.
pub(crate) struct Play {
    stage: Stage,
    h: Harness,
    parties: Parties<KvClerk>,
}

impl Lab for Play {
    type Node = Box<dyn Node>;

    const CLIENTS: usize = 3;

    const REPLY_RULE: Option<&str> = Some("raft-2a:16");

    const COMMANDS: &[Command<Self>] = &[
        Self::ELECT,
        Command {
            form: "get CLIENT KEY",
            help: "begin a get at C0, C1 or C2",
            run: |play, with| play.get(with.party, &with.words[0]),
        },
        Command {
            form: "put CLIENT KEY VALUE",
            help: "begin a put",
            run: |play, with| play.put(with.party, &with.words[0], &with.words[1]),
        },
        Command {
            form: "append CLIENT KEY VALUE",
            help: "begin an append",
            run: |play, with| play.append(with.party, &with.words[0], &with.words[1]),
        },
        Self::SEND,
        Self::REPLICATE,
        Self::SERVE,
        Command {
            form: "expect CLIENT got VALUE",
            help: "check its result: a value, \"\" or ok",
            run: |play, with| play.expect_got(with.party, &with.words[0]),
        },
        Self::EXPECT_WAITING,
    ];

    fn on(stage: Stage) -> Self {
        let h = harness(stage.context(), reference(), stage.servers(), Net::Reliable, None);
        let parties = Parties::new(h.cluster(), Self::CLIENTS, clerk);
        Play { stage, h, parties }
    }

    fn stage(&self) -> &Stage {
        &self.stage
    }

    fn cluster(&self) -> &Cluster<Self::Node> {
        self.h.cluster()
    }

    fn states(&self) -> States {
        self.describe_parties()
    }

    fn painter(&self) -> Painter<Self::Node> {
        self.parties.painter(tester::read_raft!(kvraft::KvServer), |client| {
            client.offer("Get", format!("get {} k", client.name));
            client.offer("Put", format!("put {} k $", client.name));
            client.offer("Append", format!("append {} k $", client.name));
        })
    }
}

impl ServiceLab for Play {
    type Clerk = KvClerk;

    fn parties(&self) -> &Parties<KvClerk> {
        &self.parties
    }
}

impl Play {
    /// Begins a get.
    pub(crate) fn get(&self, client: usize, key: &str) {
        let key = key.to_owned();
        self.begin(client, format!("get({key:?})"), move |clerk| {
            Outcome::Returned(clerk.get(&key))
        });
    }

    /// Begins a put.
    pub(crate) fn put(&self, client: usize, key: &str, value: &str) {
        let [key, value] = [key, value].map(str::to_owned);
        self.begin(client, format!("put({key:?}, {value:?})"), move |clerk| {
            clerk.put(&key, &value);
            Outcome::Returned("ok".to_owned())
        });
    }

    /// Begins an append.
    pub(crate) fn append(&self, client: usize, key: &str, value: &str) {
        let [key, value] = [key, value].map(str::to_owned);
        self.begin(client, format!("append({key:?}, {value:?})"), move |clerk| {
            clerk.append(&key, &value);
            Outcome::Returned("ok".to_owned())
        });
    }

    /// Checks the result of a client's latest operation.
    pub(crate) fn expect_got(&self, client: usize, result: &str) {
        self.expect_outcome(client, &result);
    }
}

#[allow(dead_code, reason = "lets your own tests use these commands without importing the trait")]
impl Play {
    pub(crate) fn send(&self, client: usize, server: usize) {
        ServiceLab::send(self, client, server);
    }

    pub(crate) fn replicate(&self, leader: usize, peers: &[usize]) {
        ServiceLab::replicate(self, leader, peers);
    }

    pub(crate) fn serve(&self, client: usize, servers: &[usize]) {
        ServiceLab::serve(self, client, servers);
    }

    pub(crate) fn expect_waiting(&self, client: usize) {
        self.expect_outcome(client, &Outcome::Waiting);
    }
}
