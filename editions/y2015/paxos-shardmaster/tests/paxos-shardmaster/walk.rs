//! Randomized tests of configuration changes, with and without faults.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use labrt::thread::sleep;
use labrt::time::Duration;
use paxos_shardmaster::{Clerk, Config, N_SHARDS};
use tester::clients::{Store, check_outages};
use tester::faults::{Crashes, Faults, Parties, Walk};
use tester::unstable::rebalancing::{self, Change};
use tester::{Context, Helper, ensure, ensure_eq};

use crate::harness::{
    Masters, SERVERS, check, check_agreement, clerk_of, join, leave, masters, move_shard, query,
    reference,
};

/// The number of changes without faults.
const CHANGES: usize = 50;

/// The number of gids without faults. This is more than the number of shards.
const GIDS: u64 = 12;

/// The number of clients during the faults.
const CLIENTS: u64 = 4;

/// The largest number of groups that a client adds during the faults.
const JOINS: usize = 20;

/// Returns how many shards must move to spread the shards evenly over the groups of the
/// next configuration. A group that owns more than its share gives the rest away. If the
/// shares are not equal, the larger ones go to groups that own enough.
fn fewest_moves(before: &Config, next: &Config) -> usize {
    if next.groups.is_empty() {
        return before.shards.iter().filter(|&&owner| owner != 0).count();
    }
    let owned = |gid: &u64| before.shards.iter().filter(|&owner| owner == gid).count();
    let counts: Vec<usize> = next.groups.keys().map(owned).collect();
    let (share, larger) = (N_SHARDS / counts.len(), N_SHARDS % counts.len());
    let stay: usize = counts.iter().map(|&count| count.min(share)).sum();
    N_SHARDS - stay - counts.iter().filter(|&&count| count > share).count().min(larger)
}

/// Returns the shards that have different owners.
fn moved(before: &Config, next: &Config) -> Vec<usize> {
    (0..N_SHARDS).filter(|&shard| before.shards[shard] != next.shards[shard]).collect()
}

/// Checks the number of shards that a join or a leave has moved. Too few leave the shares uneven.
#[track_caller]
fn check_moves(before: &Config, next: &Config) {
    let moved = moved(before, next);
    let shard = moved.first().copied().unwrap_or(0);
    let moves = moved.len();
    let fewest = fewest_moves(before, next);
    let (rule, demand) = if next.groups.is_empty() {
        (9, "without a group all must have gid 0".to_owned())
    } else {
        (if moves > fewest { 3 } else { 2 }, format!("even shares need {fewest}"))
    };
    ensure!(
        moves == fewest,
        WrongResult { index: next.num, shard, expected: fewest, found: moves },
        "configuration {} breaks rule {rule}: it moves {moves} of the shards, and {demand}\n\
         before {before:?}\nafter  {next:?}",
        next.num
    );
}

/// Tries the small cases, and more groups than shards. No group may be present.
fn small_cases(clerk: &Clerk) {
    let mut config = check(clerk, []);
    let mut make = |change| {
        let mut present = BTreeSet::from_iter(config.groups.keys().copied());
        match change {
            Change::Join(gid) => {
                join(clerk, gid, ["a", "b", "c"]);
                present.insert(gid);
            }
            Change::Leave(gid) => {
                leave(clerk, gid);
                present.remove(&gid);
            }
            Change::Move(shard, gid) => {
                move_shard(clerk, shard, gid);
                config.shards[shard] = gid;
                return config.shards.to_vec();
            }
        }
        let next = check(clerk, present);
        check_moves(&config, &next);
        config = next;
        config.shards.to_vec()
    };
    for change in (1..=GIDS).map(Change::Join).chain((1..=GIDS).map(Change::Leave)) {
        make(change);
    }
    // Each call is an agreement of three servers, so a fourth group would cost too much.
    rebalancing::try_all(3, make);
}

/// Queries the newest number and higher ones. A group polls with the next number.
fn check_high_numbers(clerk: &Clerk, newest: &Config) {
    for num in [newest.num, newest.num + 1, newest.num + 2, u64::MAX] {
        ensure_eq!(
            query(clerk, Some(num)),
            *newest,
            WrongResult { index: newest.num },
            "query(Some({num})) must return the newest configuration (rule 11)"
        );
    }
}

