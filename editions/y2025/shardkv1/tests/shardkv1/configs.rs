//! Tests how configurations balance the shards across the groups.

use labrt::Generator;
use shardkv1::shardcfg::{N_SHARDS, ShardConfig, key2shard};

use crate::harness::Gid;

/// Fails unless these groups are present, every shard belongs to one of them, and their
/// numbers of shards differ by at most one.
#[track_caller]
fn check(config: &ShardConfig, gids: &[Gid]) {
    assert!(config.groups.keys().eq(gids), "expected the groups {gids:?}, found {config:?}");
    let count = |gid: &Gid| config.shards.iter().filter(|owner| *owner == gid).count();
    let counts = Vec::from_iter(gids.iter().map(count));
    if let (Some(min), Some(max)) = (counts.iter().min(), counts.iter().max()) {
        assert_eq!(counts.iter().sum::<usize>(), N_SHARDS, "a shard has no group: {config:?}");
        assert!(max <= &(min + 1), "the shards are not spread evenly: {config:?}");
    }
}

/// Adds a group with these servers.
#[track_caller]
fn join(config: &mut ShardConfig, gid: Gid, servers: &[&str]) {
    let servers = servers.iter().map(|&name| name.to_owned()).collect();
    assert!(config.join_balance(&[(gid, servers)].into()), "group {gid} cannot join {config:?}");
}

#[test]
fn basic_5A() {
    let mut config = ShardConfig::default();
    check(&config, &[]);
    join(&mut config, 1, &["x", "y", "z"]);
    check(&config, &[1]);
    join(&mut config, 2, &["a", "b", "c"]);
    check(&config, &[1, 2]);
    assert_eq!(config.groups[&1], ["x", "y", "z"]);
    assert_eq!(config.groups[&2], ["a", "b", "c"]);
    assert!(config.leave_balance(&[1]));
    check(&config, &[2]);
    assert!(config.leave_balance(&[2]));
    check(&config, &[]);
}

/// The shards after each of nine joins and nine leaves, computed with the course's code.
/// Other tests expect that shards move as in the course.
#[test]
#[cfg_attr(false, ignore = "in a workspace")]
fn shards_move_as_in_the_course() {
    let joins = [
        [1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1],
        [2, 2, 2, 2, 2, 2, 1, 1, 1, 1, 1, 1],
        [3, 3, 2, 2, 2, 2, 3, 3, 1, 1, 1, 1],
        [4, 3, 4, 2, 2, 2, 3, 3, 4, 1, 1, 1],
        [4, 3, 4, 5, 2, 2, 3, 3, 4, 5, 1, 1],
        [6, 6, 4, 5, 2, 2, 3, 3, 4, 5, 1, 1],
        [6, 6, 4, 5, 2, 2, 3, 3, 4, 5, 7, 1],
        [6, 6, 4, 5, 8, 2, 3, 3, 4, 5, 7, 1],
        [6, 6, 4, 5, 8, 2, 9, 3, 4, 5, 7, 1],
    ];
    let leaves = [
        (2, [6, 6, 4, 5, 8, 1, 9, 3, 4, 5, 7, 1]),
        (3, [6, 6, 4, 5, 8, 1, 9, 7, 4, 5, 7, 1]),
        (4, [6, 6, 8, 5, 8, 1, 9, 7, 9, 5, 7, 1]),
        (5, [6, 6, 8, 1, 8, 1, 9, 7, 9, 6, 7, 1]),
        (6, [7, 8, 8, 1, 8, 1, 9, 7, 9, 9, 7, 1]),
        (7, [1, 8, 8, 1, 8, 1, 9, 8, 9, 9, 9, 1]),
        (8, [1, 1, 9, 1, 1, 1, 9, 9, 9, 9, 9, 1]),
        (9, [1; N_SHARDS]),
    ];
    let mut config = ShardConfig::default();
    for (gid, shards) in (1..).zip(joins) {
        join(&mut config, gid, &[&format!("server {gid}")]);
        assert_eq!((config.num, config.shards), (gid, shards));
    }
    for (num, (gid, shards)) in (10..).zip(leaves) {
        assert!(config.leave_balance(&[gid]));
        assert_eq!((config.num, config.shards), (num, shards));
    }
    join(&mut config, 2, &["a"]);
    assert!(config.leave_balance(&[1]));
    join(&mut config, 1, &["b"]);
    assert_eq!(config.shards, [1, 1, 1, 1, 1, 1, 2, 2, 2, 2, 2, 2]);
}

#[test]
#[cfg_attr(false, ignore = "in a workspace")]
fn keys_belong_to_the_courses_shards() {
    let keys = ["", "a", "k0", "k1", "k59", "foobar"];
    assert_eq!(keys.map(key2shard), [1, 4, 10, 9, 0, 4]);
    let mut counts = [0; N_SHARDS];
    (0..60).for_each(|i| counts[key2shard(&format!("k{i}"))] += 1);
    assert_eq!(counts, [7, 3, 3, 3, 3, 8, 8, 5, 5, 4, 4, 7]);
}

/// A join of a group that is present and a leave of an absent group change nothing. Text and
/// configuration convert into each other.
#[test]
#[cfg_attr(false, ignore = "in a workspace")]
fn random_configurations_stay_balanced() {
    let mut rng = Generator::from_seed(5);
    let mut config = ShardConfig::default();
    for _ in 0..1000 {
        let (gid, before) = (rng.between(1, 15), config.clone());
        let is_present = config.groups.contains_key(&gid);
        let is_changed = match rng.chance(1, 2) {
            true => config.join_balance(&[(gid, vec![gid.to_string()])].into()) != is_present,
            false => config.leave_balance(&[gid]) == is_present,
        };
        assert!(is_changed, "{before:?}, group {gid}");
        let gids = Vec::from_iter(config.groups.keys().copied());
        check(&config, &gids);
        assert_eq!(config.num, before.num + u64::from(config != before));
        assert_eq!(config.to_string().parse().ok(), Some(config.clone()));
    }
}
