//! Checks that dstest reads the results and reports of earlier releases without losing anything.

use serde_json::Value;

use crate::compare::assert_kept;
use crate::support::{CommandExt, Folder};

#[test]
fn results_are_merged_without_loss() {
    for (stored, sum) in [
        (include_str!("../releases/ec1a568/results.json"), "2 runs, 1 failed"),
        (include_str!("../releases/1367befd/results.json"), "2 runs, 2 failed"),
        (include_str!("../releases/9c8ef891/results.json"), "1 run passed with a broken rule"),
        (include_str!("../releases/ac362291/results.json"), "4 runs, 4 failed"),
    ] {
        let sandbox = Folder::new(&[("old.json", stored)]);
        sandbox.merge("old.json --json new.json").assert(sum.ends_with("failed").into(), &[sum]);
        assert_kept(&serde_json::from_str(stored).unwrap(), &sandbox.json("new.json"), "results");
    }
}

#[test]
fn reports_of_earlier_releases_are_read() {
    let reports = [
        include_str!("../releases/74d687e/report.jsonl"),
        include_str!("../releases/ec1a568/report.jsonl"),
        include_str!("../releases/5b7197e4/report.jsonl"),
        include_str!("../releases/edfd5597/report.jsonl"),
        include_str!("../releases/1367befd/report.jsonl"),
        include_str!("../releases/a4c7f734/report.jsonl"),
        include_str!("../releases/0a1c48d3/report.jsonl"),
        include_str!("../releases/1fee1aa3/report.jsonl"),
        include_str!("../releases/d7ad1e86/report.jsonl"),
        include_str!("../releases/eace5ac8/report.jsonl"),
        include_str!("../releases/5f734aa7/report.jsonl"),
        include_str!("../releases/95548709/report.jsonl"),
        include_str!("../releases/3b2d0141/report.jsonl"),
        include_str!("../releases/9c8ef891/report.jsonl"),
        include_str!("../releases/ac362291/report.jsonl"),
    ];
    for line in reports.into_iter().flat_map(|report| report.split_inclusive('\n')) {
        let stored: Value = serde_json::from_str(line).unwrap();
        let sandbox = Folder::new(&[]);
        let mut command = sandbox.dstest("-n 1 passes_2A --json out.json");
        command.env("STORED_LINE", line).exits((stored["verdict"] == "failed").into());
        let test = &sandbox.json("out.json")["tests"][0];
        for (field, figure) in [("virtual_s", "virtual_s"), ("cpu_s", "time_s"), ("rpcs", "rpcs")] {
            assert_kept(&stored[field], &test[figure]["mean"], field);
        }
        assert_eq!(test["failures"][0]["message"], stored["panic"]);
        assert_eq!(test["failures"][0]["place"], stored["place"]);
        if let Some(finding) = stored.get("finding") {
            assert_kept(finding, &test["failures"][0]["finding"], "finding");
        }
        for field in ["is_broken_rule", "text"] {
            assert_eq!(test["warnings"][0][field], stored["warning"][field]);
        }
        for (fault, occurred) in stored["coverage"]["faults"].as_object().into_iter().flatten() {
            assert_eq!(test["coverage"]["faults"][fault], u64::from(occurred == true), "{fault}");
        }
    }
}
