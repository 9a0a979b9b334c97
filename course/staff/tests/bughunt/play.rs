//! Tests `bughunt --play`, which hides a bug in a copy of the workspace, and `--reveal`.

use crate::common::{Folder, assert_table, str};
use crate::{SLOW_BUG, TWO_LEADERS, VOTES_TWICE};

#[test]
fn a_copy_hides_one_bug() {
    let sandbox = Folder::with_bugs(&[TWO_LEADERS, VOTES_TWICE]);
    let copy = Folder::at(sandbox.path("../labs-bug-2"));
    let output = sandbox.run(0, "--play 2");
    assert!(output.stdout.contains("labs-bug-2 has bug 2, in the package raft.\n"), "{output:#?}");
    assert_eq!(copy.names(""), [".answer", ".gitignore", "Cargo.toml", "course", "raft"]);
    assert!(copy.names("course").is_empty());
    assert_ne!(copy.read("raft/src/lib.rs"), sandbox.read("raft/src/lib.rs"));
    let age = |name| copy.path(name).metadata().unwrap().modified().unwrap();
    assert_eq!(age("raft/src/lib.rs"), age("raft/tests/raft.rs"));
    let answer = sandbox.run(0, "--reveal ../labs-bug-2").stdout;
    let bugs = ["two-leaders", "votes-twice"]
        .map(|name| sandbox.read(&format!("course/bugs/raft/{name}.patch")));
    assert!(bugs.contains(&answer), "{answer}");
    assert!(!copy.read(".answer").contains("Title"));
}

#[test]
fn a_copy_has_the_code_that_its_bug_includes_from_the_catalogue() {
    let include = "include!(\"../../course/bugs/shared.rs\");\npub fn grants";
    let sandbox = Folder::with_bugs(&[("shared", "safety", "pub fn grants", include)]);
    sandbox.write("course/bugs/shared.rs", "include!(\"../bugs/inner.rs\");\nfn two() {}\n");
    sandbox.write("course/bugs/inner.rs", "fn one() {}\n");
    sandbox.run(0, "--play ../mine");
    let code = sandbox.read("../mine/raft/src/lib.rs");
    assert!(code.contains("\nfn one() {}\nfn two() {}\npub fn grants"), "{code}");
    assert!(sandbox.run(0, "--reveal ../mine").stdout.contains("\n+fn two() {}\n"));
}

#[test]
fn number_and_folder_are_optional() {
    let sandbox = Folder::with_bugs(&[TWO_LEADERS, VOTES_TWICE, SLOW_BUG]);
    sandbox.run(0, "--play");
    sandbox.run(0, "--play ../mine");
    sandbox.run(0, "two-leaders --play 1 ../yours");
    assert!(sandbox.run(0, "--reveal ../yours").stdout.starts_with("Title: the bug two-leaders\n"));
    let table = str![[r#"
--play 3 => error: there is no bug 3: there are 2
--play 0 => error: there is no bug 0: there are 2
--play one ../other => error: `one` is not the number of a bug
--play ../mine => error: cannot create ../mine: File exists (os error 17)
slow --play => error: these bugs only cost time, so you could not find them
--play here => error: choose a folder outside of the workspace
--reveal . => error: cannot read ./.answer: No such file or directory (os error 2)
"#]];
    assert_table(table, |arguments| sandbox.run(2, arguments).error());
}

#[test]
fn reveal_reads_answers_of_earlier_releases() {
    let sandbox = Folder::with_bugs(&[TWO_LEADERS]);
    for stored in [
        include_str!("../../../../scripts/tests/releases/5b7197e4/game/.answer"),
        include_str!("../../../../scripts/tests/releases/edfd5597/game/.answer"),
    ] {
        sandbox.write("../game/.answer", stored);
        let answer = sandbox.run(0, "--reveal ../game").stdout;
        assert!(answer.starts_with("Title: a write returns although the server has not"));
        assert!(answer.ends_with("+            .unwrap_or_default()\n     }\n"), "{answer}");
    }
}
