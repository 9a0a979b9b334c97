//! The [scenario](crate::scenario) commands and pictures that the key/value services on Raft share.
//!
//! A lab adds the commands for its own operations, such as `put`, and for checking their results.

mod raft_view;

use std::fmt;
use std::sync::Arc;

use labrpc::ClientEnd;
use labrt::sync::Mutex;

use crate::scenario::{
    Command, DeliveryDecision, Lab, Limit, Message, Messages, Painter, Party, Stage, States,
    client, name, read_view,
};
use crate::unstable::{Shared, note_client, note_operation};
use crate::{Cluster, Node, finding, ms, note_result};
#[doc(hidden)]
pub use raft_view::{IgnoresView, RaftView, ReadRaft, ReadsView, ViewCall};

/// How long a clerk may need to find a server.
const SEARCH: Limit = Limit::Time(ms(10_000));

/// The result of a client's latest operation.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum Outcome {
    /// The client has not begun an operation.
    #[default]
    NoOperation,
    /// The operation has not returned.
    Waiting,
    /// A value, `ok` or an error.
    Returned(String),
    /// A value and its version.
    Versioned(String, u64),
}

/// A scenario's value is one word, so it never equals the text for a missing result.
impl fmt::Display for Outcome {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Outcome::NoOperation => f.write_str("no operation"),
            Outcome::Waiting => f.write_str("no result yet"),
            Outcome::Returned(value) if value.is_empty() => f.write_str("\"\""),
            Outcome::Returned(value) => f.write_str(value),
            Outcome::Versioned(value, version) => write!(f, "{value} at version {version}"),
        }
    }
}

/// The clients of a scenario, whose clerks have the type `C`, and the roles of its servers.
pub struct Parties<C> {
    clients: Vec<Client<C>>,
    make_clerk: fn(Vec<ClientEnd>) -> C,
    /// The roles that `states` has seen. If a painter asked a server, it would change the run.
    roles: Arc<Shared<Vec<Role>>>,
}

struct Client<C> {
    /// The first operation makes the clerk, because its constructor may call the servers.
    clerk: Arc<Shared<Option<C>>>,
    ends: Vec<ClientEnd>,
    latest: Arc<Mutex<Operation>>,
}

#[derive(Default)]
struct Operation {
    call: String,
    outcome: Outcome,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Role {
    Leader,
    NotLeader,
    Down,
}

impl<C> Parties<C> {
    /// Connects this number of clients to all servers.
    pub fn new(
        cluster: &Cluster<Box<dyn Node>>,
        count: usize,
        make_clerk: fn(Vec<ClientEnd>) -> C,
    ) -> Self {
        let mut clients = Vec::new();
        for _ in 0..count {
            let ends = cluster.clerk_ends();
            ends.connect(0..cluster.n());
            clients.push(Client {
                clerk: Arc::default(),
                ends: ends.ends(),
                latest: Arc::default(),
            });
        }
        let roles = Arc::new(Shared::new(vec![Role::NotLeader; cluster.n()]));
        Parties { clients, make_clerk, roles }
    }

    /// Implements [`Lab::painter`], and draws the Raft of each server that shows it.
    /// `offer_operations` adds the actions of an idle client.
    pub fn painter(
        &self,
        read_raft: ReadRaft,
        offer_operations: impl Fn(&mut Party) + Send + Sync + 'static,
    ) -> Painter<Box<dyn Node>> {
        let operations = Vec::from_iter(self.clients.iter().map(|it| Arc::clone(&it.latest)));
        let roles = Arc::clone(&self.roles);
        Box::new(move |id, node, party| {
            if let Some(node) = node {
                paint_server(party, id, node, &roles.get(), read_raft);
            } else if party.is_client {
                paint_client(party, &operations[id - client(0)].lock(), &offer_operations);
            }
        })
    }

    fn client(&self, party: usize) -> &Client<C> {
        &self.clients[party - client(0)]
    }
}

/// A lab whose clients call a leader. The methods take a client as `client(0)`.
pub trait ServiceLab<Input = Stage>: Lab<Input, Node = Box<dyn Node>> {
    /// The clerk of a client.
    type Clerk: Send + 'static;

