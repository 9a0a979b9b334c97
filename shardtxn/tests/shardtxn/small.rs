//! Small cases: one swap between two groups, and one fault.
//!
//! Each solution has its own calls between groups, but each step of a transaction makes a server
//! save Raft's state. So a case names a save, and its fault begins right after that save. The test
//! does not know which group coordinates, so it tries both.

use labrt::thread::sleep;
use labrt::time::{Duration, Instant};
use shardtxn::TxnError;
use tester::clients::parties;
use tester::faults::{CALL_TIMEOUT, Faults, Kind, Parties};
use tester::scenario::test_cases;
use tester::{Amount, Context, Helper, Net, ensure, wait_for_ok};

use crate::harness::{Calls, Client, Harness, Shape, gid, key, ms, reference};

/// The last save that a case can name. Our solutions make a quarter as many.
const MAX_SAVES: u64 = 60;

/// Two of a group's three servers must save each of the vote, the decision and its execution.
const MIN_SAVES: u64 = 6;

/// Without faults, a transaction has returned and released its locks by then (rules 13 and 17).
const TRANSACTION_TIME: Duration = Duration::from_secs(5);

/// In usual solutions, this is longer than a handler's timeout and the wait for a vote together.
const FAULT_DURATION: Duration = Duration::from_secs(5);

/// The entries of one transaction stay far below this size.
const MAX_RAFT_STATE: usize = 4000;

/// Returns each variant of a fault at each save, in the order of the saves.
fn at_each_save<T: Copy>(variants: &[T]) -> Vec<(u64, T)> {
    let mut cases = Vec::new();
    for save in 1..=MAX_SAVES {
        cases.extend(variants.iter().map(|&variant| (save, variant)));
    }
    cases
}

/// A group gets a new leader, and no client reaches it any more. The other group's key may be
/// locked, so the new leader must continue the transaction by itself.
#[test]
fn small_crashes_X() {
    let cases = at_each_save(&[(0, true), (1, true), (0, false), (1, false)]);
    test_cases("Test: small cases, a crash", cases, |ctx, (save, (g, is_whole))| {
        ctx.checks_rules("shardtxn:20,5,1,3,7,19");
        Amount::Servers.need(3);
        let fault = if is_whole { "restarts" } else { "loses its leader" };
        let fault = format!("group {} {fault}, and gets no more calls from clients", gid(g));
        let scene = Scene::begin(ctx, save, &fault, Client::swap);
        let group = scene.h.group(g);
        scene.faults.set([Kind::Partition.of(parties(group)).against(Parties::CLIENTS)]);
        if is_whole {
            scene.h.shutdown_group(g);
            scene.h.start_group(g);
        } else if let Some(leader) = group.leader() {
            group.crash(leader);
        } else {
            ctx.cases().cut_case_short("the group had no leader to crash");
        }
        ctx.report().hint_if_stuck(
            "a new leader must continue the open transactions (rule 20). Raft applies their \
             entries only after the service has submitted a command, such as a no-op",
        );
        scene.h.client().multi_get(&[&scene.keys[1 - g]]);
        scene.check_swapped();
    });
}

/// A leader gives up on a reply, and appends a second decision to its log. If all replies are lost,
/// an abort can follow a commit that its followers already have. If only those of the other group
/// are held, a late vote can make a commit follow an abort.
#[test]
fn small_timeouts_X() {
    let [lost, held] = [Kind::LostReplies, Kind::HeldReplies];
    let cases = at_each_save(&[(0, lost), (1, lost), (0, held), (1, held)]);
    test_cases("Test: small cases, a group gets no replies", cases, |ctx, (save, (g, kind))| {
        ctx.checks_rules("shardtxn:1,4,5,7,19");
        let fault = format!("the fault {:?} hits the calls of group {}", kind.name(), gid(g));
        let scene = Scene::begin(ctx, save, &fault, Client::swap);
        let [own, other] = [g, 1 - g].map(|g| scene.servers(g));
        let fault = match kind {
            Kind::LostReplies => kind.of(own | other).up_to(ms(100)),
            _ => kind.of(other).up_to(FAULT_DURATION),
        };
        scene.faults.set([fault.against(own)]);
        sleep(FAULT_DURATION);
        scene.check_swapped();
    });
}

/// The groups cannot reach each other, so their locks stay while one group leaves.
#[test]
fn small_leaves_X() {
    let cases = at_each_save(&[0, 1]);
    test_cases("Test: small cases, a group leaves", cases, |ctx, (save, g)| {
        ctx.checks_rules("shardtxn:8,1,5,7,19");
        let fault = format!("the groups lose contact, and group {} leaves", gid(g));
        let scene = Scene::begin(ctx, save, &fault, Client::swap);
        scene.leave_with_locks(&[g]);
        ctx.report().hint_if_stuck("a group that has left must still send and receive decisions");
        scene.check_swapped();
    });
}

