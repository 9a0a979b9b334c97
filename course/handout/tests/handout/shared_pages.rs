//! Checks that the pages which all labs share do not refer to labs that a workspace lacks.

use crate::support::Workspace;

/// Names and terms of the labs since 2016, in lower case.
const WORDS_OF_LATER_LABS: &str = "raft kvraft kvraft1 kvsrv kvsrv1 rsm shardctrler shardkv1 \
    shardtxn mrcoordinator appendentries requestvote installsnapshot election leader follower";

#[test]
fn shared_pages_of_the_paxos_years_mention_only_their_own_labs() {
    let mut mentions = Vec::new();
    for (year, also_absent) in [(2013, "diskv mapreduce"), (2014, "diskv"), (2015, "")] {
        let absent = format!("{WORDS_OF_LATER_LABS} {also_absent}");
        let workspace = Workspace::new(&format!("--year {year}"));
        let pages = workspace.git("ls-files README.md :(glob)book/src/*.md kit/docs/*.md");
        assert!(pages.contains("debugging.md") && pages.contains("explain.md"), "{pages}");
        for page in pages.lines() {
            for line in workspace.read(page).to_lowercase().lines() {
                // `raft_state` stays one word, because the bundles of all labs have this field.
                let mut words = line.split(|c: char| !c.is_alphanumeric() && c != '_');
                if words.any(|word| absent.split_whitespace().any(|name| name == word)) {
                    mentions.push(format!("{year} {page}: {line}"));
                }
            }
        }
    }
    assert!(mentions.is_empty(), "these lines need an `only` marker:\n{}", mentions.join("\n"));
}
