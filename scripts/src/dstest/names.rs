//! Finds the tests for the names that a user writes.
//!
//! | argument | meaning |
//! |---|---|
//! | `all` | the course's tests of every lab, or of the labs of `--year` |
//! | `raft`, `2` | all parts of a lab |
//! | `2A` | a part; `--year` sets the year whose numbers count |
//! | `X` | our torture tests |
//! | `everything` | both: `all` and `X` |
//! | `2025` | tests that end in this word |
//! | `raft:X`, `raft:2025` | the tests of the package `raft` that `X` or `2025` selects |
//! | `figure_8_2C`, `persistence::figure_8_2C` | the name in Rust |
//! | `TestFigure82C`, `TestFigure83C`, `TestFigure8` | the name in Go, of any year |
//!
//! An argument must be a whole name or the whole last word of a name. (In contrast,
//! `cargo test` accepts a part of a name and is case-sensitive: `cargo test figure_8`
//! also runs `figure_8_unreliable_2C`, and `cargo test 2a` runs nothing.)

use std::collections::BTreeSet;

use super::workspace::Test;
use handout::course::{self, PARTS, Part, USUAL_YEAR};

/// The number of names that the error for an unknown name suggests.
const SUGGESTED: usize = 4;

/// The last word in the names of our torture tests.
const TORTURE: &str = "X";

/// The years of the course that decide what a name means.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Years {
    /// The year whose tags the names of the tests have.
    pub(crate) of_tests: u16,
    /// The year that the user has chosen. Without it, a tag means what it meant in
    /// `of_tests`, and `all` selects the labs of all years.
    pub(crate) chosen: Option<u16>,
}

impl Years {
    /// Returns the year whose numbers the user's names have.
    fn of_names(self) -> u16 {
        self.chosen.unwrap_or(self.of_tests)
    }

    /// Returns the part of the course that a test belongs to.
    fn part_of(self, test: &Test) -> Option<&'static Part> {
        let mut parts = course::parts(&test.package);
        parts.find(|part| part.has_test(test.last_word(), self.of_tests))
    }

    /// Returns the name of a test's part in a year.
    fn tag_of(self, test: &Test, year: u16) -> Option<&'static str> {
        self.part_of(test)?.tag_of(test.first_words(), year)
    }

    /// Returns whether a package belongs to the labs that `all` selects.
    fn include(self, package: &str) -> bool {
        self.chosen.is_none_or(|year| course::has_lab(year, package))
    }
}

/// Returns the tests that the names select, in the order of the names. If several names
/// select the same test, the test appears once.
///
/// The error is a message about the first name that matches nothing.
pub(crate) fn select(names: &[String], years: Years, tests: &[Test]) -> Result<Vec<Test>, String> {
    let mut chosen = BTreeSet::new();
    let mut selected = Vec::new();
    for name in names {
        let found = find(name, years, tests);
        if found.is_empty() {
            return Err(unknown(name, years, tests));
        }
        let new = found.into_iter().filter(|test| chosen.insert((&test.package, &test.path)));
        selected.extend(new.cloned());
    }
    Ok(selected)
}

/// Returns the packages that can contain the tests of a name. dstest need not build the
/// other labs. Returns `None` if any package can contain the tests.
pub(crate) fn packages(name: &str, years: Years) -> Option<BTreeSet<&str>> {
    if let (Some(package), _) = split(name) {
        return Some(BTreeSet::from([package]));
    }
    let of = |wanted: &dyn Fn(&Part) -> bool| -> BTreeSet<&str> {
        PARTS.iter().filter(|part| wanted(part)).map(|part| part.package).collect()
    };
    // Without a year, packages that are no labs may also have torture tests.
    let is_group =
        name == "all" || years.chosen.is_some() && ["everything", TORTURE].contains(&name);
    let by_lab = of(&|part| {
        is_group && years.include(part.package) || part.package == course::package(name)
    });
    let by_part =
        of(&|part| part.tags(years.of_names()).any(|tag| course::is_tag_or_lab(name, tag)));
    let by_tag = of(&|part| {
        part.all_tags().chain([part.word]).any(|tag| {
            // A digit at the end of a Go name may be a part of the name.
            course::is_tag_or_lab(name, tag) || tag.len() == 2 && name.ends_with(tag)
        })
    });
    [by_lab, by_part, by_tag].into_iter().find(|packages| !packages.is_empty())
}

/// Returns whether a test of this repository is one of the course's tests.
pub(crate) fn is_of_course(test: &Test) -> bool {
    Years { of_tests: USUAL_YEAR, chosen: None }.part_of(test).is_some()
}

