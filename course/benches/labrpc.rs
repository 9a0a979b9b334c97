//! Measures the cost of a call, in microseconds of real time.
//!
//! `course` is the benchmark of the course: one client sends an integer and
//! gets a short string. `struct` sends a struct, and `64KiB` sends bytes. `8x8`
//! has eight clients, each of which calls its own server. The network is
//! reliable and has no latency, so the benchmark measures the package itself:
//! the encoding, the network, and the switch to the handler's thread and back.

#![expect(clippy::print_stdout, reason = "a benchmark may end if its output is closed")]

use std::sync::Arc;

use labrpc::{ClientEnd, Network, Server};
use labrt::time::Instant;
use labrt::{Clock, Config, thread};
use serde::{Deserialize, Serialize};

/// The number of calls of each client.
const CALLS: usize = 20_000;

/// A message like those of Raft.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Message {
    term: u64,
    leader: u64,
    key: String,
    data: Vec<u8>,
}

labrpc::service! {
    /// A service whose methods return their argument, or a short text about it.
    pub service Echo {
        /// Does the same as `Handler2` in the course's tests.
        fn handler_2(i64) -> String;
        /// Returns the message.
        fn message(Message) -> Message;
        /// Returns the bytes.
        fn bulk(bytes::Bytes) -> bytes::Bytes;
    }
}

struct Plain;

impl EchoService for Plain {
    fn handler_2(&self, args: i64) -> String {
        format!("handler2-{args}")
    }

    fn message(&self, args: Message) -> Message {
        args
    }

    fn bulk(&self, args: bytes::Bytes) -> bytes::Bytes {
        args
    }
}

/// Returns a client of a new server.
fn client(network: &Network, name: usize) -> EchoClient {
    network.add_server(name, Server::new().with_service(echo_service(Arc::new(Plain))));
    let end: ClientEnd = network.make_end(name);
    network.connect(name, name);
    network.enable(name, true);
    EchoClient::new(end)
}

/// Lets the clients call at the same time, and prints the real time per call.
fn measure(name: &str, clients: &[EchoClient], call: impl Fn(&EchoClient) + Sync) {
    let start = Instant::now();
    thread::scope(|scope| {
        for client in clients {
            scope.spawn(|| (0..CALLS).for_each(|_| call(client)));
        }
    });
    let calls = (CALLS * clients.len()) as f64;
    println!("{name:6} {:8.2} us", start.elapsed().as_secs_f64() * 1e6 / calls);
}

fn bench() {
    const RELIABLE: &str = "the network is reliable";
    let network = Network::new();
    let clients: Vec<_> = (0..8).map(|name| client(&network, name)).collect();
    let one = &clients[..1];
    let small = Message { term: 7, leader: 2, key: "some key".into(), data: vec![1; 16] };
    let bulk = bytes::Bytes::from(vec![1; 64 << 10]);

    measure("course", one, |client| _ = client.handler_2(&111).expect(RELIABLE));
    measure("struct", one, |client| _ = client.message(&small).expect(RELIABLE));
    measure("8x8", &clients, |client| _ = client.handler_2(&111).expect(RELIABLE));
    measure("64KiB", one, |client| _ = client.bulk(&bulk).expect(RELIABLE));
    network.cleanup();
}

fn main() {
    let config = Config { clock: Clock::Real, ..Config::from_env().clone() };
    if let Err(failure) = labrt::run(&config, bench).result {
        panic!("{failure}");
    }
}
