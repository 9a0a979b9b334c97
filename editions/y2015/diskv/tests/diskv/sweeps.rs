//! Systematic fault injection ([`tester::faults::sweep`]) during a handover and a disk loss.

use tester::clients::workload::{NEW, WorkloadClients, keep_busy};
use tester::faults::{Class, Crashes, Kind, Parties, Walk};
use tester::sharded::y2015::{SERVERS, ms};

use crate::harness::{Harness, Loss, Storage, reference};

/// A server crashes at a save or a message of a handover. In the end all servers restart, so only
/// their disks have the data.
#[test]
fn sweep_crashes_X() {
    tester::test("Test: systematic crashes during a handover", |ctx| {
        ctx.checks_rules("diskv:1,2,3,12,13");
        let h = Harness::new(ctx, reference(), [2, SERVERS], Storage::Memory);
        let others = [Class::Losses, Class::Delays, Class::Repeats, Class::Doubles];
        let walk = others.into_iter().fold(h.service.walk(Crashes::Restart), Walk::without);
        h.service.sweep_handover(&walk, 40, || {
            for servers in [h.group(0), h.group(1)] {
                servers.kill_all(&[0, 1, 2], Loss::Kept);
                servers.restart_all(&[0, 1, 2]);
            }
        });
    });
}

/// Two servers execute a write, and one of them loses its disk. Then a client asks for this key,
/// while the only server that has it is cut off.
#[test]
fn sweep_lost_disk_X() {
    tester::test("Test: systematic faults, a lost disk", |ctx| {
        ctx.checks_rules("diskv:4,1,7,10,12");
        let h = Harness::one_group(ctx, reference(), SERVERS, Storage::Memory);
        let servers = h.group(0);
        let clerks = h.service.clerks();
        let mut cast = WorkloadClients::new(clerks, 4);
        let mut all = [0, 1, 2];
        labrt::rng().shuffle(&mut all);
        let [keeper, loser, behind] = all;
        let walk = h.service.walk(Crashes::Restart);
        let cut_off = |i| {
            let server = Parties::from(servers.cluster().server_id(i));
            walk.faults().set([Kind::Partition.of(server).against(!server)]);
        };
        walk.sweep(20, |scene| {
            cut_off(behind);
            cast.start(clerks.all(), keep_busy);
            cast.run(scene, clerks.all(), |client| client.put(NEW, "x"));
            let has_written = cast.is_done();
            servers.kill(loser, Loss::Lost);
            cut_off(keeper);
            servers.restart(loser);
            cast.start(clerks.all(), |client| drop(client.get(NEW)));
            scene.run(ms(300));
            scene.move_on("a server has lost its disk after a write", has_written);
            walk.faults().set([]);
            cast.start(clerks.all(), keep_busy);
            // A `make` that waits for its peers prolongs the cut by five seconds. A server that
            // doubles its pauses may then sleep for as long again.
            scene.wait_until("a client has got its replies", ms(15_000), || cast.is_done());
            scene.run(ms(300));
        });
        cast.finish(clerks);
    });
}
