//! Checks that `handout --update` refreshes a workspace without losing the student's work.

use std::fs::File;
use std::path::Path;
use std::time::{Duration, UNIX_EPOCH};

use handout::record::Record;
use serde_json::{Map, Value};

use crate::common::assert_contains;
use crate::support::Workspace;

/// Changes a file and its recorded hash, as if it came from an older kit.
pub(crate) fn make_outdated(workspace: &Workspace, name: &str) {
    set_old_text(workspace, name, "an older text\n");
}

fn set_old_text(workspace: &Workspace, name: &str, text: &str) {
    workspace.write(name, text);
    let mut record = workspace.json(".handout.json");
    let table = if record["kit"].get(name).is_some() { "kit" } else { "skeletons" };
    record[table][name] = workspace.git(&format!("hash-object {name}")).trim().into();
    workspace.write(".handout.json", format!("{record:#}"));
}

#[test]
fn an_update_keeps_the_files_of_the_student() {
    let workspace = Workspace::new("--lab raft");
    let newest = workspace.read("kit/tester/src/lib.rs");
    workspace.write("raft/src/raft.rs", "// my own Raft\n");
    workspace.write("raft/src/log.rs", "// my own file\n");
    make_outdated(&workspace, "kit/tester/src/lib.rs");
    // An editor's changes of whitespace are no edits.
    workspace.git("add kit/tester/src/lib.rs");
    workspace.write("kit/tester/src/lib.rs", "\tan older text");
    // Git does not have the original of this one.
    set_old_text(&workspace, "labrpc/src/lib.rs", "one\ntwo\n");
    workspace.write("labrpc/src/lib.rs", "one \ntwo\n\n");
    workspace.update("");
    assert_eq!(workspace.read(".lab-update/1/kit/tester/src/lib.rs"), "\tan older text");
    assert_eq!(workspace.read("kit/tester/src/lib.rs"), newest);
    assert_eq!(workspace.read("raft/src/raft.rs"), "// my own Raft\n");
    assert_eq!(workspace.read("raft/src/log.rs"), "// my own file\n");
}

#[test]
fn an_update_does_not_depend_on_the_hash_algorithm() {
    let workspace = Workspace::new("--lab raft");
    workspace.remove(".git");
    workspace.git("init --object-format=sha256");
    workspace.write("raft/src/raft.rs", "// my own Raft\n");
    assert!(!workspace.update("").contains("raft.rs"));

    // Under Git 3, earlier releases recorded SHA-256 hashes.
    workspace.write("raft/src/raft.rs", "// an older skeleton\n");
    let mut record = workspace.json(".handout.json");
    for table in ["kit", "skeletons"] {
        let files = record[table].as_object_mut().unwrap();
        let names = Vec::from_iter(files.keys().cloned()).join(" ");
        let hashes = workspace.git(&format!("hash-object {names}"));
        files.values_mut().zip(hashes.lines()).for_each(|(old, hash)| *old = hash.into());
    }
    workspace.write(".handout.json", record.to_string());
    assert!(workspace.update("").contains("New from the kit: raft/src/raft.rs\n"));
}

#[test]
fn an_update_stops_at_a_changed_file_of_the_kit() {
    let workspace = Workspace::new("--lab raft");
    make_outdated(&workspace, "kit/tester/src/lib.rs");
    workspace.write("kit/labrt/src/lib.rs", "// changed\n");
    let message = workspace.try_update("").error();
    assert!(message.starts_with("error: kit/labrt/src/lib.rs belongs to the kit"), "{message}");
    assert_eq!(workspace.read("kit/tester/src/lib.rs"), "an older text\n", "nothing was changed");

    workspace.write("rustfmt.toml", "# changed\n");
    let message = workspace.try_update("").error();
    let (_, names) = message.split_once("out of the workspace, and run this again: ").unwrap();
    for name in names.trim().split(", ") {
        workspace.remove(name);
    }
    workspace.update("");
    assert_eq!(workspace.git("status --porcelain"), "");
}

