//! How the test program was started: libtest's arguments, Cargo's variables and the terminal.

use std::env;
use std::io::{self, IsTerminal};
use std::path::PathBuf;

use tester_core::run::locks::Once;

const OPTIONS_WITH_VALUE: [&str; 7] =
    ["-Z", "--color", "--format", "--logfile", "--shuffle-seed", "--skip", "--test-threads"];

#[derive(Debug, Default)]
pub(crate) struct Invocation {
    /// libtest's arguments, as they were given.
    pub(crate) arguments: Vec<String>,
    pub(crate) filters: Vec<String>,
    /// Each option with its value. The value of a switch is empty.
    options: Vec<(String, String)>,
    /// The name of the package. Only Cargo sets it.
    pub(crate) package: Option<String>,
    /// The folder of the package. Only Cargo sets it.
    pub(crate) package_dir: Option<PathBuf>,
    /// Whether the user has asked for all output at once, with `--nocapture`.
    pub(crate) is_uncaptured: bool,
    pub(crate) stderr_is_terminal: bool,
    /// Whether a person has started the tests with Cargo, and watches them at a terminal.
    pub(crate) is_watched: bool,
    /// Whether dstest only counts the failures. The tester then neither replays a run nor parses
    /// the lab's sources, which take many times as long as a short run.
    pub(crate) is_count_only: bool,
    /// The tests that the arguments match, including those that libtest ignores.
    matching_tests: Once<Option<Vec<String>>>,
    all_tests: Once<Vec<String>>,
}

/// Returns the invocation of this process.
pub(crate) fn invocation() -> &'static Invocation {
    static INVOCATION: Once<Invocation> = Once::new();
    INVOCATION.get_or_init(|| {
        let arguments = env::args_os().skip(1).map(|it| it.to_string_lossy().into_owned());
        let mut it = Invocation::parse(arguments.collect());
        it.package = env::var("CARGO_PKG_NAME").ok();
        it.package_dir = env::var_os("CARGO_MANIFEST_DIR").map(PathBuf::from);
        it.is_uncaptured |= env::var_os("RUST_TEST_NOCAPTURE").is_some_and(|value| value != "0");
        it.is_count_only = env::var_os(record::line::COUNT_ONLY_VAR).is_some();
        it.stderr_is_terminal = io::stderr().is_terminal();
        it.is_watched = it.stderr_is_terminal
            && io::stdout().is_terminal()
            && it.package.is_some()
            && env::var_os("CI").is_none();
        it
    })
}

impl Invocation {
    pub(crate) fn parse(arguments: Vec<String>) -> Self {
        let mut it = Invocation::default();
        let mut rest = arguments.iter().cloned();
        while let Some(argument) = rest.next() {
            if OPTIONS_WITH_VALUE.contains(&&*argument) {
                it.options.push((argument, rest.next().unwrap_or_default()));
            } else if argument.starts_with('-') {
                let (option, value) = argument.split_once('=').unwrap_or((&argument, ""));
                it.options.push((option.to_owned(), value.to_owned()));
            } else {
                it.filters.push(argument);
            }
        }
        it.is_uncaptured = it.has_any(&["--nocapture", "--no-capture"]);
        Invocation { arguments, ..it }
    }

    pub(crate) fn has_any(&self, options: &[&str]) -> bool {
        self.options.iter().any(|(option, _)| options.contains(&&**option))
    }

    pub(crate) fn has_only(&self, options: &[&str]) -> bool {
        self.options.iter().all(|(option, _)| options.contains(&&**option))
    }

    pub(crate) fn value_of(&self, option: &str) -> Option<&str> {
        self.options.iter().find(|it| it.0 == option).map(|(_, value)| &**value)
    }

    /// Returns whether libtest shows what tests that pass have printed.
    pub(crate) fn shows_output(&self) -> bool {
        self.has_any(&["--show-output"])
    }

    /// Returns whether a program reads the results, as an editor's test explorer does. It shows only
    /// what libtest has captured.
    pub(crate) fn is_machine_readable(&self) -> bool {
        matches!(self.value_of("--format"), Some("json" | "junit"))
    }

    /// Returns the flag with which another process runs the current test, if that may be ignored.
    pub(crate) fn ignored_flag(&self) -> Option<&'static str> {
        self.has_any(&["--ignored", "--include-ignored"]).then_some("--include-ignored")
    }

    /// Returns `None` if libtest gives no list. Only the first call asks libtest.
    pub(crate) fn matching_tests(&self) -> Option<&[String]> {
        self.matching_tests.get_or_init(|| list_tests(&self.arguments)).as_deref()
    }

    /// Returns the paths of all tests in this binary. Only the first call asks libtest.
    pub(crate) fn all_tests(&self) -> &[String] {
        self.all_tests.get_or_init(|| {
            // A doc test or a binary with its own `main` would run again instead of listing.
            let is_test = lints::test_crate_name(&tester_core::platform::self_path()).is_some();
            if is_test && !self.has_any(&["--list"]) {
                list_tests(&[""]).unwrap_or_default()
            } else {
                Vec::new()
            }
        })
    }

    pub(crate) fn runs_multiple_tests(&self) -> bool {
        self.matching_tests().is_some_and(|tests| tests.len() > 1)
    }

    /// Returns the paths of the tests that this process runs.
    pub(crate) fn selected_tests(&self) -> Vec<String> {
        let mut tests = self.matching_tests().unwrap_or_default().to_vec();
        if self.ignored_flag().is_none() {
            let ignored = list_tests(&["--ignored"]).unwrap_or_default();
            tests.retain(|test| !ignored.contains(test));
        }
        tests
    }
}

/// Asks libtest, in a new process, for the tests that match these arguments.
pub(crate) fn list_tests(arguments: &[impl AsRef<str>]) -> Option<Vec<String>> {
    let mut command = tester_core::platform::self_command();
    let output = command.arg("--list").args(arguments.iter().map(AsRef::as_ref)).output().ok()?;
    let lines = String::from_utf8_lossy(&output.stdout);
    let tests = lines.lines().filter_map(|line| line.strip_suffix(": test"));
    output.status.success().then(|| tests.map(str::to_owned).collect())
}
