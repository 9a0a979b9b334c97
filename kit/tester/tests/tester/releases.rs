//! Checks that stored `LAB_REPORT` lines and values of `LAB_EDITS` keep their meaning.

use std::mem::discriminant;

use labrt::time::Duration;
use serde_json::{Map, Value};
use tester::{Amount, CheckResult, ChildTest, test};

/// The lines that releases wrote to `LAB_REPORT` for a failed run. Each has all fields of 74d687e.
const REPORT_LINES: [&str; 5] = [
    include_str!("releases/ec1a568.jsonl"),
    include_str!("releases/5b7197e4.jsonl"),
    include_str!("releases/edfd5597.jsonl"),
    include_str!("releases/1367befd.jsonl"),
    include_str!("releases/a4c7f734.jsonl"),
];

#[test]
fn all_variables_are_accepted_and_the_report_has_all_fields() {
    let folder = tempfile::tempdir().expect("the system can create a folder");
    let report = folder.path().join("report");
    let mut child = ChildTest::new().env("LAB_REPORT", &report).env("LAB_BUNDLE", folder.path());
    for variable in "LAB_CLOCK=virtual LAB_SEED=0x2a LAB_RUNS=1 LAB_ENGINE=os LAB_CHECK=1 \
        LAB_LIMIT=1.5 LAB_PREEMPT=0 LAB_WATCHDOG=30 LAB_BACKTRACE=0 LAB_SERVERS=threads VERBOSE=2 \
        LAB_SWEEP=5 LAB_VIEWS=0 LAB_STORY=0 LAB_RECORD=1"
        .split(' ')
    {
        let (name, value) = variable.split_once('=').expect("each variable has a value");
        child = child.env(name, value);
    }
    let output = child.run(|| {
        test("Test: a release", |ctx| {
            ctx.cover("a situation", true);
            ctx.post_run_check(|| CheckResult::Failed("on purpose".into()));
        });
    });
    let Some(output) = output else { return };
    output.assert_contains(&["on purpose", "LAB_SEED=0x2a", "LAB_ENGINE=os", "LAB_SWEEP=5"]);

    let parse = |line: &str| serde_json::from_str::<Map<String, Value>>(line).expect("an object");
    let today = parse(&std::fs::read_to_string(report).expect("the report exists"));
    for (field, value) in REPORT_LINES.into_iter().flat_map(parse) {
        assert_eq!(today.get(&field).map(discriminant), Some(discriminant(&value)), "{field}");
    }
    assert_eq!((&today["seed"], &today["verdict"]), (&"0x2a".into(), &"failed".into()));
    let location = today["place"].as_str().expect("the failure has a place");
    assert!(location.contains("releases.rs"), "{location} is not the caller of `post_run_check`");
}

/// `lab explain` of 5b7197e4 printed the first two values. The third has its other edits.
#[test]
fn the_edits_of_a_release_are_applied() {
    for (edits, effect) in [
        ("clients:1,ops:4,servers:1,end:75776,hash:3d7e55e9", "[1, 1, 4], ends: true"),
        (
            "fork:708965:4664870,fork:1334222:15958340,clients:2,servers:2,lossless,hash:59a3d7b5",
            "[2, 2, 5], ends: false",
        ),
        ("skip:3,end:1000001,mute:0,hash:1", "[5, 5, 5], ends: false"),
    ] {
        let output = ChildTest::new().env("LAB_EDITS", edits).run(|| {
            test("Test: the edits of a release", |ctx| {
                labrt::thread::sleep(Duration::from_millis(900));
                let limits = [Amount::Servers, Amount::Clients, Amount::Operations];
                ctx.fatal(format!("{:?}, ends: {}", limits.map(|it| it.up_to(5)), ctx.ends_early()))
            });
        });
        let Some(output) = output else { return };
        output.assert_contains(&[effect, "the code has changed"]);
    }
}
