//! Tests the JSON data embedded in a history's HTML page.

use porcupine::kv::{KvInput, KvModel, KvOutput};
use porcupine::register::{self, RegisterModel};
use porcupine::{Annotation, Lane, Limits, Operation, Page, check_operations_verbose};
use serde_json::{Value, json};

fn operation(
    client: usize,
    input: KvInput,
    output: KvOutput,
    [call, ret]: [i64; 2],
) -> Operation<KvInput, KvOutput> {
    Operation { client, input, call, output, ret }
}

fn get(client: usize, key: &str, value: &str, times: [i64; 2]) -> Operation<KvInput, KvOutput> {
    operation(client, KvInput::Get { key: key.into() }, KvOutput::Value(value.into()), times)
}

fn put(client: usize, key: &str, value: &str, times: [i64; 2]) -> Operation<KvInput, KvOutput> {
    let input = KvInput::Put { key: key.into(), value: value.into() };
    operation(client, input, KvOutput::Nothing, times)
}

/// Returns the page of a history, and the data in it.
fn render_page(
    history: &[Operation<KvInput, KvOutput>],
    annotations: Vec<Annotation>,
) -> (String, Value) {
    let report = check_operations_verbose(&KvModel, history, Limits::NONE);
    let mut file = Vec::new();
    let page = Page::new(&KvModel, history, &report).title("a <title>").annotate(annotations);
    page.write(&mut file).expect("writing to a Vec cannot fail");
    let html = String::from_utf8(file).expect("the page is UTF-8");
    let line = html.lines().find_map(|line| line.strip_prefix("const data = "));
    let json = line.and_then(|line| line.strip_suffix(';')).expect("the data has its own line");
    let data = serde_json::from_str(json).expect("the data is JSON");
    (html, data)
}

fn operation_intervals(partition: &Value) -> Vec<[i64; 2]> {
    let number = |time: &Value| time.as_i64().expect("a time is a number");
    let history = partition["History"].as_array().expect("the value is a list");
    history.iter().map(|one| [number(&one["Start"]), number(&one["End"])]).collect()
}

/// Builds a partial linearization's JSON from each operation and its resulting value.
fn steps_json(steps: &[(usize, &str)]) -> Vec<Value> {
    let step =
        |&(index, value)| json!({ "Index": index, "StateDescription": format!("'{value}'") });
    steps.iter().map(step).collect()
}

#[test]
fn page_has_the_data_of_an_illegal_history() {
    let (_, data) = render_page(
        &[
            get(0, "x", "w", [0, 100]),
            put(1, "x", "y", [5, 10]),
            put(2, "x", "z", [0, 10]),
            get(1, "x", "y", [20, 30]),
            put(1, "x", "w", [35, 45]),
            get(5, "x", "z", [25, 35]),
            get(3, "x", "y", [30, 40]),
            get(4, "y", "a", [50, 90]),
            put(2, "y", "a", [55, 85]),
        ],
        Vec::new(),
    );
    assert_eq!(data["Verdict"], "Illegal");
    let [x, y] = [0, 1].map(|partition| &data["Partitions"][partition]);
    assert_eq!([&x["Verdict"], &y["Verdict"]], ["Illegal", "Ok"]);
    assert_eq!([&x["Name"], &y["Name"]], ["key x", "key y"]);
    assert_eq!([&x["Culprit"], &y["Culprit"]], [&json!(5), &Value::Null]);
    assert_eq!(
        x["Failure"],
        "client 5: get('x') -> 'z' between 25 and 35: no valid order of the operations gives this result"
    );
    let expected =
        [[0, 1300], [100, 200], [0, 200], [300, 500], [600, 800], [400, 600], [500, 700]];
    assert_eq!(operation_intervals(x), expected);
    assert_eq!(operation_intervals(y), [[900, 1200], [1000, 1100]]);
    let longest = steps_json(&[(2, "z"), (1, "y"), (3, "y"), (6, "y"), (4, "w"), (0, "w")]);
    let other = steps_json(&[(1, "y"), (2, "z"), (5, "z")]);
    assert_eq!(x["PartialLinearizations"], json!([longest, other]));
    assert_eq!(x["Largest"], json!({"0": 0, "1": 0, "2": 0, "3": 0, "4": 0, "5": 1, "6": 0}));
    assert_eq!(y["PartialLinearizations"], json!([steps_json(&[(1, "a"), (0, "a")])]));
    assert_eq!(y["Largest"], json!({"0": 0, "1": 0}));
    assert_eq!(x["History"][0]["Description"], "get('x') -> 'w'");
    assert_eq!(x["History"][0]["OriginalEnd"], "100");
    assert_eq!(x["InitialState"], "''");
}

