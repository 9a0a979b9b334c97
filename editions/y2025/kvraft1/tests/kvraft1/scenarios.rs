//! Runs the files in the lab's `scenarios` folder as tests.

use crate::play::Play;

tester::scenario_test!(maybe_after_lost_reply_X, rules = "kvraft1:4,3,11", Play, "maybe");
tester::scenario_test!(
    maybe_after_wrong_leader_X,
    rules = "kvraft1:4,3,11",
    Play,
    "maybe-after-wrong-leader"
);
tester::scenario_test!(
    put_at_deposed_leader_X,
    rules = "kvraft1:1,3,17",
    Play,
    "put-at-deposed-leader"
);
tester::scenario_test!(
    read_at_deposed_leader_X,
    rules = "kvraft1:14,17",
    Play,
    "read-at-deposed-leader"
);

#[test]
fn my_scenarios() {
    tester::scenario::test_own::<Play>(my_scenarios);
}
