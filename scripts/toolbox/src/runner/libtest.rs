//! Parses the output of Rust's test harness, for results that the tester's report lacks.

use record::{FailureKind, Finding};

use super::Failure;

/// Returns whether the harness ran one test, which passed. The exit status is not enough:
/// a test can end its process with status 0 before the harness knows the result.
pub(crate) fn has_passed(output: &str) -> bool {
    output.contains("test result: ok. 1 passed;")
}

/// Returns why a test failed: an unmet `#[should_panic]`, a panic, or a returned error.
pub(crate) fn parse_failure(output: &str) -> Option<Failure> {
    let find_message = |starts: &[&str]| {
        let line =
            output.lines().rfind(|line| starts.iter().any(|start| line.starts_with(start)))?;
        let message = line.trim_prefix("note: ").to_owned();
        Some(Failure { message, place: None, finding: Finding::new(FailureKind::Assertion) })
    };
    find_message(&["note: test did not panic", "note: panic did not contain"])
        .or_else(|| first_panic(output))
        .or_else(|| find_message(&["Error: "]))
}

/// Returns the first panic in the output:
///
/// ```text
/// thread 'wc_MR' (17) panicked at mapreduce/tests/mapreduce/course.rs:20:5:
/// the outputs differ
/// ```
fn first_panic(output: &str) -> Option<Failure> {
    let mut lines = output.lines();
    let (_, place) =
        lines.find_map(|line| line.strip_prefix("thread ")?.split_once("panicked at "))?;
    let message = lines.next().unwrap_or_default().trim().to_owned();
    let place = Some(place.trim_end_matches(':').to_owned());
    Some(Failure { message, place, finding: Finding::new(FailureKind::Panic) })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_test_that_ran_has_passed() {
        let result = |counts| format!("\ntest result: ok. {counts}; 0 failed; finished in 0.01s\n");
        assert!(has_passed(&result("1 passed")));
        assert!(!has_passed(&result("0 passed")));
        assert!(!has_passed("running 1 test\n"));
    }

    #[test]
    fn a_panic_has_a_message_and_a_location() {
        let output = "---- a stdout ----\n\nthread 'a' (17) panicked at a.rs:1:2:\nno leader\nnote";
        let finding = Finding::new(FailureKind::Panic);
        let expected =
            Failure { message: "no leader".into(), place: Some("a.rs:1:2".into()), finding };
        assert_eq!(first_panic(output), Some(expected));
        assert_eq!(first_panic("running 1 test\n"), None);
    }
}
