//! Runs [scenarios](tester::scenario) against the key/value service. Each command is a method.

use std::sync::Arc;

use labrpc::ClientEnd;
use labrt::sync::Mutex;
use tester::scenario::{Command, Fate, Lab, Limit, Message, Messages, Stage, States, client, name};
use tester::{Cluster, Net, Node, ms};

use crate::harness::{Harness, KvClerk, clerk, harness, reference};

/// How long a clerk may need to find a server.
const SEARCH: Limit = Limit::Time(ms(10_000));

/// The result of an operation that has not returned. A value is one word, so it is not this text.
const WAITING: &str = "no result yet";

/// The servers and clients of a scenario. The methods take a client as `client(0)`.
pub(crate) struct Play {
    stage: Stage,
    h: Harness,
    clients: Vec<Arc<Mutex<Client>>>,
}

#[derive(Default)]
struct Client {
    /// The first operation makes the clerk, because its constructor may call the servers.
    clerk: Option<KvClerk>,
    ends: Vec<ClientEnd>,
    operation: String,
    result: String,
}

impl Lab for Play {
    type Node = Box<dyn Node>;

    const CLIENTS: usize = 3;

    const REPLY_RULE: Option<&str> = Some("raft-2a:16");

    const COMMANDS: &[Command<Self>] = &[
        Command {
            form: "elect SERVER by SERVERS",
            help: "deliver its calls to them until it leads",
            run: |play, with| play.elect(with.party, &with.peers),
        },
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
        Command {
            form: "send CLIENT to PEER",
            help: "run its clock until its request reaches this server",
            run: |play, with| play.send(with.party, with.peers[0]),
        },
        Command {
            form: "replicate SERVER to SERVERS",
            help: "deliver its calls to them until nothing changes",
            run: |play, with| play.replicate(with.party, &with.peers),
        },
        Command {
            form: "serve CLIENT by SERVERS",
            help: "finish its operation; the first server is the leader",
            run: |play, with| play.serve(with.party, &with.peers),
        },
        Command {
            form: "expect CLIENT got VALUE",
            help: "check its result: a value, \"\" or ok",
            run: |play, with| play.expect_got(with.party, &with.words[0]),
        },
        Command {
            form: "expect CLIENT waiting",
            help: "check that its operation has not returned",
            run: |play, with| play.expect_waiting(with.party),
        },
    ];

    fn on(stage: Stage) -> Self {
        let h = harness(stage.context(), reference(), stage.servers(), Net::Reliable, None);
        let mut clients = Vec::new();
        for _ in 0..Self::CLIENTS {
            let ends = h.cluster().clerk_ends();
            ends.connect(h.all());
            let result = "no operation".to_owned();
            clients.push(Arc::new(Mutex::new(Client {
                ends: ends.ends(),
                result,
                ..Client::default()
            })));
        }
        Play { stage, h, clients }
    }

    fn stage(&self) -> &Stage {
        &self.stage
    }

    fn cluster(&self) -> &Cluster<Self::Node> {
        self.h.cluster()
    }

    fn states(&self) -> States {
        let mut rows = Vec::from_iter(self.h.all().map(|i| format!("S{i} {}", self.describe(i))));
        for (k, client) in self.clients.iter().enumerate() {
            let Client { operation, result, .. } = &*client.lock();
            if !operation.is_empty() {
                rows.push(format!("C{k} {operation}: {result}"));
            }
        }
        States { heading: String::new(), rows }
    }
}

impl Play {
    /// Begins a get.
    pub(crate) fn get(&self, client: usize, key: &str) {
        let key = key.to_owned();
        self.begin(client, format!("get({key:?})"), move |clerk| {
            let value = clerk.get(&key);
            if value.is_empty() { "\"\"".to_owned() } else { value }
        });
    }

    /// Begins a put.
    pub(crate) fn put(&self, client: usize, key: &str, value: &str) {
        let [key, value] = [key, value].map(str::to_owned);
        self.begin(client, format!("put({key:?}, {value:?})"), move |clerk| {
            clerk.put(&key, &value);
            "ok".to_owned()
        });
    }

