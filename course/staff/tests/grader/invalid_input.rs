//! For wrong input, the grader prints one line that names the mistake.

use crate::lab;

#[test]
fn invalid_input_prints_one_error_line() {
    let scratch = tempfile::tempdir().unwrap();
    let class = scratch.path().to_str().unwrap();
    let nothing = tempfile::tempdir().unwrap();
    let empty = nothing.path().to_str().unwrap();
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
        (vec!["grade", &alice, "--fair"], "--secret"),
        (vec!["grade", &alice, "--secret", "/no/such/file"], "cannot read /no/such/file"),
        (vec!["grade", class, "--all", "--shard", "3/2"], "expected I/N"),
        (vec!["merge", &table], "has no results of lab grade"),
        (vec!["gradescope", "a.zip"], "name the tests of the assignment"),
    ] {
        let output = lab(&arguments);
        let stderr = String::from_utf8(output.stderr).unwrap();
        let errors: Vec<_> = stderr.lines().filter(|line| !line.starts_with("warning")).collect();
        assert_eq!((output.status.code(), errors.len()), (Some(2), 1), "{arguments:?}: {stderr}");
        assert!(errors[0].contains(message), "{arguments:?}: {stderr}");
    }
}

#[cfg(target_os = "linux")]
#[test]
fn a_blocked_bubblewrap_stops_the_grader_with_its_reason() {
    use std::os::unix::fs::PermissionsExt;

    let scratch = tempfile::tempdir().unwrap();
    let program = scratch.path().join("bwrap");
    let reason = "setting up uid map: Permission denied";
    std::fs::write(&program, format!("#!/bin/sh\necho 'bwrap: {reason}' >&2; exit 1")).unwrap();
    std::fs::set_permissions(&program, PermissionsExt::from_mode(0o755)).unwrap();
    let path = format!("{}:{}", scratch.path().display(), std::env::var("PATH").unwrap());
    std::fs::create_dir_all(scratch.path().join("raft/src")).unwrap();
    let code = scratch.path().to_str().unwrap();
    for (arguments, advice) in [
        (&["check", "2A", "--require-isolation"][..], "docs/sandbox.md"),
        (&["grade", code, "--require-isolation", "--user-id=54322"], "docs/sandbox.md"),
        (&["grade", code], "--no-isolation"),
    ] {
        let mut lab = std::process::Command::new(env!("CARGO_BIN_EXE_grader"));
        let output = lab.args(arguments).env("PATH", &path).output().unwrap();
        let stderr = String::from_utf8(output.stderr).unwrap();
        assert_eq!((output.status.code(), stderr.lines().count()), (Some(2), 1), "{stderr}");
        assert!(stderr.contains(reason) && stderr.contains(advice), "{stderr}");
    }
}

#[test]
fn files_in_utf16_are_read() {
    let scratch = tempfile::tempdir().unwrap();
    let folder = scratch.path().to_str().unwrap();
    std::fs::create_dir_all(scratch.path().join("raft/src")).unwrap();
    let saved = |name: &str, text: &str| {
        let bytes =
            format!("\u{feff}{text}").encode_utf16().flat_map(u16::to_le_bytes).collect::<Vec<_>>();
        std::fs::write(scratch.path().join(name), bytes).unwrap();
        format!("{folder}/{name}")
    };
    let table = saved("points.toml", "[rafft]\r\n2A = 1\r\n");
    let error = String::from_utf8(lab(&["grade", folder, "--points", &table]).stderr).unwrap();
    assert!(error.contains("there is no lab `rafft`"), "{error}");
    let grades = saved(
        "grades.json",
        include_str!("../../../../scripts/tests/releases/ec1a568/grades.json"),
    );
    assert_eq!(lab(&["merge", &grades]).status.code(), Some(0));
}

#[test]
#[cfg(unix)]
fn bughunt_and_handbook_name_the_workspace_around_the_current_folder() {
    let folder = tempfile::tempdir().unwrap();
    let top = folder.path().canonicalize().unwrap();
    std::fs::write(top.join("Cargo.toml"), "[workspace]\n").unwrap();
    std::fs::create_dir(top.join("below")).unwrap();
    for (program, argument, cause) in [
        (env!("CARGO_BIN_EXE_bughunt"), "--check", "bugs: No such file"),
        (env!("CARGO_BIN_EXE_handbook"), "raft-2a", "has no handbook"),
    ] {
        let mut command = std::process::Command::new(program);
        command.arg(argument).current_dir(top.join("below")).env_remove("SCRIPTS_WORKSPACE");
        let output = command.output().unwrap();
        let stderr = String::from_utf8(output.stderr).unwrap();
        let top = top.to_str().unwrap();
        let [first, error] = Vec::from_iter(stderr.lines())[..] else { panic!("{stderr}") };
        assert_eq!(first, format!("workspace: {top}"));
        assert!(
            error.contains(top) && error.contains(cause) && !output.status.success(),
            "{error}"
        );
    }
}
