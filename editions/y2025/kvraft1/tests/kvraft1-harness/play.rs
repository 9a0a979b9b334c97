//! Runs [scenarios](tester::scenario) against the key/value service. Each command is a method of
//! [`Service`] or of [`ServiceLab`].

use std::ops::Deref;
use std::sync::Arc;

use tester::clients::play::{Outcome, Parties, ReadRaft, ServiceLab};
use tester::scenario::{Command, Lab, Painter, Stage, States};
use tester::unstable::Shared;
use tester::{Cluster, Net, Node};

use crate::{Clerk, Harness, Solution, harness};

/// The key of the operations that `lab play --web` offers.
const KEY: &str = "k";

/// The servers and clients of a scenario. The methods take a client as `client(0)`.
pub struct Service {
    stage: Stage,
    h: Harness,
    parties: Parties<Clerk>,
    read_raft: ReadRaft,
    /// The highest version of [`KEY`] that a client has read or written.
    known_version: Arc<Shared<u64>>,
}

/// The stage, the servers and clerks under test, and the function that finds a server's Raft.
type Input = (Stage, Solution, ReadRaft);

/// Returns the commands for a lab that wraps a [`Service`].
pub const fn commands<L: ServiceLab + Deref<Target = Service>>() -> &'static [Command<L>] {
    const {
        &[
            L::ELECT,
            Command {
                form: "get CLIENT KEY",
                help: "begin a get at C0, C1 or C2",
                run: |play, with| play.get(with.party, &with.words[0]),
            },
            Command {
                form: "put CLIENT KEY VALUE NUMBER",
                help: "begin a put with this version",
                run: |play, with| play.put(with.party, &with.words[0], &with.words[1], with.number),
            },
            L::SEND,
            L::REPLICATE,
            L::SERVE,
            Command {
                form: "expect CLIENT got VALUE",
                help: "check its result: a value, ok or an error",
                run: |play, with| play.expect_got(with.party, &with.words[0]),
            },
            Command {
                form: "expect CLIENT got VALUE or VALUE",
                help: "check that it has one of two results",
                run: |play, with| play.expect_one_of(with.party, &[&with.words[0], &with.words[1]]),
            },
            Command {
                form: "expect CLIENT got VALUE NUMBER",
                help: "check the value and the version of its get",
                run: |play, with| {
                    let expected = Outcome::Versioned(with.words[0].clone(), with.number);
                    play.expect_outcome(with.party, &expected);
                },
            },
            L::EXPECT_WAITING,
        ]
    }
}

impl Lab<Input> for Service {
    type Node = Box<dyn Node>;

    const CLIENTS: usize = 3;

    fn on((stage, solution, read_raft): Input) -> Self {
        let clerk = solution.clerk;
        let h = harness(stage.context(), solution, stage.servers(), Net::Reliable, None);
        let parties = Parties::new(h.cluster(), Self::CLIENTS, clerk);
        Service { stage, h, parties, read_raft, known_version: Arc::default() }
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
        let known_version = Arc::clone(&self.known_version);
        self.parties.painter(self.read_raft, move |client| {
            client.offer("Get", format!("get {} {KEY}", client.name));
            // With the previous version, the user can see how a put is rejected.
            let known = known_version.get();
            for version in (0..=known).rev().take(2) {
                let command = format!("put {} {KEY} $ {version}", client.name);
                client.offer(&format!("Put with version {version}"), command);
            }
        })
    }
}

impl ServiceLab<Input> for Service {
    type Clerk = Clerk;

    fn parties(&self) -> &Parties<Clerk> {
        &self.parties
    }
}

impl Service {
    /// Begins a get.
    pub fn get(&self, client: usize, key: &str) {
        let key = key.to_owned();
        let known = Arc::clone(&self.known_version);
        self.begin(client, format!("get({key:?})"), move |clerk| match clerk.get(&key) {
            Ok((value, version)) => {
                note_version(&known, &key, version);
                Outcome::Versioned(value, version)
            }
            Err(error) => Outcome::Returned(format!("{error:?}")),
        });
    }

    /// Begins a put.
    pub fn put(&self, client: usize, key: &str, value: &str, version: u64) {
        let [key, value] = [key, value].map(str::to_owned);
        let known = Arc::clone(&self.known_version);
        let call = format!("put({key:?}, {value:?}, {version})");
        self.begin(client, call, move |clerk| match clerk.put(&key, &value, version) {
            Ok(()) => {
                note_version(&known, &key, version.saturating_add(1));
                Outcome::Returned("ok".to_owned())
            }
            Err(error) => Outcome::Returned(format!("{error:?}")),
        });
    }

    /// Checks the result of a client's latest operation: a value at any version, `ok` or an error.
    pub fn expect_got(&self, client: usize, result: &str) {
        self.expect_one_of(client, &[result]);
    }

    /// Like [`Self::expect_got`], but accepts any of these results.
    pub fn expect_one_of(&self, client: usize, results: &[&str]) {
        let outcome = self.outcome(client);
        if matches!(&outcome, Outcome::Versioned(value, _) if results.contains(&value.as_str())) {
            return;
        }
        let results = Vec::from_iter(results.iter().map(|result| restore_capitals(result)));
        let found = outcome.to_string();
        let expected = if results.contains(&found.as_str()) { found } else { results.join(" or ") };
        self.expect_outcome(client, &expected);
    }
}

/// The parser has turned `Maybe` into `maybe`.
fn restore_capitals(result: &str) -> &str {
    let errors = ["Maybe", "WrongVersion", "NoKey"];
    errors.into_iter().find(|error| error.eq_ignore_ascii_case(result)).unwrap_or(result)
}

fn note_version(known: &Shared<u64>, key: &str, version: u64) {
    if key == KEY {
        known.with(|known| *known = version.max(*known));
    }
}
