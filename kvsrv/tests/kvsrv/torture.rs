//! Torture tests: hard tests beyond the course's, for any implementation.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};

use labrpc::Latency;
use labrt::stall::{self, StallPoint};
use labrt::thread::sleep;
use labrt::time::Duration;
use tester::clients::workload::BUSY;
use tester::clients::{Store, check_client_outages};
use tester::faults::{Crashes, Faults, Kind};
use tester::kv::{Mix, append, check_call_rates, many_clients};
use tester::{Net, ms};

use crate::harness::{harness, reference};

/// Clients use the same few keys, and their requests can arrive again much
/// later.
#[test]
fn shared_keys_X() {
    tester::test("Test: shared keys, late requests", |ctx| {
        ctx.checks_rules("kvsrv:5,4,11");
        let h = harness(ctx, reference(), Net::Unreliable);
        if ctx.cases().each_of(&[true, false]) {
            // All messages take equally long, so messages that are sent together arrive
            // together.
            let round_trip = Duration::from_millis(1);
            h.cluster().network().set_latency(Latency::round_trip(round_trip, round_trip));
            h.cluster().set_reliable(true);
        }
        // Random calls seldom repeat a put after another client has changed the value.
        let [client, rival] = [h.make_clerk([0]), h.make_clerk([0])];
        client.put("equal puts", "x");
        rival.put("equal puts", "y");
        client.put("equal puts", "x");
        client.check("equal puts", "x");
        let clients = Mix::start(&h);
        sleep(Duration::from_secs(10));
        clients.stop();
    });
}

/// Clients share a few keys, while the test injects random message and thread faults.
#[test]
fn walk_X() {
    tester::test("Test: random faults", |ctx| {
        ctx.checks_rules("kvsrv:3,5,11,10,8,1");
        ctx.forbid_leaks();
        let faults = Faults::new(ctx);
        let h = harness(ctx, reference(), Net::Reliable);
        h.walk(4, Crashes::Never);

        // A random fault seldom loses many requests of one put in a row.
        let client = h.make_clerk([0]);
        let lost = Kind::LostRequests.per_mille(1000).up_to(Duration::from_millis(20));
        faults.inject(lost, Duration::from_secs(3));
        client.put("after an outage", "x");
        client.check("after an outage", "x");
    });
}

/// The handler of a write stalls before its first, second or third lock. Meanwhile the clerk
/// repeats the write, and another client appends to the key before and after that.
#[test]
fn stalled_handler_X() {
    tester::test("Test: a request is repeated while its handler stalls", |ctx| {
        ctx.checks_rules("kvsrv:3,9,11");
        let faults = Faults::new(ctx);
        let h = harness(ctx, reference(), Net::Reliable);
        let [mut writer, mut rival] = [h.make_clerk([0]), h.make_clerk([0])];
        writer.record_as(0);
        rival.record_as(1);
        rival.put("k", "old");
        let writes = [append, Store::create];
        let write = ctx.cases().each_of(&writes);
        let lock = ctx.cases().each_of(&[1, 2, 3]);

        // The call fails although its request arrives. After 10 ms, a retry waits for `connect`.
        faults.set([Kind::Late.up_to(ms(0))]);
        let context = ctx.clone();
        let lock_count = AtomicUsize::new(0);
        stall::set(Some(Arc::new(
            move |&StallPoint { is_lock, server, site, .. }: &StallPoint| {
                if !is_lock || server.is_none() || lock_count.fetch_add(1, Relaxed) + 1 != lock {
                    return Duration::ZERO;
                }
                context
                    .describe(move || format!("the test stalls a thread of the server at {site}"));
                ms(5000)
            },
        )));
        let writer = Arc::new(writer);
        let client = Arc::clone(&writer);
        let call = ctx.spawn("client 0", move || write(&client, "k", "new"));
        sleep(ms(10));
        writer.disconnect([0]);
        faults.set([]);
        rival.append("k", " before");
        writer.connect([0]);
        call.join();
        rival.append("k", " after");
        faults.calm();
        sleep(ms(100));
        rival.get("k");
    });
}

/// All replies are lost for a while, so two clerks repeat a put and an append many times. Copies of
/// the second clerk's earlier gets arrive in between.
#[test]
fn lost_replies_X() {
    tester::test("Test: two writes are repeated many times", |ctx| {
        ctx.checks_rules("kvsrv:2,3,6");
        let faults = Faults::new(ctx);
        let h = harness(ctx, reference(), Net::Reliable);
        let [mut writer, mut rival] = [h.make_clerk([0]), h.make_clerk([0])];
        writer.record_as(0);
        rival.record_as(1);
        faults.set([Kind::Repeated.up_to(ms(2000))]);
        (0..20).for_each(|_| drop(rival.get("k")));
        faults.set([]);
        faults.inject(Kind::LostReplies.up_to(ms(50)), ms(3000));
        let put = ctx.spawn("client 0", move || writer.put("k", "put"));
        sleep(ms(100));
        rival.append("k", " appended");
        put.join();
        rival.get("k");
    });
}

#[test]
fn sizes_X() {
    tester::test("Test: many keys, large values, odd texts", |ctx| {
        ctx.checks_rules("kvsrv:9,10");
        let h = harness(ctx, reference(), Net::Reliable);
        check_call_rates(&h);
        h.check_sizes(Crashes::Never);
    });
}

#[test]
fn crowd_X() {
    tester::test("Test: late requests among many clients", |ctx| {
        ctx.checks_rules("kvsrv:5,10");
        many_clients(&harness(ctx, reference(), Net::Reliable));
    });
}

#[test]
fn outage_X() {
    tester::test("Test: a long outage", |ctx| {
        ctx.checks_rules("kvsrv:1,3,10");
        Faults::new(ctx);
        let h = harness(ctx, reference(), Net::Reliable);
        check_client_outages(h.cluster(), || h.make_clerk(h.all()), &[Store::create, append]);
    });
}

#[test]
fn sweep_late_requests_X() {
    tester::test("Test: systematic faults, late requests", |ctx| {
        ctx.checks_rules("kvsrv:5,3,11");
        Faults::new(ctx);
        harness(ctx, reference(), Net::Reliable).sweep_late_requests(|client| {
            for _ in 0..2 {
                client.put(BUSY, &tester::randstring(4));
                client.append(BUSY, &tester::randstring(4));
                client.get(BUSY);
            }
        });
    });
}
