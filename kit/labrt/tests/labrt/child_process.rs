//! Runs a test in a child process, for tests that exit or abort the whole process.

use std::process::{Command, Output};

/// The name of an environment variable that only the child has.
const CHILD_ENV_VAR: &str = "LABRT_INNER_TEST";

/// The output and exit status of a child.
pub(crate) struct ChildOutput {
    output: Output,
}

impl ChildOutput {
    pub(crate) fn stdout(&self) -> String {
        String::from_utf8_lossy(&self.output.stdout).into_owned()
    }

    pub(crate) fn stderr(&self) -> String {
        String::from_utf8_lossy(&self.output.stderr).into_owned()
    }

    /// Returns the exit status; `None` if a signal ended the child.
    pub(crate) fn code(&self) -> Option<i32> {
        self.output.status.code()
    }

    /// Asserts that the child aborted and that stderr contains all of these
    /// parts.
    pub(crate) fn assert_aborted_with(&self, parts: &[&str]) {
        // On Windows an abort is not a signal, but the status STATUS_STACK_BUFFER_OVERRUN.
        let aborted = cfg!(windows).then_some(0xC000_0409_u32.cast_signed());
        assert_eq!(self.code(), aborted, "the child should have aborted\n{}", self.stderr());
        self.assert_stderr_contains(parts);
    }

    /// Asserts that stderr contains all of these parts.
    pub(crate) fn assert_stderr_contains(&self, parts: &[&str]) {
        let stderr = self.stderr();
        for part in parts {
            assert!(stderr.contains(part), "{part:?} is missing in:\n{stderr}");
        }
    }
}

/// In the child process, runs `inner` and returns `None`. In the parent
/// process, starts the child process and returns its output. `module` and
/// `name` are those of the calling test.
pub(crate) fn in_child(
    module: &str,
    name: &str,
    variables: &[(&str, &str)],
    inner: impl FnOnce(),
) -> Option<ChildOutput> {
    if std::env::var_os(CHILD_ENV_VAR).is_some() {
        inner();
        return None;
    }
    let (_, module) = module.split_once("::").expect("a test is in a module");
    let mut command = Command::new(std::env::current_exe().expect("the test binary has a path"));
    command
        .args([&format!("{module}::{name}"), "--exact", "--test-threads=1"])
        .env(CHILD_ENV_VAR, "1");
    for (variable, _) in std::env::vars().filter(|(name, _)| name.starts_with("LAB_")) {
        command.env_remove(variable);
    }
    let output = command.envs(variables.iter().copied()).output().expect("the child starts");
    let stdout = String::from_utf8_lossy(&output.stdout);
    assert!(!stdout.contains("running 0 tests"), "there is no test {module}::{name}");
    Some(ChildOutput { output })
}
