//! Checks that `handout` rejects invalid input with a one-line error, and changes nothing.

use crate::common::{assert_table, str};
use crate::support::{CommandExt, Folder, handout, repo_root};

#[test]
#[cfg_attr(windows, ignore = "the snapshot has the error texts of Unix")]
fn invalid_input_gives_a_one_line_error() {
    let scratch = Folder::new(&[("full/notes", "")]);
    // Root ignores permissions, but nobody can create a folder below the file `notes`.
    let table = str![[r#"
full => error: full is not empty: choose a new folder
full --update => error: full is not a workspace from scripts/handout: cannot read .handout.json: No such file or directory (os error 2)
new --update => error: new is not a workspace from scripts/handout: cannot read .handout.json: No such file or directory (os error 2)
missing/new => error: cannot create missing/new: No such file or directory (os error 2)
full/notes/labs => error: cannot read full/notes/labs: Not a directory (os error 20)
new --year 1999 => error: there is no handout for 1999: choose 2013 to 2018, or 2020 to 2026
new --lab pbservice => error: 2023 has no lab `pbservice`: choose from mapreduce, raft, kvraft, shardctrler, shardkv; or run `scripts/handout NEW_FOLDER --year 2015 --lab pbservice`
new --lab kvsrv => error: 2023 has no lab `kvsrv`: choose from mapreduce, raft, kvraft, shardctrler, shardkv; or run `scripts/handout NEW_FOLDER --year 2024 --lab kvsrv`
new --year 2026 --lab shardtxn => error: 2026 has no lab `shardtxn`: choose from mapreduce, kvsrv1, raft, rsm, kvraft1, shardkv1; or run `scripts/handout NEW_FOLDER --year 2024 --lab shardtxn`
new --with-solution x => error: 2023 has no lab `x`: choose from mapreduce, raft, kvraft, shardctrler, shardkv
new --with-solution shardtxn => error: shardtxn has no solution for handouts: no lab builds on it
"#]];
    let error = |arguments: &str| handout(arguments).current_dir(&scratch.root).run().error();
    assert_table(table, error);
    assert!(error("new --year 2026 --lab shardtxn").contains(" --year 2024 --lab shardtxn`"));
    assert_eq!([scratch.names(""), scratch.names("full")], [["full"], ["notes"]]);
    let inside = repo_root().join("target/handout-test");
    assert!(handout("").arg(&inside).run().error().contains("is inside this repository"));
    assert!(!inside.exists());
}
