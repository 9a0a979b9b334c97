//! Identifies the running test, and builds the command that replays it.

use std::path::Path;

use record::name;
use record::replay::Replay;

use crate::program::invocation::invocation;
use tester_core::run::options::RunOptions;

/// Identifies a test: its package, its libtest path and its title.
#[derive(Clone, Debug, Default, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub(crate) struct TestName {
    pub(crate) package: String,
    /// The path inside the test binary, for example `persistence::figure_8_2C`.
    pub(crate) path: String,
    /// The course's title, for example `Test (2C): Figure 8`.
    pub(crate) title: String,
}

impl TestName {
    /// Returns the name of a test whose title is not known.
    pub(crate) fn of(package: &str, path: &str) -> Self {
        TestName { package: package.to_owned(), path: path.to_owned(), title: String::new() }
    }

    /// Returns the running test's name, which libtest gives to its thread. If all tests share the
    /// main thread, falls back to the type name of the body's closure, which includes the test
    /// function.
    pub(crate) fn current(type_name: &str, title: &str) -> Self {
        let mut name = Self::parse(type_name, invocation().package.clone(), title);
        if let Some(path) = std::thread::current().name().filter(|path| *path != "main") {
            path.clone_into(&mut name.path);
        }
        name
    }

    /// Parses a closure's type name. `package` is `CARGO_PKG_NAME`, which is set only under Cargo,
    /// and defaults to the binary's crate name.
    fn parse(type_name: &str, package: Option<String>, title: &str) -> Self {
        let path = type_name.split("::{{closure}}").next().unwrap_or(type_name);
        let (binary, path) = path.split_once("::").unwrap_or((path, path));
        TestName {
            package: package.unwrap_or_else(|| binary.replace('_', "-")),
            path: path.to_owned(),
            title: title.to_owned(),
        }
    }

    /// Returns the last part of the path. Names of bundles begin with it.
    pub(crate) fn short_name(&self) -> &str {
        name::leaf(&self.path)
    }

    /// Returns whether the short name, as a filter, selects only this test from these paths.
    pub(crate) fn is_unique_in(&self, paths: &[String]) -> bool {
        paths.iter().filter(|path| path.contains(self.short_name())).eq([&self.path])
    }

    /// Whether the name ends in the tag of a course's test, such as `2A`, `MR` or `2025`.
    pub(crate) fn is_course_test(&self) -> bool {
        name::tag(&self.path).is_some_and(|tag| tag != name::TORTURE)
    }

    /// Whether this is the simulated version of a course test.
    pub(crate) fn is_twin(&self) -> bool {
        name::last_word(&self.path) == name::TWIN
    }

    /// Whether a student wrote this test on top of a lab's harness.
    pub(crate) fn is_student_test(&self) -> bool {
        self.path.starts_with("mine::") || self.short_name() == record::scenario::PLAYER
    }

    /// Returns the command that replays this test with these options.
    pub(crate) fn replay(&self, options: &RunOptions) -> Replay {
        let binary = tester_core::platform::self_path();
        let mut replay = self.replay_in_binary(&binary, invocation().package.is_some());
        replay.seed = options.config.seed;
        for (name, value) in options.replay_vars().split(' ').flat_map(|it| it.split_once('=')) {
            replay.set(name, value);
        }
        replay
    }

    /// Returns whether the commands of `lab` know this test and its package.
    pub(crate) fn is_lab_test(&self) -> bool {
        (self.is_student_test() || name::tag(&self.path).is_some())
            && !self.package.ends_with("-tests")
    }

    /// Returns the command that explains a failure, if `lab explain` knows this test and run.
    pub(crate) fn explain_command(&self, options: &RunOptions) -> Option<String> {
        if self.is_lab_test() { self.replay(options).explain_line() } else { None }
    }

    fn replay_in_binary(&self, binary: &Path, knows_package: bool) -> Replay {
        let mut replay = Replay::default();
        replay.package.clone_from(&self.package);
        replay.test = Some(self.path.clone());
        replay.ignored = invocation().ignored_flag();
        // The binary's name does not identify the package: several packages compile Raft's tests,
        // each against a different implementation.
        replay.program = (!knows_package).then(|| binary.to_owned());
        let folder = binary.iter().rfind(|&name| name == "debug" || name == "release");
        replay.is_release = folder.is_some_and(|name| name == "release");
        // A package such as `starter-tests` has the tests of many labs, and Cargo may run
        // them only if the command names the binary.
        let name = lints::test_crate_name(binary).filter(|_| self.package.ends_with("-tests"));
        replay.target = name.map(|name| format!("--test {}", name.replace('_', "-")));
        replay
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn path_omits_crate_and_closure() {
        let name = TestName::parse("raft::persistence::figure_8_2C::{{closure}}", None, "");
        assert_eq!(name.path, "persistence::figure_8_2C");
        assert_eq!(name.package, "raft");
    }

    #[test]
    fn suffix_identifies_course_tests() {
        let is_course_test = |path| TestName::parse(path, None, "").is_course_test();
        for path in
            ["a::b::figure_8_2C", "a::basic_2", "a::wc_MR", "a::b_L1", "a::b_2025", "a::b_T"]
        {
            assert!(is_course_test(path), "{path}");
        }
        for path in ["a::figure_8_X", "a::leaks_a_thread", "a::part_2A::mine", "a::b_"] {
            assert!(!is_course_test(path), "{path}");
        }
    }

    #[test]
    fn package_from_cargo_replaces_the_crate_name() {
        let name = TestName::parse("it::basic", Some("labrpc".to_owned()), "Test: basic");
        assert_eq!([name.package, name.path, name.title], ["labrpc", "basic", "Test: basic"]);
    }

    #[test]
    fn a_name_is_unique_only_if_no_other_path_contains_it() {
        let paths = ["a::vote_X", "a::late_vote_X", "b::log_X", "c::log_X"].map(str::to_owned);
        let unique = paths.iter().filter(|path| TestName::of("raft", path).is_unique_in(&paths));
        assert_eq!(Vec::from_iter(unique), ["a::late_vote_X"]);
    }

    #[test]
    fn replay_runs_the_code_that_has_failed() {
        let command = |package: Option<&str>, binary: &str| {
            let name = TestName::parse("raft::a::x_2A", package.map(str::to_owned), "");
            name.replay_in_binary(Path::new(binary), package.is_some()).line()
        };
        assert_eq!(
            command(Some("raft"), "/deps/raft-12ab"),
            "LAB_SEED=0x0 cargo test -p raft a::x_2A -- --exact"
        );
        for (binary, is_release) in
            [("/debug/release/raft-1", true), ("/release/debug/raft-1", false)]
        {
            assert_eq!(command(Some("raft"), binary).contains(" --release "), is_release);
        }
        assert_eq!(
            command(Some("starter-tests"), "/deps/kvsrv_memory-12ab"),
            "LAB_SEED=0x0 cargo test -p starter-tests --test kvsrv-memory a::x_2A -- --exact"
        );
        assert_eq!(
            command(None, "/my deps/raft-12ab"),
            "LAB_SEED=0x0 '/my deps/raft-12ab' a::x_2A --exact"
        );
    }
}
