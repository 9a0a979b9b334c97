//! The bodies of the tests in `tests/shardtxn/restores.rs`.

use labrpc::Latency;
use labrt::thread::sleep;
use labrt::time::{Duration, Instant};
use tester::clients::{Restore, Unanswered, parties};
use tester::faults::{Faults, Kind};
use tester::{Context, Helper, Net};

use super::replicas::SingleKeys;
use crate::{Calls, Client, Harness, Shape, Solution, key, ms};

/// The longest delay of a copy of a request.
const LATEST: Duration = Duration::from_secs(16);

/// The copies of each request. Only those that reach a leader after its restore can do harm.
const COPIES: usize = 20;

fn shape() -> Shape {
    Shape { max_raft_state: Restore::MAX_RAFT_STATE, ..Shape::groups(2) }
}

/// Servers know each change only from a snapshot.
pub fn restored_state(ctx: &Context, solution: Solution) {
    Faults::new(ctx);
    let h = Harness::new(ctx, solution, Net::Reliable, shape());
    h.join(&[0]);
    let client = || SingleKeys(h.client());
    Restore::each(ctx, |restore| {
        restore.check_writes(h.group(0), client, SingleKeys::append);
        h.check_restored_handovers(restore, h.changer(), client, SingleKeys::append);
    });
}

/// Servers know each step of a transaction only from a snapshot.
pub fn restored_transactions(ctx: &Context, solution: Solution) {
    let faults = Faults::new(ctx);
    let h = Harness::joined(ctx, solution, Net::Reliable, shape());
    Restore::each(ctx, |restore| {
        let scene = Scene { ctx, h: &h, faults: &faults, restore: Some(restore) };
        // The test does not know which group coordinates.
        scene.open_transaction(0, || sleep(ms(500)));
        scene.open_transaction(1, || sleep(ms(500)));
        scene.lost_result();
        scene.late_prepares();
    });
}

/// A long outage interrupts a transaction.
pub fn late_decision(ctx: &Context, solution: Solution) {
    let faults = Faults::new(ctx);
    let h = Harness::joined(ctx, solution, Net::Reliable, Shape::groups(2));
    let scene = Scene { ctx, h: &h, faults: &faults, restore: None };
    for g in [0, 1] {
        scene.open_transaction(g, || {
            // Polling at full speed would fill the controller's log.
            faults.inject(Kind::SlowReplies.of(parties(h.ctrler())).up_to(ms(500)), Duration::MAX);
            tester::unstable::wait_out_outage(ctx);
        });
    }
}

/// Transfers between two groups. The history of the calls must be linearizable.
struct Scene<'a> {
    ctx: &'a Context,
    h: &'a Harness,
    faults: &'a Faults,
    restore: Option<Restore>,
}

impl Scene<'_> {
    /// No further request passes between the groups once group `g` has heard of a transfer. So
    /// the coordinator lacks a vote, or the participant lacks the decision. After the restore,
    /// other clients write the locked keys.
    fn open_transaction(&self, g: usize, wait: impl FnOnce()) {
        let (accounts, transfer) = self.accounts(&format!("open-{g}"));
        let payer = self.restore_both(|| {
            // The latency leaves time to cut the links between two steps.
            self.h.network().set_latency(Latency::round_trip(ms(10), ms(10)));
            sleep(ms(300));
            let saved = self.h.group(g).total_saved();
            let payer = self.ctx.spawn("payer", transfer);
            let end = Instant::now() + ms(2000);
            while self.h.group(g).total_saved() == saved && Instant::now() < end {
                sleep(ms(2));
            }
            self.between_groups(Kind::Deaf, Duration::ZERO, Duration::MAX);
            self.h.network().set_latency(Latency::default());
            payer
        });
        let keys = accounts.clone();
        let writers = self.h.spawn(2, move |i, client| {
            client.record_as(i + 1);
            client.append(&keys[i], "0");
        });
        wait();
        self.faults.calm();
        payer.join();
        writers.into_iter().for_each(Helper::join);
        self.client().multi_get(&[&accounts[0], &accounts[1]]);
    }

    /// The client repeats a transfer that is complete.
    fn lost_result(&self) {
        let ([from, to], transfer) = self.accounts("lost");
        let groups = [self.h.group(0), self.h.group(1)];
        self.restore_both(|| Unanswered::start(&groups, transfer)).finish();
        self.client().check(&[(&from, Some("99")), (&to, Some("1"))]);
    }

    /// Copies of the first requests of a transfer arrive after its end. They must lock nothing.
    fn late_prepares(&self) {
        let ([from, to], transfer) = self.accounts("late");
        let last_copy = self.restore_both(|| {
            // Without replies, the coordinator asks all servers of the participant.
            self.between_groups(Kind::LostReplies, ms(10), ms(700));
            for _ in 0..COPIES {
                self.between_groups(Kind::Repeated, LATEST, ms(600));
            }
            transfer();
            Instant::now() + LATEST
        });
        sleep(last_copy - Instant::now());
        self.client().check(&[(&from, Some("99")), (&to, Some("1"))]);
    }

    /// Opens an account in each group. Returns their keys, and a transfer between them.
    fn accounts(&self, name: &str) -> ([String; 2], impl FnOnce() + Send + use<>) {
        let name = self.restore.map_or(name.to_owned(), |restore| format!("{name}-{restore:?}"));
        let accounts = self.h.shards_of_two_groups().map(|shard| key(shard, &name));
        let [from, to] = accounts.clone();
        let client = self.client();
        client.multi_put(&[(&from, "100"), (&to, "0")]);
        (accounts, move || client.transfer(&from, &to, 1))
    }

    fn client(&self) -> Client {
        let mut client = self.h.client();
        client.record_as(0);
        client
    }

    fn restore_both<T>(&self, change: impl FnOnce() -> T) -> T {
        let Some(restore) = self.restore else { return change() };
        restore.after(self.h.group(0), || restore.after(self.h.group(1), change))
    }

    fn between_groups(&self, kind: Kind, delay: Duration, lasts: Duration) {
        for g in [0, 1] {
            let fault = kind.of(parties(self.h.group(g))).up_to(delay);
            self.faults.inject(fault.against(parties(self.h.group(1 - g))), lasts);
        }
    }
}
