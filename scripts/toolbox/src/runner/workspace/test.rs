//! Describes one test, and how its binary runs it.

use std::path::Path;
use std::sync::Arc;

use record::code::{Code, built};

use super::copies::Copies;
use crate::runner::environment::Variables;

#[derive(Clone, Debug, PartialEq)]
pub struct Test {
    pub package: String,
    /// The full name of the test, as libtest prints it: `election::initial_election_2A`.
    pub path: String,
    /// The binary that contains the test.
    pub binary: Arc<Path>,
    /// The folder in which the test runs.
    pub folder: Arc<Path>,
    pub harness: Harness,
    pub is_ignored: bool,
    /// The variables that Cargo sets, if we have asked for them.
    pub env_vars: Variables,
    /// The hashes of the sources from which the binary was built.
    pub source_hashes: Code,
    /// Detects a rebuild, if that may change the code that the test runs.
    pub build: Option<Arc<built::Timestamps>>,
    /// Keeps the binary, if it is a copy.
    pub _copies: Option<Arc<Copies>>,
}

/// What runs a test.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Harness {
    /// Rust's test harness.
    Libtest,
    /// The target's own `main`. The target counts as one test, judged by its exit status. The
    /// string is the target's table in the manifest, such as `test`.
    Custom(&'static str),
}

impl Test {
    /// Creates a test without a binary, for code that uses only names.
    pub fn new(package: &str, path: &str) -> Self {
        let nowhere: Arc<Path> = Path::new("").into();
        let [package, path] = [package, path].map(str::to_owned);
        Test {
            package,
            path,
            binary: Arc::clone(&nowhere),
            folder: nowhere,
            harness: Harness::Libtest,
            is_ignored: false,
            env_vars: Arc::new([]),
            source_hashes: Code::default(),
            build: None,
            _copies: None,
        }
    }

    /// Returns the arguments with which its binary runs only this test.
    pub fn arguments(&self) -> Vec<&str> {
        match (self.harness, self.is_ignored) {
            (Harness::Libtest, false) => vec![&self.path, "--exact"],
            (Harness::Libtest, true) => vec![&self.path, "--exact", "--ignored"],
            (Harness::Custom(_), _) => Vec::new(),
        }
    }

    /// Returns the tester's warnings about the sources of its binary.
    pub fn source_warnings(&self) -> String {
        if self.harness != Harness::Libtest {
            return String::new();
        }
        let mut command = std::process::Command::new(&*self.binary);
        command.arg("--list").current_dir(&self.folder).envs(self.env_vars.iter().cloned());
        command.env("CARGO_MANIFEST_DIR", &*self.folder).env(record::line::LINT_VAR, "1");
        // If the binary cannot start, its first run reports that.
        let text = command.output().map_or_default(|output| output.stderr);
        String::from_utf8_lossy_owned(text)
    }

    /// Fails if a rebuild has changed the code in the binary, or in a program that it starts.
    pub(in crate::runner) fn check_build(&self) -> std::io::Result<()> {
        self.build.as_ref().map_or(Ok(()), |build| build.check())
    }

    /// Returns the name of the function: `figure_8_2C`.
    pub fn name(&self) -> &str {
        record::name::leaf(&self.path)
    }

    /// Returns the last word of the name: the tag of a course test.
    pub fn name_suffix(&self) -> &str {
        record::name::last_word(&self.path)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_and_its_last_word_are_found() {
        let test = Test::new("raft", "persistence::figure_8_2C");
        assert_eq!(test.name(), "figure_8_2C");
        assert_eq!(test.name_suffix(), "2C");
        let test = Test::new("raft", "alone");
        assert_eq!(test.name_suffix(), "alone");
    }
}
