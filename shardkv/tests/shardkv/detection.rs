//! Checks that the tests catch broken groups.
//!
//! Each test here runs one of the lab's tests in a child process, on groups with one seeded bug.

use tester::{ChildTest, Net, caught};

use crate::broken::{Mistake, accepts_too_early, broken};
use crate::challenges::challenge_1_delete;
use crate::concurrent::concurrent_2;
use crate::handover::{crash_points, one_client};
use crate::harness::{Harness, reference};
use crate::moves::join_leave;
use crate::unreliable::unreliable_3;
use crate::walk::random_walk;

/// The test must catch the bug within this many seeds.
const SEEDS: u64 = 20;

caught!(
    serves_what_it_gave_away,
    join_leave,
    broken(Mistake::ServesWhatItGaveAway),
    SEEDS,
    "get(\"",
    r#"expected "1aLVFdjroWZjgz-", received "1aLVFdjroW""#
);
caught!(
    serves_what_it_awaits,
    unreliable_3,
    broken(Mistake::ServesWhatItAwaits),
    SEEDS,
    "not linearizable"
);
caught!(forgets_sessions, one_client, broken(Mistake::ForgetsSessions), SEEDS, "get(\"2\"): byte ");
// A stuck handover must exceed the test's own time limit, which correct groups meet.
caught!(
    skips_a_config,
    concurrent_2,
    broken(Mistake::SkipsAConfig),
    SEEDS,
    "the test took longer than"
);
caught!(never_deletes, challenge_1_delete, broken(Mistake::NeverDeletes), SEEDS, "keep too much");
caught!(deletes_too_early, crash_points, accepts_too_early(), SEEDS, "the test took longer than");

/// A full failure report shows the state of the groups and of the controller.
#[test]
fn a_failure_report_shows_the_shards() {
    let Some(output) = ChildTest::new().env("LAB_BACKTRACE", "1").run(|| {
        tester::test("Test: a failure", |ctx| {
            let h = Harness::new(ctx, reference(), Net::Reliable, None);
            h.ctrler().join(&[0]);
            h.ctrler().make_clerk().put("2", "two");
            panic!("a planted failure");
        });
    }) else {
        return;
    };
    output.assert_contains(&[
        " config=1 groups=[100] shards=[100, 100, 100, 100, 100, 100, 100, 100, 100, 100] role=",
        " group=100 config=1 shards=serving(1),serving(0),serving(0),",
        " group=102 config=0 shards=absent,absent,",
        " role=leader ",
    ]);
}

#[test]
fn a_search_finds_the_calls_to_the_controller() {
    let body = |ctx: &tester::Context| {
        let h = Harness::new(ctx, reference(), Net::Reliable, None);
        h.ctrler().join(&[0]);
        h.ctrler().config();
    };
    let child = ChildTest::new().env("LAB_GREP", "test: =>");
    let Some(output) = child.run(|| tester::test("Test: a search", body)) else { return };
    output.assert_contains(&["join([100]) ⇒ ()", "query(None) ⇒ Config { num: 1"]);
}

// The randomized fault test catches all these bugs.
caught!(
    walk_catches_serves_what_it_gave_away,
    random_walk,
    broken(Mistake::ServesWhatItGaveAway),
    SEEDS,
    "history is not linearizable"
);
caught!(
    walk_catches_serves_what_it_awaits,
    random_walk,
    broken(Mistake::ServesWhatItAwaits),
    SEEDS,
    "history is not linearizable"
);
caught!(
    walk_catches_skips_a_config,
    random_walk,
    broken(Mistake::SkipsAConfig),
    SEEDS,
    "the test took longer than"
);
caught!(
    walk_catches_accepts_too_early,
    random_walk,
    accepts_too_early(),
    SEEDS,
    "the test took longer than"
);

/// From this seed on, the first write that a group repeats is an append. Only that shows in a value.
#[test]
fn walk_catches_forgets_sessions() {
    let body = |ctx: &tester::Context| random_walk(ctx, broken(Mistake::ForgetsSessions));
    let child = ChildTest::broken(SEEDS).env("LAB_SEED", "1");
    let Some(output) = child.run(|| tester::test("Test: forgotten sessions", body)) else { return };
    assert!(!output.passed());
    output.assert_contains(&["history is not linearizable", "'s append of ", " times"]);
}
