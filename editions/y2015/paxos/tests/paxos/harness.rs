//! A group of peers, and the checks of its decisions.
//!
//! This file names everything that the tests need of a student's crate:
//!
//! ```text
//! Paxos::make(peers: Vec<ClientEnd>, me: usize) -> Arc<Paxos>
//! paxos.service() -> Service                the service that the other peers call
//! paxos.start(seq: u64, value: Bytes)       proposes a value, and returns immediately
//! paxos.status(seq: u64) -> Fate            what this peer knows about an instance
//! paxos.done(seq: u64)                      the service needs nothing up to seq
//! paxos.max() -> Option<u64>                the highest instance known
//! paxos.min() -> u64                        the lowest instance that is not forgotten
//! paxos.kill()
//! paxos.describe() -> String                optional, for failure reports
//! paxos.view() -> Option<Vec<View>>         optional, for the rules; the skeleton has the fields
//!
//! enum Fate { Decided(Bytes), Pending, Forgotten }
//! ```
//!
//! The methods take `&self` or `self: &Arc<Self>`.

#[path = "harness/rules.rs"]
pub(crate) mod rules;

use std::sync::Arc;

use bytes::Bytes;
use labrpc::Service;
use labrt::thread::{on_behalf_of, sleep};
use labrt::time::Duration;
use paxos::{Fate, Paxos};
use tester::unstable::Shared;
use tester::{
    Cluster, Context, Factory, Net, Node, Setup, TestNetwork, Watch, ensure, fail, watch,
};

use rules::{CallLog, View, Views};

/// Makes the peers of a test.
pub(crate) type MakePeer = Factory<Box<dyn Peer>>;

/// A peer under test: the interface of the course.
pub(crate) trait Peer: Node {
    fn start(&self, seq: u64, value: Bytes);
    fn status(&self, seq: u64) -> Fate;
    fn done(&self, seq: u64);
    fn max(&self) -> Option<u64>;
    fn min(&self) -> u64;
    fn view(&self) -> Option<Views>;

    /// Starts recording the calls of `start` and `done` for failure reports, if the peer can.
    fn record_calls(&self) -> Option<CallLog> {
        None
    }
}

/// Makes the peers of this crate.
pub(crate) fn reference() -> MakePeer {
    Factory::new(|Setup { ends, me, .. }: Setup, ()| -> Box<dyn Peer> {
        Box::new(PaxosPeer::new(Paxos::make(ends, me)))
    })
}

/// A peer of this crate.
pub(crate) struct PaxosPeer {
    paxos: Arc<Paxos>,
    /// The peer's number in the run. The threads that a test's call starts belong to it.
    id: Option<usize>,
    calls: Shared<Option<CallLog>>,
}

impl PaxosPeer {
    pub(crate) fn new(paxos: Arc<Paxos>) -> Self {
        PaxosPeer { paxos, id: labrt::thread::server(), calls: Shared::default() }
    }
}

impl Node for PaxosPeer {
    fn services(&self) -> Vec<Service> {
        vec![self.paxos.service()]
    }

    fn kill(&self) {
        self.paxos.kill();
    }

    /// Always false: Paxos has no leader.
    fn is_leader(&self) -> bool {
        false
    }

    fn watch(&self) -> Vec<Watch> {
        vec![watch(&self.paxos)]
    }

    fn describe(&self) -> Option<String> {
        tester::unstable::optional!(describe, Paxos, &self.paxos)
    }
}

impl Peer for PaxosPeer {
    fn start(&self, seq: u64, value: Bytes) {
        if let Some(calls) = self.calls.get() {
            calls.add_start(seq, &value);
        }
        on_behalf_of(self.id, || {
            tester::note_action(|| format!("start(seq={seq}, {value:?})"));
            self.paxos.start(seq, value);
        });
    }

    fn status(&self, seq: u64) -> Fate {
        on_behalf_of(self.id, || {
            let fate = self.paxos.status(seq);
            tester::unstable::note_detail(|| match &fate {
                // A value can have megabytes.
                Fate::Decided(value) => {
                    format!(
                        "status(seq={seq}) ⇒ Decided({:?})",
                        value.slice(..value.len().min(200))
                    )
                }
                Fate::Pending => format!("status(seq={seq}) ⇒ Pending"),
                Fate::Forgotten => format!("status(seq={seq}) ⇒ Forgotten"),
            });
            fate
        })
    }

    fn done(&self, seq: u64) {
        if let Some(calls) = self.calls.get() {
            calls.add_done(seq);
        }
        on_behalf_of(self.id, || {
            tester::note_action(|| format!("done(seq={seq})"));
            self.paxos.done(seq);
        });
    }

    fn max(&self) -> Option<u64> {
        on_behalf_of(self.id, || {
            let max = self.paxos.max();
            tester::unstable::note_detail(|| format!("max() ⇒ {max:?}"));
            max
        })
    }

    fn min(&self) -> u64 {
        on_behalf_of(self.id, || {
            let min = self.paxos.min();
            tester::unstable::note_detail(|| format!("min() ⇒ {min:?}"));
            min
        })
    }

    fn view(&self) -> Option<Views> {
        let shown = tester::unstable::optional!(view, Paxos, &self.paxos, paxos, View, Views)?;
        let views = shown.into_iter().map(|view| View {
            seq: view.seq,
            promised: view.promised,
            accepted: view.accepted,
            decided: view.decided,
        });
        let mut views = Vec::from_iter(views);
        views.sort_by_key(|view| view.seq);
        Some(views)
    }

