//! Tests the frames of a lab whose server S1 has the bug that a variable names.

use std::sync::Arc;

use labrpc::{ClientEnd, Service};
use labrt::sync::Mutex;
use labrt::thread;
use labrt::time::Instant;
use record::frame::{FIRST_LINE, Frame, OMIT_PRIVATE};
use serde_json::{Value, json};

use crate::program::child_test::ChildTest;
use crate::scenario::{Command, Lab, Painter, Stage, States, client, read_view, test_own};
use tester_core::{Cluster, Net, Node, Setup, ms};

const BUG: &str = "FRAMES_BUG";

struct Server(Arc<Mutex<u64>>, Instant);

impl Server {
    fn new(Setup { ends, me, .. }: Setup) -> Self {
        let state = Arc::new(Mutex::new(7));
        if me == 1 {
            let bug = std::env::var(BUG).unwrap();
            if bug == "constructor" {
                todo!("2A") // constructor
            }
            let state = Arc::clone(&state);
            thread::spawn(move || misbehave(&bug, &state, &ends[0]));
        }
        Server(state, Instant::now())
    }
}

/// A comment marks the line that the last frame must give for each bug.
fn misbehave(bug: &str, state: &Mutex<u64>, end: &ClientEnd) {
    thread::sleep(ms(10));
    let secret = state.lock();
    match bug {
        "assert" => assert!(*secret == 0),                // assert
        "todo" => todo!("2A"),                            // todo
        "panic" => panic!("a secret"),                    // panic
        "deadlock" => drop(state.lock()),                 // deadlock
        "call" => _ = end.call::<_, ()>("Toy.Ping", &()), // call
        "spin" => loop {
            thread::yield_now(); // spin
        },
        "flood" => loop {
            let end = end.clone();
            thread::spawn(move || end.call::<_, ()>("Toy.Ping", &())); // flood
            thread::sleep(ms(1) / 20);
        },
        "loop" => while std::hint::black_box(true) {},
        _ => {}
    }
}

impl Node for Server {
    fn services(&self) -> Vec<Service> {
        vec![Service::new("Toy").method("Ping", |(): ()| ())]
    }

    fn kill(&self) {}

    fn is_leader(&self) -> bool {
        *self.0.lock() == 0
    }

    fn describe(&self) -> Option<String> {
        let secret = *self.0.try_lock()?;
        let due = Some(self.1 + ms(250));
        Some(format!("State {{ secret: {secret}, due: {due:?}, pause: 50ms }}"))
    }
}

struct BuggyLab(Stage, Cluster<Server>);

impl Lab for BuggyLab {
    type Node = Server;

    const CLIENTS: usize = 1;

    const COMMANDS: &[Command<Self>] = &[];

    fn on(stage: Stage) -> Self {
        let cluster = Cluster::new(stage.context(), stage.servers(), Net::Reliable, Server::new);
        if std::env::var(BUG).unwrap() == "clerk" {
            stage.spawn(client(0), || todo!("3A")); // clerk
        }
        BuggyLab(stage, cluster)
    }

    fn stage(&self) -> &Stage {
        &self.0
    }

    fn cluster(&self) -> &Cluster<Server> {
        &self.1
    }

    fn states(&self) -> States {
        self.leads(1);
        self.0.context().warn("a warning");
        States::default()
    }

    fn painter(&self) -> Painter<Server> {
        Box::new(|_, _, party| party.epoch = read_view(party, || None))
    }
}

/// Returns the frames of a fixed scenario, or `None` in the child process. `test` names the test.
fn frames(child: ChildTest, bug: &str, test: impl FnOnce()) -> Option<Vec<Value>> {
    let text = "servers 3\npartition S0 C0\npartition S2\ntick S1 100ms";
    let request = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&request, json!({"name": "f", "text": text, "seed": 1}).to_string()).unwrap();
    let child = child.env(record::scenario::REQUEST, request.path()).env(FIRST_LINE, "1");
    let output = child.env(BUG, bug).env("LAB_WATCHDOG", "1").arg("--nocapture").run(test)?;
    let frames = output.stderr.lines().filter_map(|line| Frame::split(line).1);
    Some(frames.map(|json| serde_json::from_str(json).unwrap()).collect())
}

#[test]
fn the_last_frame_marks_the_server_and_gives_the_line() {
    for bug in
        ["constructor", "todo", "panic", "deadlock", "call", "spin", "flood", "loop", "clerk"]
    {
        let Some(frames) = frames(ChildTest::new(), bug, || test_own::<BuggyLab>(|| {})) else {
            return;
        };
        assert_eq!(frames[0]["parties"][2]["name"], "S2", "{bug}");
        let stop = &frames.last().unwrap()["stop"];
        assert_eq!(
            stop["parties"],
            json!([if bug == "clerk" { "C0" } else { "S1" }]),
            "{bug}: {stop}"
        );
        assert_eq!(stop["is_refusal"], false, "{bug}");
        // The line of an endless loop comes from debug information, which this crate lacks.
        if bug != "loop" {
            let mark = format!("// {bug}");
            let index = include_str!("tests.rs").lines().position(|it| it.ends_with(&mark));
            let line = format!("tests.rs:{}", index.unwrap() + 1);
            let place = stop["location"].as_str().and_then(|it| it.split(" in `").next());
            assert!(place.is_some_and(|it| it.ends_with(&line)), "{bug}: {stop}");
        }
    }
}

#[test]
fn frames_show_fields_clocks_clients_partitions_and_locks() {
    let Some(frames) = frames(ChildTest::new(), "call", || test_own::<BuggyLab>(|| {})) else {
        return;
    };
    let parties = &frames[0]["parties"];
    assert_eq!(
        parties[1]["fields"],
        json!([["secret", "7"], ["due", "Some(⏱250)"], ["pause", "50ms"]])
    );
    assert_eq!(parties[1]["notice"], "no view");
    assert_eq!([&parties[2]["is_client"], &parties[3]["is_client"]], [false, true]);
    assert_eq!(
        [&frames[0]["warnings"], &frames[1]["warnings"]],
        [&json!(["a warning"]), &json!([])]
    );
    let call = frames.iter().find(|frame| frame["sent"][0]["method"] == "Ping").unwrap();
    assert_eq!(call["partition"], json!([["S0", "C0"], ["S1"], ["S2"]]));
    assert_eq!(call["waiting"][0]["is_blocked"], true);
    // Only the clock of S1 has run, and S1 calls after 10 ms.
    assert_eq!(call["clocks_ms"], json!([0, 10, 0, 0]));
    assert_eq!(call["parties"][0]["notice"], "state is locked");
}

#[test]
fn a_recording_has_no_fields_warnings_or_source_code() {
    for bug in ["panic", "assert", "deadlock", "spin"] {
        let child = ChildTest::new().env(OMIT_PRIVATE, "1");
        let Some(frames) = frames(child, bug, || test_own::<BuggyLab>(|| {})) else { return };
        let headline = &frames.last().unwrap()["stop"]["headline"];
        assert_eq!(headline == "the code panics", matches!(bug, "panic" | "assert"), "{headline}");
        let text = Value::from(frames).to_string();
        for private in ["secret", "a warning", "tests.rs", "misbehave"] {
            assert!(!text.contains(private), "{private}: {text}");
        }
    }
}
