//! Systematic fault injection: [`tester::faults::sweep`] repeats a shard handover for each fault.

use tester::clients::workload::reader_of;
use tester::faults::{Crashes, Faults, Walk, one_of};
use tester::{Helper, Net};

use crate::harness::{Harness, Mix, gid, ms, reference};
use crate::walk::repetitive_call;

/// How many clients there are, and how many keys.
const CLIENTS: usize = 3;

const KEYS: [&str; CLIENTS] = ["0", "1", "2"];

/// All shards go to another group and come back, while clients read and write. The controller
/// has no faults.
#[test]
fn sweep_handover_X() {
    tester::test("Test: systematic faults, a handover", |ctx| {
        ctx.checks_rules("shardkv:1,6,8,14,18");
        Faults::new(ctx);
        let h =
            Harness::with(ctx, reference(), Net::Reliable, one_of(&[None, Some(1), Some(300)]), 2);
        h.ctrler().join(&[0]);
        let mut checker = h.ctrler().make_clerk();
        checker.record_as(CLIENTS);
        KEYS.iter().for_each(|key| checker.put(key, "first"));
        let mix = Mix::start(&h, CLIENTS, ms(200), repetitive_call);
        let walk =
            Walk::new(ctx).over(h.group(0), Crashes::Restart).over(h.group(1), Crashes::Restart);
        let mut readers = Vec::new();
        let read = reader_of(h.ctrler().clerks(), &KEYS);
        // The test's own thread calls the controller, which none of these faults can delay.
        walk.sweep_with_readers(35, read, |scene| {
            for (old, new) in [(0, 1), (1, 0)] {
                h.ctrler().join(&[new]);
                h.ctrler().leave(&[old]);
                // A new clerk knows only the new owner, so its reply proves the handover.
                readers.extend(h.ctrler().clerks().spawn_clients(1, move |_, client| {
                    client.record_as(CLIENTS + 1 + new);
                    client.get("0");
                }));
                scene.run(ms(500));
                let state = format!("a new client has read a key after the leave of {}", gid(old));
                scene.reach(&state, ms(500), || readers.iter().all(Helper::is_finished));
            }
        });
        mix.join();
        readers.into_iter().for_each(Helper::join);
        KEYS.iter().for_each(|key| drop(checker.get(key)));
    });
}
