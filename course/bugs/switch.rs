// The patches in rules/ include this file in a plain solution.

/// Returns whether the bug for this rule is active. bughunt writes its name into a file.
fn breaks(rule: &str) -> bool {
    static ACTIVE: std::sync::LazyLock<String> = std::sync::LazyLock::new(|| {
        let name = std::fs::read_to_string("SPLIT").or_else(|_| std::env::var("SPLIT"));
        name.expect("SPLIT names a rule")
    });
    *ACTIVE == rule
}
