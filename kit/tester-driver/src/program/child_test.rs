//! Runs a test in a child process, and checks its output.
//!
//! Only another process can check what a failing test prints, and whether the
//! test ends at all. [`ChildTest::run`] starts the same test binary again, with
//! only the calling test, and without the parent's `LAB_`, `RUST_` and `VERBOSE`
//! variables. When the child process reaches the same call, it runs the body:
//!
//! ```no_run
//! # use tester::ChildTest;
//! #[test]
//! fn a_body_that_panics_fails() {
//!     let child_test = ChildTest::new().env("LAB_WATCHDOG", "1");
//!     let Some(output) = child_test.run(|| tester::test("Test: panic", |_| panic!("oh"))) else {
//!         return;
//!     };
//!     assert!(!output.passed());
//!     output.assert_contains(&["oh\n"]);
//! }
//! ```
//!
//! The child runs the body of the first `run` call that it reaches, and starts
//! no process itself. A test can call `run` several times with different
//! variables. But every call must have the same body, because each child runs
//! the body of the first call.

use std::ffi::OsString;
use std::process::Command;

use crate::program::test_name::TestName;

/// Marks a child process. labrt would reject an unknown name that begins with `LAB_`.
const CHILD_ENV_VAR: &str = "TESTER_CHILD";

const DEFAULT_SEED: &str = "0x2a";

pub(crate) fn is_child() -> bool {
    std::env::var_os(CHILD_ENV_VAR).is_some()
}

/// Runs a part of the calling test in a child process.
#[derive(Clone, Debug)]
#[must_use = "a child test does nothing until `run` is called"]
pub struct ChildTest {
    variables: Vec<(String, OsString)>,
    arguments: Vec<OsString>,
}

impl Default for ChildTest {
    fn default() -> Self {
        Self::new()
    }
}

impl ChildTest {
    /// Creates a child test in virtual time with a fixed seed.
    pub fn new() -> Self {
        ChildTest { variables: Vec::new(), arguments: Vec::new() }.env("LAB_SEED", DEFAULT_SEED)
    }

    /// Creates a child test for broken servers, which must fail within this
    /// many seeds. The time limits are low, because the servers may wait or
    /// spin forever. Correct servers still pass, even with the longest outages.
    pub fn broken(seeds: u64) -> Self {
        Self::new()
            .env("LAB_RUNS", seeds.to_string())
            .env("LAB_LIMIT", "300")
            .env("LAB_WATCHDOG", "1")
            .env("LAB_STORY", "0")
    }

    /// Sets an environment variable of the child.
    pub fn env(mut self, name: &str, value: impl Into<OsString>) -> Self {
        self.variables.push((name.to_owned(), value.into()));
        self
    }

    /// Adds an argument for the child's libtest.
    pub fn arg(mut self, argument: impl Into<OsString>) -> Self {
        self.arguments.push(argument.into());
        self
    }

    /// Runs `body` in a child process, waits until the child ends, and returns
    /// its output. In the child process itself, this runs the body and returns
    /// `None`; the test must then return.
    ///
    /// # Panics
    ///
    /// If the body is not a closure made in the calling test. `run` needs such
    /// a closure, because its type contains the test's name. Also if the system
    /// cannot start a process, or if the child does not find the test.
    pub fn run<F: FnOnce()>(self, body: F) -> Option<ChildOutput> {
        if is_child() {
            body();
            return None;
        }
        assert!(
            std::any::type_name::<F>().contains("::{{closure}}"),
            "the body of a child test must be a closure made in its test"
        );
        let path = TestName::current(std::any::type_name::<F>(), "").path;
        let output = self.command(&path).output().expect("the system can start a process");
        let child = ChildOutput {
            stderr: String::from_utf8_lossy_owned(output.stderr),
            stdout: String::from_utf8_lossy_owned(output.stdout),
            status: output.status.code(),
        };
        let found =
            ["running 1 test\n", r#""test_count": 1 "#].iter().any(|it| child.stdout.contains(it));
        assert!(found, "the child process finds no test {path}:\n{}", child.stdout);
        Some(child)
    }

    /// Returns the command that runs the test of this path in a child process.
    fn command(self, path: &str) -> Command {
        let mut command = tester_core::platform::self_command();
        command
            .args([path, "--exact"])
            .args(super::invocation::invocation().ignored_flag())
            .args(self.arguments);
        for (name, _) in std::env::vars_os() {
            let text = name.to_string_lossy();
            if text.starts_with("LAB_") || text.starts_with("RUST_") || text == "VERBOSE" {
                command.env_remove(name);
            }
        }
        // The parent looks for phrases, which a wrapped line would split.
        command.env("COLUMNS", u32::MAX.to_string());
        command.env(CHILD_ENV_VAR, "1").envs(self.variables);
        command
    }
}

/// The output and exit status of a child test.
#[derive(Clone, Debug)]
pub struct ChildOutput {
    /// The standard error: the lines and reports of the tester and of labrt.
    pub stderr: String,
    /// The standard output, which libtest writes.
    pub stdout: String,
    /// The exit status, or `None` if a signal ended the process.
    pub status: Option<i32>,
}

impl ChildOutput {
    /// Returns whether the test passed.
    pub fn passed(&self) -> bool {
        self.status == Some(0)
    }

    /// Checks that the test failed, and that its report contains at least one
    /// text of each set.
    ///
    /// # Panics
    ///
    /// If the test passed, or if the report contains no text of a set.
    #[track_caller]
    pub fn assert_caught(&self, words: &[&[&str]]) {
        assert!(!self.passed(), "the test passes with broken servers:\n{}", self.stderr);
        for set in words {
            let found = set.iter().any(|word| self.stderr.contains(word));
            assert!(found, "none of {set:?} is in the report:\n{}", self.stderr);
        }
    }

    /// Checks that the standard error contains each of these texts.
    ///
    /// # Panics
    ///
    /// If a text is missing.
    #[track_caller]
    pub fn assert_contains(&self, parts: &[&str]) {
        for part in parts {
            assert!(self.stderr.contains(part), "{part:?} is missing in:\n{}", self.stderr);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_child_runs_the_body_and_starts_no_process() {
        let child = || std::env::var_os(CHILD_ENV_VAR).is_some();
        let child_test = || ChildTest::new().arg("--nocapture");
        let Some(output) = child_test().run(|| printing::error_line!("in the child: {}", child()))
        else {
            // If the child wrongly started another process, the output of that process
            // would not reach the parent.
            assert!(child_test().run(|| printing::error_line!("in the child again")).is_none());
            return;
        };
        assert!(output.passed() && !child());
        assert_eq!(output.stderr, "in the child: true\nin the child again\n");
    }

    #[test]
    fn child_does_not_inherit_lab_variables() {
        let Some(output) = ChildTest::new().env("LAB_RUNS", "7").arg("--nocapture").run(|| {
            let labs = std::env::vars().filter(|(name, _)| name.starts_with("LAB_"));
            labs.for_each(|(name, value)| printing::error_line!("{name}={value}"));
        }) else {
            return;
        };
        let mut lines: Vec<&str> = output.stderr.lines().collect();
        lines.sort_unstable();
        assert_eq!(lines, ["LAB_RUNS=7", "LAB_SEED=0x2a"]);
    }

    #[test]
    #[should_panic(expected = "a closure made in its test")]
    fn run_rejects_a_named_function() {
        fn body() {}
        ChildTest::new().run(body);
    }
}
