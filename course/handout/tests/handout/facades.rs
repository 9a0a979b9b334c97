//! Checks that labs get the simulator's drop-in crates (facades), and that an update never mixes
//! code with and without them.

use toml_edit::DocumentMut;

use crate::support::Workspace;
use crate::update::make_outdated;

const FACADES: [&str; 5] = ["labstd", "crossbeam-channel", "lazy_static", "parking_lot", "rand"];

const OLD_TEXT: &str = "an older text\n";

fn without_facades(manifest: &str) -> String {
    let remove = |text: String, key| text.replace(&format!("\n{key}.workspace = true"), "");
    FACADES.iter().fold(manifest.to_owned(), remove)
}

/// Returns a workspace with Raft and kvraft, as if it came from a release without labstd.
fn old_workspace() -> Workspace {
    let workspace = Workspace::new("--lab kvraft");
    let mut record = workspace.json(".handout.json");
    record["kit"].as_object_mut().unwrap().retain(|path, _| !path.starts_with("kit/labstd/"));
    workspace.remove("kit/labstd");
    for name in ["raft/Cargo.toml", "kvraft/Cargo.toml"] {
        workspace.write(name, without_facades(&workspace.read(name)));
        record["skeletons"][name] = workspace.git(&format!("hash-object {name}")).trim().into();
    }
    workspace.write(".handout.json", record.to_string());
    for name in workspace.git("ls-files raft/src kvraft/src").lines() {
        make_outdated(&workspace, name);
    }
    workspace
}

/// Returns the files in a lab's `src` that differ from those of a new workspace.
fn outdated_files(workspace: &Workspace, lab: &str) -> String {
    workspace.git(&format!("diff --name-only HEAD -- {lab}/src")).trim().replace('\n', " ")
}

#[test]
fn the_unit_tests_of_each_lab_have_the_tester() {
    for arguments in ["", "--year 2013", "--year 2015", "--year 2018", "--year 2026"] {
        let workspace = Workspace::new(arguments);
        let tests = workspace.git("ls-files :(glob)*/tests/*/main.rs");
        assert!(!tests.is_empty(), "{arguments}");
        for lab in tests.lines().filter_map(|path| path.split('/').next()) {
            let root = workspace.read(&format!("{lab}/src/lib.rs"));
            assert!(root.contains("#[cfg(test)]\nextern crate tester as _;"), "{arguments}: {lab}");
        }
    }
}

#[test]
fn cargo_add_gives_the_facades() {
    let workspace = Workspace::new("--lab raft");
    assert!(!workspace.has("kit/labstd/conformance"));
    assert_eq!(workspace.read("Cargo.lock").matches("name = \"rand\"").count(), 1);
    let whole = workspace.read("raft/Cargo.toml");
    for manifest in [without_facades(&whole).replace("\nlog.workspace = true", ""), whole] {
        for names in [
            "crossbeam-channel lazy_static log parking_lot rand",
            "crossbeam_channel lazy-static log parking-lot rand --features rand/small_rng",
        ] {
            workspace.write("raft/Cargo.toml", &manifest);
            workspace.cargo(&format!("add -p raft {names}"));
            let tree = workspace.cargo("tree -p raft --depth 1 --prefix none");
            for name in ["crossbeam-channel", "lazy-static", "log", "parking-lot", "rand"] {
                assert!(tree.contains(&format!("\nlabstd-{name} ")), "{names}: {tree}");
                assert!(!tree.replace('_', "-").contains(&format!("\n{name} ")), "{names}: {tree}");
            }
        }
    }
}

#[test]
fn update_replaces_sources_only_in_unstarted_labs() {
    for (edited, unedited) in
        [("raft/src/lib.rs", "raft/src/raft.rs"), ("raft/src/raft.rs", "raft/src/lib.rs")]
    {
        let workspace = old_workspace();
        workspace.write(edited, "// mine\n");
        workspace.update("");
        assert_eq!([workspace.read(edited), workspace.read(unedited)], ["// mine\n", OLD_TEXT]);
        assert_eq!(outdated_files(&workspace, "kvraft"), "");
        assert_eq!(workspace.git("diff --name-only HEAD -- raft/Cargo.toml kit"), "");
    }
}

#[test]
fn a_removed_file_or_an_unrecorded_edit_marks_a_lab_as_started() {
    let workspace = old_workspace();
    workspace.remove("kvraft/src/common.rs");
    workspace.edit(".handout.json", "\"raft/src/raft.rs\"", "\"unknown\"");
    workspace.update("");
    let sources = ["raft/src/lib.rs", "kvraft/src/lib.rs"].map(|it| workspace.read(it));
    assert_eq!(sources, [OLD_TEXT; 2]);
}

#[test]
fn an_interrupted_update_does_not_mark_a_lab_as_started() {
    let workspace = old_workspace();
    workspace.git("checkout kvraft/src/server.rs");
    workspace.update("");
    assert_eq!(outdated_files(&workspace, "kvraft"), "");
}

#[test]
fn a_solution_replaces_an_older_lab_unless_it_bypasses_a_facade() {
    let workspace = old_workspace();
    let manifest = workspace.read("raft/Cargo.toml");
    workspace.edit("raft/Cargo.toml", "[dependencies]", "[dependencies]\nrand = '0.8'");
    let message = workspace.try_update("--with-solution raft").error();
    assert!(!workspace.has("kit/labstd"));
    assert!(message.contains("replace `rand` there with `rand.workspace = true`"), "{message}");

    workspace.write("raft/Cargo.toml", &(manifest + "# mine\n"));
    workspace.update("--with-solution raft");
    let solved = Workspace::new("--lab raft --with-solution raft");
    for name in ["raft/src/lib.rs", "raft/src/raft.rs"] {
        assert_eq!(workspace.read(name), solved.read(name));
    }
    assert!(workspace.read("raft/Cargo.toml").contains("\nlabstd.workspace = true\n"));
}

#[test]
fn an_edited_manifest_gets_missing_facades() {
    let workspace = old_workspace();
    let own = workspace.read("raft/Cargo.toml");
    let own = own.replace("[dependencies]", "[dependencies]\nparking_lot = '0.12'");
    workspace
        .write("raft/Cargo.toml", &(own + "[target.'cfg(unix)'.dev-dependencies]\nrand = '0.10'"));
    let text = workspace.update("");
    assert_eq!(workspace.read("raft/src/lib.rs"), OLD_TEXT, "new files would get the real crates");
    let manifest: DocumentMut = workspace.read("raft/Cargo.toml").parse().unwrap();
    let is_added = |key| manifest["dependencies"].get(key).is_some_and(|it| !it.is_str());
    assert_eq!(FACADES.map(is_added), [true, true, true, false, false]);
    for name in ["parking_lot", "rand"] {
        let warning = format!("warning: raft/Cargo.toml has the real crate {name}, ");
        assert!(text.contains(&warning), "{text}");
    }
    workspace.cargo("tree -p raft");
}

#[test]
fn an_update_brings_all_features_whatever_the_code_is() {
    let workspace = Workspace::new("--lab raft");
    make_outdated(&workspace, "Cargo.toml");
    workspace.write("raft/src/lib.rs", "use std::*;");
    workspace.update("");
    let features = workspace.cargo("tree --workspace -e features -i labstd");
    assert!(features.contains("\"atomics\"") && features.contains("\"print\""), "{features}");
    assert!(workspace.cargo("tree -p raft --depth 1").contains("labstd-log"));
}
