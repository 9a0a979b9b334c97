//! Feeds the state views of a cluster's servers to the [invariant checks](crate::rules).

use std::sync::Arc;

use labrt::{steps, time};

use super::Cluster;
use super::node::Node;
use crate::rules::monitor::{ClusterMonitor, Event, ReadView};
use crate::rules::{Rules, replicas, violations};
use crate::run::options::RunOptions;
use crate::run::sampler::StateForm;

impl<N: Node> Cluster<N> {
    /// Checks these invariants from now on. `view` reads a server's state view. Like
    /// [`Node::describe`], it must not block: it returns `None` if part of the state is locked.
    pub fn check_rules<V, M>(
        &self,
        rules: Rules<V, M>,
        view: impl Fn(&N) -> Option<V> + Send + 'static,
    ) where
        V: PartialEq + Send + Sync + 'static,
        M: Send + 'static,
    {
        let inspect = self.inspector();
        let read = move |i| {
            let mut seen = None;
            inspect(i, &mut |node| seen = view(node));
            seen
        };
        self.add_monitor(rules, Box::new(read));
    }

    /// Adds `name=value` pairs to the servers' states in the report on a run without progress.
    /// `describe` takes them from a server's state view.
    pub fn describe_views(&self, describe: fn(&N) -> Option<String>) {
        if RunOptions::views_enabled() {
            let nodes = Arc::clone(&self.nodes);
            let first_id = self.server_id(0);
            self.context().state().servers.add_view_reader(Box::new(move |id| {
                nodes.with(|nodes| describe(nodes.get(id.checked_sub(first_id)?)?.as_ref()?))
            }));
        }
    }

    /// Checks the named invariant: replicas at the same index have the same state.
    pub(super) fn compare_replicas(&self, name: &'static str) {
        if self.context().state().checks().defers_replica_check() {
            return;
        }
        let inspect = self.inspector();
        let (rules, read) = replicas::agreement_invariant(self.context(), name, move |i, show| {
            inspect(i, &mut |node| node.show_replica(show));
        });
        self.add_monitor(rules, read);
    }

    pub(super) fn notify_monitors(&self, i: usize, event: Event) {
        violations::on_event(self.context(), self.server_id(i), event);
    }

    fn add_monitor<V, M>(&self, rules: Rules<V, M>, read: ReadView<V>)
    where
        V: PartialEq + Send + Sync + 'static,
        M: Send + 'static,
    {
        let living = Vec::from_iter((0..self.n()).filter(|&i| self.is_alive(i)));
        let first_id = self.server_id(0);
        let settled = Box::new(move |i| steps::if_settled(first_id + i, || read(i))?);
        let machines = Arc::clone(&self.machines);
        let has_failed = Box::new(move |i: usize| {
            machines.with(|all| all[i].as_ref().is_some_and(|machine| machine.has_failed()))
        });
        let monitor = ClusterMonitor::new(rules, settled, has_failed, first_id, self.n());
        violations::add_monitor(self.context(), monitor, living.iter().map(|&i| self.server_id(i)));
    }

    /// Returns a function that inspects a server without side effects.
    fn inspector(&self) -> impl Fn(usize, &mut dyn FnMut(&N)) + Send + use<N> {
        let nodes = Arc::clone(&self.nodes);
        let first_id = self.server_id(0);
        let sampler = self.context().state().servers.sampler.clone();
        move |i, visit| {
            sampler.sample(StateForm::View, first_id + i, time::peek(), || {
                nodes.with(|nodes| nodes[i].as_deref().map(visit))
            });
        }
    }
}
