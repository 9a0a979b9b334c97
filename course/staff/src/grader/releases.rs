//! Tests that the grader still reads the archives and points tables of earlier releases.

use std::path::{Path, PathBuf};

use catalog::edition::Edition;
use scripts::lab::handin::submission::Submission;
use toolbox::runner::workspace::Test;

use super::points::Points;

fn release_fixture(name: &str) -> PathBuf {
    handout::kit().unwrap().join("scripts/tests/releases").join(name)
}

#[test]
fn an_archive_has_its_year_and_all_its_code() {
    let code = Submission::open(&release_fixture("5b7197e4/kvsrv-handin.zip")).unwrap();
    assert_eq!((code.year, code.warning()), (Some(2024), None));
    assert!(code.labs.iter().eq(["kvsrv"]));
    let sizes = [("client.rs", 1838), ("common.rs", 1001), ("lib.rs", 510), ("server.rs", 2223)];
    assert_eq!(
        Vec::from_iter(code.files.into_iter().map(|(path, text)| (path, text.len()))),
        sizes.map(|(name, size)| (Path::new("kvsrv/src").join(name), size))
    );
}

#[test]
fn legacy_points_tables_are_read() {
    let edition = Edition::of(2023).unwrap();
    let tests = [
        Test::new("raft", "figure_8_2C"),
        Test::new("mapreduce", "crash_worker_MR"),
        Test::new("shardkv", "challenge_1_delete_4B"),
    ];
    for (release, expected) in [("ec1a568", [5.0, 40.0, 5.0]), ("5b7197e4", [5.0, 40.0, 0.0])] {
        let points =
            Points::read(Some(&release_fixture(release).join("points.toml")), edition).unwrap();
        assert_eq!(
            tests.each_ref().map(|test| points.for_test(edition, test)),
            expected,
            "{release}"
        );
    }
}
