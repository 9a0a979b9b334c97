//! Tests of the versioned key/value server.
//!
//! Ported from `kvsrv1/kvsrv_test.go` of MIT 6.5840, 2025 and 2026.
//! [`tester::versioned`] has the parts that other labs use too, and lists the
//! differences from Go.

use labrt::thread::sleep;
use labrt::time::Duration;
use tester::versioned::{KvError, Writers};
use tester::{Context, Net, ensure, ensure_eq};

use crate::harness::{harness, reference};
use crate::lock::holders::MANY_MAYBES;

/// How often the client of `unreliable_net_2` creates a new version.
const TRIES: u64 = 100;

/// The table of results in the lab's description.
#[test]
fn reliable_put_2() {
    tester::test("One client and reliable Put", |ctx| {
        let h = harness(ctx, reference(), Net::Reliable);
        let mut client = h.make_clerk([0]);
        client.record_as(0);
        ensure_eq!(client.put("k", "6.5840", 0), Ok(()), WrongResult { key: "k" });
        client.check("k", "6.5840", 1);
        ensure_eq!(
            client.put("k", "6.5840", 0),
            Err(KvError::WrongVersion),
            WrongResult { key: "k" },
            "put(\"k\", .., 0) of a key with version 1"
        );
        ensure_eq!(client.put("y", "6.5840", 1), Err(KvError::NoKey), WrongResult { key: "y" });
        ensure_eq!(client.get("y"), Err(KvError::NoKey), WrongResult { key: "y" });
    });
}

/// Ten clients put to one key.
#[test]
fn put_concurrent_reliable_2() {
    tester::test("Test: many clients racing to put values to the same key", |ctx| {
        let h = harness(ctx, reference(), Net::Reliable);
        let writers = Writers::start(&h, 10, vec!["k".to_owned()]);
        sleep(Duration::from_secs(1));
        writers.stop().check(&h.make_clerk([0]), "k", true);
    });
}

/// Explains a put that is repeated without end. The clerk has sent the last one `copies` times.
fn explain_maybes(ctx: &Context, version: u64, copies: u64) {
    ctx.explain(format!(
        "the test repeats its put at version {version}, because the clerk keeps returning Maybe"
    ));
    if copies == 1 {
        let rule = tester::unstable::programs::broken_sentence("kvsrv1:5", 0);
        ctx.report()
            .explain_broken_rule(format!("{rule}\n  put returned Maybe after its first copy"));
    }
}

/// One client repeats each put until the result is not `Maybe`. The network loses enough messages
/// that some puts must return `Maybe`.
#[test]
fn unreliable_net_2() {
    tester::test("One client", |ctx| {
        let h = harness(ctx, reference(), Net::Unreliable);
        let mut client = h.make_clerk([0]);
        client.record_as(0);
        let mut is_any_unclear = false;
        for version in 0..4 * TRIES {
            // The test needs one `Maybe`. After `TRIES` versions there usually is one.
            if version >= TRIES && is_any_unclear {
                break;
            }
            let mut repeats = 0;
            let result = loop {
                let calls = h.cluster().network().total_count();
                match client.put("k", &repeats.to_string(), version) {
                    Err(KvError::Maybe) => repeats += 1,
                    result => break result,
                }
                if (MANY_MAYBES..2 * MANY_MAYBES).contains(&repeats) {
                    explain_maybes(ctx, version, h.cluster().network().total_count() - calls);
                }
            };
            // A first put that returned `Maybe` took effect, because there is no other writer.
            let expected = if repeats > 0 { Err(KvError::WrongVersion) } else { Ok(()) };
            ensure_eq!(
                result,
                expected,
                WrongResult { key: "k" },
                "a put at version {version}, after {repeats} results of Maybe"
            );
            client.check("k", "0", version + 1);
            is_any_unclear |= repeats > 0;
        }
        ensure!(
            is_any_unclear,
            WrongResult { key: "k", expected: KvError::Maybe },
            "no put returned {}, although the network is unreliable",
            KvError::Maybe
        );
    });
}
