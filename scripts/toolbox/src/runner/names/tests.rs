//! Tests how names on the command line select tests.

use anyhow::Result;

use super::*;

fn sample_tests() -> Vec<Test> {
    let raft = [
        "agreement::backup_2B",
        "detection::panics",
        "election::initial_election_2A",
        "election::re_election_2A",
        "persistence::figure_8_2C",
        "persistence::figure_8_unreliable_2C",
        "persistence::persist_1_2C",
        "snapshot::snapshot_install_un_crash_2D",
        "torture::votes_survive_restarts_X",
        "variants_2025::figure_8_2025",
    ];
    let raft = raft.map(|path| ("raft", path));
    let others = [
        ("kvraft", "basic_3A"),
        ("kvsrv", "basic_2"),
        ("kvsrv", "mem_put_many_clients_2"),
        ("shardctrler", "basic_4A"),
        ("shardctrler", "config::balances"),
        ("shardkv", "static_shards_4B"),
        ("shardkv", "concurrent_3_4B"),
        ("shardkv", "challenge_1_delete_4B"),
        ("mapreduce", "crash_MR"),
        ("mapreduce-library", "splitting::one_failure_1D"),
        ("rsm", "walk_X"),
        ("rsm", "basic_4A"),
        ("kvraft1", "basic_4B"),
        ("lockservice", "many_L1"),
        ("paxos", "basic_3A"),
        ("kvpaxos", "basic_3B"),
        ("diskv", "test5_disk_use_5"),
        ("diskv", "walk_X"),
    ];
    let all = raft.into_iter().chain(others);
    all.map(|(package, path)| Test::new(package, path)).collect()
}

fn years(chosen: Option<u16>) -> Years {
    Years::new(None, chosen)
}

fn try_resolve(names: &[&str], year: Option<u16>) -> Result<Vec<String>> {
    let names: Vec<String> = names.iter().map(|&name| name.to_owned()).collect();
    let tests = select(&names, years(year), &sample_tests())?;
    Ok(tests.iter().map(|test| format!("{} {}", test.package, test.name())).collect())
}

fn resolve(name: &str) -> Vec<String> {
    try_resolve(&[name], None).unwrap()
}

fn resolve_in_year(year: u16, name: &str) -> Vec<String> {
    try_resolve(&[name], Some(year)).unwrap()
}

#[test]
fn parts_and_labs_are_found() {
    assert_eq!(resolve("2A"), ["raft initial_election_2A", "raft re_election_2A"]);
    assert_eq!(resolve("2").len(), 7);
    assert_eq!(resolve("raft"), resolve("2"));
    assert_eq!(resolve("all").len(), 22, "course tests have a tag; two of the tests have none");
    assert_eq!(resolve("shardmaster"), ["shardctrler basic_4A"]);
    assert_eq!(resolve("1"), ["mapreduce crash_MR"]);
    assert_eq!(resolve("3"), ["kvraft basic_3A"]);
    assert_eq!(resolve("2025"), ["raft figure_8_2025"]);
    assert_eq!(resolve("kvsrv"), ["kvsrv basic_2", "kvsrv mem_put_many_clients_2"]);
}

#[test]
fn names_of_2024_are_found() {
    let tests = [
        Test::new("raft", "persistence::figure_8_3C"),
        Test::new("kvraft", "basic_4A"),
        Test::new("shardkv", "static_shards_5A"),
        Test::new("shardkv", "join_leave_5B"),
    ];
    let selected = |name: &str| -> Vec<String> {
        let found = select(&[name.to_owned()], Years::new(Some(2024), None), &tests).unwrap();
        found.iter().map(|test| test.name().to_owned()).collect()
    };
    assert_eq!(selected("3C"), ["figure_8_3C"]);
    assert_eq!(selected("TestFigure83C"), ["figure_8_3C"]);
    assert_eq!(selected("4A"), ["basic_4A"]);
    assert_eq!(selected("5A"), ["static_shards_5A"]);
    assert_eq!(selected("shardkv"), ["static_shards_5A", "join_leave_5B"]);
}

