//! Tests key histories on a service whose message names the framework does not know.

use record::step::{Fault, Site, Step, What};
use record::{FailureKind, Finding, SuspectWrite, WriteRole};
use serde_json::{Value, json};
use story::{Length, Steps, TraceSummary};

/// S0 and S1 are one group, and S2 is another one. Events come a millisecond apart.
struct TraceBuilder {
    steps: Steps,
    t: u64,
    /// The thread of the client.
    thread: u64,
    handler_nanos: u64,
}

impl TraceBuilder {
    fn new() -> Self {
        let steps = Steps::until(u64::from(u32::MAX));
        let mut run = TraceBuilder { steps, t: 0, thread: 0, handler_nanos: 0 };
        for (peer, name) in ["a-0", "a-1", "b-0"].into_iter().enumerate() {
            run.add(None, json!({"kind": "name", "peer": peer, "text": name}));
        }
        run
    }

    fn add(&mut self, server: Option<u64>, mut event: Value) {
        self.t += 1_000_000;
        event["t"] = self.t.into();
        event["server"] = server.into();
        event["thread"] = event.get("of").cloned().unwrap_or(self.thread.into());
        let event: record::trace::Event = serde_json::from_value(event).unwrap();
        self.steps.take(&event.step().unwrap());
    }

    fn call(&mut self, from: Option<u64>, to: u64, request: &str, reply: &str) {
        let id = self.t;
        let caller = from.map_or(self.thread, |_| id + 1);
        for kind in ["call", "send", "request"] {
            let event = json!({"kind": kind, "of": caller, "message": id, "call": id, "to": to, "text": request});
            self.add(from, event);
        }
        for kind in ["deliver", "response"] {
            self.add(Some(to), json!({"kind": kind, "of": id, "call": id, "text": reply}));
            self.t += self.handler_nanos;
        }
        let event = json!({"kind": "return", "of": caller, "message": id, "has_reply": true, "text": reply});
        self.add(from, event);
    }

    fn begin_operation(&mut self, key: &str, value: &str) {
        self.add(None, json!({"kind": "operation", "text": "an operation"}));
        let text = format!("{key}{value}");
        let is_write = !value.is_empty();
        self.add(
            None,
            json!({"kind": "access", "key_bytes": key.len(), "is_write": is_write, "text": text}),
        );
    }

    fn state(&mut self, server: u64, thread: u64, text: &str) {
        self.add(
            Some(server),
            json!({"kind": "state", "of": thread, "peer": server, "text": text}),
        );
    }

    fn assert_shows(self, finding: &Finding, texts: &[&str]) {
        let lines = story::lines(&TraceSummary::new(self.steps, finding).story, Length::Core);
        let all = Vec::from_iter(lines.iter().flat_map(|line| line.split_whitespace())).join(" ");
        for text in texts {
            assert!(all.contains(text), "{text} is missing in {lines:#?}");
        }
    }

    fn marked_step(self, finding: &Finding) -> Option<String> {
        let steps = TraceSummary::new(self.steps, finding).story.steps;
        Some(steps.into_iter().find(|step| step.is_marked)?.text)
    }

