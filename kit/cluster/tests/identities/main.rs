//! Checks that lost, replaced and restored disks never break Raft's safety (see `member.rs`). Uses
//! randomized faults, and scripts for rare cases. `LAB_RUNS=n` multiplies the number of seeds.
//!
//! Students get all of `src`, and `raft.rs` solves a part of their lab. So this is not a unit test.

#[path = "../../src/identity/member.rs"]
mod member;
mod raft;
#[expect(dead_code, reason = "the walk has no clerks")]
#[path = "../../src/identity/roster.rs"]
mod roster;
mod world;

use std::ops::Range;

use self::member::{Member, REQUIRED_REPLIES, Stamp};
use self::roster::Roster;
use self::world::{Protocol, RunState, Violation, World};

const STEPS_PER_RUN: usize = 200;
const SEEDS: u64 = 100;

/// The disk faults to inject, in addition to crashes, pauses and lost requests.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Faults {
    None,
    /// Disks get lost, are replaced, and return.
    Replacements,
    /// Backups are restored on only some machines.
    Restores,
    /// Disks are copied one by one, and `recover` rebuilds only some machines from such a copy.
    Recoveries,
    All,
}

fn run_random_faults(protocol: Protocol, faults: Faults, size: usize, seed: u64) -> World {
    let mut world = World::new(protocol, size, seed);
    let replaces = matches!(faults, Faults::Replacements | Faults::All);
    let restores = matches!(faults, Faults::Restores | Faults::All);
    let recovers = matches!(faults, Faults::Recoveries | Faults::All);
    world.back_up();
    world.copy_disk(0);
    for _ in 0..STEPS_PER_RUN {
        let node = random_node(&mut world);
        let state = world.machines[node].state;
        match world.rng.below(32) {
            0 => world.machines[node].state = RunState::Stopped,
            1 | 2 => world.pause(node),
            3..=10 if state == RunState::Paused => world.machines[node].state = RunState::Running,
            3..=10 if state == RunState::Stopped => world.restart(node),
            11 if replaces => world.lose_disk(node),
            12..=14 if replaces => world.reinstall_old_disk(node),
            15..=20 if replaces && !world.is_serving(node) => replace(&mut world, node),
            21 if restores && node == 0 => world.back_up(),
            22 if restores => roll_back(&mut world, node, World::restore),
            23 | 24 => elect(&mut world, node, 0..size),
            25..=29 => {
                world.write_or_campaign(node);
                call_random_peers(&mut world, node, 2);
            }
            30 if recovers && node == 0 => roll_back(&mut world, node, World::recover),
            30 if recovers => world.copy_disk(node),
            _ => call_random_peers(&mut world, node, 1),
        }
        world.finish_replace(node);
    }
    world
}

/// Runs a restore or recovery that skips some machines, and often pauses those for an election.
fn roll_back(world: &mut World, candidate: usize, repair: fn(&mut World, &[usize])) {
    let size = world.machines.len();
    let missed = Vec::from_iter((0..size / 2).map(|_| random_node(world)));
    repair(world, &missed);
    if world.rng.below(4) > 0 {
        missed.iter().for_each(|&node| world.pause(node));
        elect(world, candidate, 0..size);
    }
}

fn random_node(world: &mut World) -> usize {
    world.rng.below(world.machines.len() as u64) as usize
}

/// Lets a node call some of its peers, a few times each.
fn call_random_peers(world: &mut World, node: usize, rounds: u64) {
    let peers = Vec::from_iter((0..world.machines.len()).filter(|_| world.rng.below(3) > 0));
    for _ in 0..rounds {
        peers.iter().for_each(|&peer| world.call(node, peer));
    }
}

/// Follows the handbook's procedure: restarts the reachable peers, and runs `replace`.
fn replace(world: &mut World, node: usize) {
    let all = 0..world.machines.len();
    for peer in all.clone() {
        if world.is_serving(peer) {
            world.restart(peer);
        }
    }
    let leader = random_node(world);
    elect(world, leader, all);
    world.begin_replace(node, leader);
    call_random_peers(world, leader, REQUIRED_REPLIES);
}

fn elect(world: &mut World, node: usize, peers: Range<usize>) {
    world.write_or_campaign(node);
    call_all(world, node, peers);
}

fn call_all(world: &mut World, node: usize, peers: Range<usize>) {
    for _ in 0..=REQUIRED_REPLIES {
        peers.clone().for_each(|peer| world.call(node, peer));
    }
}