#[test]
fn torture_tests_are_selected_apart_from_the_course() {
    assert_eq!(resolve("X"), ["raft votes_survive_restarts_X", "rsm walk_X", "diskv walk_X"]);
    assert_eq!(resolve("raft:X"), ["raft votes_survive_restarts_X"]);
    assert_eq!(resolve("everything").len(), resolve("all").len() + resolve("X").len());
    assert_eq!(resolve("raft:everything").len(), resolve("raft").len() + 1);
    assert_eq!(resolve("raft:persistence::figure_8_2C"), resolve("persistence::figure_8_2C"));
    assert_eq!(resolve("raftkv:all"), resolve("kvraft"));
    assert_eq!(resolve_in_year(2024, "raft:3A"), resolve("2A"));
    let error = try_resolve(&["raft:figre_8_2C"], None).unwrap_err().to_string();
    let expected = "no test matches `raft:figre_8_2C`; the nearest names: figure_8_2C";
    assert!(error.starts_with(expected), "{error}");
    assert!(try_resolve(&["kvraft:X"], None).is_err());
}

#[test]
fn the_year_sets_the_lab_numbers() {
    assert_eq!(resolve_in_year(2024, "3A"), resolve("2A"));
    assert_eq!(resolve_in_year(2024, "3"), resolve("raft"));
    assert_eq!(resolve_in_year(2024, "4A"), ["kvraft basic_3A"]);
    assert_eq!(resolve_in_year(2024, "2"), resolve("kvsrv"));
    assert_eq!(resolve_in_year(2024, "5"), [resolve("4A"), resolve("4B")].concat());
    assert_eq!(resolve_in_year(2024, "5A"), ["shardctrler basic_4A", "shardkv static_shards_4B"]);
    assert_eq!(
        resolve_in_year(2024, "5B"),
        ["shardkv concurrent_3_4B", "shardkv challenge_1_delete_4B"]
    );
}

#[test]
fn old_course_names_are_found() {
    for name in ["TestMemPutMany", "TestMemPutMany2", "TestMemPutManyClients"] {
        assert_eq!(resolve(name), ["kvsrv mem_put_many_clients_2"], "{name}");
    }
    assert_eq!(resolve("TestChallenge1Concurrent"), ["shardkv concurrent_3_4B"]);
    assert_eq!(resolve("TestChallenge1Delete"), ["shardkv challenge_1_delete_4B"]);
    assert_eq!(resolve("TestStaticShards"), resolve("TestStaticShards5A"));
    assert_eq!(resolve("TestBasic"), ["kvraft basic_3A", "shardctrler basic_4A"]);
    assert_eq!(resolve_in_year(2015, "TestBasic"), ["paxos basic_3A", "kvpaxos basic_3B"]);
    assert_eq!(resolve("Test5DiskUse"), ["diskv test5_disk_use_5"]);
}

#[test]
fn names_in_rust_and_go_are_found() {
    for name in [
        "figure_8_2C",
        "persistence::figure_8_2C",
        "TestFigure82C",
        "TestFigure83C",
        "TestFigure8",
        "figure_8",
    ] {
        assert_eq!(resolve(name), ["raft figure_8_2C"], "{name}");
    }
    assert_eq!(resolve("TestFigure8Unreliable3C"), ["raft figure_8_unreliable_2C"]);
    assert_eq!(resolve("TestPersist12C"), ["raft persist_1_2C"]);
    assert_eq!(resolve("TestSnapshotInstallUnCrash2D"), ["raft snapshot_install_un_crash_2D"]);
    assert_eq!(resolve("For2023TestBackup2B"), ["raft backup_2B"]);
    assert_eq!(resolve("panics"), ["raft panics"]);
    assert_eq!(resolve_in_year(2024, "TestBasic4A"), ["kvraft basic_3A"]);
    assert_eq!(resolve_in_year(2024, "TestBasic2"), ["kvsrv basic_2"]);
}

#[test]
fn a_test_named_twice_runs_once() {
    let names = try_resolve(&["TestReElection2A", "2A"], None).unwrap();
    assert_eq!(names, ["raft re_election_2A", "raft initial_election_2A"]);
}

#[test]
fn an_unknown_name_is_reported_with_the_nearest_names() {
    let error = try_resolve(&["2A", "figre_8_2C"], None).unwrap_err().to_string();
    assert!(error.starts_with("no test matches `figre_8_2C`; the nearest names: figure_8_2C"));
    let error = try_resolve(&["elect"], None).unwrap_err().to_string();
    assert!(error.contains("`elect`; the nearest names: re_election_2A, initial_"), "{error}");
    let error = try_resolve(&["6B"], None).unwrap_err().to_string();
    assert!(error.starts_with("no test matches `6B`; the nearest"), "{error}");
    let error = try_resolve(&["2A"], Some(2024)).unwrap_err().to_string();
    assert_eq!(error, "no test matches `2A` in 2024; try --year 2023");
    let error = try_resolve(&["5"], None).unwrap_err().to_string();
    assert_eq!(error, "no test matches `5` in 2023; try --year 2024 or 2015");
}

