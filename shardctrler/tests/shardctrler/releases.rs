//! Tests that the commands in the failure bundles of earlier releases still run a test.

use std::process::Command;

#[test]
fn the_name_of_a_replaced_test_runs_its_successor() {
    for arguments in [&["stale::deposed_leader_X", "--exact"][..], &["deposed"]] {
        let mut program = Command::new(std::env::current_exe().unwrap());
        let output = program.args(arguments).env_clear().env("LAB_SEED", "1").output().unwrap();
        let text = String::from_utf8_lossy(&output.stdout);
        assert!(text.contains("test sweeps::sweep_new_leader_X ..."), "{output:?}");
        assert!(text.contains("ok. 1 passed"), "{output:?}");
    }
}
