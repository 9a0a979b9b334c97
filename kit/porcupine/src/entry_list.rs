//! A linked list of one partition's calls and returns, in time order. The linearizability search
//! removes operations from it, and restores them when it backtracks.

use crate::Operation;

/// The slot of the sentinel, which precedes the first entry and follows the last.
const HEAD: u32 = 0;

/// A circular, doubly linked list in an array. A removed entry keeps its links, so entries can be
/// restored in constant time, in reverse order of removal (Knuth's "dancing links").
pub(crate) struct EntryList {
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
    op_number: u32,
    /// For a call, the slot of its return; `HEAD` for returns.
    return_slot: u32,
}

pub(crate) enum EntryKind {
    /// The call of the operation with this number.
    Call(usize),
    /// A return whose operation should already have been linearized.
    Return,
}

impl EntryList {
    /// Creates the list for the operations at `positions` of the history.
    /// Operations are numbered in the order of their calls.
    ///
    /// Intervals are closed, so at equal times calls come before returns and the two overlap.
    pub(crate) fn new<I, O>(history: &[Operation<I, O>], positions: &[usize]) -> EntryList {
        let operations = positions.iter().map(|&position| &history[position]).enumerate();
        let order_of = |&(time, is_return, _): &(i64, bool, usize)| (time, is_return);
        let mut times: Vec<_> =
            operations.clone().map(|(index, call)| (call.call, false, index)).collect();
        // Sort the calls first. Returns are usually in order, so the second sort is only a merge.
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
                entries[calls[index] as usize].return_slot = slot;
            } else {
                entry.op_number = order.len() as u32;
                calls[index] = slot;
                order.push(positions[index]);
            }
        }
        entries[HEAD as usize] = Entry { previous: size - 1, next: 1 % size, ..Entry::default() };
        EntryList { entries, positions: order }
    }

    /// Returns whether all operations have been taken out.
    #[inline]
    pub(crate) fn is_empty(&self) -> bool {
        self.first_slot() == HEAD
    }

    #[inline]
    pub(crate) fn first_slot(&self) -> u32 {
        self.entries[HEAD as usize].next
    }

    /// Returns the next entry's slot. A call always has a successor, because its return follows.
    #[inline]
    pub(crate) fn next_slot(&self, slot: u32) -> u32 {
        self.entries[slot as usize].next
    }

    #[inline]
    pub(crate) fn return_slot(&self, call: u32) -> u32 {
        self.entries[call as usize].return_slot
    }

    #[inline]
    pub(crate) fn kind(&self, slot: u32) -> EntryKind {
        let entry = self.entries[slot as usize];
        if entry.return_slot == HEAD {
            EntryKind::Return
        } else {
            EntryKind::Call(entry.op_number as usize)
        }
    }

    #[inline]
    pub(crate) fn op_number(&self, slot: u32) -> usize {
        self.entries[slot as usize].op_number as usize
    }

    #[inline]
    pub(crate) fn history_index(&self, number: usize) -> usize {
        self.positions[number]
    }

    /// Takes the operation called at `call` out of the list.
    #[inline]
    pub(crate) fn remove(&mut self, call: u32) {
        self.unlink(call);
        self.unlink(self.entries[call as usize].return_slot);
    }

    /// Undoes `remove`. Operations must be restored in reverse order of removal.
    #[inline]
    pub(crate) fn restore(&mut self, call: u32) {
        self.relink(self.entries[call as usize].return_slot);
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
