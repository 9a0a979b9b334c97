//! Systematic fault injection ([`tester::faults::sweep`]) during view changes.
//!
//! The service survives only one failure at a time, and each workload already has one. So no
//! injected fault crashes a server.

use tester::clients::workload::{BUSY, NEW, WorkloadClients, keep_busy, reader_of};
use tester::faults::{Crashes, Faults, Kind, Parties, Walk};
use viewservice::PING_INTERVAL;

use crate::faults::replace_primary;
use crate::harness::{Harness, SECOND, ms, name, reference};

/// The primary cannot reach the view service. Its successor executes a write, and then a client
/// reads the key from the old primary. With some seeds, the two servers are partitioned during the
/// read. After the workload, the old primary becomes the backup.
#[test]
fn sweep_new_primary_X() {
    tester::test("Test: systematic faults, a read during a change of the view", |ctx| {
        ctx.checks_rules("pbservice:1,2,3,4,7,9,10");
        let faults = Faults::new(ctx);
        let h = Harness::started(ctx, reference(), 2, true);
        let (old, new) = h.roles();
        let cut = Kind::Partition.of(h.servers().server_id(old));
        let views = || h.clerks().all();
        let mut cast = WorkloadClients::new(h.clerks(), 5);
        let walk = Walk::new(ctx).over(h.servers(), Crashes::Never);
        let read = reader_of(h.clerks(), &[BUSY, NEW]);
        walk.sweep_with_readers(100, read, |scene| {
            h.link_to_views(old, false);
            cast.start(views(), keep_busy);
            cast.start(views(), keep_busy);
            scene.run(ms(30));
            scene.move_on("one of two competing clients is done", cast.is_done());
            let has_changed = scene.wait_until("the backup has become the primary", SECOND, || {
                h.view().primary == name(new)
            });
            scene.run(2 * PING_INTERVAL);
            // Keep this write from the old primary, which a rejection would alert.
            faults.set([cut.against(Parties::CLIENTS)]);
            cast.run(scene, views(), |client| client.put(NEW, "x"));
            faults.set(labrt::rng().chance(1, 2).then(|| cut.against(h.servers().server_id(new))));
            scene.move_on("the new primary has executed a write", has_changed && cast.is_done());
            cast.start([], |client| drop(client.get(NEW)));
            scene.run(SECOND / 2);
            cast.run(scene, views(), keep_busy);
        });
        h.link_to_views(old, true);
        replace_primary(&h);
        cast.finish(h.clerks());
    });
}

/// A new backup gets the data while clients write. The workload is too short for a fault to make
/// the primary look dead.
#[test]
fn sweep_new_backup_X() {
    tester::test("Test: systematic faults, a transfer to a new backup", |ctx| {
        ctx.checks_rules("pbservice:1,4,5,7,9,10");
        const CLIENTS: usize = 4;
        Faults::new(ctx);
        let h = Harness::with_primary(ctx, reference(), 2);
        let mut cast = WorkloadClients::new(h.clerks(), CLIENTS + 1);
        cast.start(h.clerks().all(), |client| client.put(NEW, "x"));
        h.servers().restart(1);
        let walk = Walk::new(ctx).over(h.servers(), Crashes::Never);
        let read = reader_of(h.clerks(), &[BUSY, NEW]);
        walk.sweep_with_readers(100, read, |scene| {
            for _ in 0..CLIENTS {
                let calls = h.servers().rpc_count(0);
                cast.start(h.clerks().all(), keep_busy);
                scene.run(PING_INTERVAL / 2);
                scene.move_on("the primary has got more calls", h.servers().rpc_count(0) > calls);
            }
            scene.wait_until("the view has a backup", ms(0), || h.view().backup == name(1));
        });
        replace_primary(&h);
        cast.finish(h.clerks());
    });
}
