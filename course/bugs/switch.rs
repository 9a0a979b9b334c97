// The patches in rules/ include this file in a plain solution.

/// Returns the names of the active bugs. A file or a variable has them, with commas between them.
fn active_bugs() -> &'static [String] {
    static ACTIVE: std::sync::LazyLock<Vec<String>> = std::sync::LazyLock::new(|| {
        // A job of MapReduce has its own current folder.
        let package = std::path::PathBuf::from(std::env::var_os("CARGO_MANIFEST_DIR").unwrap_or_default());
        let names = std::fs::read_to_string(package.join("SPLIT")).or_else(|_| std::env::var("SPLIT"));
        names.expect("SPLIT names a rule").split(',').map(str::to_owned).collect()
    });
    &ACTIVE
}

/// Returns whether a bug is active.
fn has_bug(name: &str) -> bool {
    active_bugs().iter().any(|active| active == name)
}

/// Returns whether the bug for this rule is active. `bughunt rules` hunts all these bugs.
fn breaks(rule: &str) -> bool {
    has_bug(rule)
}

/// Returns whether a step of a chapter's plan is not written yet. With `raft-before-2b4`, Raft
/// lacks step 4 of part 2B and all later steps. `bughunt --plans` tries these switches.
#[allow(dead_code, reason = "only some labs have half-finished code")]
fn lacks(step: &str) -> bool {
    let (plan, _) = step.rsplit_once('-').expect("the name ends with the step");
    active_bugs().iter().any(|active| active.starts_with(plan) && active.as_str() <= step)
}
