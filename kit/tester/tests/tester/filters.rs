//! Checks that a test name filter can select other course years' tests, although they are ignored.

use std::fs;
use std::process::Command;

/// Imitates a lab's tests. They fail, so the exit status shows that they ran.
mod lab {
    #[test]
    #[ignore = "the test below starts it"]
    fn many_votes_OTHER() {
        assert!(std::env::var_os("AS_LAB").is_none());
    }

    #[test]
    #[ignore = "the test below starts it"]
    fn few_votes_2018() {
        many_votes_OTHER();
    }

    #[test]
    #[ignore = "stands for a test that a student has switched off"]
    fn my_votes() {
        many_votes_OTHER();
    }
}

#[test]
fn a_filter_for_other_years_runs_exactly_their_tests() {
    let workspace = tempfile::tempdir().unwrap();
    let lab = workspace.path().join("raft");
    fs::create_dir(&lab).unwrap();
    fs::write(workspace.path().join(".handout.json"), "{}").unwrap();
    for (arguments, failed) in [
        ("OTHER", 1),
        ("filters::lab::many_votes_OTHER --exact", 1),
        ("many_votes", 1),
        ("--test-threads 1 2018 OTHER", 2),
        ("filters::lab::few_votes_2018 --exact", 1),
        ("OTHER filters::lab", 1),
        ("OTHER --ignored", 1),
        ("filters::lab", 0),
        ("my_votes --skip OTHER", 0),
    ] {
        let mut command = Command::new(std::env::current_exe().unwrap());
        command.args(arguments.split(' ')).current_dir(&lab).env("AS_LAB", "1");
        let output = command.output().unwrap();
        let text = String::from_utf8_lossy(&output.stdout);
        assert!(text.contains(&format!(" 0 passed; {failed} failed;")), "{arguments}: {text}");
        assert_eq!(output.status.success(), failed == 0, "{arguments}");
    }
}
