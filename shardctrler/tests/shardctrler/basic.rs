//! Groups join and leave one by one.

use shardctrler::{Config, N_SHARDS};
use tester::{Context, Net, ensure, ensure_eq};

use crate::harness::{
    Clerk, Controllers, Gid, Groups, MakeServer, SERVERS, blame, check, check_servers,
    check_transfers, controller, groups, make_clerk, reference, ten_clerks,
};

#[test]
fn basic_4A() {
    tester::test("Test (4A): Basic leave/join", |ctx| basic(ctx, reference(), 2023));
}

#[test]
fn basic_2017() {
    tester::test("Test (4A): Basic leave/join", |ctx| basic(ctx, reference(), 2017));
}

/// Until 2017, the test also repeats a Join and a Leave, which must change no group.
pub(crate) fn basic(ctx: &Context, make: MakeServer, year: u16) {
    let cluster = controller(ctx, make, Net::Reliable);
    let clerk = make_clerk(&cluster);
    let history = leave_join(&clerk, year);

    ctx.next_part("Test (4A): Historical queries");
    historical_queries(&cluster, &clerk, &history);

    ctx.next_part("Test (4A): Move");
    move_shards(&clerk);

    ctx.next_part("Test (4A): Concurrent leave/join");
    ten_clerks(ctx, &cluster, |i, clerk| {
        let gid = 100 + 10 * i;
        let name = |letter| format!("s{gid}{letter}");
        clerk.join(&Groups::from([(gid + 1000, vec![name('a')])]));
        clerk.join(&Groups::from([(gid, vec![name('b')])]));
        clerk.leave(&[gid + 1000]);
    });
    if year <= 2017 {
        // In these years, the last group never leaves.
        clerk.leave(&[2]);
    }
    check(&clerk, &[100, 110, 120, 130, 140, 150, 160, 170, 180, 190]);

    ctx.next_part("Test (4A): Minimal transfers after joins");
    let before = clerk.query(None);
    for gid in 11..=15 {
        // As in the course, two servers of the group have the same name.
        let names = ["a", "b", "b"].map(|letter| format!("{gid}{letter}")).to_vec();
        clerk.join(&Groups::from([(gid, names)]));
    }
    let joined = clerk.query(None);
    check_transfers(&clerk, &joined, &before);
    let servers = joined.groups.get(&15).cloned().unwrap_or_default();
    ensure_eq!(servers, ["15a", "15b", "15b"], WrongResult, "the servers of group 15");

    ctx.next_part("Test (4A): Minimal transfers after leaves");
    for gid in 11..=15 {
        clerk.leave(&[gid]);
    }
    let left = clerk.query(None);
    check_transfers(&clerk, &joined, &left);
}

/// Makes groups join and leave, and returns configurations for
/// [`historical_queries`]. As in the course since 2018, the fourth element of the
/// array stays an empty configuration.
fn leave_join(clerk: &Clerk, year: u16) -> [Config; 6] {
    let mut history: [Config; 6] = std::array::from_fn(|_| Config::default());
    history[0] = clerk.query(None);
    check(clerk, &[]);

    clerk.join(&groups([(1, &["x", "y", "z"])]));
    check(clerk, &[1]);
    history[1] = clerk.query(None);

    clerk.join(&groups([(2, &["a", "b", "c"])]));
    check(clerk, &[1, 2]);
    history[2] = clerk.query(None);
    if year <= 2017 {
        clerk.join_again(&groups([(2, &["a", "b", "c"])]));
        check(clerk, &[1, 2]);
        history[3] = clerk.query(None);
    }
    check_servers(clerk, 1, &["x", "y", "z"]);
    check_servers(clerk, 2, &["a", "b", "c"]);

    clerk.leave(&[1]);
    check(clerk, &[2]);
    history[4] = clerk.query(None);

    if year <= 2017 {
        clerk.leave_again(&[1]);
        check(clerk, &[2]);
    } else {
        clerk.leave(&[2]);
    }
    history[5] = clerk.query(None);
    history
}

/// Shuts down each server in turn, and checks that the old configurations are
/// unchanged while this server is down.
fn historical_queries(cluster: &Controllers, clerk: &Clerk, history: &[Config]) {
    for server in 0..SERVERS {
        cluster.crash(server);
        for config in history {
            ensure_eq!(
                clerk.query(Some(config.num)),
                *config,
                WrongResult { index: config.num },
                "historical config differs in query(Some({})), while S{server} is down",
                config.num
            );
        }
        cluster.restart(server);
    }
}

fn move_shards(clerk: &Clerk) {
    clerk.join(&groups([(503, &["3a", "3b", "3c"])]));
    clerk.join(&groups([(504, &["4a", "4b", "4c"])]));
    let target = |shard| if shard < N_SHARDS / 2 { 503 } else { 504 };
    for shard in 0..N_SHARDS {
        let before = clerk.query(None);
        clerk.move_shard(shard, target(shard));
        if before.shards[shard] != target(shard) {
            let after = clerk.query(None);
            ensure!(
                after.num > before.num,
                WrongResult { index: before.num, found: after.num },
                "Move should increase Config.num: it was {}, and is {}",
                before.num,
                after.num
            );
        }
    }
    let config = clerk.query(None);
    ensure_eq!(
        config.shards,
        std::array::from_fn(target),
        WrongResult { index: config.num },
        "the owners of the shards after a move of each shard"
    );
    clerk.leave(&[503]);
    clerk.leave(&[504]);
}

#[test]
fn minimal_again_4A() {
    tester::test("Test (4A): Minimal transfers again", |ctx| minimal_again(ctx, reference()));
}

pub(crate) fn minimal_again(ctx: &Context, make: MakeServer) {
    /// The largest number of shards that may move when a third group joins, or when
    /// one of three groups leaves.
    const MOST: usize = N_SHARDS / 3 + 1;
    let cluster = controller(ctx, make, Net::Reliable);
    let clerk = make_clerk(&cluster);
    let changed = |one: &Config, other: &Config| -> Vec<(Gid, Gid)> {
        let owners = one.shards.iter().copied().zip(other.shards.iter().copied());
        owners.filter(|(before, after)| before != after).collect()
    };

    clerk.join(&groups([(1, &["x", "y", "z"])]));
    clerk.join(&groups([(2, &["a", "b", "c"])]));
    let two = clerk.query(None);
    clerk.join(&groups([(3, &["d", "e", "f"])]));
    let three = clerk.query(None);
    let moved = changed(&two, &three);
    if moved.iter().any(|(_, to)| *to != 3) {
        blame(&clerk, two.num, &three, &format!("moved between old groups (from, to): {moved:?}"));
    }
    if moved.len() > MOST {
        blame(
            &clerk,
            two.num,
            &three,
            &format!("too many shards moved (limit: {MOST}): {moved:?}"),
        );
    }

    clerk.leave(&[1]);
    let left = clerk.query(None);
    let moved = changed(&three, &left);
    if moved.iter().any(|(from, _)| *from != 1) {
        blame(
            &clerk,
            three.num,
            &left,
            &format!("moved from a group that stays (from, to): {moved:?}"),
        );
    }
    if moved.len() > MOST {
        blame(
            &clerk,
            three.num,
            &left,
            &format!("too many shards moved (limit: {MOST}): {moved:?}"),
        );
    }
}
