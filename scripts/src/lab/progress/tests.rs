//! Tests the tables and the advice with examples of stored runs.

use std::fs;
use std::time::{Duration, SystemTime};

use record::batch::Failure;
use record::warning::WarnedRuns;

use super::tables::{points_table, status_table};
use super::*;

fn one_run(package: &str, name: &str, failure: Option<&str>) -> Batch {
    let failure = failure.map(|message| {
        Failure::new(0, message, None, String::new(), record::legacy::finding(message))
    });
    let began = SystemTime::now() + Duration::from_mins(1);
    past_runs::example_batch(package, name, began, 1, failure)
}

fn passing_batches(handout: &Handout, tag: &str) -> Vec<Batch> {
    let mut batches = Vec::new();
    for part in handout.parts().filter(|part| part.filter() == tag) {
        let names = part.tests.iter().map(|it| handout.edition.test_name(part.lab, it.name));
        batches.extend(names.map(|name| one_run(part.lab.package, &name, None)));
    }
    batches
}

fn progress(handout: &Handout, root: &Path, batches: &[Batch]) -> Progress {
    Progress::new(handout, root, batches.to_vec(), SkipList::read(root, root))
}

#[test]
fn the_failure_of_a_replaced_test_leaves_the_status() {
    let batches = [
        one_run("raft", "late_append_refusal_X", Some("two leaders")),
        one_run("raft", "append_terms_X", None),
    ];
    let progress = progress(&Handout::of_all_labs(), &handout::kit().unwrap(), &batches);
    let table = status_table(&progress);
    let row = table.lines().find(|row| row.starts_with("raft _X")).unwrap();
    assert!(row.contains("1 of 1") && !row.contains("of 2"), "{row}");
}

#[test]
fn the_status_counts_the_runs_that_pass_with_a_warning() {
    let warned = |test, is_broken_rule, seed: &str| {
        let mut batch = one_run("raft", test, None);
        let text = format!("wrong in {test}");
        let replay = format!("repeat {seed}");
        batch.warnings.push(WarnedRuns {
            is_broken_rule,
            runs: 1,
            seed: seed.into(),
            text,
            replay,
        });
        batch
    };
    let batches = [
        warned("backup_2B", true, "0x10"),
        warned("rejoin_2B", true, "0x9"),
        warned("split_vote_X", false, "0x1"),
    ];
    let progress = progress(&Handout::of_all_labs(), &handout::kit().unwrap(), &batches);
    let rule = "warning: 2 runs passed with a broken rule in raft\n    \
                seed 0x9: wrong in rejoin_2B\n    repeat 0x9\n";
    let other = "warning: 1 run passed with a warning in raft\n";
    let status = status_table(&progress);
    let advice = progress.advice();
    assert!(status.contains(rule) && status.contains(other), "{status}");
    assert!(advice.contains(rule) && !advice.contains(other), "{advice}");
}

#[test]
fn the_status_ignores_the_failure_of_a_challenge() {
    let mut challenge = one_run("shardkv", "", Some("too large"));
    challenge.test = "challenges::deletion_with_crashes_X".to_owned();
    let batches = [challenge, one_run("shardkv", "random_walk_X", None)];
    let progress = progress(&Handout::of_all_labs(), &handout::kit().unwrap(), &batches);
    let table = status_table(&progress);
    let row = table.lines().find(|row| row.starts_with("shardkv _X")).unwrap();
    assert!(row.contains("1 of 1") && !row.contains("of 2"), "{row}");
}

#[test]
fn a_torture_test_waits_for_the_parts_that_it_needs() {
    for (year, lab, finished, allowed, waiting) in [
        (2026, "raft", "3A", "late_vote_X", "late_append_X"),
        (2026, "raft", "3A", "one_server_elects_X", "one_server_commits_X"),
        (2026, "raft", "3A 3B", "one_server_commits_X", "one_server_X"),
        (2023, "raft", "2A 2C 2D", "late_vote_X", "late_append_X"),
        (2020, "raft", "2A 2B 2C 3A", "figure_8_X", "late_snapshot_X"),
        (2020, "raft", "2A 2B 2C 3A 3B", "late_snapshot_X", ""),
        (2024, "kvraft", "4A", "walk_X", "short_logs_X"),
        (2024, "shardkv", "5A", "", "random_walk_X"),
        (2024, "shardkv", "5A 5B", "random_walk_X", "deletion_with_crashes_X"),
    ] {
        let edition = Edition::of(year).unwrap();
        let handout = Handout { edition, labs: edition.labs().collect(), solved: Vec::new() };
        let batches =
            Vec::from_iter(finished.split(' ').flat_map(|it| passing_batches(&handout, it)));
        let progress = progress(&handout, &handout::kit().unwrap(), &batches);
        let torture = progress.suites.iter().find(|it| it.package == lab).unwrap();
        let has = |name| torture.tests.iter().any(|test| test.name == name);
        assert!((allowed.is_empty() || has(allowed)) && !has(waiting), "{year} {finished}");
    }
}

