//! Shared tests and checks of the key/value labs of 2018 to 2024.
//!
//! The clerks of all these labs have the same calls. The labs differ in the
//! service that answers the calls: one server, a replicated group, or many
//! groups. A lab provides a [`Cluster`](crate::Cluster) of its servers and a
//! function that makes its clerks. A [`Harness`] combines the two and offers:
//!
//! * [`Client`]s: clerks with their own connections. The harness counts their
//!   calls. If the test requests it, the harness also records the calls.
//! * [`Generic`], the course's test that all labs run with different
//!   parameters. Clients append and read in a closed loop while servers crash
//!   and the network is partitioned. Afterwards the test checks that no append
//!   is lost, duplicated or out of order.
//! * [`append_to_one_key`] and [`speed()`], two tests that several labs share.
//! * [`PutHash`], which checks the write of the labs of 2014.
//! * [`random_walk`], which injects all kinds of faults while clients use the
//!   same few keys. [`Mix`] runs the same clients without the faults.
//! * A history of all recorded calls, checked for linearizability after the
//!   run.
//!
//! Ported from the `config.go` and `test_test.go` of `kvsrv` and `kvraft` of
//! MIT 6.824 and 6.5840, 2018 to 2024. There are four differences:
//!
//! 1. If a client fails, the test ends immediately. In Go the test's own thread
//!    continues without the client.
//! 2. The test joins its clients' threads to get their results. In Go each
//!    client sends its count on a channel.
//! 3. Deleting a clerk also deletes its ends; `kvraft` in Go leaks them.
//! 4. If a clerk's append returns the key's previous value, the tests check
//!    this value.

mod appends;
mod clerk;
mod generic;
mod history;
mod many_clients;
mod put_hash;
mod speed;
mod wrong_value;

use labrpc::ClientEnd;

pub use self::appends::{check_clnt_appends, check_concurrent_appends};
pub use self::clerk::Clerk;
pub use self::generic::{Generic, append_to_one_key};
pub use self::history::{Client, Harness, KvCalls, Mix};
pub use self::many_clients::many_clients;
pub use self::put_hash::PutHash;
pub use self::speed::{check_call_rates, speed};
use crate::faults::Machine;
use crate::{Context, Node, Setup, clients};

/// Runs a [randomized fault test](clients::random_walk) with get, put and append.
#[track_caller]
pub fn random_walk<N: Node, C: Clerk>(
    context: &Context,
    rounds: usize,
    make_server: impl Fn(Setup, std::sync::Arc<Machine>) -> N + Send + Sync + 'static,
    make_clerk: impl Fn(Vec<ClientEnd>) -> C + Send + Sync + 'static,
) {
    clients::random_walk::<N, C, KvCalls>(context, rounds, make_server, make_clerk);
}

/// Appends and drops the reply, for checks that take a write as a function.
pub fn append<C: Clerk>(client: &Client<C>, key: &str, text: &str) {
    client.append(key, text);
}
