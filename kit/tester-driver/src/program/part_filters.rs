//! Checks that a `cargo test` filter such as `2A` selects exactly the tests of that lab part.

use super::invocation::list_tests;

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
        let tests = list_tests(&[part]).expect("libtest lists the tests");
        assert_eq!(tests.len(), count, "number of tests that {part} selects: {tests:?}");
        assert!(
            tests.iter().all(|test| test.ends_with(&format!("_{part}"))),
            "{part} selects a test of another part: {tests:?}"
        );
    }
    assert_eq!(list_tests(&["--ignored"]), Some(Vec::new()), "ignored tests");
}
