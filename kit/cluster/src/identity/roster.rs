//! A node's grow-only record of the disks in its cluster, and of their boot histories.

use std::collections::BTreeMap;
use std::fmt;

use serde::{Deserialize, Serialize};

/// Identifies one of a node's disks. The greatest ID is *current*, and the others are *retired*.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct DiskId {
    /// 0 for the first disk of a node. Each `replace` adds 1.
    generation: u64,
    pub(crate) number: u64,
}

/// The disks of one node, each with its *history*: a random boot ID for each start.
type BootHistories = BTreeMap<DiskId, Vec<u64>>;

/// The known disks of each node.
///
/// The text format has one word per node: `0` if no disk is known, or else a comma-separated list
/// of disks. A disk is `[GENERATION:]NUMBER[.BOOT]...`, all in hexadecimal.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Roster(Vec<BootHistories>);

/// Why two rosters cannot be merged.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Conflict {
    /// A node has two disks of generation 0.
    ForeignCluster,
    /// A disk has diverging histories, so it was restored from a copy.
    ForkedHistory,
}

impl Roster {
    /// Returns a roster with an empty slot for each node.
    pub(crate) fn with_size(nodes: usize) -> Self {
        Roster(vec![BootHistories::new(); nodes])
    }

    pub(crate) fn size(&self) -> usize {
        self.0.len()
    }

    pub(crate) fn has_slot(&self, node: usize) -> bool {
        node < self.size()
    }

    /// Returns the current disk of a node, and its history.
    pub(crate) fn current_disk(&self, node: usize) -> Option<(&DiskId, &Vec<u64>)> {
        self.0.get(node)?.last_key_value()
    }

    pub(crate) fn disk_number(&self, node: usize) -> Option<u64> {
        self.current_disk(node).map(|(disk, _)| disk.number)
    }

    pub(crate) fn last_boot(&self, node: usize) -> Option<u64> {
        self.current_disk(node)?.1.last().copied()
    }

    pub(crate) fn has_boot(&self, node: usize, boot_id: u64) -> bool {
        let Some(disks) = self.0.get(node) else { return false };
        disks.values().flatten().rev().any(|&known| known == boot_id)
    }

    /// Hashes the roster into a cluster identity. All IDs are random, so their sum is a good hash.
    pub(crate) fn digest(&self) -> u64 {
        let disks = self.0.iter().flatten();
        disks
            .map(|(disk, boot_ids)| *boot_ids.last().unwrap_or(&disk.number))
            .fold(0, u64::wrapping_add)
    }

    pub(crate) fn add_first_disk(&mut self, node: usize, number: u64) {
        self.0[node].entry(DiskId { generation: 0, number }).or_default();
    }

    /// Gives a node a new disk, which retires the others.
    pub(crate) fn replace_disk(&mut self, node: usize, number: u64) {
        let generation = self.current_disk(node).map_or(0, |(disk, _)| disk.generation) + 1;
        self.0[node].insert(DiskId { generation, number }, Vec::new());
    }

    /// Appends a boot ID to the history of a node's current disk.
    pub(crate) fn add_boot(&mut self, node: usize, boot_id: u64) {
        let mut disk = self.0[node].last_entry().expect("a node is in its own roster");
        disk.get_mut().push(boot_id);
    }

    /// Merges two rosters. Keeps retired disks, whose histories may be the only evidence of a fork.
    pub(crate) fn union(&self, other: &Roster) -> Result<Roster, Conflict> {
        let mut union = self.0.clone();
        union.resize(self.0.len().max(other.0.len()), BootHistories::new());
        for (disks, theirs) in union.iter_mut().zip(&other.0) {
            for (&disk, history) in theirs {
                let known = disks.entry(disk).or_default();
                if history.starts_with(known) {
                    known.clone_from(history);
                } else if !known.starts_with(history) {
                    return Err(Conflict::ForkedHistory);
                }
            }
            if disks.keys().filter(|disk| disk.generation == 0).count() > 1 {
                return Err(Conflict::ForeignCluster);
            }
        }
        Ok(Roster(union))
    }

    pub(crate) fn parse(text: &str) -> Option<Self> {
        let mut slots = Vec::new();
        for word in text.split_whitespace() {
            let disks = word.split(',').filter(|&disk| disk != "0");
            slots.push(disks.map(parse_disk).collect::<Option<_>>()?);
        }
        Some(Roster(slots))
    }
}

fn parse_disk(text: &str) -> Option<(DiskId, Vec<u64>)> {
    let (generation, rest) = text.split_once(':').unwrap_or(("0", text));
    let numbers: Vec<u64> = rest.split('.').map(parse_number).collect::<Option<_>>()?;
    let (&number, history) = numbers.split_first()?;
    Some((DiskId { generation: parse_number(generation)?, number }, history.to_vec()))
}

pub(super) fn parse_number(text: &str) -> Option<u64> {
    u64::from_str_radix(text, 16).ok()
}

impl fmt::Display for Roster {
    /// Writes a space before each word.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for disks in &self.0 {
            if disks.is_empty() {
                write!(f, " 0")?;
            }
            for (index, (disk, history)) in disks.iter().enumerate() {
                let separator = if index == 0 { ' ' } else { ',' };
                write!(f, "{separator}{:x}:{:x}", disk.generation, disk.number)?;
                history.iter().try_for_each(|boot_id| write!(f, ".{boot_id:x}"))?;
            }
        }
        Ok(())
    }
}
