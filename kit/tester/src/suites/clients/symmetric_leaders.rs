//! Checks that replies reach the right client when two leaders receive similar requests.

use std::sync::Arc;

use super::client::Client;
use super::harness::Harness;
use super::history::Calls;
use super::large_data::Store;
use super::random_clients::RandomCalls;
use crate::faults::twins;
use crate::{Amount, Node};

/// The number of keys, which is the largest number of clients in a round.
const KEY_COUNT: usize = 8;

const ROUNDS: usize = 5;

impl<N: Node, C: Send + Sync + 'static, R: Calls> Harness<N, C, R>
where
    Client<C, R>: RandomCalls + Store,
{
    /// Runs rounds with symmetric leaders ([`twins`]). Each client has its own
    /// key and value, so the history reveals a client that gets the reply to another one's request.
    #[track_caller]
    pub fn check_twins(&self) {
        let keys = 0..Amount::Clients.up_to(KEY_COUNT).next_multiple_of(2);
        let mut checker = self.make_clerk(self.all());
        checker.record_as(KEY_COUNT);
        keys.clone().for_each(|key| checker.create(&key.to_string(), &format!("<{key}>")));
        for round in 0..ROUNDS {
            let mut numbers = keys.clone();
            let new_client = || self.make_clerk([]);
            let clients = twins(self.cluster(), new_client, |leader, mut client| {
                let number = numbers.next().expect("there is a key for each client");
                client.connect([leader]);
                client.record_as(number);
                let client = Arc::new(client);
                let (caller, text) = (Arc::clone(&client), format!("<{number} {round}>"));
                let call = move || caller.read_or_write(&number.to_string(), &text);
                (client, self.cluster().context().spawn(format!("client {number}"), call))
            });
            for (client, call) in clients {
                client.connect(self.all());
                call.join();
            }
            keys.clone().for_each(|key| checker.read(&key.to_string()));
        }
    }
}