#[test]
fn the_next_step_names_the_first_test_that_fails() {
    for (year, lab, tag, first) in [
        (2020, "raft", "2B", "basic_agree_2B"),
        (2018, "raft", "2B", "basic_agree_2B"),
        (2026, "raft", "3C", "persist_1_3C"),
        (2014, "pbservice", "2B", "basic_fail_2B"),
        (2013, "kvpaxos", "3B", "basic_3B"),
        (2013, "paxos-shardmaster", "4A", "basic_4A"),
        (2015, "paxos-shardkv", "4B", "basic_4B"),
    ] {
        let folder = tempfile::tempdir().unwrap();
        let edition = Edition::of(year).unwrap();
        let labs = edition.choose(&[lab.to_owned()]).unwrap();
        let handout = Handout { edition, labs, solved: Vec::new() };
        let mut batches = Vec::new();
        for part in handout.parts() {
            let failure = (part.filter() == tag).then_some("wrong");
            for test in &part.tests {
                let name = edition.test_name(part.lab, test.name);
                batches.push(one_run(part.lab.package, &name, failure));
            }
        }
        let text = progress(&handout, folder.path(), &batches).advice();
        assert!(text.contains(&format!("\n  {first} fails")), "{year}: {text}");
    }
}

#[test]
fn the_parts_of_two_labs_alternate_as_in_the_course() {
    let folder = tempfile::tempdir().unwrap();
    for year in [2025, 2026] {
        let edition = Edition::of(year).unwrap();
        let labs = edition.choose(&["kvraft1".to_owned()]).unwrap();
        let handout = Handout { edition, labs, solved: vec!["kvsrv1", "raft"] };
        let mut batches = passing_batches(&handout, "4A");
        batches.push(one_run("rsm", "snapshot_4C", Some("not written yet")));
        let after_4a = progress(&handout, folder.path(), &batches);
        let text = after_4a.advice();
        assert!(text.starts_with("next:") && text.contains("-p kvraft1 4B"), "{text}");
        assert!(after_4a.unlocked_tests("rsm").iter().all(|it| it.name.ends_with("4A")));
        assert_eq!(after_4a.packages(), ["kvsrv1", "raft", "rsm", "kvraft1"]);
        assert_eq!(status_table(&after_4a).matches("rsm _X").count(), 1);

        batches.extend(passing_batches(&handout, "4B"));
        let text = progress(&handout, folder.path(), &batches).advice();
        assert!(text.contains("-p rsm 4C"), "{text}");
    }
}

#[test]
fn a_skip_holds_for_one_part_and_fresh_failures_come_first() {
    let folder = tempfile::tempdir().unwrap();
    let edition = Edition::of(2023).unwrap();
    let labs = edition.choose(&["raft".to_owned()]).unwrap();
    let handout = Handout { edition, labs, solved: Vec::new() };
    fs::create_dir_all(folder.path().join("raft/tests")).unwrap();
    fs::write(folder.path().join("raft/tests/a.rs"), "#[test]\nfn late_vote_X() {}").unwrap();
    let state = |batches: &[Batch]| progress(&handout, folder.path(), batches);
    let mut batches = passing_batches(&handout, "2A");
    state(&batches).skip_failures().unwrap();
    batches.push(one_run("raft", "late_vote_X", Some("not yet implemented: 2A: vote")));
    assert!(state(&batches).pending_suite().is_some(), "it had not run");
    for tag in ["2B", "2C", "2D"] {
        state(&batches).skip_failures().unwrap();
        assert!(state(&batches).advice().starts_with("note: raft has failed late_vote_X\n"));
        batches.extend(passing_batches(&handout, tag));
        assert!(state(&batches).pending_suite().is_some(), "{tag}");
    }
    state(&batches).skip_failures().unwrap();
    assert!(state(&batches).advice().contains("done, but you have skipped late_vote_X"));

    let mut stale = one_run("raft", "initial_election_2A", Some("old"));
    stale.began = SystemTime::UNIX_EPOCH;
    let text = state(&[stale, one_run("raft", "re_election_2A", Some("new"))]).advice();
    assert!(text.contains("\n  re_election_2A fails") && !text.contains("old"), "{text}");
}

