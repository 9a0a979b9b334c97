//! For wrong input, the grader prints one line that names the mistake.

use crate::common::{CommandExt, Folder, assert_table, str, utf16};
use crate::{refusal, stored};

#[test]
#[cfg_attr(windows, ignore = "the snapshot has the error texts of Unix")]
fn invalid_input_prints_one_error_line() {
    let class = Folder::new(&[("points.toml", "[rafft]\n2A = 1\n")]);
    for folder in ["alice/raft/src", "empty"] {
        std::fs::create_dir_all(class.path(folder)).unwrap();
    }
    let table = str![[r#"
grade /no/such/folder => error: cannot read /no/such/folder: No such file or directory (os error 2)
grade empty => error: empty has no lab of 2023: the code must be in a folder such as raft/src
grade alice --all => error: no submission can be graded: raft has no lab of 2023: the code must be in a folder such as raft/src
grade alice 3A --year 2020 --with-solution x => error: 2020 has no lab `x`: choose from mapreduce, raft, kvraft, shardmaster, shardkv
grade alice kvsrv1 => error: no test matches `kvsrv1`; the nearest names: kvraft, 1, wc_MR, 2A
grade alice figure_9_2C => error: no test matches `figure_9_2C`; the nearest names: figure_8_2C, figure_7_X, figure_8_X, figure_8_2025
grade alice --year 1999 => error: there is no handout for 1999: choose 2013 to 2018, or 2020 to 2026
grade alice --points points.toml => error: points.toml: there is no lab `rafft`
grade alice --json /no/such/file => error: cannot write /no/such/file: No such file or directory (os error 2)
grade alice --with-solution x => error: 2023 has no lab `x`: choose from mapreduce, raft, kvraft, shardctrler, shardkv
grade alice --fair => lab: the following required arguments were not provided: --secret <FILE>; Usage: lab grade --secret <FILE> --fair <DIR> [TESTS]...
grade alice --secret /no/such/file => error: cannot read /no/such/file: No such file or directory (os error 2)
grade . --all --shard 3/2 => error: expected I/N with I from 1 to N, such as 2/8
merge points.toml => error: points.toml has no results of lab grade: expected value at line 1 column 2
gradescope a.zip => error: name the tests of the assignment, such as raft or 2A
"#]];
    let error = |arguments: &str| {
        // The warnings depend on the machine.
        let stderr = refusal(&mut class.lab(arguments));
        let errors = Vec::from_iter(stderr.lines().filter(|line| !line.starts_with("warning")));
        assert_eq!(errors.len(), 1, "{stderr}");
        errors[0].to_owned()
    };
    assert_table(table, error);
    assert!(error("grade alice figure_9_2C").contains(": figure_8_2C"));
}

#[cfg(target_os = "linux")]
#[test]
fn a_blocked_bubblewrap_stops_the_grader_with_its_reason() {
    use std::os::unix::fs::PermissionsExt;

    let reason = "setting up uid map: Permission denied";
    let code = Folder::new(&[("bwrap", &format!("#!/bin/sh\necho 'bwrap: {reason}' >&2; exit 1"))]);
    std::fs::set_permissions(code.path("bwrap"), PermissionsExt::from_mode(0o755)).unwrap();
    std::fs::create_dir_all(code.path("raft/src")).unwrap();
    let path = format!("{}:{}", code.root.display(), std::env::var("PATH").unwrap());
    for (arguments, advice) in [
        ("check 2A --require-isolation", "docs/sandbox.md"),
        ("grade . --require-isolation --user-id=54322", "docs/sandbox.md"),
        ("grade .", "--no-isolation"),
    ] {
        let error = refusal(code.lab(arguments).env("PATH", &path));
        assert_eq!(error.lines().count(), 1, "{error}");
        assert!(error.contains(reason) && error.contains(advice), "{error}");
    }
}

#[test]
fn files_in_utf16_are_read() {
    let code = Folder::new(&[("raft/src/lib.rs", "")]);
    code.write("points.toml", utf16("\u{feff}[rafft]\r\n2A = 1\r\n"));
    code.lab("grade . --points points.toml").run().assert_stderr(2, &["`rafft`"]);
    code.write("grades.json", utf16(&format!("\u{feff}{}", stored("ec1a568/grades.json"))));
    code.lab("merge grades.json").exits(0);
}

#[test]
#[cfg(unix)]
fn bughunt_and_handbook_name_the_workspace_around_the_current_folder() {
    let folder = Folder::new(&[("Cargo.toml", "[workspace]\n"), ("below/file", "")]);
    let top = folder.root.to_str().unwrap();
    for (program, argument, cause) in [
        (env!("CARGO_BIN_EXE_bughunt"), "--check", "bugs: No such file"),
        (env!("CARGO_BIN_EXE_handbook"), "raft-2a", "has no handbook"),
    ] {
        let stderr = Folder::at(folder.path("below")).command(program, argument).exits(2).stderr;
        let [first, error] = Vec::from_iter(stderr.lines())[..] else { panic!("{stderr}") };
        assert_eq!(first, format!("workspace: {top}"));
        assert!(error.contains(top) && error.contains(cause), "{error}");
    }
}
