//! Runs the `mrsequential` that students get.

use std::fs;
use std::process::Command;

#[test]
fn the_outputs_of_earlier_jobs_move_aside() {
    let folder = tempfile::tempdir().unwrap();
    let read = |name| fs::read_to_string(folder.path().join(name)).ok();
    for name in ["in", "mr-out-0", "mr-out-7"] {
        fs::write(folder.path().join(name), "a a").unwrap();
    }
    for input in ["in", "mr-out-0"] {
        let mut command = Command::new(env!("CARGO_BIN_EXE_starter-tests-mrsequential"));
        assert!(command.args(["wc", input]).current_dir(&folder).status().unwrap().success());
    }
    assert_eq!(read("mr-out-0").unwrap(), "a 1\n");
    assert_eq!(read("mr-out-7"), None);
    assert_eq!(read("old-outputs-1/mr-out-7").unwrap(), "a a");
    assert_eq!(read("old-outputs-2/mr-out-0").unwrap(), "a 2\n");
}
