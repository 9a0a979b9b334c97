//! Marks tests from other course years as `#[ignore]`, because students need not pass them.

use std::path::Path;

use catalog::course::leaf;
use catalog::edition::is_of_other_years;
use catalog::sources;

/// The reason has no comma, because [`sources::tests_of`] splits at commas.
const IGNORE_ATTR: &str = r#"#[ignore = "a test of other years: name it to run it"] "#;

/// Adds the attribute to those tests in a file whose names are already translated.
pub(crate) fn mark_ignored(file: &Path, text: &str) -> String {
    let tests = sources::tests_of(file, text);
    let names = tests.iter().map(|test| leaf(test)).filter(|name| is_of_other_years(name));
    names.fold(text.to_owned(), |mut text, name| {
        let start = find_definition(&text, name).expect("the file defines the test");
        text.insert_str(start, IGNORE_ATTR);
        text
    })
}

/// Returns the offset of the function or macro argument that defines a test.
fn find_definition(text: &str, name: &str) -> Option<usize> {
    let is_argument = |&start: &usize| {
        let (before, after) = (&text[..start], &text[start + name.len()..]);
        before.trim_end().ends_with(['(', ',']) && after.starts_with([',', ')'])
    };
    let argument = || text.match_indices(name).map(|(start, _)| start).find(is_argument);
    text.find(&format!("fn {name}(")).or_else(argument)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_definitions_of_other_years_get_the_attribute() {
        let marked = "// a_OTHER, b_2013\n#[test]\n@fn a_OTHER() {}\nlab_test!(c_2B, \"\");\n\
                      both!(\n    @ab_2013,\n    @b_2013,\n    1\n);\nfn helper() {}\n";
        let file = Path::new("a.rs");
        let ignored = mark_ignored(file, &marked.replace('@', ""));
        assert_eq!(ignored, marked.replace('@', IGNORE_ATTR));
        assert_eq!(
            sources::tests_of(file, &ignored),
            ["a::a_OTHER", "a::c_2B", "a::ab_2013", "a::b_2013"]
        );
    }
}
