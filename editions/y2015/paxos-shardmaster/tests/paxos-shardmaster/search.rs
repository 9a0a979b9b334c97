//! Checks that the test's calls to the shard master are traced, so that `LAB_GREP` finds them.

use paxos_shardmaster::{Clerk, ShardMaster};
use tester::{ChildTest, Context};

use crate::harness::{check, clerk_of, join, masters, reference};

#[test]
fn a_search_finds_the_calls_and_their_results() {
    let body = |ctx: &Context| {
        let masters = masters(ctx, reference());
        let clerk = clerk_of(&masters, [0]);
        join(&clerk, 7, ["x", "y", "z"]);
        check(&clerk, [7]);
        // The later labs call the shard master through this macro.
        let ends = masters.clerk_ends();
        ends.connect(0..masters.n());
        (tester::shard_master!(ShardMaster, Clerk).make_admin)(ends.ends()).leave(7);
    };
    let child = ChildTest::new().env("LAB_GREP", "test:");
    let Some(output) = child.run(|| tester::test("Test: a search", body)) else { return };
    output.assert_contains(&["calls join(7, ", "query(None) ⇒ Config { num: 1", "leave(7) ⇒ ()"]);
}
