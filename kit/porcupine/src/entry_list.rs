//! A linked list of one partition's calls and returns, in time order. The linearizability search
//! removes operations from it, and restores them when it backtracks.

use crate::Operation;

/// The slot of the sentinel, which precedes the first entry and follows the last.
const HEAD: u32 = 0;

/// A circular, doubly linked list over an array. An entry that is taken out
/// keeps its links. So the list can put the entry back without a search.
/// The entry that was taken out last must be put back first (Knuth's "dancing
/// links").
pub(crate) struct Entries {
    entries: Vec<Entry>,
    /// For each operation number, its position in the history.
    positions: Vec<usize>,
}

/// A call or a return.
#[derive(Clone, Copy, Default)]
struct Entry {
    previous: u32,
    next: u32,
    /// For a call, the number of its operation in this partition.
    number: u32,
    /// For a call, the slot of its return; `HEAD` for returns.
    ret: u32,
}

/// The kind of an entry.
pub(crate) enum EntryKind {
    /// The call of the operation with this number.
    Call(usize),
    /// The return of an operation that is still in the list. The operation
    /// should have taken effect before this return.
    Return,
}

impl Entries {
    /// Creates the list for the operations at `positions` of the history.
    /// Operations are numbered in the order of their calls.
    ///
    /// Intervals are closed: an operation that ends at some time is concurrent
    /// with an operation that starts at the same time. So at equal times, calls
    /// come before returns.
    pub(crate) fn new<I, O>(history: &[Operation<I, O>], positions: &[usize]) -> Entries {
        let operations = positions.iter().map(|&position| &history[position]).enumerate();
        let order_of = |&(time, is_return, _): &(i64, bool, usize)| (time, is_return);
        let mut times: Vec<_> =
            operations.clone().map(|(index, call)| (call.call, false, index)).collect();
        // First sort the calls alone, and then add the returns. In most histories the returns are
        // already in order. So the second sort only merges the sorted calls with the sorted
        // returns.
        times.sort_by_key(order_of);
        times.extend(operations.map(|(index, call)| (call.ret, true, index)));
        times.sort_by_key(order_of);

        let size = u32::try_from(times.len() + 1).expect("a partition has fewer than 2^31 calls");
        let mut entries = vec![Entry::default(); size as usize];
        let mut calls = vec![HEAD; positions.len()];
        let mut order = Vec::with_capacity(positions.len());
        for (slot, &(_, is_return, index)) in (1..size).zip(&times) {
            let entry = &mut entries[slot as usize];
            entry.previous = slot - 1;
            entry.next = (slot + 1) % size;
            if is_return {
                entries[calls[index] as usize].ret = slot;
            } else {
                entry.number = order.len() as u32;
                calls[index] = slot;
                order.push(positions[index]);
            }
        }
        entries[HEAD as usize] = Entry { previous: size - 1, next: 1 % size, ..Entry::default() };
        Entries { entries, positions: order }
    }

    /// Returns whether all operations have been taken out.
    #[inline]
    pub(crate) fn is_empty(&self) -> bool {
        self.first() == HEAD
    }

    /// Returns the first entry's slot.
    #[inline]
    pub(crate) fn first(&self) -> u32 {
        self.entries[HEAD as usize].next
    }

    /// Returns the next entry's slot. A call always has a successor, because its return follows.
    #[inline]
    pub(crate) fn after(&self, slot: u32) -> u32 {
        self.entries[slot as usize].next
    }

    /// Returns the slot of the return that matches `call`.
    #[inline]
    pub(crate) fn return_of(&self, call: u32) -> u32 {
        self.entries[call as usize].ret
    }

    /// Returns the kind of the entry at `slot`.
    #[inline]
    pub(crate) fn kind(&self, slot: u32) -> EntryKind {
        let entry = self.entries[slot as usize];
        if entry.ret == HEAD { EntryKind::Return } else { EntryKind::Call(entry.number as usize) }
    }

    /// Returns the number of the operation called at `slot`.
    #[inline]
    pub(crate) fn number(&self, slot: u32) -> usize {
        self.entries[slot as usize].number as usize
    }

    /// Returns the position of operation `number` in the history.
    #[inline]
    pub(crate) fn position(&self, number: usize) -> usize {
        self.positions[number]
    }

    /// Takes the operation called at `call` out of the list.
    #[inline]
    pub(crate) fn remove(&mut self, call: u32) {
        self.unlink(call);
        self.unlink(self.entries[call as usize].ret);
    }

    /// Puts the operation called at `call` back. The caller must put operations
    /// back in the reverse order in which it took them out.
    #[inline]
    pub(crate) fn restore(&mut self, call: u32) {
        self.relink(self.entries[call as usize].ret);
        self.relink(call);
    }

    #[inline]
    fn unlink(&mut self, slot: u32) {
        let Entry { previous, next, .. } = self.entries[slot as usize];
        self.entries[previous as usize].next = next;
        self.entries[next as usize].previous = previous;
    }

    #[inline]
    fn relink(&mut self, slot: u32) {
        let Entry { previous, next, .. } = self.entries[slot as usize];
        self.entries[previous as usize].next = slot;
        self.entries[next as usize].previous = slot;
    }
}
