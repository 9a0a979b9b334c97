//! For wrong input, `lab` prints one line that names the mistake.

use crate::lab;

#[test]
fn wrong_input_is_one_line() {
    let scratch = tempfile::tempdir().unwrap();
    let empty = scratch.path().to_str().unwrap();
    let raft = scratch.path().join("alice/raft/src");
    std::fs::create_dir_all(&raft).unwrap();
    let alice = scratch.path().join("alice").to_str().unwrap().to_owned();
    let table = scratch.path().join("points.toml").to_str().unwrap().to_owned();
    std::fs::write(&table, "[rafft]\n2A = 1\n").unwrap();
    for (arguments, message) in [
        (vec!["grade", "/no/such/folder"], "cannot read /no/such/folder"),
        (vec!["grade", empty], "has no lab of 2023: the code must be in a folder such as raft/src"),
        (vec!["grade", &alice, "--all"], "has no lab of 2023"),
        (vec!["grade", &alice, "3A", "--year", "2020", "--with-solution", "x"], "has no lab `x`"),
        (vec!["grade", &alice, "kvsrv1"], "no test matches `kvsrv1`"),
        (vec!["grade", &alice, "figure_9_2C"], "the nearest names: figure_8_2C"),
        (vec!["grade", &alice, "--year", "1999"], "there is no handout for 1999"),
        (vec!["grade", &alice, "--points", &table], "there is no lab `rafft`"),
        (vec!["grade", &alice, "--json", "/no/such/file"], "cannot write /no/such/file"),
        (vec!["grade", &alice, "--with-solution", "x"], "2023 has no lab `x`"),
        (vec!["explain", "figure_9_2C"], "the nearest names: figure_8_2C"),
        (vec!["explain", "2A", "--seed", "0xg"], "a seed is a 64-bit number"),
        (vec!["grades"], "unrecognized subcommand 'grades'"),
    ] {
        let output = lab(&arguments);
        let stderr = String::from_utf8(output.stderr).unwrap();
        let errors: Vec<_> = stderr.lines().filter(|line| !line.starts_with("warning")).collect();
        assert_eq!((output.status.code(), errors.len()), (Some(2), 1), "{arguments:?}: {stderr}");
        assert!(errors[0].contains(message), "{arguments:?}: {stderr}");
    }
}
