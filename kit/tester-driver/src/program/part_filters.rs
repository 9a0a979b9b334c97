//! Checks that a `cargo test` filter such as `2A` selects exactly the tests of that lab part.

/// Checks that each tag, such as `2A`, selects the given number of tests of the
/// calling test binary. Also checks that the names of these tests end with the
/// tag, and that no test of the binary is ignored.
///
/// # Panics
///
/// If one of these checks fails.
#[track_caller]
pub fn assert_parts(parts: &[(&str, usize)]) {
    for &(part, count) in parts {
        let tests = list_tests(part);
        assert_eq!(tests.len(), count, "number of tests that {part} selects: {tests:?}");
        assert!(
            tests.iter().all(|test| test.ends_with(&format!("_{part}"))),
            "{part} selects a test of another part: {tests:?}"
        );
    }
    assert_eq!(list_tests("--ignored"), [] as [&str; 0], "ignored tests");
}

fn list_tests(argument: &str) -> Vec<String> {
    let output = tester_core::platform::self_command().args([argument, "--list"]).output();
    let output = output.expect("the system can start a process");
    let lines = String::from_utf8(output.stdout).expect("test names are UTF-8");
    lines.lines().filter_map(|line| line.strip_suffix(": test")).map(str::to_owned).collect()
}