    /// Begins an append.
    pub(crate) fn append(&self, client: usize, key: &str, value: &str) {
        let [key, value] = [key, value].map(str::to_owned);
        self.begin(client, format!("append({key:?}, {value:?})"), move |clerk| {
            clerk.append(&key, &value);
            "ok".to_owned()
        });
    }

    /// Drops a client's calls until it calls this server, and delivers that request.
    pub(crate) fn send(&self, client: usize, server: usize) {
        self.stage.check_up(server);
        let fate = Fate::of_calls(client, &[], Fate::Waits);
        if !self.stage.exchange(&[client], SEARCH, &fate, &|| {
            self.stage.is_waiting(&|it| {
                (it.caller(), it.callee()) == (Some(client), Some(server)) && !it.is_reply()
            })
        }) {
            self.stage.refuse(&format!("{} does not call S{server}", name(client)));
        }
        self.stage.deliver(Messages::Link(client, server));
    }

    /// Runs a leader's clock and delivers its calls to these peers, until nothing changes or it
    /// steps down. The calls of other parties wait.
    pub(crate) fn replicate(&self, leader: usize, peers: &[usize]) {
        if !self.leads(leader) {
            self.stage.refuse(&format!("S{leader} does not lead; `elect` it first"));
        }
        let fate = Fate::of_calls(leader, peers, Fate::Waits);
        self.stage.exchange(&[leader], Limit::Quiet, &fate, &|| !self.leads(leader));
    }

    /// Runs the clocks of a client and of the first server, until the client's operation returns.
    /// Their requests reach only these servers.
    pub(crate) fn serve(&self, client: usize, servers: &[usize]) {
        let callers = [client, servers[0]];
        if !self.stage.exchange(&callers, SEARCH, &|it| among(callers, servers, it), &|| {
            self.result(client) != WAITING
        }) {
            self.stage.refuse(&format!("the operation of {} does not return", name(client)));
        }
        // The followers catch up, so that all designs go on from the same state.
        if self.leads(servers[0]) {
            self.replicate(servers[0], servers);
        }
    }

    /// Checks the result of a client's latest operation.
    pub(crate) fn expect_got(&self, client: usize, result: &str) {
        self.stage.expect(
            &format!("{} has the wrong result", name(client)),
            result,
            &self.result(client),
        );
    }

    /// Checks that a client's operation has not returned.
    pub(crate) fn expect_waiting(&self, client: usize) {
        self.expect_got(client, WAITING);
    }

    fn begin(
        &self,
        party: usize,
        operation: String,
        call: impl FnOnce(&KvClerk) -> String + Send + 'static,
    ) {
        if self.result(party) == WAITING {
            self.stage.refuse(&format!("{} still waits for its previous operation", name(party)));
        }
        let client = Arc::clone(self.client(party));
        self.stage.spawn(party, move || {
            let mut state = client.lock();
            state.operation = operation;
            state.result = WAITING.to_owned();
            let ends = state.ends.clone();
            let made = state.clerk.take();
            drop(state);
            let clerk = made.unwrap_or_else(|| clerk(ends));
            let result = call(&clerk);
            let mut state = client.lock();
            state.clerk = Some(clerk);
            state.result = result;
        });
    }

    fn client(&self, party: usize) -> &Arc<Mutex<Client>> {
        &self.clients[party - client(0)]
    }

    fn result(&self, party: usize) -> String {
        self.client(party).lock().result.clone()
    }

    fn describe(&self, server: usize) -> String {
        let Some(node) = self.cluster().node(server) else { return "down".to_owned() };
        let mut text = if self.leads(server) { "leader" } else { "not leader" }.to_owned();
        // A replica that panics or waits is not shown.
        let _ = labrt::sync::peek_at(labrt::time::peek(), || {
            node.show_replica(&mut |index, state| text += &format!(", applied {index}: {state:?}"));
        });
        text
    }
}

/// Lets the requests of two callers reach these servers. They get all replies, even from others.
fn among(callers: [usize; 2], servers: &[usize], message: &Message) -> Fate {
    match message.caller() {
        Some(caller) if !callers.contains(&caller) => Fate::Waits,
        _ if message.is_reply() || servers.iter().any(|&it| message.callee() == Some(it)) => {
            Fate::Arrives
        }
        _ => Fate::Lost,
    }
}
