//! Torture tests: a server or a message is slow, and the other calls continue.

use labrt::thread::sleep;
use tester::faults::{Faults, Kind};
use tester::ms;

use crate::harness::Call::{Lock, Unlock};
use crate::harness::{BACKUP, Harness, PRIMARY, SECOND, reference};
use crate::random::{check, record};

/// One server pauses, and later the other one fails. A timeout must not take the pause for a failure.
#[test]
fn slow_server_X() {
    tester::test("Test: a server is slow", |ctx| {
        ctx.checks_rules("lockservice:6,1,2");
        let faults = Faults::new(ctx);
        let h = Harness::new(ctx, reference());
        let (slow, other) = ctx.cases().each_of(&[(BACKUP, PRIMARY), (PRIMARY, BACKUP)]);
        let client = h.client();
        faults.inject(Kind::Pause.of(h.servers().server_id(slow)), 3 * SECOND);
        client.run(&[(Lock, "a", true), (Lock, "b", true), (Lock, "c", true)]);
        sleep(3 * SECOND);
        h.servers().kill(other);
        client.run(&[(Unlock, "a", true), (Unlock, "b", true), (Unlock, "c", true)]);
    });
}

/// The primary fails, and its last request reaches the backup after those of the clients.
#[test]
fn late_forward_X() {
    tester::test("Test: the old primary's last request is late", |ctx| {
        ctx.checks_rules("lockservice:3,4");
        let faults = Faults::new(ctx);
        let h = Harness::new(ctx, reference());
        let [primary, backup] = [PRIMARY, BACKUP].map(|server| h.servers().server_id(server));
        let [one, two] = [h.client(), h.client()];
        let orders = [[(Lock, "a"), (Unlock, "a")], [(Unlock, "a"), (Lock, "a")]];
        let calls = ctx.cases().each_of(&orders);
        let [before, after] = ctx.cases().each_of(&orders);
        let mut history = vec![record(1, &two, before)];
        faults.set([Kind::Bursts.of(backup).against(primary).up_to(SECOND)]);
        let late = ctx.spawn("client 0", move || calls.map(|call| record(0, &one, call)));
        sleep(ms(10));
        // If the primary is deleted, its client's call fails at once. Otherwise it still replies.
        if ctx.cases().each_of(&[false, true]) {
            h.servers().network().delete_server(h.servers().names()[PRIMARY].clone());
        }
        h.servers().kill(PRIMARY);
        sleep(ms(10));
        history.push(record(1, &two, after));
        sleep(SECOND);
        history.extend(late.join());
        history.push(record(1, &two, before));
        let verdict = check(ctx, &history);
        ctx.state().post_run_check_with(move || verdict);
    });
}
