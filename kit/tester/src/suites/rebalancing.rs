//! Tests shard rebalancing exhaustively: tries a join and each leave from every distribution of the
//! shards over a few groups.

use labrt::time::Duration;

/// The time limit for [`try_all`]. Four groups need about 1,100 calls, and a correct server may
/// wait for a heartbeat or two in each.
pub const TIME_LIMIT: Duration = Duration::from_secs(500);

/// A change of the configuration.
#[derive(Debug)]
pub enum Change {
    /// A group joins.
    Join(u64),
    /// A group leaves.
    Leave(u64),
    /// A shard moves to a group.
    Move(usize, u64),
}

/// Tries all cases with up to `groups` groups, on a controller that has none yet. `make` applies a
/// change, checks it, and returns the owners of the shards.
pub fn try_all(groups: u64, mut make: impl FnMut(Change) -> Vec<u64>) {
    let mut gids = Vec::new();
    for count in 1..=groups {
        gids.push(2 * count);
        let mut owners = make(Change::Join(2 * count));
        for (turn, shares) in (0..).zip(distributions(owners.len(), gids.len(), owners.len())) {
            // Many solutions break ties by gid, so the gids take turns in each role.
            gids.rotate_left(1);
            let new = 2 * (turn % (count + 1)) + 1;
            let mut cases = vec![(Change::Join(new), Change::Leave(new))];
            for (i, &gid) in gids.iter().enumerate() {
                if i == 0 || shares[i] != shares[i - 1] {
                    cases.push((Change::Leave(gid), Change::Join(gid)));
                }
            }
            for (change, undo) in cases {
                while let Some(step) = next_move(&owners, &gids, &shares) {
                    owners = make(step);
                }
                make(change);
                owners = make(undo);
            }
        }
    }
}

/// Returns each descending list of `groups` numbers up to `max` whose sum is `shards`.
fn distributions(shards: usize, groups: usize, max: usize) -> Vec<Vec<usize>> {
    if groups == 0 {
        return if shards == 0 { vec![Vec::new()] } else { Vec::new() };
    }
    let mut lists = Vec::new();
    for first in 0..=max.min(shards) {
        for mut list in distributions(shards - first, groups - 1, first) {
            list.insert(0, first);
            lists.push(list);
        }
    }
    lists
}

/// Returns a move that brings the groups closer to their shares.
fn next_move(owners: &[u64], gids: &[u64], shares: &[usize]) -> Option<Change> {
    let owned = |i: usize| owners.iter().filter(|&&owner| owner == gids[i]).count();
    let giver = (0..gids.len()).find(|&i| owned(i) > shares[i])?;
    let taker = (0..gids.len()).find(|&i| owned(i) < shares[i])?;
    let shard = owners.iter().position(|&owner| owner == gids[giver])?;
    Some(Change::Move(shard, gids[taker]))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ten_shards_have_the_known_numbers_of_partitions() {
        assert_eq!([1, 2, 3, 4].map(|groups| distributions(10, groups, 10).len()), [1, 6, 14, 23]);
        assert_eq!(distributions(3, 2, 3), [[2, 1], [3, 0]]);
    }
}