    /// The command for [`Lab::elect`].
    const ELECT: Command<Self> = Command {
        form: "elect SERVER by SERVERS",
        help: "deliver its calls to them until it leads",
        run: |play, with| play.elect(with.party, &with.peers),
    };

    /// The command for [`send`](Self::send).
    const SEND: Command<Self> = Command {
        form: "send CLIENT to PEER",
        help: "run its clock until its request reaches this server",
        run: |play, with| play.send(with.party, with.peers[0]),
    };

    /// The command for [`replicate`](Self::replicate).
    const REPLICATE: Command<Self> = Command {
        form: "replicate SERVER to SERVERS",
        help: "deliver its calls to them until nothing changes",
        run: |play, with| play.replicate(with.party, &with.peers),
    };

    /// The command for [`serve`](Self::serve).
    const SERVE: Command<Self> = Command {
        form: "serve CLIENT by SERVERS",
        help: "finish its operation; the first server is the leader",
        run: |play, with| play.serve(with.party, &with.peers),
    };

    /// The command that checks for [`Outcome::Waiting`].
    const EXPECT_WAITING: Command<Self> = Command {
        form: "expect CLIENT waiting",
        help: "check that its operation has not returned",
        run: |play, with| play.expect_outcome(with.party, &Outcome::Waiting),
    };

    /// The clients and the roles.
    fn parties(&self) -> &Parties<Self::Clerk>;

    /// Begins an operation on a new thread. `call` describes it, as in `get("k")`.
    fn begin(
        &self,
        party: usize,
        call: String,
        run: impl FnOnce(&Self::Clerk) -> Outcome + Send + 'static,
    ) {
        if self.outcome(party) == Outcome::Waiting {
            self.stage().refuse(&format!("{} still waits for its previous operation", name(party)));
        }
        let first_client = client(0);
        let client = self.parties().client(party);
        let make_clerk = self.parties().make_clerk;
        let ends = client.ends.clone();
        let idle_clerk = Arc::clone(&client.clerk);
        let latest = Arc::clone(&client.latest);
        self.stage().spawn(party, move || {
            note_client(party - first_client);
            note_operation(|| call.clone());
            *latest.lock() = Operation { call, outcome: Outcome::Waiting };
            let clerk = idle_clerk.with(Option::take).unwrap_or_else(|| make_clerk(ends));
            let outcome = run(&clerk);
            note_result(|| outcome.to_string());
            idle_clerk.with(|idle| *idle = Some(clerk));
            latest.lock().outcome = outcome;
        });
    }

    /// Drops a client's calls until it calls this server, and delivers that request.
    fn send(&self, client: usize, server: usize) {
        let stage = self.stage();
        stage.check_up(server);
        stage.check_link(client, server);
        let fate = DeliveryDecision::of_calls(client, &[], DeliveryDecision::Waits);
        if !stage.exchange(&[client], SEARCH, &fate, &|| {
            stage.is_waiting(&|it| {
                (it.caller(), it.callee()) == (Some(client), Some(server)) && !it.is_reply()
            })
        }) {
            stage.refuse(&format!("{} does not call S{server}", name(client)));
        }
        stage.deliver(Messages::Link(client, server));
    }

    /// Runs a leader's clock and delivers its calls to these peers, until nothing changes or it
    /// steps down. The calls of other parties wait.
    fn replicate(&self, leader: usize, peers: &[usize]) {
        if !self.leads(leader) {
            self.stage().refuse_follower(leader);
        }
        let fate = DeliveryDecision::of_calls(leader, peers, DeliveryDecision::Waits);
        self.stage().exchange(&[leader], Limit::Quiet, &fate, &|| !self.leads(leader));
    }

    /// Runs the clocks of a client and of the first server, until the client's operation returns.
    /// Their requests reach only these servers.
    fn serve(&self, client: usize, servers: &[usize]) {
        let callers = [client, servers[0]];
        if !self.stage().exchange(&callers, SEARCH, &|it| among(callers, servers, it), &|| {
            self.outcome(client) != Outcome::Waiting
        }) {
            self.stage().check_link(client, servers[0]);
            self.stage().refuse(&format!("the operation of {} does not return", name(client)));
        }
        // The followers catch up, so that all designs go on from the same state.
        if self.leads(servers[0]) {
            self.replicate(servers[0], servers);
        }
    }