/// Each sample is the record of `--year 2024 --lab raft`, with only two of the kit's files. That of
/// ec1a568 has no format.
#[test]
fn the_records_of_the_releases_are_read() {
    for stored in [
        include_str!("ec1a568.handout.json"),
        include_str!("5b7197e4.handout.json"),
        include_str!("edfd5597.handout.json"),
        include_str!("1367befd.handout.json"),
        include_str!("a4c7f734.handout.json"),
    ] {
        let workspace = Workspace::new("--year 2024 --lab raft");
        workspace.write(".handout.json", stored);
        Record::read(&workspace.root).unwrap().write(&workspace.root).unwrap();
        let parse = |text: &str| serde_json::from_str::<Map<String, Value>>(text).unwrap();
        let written = parse(&workspace.read(".handout.json"));
        let mut fields = parse(stored);
        // No decision depends on this field of some releases.
        fields.remove("before_labstd");
        fields.iter().for_each(|(name, value)| assert_eq!(&written[name], value, "{name}"));

        workspace.write(".handout.json", stored);
        workspace.write("rustfmt.toml", "# changed\n");
        let message = workspace.try_update("").error();
        assert!(message.starts_with("error: rustfmt.toml belongs to the kit"), "{message}");
        workspace.git("checkout rustfmt.toml");
        workspace.update("");
        let start = "{\n  \"format\": 1,\n  \"year\": 2024,\n  \"labs\": [\n    \"raft\"\n  ],";
        assert!(workspace.read(".handout.json").starts_with(start));
    }
}

