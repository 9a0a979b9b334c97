//! Parses test names. The last word of a name says what kind of test it is:
//!
//! | last word | meaning |
//! |---|---|
//! | a part of a lab | MIT's test, numbered as in 2023, or else as in the years with the lab |
//! | `MR`, `L1` | MIT's test for MapReduce, or for the lock service of 2013 |
//! | a year, such as `2025` | a variant of MIT's test; `course.toml` lists the years that use it |
//! | `twin` | the simulated version of an `MR` test |
//! | `OTHER` | in a student's workspace: MIT's test from a different year |
//! | `T` | a test of `shardtxn`, based on the University of Washington's DSLabs |
//! | `X` | our additional torture test, which any correct implementation passes |
//! | anything else | a test of the reference solution, or of the tests |

/// The last word in the names of the torture tests.
pub const TORTURE: &str = "X";

/// In a workspace, the last word in the names of MIT's tests from other years.
pub const OTHER: &str = "OTHER";

/// The name suffix for the simulated version of a test that uses real processes.
#[doc(alias = "simulated version")]
pub const TWIN: &str = "twin";

/// In a lab whose tests start real processes, the names of the other tests begin with this.
pub const SIMULATED: &str = "simulated_";

/// Returns the name that the simulated version of a course test would have.
pub fn twin_of(path: &str) -> String {
    let (stem, _tag) = leaf(path).rsplit_once('_').unwrap_or_default();
    format!("{SIMULATED}{stem}_{TWIN}")
}

/// Returns the name of a test without its modules.
pub fn leaf(path: &str) -> &str {
    path.rsplit("::").next().unwrap_or(path)
}

/// Returns the last word of a test's name: the tag of a course's test.
pub fn last_word(path: &str) -> &str {
    leaf(path).rsplit('_').next().unwrap_or_default()
}

/// Returns the last word of a test's name if it is a tag, such as `2A`, `MR`, `2025` or `X`.
pub fn tag(path: &str) -> Option<&str> {
    let (_, word) = leaf(path).rsplit_once('_')?;
    let is_tag = word.bytes().all(|c| c.is_ascii_digit() || c.is_ascii_uppercase());
    (is_tag && !word.is_empty()).then_some(word)
}

/// Reduces a name to the form that Go and Rust share: `TestFigure82C` and `figure_8_2C`
/// become `figure82c`, and both `Test5DiskUse` and `test5_disk_use` become `5diskuse`. Also
/// removes `For2023`, because in 2022 some tests had names such as
/// `For2023TestFollowerFailure2B`.
pub fn normalize(name: &str) -> String {
    let name = name.replace('_', "").to_ascii_lowercase();
    let name = name.trim_prefix("for2023");
    name.trim_prefix("test").to_owned()
}
