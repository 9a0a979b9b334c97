//! Checks that the tests catch broken servers, with helpful messages. Each test here
//! has its own process.

use std::path::Path;

use tester::{ChildTest, caught};

use crate::broken::{Mistake, broken};
use crate::counter::Op;
use crate::harness::{Harness, reference};
use crate::partition::{leader_partition, leader_partition_with_snapshots};
use crate::restart::{shut_down_under_load, shutdown_ends_submissions};
use crate::snapshots::snapshot;

/// The test must catch the mistake within this many seeds.
const SEEDS: u64 = 5;

caught!(
    replies_early,
    leader_partition,
    broken(Mistake::RepliesEarly),
    SEEDS,
    "returned Ok(2), but it must not succeed without a majority"
);
caught!(
    blocks_callers,
    leader_partition,
    broken(Mistake::BlocksCallers),
    SEEDS,
    "100 of 100 callers have not returned in 1s"
);
caught!(
    blocks_callers_after_a_shutdown,
    shutdown_ends_submissions,
    broken(Mistake::BlocksCallers),
    SEEDS,
    "100 of 100 callers have not returned in 11s"
);
caught!(
    rejects_some,
    leader_partition_with_snapshots,
    broken(Mistake::RejectsSome),
    SEEDS,
    "of 100 callers in the minority have not waited"
);

#[test]
fn course_allows_to_reject_some() {
    tester::test("Test: some callers are rejected early", |ctx| {
        leader_partition(ctx, broken(Mistake::RejectsSome));
    });
}

#[test]
fn blocked_callers_fail_the_course_of_2025_but_not_that_of_2026() {
    let body = || {
        let tmp = Path::new(env!("CARGO_TARGET_TMPDIR"));
        for year in [2025, 2026] {
            let top = tmp.join(year.to_string());
            std::fs::create_dir_all(top.join("rsm/src")).unwrap();
            std::fs::write(top.join(".handout.json"), format!("{{\"year\": {year}}}")).unwrap();
        }
        std::env::set_current_dir(tmp.join(std::env::var("FOLDER").unwrap())).unwrap();
        tester::test("Test: callers stay after a shutdown", |ctx| {
            let h = Harness::new(ctx, broken(Mistake::BlocksCallers), None);
            h.inc();
            // Without its followers, the leader keeps all callers waiting.
            let leader = h.leader();
            h.all().into_iter().filter(|&i| i != leader).for_each(|i| h.cluster().shutdown(i));
            shut_down_under_load(ctx, &h);
        });
    };
    // The first folder is in no workspace.
    for folder in [".", "2025", "2025/rsm", "2026", "2026/rsm", "2026/rsm/src"] {
        let Some(output) = ChildTest::new().env("FOLDER", folder).run(body) else { return };
        assert_eq!(output.passed(), folder.starts_with("2026"), "{folder}: {}", output.stderr);
        output.assert_contains(&["100 of 100 callers have not returned in 11s after `kill`"]);
    }
}

caught!(never_snapshots, snapshot, broken(Mistake::NeverSnapshots), SEEDS, "logs were not trimmed");

// `leader_partition` relies on this failure.
caught!(
    executes_a_dec,
    |ctx, make| {
        let h = Harness::new(ctx, make, None);
        h.client().submit(Op::Dec, &h.all());
    },
    reference(),
    SEEDS,
    "a server has executed a Dec",
    "rsm/counter.rs:"
);