#[test]
fn a_year_selects_its_labs() {
    let of_2015 = [
        "mapreduce-library one_failure_1D",
        "paxos basic_3A",
        "kvpaxos basic_3B",
        "diskv test5_disk_use_5",
    ];
    assert_eq!(resolve_in_year(2015, "all"), of_2015);
    assert_eq!(resolve_in_year(2015, "3A"), ["paxos basic_3A"]);
    assert_eq!(resolve_in_year(2015, "5"), ["diskv test5_disk_use_5"]);
    assert_eq!(resolve_in_year(2015, "X"), ["diskv walk_X"]);
    assert_eq!(resolve_in_year(2015, "everything").len(), 5);
    assert_eq!(resolve_in_year(2013, "1"), ["lockservice many_L1"]);
    assert_eq!(resolve("L1"), ["lockservice many_L1"]);
    assert_eq!(resolve_in_year(2017, "1"), ["mapreduce-library one_failure_1D"]);
    assert_eq!(resolve_in_year(2026, "4"), ["rsm basic_4A", "kvraft1 basic_4B"]);
    assert_eq!(resolve_in_year(2026, "X"), ["raft votes_survive_restarts_X", "rsm walk_X"]);
    assert_eq!(resolve("rsm"), ["rsm basic_4A"]);
}

#[test]
fn a_part_has_the_tests_of_its_year() {
    let of_2026 = ["raft figure_8_unreliable_2C", "raft figure_8_2025"];
    assert_eq!(resolve_in_year(2026, "3C"), of_2026);
    assert_eq!(resolve_in_year(2026, "TestFigure83C"), ["raft figure_8_2025"]);
    assert_eq!(resolve_in_year(2026, "raft1"), resolve_in_year(2026, "3"));
    assert!(!resolve_in_year(2020, "raft").iter().any(|test| test.ends_with("2D")));
}

#[test]
fn a_workspace_has_other_names_for_the_same_tests() {
    let tests = [
        ("raft", "persistence::figure_8_OTHER"),
        ("raft", "variants_2025::figure_8_3C"),
        ("raft", "mine::restart_3C"),
        ("kvsrv1", "service::reliable_put_2"),
        ("kvsrv1", "lock::reliable_basic_2"),
        ("mapreduce", "course::wc_MR"),
    ];
    let tests = tests.map(|(package, path)| Test::new(package, path));
    for (name, expected) in [
        ("3C", "figure_8_3C restart_3C"),
        ("raft1", "figure_8_3C restart_3C"),
        ("OTHER", "figure_8_OTHER"),
        ("TestFigure82C", "figure_8_3C"),
        ("2025", "figure_8_3C"),
        ("variants_2025::figure_8_2025", "figure_8_3C"),
        ("lock1", "reliable_basic_2"),
        ("mr:TestWc", "wc_MR"),
    ] {
        let found = select(&[name.to_owned()], Years::new(Some(2026), None), &tests).unwrap();
        assert_eq!(found.iter().map(Test::name).collect::<Vec<_>>().join(" "), expected);
    }
}

fn resolve_fragment(name: &str, year: Option<u16>) -> Result<String> {
    let found = select_fuzzy(&[name.to_owned()], years(year), &sample_tests())?;
    Ok(Vec::from_iter(found.iter().map(Test::name)).join(" "))
}

#[test]
fn unmatched_names_fall_back_to_substrings() {
    for (name, year, expected) in [
        ("Persist", None, "persist_1_2C"),
        ("elect", None, "initial_election_2A re_election_2A"),
        ("TestRe_El", None, "re_election_2A"),
        ("Figure", None, "figure_8_2C figure_8_unreliable_2C"),
        ("Figure", Some(2026), "figure_8_unreliable_2C figure_8_2025"),
        ("Figure8", None, "figure_8_2C"),
        ("Unreliable3C", Some(2024), "figure_8_unreliable_2C"),
        ("raft:Cras", None, "snapshot_install_un_crash_2D"),
        ("survive", None, "votes_survive_restarts_X"),
    ] {
        assert_eq!(resolve_fragment(name, year).unwrap(), expected, "{name}");
    }
    for name in ["", "Test", "___", "5", "TestElection", "kvraft:Persist"] {
        assert!(resolve_fragment(name, None).is_err(), "{name}");
    }
}