#[test]
fn the_next_step_follows_the_student() {
    // A workspace of 2024, in which Raft has the parts 3A to 3D.
    let folder = tempfile::tempdir().unwrap();
    let edition = Edition::of(2024).unwrap();
    let labs = edition.choose(&["kvsrv", "raft"].map(str::to_owned)).unwrap();
    let handout = Handout { edition, labs, solved: Vec::new() };
    fs::create_dir_all(folder.path().join("raft/src")).unwrap();
    let state = |batches: &[Batch]| progress(&handout, folder.path(), batches);
    let next = |batches: &[Batch]| state(batches).advice();

    let text = next(&[]);
    assert!(text.starts_with("next: A key/value server, part 2\n  read:"), "{text}");
    assert!(text.contains("cargo test -p kvsrv 2\n"), "{text}");

    // The student has skipped the first lab, and has run one of the three tests of 3A.
    let mut batches = vec![one_run("raft", "re_election_3A", None)];
    assert!(next(&batches).starts_with("next: Raft, part 3A\n  read:"));
    batches.extend(passing_batches(&handout, "3A"));
    let text = next(&batches);
    assert!(text.starts_with("next: Raft, part 3B\n  read:       book/src/labs/raft-2b.md\n"));
    let table = points_table(&state(&batches).parts).replace(' ', "");
    assert!(table.contains("|raft3A|12|12|\n|raft3B|0|20|\n") && table.ends_with("|all|12|200|\n"));
    let mut harder = batches.clone();
    harder.extend([one_run("raft", "walk_X", Some("lost")), one_run("raft", "stalls_X", None)]);
    let table = status_table(&state(&harder));
    let table = table.replace(' ', "");
    assert!(table.contains("\nkvsrv_Xnotrunyet\nraft3A3of3"), "{table}");
    assert!(table.contains("\nraft3Dnotrunyet\nraft_X1of21of2--\n"), "{table}");
    let after =
        |failure| next(&[&batches[..], &[one_run("raft", "backup_3B", Some(failure))]].concat());
    let text = after("not yet implemented: 3B: append; read a");
    assert!(text.contains("part 3B\n  write:      3B: append\n"));
    let text = after("no leader");
    assert!(text.contains("  backup_3B fails in 1 of 1 runs: no leader\n  repeat it:"));

    assert!(!text.contains("view:") && !text.contains("search"), "{text}");
    let mut finding = record::Finding::default();
    finding.lacks_view = true;
    finding.shared_static = Some("IDS (a.rs:1)".to_owned());
    let mut blind = one_run("raft", "backup_3B", Some(""));
    blind.failures[0] = Failure::new(0, "", None, String::new(), finding);
    let text = next(&[&batches[..], &[blind]].concat());
    assert!(text.contains("\n  view:       add the log's terms"), "{text}");
    assert!(text.contains("share the static IDS (a.rs:1)"), "{text}");
    let earlier = |failure| {
        next(
            &[
                &batches[..],
                &[one_run("kvsrv", "basic_2", failure), one_run("raft", "re_election_3A", None)],
            ]
            .concat(),
        )
    };
    assert!(earlier(Some("lost")).starts_with("note: kvsrv has failed basic_2\n  repeat it:"));
    assert!(earlier(Some("not yet implemented: 2: get")).starts_with("next: Raft"));

    batches.extend(["3B", "3C", "3D"].iter().flat_map(|tag| passing_batches(&handout, tag)));
    assert!(next(&batches).starts_with("next: A key/value server, part 2\n"));
    batches.extend(passing_batches(&handout, "2"));
    assert!(next(&batches).starts_with("all parts are done"));

    batches[0].unknown = 1;
    let text = next(&batches);
    assert!(text.starts_with("raft 3A: 1 check could not be decided; such a run"), "{text}");
    assert!(text.contains("\nall parts are done"), "{text}");

    let change = |name: &str| {
        let file = fs::File::create(folder.path().join(name)).unwrap();
        file.set_modified(SystemTime::now() + Duration::from_mins(10)).unwrap();
    };
    change("raft/src/.raft.rs.swp");
    change("raft/src/.#raft.rs");
    assert!(next(&batches).contains("all parts are done"));
    change("raft/src/raft.rs");
    assert!(next(&batches).contains("Raft, part 3A\n  its tests passed before"));
    let table = points_table(&state(&batches).parts);
    let note = "|\n\nraft 3A: 3 of its tests ran before your last change, which gives no \
                points; run `cargo test -p raft 3A`\n";
    assert!(table.contains(note) && !table.contains("kvsrv 2:"), "{table}");
}
