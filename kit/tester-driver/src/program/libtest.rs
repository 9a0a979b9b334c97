//! Detects libtest's output options, such as `--nocapture`.

/// Returns whether the user has asked for all output at once, with `--nocapture`.
pub(crate) fn is_uncaptured() -> bool {
    has_argument(&["--nocapture", "--no-capture"])
        || std::env::var_os("RUST_TEST_NOCAPTURE").is_some_and(|value| value != "0")
}

/// Returns whether libtest shows what tests that pass have printed.
pub(crate) fn shows_output() -> bool {
    has_argument(&["--show-output"])
}

/// Returns whether the user has asked to see what the processes of a test print.
pub fn wants_output() -> bool {
    is_uncaptured() || shows_output()
}

/// Returns whether a program reads the results, as an editor's test explorer does. It shows only
/// what libtest has captured.
pub(crate) fn is_machine_readable() -> bool {
    let arguments = Vec::from_iter(std::env::args_os());
    has_argument(&["--format=json", "--format=junit"])
        || arguments
            .windows(2)
            .any(|pair| pair == ["--format", "json"] || pair == ["--format", "junit"])
}

fn has_argument(forms: &[&str]) -> bool {
    std::env::args_os().any(|argument| forms.iter().any(|form| argument == *form))
}
