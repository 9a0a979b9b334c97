//! Tests that a failed run costs the same points whether it panics, aborts, exits or hangs.

use std::fs;

use crate::hostile_submissions::FORGING_CODE;
use crate::submissions::Submissions;

/// The signature after which the failure is injected.
const CONSTRUCTOR_SIGNATURE: &str = "pub fn make() -> Arc<KvServer> {";

const FAILURE_MODES: [(&str, &str); 7] = [
    ("a-panic", "panic!()"),
    ("abort", "std::__private::real::process::abort()"),
    ("exit", "std::__private::real::process::exit(0)"),
    ("forged", FORGING_CODE),
    ("loop", "loop { std::hint::black_box(()); }"),
    ("memory", "let mut all = Vec::new(); loop { all.push(vec![1u8; 1 << 20]); }"),
    ("overflow", "fn f(n: u64) -> u64 { std::hint::black_box(f(n + 1)) + 1 } f(0);"),
];

#[test]
fn a_run_that_ends_its_process_costs_as_much_as_a_panic() {
    let class = Submissions::new();
    for (name, code) in FAILURE_MODES {
        class.copy(name, "plain/kvsrv");
        let mistake = format!(
            "{CONSTRUCTOR_SIGNATURE} if std::env::var(\"LAB_SEED\").unwrap() == \"0x1\" {{ {code} }}"
        );
        class.edit(name, "kvsrv/src/server.rs", CONSTRUCTOR_SIGNATURE, &mistake);
    }
    let csv = class.folder().with_file_name("grades.csv");
    let scheme = ["--year=2024", "--by-rate", "--seeds=5", "--real=0", "--memory=256"];
    let report = class.grade(
        &[&["kvsrv:unreliable_one_key_2", "--csv", csv.to_str().unwrap()], &scheme[..]].concat(),
    );
    // One of five runs fails, which costs 40 % of the 10 points.
    let grades = report["submissions"].as_array().unwrap().iter();
    let points = grades.map(|grade| (grade["name"].as_str().unwrap(), grade["points"].as_f64()));
    assert_eq!(Vec::from_iter(points), FAILURE_MODES.map(|(name, _)| (name, Some(6.0))));
    let csv = fs::read_to_string(csv).unwrap();
    let marked: Vec<_> = csv.lines().filter(|row| row.contains("FORGED")).collect();
    assert!(matches!(marked[..], [row] if row.starts_with("forged,")), "{csv}");
}