    /// The key `k` is in shard 7. The client first asks S1, which rejects the request.
    fn operation(&mut self, to: u64, value: &str, reply: &str) {
        self.begin_operation("k", value);
        self.add(None, json!({"kind": "shard", "shard": 7}));
        let request = format!(r#"Db.Ask {{"name":"k","data":"{value}"}}"#);
        self.call(None, 1, &request, r#"{"status":"NotMe","data":""}"#);
        self.call(None, to, &request, &format!(r#"{{"status":"Fine","data":"{reply}"}}"#));
        self.add(None, json!({"kind": "result", "text": "done"}));
    }
}

#[test]
fn a_lost_key_shows_its_shard_transfers_and_counts_rejections() {
    let mut run = TraceBuilder::new();
    run.operation(0, "precious", "");
    run.call(Some(2), 0, r#"Db.Pull {"part":7,"epoch":2}"#, r#"{"status":"Wait"}"#);
    run.call(Some(2), 0, r#"Db.Pull {"part":7,"epoch":2}"#, r#"{"rows":{"k":"precious"}}"#);
    run.call(Some(2), 0, r#"Db.Pull {"part":3,"epoch":2}"#, r#"{"rows":{}}"#);
    run.call(Some(2), 0, r#"Db.Tell {"Drop":{"part":7}}"#, "true");
    run.call(Some(0), 1, r#"Log.Copy {"command":"k"}"#, "true");
    run.call(Some(0), 2, r#"Db.Pull {"part":7,"epoch":3}"#, r#"{"rows":{}}"#);
    run.operation(0, "", "");
    let summary = TraceSummary::new(run.steps, &Finding::new(FailureKind::WrongHistory).key("k"));
    let lines = story::lines(&summary.story, Length::Core);
    let expected = [
        r#"the history of "k" in shard 7, 5 of 12 steps, where S0 is a-0, S2 is b-0:"#,
        "step  time call           data",
        r#"test → S0 Ask  "precious" ⇒ status="Fine""#,
        r#"S2 → S0 Pull part=7, epoch=2 ⇒ rows={"k"="precious"}"#,
        "S2 → S0 Tell(Drop) part=7 ⇒ true",
        r#"S0 → S2 Pull part=7, epoch=3 ⇒ rows={} (data without key "k")"#,
        r#"test → S0 Ask  ""         ⇒ status="Fine""#,
    ];
    assert_eq!(lines.len(), expected.len(), "{lines:#?}");
    assert_eq!(summary.story.life.as_ref().map(|life| life.refused), Some(3));
    for (line, text) in lines.iter().zip(expected) {
        assert!(line.contains(text), "{text} is missing in {lines:#?}");
    }
}

#[test]
fn a_late_transfer_names_the_calls_that_overtook_it() {
    let mut run = TraceBuilder::new();
    run.operation(0, "precious", "");
    for (method, num) in [("Freeze", 5), ("Delete", 5), ("Install", 4)] {
        run.call(Some(2), 0, &format!(r#"Db.{method} {{"shard":7,"num":{num}}}"#), "true");
    }
    run.operation(0, "", "");
    let late =
        "shard=7, num=4 ⇒ true (S0's group had already answered Freeze and Delete for num=5)";
    run.assert_shows(&Finding::new(FailureKind::WrongHistory).key("k"), &[late]);
}

#[test]
fn the_first_differing_write_is_found_in_a_truncated_reply() {
    for found in ["<2><3><3><4>", "<2><4>"] {
        let mut run = TraceBuilder::new();
        for n in 0..30 {
            // S2 takes the right write. A later one has the same value.
            let value = format!("<{}>", if n == 15 { 3 } else { n });
            run.operation(if n == 3 { 2 } else { 0 }, &value, "");
        }
        run.operation(0, "", &format!("<0>{}<28><29>", printing::GAP));
        let finding = Finding::new(FailureKind::WrongResult).key("k");
        run.assert_shows(&finding.expected("<2><3><4>").found(found), &[r#"S2 Ask "<3>""#]);
    }
}

#[test]
fn a_transfer_is_not_blamed_for_a_write_that_the_result_has() {
    let mut run = TraceBuilder::new();
    run.operation(0, "OGBhV", "");
    run.call(Some(2), 0, r#"Db.Install {"shard":7,"rows":{"k":"old"}}"#, "true");
    run.operation(0, "", "OGBhVOGBhV");
    let story =
        TraceSummary::new(run.steps, &Finding::new(FailureKind::WrongResult).key("k")).story;
    let transfer = story.steps.iter().find(|step| step.text.contains("Install")).unwrap();
    assert!(transfer.text.ends_with(r#"(data with key "k")"#), "{}", transfer.text);
}

#[test]
fn a_value_of_another_key_comes_with_its_write() {
    let mut run = TraceBuilder::new();
    run.begin_operation("j", "foreign");
    run.call(None, 0, r#"Db.Ask {"name":"j","data":"foreign"}"#, "true");
    run.add(None, json!({"kind": "result", "text": "done"}));
    run.operation(0, "", "foreign");
    run.assert_shows(
        &Finding::new(FailureKind::WrongHistory).key("k"),
        &[r#"name="j""#, "(another key)"],
    );
}

#[test]
fn a_query_without_a_key_shows_each_reply_and_the_change_before_it() {
    let mut run = TraceBuilder::new();
    run.begin_operation("", "a change");
    run.call(None, 0, r#"Db.Join {"gid":1}"#, "true");
    run.add(None, json!({"kind": "result", "text": "done"}));
    for owner in [1, 2] {
        let text = format!("Config {{ shards: {:?} }}", [owner; 10]);
        run.add(Some(0), json!({"kind": "state", "of": 9, "peer": 0, "text": text}));
    }
    run.begin_operation("", "");
    for num in [1, 0] {
        let reply = format!(r#"{{"Ok":{{"num":{num},"shards":{:?}}}}}"#, [num; 30]);
        run.call(None, 0, r#"Db.Query {"id":8}"#, &reply);
    }
    run.add(None, json!({"kind": "result", "text": "done"}));
    let change = format!("shards {:?} → {:?}", [1; 10], [2; 10]);
    let texts = ["the latest operations", "Join gid=1", &change, "Ok: num=1", "Ok: num=0"];
    run.assert_shows(&Finding::new(FailureKind::WrongHistory), &texts);
}

#[test]
fn a_wrong_reply_and_its_request_are_not_truncated() {
    let mut run = TraceBuilder::new();
    let groups = r#"{"1":["north-0","north-1","north-2"],"4":["south-0","south-1","south-2"]}"#;
    run.begin_operation("", "a change");
    let join = format!(r#"Db.Join {{"servers":{groups},"old":{groups},"client":7,"sequence":1}}"#);
    run.call(None, 0, &join, "true");
    run.add(None, json!({"kind": "result", "text": "done"}));
    run.begin_operation("", "");
    let config = format!(r#"{{"num":3,"shards":{},"groups":{groups}}}"#, json!(vec![1001; 10]));
    run.call(None, 0, "Db.Query -1", &format!(r#"{{"refused":false,"config":{config}}}"#));
    run.add(None, json!({"kind": "result", "text": "done"}));
    let groups =
        r#"{"1"=["north-0", "north-1", "north-2"], "4"=["south-0", "south-1", "south-2"]}"#;
    let join = format!("Join servers={groups}, old={groups}, client=7, sequence=1 ⇒ true");
    let reply = format!("config={{num=3, shards={:?}, groups={groups}}}", [1001; 10]);
    run.assert_shows(&Finding::new(FailureKind::WrongHistory), &[&join, &reply]);
}

#[test]
fn a_controller_stays_keyless_if_the_finding_has_a_key() {
    let mut run = TraceBuilder::new();
    run.begin_operation("", "");
    run.call(None, 0, "Db.Query -1", "3");
    run.add(None, json!({"kind": "result", "text": "done"}));
    run.assert_shows(&Finding::new(FailureKind::WrongResult).key("4"), &["the latest operations"]);
}

#[test]
fn a_configuration_may_be_the_whole_reply() {
    for reply in [r#"{"num":3,"shards":[1]}"#, r#"{"Ok":{"num":3,"shards":[1]}}"#] {
        let mut run = TraceBuilder::new();
        run.begin_operation("", "");
        run.call(None, 0, "Db.Query -1", reply);
        run.add(None, json!({"kind": "result", "text": "done"}));
        let finding = Finding::new(FailureKind::WrongResult).index(&3);
        run.assert_shows(&finding, &["the latest operations", "Query -1"]);
    }
}

#[test]
fn a_request_for_a_configuration_is_not_that_configuration() {
    let mut run = TraceBuilder::new();
    run.begin_operation("", "");
    run.call(None, 1, r#"Db.Query {"num":3,"id":8}"#, r#""NotMe""#);
    run.call(None, 0, r#"Db.Query {"num":3,"id":8}"#, r#"{"num":3,"shards":[5]}"#);
    run.add(None, json!({"kind": "result", "text": "done"}));
    run.assert_shows(&Finding::new(FailureKind::WrongResult).index(&3).shard(&0), &["shards=[5]"]);
}

#[test]
fn a_stale_read_on_a_different_thread_shows_the_lost_ping() {
    let mut run = TraceBuilder::new();
    run.operation(2, "new", "");
    run.add(Some(0), json!({"kind": "call", "of": 8, "message": 1, "text": "View.Ping 1"}));
    run.thread = 9;
    run.operation(0, "", "old");
    run.add(None, json!({"kind": "failure", "of": 0}));
    let finding = Finding::new(FailureKind::WrongResult).found("old");
    run.assert_shows(
        &finding,
        &["→ (server not recorded) Ping 1 (request has not arrived)", r#"data="old""#],
    );
}

#[test]
fn a_handler_that_saves_the_old_snapshot_is_not_said_to_restore_one() {
    let mut run = TraceBuilder::new();
    run.operation(0, "precious", "");
    for (term, snapshot) in [(1, 40), (2, 90), (3, 90)] {
        let handler = run.t;
        run.call(Some(1), 0, &format!(r#"Log.Snapshot {{"term":{term}}}"#), "true");
        run.add(Some(0), json!({"kind": "persist", "of": handler, "snapshot": snapshot}));
    }
    run.operation(0, "", "");
    let summary = TraceSummary::new(run.steps, &Finding::new(FailureKind::WrongHistory).key("k"));
    let text = story::lines(&summary.story, Length::Core).join("\n");
    assert!(text.contains("term=2 ⇒ true (saves a snapshot of 90 bytes)\n"), "{text}");
    assert!(text.contains("term=3 ⇒ true\n"), "{text}");
}

#[test]
fn a_lost_append_is_shown_although_another_one_has_its_value() {
    let mut run = TraceBuilder::new();
    for (n, value) in "axbxcdefgh".chars().enumerate() {
        run.operation(if n == 3 { 2 } else { 0 }, &value.to_string(), "");
    }
    run.operation(0, "", "axbcdefgh");
    let lost = r#"S2 Ask "x""#;
    run.assert_shows(&Finding::new(FailureKind::WrongHistory).key("k"), &[lost]);
}

#[test]
fn a_rejected_transfer_does_not_count_as_reordering() {
    let mut run = TraceBuilder::new();
    run.operation(0, "precious", "");
    run.call(Some(2), 0, r#"Db.Freeze {"shard":7,"num":5}"#, r#"{"status":"NotMe"}"#);
    run.call(Some(2), 0, r#"Db.Install {"shard":7,"num":4}"#, "false");
    run.operation(0, "", "");
    run.assert_shows(&Finding::new(FailureKind::WrongHistory).key("k"), &["⇒ false 8 "]);
}

#[test]
fn a_lost_write_of_the_empty_key_is_shown() {
    let mut run = TraceBuilder::new();
    run.add(Some(0), json!({"kind": "leads", "peer": 0}));
    for (n, value) in ["a\0a", "b\0b", "c\0c", "d\0d", "e\0e", ""].into_iter().enumerate() {
        if n == 1 {
            run.add(Some(1), json!({"kind": "leads", "peer": 1}));
            run.add(Some(2), json!({"kind": "leads", "peer": 2}));
        }
        run.begin_operation("", value);
        let reply = json!({"data": if value.is_empty() { "a\0ac\0cd\0de\0e" } else { "" }});
        run.call(None, u64::from(n > 1), &format!("Db.Ask {}", json!([value])), &reply.to_string());
        run.add(None, json!({"kind": "result", "text": "done"}));
    }
    let lost = r#"["b\u0000b"] ⇒ data="""#;
    run.assert_shows(&Finding::new(FailureKind::WrongHistory).key(""), &["of the empty key", lost]);
}

#[test]
fn a_panic_of_a_client_shows_what_its_clerk_has_returned() {
    let mut run = TraceBuilder::new();
    run.operation(0, "mine", "");
    run.add(None, json!({"kind": "panic"}));
    let texts = [r#"the history of "k""#, "an operation ⇒ done", r#"data="mine""#, "test panics"];
    run.assert_shows(&Finding::new(FailureKind::Panic), &texts);
}

#[test]
fn a_stall_that_ends_at_the_failure_is_shown() {
    const END_NANOS: u64 = u32::MAX as u64;
    let mut run = TraceBuilder::new();
    for n in 0..40 {
        // Stalls are common in this run, and many steps change the server after the long one begins.
        let (thread, nanos) = if n == 5 { (8, END_NANOS - run.t) } else { (50 + n, 20_000_000) };
        let site = Some(Site { file: "src/a.rs", line: 7 });
        let what = What::Fault(Fault::Stall { nanos });
        run.steps.take(&Step { t: run.t, thread, name: "", server: Some(1), site, what });
        let text = format!("n={n}");
        run.add(Some(1), json!({"kind": "state", "of": 100 + n, "peer": 1, "text": text}));
        run.call(Some(0), 1, &format!("Db.Ask{n} 1"), "2");
    }
    run.t = END_NANOS - 1_000_000;
    run.add(Some(1), json!({"kind": "resume", "of": 8, "text": "lock"}));
    run.t = END_NANOS - 1_000_000;
    run.add(Some(1), json!({"kind": "failure", "of": 8}));
    run.assert_shows(&Finding::new(FailureKind::Panic), &["4s, just before src/a.rs:7"]);
}

#[test]
fn a_wrong_shard_assignment_shows_its_request() {
    let mut run = TraceBuilder::new();
    for num in 0..4 {
        run.begin_operation("", "a change");
        run.call(None, 0, &format!(r#"Db.Join {{"gid":{num}}}"#), "true");
        let text = format!("Config {{ num: {num}, seq_num: {} }}", num + 1);
        // The server changes in the moment of its answer.
        run.t -= 2_000_000;
        run.add(Some(0), json!({"kind": "state", "of": 9, "peer": 0, "text": text}));
        run.t += 1_000_000;
        run.add(None, json!({"kind": "result", "text": "done"}));
    }
    let summary =
        TraceSummary::new(run.steps, &Finding::new(FailureKind::WrongResult).index(&2).shard(&0));
    let [request, change] = &summary.story.steps[..] else { panic!("{:#?}", summary.story) };
    assert!(request.text.contains("gid=2") && change.text.contains("num 1 → 2"));
}

#[test]
fn a_wrong_shard_assignment_shows_none_of_several_concurrent_requests() {
    let mut run = TraceBuilder::new();
    run.state(0, 9, "num=1");
    for gid in 1..3 {
        run.thread = gid;
        run.begin_operation("", "a change");
        run.call(None, 0, &format!(r#"Db.Leave {{"gid":{gid}}}"#), "true");
    }
    run.state(0, 9, "num=2");
    run.assert_shows(&Finding::new(FailureKind::WrongResult).index(&2).shard(&0), &["1 of"]);
}

#[test]
fn a_change_long_after_a_reply_is_not_its_arrival() {
    for (millis, text) in [(1, "S0 gets S2's reply to Ask"), (36, "S0, 36 ms after S2's reply")] {
        let mut run = TraceBuilder::new();
        run.add(Some(0), json!({"kind": "state", "of": 9, "peer": 0, "text": "n=0"}));
        let caller = run.t + 1;
        run.call(Some(0), 2, "Db.Ask 1", "2");
        run.t += (millis - 1) * 1_000_000;
        // Another change comes between, so that this one needs a step of its own.
        run.add(Some(0), json!({"kind": "state", "of": 9, "peer": 0, "text": "n=1"}));
        run.t -= 1_000_000;
        run.add(Some(0), json!({"kind": "state", "of": caller, "peer": 0, "text": "n=2"}));
        run.assert_shows(&Finding::new(FailureKind::Assertion), &[text]);
    }
}

#[test]
fn a_reply_outlasts_a_stall_but_not_a_sleep() {
    for (sleeps, text) in [(false, "S0, 502 ms after S2's reply"), (true, "0.512 S0: n 0 → 1")] {
        let mut run = TraceBuilder::new();
        run.state(0, 9, "n=0");
        let thread = run.t + 1;
        run.call(Some(0), 2, "Db.Ask 1", "2");
        let site = Some(Site { file: "src/a.rs", line: 7 });
        let what = What::Fault(Fault::Stall { nanos: 500_000_000 });
        run.steps.take(&Step { t: run.t, thread, name: "", server: Some(0), site, what });
        run.t += 500_000_000;
        run.add(Some(0), json!({"kind": "timer", "of": thread}));
        if sleeps {
            run.t -= 1_000_000;
            run.add(Some(0), json!({"kind": "timer", "of": thread}));
        }
        run.state(0, thread, "n=1");
        run.assert_shows(&Finding::new(FailureKind::Assertion), &[text]);
    }
}

#[test]
fn a_request_is_late_only_if_a_newer_one_has_arrived() {
    for (arrivals, is_late) in [(&[2, 1][..], true), (&[1], false)] {
        let mut run = TraceBuilder::new();
        for (id, text) in [(1, "A.B 1"), (2, "A.B 2")] {
            for kind in ["call", "send", "request"] {
                let event = json!({"kind": kind, "message": id, "call": id, "to": 0, "text": text});
                run.add(None, event);
            }
        }
        run.t += 1_000_000_000;
        for id in arrivals {
            run.add(Some(0), json!({"kind": "deliver", "of": id, "call": id}));
        }
        let summary =
            TraceSummary::new(run.steps, &Finding::new(FailureKind::Assertion).servers([0]));
        assert_eq!(summary.has_late_request, is_late);
    }
}

#[test]
fn repetitions_say_how_many_replies_were_lost() {
    let mut run = TraceBuilder::new();
    for has_reply in [false, true] {
        let id = run.t;
        for kind in ["call", "send", "request"] {
            run.add(
                None,
                json!({"kind": kind, "message": id, "call": id, "to": 0, "text": "A.B 1"}),
            );
        }
        for kind in ["deliver", "response"] {
            run.add(Some(0), json!({"kind": kind, "of": id, "call": id, "text": "2"}));
        }
        run.add(
            None,
            json!({"kind": "return", "message": id, "has_reply": has_reply, "text": "2"}),
        );
    }
    let text = "⇒ 2 (2 times, the last at 0.013, 1 with a lost reply)";
    run.assert_shows(&Finding::new(FailureKind::Assertion), &[text]);
}

#[test]
fn a_short_history_is_whole_and_a_long_one_keeps_its_rejected_write() {
    for (reads, texts) in [(3, &["unwanted", "read 0", "read 1"][..]), (40, &["unwanted"])] {
        let mut run = TraceBuilder::new();
        run.begin_operation("k", "unwanted");
        run.call(None, 0, r#"Db.Ask {"name":"k","data":"unwanted"}"#, r#"{"Err":"NoKey"}"#);
        run.add(None, json!({"kind": "rejected"}));
        run.add(None, json!({"kind": "result", "text": "NoKey"}));
        for n in 0..reads {
            run.operation(0, "", &format!("read {n}"));
        }
        run.assert_shows(&Finding::new(FailureKind::WrongHistory).key("k"), texts);
    }
}

#[test]
fn the_last_change_of_the_compared_field_is_shown_in_any_style() {
    for (name, old, new) in [
        ("mode", "Candidate", "Leader"),
        ("is_leader", "false", "true"),
        ("leader", "false", "true"),
        ("state", "1", "2"),
    ] {
        let mut run = TraceBuilder::new();
        for n in 0..60 {
            // The role changes early, and later changes of other fields are rarer.
            let role = if n < 20 && n % 2 == 0 { old } else { new };
            let others = format!("field{}: {n}, current_leader: Some({n})", n.max(19));
            let text = format!("Raft {{ {name}: {role}, {others} }}");
            run.add(Some(0), json!({"kind": "state", "of": 100 + n, "peer": 0, "text": text}));
        }
        let finding = Finding::new(FailureKind::WrongResult).servers([0]).compared("role");
        let story = TraceSummary::new(run.steps, &finding).story;
        let first = story.steps.iter().find(|step| step.rank == 0).unwrap();
        assert!(first.text.contains(&format!("{name} {old} → {new}")), "{first:?}");
        assert_eq!(first.number, 19);
    }
}

#[test]
fn a_broken_rule_shows_its_step_and_what_it_undoes_without_filler() {
    let mut run = TraceBuilder::new();
    for (n, choice) in (0..).zip(["None", "None", "Some(2)", "Some(2)", "Some(2)"]) {
        run.state(0, 100 + n, &format!("ticks={n} choice={choice}"));
    }
    run.state(0, 7, "ticks=4 choice=None");
    let mut finding = Finding::new(FailureKind::BrokenRule);
    let breach = finding.breach.insert(record::InvariantViolation::default());
    (breach.nanos, breach.thread, breach.place) = (run.t, Some(7), Some("a.rs:3".to_owned()));
    let blocks = story::blocks(&TraceSummary::new(run.steps, &finding).story, &str::to_owned);
    assert_eq!(blocks[0].rows, ["3 of 5 steps, where S0 is a-0:"]);
    assert!(blocks[1].rows[0].contains("choice None → Some(2)") && !blocks[1].is_marked);
    let wrong = ["5 0.009 S0: choice Some(2) → None", "        under the lock at a.rs:3"];
    assert!(blocks[3].rows == wrong && blocks[3].is_marked, "{blocks:#?}");
}

#[test]
fn a_history_has_both_copies_of_a_write_and_the_calls_of_the_wrong_handler() {
    let mut run = TraceBuilder::new();
    run.operation(0, "x", "");
    for (n, value) in (100..).zip(["", "x", "xa", "xax", "xaxb", "xaxbc"]) {
        run.state(0, n, &format!(r#"rows={{"k": "{value}", "other": "{}"}}"#, "-".repeat(30)));
    }
    run.operation(0, "", "xaxbc");
    // The last handler has the number of its call, which has begun seven events ago.
    let (handler, text) = (run.t - 7_000_000, "Db.Relay 2");
    run.add(Some(0), json!({"kind": "call", "of": handler, "message": 1, "text": text}));
    let texts = [r#""" → "x""#, r#""xa" → "xax""#, "Relay 2"];
    run.assert_shows(&Finding::new(FailureKind::WrongHistory).key("k"), &texts);
}

#[test]
fn a_duplicate_element_marks_its_second_execution_if_that_is_known() {
    for (last, expected) in [("xax", Some(r#""xa" → "xax""#)), ("xabx", None)] {
        let mut run = TraceBuilder::new();
        run.operation(0, "x", "");
        for (n, value) in (100..).zip(["", "x", "xa", last]) {
            run.state(0, n, &format!(r#"rows={{"k": "{value}"}}"#));
        }
        run.operation(0, "", last);
        let mut finding = Finding::new(FailureKind::WrongResult);
        finding.writes.push(SuspectWrite::new(None, "x", WriteRole::Repeated));
        let summary = TraceSummary::new(run.steps, &finding);
        let marked = summary.story.steps.iter().find(|step| step.is_marked);
        assert_eq!(marked.and_then(|step| step.text.split("] ").last()), expected);
        assert_eq!(summary.story.search, Some((r#""x""#.to_owned(), None)));
    }
}

#[test]
fn a_lost_key_marks_the_install_without_it_but_no_placeholder() {
    for (num, is_marked) in [(1, true), (2, false)] {
        let mut run = TraceBuilder::new();
        run.state(0, 100, "shards={7: {}}");
        run.state(2, 101, "num=1 shards={}");
        run.operation(0, "precious", "");
        run.state(0, 102, r#"shards={7: {"k": "precious"}}"#);
        run.call(Some(2), 0, r#"Db.Pull {"shard":7}"#, r#"{"rows":{"k":"precious"}}"#);
        run.state(2, 103, &format!("num={num} shards={{7: {{}}}}"));
        run.operation(2, "", "");
        let marked = run.marked_step(&Finding::new(FailureKind::WrongHistory).key("k"));
        assert_eq!(marked.map(|it| it.contains("S2: shards[7] = {}")), is_marked.then_some(true));
    }
}

#[test]
fn a_lost_term_marks_the_last_save_before_the_restart() {
    let mut run = TraceBuilder::new();
    run.state(0, 100, "term=1 votes=0");
    for (thread, text) in [(101, "term=3 votes=0"), (102, "term=3 votes=1")] {
        run.add(Some(0), json!({"kind": "persist", "of": thread}));
        run.state(0, thread, text);
    }
    run.t += 1_000_000;
    let [crash, boot] = [Fault::Crash { peer: 0 }, Fault::Boot { peer: 0 }].map(What::Fault);
    let state = What::State { peer: 0, text: "term=1 votes=1", is_mixed: false };
    for what in [crash, boot, What::Started { peer: 0 }, state] {
        run.steps.take(&Step { t: run.t, thread: 0, name: "", server: None, site: None, what });
    }
    let finding = Finding::new(FailureKind::WrongResult).servers([0]).compared("term");
    let marked = run.marked_step(&finding).unwrap();
    assert!(marked.contains("votes 0 → 1"), "{marked}");
}

#[test]
fn each_change_has_its_source_line() {
    let mut run = TraceBuilder::new();
    run.operation(0, "x", "");
    for (thread, text) in (100..).zip([r#"k={"k": ""}"#, r#"k={"k": "x"}"#, r#"k={"k": "y"}"#]) {
        let site = Some(Site { file: "src/a.rs", line: 7 });
        let what = What::State { peer: 0, text, is_mixed: false };
        run.steps.take(&Step { t: run.t, thread, name: "", server: Some(0), site, what });
    }
    run.operation(0, "", "y");
    let texts = [r#""" → "x" (a.rs:7)"#, r#""x" → "y" (a.rs:7)"#];
    run.assert_shows(&Finding::new(FailureKind::WrongHistory).key("k"), &texts);
}

#[test]
fn a_history_has_the_change_that_lost_a_write_however_many_follow() {
    let mut run = TraceBuilder::new();
    run.operation(0, "precious", "");
    for (n, value) in (100..).zip(["", "precious", "old", "a", "b", "c", "d"]) {
        run.state(0, n, &format!(r#"rows={{"k": "{value}", "other": "{}"}}"#, "-".repeat(30)));
    }
    run.operation(0, "", "d");
    let texts = [r#""precious" → "old""#, r#""b" → "c""#];
    run.assert_shows(&Finding::new(FailureKind::WrongHistory).key("k"), &texts);
}

#[test]
fn a_new_owner_shows_how_it_got_the_shard_however_long_the_transfers_are() {
    let mut run = TraceBuilder::new();
    run.state(2, 100, "shards={7: Absent}");
    // The write, a correct read and the transfers fill the report.
    let value = Vec::from_iter((0..40).map(|n| format!("<{n}>"))).concat();
    run.operation(0, &value, "");
    run.operation(0, "", &value);
    for num in 0..5 {
        let fields = Vec::from_iter((0..20).map(|n| format!(r#""field_{n}":{num}"#))).join(",");
        run.call(Some(0), 2, &format!(r#"Db.Offer {{"shard":7,{fields}}}"#), "true");
    }
    run.state(2, 101, "shards={7: Serving}");
    run.operation(2, "", "");
    run.assert_shows(&Finding::new(FailureKind::WrongHistory).key("k"), &["Absent → Serving"]);
}

#[test]
fn a_panic_after_a_refused_write_shows_the_other_writer() {
    let mut run = TraceBuilder::new();
    for (thread, key, reply) in [(1, "k", "Ok"), (2, "j", "Ok"), (3, "k", "Err"), (4, "k", "Err")] {
        run.thread = thread;
        run.call(None, 0, &format!(r#"Db.Set ["{key}",{thread}]"#), &json!({reply: 0}).to_string());
    }
    run.add(None, json!({"kind": "panic"}));
    let texts = ["3 of 5 steps", r#"["k", 1]"#, r#"["k", 4]"#];
    run.assert_shows(&Finding::new(FailureKind::Panic), &texts);
}

#[test]
fn an_involved_write_shows_each_request_that_was_not_rejected() {
    let mut run = TraceBuilder::new();
    run.add(None, json!({"kind": "operation", "text": "a swap"}));
    let start = run.t as i64;
    for reply in [r#"{"Ok":"once"}"#, r#"{"Err":"Locked"}"#, r#"{"Ok":"twice"}"#] {
        run.call(None, 0, r#"Db.Run {"swap":["k","l"]}"#, reply);
    }
    // These steps are later and mention the key, so they would fill the report.
    for number in 0..30 {
        run.add(None, json!({"kind": "operation", "text": "a read"}));
        run.call(None, 0, &format!(r#"Db.Read{number} {{"name":"k"}}"#), r#"{"Ok":"x"}"#);
    }
    let finding = Finding::new(FailureKind::WrongResult).key("k");
    let summary = TraceSummary::new(run.steps, &finding.writes(&[(start, "a swap".to_owned())]));
    let text = story::lines(&summary.story, Length::Core).join("\n");
    assert!(text.contains("once") && text.contains("twice") && !text.contains("Locked"), "{text}");
}

#[test]
fn rejected_retries_take_one_step_and_leave_room_for_the_transfer() {
    let mut run = TraceBuilder::new();
    // A server may reject a request only after it has gone through the log.
    run.handler_nanos = 70_000_000;
    // The requests are too wide for a table.
    let request = |data| format!(r#"Db.Ask {{"name":"k","data":"{data}","client":"{:30}"}}"#, 1);
    for value in ["the only value that is ever written", ""] {
        run.begin_operation("k", value);
        run.add(None, json!({"kind": "shard", "shard": 7}));
        if value.is_empty() {
            run.call(Some(2), 0, r#"Db.Pull {"shard":7}"#, r#"{"rows":{}}"#);
        }
        for to in [[0; 5], [1; 5]].concat() {
            run.call(None, to, &request(value), r#"{"status":"NotMe"}"#);
        }
        run.call(None, 2, &request(value), r#"{"status":"Fine"}"#);
        run.add(None, json!({"kind": "result", "text": "done"}));
    }
    let mut finding = Finding::new(FailureKind::WrongHistory).key("k");
    let value = "the only value that is ever written";
    finding.writes.push(SuspectWrite::new(None, value, WriteRole::Missing));
    let retry = r#"test → S1 Ask again ⇒ status="NotMe""#;
    run.assert_shows(&finding, &["S2 → S0 Pull shard=7", retry, "5 times, the last at"]);
}

#[test]
fn each_request_of_a_named_operation_comes_before_the_calls_of_other_clients() {
    for attempts in 1..16 {
        let mut run = TraceBuilder::new();
        let mut finding = Finding::new(FailureKind::WrongHistory).key("k");
        finding.writes.push(SuspectWrite::new(None, "twice", WriteRole::Repeated));
        // Client 1 writes. The check names the reads of the clients 2 and 4.
        for (client, value) in [(1, "twice"), (2, ""), (3, ""), (4, "")] {
            run.thread = client;
            run.add(None, json!({"kind": "spawn", "child": client, "text": format!("c{client}")}));
            let mut operation = record::bundle::Operation::default();
            operation.call = run.t as i64 + 1_000_000;
            run.begin_operation("k", value);
            let request = format!(r#"Db.Ask {{"name":"k","data":"{value}","by":"c{client}"}}"#);
            for attempt in (0..attempts).filter(|_| client == 4) {
                run.call(None, 1, &request, &format!(r#"{{"status":"NotMe{attempt}"}}"#));
            }
            run.call(None, 0, &request, r#"{"status":"Fine"}"#);
            run.add(None, json!({"kind": "result", "text": "done"}));
            operation.ret = run.t as i64;
            if client % 2 == 0 {
                finding.operations.insert(0, operation);
            }
        }
        let story = TraceSummary::new(run.steps, &finding).story;
        let text = story::lines(&story, Length::Core).join("\n");
        assert!(text.contains("c2"), "{text}");
        let is_complete = text.matches("NotMe").count() == attempts;
        assert!(is_complete || attempts > 5 && !text.contains("c3"), "{text}");
    }
}

#[test]
fn a_failed_expect_shows_the_call_of_its_own_client() {
    let mut run = TraceBuilder::new();
    for client in 0..30 {
        run.thread = 100 + client;
        run.add(None, json!({"kind": "client", "number": client}));
        run.add(None, json!({"kind": "operation", "text": format!("read({client})")}));
        run.call(None, 0, &format!(r#"Db.Ask {{"name":"k{client}"}}"#), &format!("{client}0"));
        run.add(None, json!({"kind": "result", "text": "done"}));
    }
    let finding = Finding::new(FailureKind::WrongResult).client(&4).compared("result");
    run.assert_shows(&finding, &["read(4) ⇒ done", r#"Ask name="k4" ⇒ 40"#]);
}

#[test]
fn a_server_that_lags_shows_what_it_has_saved_and_what_it_rejects() {
    let mut run = TraceBuilder::new();
    run.call(Some(0), 1, r#"Log.Copy {"index":1}"#, "true");
    for kind in ["crash", "boot"] {
        run.add(None, json!({"kind": kind, "peer": 1}));
    }
    run.add(None, json!({"kind": "saved", "peer": 1, "text": "state=[]"}));
    run.call(Some(0), 1, r#"Log.Copy {"index":2}"#, "false");
    for index in 2..40 {
        run.call(Some(0), 2, &format!(r#"Log.Copy {{"index":{index}}}"#), "true");
    }
    let finding = Finding::new(FailureKind::NoProgress).servers([1]).compared("applied");
    assert!(!story::Progress::explains(&finding));
    run.assert_shows(&finding, &["2 of ", "saved: state=[]", "S0 → S1 Copy index=2 ⇒ false"]);
}

#[test]
fn a_put_without_any_reply_is_shown_with_its_clerks_result() {
    let mut run = TraceBuilder::new();
    run.operation(0, "precious", "");
    run.begin_operation("missing", "b");
    for kind in ["call", "send", "request"] {
        let text = r#"Db.Ask {"name":"missing"}"#;
        run.add(None, json!({"kind": kind, "message": 1, "call": 1, "to": 0, "text": text}));
    }
    run.add(None, json!({"kind": "return", "message": 1, "has_reply": false}));
    run.add(None, json!({"kind": "rejected"}));
    run.add(None, json!({"kind": "result", "text": "Maybe"}));
    run.add(None, json!({"kind": "failure"}));
    let finding = Finding::new(FailureKind::WrongResult).key("missing");
    run.assert_shows(&finding, &[r#"the history of "missing""#, "an operation ⇒ Maybe"]);
}

#[test]
fn a_duplicate_of_an_old_write_is_shown_if_it_follows_the_last_read() {
    let mut run = TraceBuilder::new();
    // `call` numbers its message by the time, and the first call of the operation takes 6 events.
    let old_call = run.t + 9_000_000;
    run.operation(0, "ancient", "");
    for n in 0..30 {
        run.operation(0, &format!("<{n}>"), "");
    }
    run.operation(0, "", "<29>");
    let reply = r#"{"status":"Fine","data":""}"#;
    for kind in ["deliver", "response"] {
        run.add(Some(0), json!({"kind": kind, "of": 77, "call": old_call, "text": reply}));
    }
    run.operation(0, "", "");
    let finding = Finding::new(FailureKind::WrongHistory).key("k");
    run.assert_shows(&finding, &[r#""ancient""#, "the network's duplicate"]);
}

#[test]
fn the_requests_of_clients_come_before_the_calls_between_peers() {
    let mut run = TraceBuilder::new();
    for gid in 41..=71 {
        run.call(None, 0, &format!(r#"Db.Join {{"gid":{gid}}}"#), "true");
    }
    for round in 0..40 {
        run.call(Some(0), 1, &format!(r#"Log.Vote{round} {{"num":2}}"#), "true");
    }
    run.call(None, 0, r#"Db.Query {"num":2}"#, r#"{"num":1}"#);
    let finding = Finding::new(FailureKind::WrongResult).expected(2).found(1);
    run.assert_shows(&finding, &["Join gid=70", "Join gid=71"]);
}

#[test]
fn an_applier_that_panics_is_shown_with_the_requests_that_wait() {
    let mut run = TraceBuilder::new();
    for kind in ["call", "send", "request"] {
        let text = r#"Db.Query {"num":13}"#;
        run.add(None, json!({"kind": kind, "message": 1, "call": 1, "to": 0, "text": text}));
    }
    run.add(Some(0), json!({"kind": "deliver", "of": 5, "call": 1}));
    run.state(0, 6, "S { applied: 1 }");
    run.state(0, 6, "S { applied: 2 }");
    run.add(Some(0), json!({"kind": "failure", "of": 6}));
    run.assert_shows(&Finding::new(FailureKind::Panic), &["Query num=13", "panics"]);
}
