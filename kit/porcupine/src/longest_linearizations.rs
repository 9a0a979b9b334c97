//! Records, for each operation, the longest partial linearization that contains
//! it. A partial linearization is a legal order of some of the operations.

use std::cmp::Reverse;
use std::collections::BTreeSet;

/// Follows the stack of a search, which holds the operations that the search
/// has linearized so far. For each operation, keeps the first of the longest
/// stacks that contained it.
///
/// To avoid copying, each stack is a node in a shared tree. Popping a level propagates its longest
/// stack to the level below.
pub(crate) struct LongestTracker {
    /// Each pushed operation, and the node below it. Node 0 is the empty stack.
    nodes: Vec<(u32, u32)>,
    /// For each level, its node and the longest stack that is known to begin with it.
    stack: Vec<(u32, StackRef)>,
    /// For each operation number, the longest stack from which it has been popped.
    longest_by_op: Vec<StackRef>,
}

#[derive(Clone, Copy, Default)]
struct StackRef {
    node: u32,
    length: u32,
}

impl StackRef {
    fn keep_longer(&mut self, later: StackRef) {
        if later.length > self.length {
            *self = later;
        }
    }
}

impl LongestTracker {
    /// Creates an empty record for operations 0 to `operations` - 1.
    pub(crate) fn new(operations: usize) -> Self {
        Self {
            nodes: vec![(0, 0)],
            stack: Vec::new(),
            longest_by_op: vec![StackRef::default(); operations],
        }
    }

    pub(crate) fn push(&mut self, number: usize) {
        let node = self.nodes.len() as u32;
        self.nodes.push((number as u32, self.stack.last().map_or(0, |(below, _)| *below)));
        self.stack.push((node, StackRef { node, length: self.stack.len() as u32 + 1 }));
    }

    pub(crate) fn pop(&mut self) {
        let Some((node, longest)) = self.stack.pop() else { return };
        self.longest_by_op[self.nodes[node as usize].0 as usize].keep_longer(longest);
        if let Some((_, below)) = self.stack.last_mut() {
            below.keep_longer(longest);
        }
    }

    /// Returns the distinct stacks that were kept, longest first, then by content.
    pub(crate) fn into_linearizations(mut self) -> Vec<Vec<u32>> {
        while !self.stack.is_empty() {
            self.pop();
        }
        let tops: BTreeSet<u32> = self.longest_by_op.iter().map(|stack| stack.node).collect();
        let numbers = |mut node: u32| {
            let mut numbers = Vec::new();
            while node != 0 {
                let (number, below) = self.nodes[node as usize];
                numbers.push(number);
                node = below;
            }
            numbers.reverse();
            numbers
        };
        let mut sequences: Vec<_> = tops.into_iter().filter(|&top| top != 0).map(numbers).collect();
        sequences.sort_by(|a, b| (Reverse(a.len()), a).cmp(&(Reverse(b.len()), b)));
        sequences
    }
}
