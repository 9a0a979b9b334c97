//! Checks that no solution code leaks into a student workspace.

use std::collections::HashMap;
use std::path::{Path, PathBuf};

use crate::support::{Workspace, repo_root};

/// The folders with solutions and seeded bugs, except those in [`EDITION_DIRS`].
const SOLUTION_DIRS: [&str; 10] = [
    "course/bugs",
    "kvraft/src",
    "kvsrv/src",
    "mapreduce/src",
    "course/plain",
    "raft/src",
    "rsm/src",
    "shardctrler/src",
    "shardkv/src",
    "shardtxn/src",
];

/// The folders with the labs that only some years have.
const EDITION_DIRS: [&str; 2] = ["editions/y2015", "editions/y2025"];

/// Files that the course provides to students, so their code is not a leak.
const PROVIDED_FILES: [&str; 8] = [
    "diskv/src/disk.rs",
    "mapreduce/src/bin/mrsequential.rs",
    "mapreduce-library/src/master.rs",
    "mapreduce-library/src/protocol.rs",
    "mapreduce-library/src/split.rs",
    "mapreduce-library/src/worker.rs",
    "shardkv1/src/shardcfg.rs",
    "shardkv1-harness/shardcfg.rs",
];

/// Functions and types that a skeleton provides, and that its solution keeps.
const PROVIDED_ITEMS: [(&str, &str); 21] = [
    ("diskv/src/server.rs", "DiskKv make describe"),
    ("kvpaxos/src/server.rs", "make services kill killed describe"),
    ("kvraft/src/server.rs", "services is_leader kill killed describe"),
    ("kvraft1/src/server.rs", "Op services"),
    ("kvsrv1/src/rpc.rs", "KvError"),
    (
        "mapreduce-library/src/tasks.rs",
        "reduce_name result_name merge write_pairs read_pairs write_lines or_die",
    ),
    ("paxos/src/paxos.rs", "Fate kill killed service describe make"),
    ("paxos-shardkv/src/server.rs", "ShardKv make services kill killed describe_peer"),
    ("paxos-shardmaster/src/client.rs", "new join leave move_shard query ask_all"),
    ("paxos-shardmaster/src/server.rs", "make services paxos kill killed describe_peer"),
    ("pbservice/src/server.rs", "make services describe"),
    ("rsm/src/rsm.rs", "StateMachine make"),
    ("shardctrler/src/client.rs", "ask_all"),
    ("shardkv/src/server.rs", "ShardKv make services is_leader kill killed"),
    ("shardkv1/src/shardgrp/server.rs", "Op Reply services"),
    ("shardtxn/src/client.rs", "multi_get multi_put swap call"),
    ("shardtxn/src/common.rs", "Transaction TxnError"),
    ("shardtxn/src/server.rs", "ShardTxn make services is_leader kill killed"),
    ("shardtxn/tests/shardtxn/harness/nodes.rs", "reference"),
    ("viewservice/src/client.rs", "new ping get primary"),
    ("viewservice/src/server.rs", "make services describe"),
];

/// MapReduce's command-line parsing. It is not a leak, because students do not write it.
const MR_CLI_DIR: &str = "mapreduce/src/command";

/// The number of consecutive lines that count as a leak.
const MIN_LEAK_LINES: usize = 3;

/// Returns the files below a folder that may contain code.
fn code_files(folder: &Path) -> Vec<PathBuf> {
    let mut found = Vec::new();
    for entry in std::fs::read_dir(folder).unwrap() {
        let path = entry.unwrap().path();
        if path.is_dir() {
            found.extend(code_files(&path));
        } else if path.extension().is_some_and(|end| end == "rs" || end == "patch") {
            found.push(path);
        }
    }
    found
}

/// Returns the folders with solutions and seeded bugs.
fn solution_folders() -> Vec<PathBuf> {
    let labs = EDITION_DIRS
        .iter()
        .flat_map(|edition| std::fs::read_dir(repo_root().join(edition)).unwrap());
    let edition_dirs = labs.map(|lab| lab.unwrap().path().join("src"));
    SOLUTION_DIRS.iter().map(|folder| repo_root().join(folder)).chain(edition_dirs).collect()
}

/// Returns whether a line could give something away. Imports, declarations of
/// functions, comments and lone brackets give nothing away.
fn could_leak_solution(line: &str) -> bool {
    let starts = ["\"", "//", "use ", "pub ", "fn ", "impl ", "mod ", "#[", "@@", "---", "+++"];
    line.len() > 8 && !starts.iter().any(|start| line.starts_with(start)) && !is_declaration(line)
}

/// Returns whether a line declares a field or a parameter: `peers: Vec<ClientEnd>,`. The lines of
/// a `Debug` only repeat such declarations.
fn is_declaration(line: &str) -> bool {
    if ["f.debug_struct(", ".field(", ".finish_non"].iter().any(|start| line.starts_with(start)) {
        return true;
    }
    let kind = line.split_once(": ").map(|(_, kind)| kind.trim_start_matches('&'));
    let is_type =
        |kind: &str| kind.starts_with(char::is_uppercase) || ["str,", "usize,"].contains(&kind);
    line.ends_with(',') && kind.is_some_and(is_type)
}

/// Returns the name of the function or type that begins in this line.
fn declared_item(line: &str) -> Option<&str> {
    let mut words = line.split(|c: char| !c.is_alphanumeric() && c != '_');
    words
        .find(|word| ["fn", "enum", "struct", "trait"].contains(word) && !line.starts_with("//"))?;
    words.next()
}

/// Returns each group of consecutive lines that could give something away.
fn line_windows(path: &Path) -> Vec<String> {
    let given = PROVIDED_ITEMS
        .iter()
        .find(|(file, _)| path.ends_with(file) && !path.starts_with(repo_root()));
    let given: Vec<&str> = given.iter().flat_map(|(_, items)| items.split(' ')).collect();
    let text = std::fs::read_to_string(path).unwrap();
    let mut item = "";
    let mut lines: Vec<&str> =
        text.lines().map(|line| line.trim_start_matches(['+', ' ']).trim()).collect();
    lines.retain(|line| {
        item = declared_item(line).unwrap_or(item);
        could_leak_solution(line) && !given.contains(&item)
    });
    lines.windows(MIN_LEAK_LINES).map(|run| run.join("\n")).collect()
}

#[test]
fn no_lines_of_a_solution_are_handed_out() {
    let mut solutions = HashMap::new();
    let sources = solution_folders().into_iter().flat_map(|folder| code_files(&folder));
    for path in sources.filter(|path| !path.starts_with(repo_root().join(MR_CLI_DIR))) {
        solutions.extend(line_windows(&path).into_iter().map(|run| (run, path.clone())));
    }
    let mut leaks = Vec::new();
    let is_given = |path: &Path| PROVIDED_FILES.iter().any(|file| path.ends_with(file));
    // Together these workspaces have all labs. The students of 2015 get more of MapReduce's files.
    for year in [
        "2013",
        "2015 --lab diskv",
        "2018 --lab mapreduce",
        "2023",
        "2023 --lab shardtxn",
        "2024",
        "2026",
    ] {
        let workspace = Workspace::new(&format!("--year {year}"));
        for path in code_files(&workspace.root).iter().filter(|path| !is_given(path)) {
            for run in line_windows(path) {
                if let Some(from) = solutions.get(&run) {
                    let [path, from] = [path, from].map(|it| it.display());
                    leaks.push(format!("{path} has lines of {from}:\n{run}"));
                }
            }
        }
    }
    assert!(leaks.is_empty(), "{}", leaks.join("\n\n"));
}