#[test]
fn random_disk_faults_lose_no_write() {
    let seeds = SEEDS * std::env::var("LAB_RUNS").map_or(1, |runs| runs.parse().unwrap());
    for size in [3, 5] {
        for faults in [Faults::Replacements, Faults::Restores, Faults::Recoveries, Faults::All] {
            let mut commits = 0;
            for seed in 0..seeds {
                let world = run_random_faults(Protocol::Current, faults, size, seed);
                assert_eq!(world.violation, None, "{size} nodes, {faults:?}, seed {seed}");
                commits += world.commits_after_repair;
            }
            // Check liveness too: a protocol that halts every cluster is trivially safe.
            assert!(commits > 2 * seeds, "{size} nodes, {faults:?}: {commits} commits");
        }
    }
}

#[test]
fn a_fixed_roster_loses_writes_after_each_kind_of_repair() {
    for size in [3, 5] {
        for faults in [Faults::None, Faults::Replacements, Faults::Restores, Faults::Recoveries] {
            let mut worlds =
                (0..SEEDS).map(|seed| run_random_faults(Protocol::FixedRoster, faults, size, seed));
            let loses = worlds.any(|world| world.violation == Some(Violation::LostWrite));
            assert_eq!(loses, faults != Faults::None, "{size} nodes, {faults:?}");
        }
    }
}

#[test]
fn staggered_disk_copies_serve_only_after_recover() {
    for size in [3, 5] {
        let world = &mut World::new(Protocol::Current, size, 0);
        for node in 0..size {
            world.copy_disk(node);
            elect(world, node, 0..size);
        }
        world.roll_back_to(world.disk_copies.clone(), Vec::new(), &[]);
        (0..size).for_each(|node| elect(world, node, 0..size));
        assert_eq!(world.commits_after_repair, 0);
        world.recover(&[0]);
        (0..size).for_each(|node| elect(world, node, 0..size));
        assert_eq!((world.commits_after_repair, world.violation), (size as u64 - 1, None));
    }
}

#[test]
fn a_paused_candidate_cannot_use_the_vote_of_a_replaced_disk() {
    for (protocol, expected) in
        [(Protocol::FixedRoster, Some(Violation::LostWrite)), (Protocol::Current, None)]
    {
        let world = &mut World::new(protocol, 5, 0);
        // s4 gets the vote of s3 for term 2, and is paused.
        world.write_or_campaign(4);
        elect(world, 4, 3..4);
        world.pause(4);
        world.lose_disk(3);
        // s1 leads in term 1, and writes nothing. The new s3 gets its state.
        world.write_or_campaign(1);
        world.call(1, 0);
        world.call(1, 2);
        world.machines[1].raft.saved.log.clear();
        world.begin_replace(3, 1);
        call_all(world, 1, 0..3);
        world.finish_replace(3);
        // The new s3 votes for s2 in term 2, and s0 is still free to vote for s4.
        elect(world, 2, 1..4);
        assert!(world.is_leader(2));
        world.machines[4].state = RunState::Running;
        call_all(world, 4, 0..2);
        assert_eq!(world.violation, expected, "{protocol:?}");
    }
}

#[test]
fn replace_does_not_copy_from_a_deposed_leader() {
    for (protocol, expected) in
        [(Protocol::FixedRoster, Some(Violation::LostWrite)), (Protocol::Current, None)]
    {
        let world = &mut World::new(protocol, 3, 0);
        // s0 does not notice that s1 and s2 commit a write in term 2.
        elect(world, 0, 1..2);
        elect(world, 1, 2..3);
        world.lose_disk(2);
        world.restart(1);
        assert!(world.is_leader(0));
        world.begin_replace(2, 0);
        elect(world, 2, 0..1);
        assert_eq!(world.violation, expected, "{protocol:?}");
    }
}

#[test]
fn a_late_reply_of_a_replaced_disk_is_dropped() {
    let stamp = Stamp::parse("disk a, start 1, roster a.10 b.20 c.30").unwrap();
    let reply = Member::new(2, 0..3, Stamp { disk: 0xc, ..stamp.clone() }).credentials();
    let mut member = Member::new(0, 0..3, stamp);
    assert!(member.admits(reply));
    assert_eq!(member.merge_roster(&Roster::parse("a 0 1:d").unwrap()), Ok(None));
    assert!(!member.accept_reply(reply));
    assert_eq!(member.stamp.to_string(), "disk a, start 1, roster 0:a.10 0:b.20 0:c.30,1:d");
}