/// The page escapes values, so that no value can end the script or open a tag.
#[test]
fn values_are_escaped() {
    let value = "</script><script>alert(1)</script> & \u{2028} \"'\\";
    let (html, data) = render_page(&[put(0, "<k>", value, [0, 1])], Vec::new());
    assert_eq!(html.matches("</script").count(), 1);
    assert_eq!(html.matches("<script").count(), 1);
    assert!(html.contains("<h1>a &lt;title&gt;</h1>"));
    assert!(!html.contains('\u{2028}'));
    let description = data["Partitions"][0]["History"][0]["Description"].as_str();
    assert_eq!(description, Some(&*format!("put('<k>', '{value}')")));
}

#[test]
fn annotations_use_the_clock_of_the_operations() {
    let annotations = vec![
        Annotation::new("server 1", 10, 20, "down").details("killed").colors("white", "#a00"),
        Annotation { lane: Lane::Client(0), ..Annotation::new("", 30, 5, "left") },
    ];
    let (_, data) = render_page(&[put(0, "k", "v", [0, 10])], annotations.clone());
    let expected = json!([
        {
            "ClientId": 0, "Tag": "server 1", "Annotation": true,
            "Start": 200, "OriginalStart": "10", "End": 300, "OriginalEnd": "20",
            "Description": "down", "Details": "killed",
            "TextColor": "white", "BackgroundColor": "#a00",
        },
        {
            "ClientId": 0, "Tag": "", "Annotation": true,
            "Start": 400, "OriginalStart": "30", "End": 400, "OriginalEnd": "30",
            "Description": "left", "Details": "", "TextColor": "", "BackgroundColor": "",
        },
    ]);
    assert_eq!(data["Annotations"], expected);
    let (_, data) = render_page(&[], annotations);
    assert_eq!(data["Partitions"], json!([]));
    assert_eq!(data["Annotations"][0]["Start"], 100);
}

#[test]
fn long_values_are_shortened_and_the_page_says_so() {
    let long = "é".repeat(10_000) + "end";
    let (_, data) = render_page(&[put(0, "k", &long, [0, 1])], Vec::new());
    let description = data["Partitions"][0]["History"][0]["Description"]
        .as_str()
        .expect("the description is a text");
    assert!(description.starts_with("put('k', 'éé"), "{description}");
    assert!(description.ends_with("ééend')"), "{description}");
    assert!(description.contains("… 9845 characters …"), "{description}");
    assert_eq!(data["LeftOut"], json!(["long texts shortened in the middle: 2"]));
}

#[test]
fn empty_history_has_a_page() {
    let model = RegisterModel::default();
    let history: [Operation<register::RegisterInput, register::RegisterOutput>; 0] = [];
    let report = check_operations_verbose(&model, &history, Limits::NONE);
    Page::new(&model, &history, &report).write(Vec::new()).expect("writing to a Vec cannot fail");
}

#[test]
fn a_growing_value_is_shown_after_each_operation() {
    let append = |time, value: &str| {
        let input = KvInput::Append { key: "k".into(), value: value.into() };
        operation(0, input, KvOutput::Nothing, [time, time + 1])
    };
    let (long, short) = ("é".repeat(300), "é".repeat(49));
    let history = [
        append(0, "a"),
        get(0, "k", "a", [2, 3]),
        append(4, &long),
        append(6, "z"),
        put(0, "k", "b", [8, 9]),
        append(10, "c"),
    ];
    let cut = |count, end: &str| {
        format!("a{}… {count} characters …{}{end}", &short[2..], "é".repeat(119 - end.len()))
    };
    let expected =
        [(0, "a"), (1, "a"), (2, &cut(133, "")), (3, &cut(134, "z")), (4, "b"), (5, "bc")];
    let (_, data) = render_page(&history, Vec::new());
    assert_eq!(data["Partitions"][0]["PartialLinearizations"], json!([steps_json(&expected)]));
}
