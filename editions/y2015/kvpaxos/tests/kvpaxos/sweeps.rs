//! Systematic fault injection ([`tester::faults::sweep`]) while servers compete for instances.

use tester::clients::workload::{BUSY, NEW, WorkloadClients, keep_busy, reader_of};
use tester::faults::{Crashes, Faults, Walk};
use tester::ms;

use crate::harness::{harness, reference};

/// The servers compete for instances. Then one of them misses a write, and a client asks it for
/// this key.
#[test]
fn sweep_proposers_X() {
    tester::test("Test: systematic faults, competing proposers", |ctx| {
        ctx.checks_rules("kvpaxos:2,3,4,7,10,11");
        Faults::new(ctx);
        let h = harness(ctx, reference(), 3);
        let mut cast = WorkloadClients::new(&h, 5);
        let mut all = [0, 1, 2];
        labrt::rng().shuffle(&mut all);
        let [behind, others @ ..] = all;
        let walk = Walk::new(ctx).over(h.cluster(), Crashes::Minority);
        let read = reader_of(&h, &[BUSY, NEW]);
        walk.sweep_with_readers(90, read, |scene| {
            cast.start([behind], |client| client.put(NEW, "first"));
            cast.start(others, keep_busy);
            cast.run(scene, all, keep_busy);
            scene.move_on("one of three competing clients is done", cast.is_done());
            h.cluster().disconnect(behind);
            cast.run(scene, others, |client| client.put(NEW, "second"));
            let has_written = cast.is_done();
            cast.start([behind], |client| drop(client.get(NEW)));
            scene.run(ms(30));
            h.cluster().connect_living();
            scene.move_on("a server that has missed a write is back", has_written);
            scene.run(ms(100));
        });
        cast.finish(&h);
    });
}