/// One client makes random changes. Invalid ones (a present group joins, or an absent one leaves)
/// must change nothing. Then the test runs `small_cases`.
#[test]
fn balance_X() {
    tester::test("Test: random changes", |ctx| {
        ctx.checks_rules("paxos-shardmaster:1,2,3,6,7,9,11");
        ctx.forbid_leaks();
        let masters = masters(ctx, reference());
        let clerk = clerk_of(&masters, 0..SERVERS);
        let mut present = BTreeSet::new();
        let mut config = check(&clerk, []);
        check_high_numbers(&clerk, &config);
        for _ in 0..CHANGES {
            let (gid, shard) = (labrt::rng().between(1, GIDS), labrt::rng().below(N_SHARDS as u64));
            let mut is_even = true;
            let makes_sense = match labrt::rng().below(5) {
                0 | 1 => {
                    join(&clerk, gid, ["a", "b", "c"]);
                    present.insert(gid)
                }
                2 | 3 => {
                    leave(&clerk, gid);
                    present.remove(&gid)
                }
                _ if present.contains(&gid) => {
                    move_shard(&clerk, shard as usize, gid);
                    is_even = false;
                    true
                }
                _ => continue,
            };
            let next = query(&clerk, None);
            let moves = moved(&config, &next);
            ensure!(
                next.groups.keys().eq(&present),
                WrongResult { index: next.num, expected: present, found: next },
                "wrong groups in {next:?}, expected {present:?}"
            );
            if !makes_sense {
                ensure!(
                    moves.is_empty(),
                    WrongResult { index: next.num, found: moves },
                    "a repeated join or leave of group {gid} must move no shard (rule 6), but it \
                     moves {moves:?}"
                );
            } else if is_even {
                check(&clerk, present.clone());
                check_moves(&config, &next);
            } else {
                ensure_eq!(
                    next.shards[shard as usize],
                    gid,
                    WrongResult { index: next.num, shard },
                    "the owner of shard {shard} after move_shard({shard}, {gid})"
                );
                ensure!(
                    moves.iter().all(|&moved| moved == shard as usize),
                    WrongResult { index: next.num, shard, found: moves },
                    "move_shard({shard}, {gid}) moves {moves:?}, but may move only {shard} (rule 9)"
                );
                // The shares may be uneven now, which exposes a server that rebalances here.
                join(&clerk, gid, ["a", "b", "c"]);
                leave(&clerk, GIDS + 1);
                ensure_eq!(
                    query(&clerk, None).shards,
                    next.shards,
                    WrongResult { index: next.num },
                    "the owners after a present group joined and an absent one left (rule 6)"
                );
            }
            ensure_eq!(
                query(&clerk, Some(config.num)),
                config,
                WrongResult { index: config.num },
                "configuration {} has changed (rule 1)",
                config.num
            );
            config = next;
        }
        present.into_iter().for_each(|gid| leave(&clerk, gid));
        ctx.set_limit(rebalancing::TIME_LIMIT);
        check_high_numbers(&clerk, &query(&clerk, None));
        small_cases(&clerk);
        let clerk = clerk_of(&masters, [0]);
        // Only `kill` can end the wait of this server.
        masters.partition(&[&[0], &[1, 2]]);
        ctx.spawn("waiting client", move || leave(&clerk, 1));
        sleep(Duration::from_secs(1));
    });
}

/// Starts the clients. Each client adds and removes its own groups, and must see its own
/// changes.
fn start_clients(ctx: &Context, masters: &Masters, stop: &Arc<AtomicBool>) -> Vec<Helper<()>> {
    let start = |number| {
        let mut order: Vec<usize> = (0..SERVERS).collect();
        labrt::rng().shuffle(&mut order);
        let (clerk, stop) = (clerk_of(masters, order), Arc::clone(stop));
        ctx.spawn(format!("client {number}"), move || {
            for gid in (number..).step_by(CLIENTS as usize).skip(1).take(JOINS) {
                if stop.load(Ordering::Relaxed) {
                    break;
                }
                join(&clerk, gid, ["a", "b", "c"]);
                let joined = query(&clerk, None);
                ensure!(
                    joined.groups.contains_key(&gid),
                    WrongResult { index: joined.num, found: joined },
                    "group {gid} is missing after its join (rule 5): {joined:?}"
                );
                sleep(Duration::from_millis(labrt::rng().below(500)));
                leave(&clerk, gid);
                let left = query(&clerk, None);
                ensure!(
                    !left.groups.contains_key(&gid),
                    WrongResult { index: left.num, found: left },
                    "group {gid} is still there after its leave (rule 5): {left:?}"
                );
                ensure!(
                    left.num > joined.num,
                    WrongResult { index: joined.num, found: left.num },
                    "leave({gid}) made no new configuration (rule 1): the number was {}, and is {}",
                    joined.num,
                    left.num
                );
            }
        })
    };
    (0..CLIENTS).map(start).collect()
}

/// Clients see their own changes, and all servers return the same configurations.
#[test]
fn random_faults_X() {
    tester::test("Test: changes during faults", |ctx| {
        ctx.checks_rules("paxos-shardmaster:5,4,3,10");
        Faults::new(ctx);
        let masters = masters(ctx, reference());
        let stop = Arc::new(AtomicBool::new(false));
        let clients = start_clients(ctx, &masters, &stop);
        // The shard master need not recognise repeated requests, so the clients' calls must not
        // fail.
        let walk = Walk::new(ctx).over(&masters, Crashes::Never).sparing(Parties::CLIENTS);
        walk.round(Duration::from_secs(4));
        stop.store(true, Ordering::Relaxed);
        clients.into_iter().for_each(Helper::join);

        let newest = check(&clerk_of(&masters, 0..SERVERS), []);
        let all = |clerk: Arc<Clerk>| -> Vec<Config> {
            (0..=newest.num).map(|num| query(&clerk, Some(num))).collect()
        };
        let lists: Vec<Vec<Config>> = (0..SERVERS).map(|i| all(clerk_of(&masters, [i]))).collect();
        for num in 0..lists[0].len() {
            check_agreement(lists.iter().map(|list| &list[num]));
        }
        for pair in lists[0].windows(2) {
            check_moves(&pair[0], &pair[1]);
        }
    });
}

/// A key is a gid, and its value is the name of the group's only server.
struct Members(Arc<Clerk>);

impl Store for Members {
    fn create(&self, key: &str, value: &str) {
        self.0.join(key.parse().expect("keys are numbers"), &[value.to_owned()]);
    }

    fn fetch(&self, key: &str) -> Option<String> {
        self.0.query(None).groups.remove(&key.parse().expect("keys are numbers"))?.pop()
    }

    fn describe_miss(&self, key: &str) -> String {
        format!("a query misses a join of gid {key}")
    }

    fn describe_fetch(&self, key: &str) -> String {
        format!("the server of gid {key} in the result of a query")
    }
}

#[test]
fn outage_X() {
    tester::test("Test: a long outage", |ctx| {
        ctx.checks_rules("paxos-shardmaster:5,8,10");
        Faults::new(ctx);
        let masters = masters(ctx, reference());
        check_outages(&masters, || Members(clerk_of(&masters, 0..SERVERS)), &[Store::create]);
    });
}