    /// Returns the result of a client's latest operation.
    fn outcome(&self, client: usize) -> Outcome {
        self.parties().client(client).latest.lock().outcome.clone()
    }

    /// Checks that the result of a client's latest operation is written as `expected`.
    fn expect_outcome(&self, party: usize, expected: &dyn fmt::Display) {
        let outcome = self.outcome(party);
        let [expected, found] = [expected.to_string(), outcome.to_string()];
        if found == expected {
            return;
        }
        let client = party - client(0);
        let (finding, what) = match outcome {
            Outcome::Waiting => (finding!(NoProgress { client, compared: "result" }), "no result"),
            _ => (finding!(WrongResult { client, compared: "result" }), "the wrong result"),
        };
        self.stage().mismatch_with(
            finding,
            &format!("{} has {what}", name(party)),
            &expected,
            &found,
        );
    }

    /// Implements [`Lab::states`].
    fn describe_parties(&self) -> States {
        let mut rows = Vec::new();
        for server in 0..self.stage().servers() {
            let (role, text) = describe_server(self, server);
            self.parties().roles.with(|roles| roles[server] = role);
            rows.push(format!("S{server} {text}"));
        }
        for (k, client) in self.parties().clients.iter().enumerate() {
            let Operation { call, outcome } = &*client.latest.lock();
            if *outcome != Outcome::NoOperation {
                rows.push(format!("C{k} {call}: {outcome}"));
            }
        }
        States { heading: String::new(), rows }
    }
}

/// Lets the requests of two callers reach these servers. They get all replies, even from others.
fn among(callers: [usize; 2], servers: &[usize], message: &Message) -> DeliveryDecision {
    match message.caller() {
        Some(caller) if !callers.contains(&caller) => DeliveryDecision::Waits,
        _ if message.is_reply() || servers.iter().any(|&it| message.callee() == Some(it)) => {
            DeliveryDecision::Arrives
        }
        _ => DeliveryDecision::Lost,
    }
}

fn describe_server<Input>(lab: &impl Lab<Input>, server: usize) -> (Role, String) {
    let Some(node) = lab.cluster().node(server) else { return (Role::Down, "down".to_owned()) };
    let role = if lab.leads(server) { Role::Leader } else { Role::NotLeader };
    let mut text = if role == Role::Leader { "leader" } else { "not leader" }.to_owned();
    // A replica that panics or waits is not shown.
    let _ = labrt::sync::peek_at(labrt::time::peek(), || {
        node.show_replica(&mut |index, state| text += &format!(", applied {index}: {state:?}"));
    });
    (role, text)
}

fn paint_server(party: &mut Party, server: usize, node: &dyn Node, roles: &[Role], read: ReadRaft) {
    let mut applied = None;
    let mut raft = None;
    read_view(party, || {
        node.show_replica(&mut |index, _| applied = Some(index));
        raft = read(node);
        (applied.is_some() || raft.is_some()).then_some(())
    });
    if let Some(raft) = raft {
        raft.paint(party, applied.unwrap_or(0));
    } else if roles[server] == Role::Leader {
        party.leads = true;
        party.caption.push("leader".to_owned());
    }
    party.caption.extend(applied.map(|index| format!("applied {index}")));
    // A plain `tick` is refused unless the server sends. A leader may wait for replies first.
    let has_peer = (0..roles.len()).any(|peer| peer != server && roles[peer] != Role::Down);
    if has_peer && !party.leads {
        party.offer("Run its clock until it sends", format!("tick S{server}"));
    } else {
        party.offer("Run its clock for 100 ms", format!("tick S{server} 100ms"));
    }
}

fn paint_client(party: &mut Party, latest: &Operation, offer_operations: &dyn Fn(&mut Party)) {
    if latest.outcome != Outcome::NoOperation {
        party.caption = vec![latest.call.clone(), latest.outcome.to_string()];
    }
    if latest.outcome == Outcome::Waiting {
        // A plain `tick` would be refused while the clerk waits for a reply.
        party.offer("Run its clock for 100 ms", format!("tick {} 100ms", party.name));
    } else {
        offer_operations(party);
    }
}
