//! Injects random faults into a replicated service while clients use the same few keys.

use std::sync::Arc;

use labrpc::ClientEnd;
use labrt::time::Duration;

use super::client::Client;
use super::harness::Harness;
use super::history::Calls;
use super::random_clients::{Mix, RandomCalls};
use crate::faults::{Class, Crashes, Faults, Machine, Walk, one_of};
use crate::{Amount, Cluster, Context, Net, Node, Setup};

const ROUND_DURATION: Duration = Duration::from_millis(2500);

/// Runs a [randomized fault test](Harness::walk) on 1 to 7 servers that may crash and restart.
///
/// # Panics
///
/// If a client gets no reply.
#[track_caller]
#[doc(alias = "randomized fault test")]
pub fn random_walk<N: Node, C: Send + Sync + 'static, R: Calls>(
    context: &Context,
    rounds: usize,
    make_server: impl Fn(Setup, Arc<Machine>) -> N + Send + Sync + 'static,
    make_clerk: impl Fn(Vec<ClientEnd>) -> C + Send + Sync + 'static,
) where
    Client<C, R>: RandomCalls,
{
    let faults = Faults::new(context);
    let servers = Amount::Servers.up_to(one_of(&[1, 2, 3, 3, 3, 4, 5, 5, 6, 7]));
    if servers == 1 {
        context.report().asks_more(crate::unstable::ONE_SERVER_RULE);
    }
    let cluster = Cluster::new(context, servers, Net::Reliable, move |setup| {
        make_server(setup, faults.booting().expect("the server has a machine"))
    });
    Harness::<N, C, R>::new(cluster, make_clerk).walk(rounds as u64, Crashes::Restart);
}

impl<N: Node, C: Send + Sync + 'static, R: Calls> Harness<N, C, R>
where
    Client<C, R>: RandomCalls,
{
    /// Injects rounds of random faults while clients use the same few keys. After the last
    /// round every client must get its reply, and the history must be linearizable.
    ///
    /// # Panics
    ///
    /// If a client gets no reply, or if the test has created no [`Faults`].
    #[track_caller]
    pub fn walk(&self, rounds: u64, crashes: Crashes) {
        let (_, clients) = self.begin_walk(rounds, crashes);
        clients.stop();
    }

    /// Runs the rounds of [`walk`](Self::walk), and returns the clients, which still run.
    #[track_caller]
    pub fn begin_walk(&self, rounds: u64, crashes: Crashes) -> (Walk<'_>, Mix<C, R>) {
        let mut walk = Walk::new(self.cluster().context()).over(self.cluster(), crashes);
        if !R::KNOWS_REPEATS {
            walk = walk.without(Class::Doubles);
        }
        let clients = Mix::start(self);
        for _ in walk.rounds(rounds) {
            walk.round(ROUND_DURATION);
            walk.run(Duration::from_millis(labrt::rng().below(1000)));
        }
        (walk, clients)
    }
}
