//! Checks that dslogs reads the bundles of earlier releases without losing anything.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::time::{Duration, UNIX_EPOCH};

use serde_json::{Value, json};

use crate::stdout_of;

/// Each bundle, and the number of its events that are not about timers, living threads or the
/// wiring of the network.
pub(crate) const BUNDLES: [(&str, usize); 12] = [
    ("74d687e/raft", 96),
    ("ec1a568/history", 10),
    ("ec1a568/job", 7),
    ("5b7197e4/raft", 201),
    ("5b7197e4/story", 19),
    ("edfd5597/raft", 238),
    ("edfd5597/story", 46),
    ("a4c7f734/raft", 180),
    ("a4c7f734/story", 123),
    ("0a1c48d3/twin", 27),
    ("1fee1aa3/static", 8),
    ("95548709/values", 272),
];

pub(crate) fn bundle_dir(bundle: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/releases").join(bundle)
}

fn read(bundle: &str, file: &str) -> String {
    std::fs::read_to_string(bundle_dir(bundle).join(file)).expect("the bundle has the file")
}

fn parse(text: &str) -> Value {
    serde_json::from_str(text).expect("the text is JSON")
}

/// Returns what dslogs prints for a bundle.
fn dslogs_output(bundle: &str, options: &[&str]) -> String {
    stdout_of(&[&[bundle_dir(bundle).to_str().expect("the path is UTF-8")], options].concat(), "")
}

#[test]
fn the_failure_and_the_whole_log_are_shown() {
    for (bundle, _) in BUNDLES {
        let (shown, facts) = (dslogs_output(bundle, &[]), parse(&read(bundle, "bundle.json")));
        let facts = ["test", "seed", "message", "place", "replay"].map(|name| facts[name].as_str());
        let log = read(bundle, "log.txt");
        // A debug line begins with the time, which dslogs prints in another form.
        let log = log.lines().map(|line| line.trim_start_matches(|c: char| c.is_ascii_digit()));
        for line in facts.into_iter().flatten().flat_map(str::lines).chain(log) {
            assert!(shown.contains(line), "{bundle}: {line:?} is missing in:\n{shown}");
        }
    }
}

#[test]
fn the_timeline_has_all_files() {
    for (bundle, events) in BUNDLES {
        let page = dslogs_output(bundle, &["--export", "timeline"]);
        let (_, rest) = page.split_once("id=\"data\">").expect("the page has its data");
        let data = parse(rest.split("</script>").next().unwrap_or_default());
        assert_eq!(data["missing"], json!([]), "{bundle}");
        assert_eq!(data["bundle"], parse(&read(bundle, "bundle.json")), "{bundle}");
        assert_eq!(data["servers"], Value::from_iter(read(bundle, "servers.txt").lines()));
        // The request, the reply and the end of a call are events in the trace.
        let calls = data["calls"].as_array().unwrap().iter();
        let parts = calls.flat_map(|call| [&call["request"], &call["reply"], &call["end"]]);
        let in_calls = parts.filter(|part| !part.is_null() && *part != "").count();
        assert_eq!(data["events"].as_array().unwrap().len() + in_calls, events, "{bundle}");
        if bundle_dir(bundle).join("operations.json").exists() {
            assert_eq!(data["operations"], parse(&read(bundle, "operations.json")));
        }
        if bundle_dir(bundle).join("story.json").exists() {
            assert_eq!(data["story"], parse(&read(bundle, "story.json")));
        }
    }
}

#[test]
fn a_finding_round_trips() {
    for bundle in [
        "edfd5597/raft",
        "edfd5597/story",
        "a4c7f734/raft",
        "a4c7f734/story",
        "0a1c48d3/twin",
        "1fee1aa3/static",
        "d7ad1e86",
        "eace5ac8/writes",
        "eace5ac8/compared",
        "95548709/values",
        "3b2d0141/involved",
        "9c8ef891/field",
        "ac362291",
        "repeated",
    ] {
        let stored = read(bundle, "finding.json");
        let finding: record::Finding = serde_json::from_str(&stored).unwrap();
        assert_eq!(json!(finding), parse(&stored), "{bundle}");
    }
}

#[test]
fn a_trace_summary_round_trips() {
    for (bundle, has_stretch) in [
        ("a4c7f734/raft", true),
        ("a4c7f734/story", false),
        ("0a1c48d3/twin", false),
        ("1fee1aa3/static", false),
        ("95548709/values", false),
        ("3b2d0141/calls", true),
        ("3b2d0141/omitted", true),
        ("9c8ef891/field", false),
        ("9c8ef891/no-rpcs", true),
        ("ac362291/cost", true),
        ("ac362291/blocked", true),
        ("waits", true),
    ] {
        let stored = read(bundle, "story.json");
        let story: record::story::Story = serde_json::from_str(&stored).unwrap();
        assert_eq!(story.stretch.is_some(), has_stretch, "{bundle}");
        assert_eq!(json!(story), parse(&stored), "{bundle}");
    }
}

#[test]
fn an_entry_is_followed_through_the_trace() {
    for (bundle, times) in [
        ("74d687e/raft", ["0.400160", "0.401132", "0.415665"]),
        ("5b7197e4/raft", ["0.400152", "0.401114", "0.415644"]),
        ("edfd5597/raft", ["0.400152", "0.401114", "0.415644"]),
    ] {
        let chart = dslogs_output(bundle, &["--command", "1"]);
        for (time, step) in times.into_iter().zip(["starts", "commits", "applies"]) {
            assert!(chart.contains(time) && chart.contains(step), "{bundle}: {time}:\n{chart}");
        }
    }
}

#[test]
fn the_traces_are_exported() {
    for (bundle, event) in [
        ("74d687e/raft", "commit index=1 term=1"),
        ("ec1a568/job", "step=done text=reduce 0"),
        ("5b7197e4/raft", "commit index=1 term=1"),
        ("5b7197e4/story", "KVServer.Append"),
        ("edfd5597/raft", "commit index=1 term=1"),
        ("edfd5597/story", "KVServer.Append"),
        ("a4c7f734/raft", "apply index=1 term=1"),
        ("a4c7f734/story", "KVServer.Append"),
        ("0a1c48d3/twin", "Coordinator.Next"),
        ("1fee1aa3/static", "the coordinator called"),
    ] {
        for format in ["shiviz", "otlp-json"] {
            let export = dslogs_output(bundle, &["--export", format]);
            assert!(export.contains(event), "{bundle} as {format}:\n{export}");
        }
    }
}

#[test]
fn each_export_for_otlp_has_its_own_id_and_the_date_of_its_bundle() {
    let mut ids = BTreeSet::new();
    for (bundle, _) in BUNDLES {
        let export = parse(&dslogs_output(bundle, &["--export", "otlp-json"]));
        let spans = export["resourceSpans"][0]["scopeSpans"][0]["spans"].as_array().unwrap();
        let id = spans[0]["traceId"].as_str().unwrap();
        assert!(id.len() == 32 && ids.insert(id.to_owned()), "{bundle}: {id}");
        assert_eq!(spans[0]["status"].is_null(), bundle.ends_with("job"), "only the job passed");
        let written =
            bundle_dir(bundle).join("bundle.json").metadata().unwrap().modified().unwrap();
        for span in spans {
            let nanos = span["startTimeUnixNano"].as_str().unwrap().parse().unwrap();
            let age = written.duration_since(UNIX_EPOCH + Duration::from_nanos(nanos)).unwrap();
            assert!(span["traceId"] == id && age < Duration::from_mins(1), "{bundle}: {span}");
        }
    }
}
