//! Checks which files a generated workspace contains.

use crate::support::{CommandExt, Folder, Workspace, handout, repo_root};

#[test]
fn the_program_accepts_an_empty_folder_and_prints_the_year_that_it_chose() {
    // A folder that the Finder has shown is still empty.
    let folder = Folder::new(&[(".DS_Store", "")]);
    let output = handout("--lab raft").arg(&folder.root).exits(0);
    assert!(
        output.stdout.contains(" is ready (year 2023): ") && output.stderr.is_empty(),
        "{output:#?}"
    );
}

#[test]
fn each_year_has_its_labs_and_names() {
    let old = Workspace::new("--year 2021");
    assert!(old.has("raft/src/raft.rs") && old.has("mapreduce/src/bin/mrworker.rs"));
    assert!(!old.has("kvsrv"));
    assert!(old.read("raft/tests/raft/election.rs").contains("initial_election_2A"));
    assert!(old.read("README.md").contains("`cargo test -p kvraft 3A`"));

    let oldest = Workspace::new("--year 2020 --lab mapreduce,raft,shardmaster");
    assert!(oldest.has("shardmaster/src/lib.rs") && oldest.has("mapreduce/src/bin/mrmaster.rs"));
    assert!(!oldest.read("README.md").contains("2D"));

    let new = Workspace::new("--year 2024");
    assert!(new.has("kvsrv/src/lib.rs"));
    assert!(new.read("raft/tests/raft/election.rs").contains("initial_election_3A"));
    assert!(new.read("raft/src/raft.rs").contains("todo!(\"3A: "));
    assert!(new.read("README.md").contains("`cargo test -p kvraft 4A`"));
    assert!(new.read("book/src/labs/raft-2a.md").contains("$ cargo test -p raft 3A\n"));
    assert!(new.read("README.md").contains("`cargo test -p shardkv 5A` | 2 |"));
    let jobs =
        "part shardkv 5A\n          part shardkv 5B -- --skip ::challenge_1_delete_5B --skip";
    assert!(new.read(".github/workflows/labs.yml").contains(jobs));
    assert!(new.read("shardkv/tests/shardkv/moves.rs").contains("Test (5A): static shards"));
    assert!(new.read("book/src/labs/raft-2a.md").contains("/6.5840/2024/labs/lab-raft.html"));
}

#[test]
fn a_workspace_has_the_tools_but_no_maintainer_files() {
    let workspace = Workspace::new("");
    for name in ["Cargo.lock", "clippy.toml", "scripts/dstest", "scripts/lab", "kit/course.toml"] {
        assert!(workspace.has(name), "{name}");
    }
    for name in ["bugs", "benches", "plain", "starter", "rsm", "raft/tests/raft/broken.rs"] {
        assert!(!workspace.has(name), "{name}");
    }
    for name in ["course/staff", "scripts/bughunt", "scripts/toolbox/src/runner/names/tests.rs"] {
        assert!(repo_root().join(name).exists() && !workspace.has(name), "{name}");
    }
    assert!(!workspace.has("kit/staff") && !workspace.has("staff"));
    assert!(!workspace.read("kit/labrt/src/backtrace.rs").contains("#[test]"));
    for manifest in ["scripts/Cargo.toml", "kit/porcupine/Cargo.toml"] {
        assert!(!workspace.read(manifest).contains("[[test]]"), "{manifest} names a missing test");
    }
    assert!(!workspace.read("Cargo.lock").contains("name = \"benches\""));
    assert_eq!(workspace.git("rev-list --count HEAD"), "1\n");
    assert_eq!(workspace.git("status --porcelain"), "");
}

#[test]
fn no_harness_library_depends_on_a_lab() {
    let workspace = Workspace::new("--year 2026");
    let extra = Workspace::new("--lab shardtxn");
    for (workspace, library) in [
        (&workspace, "raft-harness"),
        (&workspace, "kvraft1-harness"),
        (&workspace, "shardkv1-harness"),
        (&extra, "shardtxn-harness"),
    ] {
        let tree = workspace.cargo(&format!("tree --prefix=none -p {library}"));
        let packages = Vec::from_iter(tree.lines().flat_map(|line| line.split(' ').next()));
        assert!(packages.contains(&"tester"), "{tree}");
        assert!(packages.iter().all(|it| catalog::course::Lab::of(it).is_none()), "{tree}");
    }
    // With the student's file, the library would have code that the grader has not restricted.
    assert!(!workspace.read("shardkv1/tests/shardkv1-harness/lib.rs").contains("#[path"));
}

