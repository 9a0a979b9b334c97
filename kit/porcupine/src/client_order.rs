//! Preserves each client's operation order when a return and the next call have the same timestamp.

use std::collections::{BTreeMap, BTreeSet};

use crate::{Model, Operation};

/// Wraps a model to enforce each client's program order in one history.
///
/// The checker treats two operations as concurrent if one returns at the time of the other's call.
/// Within one client, this hides violations in a log with a coarse clock. Adjusting timestamps is
/// not enough: if two clients each return and call at the same time, it would also order operations
/// across clients. So this model rejects an operation until its predecessor in the same partition
/// has taken effect. The history must list each client's operations in order.
///
/// The inputs are the positions of the operations, so a report also fits the original history.
#[derive(Debug)]
pub struct InOrder<'a, M: Model> {
    model: &'a M,
    history: &'a [Operation<M::Input, M::Output>],
    /// Maps an operation to the same client's operation that returns at the time of its call.
    predecessors: BTreeMap<usize, usize>,
    /// The operations that have a successor waiting for them.
    awaited: BTreeSet<usize>,
}

impl<'a, M: Model> InOrder<'a, M> {
    /// Returns `None` if the times already express the order of each client.
    pub fn if_needed(model: &'a M, history: &'a [Operation<M::Input, M::Output>]) -> Option<Self> {
        let mut predecessors = BTreeMap::new();
        for partition in model.partition(history) {
            let mut returns = BTreeMap::new();
            for at in partition {
                let Operation { client, call, ret, .. } = history[at];
                predecessors.extend(returns.remove(&(client, call)).map(|before| (at, before)));
                returns.insert((client, ret), at);
            }
        }
        let awaited = BTreeSet::from_iter(predecessors.values().copied());
        (!awaited.is_empty()).then_some(InOrder { model, history, predecessors, awaited })
    }

    /// Returns the history for this model.
    pub fn operations(&self) -> Vec<Operation<usize, ()>> {
        let operations = self.history.iter().enumerate();
        operations
            .map(|(input, &Operation { client, call, ret, .. })| Operation {
                client,
                input,
                call,
                output: (),
                ret,
            })
            .collect()
    }
}

impl<M: Model> Model for InOrder<'_, M> {
    type Input = usize;
    type Output = ();
    /// The model's state, and the linearized predecessors whose successors are still pending.
    type State = (M::State, BTreeSet<usize>);

    fn init(&self) -> Self::State {
        (self.model.init(), BTreeSet::new())
    }

    fn step(&self, (state, done): &Self::State, at: &usize, (): &()) -> Option<Self::State> {
        let predecessor = self.predecessors.get(at);
        if predecessor.is_some_and(|predecessor| !done.contains(predecessor)) {
            return None;
        }
        let Operation { input, output, .. } = &self.history[*at];
        let state = self.model.step(state, input, output)?;
        let waiting = done.iter().filter(|&other| Some(other) != predecessor);
        Some((state, waiting.chain(self.awaited.get(at)).copied().collect()))
    }

    fn is_lost_read(&self, at: &usize, (): &()) -> bool {
        // The read may change the set of predecessors, but that never blocks an operation.
        let Operation { input, output, .. } = &self.history[*at];
        self.model.is_lost_read(input, output)
    }

    fn partition(&self, _: &[Operation<usize, ()>]) -> Vec<Vec<usize>> {
        self.model.partition(self.history)
    }

    fn state_bytes(&self, (state, done): &Self::State) -> usize {
        // The smallest node of a tree has room for eleven elements.
        let nodes = if done.is_empty() { 0 } else { size_of::<usize>() * (done.len() + 12) };
        self.model.state_bytes(state) + size_of_val(done) + nodes
    }
}