#[test]
fn a_record_of_a_later_format_is_refused() {
    let workspace = Workspace::new("--lab raft");
    workspace.write(".handout.json", r#"{"format": 2, "editions": []}"#);
    let message = workspace.try_update("").error();
    assert!(message.contains("has the format 2, but"), "{message}");
}

/// Releases up to 90a25a5 had all packages and `docs` in the top folder, and all chapters.
#[test]
fn an_update_moves_the_kit_and_keeps_what_the_student_has_put_there() {
    let workspace = Workspace::new("--year 2026 --lab raft");
    let mut record = workspace.read(".handout.json").replace("\"kit/", "\"");
    workspace.names("kit").iter().for_each(|name| workspace.rename(&format!("kit/{name}"), name));
    workspace.rename("book/src/labs/raft-2a.md", "book/src/labs/paxos.md");
    record = record.replace("labs/raft-2a.md", "labs/paxos.md");
    workspace.write(".handout.json", &record);
    workspace.write("docs/notes.md", "my notes\n");
    workspace.write("kit/course.toml", "my plan\n");

    let message = workspace.try_update("").error();
    assert!(message.contains("the path of your file kit/course.toml: move"), "{message}");
    assert!(workspace.has("labrt") && !workspace.has("kit/labrt"), "nothing was changed");

    workspace.rename("kit/course.toml", "kit/plan");
    workspace.update("");
    assert_eq!(workspace.git("diff --name-only HEAD"), "");
    assert_eq!(workspace.git("ls-files --others --exclude-standard"), "docs/notes.md\nkit/plan\n");
    assert!(!workspace.has("labrt"));
}

#[test]
fn only_unedited_labs_get_fixes() {
    let workspace = Workspace::new("--lab kvraft,kvsrv --year 2024");
    let fixed = workspace.read("kvsrv/src/lib.rs");
    for file in ["raft/src/lib.rs", "raft/src/raft.rs", "kvraft/src/lib.rs", "kvsrv/src/lib.rs"] {
        make_outdated(&workspace, file);
    }
    workspace.write("raft/src/raft.rs", "// my own Raft\n");
    workspace.remove("kvraft/src/server.rs");
    let text = workspace.update("");
    assert_eq!(workspace.read("kvsrv/src/lib.rs"), fixed);
    assert!(text.contains("New from the kit: kvsrv/src/lib.rs\n"), "{text}");
    let kept = "their skeletons: kvraft/src/lib.rs, raft/src/lib.rs, raft/src/raft.rs\n";
    assert!(text.contains(kept), "{text}");
    workspace.update("");
    assert_eq!(workspace.read("raft/src/raft.rs"), "// my own Raft\n");
    assert_eq!(workspace.read("raft/src/lib.rs"), "an older text\n");
    assert!(!workspace.has("kvraft/src/server.rs"), "the student has removed it");
}

#[test]
fn an_added_file_or_a_stash_keeps_a_lab_and_a_restored_file_is_named() {
    let workspace = Workspace::new("--lab kvraft");
    workspace.write("kvraft/src/server.rs", "mine");
    workspace.git("stash");
    workspace.write("raft/src/log.rs", "mine");
    let skeletons = ["raft/src/lib.rs", "kvraft/src/lib.rs"];
    skeletons.iter().for_each(|name| make_outdated(&workspace, name));
    workspace.git("rm rustfmt.toml");
    let text = workspace.update("");
    assert_eq!(skeletons.map(|name| workspace.read(name)), ["an older text\n"; 2]);
    assert_contains(&text, &["Restored: rustfmt.toml\n", "kvraft: stash@{0} has your work"]);
}

/// The solution of kvraft has `clerk.rs` in place of the skeleton's `client.rs`.
#[test]
fn a_solution_with_other_files_than_its_skeleton_gets_fixes() {
    let workspace = Workspace::new("--lab kvraft");
    let notice = "The released solution of kvraft has changed";
    assert!(!workspace.update("--with-solution kvraft").contains(notice));
    make_outdated(&workspace, "kvraft/src/server.rs");
    let text = workspace.update("");
    assert!(text.contains("New from the kit: kvraft/src/server.rs\n"), "{text}");
    assert!(text.contains(notice) && !text.contains("ADDRESS"), "{text}");
}

#[test]
fn cargo_remove_leaves_the_top_manifest_alone() {
    for options in ["--lab raft", "--year 2026"] {
        let workspace = Workspace::new(options);
        workspace.cargo("remove -p raft bytes crossbeam-channel lazy_static log parking_lot rand");
        assert_eq!(workspace.git("diff --name-only"), "Cargo.lock\nraft/Cargo.toml\n", "{options}");
    }
}

#[test]
fn an_update_undoes_what_tools_did_to_the_top_manifest() {
    let workspace = Workspace::new("--lab raft");
    let newest = workspace.read("Cargo.toml");
    let older = newest.replace("opt-level = 2", "opt-level = 3");
    // An older workspace has the original only in its history.
    for is_committed in [true, false] {
        set_old_text(&workspace, "Cargo.toml", &older);
        let copy = "kit/originals/workspace.toml";
        if is_committed {
            workspace.git(&format!("rm --quiet {copy}"));
            workspace.git("commit --no-gpg-sign -am Older");
        } else {
            workspace.remove(".git");
            workspace.git("init");
            set_old_text(&workspace, copy, &older);
        }
        // An older workspace has no package that keeps these lines.
        let pins = workspace.read("kit/pins/Cargo.toml");
        workspace.write("kit/pins/Cargo.toml", pins.split_once("[target").unwrap().0);
        workspace.cargo("remove -p raft lazy_static");
        workspace.write("kit/pins/Cargo.toml", &pins);
        let pruned = workspace.read("Cargo.toml");
        assert!(!pruned.contains("\nlazy-static = ") && !pruned.contains("\nwinnow = "));

        for edited in [
            pruned.replace("# The usual", "# My note.\n# The usual"),
            pruned.replace("strsim = \"0.11\"", "strsim = \"0.10\""),
            pruned.replace("lto = \"off\"\n", ""),
        ] {
            workspace.write("Cargo.toml", &edited);
            let changed = Record::read(&workspace.root).unwrap().changed(&workspace.root, &[]);
            assert_eq!(changed.unwrap(), [Path::new("Cargo.toml")]);
        }
        let formatted = pruned.replace(" = ", "  = ").replace("\"]", "\",\n]") + "\n";
        workspace.write("Cargo.toml", formatted.replace('\n', " \r\n"));
        workspace.update("");
        assert_eq!(workspace.read("Cargo.toml"), newest);
    }
}

#[test]
fn only_a_change_of_the_kit_leads_to_the_upgrade_steps() {
    let workspace = Workspace::new("--lab raft");
    make_outdated(&workspace, "raft/tests/raft/election.rs");
    assert!(!workspace.update("--lab kvraft").contains("upgrading.md"));
    make_outdated(&workspace, "kit/tester/src/lib.rs");
    assert!(workspace.update("").ends_with("see its docs/upgrading.md.\n"));
}

#[test]
fn an_update_writes_only_the_files_that_change() {
    let workspace = Workspace::new("--lab raft");
    make_outdated(&workspace, "kit/tester/src/lib.rs");
    let files = workspace.git("ls-files");
    let open = |name| File::options().append(true).open(workspace.path(name)).unwrap();
    let long_ago = UNIX_EPOCH + Duration::from_secs(1_000_000);
    files.lines().for_each(|name| open(name).set_modified(long_ago).unwrap());
    workspace.update("");
    let is_written = |name: &_| open(*name).metadata().unwrap().modified().unwrap() != long_ago;
    let written = Vec::from_iter(files.lines().filter(is_written));
    assert_eq!(written, [".handout.json", "kit/tester/src/lib.rs"]);
}

#[test]
fn cargo_tests_the_students_own_packages_after_an_update() {
    let workspace = Workspace::new("--lab raft");
    // `cargo new` adds the member to the top manifest. A path dependency needs no such line.
    workspace.cargo("new --lib raft/util");
    workspace.git("checkout Cargo.toml");
    workspace.cargo("add --package raft --path raft/util");
    workspace.cargo("new --lib notes");
    for (arguments, expected) in
        [("", "notes raft util"), ("--lab kvraft", "kvraft notes raft util")]
    {
        let text = workspace.update(arguments);
        assert!(text.contains("for `cargo test`: notes, raft/util\n"), "{text}");
        let tested = workspace.cargo("tree --depth 0 --edges normal");
        let tested = tested.lines().filter_map(|line| line.split_whitespace().next());
        assert_eq!(Vec::from_iter(tested).join(" "), expected);
    }
}

#[test]
fn labs_and_solutions_are_added() {
    let workspace = Workspace::new("--lab raft");
    workspace.update("--lab kvraft --with-solution raft");
    let whole = Workspace::new("--lab kvraft --with-solution raft");
    workspace.git("add --all");
    let differences = workspace.git("ls-files --stage");
    let expected = whole.git("ls-files --stage");
    let is_new = |line: &&str| !differences.contains(line);
    let names = expected.lines().filter(is_new).filter_map(|line| line.split('\t').nth(1));
    assert_eq!(names.collect::<Vec<_>>(), [""; 0]);
}

/// The record of ec1a568 has no hashes of the skeletons.
#[test]
fn a_file_without_a_recorded_hash_counts_as_edited() {
    let workspace = Workspace::new("--lab raft");
    workspace.write("raft/src/lib.rs", "an older skeleton\n");
    workspace.git("-c user.name=labs -c user.email=labs@localhost commit --amend -a --no-edit");
    workspace.edit(".handout.json", "\"skeletons\"", "\"unknown\"");
    for _ in 0..2 {
        workspace.update("");
        assert_eq!(workspace.read("raft/src/lib.rs"), "an older skeleton\n");
    }
}

#[test]
fn a_new_lab_or_solution_replaces_no_work() {
    let workspace = Workspace::new("--lab raft");
    workspace.write("raft/src/raft.rs", "mine");
    workspace.write("kvraft/src/server.rs", "mine");
    workspace.write("shardctrler", "mine");
    let before = workspace.git("status --porcelain");
    for (arguments, file) in [
        ("--with-solution raft", "raft/src/raft.rs"),
        ("--lab kvraft", "kvraft/src/server.rs"),
        ("--lab shardctrler", "shardctrler"),
    ] {
        let message = workspace.try_update(arguments).error();
        assert!(message.contains(&format!("your file {file}: move")), "{message}");
        assert_eq!(workspace.git("status --porcelain"), before);
    }
}

#[test]
fn the_readme_keeps_its_edits_and_gets_the_new_lab() {
    let workspace = Workspace::new("--lab raft");
    workspace.write("README.md", &(workspace.read("README.md") + "\nDue on Friday.\n"));
    workspace.update("--lab kvraft");
    let readme = workspace.read("README.md");
    assert!(readme.ends_with("\nDue on Friday.\n") && readme.contains("-p kvraft 3B"), "{readme}");

    workspace.write("README.md", readme.replace("-p kvraft 3B`", "-p kvraft 3B` (optional)"));
    let text = workspace.update("--lab shardkv");
    assert!(workspace.read("README.md").contains("3B` (optional)"));
    assert!(text.contains("lacks some of the new text: see kit/originals/README.txt"), "{text}");
}

/// A folder at a temporary file's path makes the update fail at that file.
#[test]
fn an_interrupted_update_loses_nothing_and_can_be_repeated() {
    let workspace = Workspace::new("--lab raft");
    workspace.write("README.md", &(workspace.read("README.md") + "\nDue on Friday.\n"));
    let manifest = workspace.read("raft/Cargo.toml").replace("log.workspace = true", "# mine");
    workspace.write("raft/Cargo.toml", &manifest);
    for file in ["kit/originals/.README.txt", "raft/.Cargo.toml", "..handout.json"] {
        let obstacle = workspace.path(&format!("{file}.unfinished"));
        std::fs::create_dir(&obstacle).unwrap();
        workspace.try_update("--lab kvraft").assert_stderr(2, &["cannot write"]);
        assert!(workspace.read("raft/Cargo.toml").contains("# mine"));
        std::fs::remove_dir(obstacle).unwrap();
    }
    workspace.update("--lab kvraft");
    let readme = workspace.read("README.md");
    assert!(readme.ends_with("\nDue on Friday.\n"));
    assert_eq!(readme.matches("-p kvraft 3B").count(), 1);
    assert!(workspace.has("kvraft/src/server.rs"));
}

#[test]
fn an_update_keeps_the_students_tests_and_restores_their_module() {
    let workspace = Workspace::new("--lab raft");
    let [module, example] = ["raft/tests/raft/mine.rs", "raft/scenarios/mine/example.scenario"];
    let own = [module, example, "raft/scenarios/mine/new.scenario"];
    own.iter().for_each(|name| workspace.write(name, "my text\n"));
    workspace.update("--with-solution raft");
    assert_eq!(own.map(|name| workspace.read(name)), ["my text\n"; 3]);

    workspace.git(&format!("rm -f {module} {example}"));
    workspace.update("");
    assert!(workspace.read(module).contains("fn my_example") && !workspace.has(example));
}