#[test]
fn a_workspace_has_the_stores_of_its_labs() {
    let old = Workspace::new("--year 2020");
    assert!(old.read("kit/stores/src/shardkv.rs").contains("use shardmaster::ShardMaster;"));
    assert!(old.has("kit/stores/src/kvraft.rs") && old.has("book/src/run-your-store.md"));
    assert!(!old.read("kit/stores/Cargo.toml").contains("kvraft1"));
    assert!(!Workspace::new("--lab raft").has("kit/stores"));
}

#[test]
fn a_later_lab_can_begin_with_solutions() {
    let workspace = Workspace::new("--lab kvraft --with-solution raft");
    assert!(!workspace.read("raft/src/raft.rs").contains("todo!"));
    assert!(workspace.read("kvraft/src/server.rs").contains("todo!"));
    assert!(!workspace.has("shardkv") && !workspace.has("mapreduce"));
    assert!(!workspace.has("kit/tester-mapreduce"));
    assert!(!workspace.read("Cargo.toml").contains("tester-mapreduce"));
    assert!(!workspace.read("kvraft/Cargo.toml").contains("mapreduce"));
}

#[test]
fn given_files_are_copies_that_belong_to_the_student() {
    let given = repo_root().join("editions/y2025/shardkv1/src/shardcfg.rs");
    for arguments in ["", "--with-solution shardkv1"] {
        let workspace = Workspace::new(&format!("--year 2026 --lab shardkv1 {arguments}"));
        let copy = workspace.read("shardkv1/src/shardcfg.rs");
        assert_eq!(copy, std::fs::read_to_string(&given).unwrap());
        assert!(!workspace.read("shardkv1/src/lib.rs").contains("#[path"));
        let record = handout::record::Record::read(&workspace.root).unwrap();
        assert!(record.kit_files().all(|file| !file.starts_with("shardkv1/src")));
    }
}

#[test]
fn a_workspace_has_only_what_its_student_needs() {
    let workspace = Workspace::new("--year 2026");
    let folders = workspace.git("ls-tree -d --name-only HEAD");
    let shown: Vec<_> = folders.lines().filter(|name| !name.starts_with('.')).collect();
    let needed = "book kit kvraft1 kvsrv1 labrpc mapreduce mrapps raft rsm scripts shardkv1";
    assert_eq!(shown.join(" "), needed);
    let summary = workspace.read("book/src/SUMMARY.md");
    let links = summary.split("](labs/").skip(1).filter_map(|rest| rest.split(".md").next());
    let chapters = "mapreduce kvsrv1 raft-2a raft-2b raft-2c raft-2d rsm kvraft1 shardkv1";
    assert_eq!(links.collect::<Vec<_>>().join(" "), chapters);
    assert_eq!(workspace.git("ls-files book/src/labs/*.md").lines().count(), 9);
    assert_eq!(workspace.git("ls-files book/src/labs/*.svg").lines().count(), 9);
    assert!(
        summary.contains("[Raft, part 3A: ") && summary.contains("](../../kit/docs/dstest.md)")
    );
    assert!(!summary.contains("bugs.md") && !workspace.has("book/src/instructors.md"));
}

#[test]
fn the_readme_has_the_parts_in_the_order_of_the_course() {
    let readme = Workspace::new("--year 2026").read("README.md");
    let parts = ["mapreduce MR", "raft 3D", "rsm 4A", "kvraft1 4B", "rsm 4C", "kvraft1 4C"];
    let rows = parts.map(|part| readme.find(&format!("| `cargo test -p {part}`")).expect(part));
    assert!(rows.is_sorted(), "{readme}");
}

#[test]
fn the_pages_of_2026_have_its_output_and_its_packages() {
    let workspace = Workspace::new("--year 2026");
    let line = "\n  ... Passed --  time 31.7s #peers 5 #RPCs   948 #Ops   56\n";
    assert!(workspace.read("kit/tester/README.md").contains(line));
    let page = workspace.read("book/src/run-your-store.md");
    assert!(page.contains("\n$ scripts/lab cluster kvraft1\nkvraft1> put "), "{page}");
    assert!(!page.contains("shardkv") && !page.contains("append"), "{page}");
}

#[test]
fn provided_mapreduce_files_depend_on_the_year() {
    for (year, writes_tasks) in [(2015, false), (2018, true)] {
        let workspace = Workspace::new(&format!("--year {year} --lab mapreduce"));
        let tasks = workspace.read("mapreduce-library/src/tasks.rs");
        assert_eq!(tasks.contains("todo!"), writes_tasks, "{year}");
        assert!(workspace.has("mrapps/src/lib.rs") && !workspace.has("mrapps/src/wc.rs"));
    }
}
