//! `lab status` and `lab next` show a student where to continue.

use crate::lab;

#[test]
fn status_ends_with_the_next_step() {
    let [status, next] = ["status", "next"].map(|command| {
        let output = lab(&[command]);
        assert!(output.status.success(), "{output:?}");
        String::from_utf8(output.stdout).unwrap()
    });
    for part in ["mapreduce MR", "raft 2A", "shardkv 4B"] {
        assert!(status.lines().any(|line| line.starts_with(part)), "{status}");
    }
    assert!(status.ends_with(&next), "{status}");
}
