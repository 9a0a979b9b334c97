//! `Select`: waits on a list of channel operations that is built at run time.

use std::fmt;
use std::time::Duration;

use super::select::{Arm, Order, SelectWait, SelectedOperation, WaitLimit};
use super::{
    ReadyTimeoutError, Receiver, SelectTimeoutError, Sender, TryReadyError, TrySelectError,
};
use crate::sim::ThreadOperation;
use crate::time::Instant;

/// Waits for one of a list of channel operations, with the API of crossbeam-channel.
///
/// The `select` methods choose an operation, which the caller must complete. The `ready` methods
/// only return its index, so another thread may get there first.
#[derive(Clone, Default)]
pub struct Select<'a> {
    arms: Vec<&'a dyn Arm>,
    /// The index of each arm. It does not change when another arm is removed.
    indexes: Vec<usize>,
    next_index: usize,
    order: Order,
}

// SAFETY: the arms are senders and receivers, which threads may share unless their messages are
// not `Send`. Choosing an arm neither uses nor drops a message. Only completing the operation
// does, and that needs the sender or the receiver itself.
unsafe impl Send for Select<'_> {}
// SAFETY: as above.
unsafe impl Sync for Select<'_> {}

impl<'a> Select<'a> {
    /// Creates an empty list. If several operations are ready, all have the same chance.
    pub fn new() -> Self {
        Self::default()
    }

    /// Creates an empty list. If several operations are ready, the first one is chosen.
    pub fn new_biased() -> Self {
        Select { order: Order::Biased, ..Self::default() }
    }

    /// Adds a send, and returns its index.
    pub fn send<T>(&mut self, sender: &'a Sender<T>) -> usize {
        self.add(sender)
    }

    /// Adds a receive, and returns its index.
    pub fn recv<T>(&mut self, receiver: &'a Receiver<T>) -> usize {
        self.add(receiver)
    }

    fn add(&mut self, arm: &'a dyn Arm) -> usize {
        let index = self.next_index;
        self.next_index += 1;
        self.arms.push(arm);
        self.indexes.push(index);
        index
    }

    /// Removes an operation.
    ///
    /// # Panics
    ///
    /// If no operation has this index.
    #[track_caller]
    pub fn remove(&mut self, index: usize) {
        let position = self.indexes.binary_search(&index).expect("no operation with this index");
        self.arms.remove(position);
        self.indexes.remove(position);
    }

    /// Waits until an operation is ready, and chooses it.
    ///
    /// # Panics
    ///
    /// If the list is empty.
    #[track_caller]
    pub fn select(&mut self) -> SelectedOperation<'a> {
        self.select_within(WaitLimit::Forever).expect("the wait has no limit")
    }

    /// Chooses an operation if one is ready.
    #[track_caller]
    pub fn try_select(&mut self) -> Result<SelectedOperation<'a>, TrySelectError> {
        self.select_within(WaitLimit::None).ok_or(TrySelectError)
    }

    /// Chooses an operation if one becomes ready within `timeout`.
    #[track_caller]
    pub fn select_timeout(
        &mut self,
        timeout: Duration,
    ) -> Result<SelectedOperation<'a>, SelectTimeoutError> {
        self.select_within(WaitLimit::For(timeout)).ok_or(SelectTimeoutError)
    }

    /// Chooses an operation if one becomes ready before `deadline`.
    #[track_caller]
    pub fn select_deadline(
        &mut self,
        deadline: Instant,
    ) -> Result<SelectedOperation<'a>, SelectTimeoutError> {
        self.select_timeout(deadline.remaining())
    }

    /// Waits until an operation is ready, and returns its index.
    ///
    /// # Panics
    ///
    /// If the list is empty.
    #[track_caller]
    pub fn ready(&mut self) -> usize {
        self.ready_within(WaitLimit::Forever).expect("the wait has no limit")
    }

    /// Returns the index of an operation if one is ready.
    #[track_caller]
    pub fn try_ready(&mut self) -> Result<usize, TryReadyError> {
        self.ready_within(WaitLimit::None).ok_or(TryReadyError)
    }

    /// Returns the index of an operation if one becomes ready within `timeout`.
    #[track_caller]
    pub fn ready_timeout(&mut self, timeout: Duration) -> Result<usize, ReadyTimeoutError> {
        self.ready_within(WaitLimit::For(timeout)).ok_or(ReadyTimeoutError)
    }

    /// Returns the index of an operation if one becomes ready before `deadline`.
    #[track_caller]
    pub fn ready_deadline(&mut self, deadline: Instant) -> Result<usize, ReadyTimeoutError> {
        self.ready_timeout(deadline.remaining())
    }

    #[track_caller]
    fn select_within(&self, limit: WaitLimit) -> Option<SelectedOperation<'a>> {
        let mut selected = self.prepare_wait(ThreadOperation::SelectFromList, limit).select()?;
        selected.arm = self.indexes[selected.arm];
        Some(selected)
    }

    #[track_caller]
    fn ready_within(&self, limit: WaitLimit) -> Option<usize> {
        Some(self.indexes[self.prepare_wait(ThreadOperation::Ready, limit).ready()?])
    }

    #[track_caller]
    fn prepare_wait(&self, operation: ThreadOperation, limit: WaitLimit) -> SelectWait<'_, 'a> {
        let is_endless = self.arms.is_empty() && matches!(limit, WaitLimit::Forever);
        assert!(!is_endless, "no operations have been added to `Select`");
        SelectWait { arms: &self.arms, limit, order: self.order, operation }
    }
}

impl fmt::Debug for Select<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Select { .. }")
    }
}