/// Returns whether a test is one of our torture tests.
pub(crate) fn is_torture(test: &Test) -> bool {
    test.last_word() == TORTURE
}

/// Splits `raft:X` into a package and a name in this package. `a::b` is a path in Rust.
fn split(name: &str) -> (Option<&str>, &str) {
    match name.split_once(':') {
        Some((package, name)) if !name.starts_with(':') => (Some(course::package(package)), name),
        _ => (None, name),
    }
}

/// Returns the tests that a name selects. A name can have several meanings, such as a
/// lab, a part or a test. Tries the meanings from the widest to the narrowest, and uses
/// the first that matches a test.
fn find<'a>(name: &str, years: Years, tests: &'a [Test]) -> Vec<&'a Test> {
    let (only, name) = split(name);
    let year = years.of_names();
    let in_group = |test: &Test| only.is_some() || years.include(&test.package);
    let package = course::package(name);
    let of_lab = |test: &Test| match (package, years.part_of(test)) {
        ("everything", None) => is_torture(test) && in_group(test),
        ("all" | "everything", Some(part)) => {
            only.is_some() || years.chosen.is_none_or(|year| part.tag(year).is_some())
        }
        (package, Some(_)) => package == test.package,
        (_, None) => false,
    };
    let called =
        |test: &Test| years.tag_of(test, year).is_some_and(|tag| course::is_tag_or_lab(name, tag));
    let is_tag = PARTS.iter().flat_map(Part::all_tags).any(|tag| tag == name);
    let last_word =
        |test: &Test| name == test.last_word() && !is_tag && (name != TORTURE || in_group(test));
    let in_rust = |test: &Test| name == test.path || name == test.name();
    let in_go = |test: &Test| go_name(test, years, year) == Some(normalize(name));
    let in_go_of_another_year = |test: &Test| {
        course::last_years().any(|year| go_name(test, years, year) == Some(normalize(name)))
    };
    let of_old = |test: &Test| has_old_name(test, name);
    let untagged = |test: &Test| {
        years.part_of(test).is_some() && normalize(test.first_words()) == normalize(name)
    };
    let untagged_in_year = |test: &Test| years.tag_of(test, year).is_some() && untagged(test);
    let meanings: [&dyn Fn(&Test) -> bool; 9] = [
        &of_lab,
        &called,
        &last_word,
        &in_rust,
        &in_go,
        &in_go_of_another_year,
        &of_old,
        &untagged_in_year,
        &untagged,
    ];
    let tests_of = |meaning: &&dyn Fn(&Test) -> bool| -> Vec<&Test> {
        let searched = tests.iter().filter(|test| only.is_none_or(|only| only == test.package));
        searched.filter(|test| meaning(test)).collect()
    };
    meanings.iter().map(tests_of).find(|found| !found.is_empty()).unwrap_or_default()
}

/// Returns whether the course once had another name for a test, and it is this one.
fn has_old_name(test: &Test, name: &str) -> bool {
    course::old_names(&test.package, test.name()).any(|old| normalize(old) == normalize(name))
}

/// Reduces a name to the form that Go and Rust share: `TestFigure82C` and `figure_8_2C`
/// become `figure82c`, and both `Test5DiskUse` and `test5_disk_use` become `5diskuse`. Also
/// removes `For2023`, because in 2022 some tests had names such as
/// `For2023TestFollowerFailure2B`.
fn normalize(name: &str) -> String {
    let name = name.replace('_', "").to_ascii_lowercase();
    let name = name.strip_prefix("for2023").unwrap_or(&name);
    name.strip_prefix("test").unwrap_or(name).to_owned()
}

/// Returns a test's normalized name with the tag of a year, or `None` if the year does not
/// have the test. Some of the course's tests have no tag in Go; these tests match by their
/// names alone.
fn go_name(test: &Test, years: Years, year: u16) -> Option<String> {
    if years.part_of(test).is_none() {
        return Some(normalize(test.name()));
    }
    let tag = years.tag_of(test, year)?;
    Some(normalize(test.first_words()) + &tag.to_ascii_lowercase())
}