    fn record_calls(&self) -> Option<CallLog> {
        Some(self.calls.with(|calls| calls.get_or_insert_default().clone()))
    }
}

/// The peers of a test.
pub(crate) struct Group {
    cluster: Arc<Cluster<Box<dyn Peer>>>,
}

impl Group {
    /// Starts `n` peers on a reliable network, and checks the rules at each of their steps.
    pub(crate) fn new(ctx: &Context, make: MakePeer, n: usize) -> Self {
        let group = Self::without_rules(ctx, make, n);
        let logs: Option<Vec<_>> = group.all().map(|i| group.peer(i).record_calls()).collect();
        let logs = logs.unwrap_or_default();
        let rules = rules::all()
            .explain(move |memory, step, servers| rules::find_cause(memory, step, servers, &logs));
        let progress = ctx.progress().clone();
        group.cluster.check_rules(rules, move |peer| {
            let views = peer.view()?;
            progress.add_unseen_work(Duration::from_micros(views.len() as u64));
            Some(views)
        });
        ctx.report().suggest_search();
        group
    }

    /// Starts `n` peers on a reliable network. The rules would keep all values in memory, and do
    /// not expect restarts.
    pub(crate) fn without_rules(ctx: &Context, make: MakePeer, n: usize) -> Self {
        let group = Self::stopped(ctx, make, n);
        group.all().for_each(|i| group.cluster.restart(i));
        group
    }

    /// Creates `n` peers, but starts none of them.
    pub(crate) fn stopped(ctx: &Context, make: MakePeer, n: usize) -> Self {
        let network = TestNetwork::new(ctx, Net::Sockets);
        Group { cluster: Arc::new(Cluster::stopped(&network, "", n, move |s| make.make(s, ()))) }
    }

    /// The cluster, for its faults.
    pub(crate) fn cluster(&self) -> &Arc<Cluster<Box<dyn Peer>>> {
        &self.cluster
    }

    /// The indices of all peers.
    pub(crate) fn all(&self) -> std::ops::Range<usize> {
        0..self.cluster.n()
    }

    /// Returns a living peer.
    pub(crate) fn peer(&self, i: usize) -> Arc<Box<dyn Peer>> {
        self.cluster.node(i).expect("the test uses only living peers")
    }

    /// Proposes a value at one peer.
    pub(crate) fn start(&self, i: usize, seq: u64, value: impl ToString) {
        self.peer(i).start(seq, Bytes::from(value.to_string()));
    }

    /// Returns how many peers know the decision of an instance.
    ///
    /// # Panics
    ///
    /// If two peers know different decisions.
    #[track_caller]
    pub(crate) fn decided(&self, seq: u64) -> usize {
        let status = |i| self.cluster.node(i).map(|peer| (i, peer.status(seq)));
        let mut decisions = self.all().filter_map(status).filter_map(|(i, fate)| match fate {
            Fate::Decided(value) => Some((i, value)),
            Fate::Pending | Fate::Forgotten => None,
        });
        let Some((first, value)) = decisions.next() else { return 0 };
        let others = decisions.map(|(i, other)| {
            ensure!(
                other == value,
                Disagreement { index: seq, servers: [first, i], expected: value, found: other },
                "decided values do not match: instance {seq} is {value:?} at peer {first}, and \
                 {other:?} at peer {i} (rule 1)"
            );
        });
        1 + others.count()
    }

    /// Waits until at least `wanted` peers know the decision of an instance.
    ///
    /// # Panics
    ///
    /// If this takes longer than half a minute.
    #[track_caller]
    pub(crate) fn wait_for(&self, seq: u64, wanted: usize) {
        let mut pause = Duration::from_millis(10);
        for _ in 0..30 {
            if self.decided(seq) >= wanted {
                break;
            }
            sleep(pause);
            if pause < Duration::from_secs(1) {
                pause *= 2;
            }
        }
        let decided = self.decided(seq);
        if decided >= wanted {
            return self.cluster.context().progress().add_op();
        }
        let mut servers = Vec::from_iter(self.all());
        servers.retain(|&i| {
            self.cluster.node(i).is_some_and(|it| matches!(it.status(seq), Fate::Pending))
        });
        fail!(
            NoProgress { index: seq, expected: wanted, found: decided, servers },
            "too few peers know the decision of instance {seq}: {decided} of the peers, but the \
             test needs {wanted} (rule 7)\nit is pending at the peers {servers:?}"
        );
    }

    /// Waits until a majority knows the decision of an instance.
    #[track_caller]
    pub(crate) fn wait_for_majority(&self, seq: u64) {
        self.wait_for(seq, self.cluster.n() / 2 + 1);
    }

    /// Fails the test if more than `max` peers know the decision of an
    /// instance.
    #[track_caller]
    pub(crate) fn check_at_most(&self, seq: u64, max: usize) {
        let decided = self.decided(seq);
        ensure!(
            decided <= max,
            Violation { index: seq, expected: max, found: decided },
            "too many peers know the decision of instance {seq}: {decided} of the peers, but at \
             most {max} may know it, because the others cannot reach a majority (rule 5)"
        );
    }

    /// Connects the peers within each set. The sets cannot reach each other.
    pub(crate) fn partition(&self, sets: &[&[usize]]) {
        self.cluster.partition(sets);
    }

    /// Connects all peers.
    pub(crate) fn heal(&self) {
        self.cluster.heal();
    }
}
