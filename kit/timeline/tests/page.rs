//! Tests the data embedded in the timeline page. `browser.py` tests the page in a browser.

use std::fs;
use std::path::Path;

use serde_json::{Value, json};

fn data_for(files: &[(&str, &str)]) -> Value {
    let folder = tempfile::tempdir().expect("the system can create a folder");
    for (name, text) in files {
        fs::write(folder.path().join(name), text).expect("the write succeeds");
    }
    page_data(folder.path())
}

fn page_data(folder: &Path) -> Value {
    let mut page = Vec::new();
    let read = timeline::Page::read(folder).expect("the files are readable");
    read.write(&mut page).expect("a write to memory cannot fail");
    let page = String::from_utf8(page).expect("the page is UTF-8");
    let (_, rest) = page.split_once(r#"id="data">"#).expect("the page has data");
    // The data end at the first end tag, whatever the texts of the run contain.
    let (json, _) = rest.split_once("</script>").expect("the element ends");
    serde_json::from_str(json).expect("the data are JSON")
}

const BUNDLE: (&str, &str) = ("bundle.json", r#"{"format":1,"clock":"virtual"}"#);

#[test]
fn events_are_packed() {
    let trace = r#"{"t":5,"thread":2,"name":"a </script>","server":1,"kind":"commit","index":7,"term":3,"site":"a.rs:1"}
{"t":6,"thread":2,"server":null,"kind":"timer"}
{"t":7,"thread":2,"server":null,"kind":"commit","index":8,"term":3,"site":"a.rs:1"}
"#;
    let log = "000001 TRCE S1 calls\n000002 VOTE S1 votes\n";
    let data = data_for(&[BUNDLE, ("servers.txt", ""), ("log.txt", log), ("trace.jsonl", trace)]);
    assert_eq!(data["kinds"], json!([["commit", "index", "term"]]));
    assert_eq!(data["events"], json!([[5, 2, 1, 0, 0, 7, 3], [7, 2, null, 0, 0, 8, 3]]));
    assert_eq!(data["threads"], json!({ "2": "a </script>" }));
    assert_eq!(data["log"], json!(["000002 VOTE S1 votes"]));
    assert_eq!(data["missing"], json!([]));
}

#[test]
fn the_page_says_what_is_missing() {
    let missing = |files: &[(&str, &str)]| data_for(files)["missing"].clone();
    let all = ["bundle.json", "servers.txt", "log.txt", "trace.jsonl"];
    assert_eq!(missing(&[]), json!(all.map(|name| format!("{name} is missing."))));

    let cut = "{\"t\":0,\"thread\":0,\"server\":null,\"kind\":\"cut\"}\n{\"t\":1,\"thr";
    let files = [("bundle.json", r#"{"format":2}"#), ("servers.txt", ""), ("log.txt", "")];
    let expected = [
        "The bundle has format 2, not 1.",
        "The beginning of the trace was cut off.",
        "trace.jsonl is damaged: 1 line is not an event.",
    ];
    assert_eq!(missing(&[&files[..], &[("trace.jsonl", cut)]].concat()), json!(expected));

    let real = [("bundle.json", r#"{"format":1,"clock":"real"}"#), files[1], files[2]];
    assert_eq!(missing(&real), json!(["A run in real time has no trace, so it has no messages."]));
}

#[test]
fn long_traces_keep_the_part_that_matters() {
    let line =
        |t: usize| format!("{{\"t\":{t},\"thread\":0,\"server\":null,\"kind\":\"persist\"}}\n");
    let trace: String = (0..100_002).map(line).collect();
    let files = [BUNDLE, ("servers.txt", ""), ("log.txt", ""), ("trace.jsonl", &trace)];
    let whole = data_for(&files);
    assert_eq!(whole["events"][0][0], 2);
    let expected = ["Before 0.000 s, the page has no messages."];
    assert_eq!(whole["missing"], json!(expected));

    // The first non-linearizable operation is early, so the last event is omitted.
    let operations = r#"[{"verdict":"ok","ret":0},{"verdict":"misfit","ret":100000}]"#;
    let trace = trace.replace("{\"t\":100001,", "{\"t\":1000100001,");
    let files = [&files[..3], &[("trace.jsonl", &trace), ("operations.json", operations)]].concat();
    assert_eq!(data_for(&files)["events"][0][0], 1);
}

#[test]
fn a_long_trace_keeps_the_steps_of_its_summary() {
    let line = |t: u64| format!("{{\"t\":{t},\"thread\":0,\"server\":null,\"kind\":\"kill\"}}\n");
    let trace: String = (0..100_000).chain([2_000_000_000]).map(line).collect();
    let data = data_for(&[BUNDLE, ("trace.jsonl", &trace), ("story.json", r#"{"end":5}"#)]);
    assert_eq!(data["events"][0][0], 0);
    assert_eq!(data["story"], json!({ "end": 5 }));
}

#[test]
fn a_long_trace_keeps_its_early_faults_and_names_what_it_lacks() {
    let line = |millis: u64, kind: &str| {
        format!("{{\"t\":{millis}000000,\"thread\":0,\"server\":0,\"kind\":\"{kind}\"}}\n")
    };
    let cut = r#"{"t":0,"thread":0,"server":null,"kind":"cut","until":5,"missing":"states"}"#;
    let mut trace = format!("{cut}\n") + &line(1, "disconnect") + &line(2, "role");
    trace += &line(3, "commit").repeat(30_000);
    trace += &line(4, "persist").repeat(100_000);
    trace += &line(5, "cut");
    let data = data_for(&[BUNDLE, ("servers.txt", ""), ("log.txt", ""), ("trace.jsonl", &trace)]);
    assert_eq!(data["kinds"], json!([["disconnect"], ["role"], ["persist"]]));
    let expected = [
        "Before 0.003 s, the page has no messages, no logs, no states.",
        "After 0.005 s, the page has no events.",
    ];
    assert_eq!(data["missing"], json!(expected));
}

#[test]
fn a_state_has_only_the_fields_that_change() {
    let line = |(peer, text): (u64, &str)| {
        let event =
            json!({"t": 1, "thread": 0, "server": 0, "kind": "state", "peer": peer, "text": text});
        format!("{event}\n")
    };
    let long = format!("log={:?}", Vec::from_iter(0..1000));
    let states = [
        (0, "State { term: 1, view: View { primary: 2 } }"),
        (1, "term=1 vote=S2"),
        (0, "State { term: 1, view: View { primary: 3 } }"),
        (1, "term=2"),
        (2, &long),
    ];
    let data = data_for(&[BUNDLE, ("trace.jsonl", &states.map(line).concat())]);
    let names = data["kinds"][0].as_array().unwrap();
    assert!(!names.contains(&json!("text")), "{names:?}");
    let index = 4 + names.iter().position(|name| name == "changes").unwrap();
    let changes = |event: usize| &data["events"][event][index];
    assert_eq!(changes(0), &json!([["term", "1"], ["view.primary", "2"]]));
    assert_eq!(changes(1), &json!([["term", "1"], ["vote", "S2"]]));
    assert_eq!(changes(2), &json!([["view.primary", "3"]]));
    assert_eq!(changes(3), &json!([["term", "2"], ["vote", null]]));
    let log = changes(4)[0][1].as_str().unwrap();
    let (log, _hash) = log.split_once(" #").expect("a shortened value has a hash");
    assert!(log.len() < 120 && log.starts_with("[0, 1,") && log.ends_with("998, 999]"), "{log}");
}

#[test]
fn the_last_states_are_split_into_fields() {
    let servers = "servers=2 alive=[0]\n\
                   S0 name=pb0 alive=true State { view: View { number: 5 }, data: {} }\n\
                   S1 alive=false snapshot=0\n";
    let expected = json!([
        [0, [["view.number", "5"], ["data", "{}"], ["name", "pb0"], ["alive", "true"]]],
        [1, [["alive", "false"], ["snapshot", "0"]]],
    ]);
    assert_eq!(data_for(&[BUNDLE, ("servers.txt", servers)])["last_states"], expected);
}

/// Stored bundles and the programs of users depend on the layout of these files.
#[test]
fn metadata_and_events_round_trip_exactly() {
    let test_json = r#"{
  "format": 1,
  "package": "raft",
  "test": "election::x_2A",
  "title": "Test (2A): x",
  "seed": "0x2a",
  "clock": "virtual",
  "verdict": "failed",
  "message": "no\nleader",
  "place": null,
  "thread": "'main' #0",
  "time_s": 1.5,
  "virtual_s": 2.0,
  "hash": null,
  "servers": 3,
  "replay": "cargo test",
  "warning": null,
  "files": [
    "log.txt"
  ]
}
"#;
    let job_json = r#"{
  "clock": "real",
  "format": 1,
  "message": "the job succeeded",
  "package": "mapreduce",
  "test": "mrcoordinator",
  "verdict": "passed"
}
"#;
    let facts = |text: &str| timeline::bundle::Facts::parse(text.as_bytes()).expect("format 1");
    assert_eq!(facts(test_json).text(), test_json);
    assert_eq!(facts(job_json).short_text(), job_json);
    for line in [
        r#"{"t":5,"thread":1,"name":"a","server":2,"kind":"apply","index":7,"site":"a.rs:3"}"#,
        r#"{"t":5,"thread":0,"server":null,"kind":"crash","peer":2}"#,
    ] {
        let event: timeline::Event = serde_json::from_str(line).expect("the line is an event");
        assert_eq!(event.line(), format!("{line}\n"));
    }
}