/// Returns the error for a name that matches nothing.
fn unknown(name: &str, years: Years, tests: &[Test]) -> String {
    let has_tests =
        |year: &u16| !find(name, Years { chosen: Some(*year), ..years }, tests).is_empty();
    let other: Vec<String> =
        course::last_years().filter(has_tests).map(|year| year.to_string()).collect();
    let year = years.of_names();
    match &other[..] {
        [] => {}
        [other] => return format!("no test matches `{name}` in {year}; try --year {other}"),
        [others @ .., last] => {
            let others = others.join(", ");
            return format!("no test matches `{name}` in {year}; try --year {others} or {last}");
        }
    }
    let mut known = BTreeSet::from(["all", "everything", TORTURE]);
    for test in tests {
        known.extend([test.package.as_str(), test.name()]);
        known.extend(years.tag_of(test, year));
    }
    let wanted = normalize(split(name).1);
    let distance = |known: &&str| strsim::damerau_levenshtein(&wanted, &normalize(known));
    let mut nearest: Vec<&str> = known.into_iter().collect();
    nearest.sort_by_key(distance);
    nearest.truncate(SUGGESTED);
    format!("no test matches `{name}`; the nearest names: {}", nearest.join(", "))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn tests() -> Vec<Test> {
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
            ("mapreduce-library", "one_failure_1D"),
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
        Years { of_tests: USUAL_YEAR, chosen }
    }

    fn selected(names: &[&str], year: Option<u16>) -> Result<Vec<String>, String> {
        let names: Vec<String> = names.iter().map(|&name| name.to_owned()).collect();
        let tests = select(&names, years(year), &tests())?;
        Ok(tests.iter().map(|test| format!("{} {}", test.package, test.name())).collect())
    }

    fn usual(name: &str) -> Vec<String> {
        selected(&[name], None).unwrap()
    }

    fn in_year(year: u16, name: &str) -> Vec<String> {
        selected(&[name], Some(year)).unwrap()
    }

    #[test]
    fn parts_and_labs_are_found() {
        assert_eq!(usual("2A"), ["raft initial_election_2A", "raft re_election_2A"]);
        assert_eq!(usual("2").len(), 7);
        assert_eq!(usual("raft"), usual("2"));
        assert_eq!(usual("all").len(), 22, "course tests have a tag; two of the tests have none");
        assert_eq!(usual("shardmaster"), ["shardctrler basic_4A"]);
        assert_eq!(usual("1"), ["mapreduce crash_MR"]);
        assert_eq!(usual("3"), ["kvraft basic_3A"]);
        assert_eq!(usual("2025"), ["raft figure_8_2025"]);
        assert_eq!(usual("kvsrv"), ["kvsrv basic_2", "kvsrv mem_put_many_clients_2"]);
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
            let years = Years { of_tests: 2024, chosen: Some(2024) };
            let found = find(name, years, &tests);
            found.into_iter().map(|test| test.name().to_owned()).collect()
        };
        assert_eq!(selected("3C"), ["figure_8_3C"]);
        assert_eq!(selected("TestFigure83C"), ["figure_8_3C"]);
        assert_eq!(selected("4A"), ["basic_4A"]);
        assert_eq!(selected("5A"), ["static_shards_5A"]);
        assert_eq!(selected("shardkv"), ["static_shards_5A", "join_leave_5B"]);
    }

    #[test]
    fn torture_tests_are_selected_apart_from_the_course() {
        assert_eq!(usual("X"), ["raft votes_survive_restarts_X", "rsm walk_X", "diskv walk_X"]);
        assert_eq!(usual("raft:X"), ["raft votes_survive_restarts_X"]);
        assert_eq!(usual("everything").len(), usual("all").len() + usual("X").len());
        assert_eq!(usual("raft:everything").len(), usual("raft").len() + 1);
        assert_eq!(usual("raft:persistence::figure_8_2C"), usual("persistence::figure_8_2C"));
        assert_eq!(usual("raftkv:all"), usual("kvraft"));
        assert_eq!(in_year(2024, "raft:3A"), usual("2A"));
        let error = selected(&["raft:figre_8_2C"], None).unwrap_err();
        let expected = "no test matches `raft:figre_8_2C`; the nearest names: figure_8_2C";
        assert!(error.starts_with(expected), "{error}");
        assert!(selected(&["kvraft:X"], None).is_err());
    }

    #[test]
    fn the_year_sets_the_lab_numbers() {
        assert_eq!(in_year(2024, "3A"), usual("2A"));
        assert_eq!(in_year(2024, "3"), usual("raft"));
        assert_eq!(in_year(2024, "4A"), ["kvraft basic_3A"]);
        assert_eq!(in_year(2024, "2"), usual("kvsrv"));
        assert_eq!(in_year(2024, "5"), [usual("4A"), usual("4B")].concat());
        assert_eq!(in_year(2024, "5A"), ["shardctrler basic_4A", "shardkv static_shards_4B"]);
        assert_eq!(
            in_year(2024, "5B"),
            ["shardkv concurrent_3_4B", "shardkv challenge_1_delete_4B"]
        );
    }

    #[test]
    fn old_course_names_are_found() {
        for name in ["TestMemPutMany", "TestMemPutMany2", "TestMemPutManyClients"] {
            assert_eq!(usual(name), ["kvsrv mem_put_many_clients_2"], "{name}");
        }
        assert_eq!(usual("TestChallenge1Concurrent"), ["shardkv concurrent_3_4B"]);
        assert_eq!(usual("TestChallenge1Delete"), ["shardkv challenge_1_delete_4B"]);
        assert_eq!(usual("TestStaticShards"), usual("TestStaticShards5A"));
        assert_eq!(usual("TestBasic"), ["kvraft basic_3A", "shardctrler basic_4A"]);
        assert_eq!(in_year(2015, "TestBasic"), ["paxos basic_3A", "kvpaxos basic_3B"]);
        assert_eq!(usual("Test5DiskUse"), ["diskv test5_disk_use_5"]);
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
            assert_eq!(usual(name), ["raft figure_8_2C"], "{name}");
        }
        assert_eq!(usual("TestFigure8Unreliable3C"), ["raft figure_8_unreliable_2C"]);
        assert_eq!(usual("TestPersist12C"), ["raft persist_1_2C"]);
        assert_eq!(usual("TestSnapshotInstallUnCrash2D"), ["raft snapshot_install_un_crash_2D"]);
        assert_eq!(usual("For2023TestBackup2B"), ["raft backup_2B"]);
        assert_eq!(usual("panics"), ["raft panics"]);
        assert_eq!(in_year(2024, "TestBasic4A"), ["kvraft basic_3A"]);
        assert_eq!(in_year(2024, "TestBasic2"), ["kvsrv basic_2"]);
    }

    #[test]
    fn a_test_named_twice_runs_once() {
        let names = selected(&["TestReElection2A", "2A"], None).unwrap();
        assert_eq!(names, ["raft re_election_2A", "raft initial_election_2A"]);
    }

    #[test]
    fn an_unknown_name_is_reported_with_the_nearest_names() {
        let error = selected(&["2A", "figre_8_2C"], None).unwrap_err();
        assert!(error.starts_with("no test matches `figre_8_2C`; the nearest names: figure_8_2C"));
        let error = selected(&["elect"], None).unwrap_err();
        assert!(error.starts_with("no test matches `elect`; "), "{error}");
        let error = selected(&["6B"], None).unwrap_err();
        assert!(error.starts_with("no test matches `6B`; the nearest"), "{error}");
        let error = selected(&["2A"], Some(2024)).unwrap_err();
        assert_eq!(error, "no test matches `2A` in 2024; try --year 2023 or 2018");
        let error = selected(&["5"], None).unwrap_err();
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
        assert_eq!(in_year(2015, "all"), of_2015);
        assert_eq!(in_year(2015, "3A"), ["paxos basic_3A"]);
        assert_eq!(in_year(2015, "5"), ["diskv test5_disk_use_5"]);
        assert_eq!(in_year(2015, "X"), ["diskv walk_X"]);
        assert_eq!(in_year(2015, "everything").len(), 5);
        assert_eq!(in_year(2013, "1"), ["lockservice many_L1"]);
        assert_eq!(usual("L1"), ["lockservice many_L1"]);
        assert_eq!(in_year(2018, "1"), ["mapreduce-library one_failure_1D"]);
        assert_eq!(in_year(2026, "4"), ["rsm basic_4A", "kvraft1 basic_4B"]);
        assert_eq!(in_year(2026, "X"), ["raft votes_survive_restarts_X", "rsm walk_X"]);
        assert_eq!(usual("rsm"), ["rsm basic_4A"]);
    }

    #[test]
    fn names_show_their_packages() {
        let of = |name, year| {
            packages(name, years(year)).map(|found| found.into_iter().collect::<Vec<_>>())
        };
        assert_eq!(of("raft", None), Some(vec!["raft"]));
        assert_eq!(of("2B", None), Some(vec!["raft"]));
        assert_eq!(of("figure_8_2C", None), Some(vec!["raft"]));
        assert_eq!(of("TestFigure8", None), None);
        assert_eq!(of("X", None), None, "every package may have torture tests");
        assert_eq!(of("rsm:X", None), Some(vec!["rsm"]));
        assert_eq!(of("3B", Some(2024)), Some(vec!["raft"]));
        assert_eq!(of("X", Some(2026)), of("all", Some(2026)));
        let of_2026 = ["kvraft1", "kvsrv1", "mapreduce", "raft", "rsm", "shardkv1"];
        assert_eq!(of("all", Some(2026)), Some(of_2026.to_vec()));
        let with_3a = ["kvraft", "paxos", "raft"];
        assert_eq!(of("TestBasic3A", None), Some(with_3a.to_vec()), "3A of any year");
    }
}
