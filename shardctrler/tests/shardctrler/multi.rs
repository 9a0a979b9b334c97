//! Several groups join and leave in one request.

use tester::{Context, Net, ensure_eq, fail, wait_for};

use crate::harness::{
    Clerk, Controllers, Groups, MakeServer, TIMEOUT, check, check_servers, check_transfers,
    controller, groups, make_clerk, reference, ten_clerks,
};

#[test]
fn multi_4A() {
    tester::test("Test (4A): Multi-group join/leave", |ctx| multi(ctx, reference(), 2023));
}

#[test]
fn multi_2020() {
    tester::test("Test (4A): Multi-group join/leave", |ctx| multi(ctx, reference(), 2020));
}

#[test]
fn multi_2017() {
    tester::test("Test (4A): Multi-group join/leave", |ctx| multi(ctx, reference(), 2017));
}

/// Until 2017, the test also repeats a Join. Since 2021, it also crashes the leader.
fn multi(ctx: &Context, make: MakeServer, year: u16) {
    let cluster = controller(ctx, make, Net::Reliable);
    let clerk = make_clerk(&cluster);
    leave_join(&clerk, year);

    ctx.next_part("Test (4A): Concurrent multi leave/join");
    ten_clerks(ctx, &cluster, |i, clerk| {
        let gid = 1000 + i;
        let name = |gid, letter| format!("{gid}{letter}");
        let joining = Groups::from([
            (gid, ["a", "b", "c"].map(|letter| name(gid, letter)).to_vec()),
            (gid + 1000, vec![name(gid + 1000, "a")]),
            (gid + 2000, vec![name(gid + 2000, "a")]),
        ]);
        clerk.join(&joining);
        clerk.leave(&[gid + 1000, gid + 2000]);
    });
    if year <= 2017 {
        // In these years, the last group never leaves.
        clerk.leave(&[2]);
    }
    check(&clerk, &Vec::from_iter(1000..1010));

    ctx.next_part("Test (4A): Minimal transfers after multijoins");
    let before = clerk.query(None);
    let names = |gid| ["a", "b"].map(|letter| format!("{gid}{letter}")).to_vec();
    clerk.join(&(11..=15).map(|gid| (gid, names(gid))).collect());
    let joined = clerk.query(None);
    check_transfers(&clerk, &joined, &before);

    ctx.next_part("Test (4A): Minimal transfers after multileaves");
    clerk.leave(&[11, 12, 13, 14, 15]);
    let left = clerk.query(None);
    check_transfers(&clerk, &joined, &left);

    if year >= 2021 {
        ctx.next_part("Test (4A): Check Same config on servers");
        same_config(&cluster, &clerk);
    }
}

fn leave_join(clerk: &Clerk, year: u16) {
    check(clerk, &[]);
    clerk.join(&groups([(1, &["x", "y", "z"]), (2, &["a", "b", "c"])]));
    check(clerk, &[1, 2]);
    clerk.join(&groups([(3, &["j", "k", "l"])]));
    check(clerk, &[1, 2, 3]);
    if year <= 2017 {
        clerk.join_again(&groups([(2, &["a", "b", "c"])]));
        check(clerk, &[1, 2, 3]);
    }
    check_servers(clerk, 1, &["x", "y", "z"]);
    check_servers(clerk, 2, &["a", "b", "c"]);
    check_servers(clerk, 3, &["j", "k", "l"]);

    clerk.leave(&[1, 3]);
    check(clerk, &[2]);
    check_servers(clerk, 2, &["a", "b", "c"]);
    if year > 2017 {
        clerk.leave(&[2]);
    }
}

/// Checks that another server has the same configuration after a crash of the
/// leader.
fn same_config(cluster: &Controllers, clerk: &Clerk) {
    let leader = cluster.leader().unwrap_or_else(|| {
        fail!(
            NoProgress { waiting: "a leader" },
            "a leader has just replied, but now there is none"
        )
    });
    let before = clerk.query(None);
    cluster.crash(leader);
    wait_for("another leader", TIMEOUT, || cluster.leader());
    ensure_eq!(clerk.query(None), before, Disagreement, "config of another server differs");
}
