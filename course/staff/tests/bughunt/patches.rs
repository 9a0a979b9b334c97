//! Tests how `bughunt --check` validates patches and `--refresh` rebases them.

use crate::common::{CommandExt, Folder, assert_snapshot, str};
use crate::{SLOW_BUG, TWO_LEADERS, VOTES_TWICE};

#[test]
fn patches_are_checked() {
    let sandbox = Folder::with_bugs(&[TWO_LEADERS, ("broken", "safety", "!voted", "voter")]);
    assert_eq!(sandbox.run(0, "--check").stdout, "2 bugs: every patch applies\n");
    let checked = sandbox.run(0, "--check --compile 1 two-leaders");
    assert_eq!(checked.stdout, "1 bug: every patch applies; compiled raft/two-leaders\n");
    let output = sandbox.run(2, "--check --compile 2");
    let error = "error: raft/broken does not compile: error[E0425]: cannot find value `voter`";
    assert!(output.stderr.starts_with(error), "{output:#?}");
}

#[test]
fn an_invalid_patch_gives_a_one_line_error() {
    let sandbox = Folder::with_bugs(&[TWO_LEADERS]);
    sandbox.edit("raft/src/lib.rs", "/ 2 + 1", "/ 2 + 2");
    let stale = ["", "--check", "--play"].map(|arguments| sandbox.run(2, arguments).error());
    assert!(
        stale.iter().all(|it| *it == stale[0] && it.contains("raft/src/lib.rs:1")),
        "{stale:?}"
    );
    sandbox.edit(PATCH_PATH, "Kind: safety", "Kind: odd");
    sandbox.run(2, "").assert_stderr(2, &["`Kind:`"]);
    let snapshot = str![[r#"
error: raft/two-leaders does not apply (patch failed: raft/src/lib.rs:1); rebase it with bughunt --refresh
error: course/bugs/raft/two-leaders.patch: `Kind:` is not safety, liveness or cost
"#]];
    assert_snapshot(&format!("{}\n{}", stale[0], sandbox.run(2, "").error()), snapshot);
}

#[test]
fn patches_are_rebased() {
    let sandbox = Folder::with_bugs(&[TWO_LEADERS, VOTES_TWICE, SLOW_BUG]);
    let code = sandbox.read("raft/src/lib.rs");
    // Change the line of the first bug and the line above the second bug's line. Only move
    // the line of the third bug.
    let code =
        code.replace("/ 2 + 1", "/ 2 + 2").replace("grants(voted: bool)", "grants(voted: bool, )");
    sandbox.write("raft/src/lib.rs", format!("//! New.\n\n{code}"));
    sandbox.git("add --all");
    sandbox.git("commit --quiet --message b");
    let old = |name| sandbox.read(&format!("course/bugs/raft/{name}.patch"));
    let conflict = old("two-leaders");
    let stdout = sandbox.bughunt("--refresh").exits(1).stdout;
    assert!(stdout.starts_with("raft/two-leaders must be rebased by hand: "), "{stdout}");
    assert!(stdout.ends_with("\n1 unchanged, 1 rewritten, 1 in conflict\n"), "{stdout}");
    assert_eq!(old("two-leaders"), conflict);
    assert!(
        old("votes-twice").contains("\n pub fn grants(voted: bool, ) -> bool {\n-    !voted\n")
    );
    sandbox.assert_clean(" M course/bugs/raft/votes-twice.patch\n");
    assert_eq!(sandbox.run(0, "--check slow votes-twice").stdout, "2 bugs: every patch applies\n");
    let again = sandbox.run(0, "--refresh slow votes-twice").stdout;
    assert_eq!(again, "2 unchanged, 0 rewritten, 0 in conflict\n");
}

/// Two functions whose middle lines are the same.
const SIMILAR_FUNCTIONS: &str = "fn a() {\n    lock();\n    save();\n    send();\n}\n\n\
                     fn b() {\n    lock();\n    save();\n    send();\n}\n";

const PATCH_PATH: &str = "course/bugs/raft/two-leaders.patch";

/// Returns a workspace whose bug is in `b`, and whose code has then become `later`.
fn with_ambiguous_hunk(later: &str) -> Folder {
    let sandbox = Folder::with_bugs(&[TWO_LEADERS]);
    sandbox.write("raft/src/lib.rs", SIMILAR_FUNCTIONS);
    sandbox.git("commit --all --quiet --message b");
    let (before, after) = SIMILAR_FUNCTIONS.rsplit_once("save").unwrap();
    sandbox.write("raft/src/lib.rs", format!("{before}forget{after}"));
    let patch = sandbox.read(PATCH_PATH);
    let (header, _) = patch.split_once("\n\n").unwrap();
    sandbox.write(PATCH_PATH, format!("{header}\n\n{}", sandbox.git("diff -U1")));
    sandbox.write("raft/src/lib.rs", later);
    sandbox
}

#[test]
fn an_ambiguous_hunk_is_rejected_and_gets_more_context() {
    // Now `a` is at the line number of the hunk.
    let moved = "// New.\n".repeat(6) + SIMILAR_FUNCTIONS;
    let sandbox = with_ambiguous_hunk(&moved);
    let error = sandbox.run(2, "--check").error();
    assert!(error.contains(" raft/src/lib.rs:8 "), "{error}");
    assert_eq!(sandbox.run(0, "--refresh").stdout, "0 unchanged, 1 rewritten, 0 in conflict\n");
    let patch = sandbox.read(PATCH_PATH);
    assert!(patch.contains("\n fn b() {\n     lock();\n-    save();\n"), "{patch}");
    sandbox.run(0, "--check");
    let snapshot = str![
        "error: raft/two-leaders: the hunk for raft/src/lib.rs:8 matches in several places; give it more context with bughunt --refresh"
    ];
    assert_snapshot(&error, snapshot);
}

#[test]
fn no_hunk_moves_to_similar_code() {
    let (before, after) = SIMILAR_FUNCTIONS.rsplit_once("save").unwrap();
    let only_lookalike_is_left = with_ambiguous_hunk(&format!("{before}store{after}"));
    let context_has_changed = with_ambiguous_hunk(&SIMILAR_FUNCTIONS.replace("lock", "enter"));
    let old_file_is_unknown = with_ambiguous_hunk(SIMILAR_FUNCTIONS);
    old_file_is_unknown.edit(PATCH_PATH, "index ", "index 0000");
    for sandbox in [only_lookalike_is_left, context_has_changed, old_file_is_unknown] {
        let patch = sandbox.read(PATCH_PATH);
        let stdout = sandbox.run(1, "--refresh").stdout;
        assert!(stdout.starts_with("raft/two-leaders must be rebased by hand: "), "{stdout}");
        assert_eq!(sandbox.read(PATCH_PATH), patch);
    }
}
