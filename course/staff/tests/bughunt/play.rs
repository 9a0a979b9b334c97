//! Tests `bughunt --play`, which hides a bug in a copy of the workspace, and `--reveal`.

use crate::support::{Sandbox, file_names};
use crate::{SLOW_BUG, TWO_LEADERS, VOTES_TWICE};

#[test]
fn a_copy_hides_one_bug() {
    let sandbox = Sandbox::new(&[TWO_LEADERS, VOTES_TWICE]);
    let copy = sandbox.root().with_file_name("labs-bug-2");
    let output = sandbox.run(0, "--play 2");
    assert!(output.stdout.contains("labs-bug-2 has bug 2, in the package raft.\n"), "{output:#?}");
    assert_eq!(file_names(&copy), [".answer", ".gitignore", "Cargo.toml", "course", "raft"]);
    assert!(file_names(&copy.join("course")).is_empty());
    let code = std::fs::read_to_string(copy.join("raft/src/lib.rs")).unwrap();
    assert_ne!(code, sandbox.read("raft/src/lib.rs"));
    let age = |name| copy.join(name).metadata().unwrap().modified().unwrap();
    assert_eq!(age("raft/src/lib.rs"), age("raft/tests/raft.rs"));
    let answer = sandbox.run(0, "--reveal ../labs-bug-2").stdout;
    let bugs = ["two-leaders", "votes-twice"]
        .map(|name| sandbox.read(&format!("course/bugs/raft/{name}.patch")));
    assert!(bugs.contains(&answer), "{answer}");
    assert!(!std::fs::read_to_string(copy.join(".answer")).unwrap().contains("Title"));
}

#[test]
fn a_copy_has_the_code_that_its_bug_includes_from_the_catalogue() {
    let include = "include!(\"../../course/bugs/shared.rs\");\npub fn grants";
    let sandbox = Sandbox::new(&[("shared", "safety", "pub fn grants", include)]);
    sandbox.write("course/bugs/shared.rs", "include!(\"../bugs/inner.rs\");\nfn two() {}\n");
    sandbox.write("course/bugs/inner.rs", "fn one() {}\n");
    sandbox.run(0, "--play ../mine");
    let code = sandbox.read("../mine/raft/src/lib.rs");
    assert!(code.contains("\nfn one() {}\nfn two() {}\npub fn grants"), "{code}");
    assert!(sandbox.run(0, "--reveal ../mine").stdout.contains("\n+fn two() {}\n"));
}

#[test]
fn number_and_folder_are_optional() {
    let sandbox = Sandbox::new(&[TWO_LEADERS, VOTES_TWICE, SLOW_BUG]);
    sandbox.run(0, "--play");
    sandbox.run(0, "--play ../mine");
    sandbox.run(0, "two-leaders --play 1 ../yours");
    assert!(sandbox.run(0, "--reveal ../yours").stdout.starts_with("Title: the bug two-leaders\n"));
    for (arguments, message) in [
        ("--play 3", "there is no bug 3: there are 2"),
        ("--play 0", "there is no bug 0: there are 2"),
        ("--play one ../other", "`one` is not the number of a bug"),
        ("--play ../mine", "cannot create ../mine: File exists (os error 17)"),
        ("slow --play", "these bugs only cost time, so you could not find them"),
        ("--play here", "choose a folder outside of the workspace"),
        ("--reveal .", "cannot read ./.answer: No such file or directory (os error 2)"),
    ] {
        let output = sandbox.run(2, arguments);
        assert_eq!(output.stderr, format!("error: {message}\n"));
    }
}

#[test]
fn reveal_reads_answers_of_earlier_releases() {
    let sandbox = Sandbox::new(&[TWO_LEADERS]);
    for stored in [
        include_str!("../../../../scripts/tests/releases/5b7197e4/game/.answer"),
        include_str!("../../../../scripts/tests/releases/edfd5597/game/.answer"),
    ] {
        sandbox.write("../game/.answer", stored);
        let answer = sandbox.run(0, "--reveal ../game").stdout;
        assert!(
            answer.starts_with("Title: a write returns although the server has not"),
            "{answer}"
        );
        assert!(answer.ends_with("+            .unwrap_or_default()\n     }\n"), "{answer}");
    }
}
