//! Tests what reaches the standard error, even if it is closed or its disk is
//! full. These tests do not check the standard output, because libtest itself
//! writes to it. The tests of the programs check it instead.

use std::process::{Command, ExitStatus, Stdio};

/// An environment variable that is set only in the child process.
const CHILD_ENV_VAR: &str = "PRINTING_CHILD";

/// Runs the body of the test `name` in a child process with this standard
/// error, and without libtest's capture. Returns `None` in the child process.
fn run_in_child(name: &str, stderr: Stdio, body: impl FnOnce()) -> Option<(ExitStatus, String)> {
    if std::env::var_os(CHILD_ENV_VAR).is_some() {
        body();
        return None;
    }
    let mut command =
        Command::new(std::env::current_exe().expect("the system knows the path of this test"));
    command.args([name, "--exact", "--nocapture", "--quiet"]).env(CHILD_ENV_VAR, "1");
    let output = command.stderr(stderr).output().expect("the child process starts");
    Some((output.status, String::from_utf8(output.stderr).expect("the standard error is UTF-8")))
}

#[cfg(target_os = "linux")]
fn full_disk() -> Stdio {
    std::fs::File::options().write(true).open("/dev/full").expect("Linux has /dev/full").into()
}

fn closed_pipe() -> Stdio {
    std::io::pipe().expect("the system has pipes").1.into()
}

#[test]
fn diagnostics_do_not_end_a_program() {
    let broken = [
        #[cfg(target_os = "linux")]
        full_disk(),
        closed_pipe(),
    ];
    for stderr in broken {
        let output = run_in_child("diagnostics_do_not_end_a_program", stderr, || {
            printing::error_line!("one {}", 1);
            printing::to_captured_stderr("two\n");
            printing::to_stderr("three\n");
            printing::raw_to_stderr("four\n");
            std::process::exit(7);
        });
        let Some((status, _)) = output else { return };
        assert_eq!(status.code(), Some(7));
    }
}

#[test]
fn control_characters_are_escaped() {
    let output = run_in_child("control_characters_are_escaped", Stdio::piped(), || {
        printing::error_line!("a\x1b[2J\n{}", "b");
        printing::to_stderr("c\x07\n\td\n");
        std::process::exit(0);
    });
    let Some((_, stderr)) = output else { return };
    assert_eq!(stderr, "a\\x1b[2J\\x0ab\nc\\x07\n\td\n");
}

#[test]
fn control_characters_of_a_panic_message_are_escaped() {
    let name = "control_characters_of_a_panic_message_are_escaped";
    let output = run_in_child(name, Stdio::piped(), || {
        printing::escape_panics();
        panic!("the record \x1b[2J is too long");
    });
    let Some((status, stderr)) = output else { return };
    assert!(stderr.contains("panicked at kit/printing/tests/stderr.rs"), "{stderr}");
    assert!(stderr.contains(r"the record \x1b[2J is too long"), "{stderr}");
    assert!(!status.success(), "the test in the child process fails");
}
