//! Checks that a tool compiles only what it uses, and nothing that an earlier one has compiled.

use std::collections::BTreeSet;
use std::process::Command;

const DSTEST: &str = "-p scripts --no-default-features --features dstest";

/// Returns the libraries of a build, each with its version and features.
fn libraries(selection: &str) -> BTreeSet<String> {
    let mut cargo = Command::new(env!("CARGO"));
    cargo.args(["tree", "--offline", "--edges=no-dev", "--prefix=none", "--format={p} [{f}]"]);
    let output = cargo.args(selection.split(' ')).output().unwrap();
    assert!(output.status.success(), "{output:?}");
    let text = String::from_utf8(output.stdout).unwrap();
    text.lines().map(|line| line.trim_end_matches(" (*)").to_owned()).collect()
}

#[test]
fn dstest_compiles_nothing_that_only_lab_or_the_grader_needs() {
    let all = libraries(DSTEST);
    for name in ["handout", "procfs", "pulldown-cmark", "rustyline", "tar", "zip"] {
        assert!(!all.iter().any(|line| line.starts_with(&format!("{name} "))), "{name}");
    }
    assert!(all.len() <= 95, "{all:#?}");
}

/// Other systems have other dependencies.
#[test]
#[cfg(target_os = "linux")]
fn each_tool_reuses_the_libraries_of_the_previous_one() {
    let lab = "-p scripts --no-default-features --features lab";
    let [dstest, lab, staff] = [DSTEST, lab, "-p staff"].map(libraries);
    let mut rebuilt = Vec::from_iter(dstest.difference(&lab));
    rebuilt.retain(|line| !line.starts_with("scripts "));
    rebuilt.extend(lab.difference(&staff));
    assert!(rebuilt.is_empty(), "add the missing features to the earlier tool: {rebuilt:#?}");
}
