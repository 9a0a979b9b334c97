//! Runs the files in the lab's `scenarios` folder as tests.

use crate::play::Play;

tester::scenario_test!(retry_at_new_leader_X, rules = "kvraft:5,8", Play, "retry-at-new-leader");
tester::scenario_test!(
    read_at_deposed_leader_X,
    rules = "kvraft:7",
    Play,
    "read-at-deposed-leader"
);

#[test]
fn my_scenarios() {
    tester::scenario::test_own::<Play>(my_scenarios);
}