/// Both groups leave while their locks stay, so the shards go to gid 0. Then they join again. The
/// old transaction must neither block the new shards nor write to them.
#[test]
fn small_last_leaves_X() {
    let cases = at_each_save(&[()]);
    test_cases("Test: small cases, the last groups leave", cases, |ctx, (save, ())| {
        ctx.checks_rules("shardtxn:8,1,5,11,13 shardkv:11");
        let fault = "the groups lose contact, and both leave and join again";
        let scene = Scene::begin(ctx, save, fault, |client, a, b| {
            let result = client.clerk().swap(a, b);
            ensure!(
                matches!(result, Ok(()) | Err(TxnError::NoGroup)),
                WrongResult { found: result },
                "swap has returned {result:?}, expected Ok or NoGroup"
            );
        });
        scene.leave_with_locks(&[0, 1]);
        scene.h.join(&[0, 1]);
        sleep(ms(1000));
        let Scene { h, faults, keys: [a, b], swapper } = scene;
        faults.calm();
        swapper.join();

        // A group serves the old values until it has caught up.
        let client = h.client();
        wait_for_ok("empty shards after their return from gid 0", CALL_TIMEOUT, || {
            sleep(ms(100));
            let read = client.multi_get(&[&a, &b]);
            if read.is_empty() { Ok(()) } else { Err(format!("multi_get returns {read:?}")) }
        });
        client.multi_put(&[(&a, "new"), (&b, "new")]);
        client.check(&[(&a, Some("new")), (&b, Some("new"))]);
    });
}

/// Two groups in the middle of a swap.
struct Scene {
    h: Harness,
    faults: Faults,
    /// The key of each group. Their first values are "x" and "y".
    keys: [String; 2],
    swapper: Helper<()>,
}

impl Scene {
    /// Starts the groups and the swap, and returns right after this save. `fault` says for the
    /// report what the caller does then.
    fn begin(ctx: &Context, save: u64, fault: &str, swap: fn(&Client, &str, &str)) -> Scene {
        ctx.state().skip_replica_check();
        let faults = Faults::new(ctx);
        let shape = Shape { max_raft_state: Some(MAX_RAFT_STATE), ..Shape::groups(2) };
        let h = Harness::joined(ctx, reference(), Net::Reliable, shape);
        // The controller saves each query, so its saves would only count the polls.
        faults.ignore_saves_of(parties(h.ctrler()));
        let owners = h.config().shards;
        let keys = [0, 1].map(|g| {
            let shard = owners.iter().position(|&owner| owner == gid(g));
            key(shard.expect("each group should have a shard"), "k")
        });
        let client = h.client();
        for (key, value) in keys.iter().zip(["x", "y"]) {
            // A long value forces a snapshot with the configuration. Without it, a restarted group
            // would submit the configuration again, and that commits its log as a no-op does.
            client.clerk().put(key, &"-".repeat(MAX_RAFT_STATE));
            client.put(key, value);
        }
        // The followers take their snapshots now, so that these saves do not count.
        sleep(ms(300));

        ctx.explain(format!("the case: after save {save} of a swap between two groups, {fault}"));
        ctx.report()
            .hint_if_stuck("a decision must be repeated until each participant has it (rule 5)");
        let [a, b] = keys.clone();
        let swapper = ctx.spawn("swapper", move || swap(&client, &a, &b));
        let begin = Instant::now();
        faults.saves().wait_for_save(save, TRANSACTION_TIME);
        if begin.elapsed() >= TRANSACTION_TIME {
            // All cases are the same run up to their fault, so no later save happens either.
            ctx.cases().omit_later_cases();
            // The regular last case is whole: its fault follows the complete swap.
            if save <= MIN_SAVES || !swapper.is_finished() {
                ctx.cases().cut_case_short("the swap did not make the save that the case names");
            }
        } else if save == MAX_SAVES && !swapper.is_finished() {
            ctx.warn(&format!(
                "the cases disturb only the first {MAX_SAVES} saves of a transaction"
            ));
        }
        Scene { h, faults, keys, swapper }
    }

    fn servers(&self, g: usize) -> Parties {
        parties(self.h.group(g))
    }

    /// Separates the groups, makes these leave, and gives both time to learn that (rule 8).
    fn leave_with_locks(&self, groups: &[usize]) {
        self.faults.set([Kind::Partition.of(self.servers(0)).against(self.servers(1))]);
        self.h.leave(groups);
        sleep(ms(2000));
    }

    /// Ends the fault, and checks that the swap takes effect once and leaves no lock. The only
    /// deadline is the time limit of a test (rule 19).
    #[track_caller]
    fn check_swapped(self) {
        self.faults.calm();
        self.swapper.join();
        let [a, b] = &self.keys;
        self.h.client().check(&[(a, Some("y")), (b, Some("x"))]);
    }
}
