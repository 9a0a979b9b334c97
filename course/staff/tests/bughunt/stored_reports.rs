//! Checks the size of each stored failure report of this repository.

use std::fs;

/// The most rows of a report, without its footer.
const MAX_ROWS: usize = 36;

/// The reports that are taller, and their rows.
const EXCEPTIONS: &[(&str, usize)] = &[
    ("raft/applier-stops", 43),
    ("raft/raft-2a:16", 43),
    ("raft/raft-2b:2-no-views", 41),
    ("raft/raft-2b:6-no-views", 46),
    ("raft/raft-2b:7-no-views", 52),
    ("raft/raft-2c:3-no-views", 46),
    ("raft/wrong-reply-term", 39),
    ("shardkv/shardkv:19", 51),
    ("shardkv/shardkv:5-no-views", 41),
    ("shardkv/shardkv:6", 38),
    ("shardkv/shardkv:7-no-views", 38),
    ("shardkv1/maybe-after-wrong-group", 38),
    ("shardkv1/shardkv1:1-no-views", 39),
    ("shardkv1/shardkv1:2-no-views", 41),
];

#[test]
fn each_stored_report_fits_80_columns_and_36_rows_or_is_listed() {
    let mut taller = Vec::new();
    for file in fs::read_dir("../bugs/reports").unwrap() {
        let path = file.unwrap().path();
        let lab = path.file_stem().unwrap().to_str().unwrap();
        let text = format!("\n{}", fs::read_to_string(&path).unwrap());
        for case in text.split("\ncase ").skip(1) {
            let rows = Vec::from_iter(case.lines().filter_map(|line| line.strip_prefix("  ")));
            for row in rows.iter().filter(|row| !row.contains(" cargo ")) {
                assert!(row.chars().count() <= 80, "{row}");
            }
            let height = rows.iter().take_while(|row| !row.starts_with("seed 0x")).count();
            // Cargo's error and the prompt follow a report on a terminal of 24 rows.
            assert!(lab != "mapreduce" || rows.len() <= 22, "taller than a screen: {case}");
            if height > MAX_ROWS {
                let name = case.split(' ').next().unwrap();
                taller.push((format!("{lab}/{name}"), height));
            }
        }
    }
    taller.sort();
    let taller = Vec::from_iter(taller.iter().map(|(name, rows)| (name.as_str(), *rows)));
    assert_eq!(taller, EXCEPTIONS, "the reports with more than {MAX_ROWS} rows");
}
