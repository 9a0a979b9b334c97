//! Tests the report on a run that makes no progress.

use record::step::{Fault, Parties, Site, Step, What};
use record::{FailureKind, Finding};
use story::{Length, Progress, Steps, TraceSummary};

const MS: u64 = 1_000_000;

/// A run of ten seconds, in which the test waits for S2. Thread 10 + n belongs to server n.
struct FakeRun {
    progress: Progress,
    now: u64,
}

impl FakeRun {
    fn new() -> Self {
        Self::with_finding(&Finding::new(FailureKind::NoProgress).servers([2]))
    }

    fn with_finding(finding: &Finding) -> Self {
        let mut run = FakeRun { progress: Progress::until(10_000 * MS, finding), now: 0 };
        for peer in 0..4 {
            run.fault(Fault::Boot { peer });
            run.add(0, Some(peer), 1, What::Spawn { child: 10 + peer });
            run.add(0, Some(peer), 1, What::Started { peer });
        }
        run
    }

    fn add(&mut self, thread: u64, server: Option<u64>, line: u32, what: What<'_>) {
        let site = Some(Site { file: "a.rs", line });
        self.progress.take(&Step { t: self.now, thread, name: "", server, site, what });
    }

    fn fault(&mut self, fault: Fault<'_>) {
        self.add(0, None, 0, What::Fault(fault));
    }

    fn add_on(&mut self, server: u64, line: u32, what: What<'_>) {
        self.add(10 + server, Some(server), line, what);
    }

    fn call(&mut self, [from, to]: [u64; 2], method: &str, arguments: &str, reply: Option<&str>) {
        self.add_on(from, 7, What::Call { message: 1, method, arguments });
        self.add_on(from, 7, What::Send { call: 1, end: None, to: Some(to) });
        self.add_on(from, 7, What::Request { call: 1, message: Some(1), method, arguments });
        self.add_on(from, 7, What::Return { message: 1, reply });
    }

    fn send_from_test(&mut self, to: u64, method: &str, arguments: &str) {
        self.add(0, None, 9, What::Call { message: 2, method, arguments });
        self.add(0, None, 9, What::Send { call: 2, end: None, to: Some(to) });
        self.add(0, None, 9, What::Request { call: 2, message: Some(2), method, arguments });
    }

    fn state(&mut self, peer: u64, line: u32, text: &str) {
        self.add_on(peer, line, What::State { peer, text, is_mixed: false });
    }

    /// Names the servers, and lets the test wait for a key of this shard.
    fn with_groups(names: &[&str], shard: u64) -> Self {
        let mut run = FakeRun::new();
        for (peer, name) in (0..).zip(names) {
            run.add(0, None, 0, What::Name { peer, name });
        }
        run.add(0, None, 0, What::Operation { text: "get(k)" });
        run.add(0, None, 0, What::Shard { shard });
        run
    }

    /// Gives a server these states, a second apart.
    fn states(&mut self, peer: u64, texts: &[&str]) {
        for text in texts {
            self.state(peer, 40, text);
            self.now += 1000 * MS;
        }
    }

    /// Ends the run for a thread that has waited at this line since a time in milliseconds.
    fn waits(&mut self, thread: u64, server: Option<u64>, line: u32, operation: &str, since: u64) {
        self.add(
            thread,
            server,
            line,
            What::Alive { operation, since: Some(since * MS), holder: None },
        );
    }

    fn table(self) -> Vec<String> {
        self.lines().into_iter().skip_while(|line| !line.starts_with("threads")).collect()
    }

    fn restart(&mut self, peer: u64) {
        self.fault(Fault::Crash { peer });
        self.fault(Fault::Boot { peer });
    }

    fn report(self) -> String {
        Vec::from_iter(self.lines().iter().map(|line| line.trim())).join(" ")
    }

    fn lines(self) -> Vec<String> {
        story::lines(&TraceSummary::of_stretch(self.progress, Steps::default()).story, Length::Core)
    }
}

#[test]
fn calls_count_from_the_last_fault_and_the_server_that_is_behind_comes_first() {
    let mut run = FakeRun::new();
    run.fault(Fault::Disconnect { peer: 2 });
    run.call([0, 2], "R.Append", r#"{"term":1,"prev":0}"#, None);
    run.call([0, 1], "R.Vote", "1", None);
    run.now = 5000 * MS;
    run.fault(Fault::Connect { peer: 2 });
    for prev in (451..=500).rev() {
        run.now += 100 * MS;
        run.call([0, 1], "R.Append", r#"{"term":4,"prev":500}"#, Some(r#"{"ok":true}"#));
        for to in [2, 3] {
            let request = format!(r#"{{"term":4,"prev":{prev}}}"#);
            run.call([0, to], "R.Append", &request, (prev != 460).then_some(r#"{"ok":false}"#));
        }
    }
    let expected = [
        "at 5.00 s, S2 is connected again, after a cut at 0.00 s",
        "recent calls, counted since 5.00 s (a … b means first a, later b):",
        "50× S0 → S2 Append, one per 100 ms (similar to S3)",
        "  term=4, prev=500 … 451 ⇒ 49× ok=false; 1× no reply",
        "  sent at a.rs:7",
        "50× S0 → S1 Append, one per 100 ms",
        "  term=4, prev=500 ⇒ 50× ok=true",
        "also: last Vote at 0.00 s (S0 → S1, no reply)",
    ];
    assert_eq!(run.lines(), expected);
}

#[test]
fn the_last_call_may_be_one_to_a_crashed_server() {
    let mut run = FakeRun::new();
    run.call([0, 1], "R.Transfer", "1", Some("true"));
    run.fault(Fault::Crash { peer: 3 });
    run.now = 9000 * MS;
    run.add_on(0, 7, What::Route { end: 5, to: 3 });
    run.add_on(0, 7, What::Call { message: 1, method: "R.Transfer", arguments: "2" });
    run.add_on(0, 7, What::Send { call: 1, end: Some(5), to: None });
    run.add_on(
        0,
        7,
        What::Request { call: 1, message: Some(1), method: "R.Transfer", arguments: "2" },
    );
    let text = run.report();
    assert!(text.contains("last Transfer at 9.00 s (S0 → S3, still waiting)"), "{text}");
}

#[test]
fn a_value_that_moves_back_does_not_look_constant() {
    let mut run = FakeRun::new();
    run.now = 9900 * MS;
    for request in [r#"{"at":5,"up":true}"#, r#"{"at":1,"up":false}"#, r#"{"at":6,"up":true}"#] {
        run.call([0, 2], "R.Go", request, None);
    }
    assert_eq!(run.lines()[2].trim(), "at=5 … 1 … 6, up=true … false … true ⇒ 3× no reply");
    let mut run = FakeRun::new();
    run.now = 9900 * MS;
    let entry = |n| format!(r#"{{"term":{n},"index":{n},"text":"some long text"}}"#);
    for entries in [entry(1), String::new(), entry(2), entry(3)] {
        run.call([0, 2], "R.Go", &format!(r#"{{"log":[{entries}]}}"#), None);
    }
    assert_eq!(
        run.lines()[2].trim(),
        "log=[1 item] with [0].index=1 … [] … [1 item] with [0].index=3"
    );
}

#[test]
fn equal_fields_are_shown_and_stale_states_are_marked() {
    let mut run = FakeRun::new();
    run.now = 3000 * MS;
    run.state(0, 1, "S { commit: 0, applied: 0 }");
    run.state(2, 1, "S { commit: 0, applied: 0 }");
    run.now = 10_000 * MS;
    run.state(0, 40, "S { commit: 9, applied: 0 }");
    let expected = [
        "no calls, apart from any to an unreachable server",
        "at 10.00 s     S0  S2",
        "  (status)         locked",
        "  (last read)      3.000 s",
        "  commit       9   0",
        "equal on S0 S2: applied=0",
    ];
    assert_eq!(run.lines(), expected);
}

#[test]
fn threads_that_wait_or_have_ended_are_named_but_those_of_a_killed_server_are_not() {
    let mut run = FakeRun::new();
    run.fault(Fault::Kill { peer: 0 });
    run.fault(Fault::Boot { peer: 0 });
    run.now = 10_000 * MS;
    run.call([0, 2], "R.Leaked", "1", None);
    run.state(2, 1, "commit=2 applied=1");
    for (server, since) in [(0, 0), (1, 9990 * MS), (2, 4000 * MS)] {
        run.add_on(server, 30, What::Alive { operation: "recv", since: Some(since), holder: None });
    }
    let expected = [
        "at 0.00 s, S0 restarts",
        "no calls, apart from any to an unreachable server",
        "at 10.00 s, S2: commit=2, applied=1",
        "S3: a thread that was started at a.rs:1 has ended",
        "threads      wait in  since        at",
        "  S1 S2 (2)  recv     4.00 s (S2)  a.rs:30",
    ];
    assert_eq!(run.lines(), expected);
}

/// The test waits for S2, whose handler polls. All other threads are idle. The servers answer S0
/// with this reply.
fn hung_handler_report(reply: &str) -> Vec<String> {
    let mut run = FakeRun::new();
    run.add(0, None, 0, What::Operation { text: "get(k)" });
    run.send_from_test(2, "Kv.Get", "1");
    run.add(20, Some(2), 0, What::Deliver { call: 2 });
    for _ in 0..10 {
        run.now += 1000 * MS;
        run.add(20, Some(2), 50, What::Timer);
        run.call([0, 1], "R.Append", "1", Some(reply));
    }
    run.call([0, 3], "R.Vote", "1", None);
    let alive = |since| What::Alive { operation: "recv", since: Some(since), holder: None };
    run.progress.take(&Step {
        t: run.now,
        thread: 0,
        name: "",
        server: None,
        site: None,
        what: alive(0),
    });
    run.add(20, Some(2), 50, alive(run.now));
    for server in 0..4 {
        run.add_on(server, 30, alive(0));
    }
    run.lines()
}

#[test]
fn a_hang_ends_with_its_client_and_handler_and_has_no_idle_threads() {
    let lines = hung_handler_report(r#"{"ok":true}"#);
    assert_eq!(lines[0], "test has been waiting since 0.00 s: get(k)");
    let expected = [
        "threads  wait in         since   at",
        "  test   RPC to S2       0.00 s  a.rs:9",
        "  S2     a polling loop  1.00 s  a.rs:50",
    ];
    assert_eq!(lines[lines.len() - 3..], expected);
}

#[test]
fn the_calls_inside_a_group_are_shown_whatever_their_replies_mean() {
    for (reply, text) in [
        (r#"{"ok":false}"#, "ok=false"),
        (r#"{"reject":true}"#, "reject=true"),
        (r#"{"error":"StaleLeader"}"#, r#"error="StaleLeader""#),
    ] {
        let lines = hung_handler_report(reply).join("\n");
        assert!(lines.contains(&format!("6× S0 → S1 Append\n  1 ⇒ 6× {text}\n")), "{lines}");
    }
}

#[test]
fn servers_are_one_group_although_their_names_have_no_hyphen() {
    let mut run = FakeRun::with_groups(&["view0", "pb0", "pb1"], 5);
    run.now = 9900 * MS;
    run.call([1, 2], "Pb.Get", r#"{"key":"k"}"#, Some("false"));
    let text = run.report();
    assert!(
        text.contains("groups: S0 view, S1 S2 pb") && text.contains("1× S1 → S2 Get"),
        "{text}"
    );
}

#[test]
fn a_call_without_effect_lists_its_rpcs_in_order() {
    let mut run = FakeRun::with_finding(&Finding::new(FailureKind::NoEffect).waiting("change"));
    for (text, calls) in [
        ("change(1)", &[("Kv.Put", Some("0"))][..]),
        ("change(2)", &[("Kv.Get", Some("1")), ("Kv.Put", None), ("Kv.Put", Some("2"))]),
        ("query()", &[("Kv.Get", Some("3"))]),
    ] {
        run.add(0, None, 0, What::Enter { text });
        for &(method, reply) in calls {
            run.now += 1000 * MS;
            run.send_from_test(2, method, "7");
            run.add(0, None, 9, What::Return { message: 2, reply });
        }
        run.add(0, None, 0, What::Leave);
    }
    run.add(0, None, 0, What::Failure);
    let expected = [
        "test: change(2) returned at 4.00 s, after these calls:",
        "  - at 2.00 s: Get 7 ⇒ 1 from S2 (a.rs:9)",
        "  - from 3.00 s to 4.00 s: 2× Put 7 ⇒ no reply from S2, then 2 (a.rs:9)",
    ];
    assert_eq!(run.lines(), expected);
}

#[test]
fn calls_that_are_left_out_are_counted() {
    let (follower, leader) = (r#""NotLeader""#, r#""Later""#);
    for (replies, expected) in [
        (&[follower, follower, leader][..], r#"Push shard=8 ⇒ "Later" from S1; 2 more calls"#),
        (&[leader, follower, leader], r#"2× Push shard=8 ⇒ "Later" from S1; 1 more call"#),
        (&[follower, follower], r#"2× Push shard=8 ⇒ "NotLeader" from S1"#),
    ] {
        let mut run = FakeRun::with_groups(&["a-0", "b-0"], 8);
        for reply in replies {
            run.call([0, 1], "Kv.Push", r#"{"shard":8}"#, Some(reply));
        }
        let text = run.report();
        assert!(text.contains(&format!("S0 at 0.00 s: {expected} (a.rs:7)")), "{text}");
    }
}

#[test]
fn lost_calls_do_not_count_for_the_reply_that_ends_them() {
    let mut run = FakeRun::with_groups(&["a-0", "b-0", "b-1", "b-2"], 8);
    let follower = Some(r#""NotLeader""#);
    let ends = [(1, follower), (2, follower), (3, Some("true"))];
    for (server, reply) in [(1, None); 5].into_iter().chain(ends) {
        run.call([0, server], "Kv.Push", r#"{"shard":8}"#, reply);
    }
    let text = run.report();
    assert!(text.contains("S0 at 0.00 s: Push shard=8 ⇒ true from S3; 7 more calls"), "{text}");
}

#[test]
fn the_table_begins_with_what_differs_and_folds_the_calls_to_an_unreachable_server() {
    let mut run = FakeRun::new();
    run.fault(Fault::Disconnect { peer: 3 });
    for (thread, line) in [(20, 7), (21, 8), (22, 8), (11, 9)] {
        let call = What::Call { message: thread, method: "R.Append", arguments: "1" };
        run.add(thread, Some(1), line, call);
        run.add(thread, Some(1), line, What::Hit { to: Some(3) });
    }
    run.now = 10_000 * MS;
    for thread in [20, 21, 22, 11] {
        run.waits(thread, Some(1), 0, "call", 0);
    }
    for server in 0..4 {
        run.waits(30 + server, Some(server), 30, "recv", 100);
    }
    for server in [0, 2, 3] {
        run.waits(10 + server, Some(server), 40, "wait", 9900);
    }
    let holder = Some(12);
    run.add(40, Some(2), 50, What::Alive { operation: "lock", since: Some(9950 * MS), holder });
    let expected = [
        "threads         wait in           since   at",
        "  S0 S2 S3 (3)  wait, lock held   9.90 s  a.rs:40",
        "  S1            RPC to S3         0.00 s  a.rs:9",
        "  S2            lock              9.95 s  a.rs:50",
        "  S0-S3 (4)     recv              0.10 s  a.rs:30",
        "  S1 (3)        RPC, unreachable  0.00 s  a.rs:7",
    ];
    assert_eq!(run.table(), expected);
}

#[test]
fn a_slow_call_does_not_end_the_loops_of_a_clerk_and_of_the_handlers() {
    let mut run = FakeRun::new();
    run.add(0, None, 0, What::Operation { text: "get(k)" });
    for tenth in 1..=99 {
        run.now = tenth * 100 * MS;
        for server in [1, 2] {
            run.add(20 + server, Some(server), 0, What::Deliver { call: tenth });
            run.add(20 + server, Some(server), 50, What::Timer);
        }
        match tenth {
            50 => run.fault(Fault::Disconnect { peer: 3 }),
            ..80 => run.add(0, None, 5, What::Timer),
            _ => {}
        }
    }
    run.waits(0, None, 9, "recv", 7950);
    run.waits(31, Some(1), 50, "recv_timeout", 9950);
    for server in 0..4 {
        run.waits(10 + server, Some(server), 30, "recv", 0);
    }
    let expected = [
        "threads  wait in            since   at",
        "  test   recv               7.95 s  a.rs:9",
        "  test   a polling loop     0.10 s  a.rs:5",
        "  S1 S2  handlers time out  5.00 s  a.rs:50",
    ];
    assert_eq!(run.table(), expected);
}

#[test]
fn a_live_handler_has_the_age_of_its_operations_timeouts() {
    let mut run = FakeRun::new();
    run.add(0, None, 0, What::Operation { text: "get(k)" });
    for (handler, server, seconds) in [(20, 1, 1..9), (21, 2, 9..10)] {
        run.send_from_test(server, "Kv.Get", "1");
        run.add(handler, Some(server), 0, What::Deliver { call: 2 });
        for second in seconds {
            run.now = second * 1000 * MS;
            run.add(handler, Some(server), 50, What::Timer);
        }
    }
    run.waits(0, None, 9, "call", 8000);
    run.waits(21, Some(2), 50, "sleep", 9900);
    assert_eq!(run.table()[2], "  S1 S2  handlers time out  1.00 s  a.rs:50");
}

#[test]
fn a_stopped_clock_explains_a_timed_wait() {
    let mut run = FakeRun::new();
    run.progress.stops_clocks = true;
    for (server, operation) in (0..).zip(["sleep", "Condvar::wait_timeout", "Condvar::wait"]) {
        run.waits(10 + server, Some(server), 30 + server as u32, operation, 0);
    }
    assert_eq!(run.table()[1..], ["  S2     Condvar::wait  0.00 s  a.rs:32"]);
}

#[test]
fn a_call_that_does_not_return_keeps_the_timed_waits_of_its_server() {
    let mut run = FakeRun::with_finding(&Finding::new(FailureKind::Deadlock).servers([2]));
    run.progress.stops_clocks = true;
    run.add_on(2, 30, What::Action { text: "start(1)" });
    for server in [1, 2] {
        run.waits(10 + server, Some(server), 30, "Condvar::wait_timeout", 9900);
    }
    assert_eq!(run.table()[1..], ["  S2     Condvar::wait_timeout  9.90 s  a.rs:30"]);
}

#[test]
fn a_wide_table_moves_its_locations_down_and_fits_the_screen() {
    let mut run = FakeRun::new();
    let operation = "w".repeat(56);
    (0..9).for_each(|line| run.waits(20 + u64::from(line), Some(0), line, &operation, 0));
    let rows = run.table();
    assert_eq!(rows[1..3], [&format!("  S0     {operation}  0.00 s"), "    at a.rs:0"]);
    assert_eq!(rows[11..], ["  and 4 more; a bundle's page has them"]);
}

#[test]
fn clerks_in_different_functions_have_their_own_rows() {
    for (line, expected) in [
        (
            6,
            [
                "  the clients (4)  a polling loop  9.10 s  a.rs:5",
                "  client 24        a polling loop  9.10 s  a.rs:6",
            ],
        ),
        (5, ["  the clients in acquire (4) ", "  client 24 in release "]),
    ] {
        let mut run = FakeRun::new();
        let clerks = [(20, 5), (21, 5), (22, 5), (23, 5), (24, line)];
        for (thread, _) in clerks {
            let text = if thread == 24 { "release()" } else { "acquire()" };
            run.add(thread, None, 0, What::Caller { name: &format!("client {thread}") });
            run.add(thread, None, 0, What::Enter { text });
        }
        for tenth in 91..100 {
            run.now = tenth * 100 * MS;
            clerks.iter().for_each(|&(thread, line)| run.add(thread, None, line, What::Timer));
        }
        // Just now, each is in its clerk.
        clerks.iter().for_each(|&(thread, _)| run.waits(thread, None, 70, "recv", 9900));
        let rows = run.table();
        assert!(
            rows.len() == 3 && rows[1..].iter().zip(expected).all(|(row, it)| row.starts_with(it)),
            "{rows:#?}"
        );
    }
}

#[test]
fn the_states_have_variants_with_fields_and_overdue_instants() {
    let mut run = FakeRun::new();
    run.call([0, 1], "R.Vote", "1", None);
    run.now = 10_000 * MS;
    let at = |millis: u64| format!("Instant {{ nanos: {} }}", millis * MS);
    for (server, role, task) in [
        (0, format!("Follower {{ deadline: {} }}", at(4000)), "Busy { job: 1 }"),
        (1, format!("Follower {{ deadline: {} }}", at(9990)), "Done { job: 1 }"),
    ] {
        let sent = format!("[None, Some({})]", at(2000));
        let text =
            format!("S {{ role: {role}, task: {task}, log: Log {{ base: 0 }}, sent: {sent} }}");
        run.state(server, 1, &text);
    }
    let expected = [
        "at 10.00 s  S0    S1",
        "  task      Busy  Done",
        "equal on S0 S1: role=Follower, task.job=1, log.base=0,",
        "  sent=[None, Some(2.000 s)]",
        "`Instant` fields: role.deadline: S0 6.00 s ago; sent[1]: S0 S1 8.00 s ago",
    ];
    assert_eq!(run.lines().last_chunk().unwrap(), &expected.map(str::to_owned));
}

#[test]
fn a_hung_thread_is_shown_with_nearby_state_writes() {
    let mut run = FakeRun::new();
    run.state(0, 1, "applied=0");
    run.add(0, None, 0, What::Enter { text: "submit(x)" });
    for (thread, line) in [(0, 20), (10, 40), (0, 25)] {
        run.now += MS;
        run.add(thread, Some(0), line, What::Wrote);
        if thread == 10 {
            run.state(0, line, "applied=1");
        }
    }
    run.add(0, Some(0), 26, What::Alive { operation: "recv", since: Some(3 * MS), holder: None });
    let expected = [
        "some of the changes on S0 since 0.00 s:",
        "  - +0.0 ms: the waiting thread changes data at a.rs:20",
        "  - +1.0 ms: another thread changes data at a.rs:40: applied 0 → 1",
        "  - +2.0 ms: the waiting thread changes data at a.rs:25",
    ];
    assert_eq!(run.lines()[1..5], expected);
}

#[test]
fn a_stuck_shard_has_its_last_move_and_the_last_configuration_of_each_group() {
    let mut run = FakeRun::new();
    let state = |num| {
        let old = "Some(Config { num: 1, shards: [7, 7, 7, 7, 7, 7, 7, 7, 100, 7], groups: {} })";
        format!("S {{ config: C {{ num: {num} }}, old: {old} }}")
    };
    for (peer, name, [old, new]) in [(0, "a-0", [2, 3]), (1, "b-0", [3, 2])] {
        run.add(0, None, 0, What::Name { peer, name });
        run.state(peer, 1, &state(old));
        run.now += 1000 * MS;
        run.state(peer, 40, &state(new));
    }
    for shards in ["[7,8]", "[8,9]", "[9]"] {
        let request = format!(r#"{{"shards":{shards},"config":{{"shards":[8]}}}}"#);
        run.call([0, 1], "Kv.Push", &request, Some("false"));
    }
    run.fault(Fault::Kill { peer: 0 });
    run.add(0, None, 0, What::Operation { text: "get(k)" });
    run.add(0, None, 0, What::Shard { shard: 8 });
    let lines = run.lines();
    let expected = [
        "test has been waiting since 2.00 s: get(k) in shard 8",
        "last changes: S0 config.num 2 → 3 at 1.00 s; S1 config.num 3 → 2 at 2.00 s",
        "calls and changes that seem to concern shard 8 (all may be correct):",
        "  - S0 at 2.00 s: Push shards=[8, 9] ⇒ false from S1 (a.rs:7)",
    ];
    assert_eq!(lines[..4], expected);
    for line in [
        "S1: config.num went back from 3 to 2 at 2.00 s at a.rs:40",
        "  (status)     down     locked",
        "equal on S0 S1: old={num=1, shards[8]=100}",
    ] {
        assert!(lines.contains(&line.to_owned()), "{line}: {lines:#?}");
    }
}

#[test]
fn a_call_names_a_shard_only_by_its_number() {
    for (request, names_it) in [
        (r#"{"shard":{"id":5,"data":{}}}"#, true),
        (r#"{"shards":{"5":{"k":"v"}}}"#, true),
        (r#"{"shard":{"id":3,"data":{"5":"v"}}}"#, false),
        (r#"{"shard":{"num":5},"shard_version":5}"#, false),
        (r#"{"shard_data":{"5":"v"}}"#, false),
        (r#"{"num_shards":15}"#, false),
    ] {
        let mut run = FakeRun::with_groups(&["a-0", "b-0"], 5);
        run.call([0, 1], "Kv.Push", request, None);
        assert_eq!(run.report().contains("concern shard 5"), names_it, "{request}");
    }
}

#[test]
fn a_pending_shard_transfer_is_listed() {
    let mut run = FakeRun::with_groups(&["a-0", "b-0"], 5);
    run.add_on(0, 7, What::Call { message: 1, method: "Kv.Pull", arguments: r#"{"shard":5}"# });
    run.add_on(0, 7, What::Alive { operation: "call", since: Some(0), holder: None });
    run.add(0, None, 9, What::Alive { operation: "sleep", since: Some(0), holder: None });
    assert!(run.report().contains("- at 0.00 s: Pull shard=5 ⇒ still waiting (a.rs:7)"));
}

#[test]
fn only_counters_regress_and_log_replay_is_ignored() {
    let mut run = FakeRun::with_groups(&["a-0", "a-1", "b-0"], 5);
    run.states(0, &["config_num=6", "config_num=7"]);
    run.states(2, &["pending_config_num=5 uncommitted=2", "pending_config_num=0 uncommitted=0"]);
    run.states(2, &["last_applied=9", "last_applied=4"]);
    run.restart(1);
    run.states(1, &["config_num=2", "config_num=3"]);
    let text = run.report();
    assert!(text.contains("changes: S0 config_num 6 → 7 at 1.00 s at "), "{text}");
    assert!(text.contains("S2: last_applied went back from 9 to 4"), "{text}");
    assert_eq!(text.matches("went back").count(), 1, "{text}");
}

/// Describes a server by its configuration, and by its first two shards.
fn kv_state(num: u64, owners: &str, shards: &str) -> String {
    let config = format!("C {{ num: {num}, shards: [{owners}{}] }}", ", 2".repeat(8));
    format!("S {{ config: {config}, shards: [{shards}{}], waiting: {{}} }}", ", Away".repeat(8))
}

#[test]
fn the_last_change_of_a_shard_names_the_servers_that_lack_it() {
    let mut run = FakeRun::with_groups(&["g-1-0", "g-2-0", "g-3-0", "g-1-1"], 1);
    run.state(3, 40, &kv_state(1, "1, 1", "Here, Here"));
    run.states(1, &[&kv_state(3, "2, 2", "Here, Here"), &kv_state(4, "2, 2", "Here, Here")]);
    let leaving = [kv_state(2, "2, 2", "Leaving, Leaving"), kv_state(2, "2, 2", "Away, Leaving")];
    run.states(0, &[&kv_state(1, "1, 1", "Here, Here"), &leaving[0], &leaving[1]]);
    let text = run.report();
    let expected = "calls and changes that seem to concern shard 1 (all may be correct): \
        - S0: shards[1] Here → Leaving at 3.00 s at a.rs:40; not on S3";
    assert!(text.contains(expected), "{text}");
    assert!(!text.contains("waiting="), "{text}");
}

#[test]
fn an_item_of_a_short_list_is_not_called_absent() {
    let state = |num, shards| format!("S {{ config: {num}, shards: {shards} }}");
    let all = "[0, 1, 2, 3, 4, 5, 6, 7, 8, 9]";
    let some = "[0, 1, 2, 3, 4]";
    let mut run = FakeRun::with_groups(&["g-1-0", "g-2-0"], 4);
    run.states(0, &[&state(1, all), &state(2, some)]);
    let text = run.report();
    assert!(text.contains("S0 config 1 → 2") && !text.contains("absent"), "{text}");

    let mut run = FakeRun::with_groups(&["g-1-0", "g-2-0", "g-1-1", "g-1-2"], 4);
    run.state(2, 40, &state(1, some));
    run.state(3, 40, &state(1, "[]"));
    run.states(0, &[&state(1, "[]"), &state(2, all)]);
    let text = run.report();
    assert!(text.contains("shards[4] absent → 4") && text.contains("; not on S3 "), "{text}");
    assert!(!text.contains("not on S2"), "{text}");
}

#[test]
fn volatile_state_lost_in_a_restart_is_not_reported() {
    let mut run = FakeRun::with_groups(&["g-1-0", "g-2-0"], 5);
    run.states(0, &["S { op_status: {} }", "S { op_status: {57: Waiting} }"]);
    run.restart(0);
    run.states(0, &["S { op_status: {} }"]);
    let text = run.report();
    assert!(!text.contains("57"), "{text}");
}

#[test]
fn a_change_that_other_steps_may_have_made_has_no_line_and_no_exact_time() {
    let mut run = FakeRun::with_groups(&["g-1-0", "g-2-0"], 1);
    run.states(0, &[&kv_state(1, "1, 1", "Here, Here")]);
    let text = &kv_state(2, "1, 2", "Here, Away");
    run.add_on(0, 40, What::State { peer: 0, text, is_mixed: true });
    let text = run.report();
    assert!(text.contains("1 → 2 by 1.00 s") && text.contains("Away by 1.00 s"), "{text}");
    assert!(!text.contains("a.rs:40"), "{text}");
}

#[test]
fn sequence_numbers_of_different_clerks_are_not_merged() {
    for (ids, expected) in [
        ([1, 1, 1], "seq=9 … 1, client=7000000000001 ⇒"),
        ([1, 2, 3], "seq=1, client=7000000000003 (the last of several) ⇒"),
    ] {
        let mut run = FakeRun::new();
        run.now = 9900 * MS;
        for (id, seq) in ids.into_iter().zip([9, 1, 1]) {
            run.call(
                [0, 2],
                "R.Go",
                &format!(r#"{{"seq":{seq},"client":700000000000{id}}}"#),
                None,
            );
        }
        let text = run.report();
        assert!(text.contains(expected), "{text}");
    }
}

#[test]
fn a_sharded_hang_has_the_history_of_its_shard() {
    let mut run = FakeRun::with_groups(&["g-1-0", "g-1-1", "g-2-0", "g-2-1"], 1);
    let state = |num, second| format!("config={num} shards=on,{second}{}", ",on".repeat(8));
    run.call([3, 2], "Kv.Push", r#"{"shard":1}"#, Some("true"));
    run.states(0, &[&state(1, "on"), &state(2, "going")]);
    run.call([0, 3], "Kv.Push", r#"{"shard":1}"#, Some(r#"{"Err":"WrongLeader"}"#));
    for from in [0, 1].repeat(8) {
        run.now += 500 * MS;
        run.call([from, 2], "Kv.Push", r#"{"shard":1}"#, Some("false"));
        run.send_from_test(0, "Kv.Get", "1");
        run.add(0, None, 9, What::Return { message: 2, reply: Some("false") });
    }
    run.state(0, 40, &state(2, "going"));
    let expected = [
        "test has been waiting since 0.00 s: get(k) in shard 1",
        "last changes: S0 config 1 → 2 at 1.00 s",
        "calls and changes that seem to concern shard 1 (all may be correct):",
        "  - S3 at 0.00 s: Push shard=1 ⇒ true from S2 (a.rs:7)",
        "  - S0 from 2.00 s to 9.50 s: 8× Push shard=1 ⇒ false from S2; 1 more call",
        "  - S0: shards[1] on → going at 1.00 s at a.rs:40",
        "groups: S0 S1 g-1, S2 S3 g-2",
        "at 10.00 s, S0: config=2, shards[1]=going",
        "calls since 5.00 s, with the last replies:",
        "11× test → g-1 Get ⇒ false",
        "11× S0 S1 of g-1 → g-2 Push shard=1",
        "  ⇒ S2: false; sent at a.rs:7",
    ];
    assert_eq!(run.lines(), expected);
}

#[test]
fn last_calls_are_the_newest() {
    let mut run = FakeRun::with_groups(&[], 5);
    run.send_from_test(2, "Kv.Put", "1");
    run.add(0, None, 9, What::Return { message: 2, reply: None });
    run.now = 2000 * MS;
    run.add_on(1, 9, What::Call { message: 1, method: "Kv.Put", arguments: "2" });
    run.now = 9980 * MS;
    run.send_from_test(2, "Kv.Get", "1");
    run.add(20, Some(2), 0, What::Deliver { call: 2 });
    for thread in [0, 20] {
        run.add(thread, None, 9, What::Alive { operation: "recv", since: None, holder: None });
    }
    let text = run.report();
    assert!(text.contains("last Put at 2.00 s"), "{text}");
}

#[test]
fn an_unnamed_variant_does_not_stand_for_its_whole_method() {
    let mut run = FakeRun::new();
    run.call([0, 2], "P.Vote", r#"{"seq":1,"phase":{"Decided":"x"}}"#, Some("1"));
    run.now = 9900 * MS;
    run.call([0, 2], "P.Vote", r#"{"seq":1,"phase":{"Prepare":{"round":1}}}"#, Some("1"));
    assert!(run.report().contains("last Vote of another kind at 0.00 s"));
}

#[test]
fn an_operation_that_breaks_a_limit_alone_is_shown() {
    let mut finding = Finding::new(FailureKind::TooCostly).waiting("a put");
    finding.key = Some("k".to_owned());
    let mut run = FakeRun::with_finding(&finding);
    for (text, millis) in [("get(x)", 900), ("put(k)", 600)] {
        run.add(0, None, 0, What::Enter { text });
        run.now += millis * MS;
        run.add(0, None, 0, What::Leave);
    }
    assert_eq!(run.lines()[0], "the slow operation, put(k), takes 600.0 ms:");
}

#[test]
fn a_slow_test_shows_the_time_weighted_median_operation() {
    let mut run =
        FakeRun::with_finding(&Finding::new(FailureKind::TooCostly).waiting("the operations"));
    for rounds in [1, 1, 5, 1] {
        run.add(0, None, 0, What::Enter { text: "put(k)" });
        run.send_from_test(2, "Kv.Put", "1");
        run.add(20, Some(2), 0, What::Deliver { call: 2 });
        run.add(20, Some(2), 0, What::Resume { after: "spawn" });
        for _ in 0..rounds {
            run.add(20, Some(2), 60, What::Save { state: 1, snapshot: 0 });
            run.add(20, Some(2), 60, What::Wrote);
            run.add(20, Some(2), 55, What::Wrote);
            run.now += 10 * MS;
            run.add(20, Some(2), 50, What::Resume { after: "sleep" });
        }
        run.add(20, Some(2), 0, What::Response { call: 2, reply: "true" });
        run.add(0, None, 9, What::Return { message: 2, reply: Some(r#"{"ok":true}"#) });
        run.add(0, None, 0, What::Leave);
    }
    let expected = [
        "a typical operation, put(k), takes 50.0 ms:",
        "  - +0.0 … 40.0 ms, 5×: its handler on S2 saved the state at a.rs:55",
        "  - +10.0 … 50.0 ms, 5×: its handler on S2 waited in sleep at a.rs:50,",
        "    for 10.0 ms on average",
        "  - +50.0 ms: Put to S2 ⇒ ok=true",
    ];
    assert_eq!(run.lines()[..5], expected);
}

#[test]
fn a_state_that_is_too_large_comes_with_its_contents() {
    for (limit, is_shown) in [(500, true), (0, false)] {
        let mut run = FakeRun::with_finding(&Finding::new(FailureKind::TooCostly).expected(limit));
        run.add(0, None, 0, What::Operation { text: "get(k)" });
        run.state(0, 1, "S { applied: 9, replies: [] }");
        run.state(1, 1, &format!("S {{ applied: 9, replies: {:?} }}", ["an old reply"; 40]));
        let text = run.report();
        let line = r#"the longest field is on S1: replies=["an old reply", "#;
        assert_eq!(text.find(line) > text.find("at 10.00 s"), is_shown, "{text}");
    }
}

#[test]
fn only_active_faults_are_listed() {
    let mut run = FakeRun::new();
    for (kind, at) in [("pause", 2000 * MS), ("loss", 20_000 * MS)] {
        run.fault(Fault::Begin { kind, servers: Parties(0b1), others: Parties(0b10) });
        run.fault(Fault::Expires { at });
    }
    // The run has only S0 to S3, but S4 may still boot.
    run.fault(Fault::Begin { kind: "cut", servers: Parties(0xfff0), others: Parties(0b1) });
    run.fault(Fault::Begin { kind: "lag", servers: Parties(0b10000), others: Parties(0b1) });
    for side in [0b0011, 0b1100] {
        run.fault(Fault::Partition { servers: Parties(side), sides: 2 });
    }
    run.fault(Fault::Connect { peer: 0 });
    run.now = 10_000 * MS;
    run.fault(Fault::Kill { peer: 3 });
    assert_eq!(
        run.lines()[..2],
        [
            "at 0.00 s, S0 is connected again, after a cut at 0.00 s;",
            "  faults now: partition S1 | S2 S3, loss (between S0 and S1), lag"
        ]
    );
}

#[test]
fn any_text_fits_the_terminal_and_has_no_control_characters() {
    for piece in ["é", "[", "\"", "a=", "{\"a\":", "\x1b[2J", "x: 1, ", "}"] {
        let text = piece.repeat(300);
        let mut run = FakeRun::new();
        run.now = 10_000 * MS;
        run.call([0, 2], &text, &text, Some(&text));
        run.state(0, 1, &text);
        run.state(1, 1, &format!("S {{ {text} }}"));
        for line in run.lines() {
            // A long word stays whole, but gets its own line.
            let first = line.trim_start_matches([' ', '⇒', '→']);
            let fits = line.chars().count() <= 76 || !first.contains(' ');
            assert!(fits && !line.contains(char::is_control), "{line}");
        }
    }
}

/// Generates a value in `Debug` or JSON syntax. Only one of its leaves depends on `variant`.
fn generated(seed: u64, depth: u64, variant: u64, is_json: bool) -> String {
    let seed = seed.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
    let [kind, size, position] = [58, 46, 34].map(|shift| (seed >> shift) as usize);
    let padding = "é-".repeat(size % 60);
    let count = 1 + size % 9;
    let items = |key: &dyn Fn(usize) -> String| {
        let own = |at| if at == position % count { variant } else { 0 };
        let item = |at| key(at) + &generated(seed ^ at as u64, depth - 1, own(at), is_json);
        Vec::from_iter((0..count).map(item)).join(if is_json { "," } else { ", " })
    };
    match (depth, kind % 4) {
        (0, 0) => variant.to_string(),
        (0, 1) => format!("7654321{variant}987646633"),
        (0, 2) => format!("\"{padding}{variant}{padding}\""),
        (0, _) => format!("[1,0,0,0,0,0,0,0,107,{variant},0,0,0,0]"),
        (_, 0) => format!("[{}]", items(&|_| String::new())),
        _ if is_json => format!("{{{}}}", items(&|at| format!("\"{at}\":"))),
        (_, 1) => format!("{{{}}}", items(&|at| format!("{at}: "))),
        _ => format!("Some(Entry {{ {} }})", items(&|at| format!("f{at}: "))),
    }
}

#[test]
fn values_look_equal_only_if_they_are_equal() {
    for seed in 0..400 {
        let value = |variant, is_json| generated(seed, seed % 4, variant, is_json);
        let mut run = FakeRun::new();
        run.now = 10_000 * MS;
        // Servers differ in the first half of their value, in the second half, or not at all.
        let states = [0, 1, 2, 3, 4, 0, 3]
            .map(|n| format!("[{}, {}]", value(n / 2, false), value(n % 2, false)));
        for (peer, state) in (0..).zip(&states) {
            run.state(peer, 1, &format!("S {{ data: {state} }}"));
        }
        for variant in [1, 2] {
            run.call([0, 2], "R.Go", &format!(r#"{{"data":{}}}"#, value(variant, true)), None);
        }
        let story = TraceSummary::of_stretch(run.progress, Steps::default()).story;
        let lines = story::lines(&story, Length::Core);
        assert!(lines.iter().all(|line| line.chars().count() <= 76), "{lines:#?}");
        let period = story.stretch.unwrap();
        let shown = Vec::from_iter(period.fields[0].values.iter().zip(&states));
        for ((_, text), state) in &shown {
            assert!(shown.iter().all(|it| (it.0.1 == *text) == (it.1 == *state)), "{lines:#?}");
        }
        let series = period.links[0].requests.fields[0]["data=".len()..].split_once(" … ");
        assert!(series.is_some_and(|(first, last)| first != last), "{lines:#?}");

        let mut steps = Steps::until(MS);
        for state in &states[..2] {
            let what = What::State { peer: 0, text: &format!("data={state}"), is_mixed: false };
            steps.take(&Step { t: 0, thread: 1, name: "", server: Some(0), site: None, what });
        }
        let story = TraceSummary::new(steps, &Finding::default().servers([0])).story;
        let (old, new) = story.steps[0].brief.split_once(" → ").expect("the step has a change");
        assert!(!old.ends_with(&format!(" {new}")), "{old} → {new}");
    }
}

#[test]
fn equal_servers_share_a_column_and_the_disputed_instance_has_its_own_rows() {
    let mut run = FakeRun::with_finding(&Finding::new(FailureKind::NoProgress).index(&1));
    run.now = 10_000 * MS;
    for (peer, chosen) in (0..).zip(["None", "Some(7)", "Some(7)"]) {
        let slots = format!(
            "0: Slot {{ ballot: 1, chosen: None }}, 1: Slot {{ ballot: 2, chosen: {chosen} }}"
        );
        run.state(peer, 1, &format!("slots={{{slots}}}"));
    }
    let expected = [
        "at 10.00 s         S0    S1 S2",
        "  slots[1].chosen  None  Some(7)",
        "  slots: S0 {0: .., 1: ..} with [1].chosen=None;",
        "    S1 S2 {0: .., 1: ..} with [1].chosen=Some(7)",
        "equal on S0-S2: slots[1].ballot=2",
    ];
    assert_eq!(run.lines()[1..], expected);
}

/// Thread 30 of the test calls S2 directly, and passes these lines again and again at the end.
fn spinning_caller(is_killed: bool, passes: &[(u32, What<'_>)]) -> Vec<String> {
    let mut run = FakeRun::new();
    run.add(30, None, 0, What::Enter { text: "submit(Inc)" });
    run.call([2, 0], "R.Vote", "1", None);
    if is_killed {
        run.fault(Fault::Crash { peer: 2 });
    }
    run.now = 9950 * MS;
    for &(line, what) in passes.iter().cycle().take(100) {
        run.add(30, Some(2), line, what);
    }
    run.add(30, Some(2), 8, What::Alive { operation: "lock", since: None, holder: None });
    for server in 0..4 {
        run.add_on(server, 30, What::Alive { operation: "wait", since: Some(0), holder: None });
    }
    run.table()
}

#[test]
fn a_caller_that_spins_gets_its_lines_unless_it_sleeps() {
    let resume = What::Resume { after: "lock" };
    let lines = spinning_caller(false, &[(8, resume), (9, resume)]);
    assert!(
        lines[1].ends_with("a busy loop  0.00 s  a.rs:8") && lines[2].ends_with(":9"),
        "{lines:?}"
    );
    let lines = spinning_caller(false, &[(8, resume), (9, What::Closed)]);
    assert!(lines[1].ends_with("a busy loop, channel closed  0.00 s  a.rs:9"), "{lines:?}");
    let lines = spinning_caller(false, &[(8, resume), (9, What::Timer)]);
    assert!(!lines.concat().contains("busy"), "{lines:?}");
}

#[test]
fn a_caller_of_a_killed_server_gets_the_threads_of_that_server() {
    let lines = spinning_caller(true, &[(9, What::Closed)]);
    assert!(lines[2].starts_with("  S0-S3 (4) "), "{lines:?}");
}

#[test]
fn the_table_has_the_fields_of_the_views() {
    let mut run = FakeRun::new();
    run.now = 10_000 * MS;
    for (peer, text) in [(1, "log=[#1 of T1]"), (2, "log=[#1 of T2]")] {
        run.state(peer, 40, "entries=1");
        run.add_on(peer, 40, What::View { peer, text });
    }
    let report = run.report();
    assert!(report.contains("view.log  [#1 of T1]  [#1 of T2]"), "{report}");
}

#[test]
fn a_line_with_one_request_has_only_the_replies_to_that_request() {
    let mut run = FakeRun::new();
    run.now = 9000 * MS;
    for (key, value) in [("now", 6), ("next", 7)].into_iter().chain([("now", 6); 30]) {
        run.now += 10 * MS;
        run.call([0, 2], "R.Get", &format!(r#"{{"key":"{key}"}}"#), Some(&value.to_string()));
    }
    let expected = ["32× S0 → S2 Get, one per 10 ms; the last 30:", r#"  key="now" ⇒ 6"#];
    assert_eq!(run.lines()[1..3], expected);
}

#[test]
fn the_keys_of_several_clerks_are_not_shown_as_one() {
    let mut run = FakeRun::new();
    run.now = 9900 * MS;
    for id in [1, 2] {
        let request = format!(r#"{{"key":"k{id}","client":700000000000{id}}}"#);
        run.call([0, 2], "R.Get", &request, Some(&id.to_string()));
    }
    let text = run.report();
    assert!(text.contains(r#"key="k1" … "k2", client=7000000000002 "#), "{text}");
}

#[test]
fn a_long_wait_chain_names_each_link() {
    for has_client in [true, false] {
        let mut run = FakeRun::new();
        if has_client {
            run.add(0, None, 0, What::Operation { text: "get(k)" });
        }
        run.now = 10_000 * MS;
        for (line, thread) in (60..).zip([0, 21, 22, 23, 24, 25]) {
            let holder = (thread < 25).then_some(thread.max(20) + 1);
            run.add(
                thread,
                Some(2),
                line,
                What::Alive { operation: "lock", since: Some(0), holder },
            );
        }
        let text = run.report();
        let chain = text.split("S2: a thread").find(|it| it.contains("a.rs:60")).unwrap();
        assert!((60..=65).all(|line| chain.contains(&format!("a.rs:{line}"))), "{text}");
    }
}

/// S0 stores the configurations. S1 and S2 are the group `a`, and S3 is the group `b`. For ten
/// seconds, the test keeps asking S0 and `a`, S1 replicates to S2, and `round` does the rest.
fn stuck_service(round: impl Fn(&mut FakeRun)) -> String {
    let mut run = FakeRun::with_groups(&["config-0", "a-0", "a-1", "b-0"], 8);
    for (thread, server) in [(21, 1), (22, 2)] {
        run.fault(Fault::Boot { peer: server });
        let site = Some(Site { file: "kv/src/server.rs", line: 1 });
        let what = What::Spawn { child: thread };
        run.progress.take(&Step { t: 0, thread: 0, name: "", server: Some(server), site, what });
    }
    for _ in 0..100 {
        run.now += 100 * MS;
        for (to, method, reply) in [(0, "Ctl.Ask", "2"), (1, "Kv.Get", "false")] {
            run.send_from_test(to, method, "1");
            run.add(0, None, 9, What::Return { message: 2, reply: Some(reply) });
        }
        run.call([1, 2], "Log.Copy", "1", Some("true"));
        round(&mut run);
    }
    run.lines().join("\n")
}

/// Lets a thread in `file` send something to the service's thread on a server of the group `a`.
fn send_to_service(run: &mut FakeRun, server: u64, file: &str) {
    let site = Some(Site { file, line: 1 });
    let what = What::Rendezvous { to: 20 + server };
    let thread = 10 + server;
    run.progress.take(&Step { t: run.now, thread, name: "", server: Some(server), site, what });
}

#[test]
fn a_stuck_service_ends_with_the_retry_between_groups_and_omits_a_healthy_log() {
    let text = stuck_service(|run| {
        if run.now == 100 * MS {
            run.fault(Fault::Crash { peer: 3 });
        }
        run.call([1, 3], "Kv.Pull", r#"{"part":0}"#, None);
        run.call([2, 0], "Ctl.Ask", "3", Some("2"));
        for server in [1, 2] {
            send_to_service(run, server, "log/src/log.rs");
        }
    });
    let end = "50× test → a Get 1\n  ⇒ S1: false; sent at a.rs:9\n\
        50× S1 of a → b Pull part=0\n  ⇒ S3: no reply (down); sent at a.rs:7";
    assert!(
        text.ends_with(end) && text.contains("→ config Ask") && !text.contains("Copy"),
        "{text}"
    );
}

#[test]
fn a_log_that_grows_but_is_not_applied_ends_the_report() {
    let text = stuck_service(|run| {
        send_to_service(run, 1, "log/src/log.rs");
        // The service's own channels say nothing about its log.
        send_to_service(
            run,
            2,
            if run.now <= 2000 * MS { "log/src/log.rs" } else { "kv/src/a.rs" },
        );
        run.add_on(2, 7, What::Save { state: 1, snapshot: 0 });
    });
    assert!(text.contains("Log has passed no command to the service on S2 since 2.00 s"), "{text}");
    assert!(
        text.ends_with("S1 → S2 Copy, one per 100 ms\n  1 ⇒ 51× true\n  sent at a.rs:7"),
        "{text}"
    );
}

#[test]
fn a_log_whose_channel_has_a_buffer_is_shown_without_a_claim() {
    let text = stuck_service(|_| {});
    assert!(text.contains("S1 → S2 Copy") && !text.contains("no command"), "{text}");
    assert!(text.ends_with("test → a Get 1\n  ⇒ S1: false; sent at a.rs:9"), "{text}");
}

#[test]
fn a_server_keeps_its_last_reply_after_a_loss_but_not_during_a_long_wait() {
    let text = stuck_service(|run| match run.now / MS {
        6000 | 6100 => {
            run.call([3, 1], "Kv.Push", "1", Some("false"));
            run.call([3, 2], "Kv.Push", "1", Some("false"));
            run.call([3, 2], "Kv.Push", "1", None);
        }
        7000 => {
            let method = "Kv.Push";
            let arguments = "1";
            run.add_on(3, 7, What::Call { message: 3, method, arguments });
            run.add_on(3, 7, What::Send { call: 3, end: None, to: Some(1) });
            run.add_on(3, 7, What::Request { call: 3, message: Some(3), method, arguments });
            run.add_on(3, 7, What::Alive { operation: "call", since: Some(run.now), holder: None });
        }
        _ => {}
    });
    assert!(text.contains("Push 1\n  ⇒ S1: still waiting since 7.00 s; S2: false;"), "{text}");
}

#[test]
fn a_leader_that_hangs_is_listed_although_the_clerk_asks_the_others_again() {
    let text = stuck_service(|run| {
        if run.now == 2000 * MS {
            let method = "Kv.Push";
            let arguments = "1";
            run.add(33, Some(3), 7, What::Call { message: 3, method, arguments });
            run.add(33, Some(3), 7, What::Send { call: 3, end: None, to: Some(1) });
            run.add(33, Some(3), 7, What::Request { call: 3, message: Some(3), method, arguments });
            run.add(
                33,
                Some(3),
                7,
                What::Alive { operation: "call", since: Some(0), holder: None },
            );
        }
        run.call([3, 2], "Kv.Push", "1", Some("false"));
    });
    assert!(text.contains("Push 1\n  ⇒ S1: still waiting since 2.00 s; S2: false;"), "{text}");
}

#[test]
fn links_of_different_groups_stay_apart() {
    let mut run = FakeRun::with_groups(&["a-0", "a-1", "b-0", "b-1"], 5);
    for _ in 0..20 {
        run.now += 500 * MS;
        run.call([0, 1], "R.Append", r#"{"commit":231}"#, Some("true"));
        run.call([2, 3], "R.Append", r#"{"commit":0}"#, Some("true"));
    }
    let text = run.report();
    assert!(text.contains("commit=0") && text.contains("commit=231"), "{text}");
}

#[test]
fn the_last_call_of_a_client_does_not_stand_for_those_of_others() {
    let text = stuck_service(|run| match run.now / MS {
        1000 => {
            run.send_from_test(1, "Kv.Put", "1");
            run.add(0, None, 9, What::Return { message: 2, reply: Some("true") });
        }
        2000 => run.call([3, 0], "Ctl.Put", "1", Some("true")),
        _ => {}
    });
    assert!(text.contains("test → S1: last Put at 1.00 s"), "{text}");
}

#[test]
fn polls_take_one_line_and_the_fields_that_differ_follow_the_refused_calls() {
    let text = stuck_service(|run| {
        run.call([2, 0], "Ctl.Ask", "3", Some("2"));
        run.state(1, 40, "S { limit: 5, num: 1 }");
        run.state(3, 40, "S { limit: 5, num: 2 }");
    });
    let polls = Vec::from_iter(text.lines().filter(|line| line.contains("→ config Ask")));
    assert_eq!(polls, ["51× S2 of a → config Ask and similar ⇒ 2"], "{text}");
    assert!(text.find("limit=5") < text.find("calls since"), "{text}");
    let end = "⇒ S1: false; sent at a.rs:9\nat 10.00 s  S1  S3\n  num       1   2";
    assert!(text.ends_with(end), "{text}");
}

#[test]
fn an_unanswered_call_has_the_reason_for_the_silence() {
    for (to, has_route, reason) in [
        (4, false, "never started, or still in `make`"),
        (3, false, "unreachable"),
        (3, true, "lost or timed out"),
    ] {
        let text = stuck_service(|run| {
            run.add_on(3, 7, What::Listen { to: Some(3) });
            let method = "Kv.Pull";
            let arguments = "1";
            run.add_on(1, 7, What::Route { end: 5, to });
            run.add_on(1, 7, What::Call { message: 1, method, arguments });
            run.add_on(1, 7, What::Send { call: 1, end: Some(5), to: has_route.then_some(to) });
            run.add_on(1, 7, What::Request { call: 1, message: Some(1), method, arguments });
            run.add_on(1, 7, What::Return { message: 1, reply: None });
        });
        assert!(text.contains(&format!("no reply ({reason})")), "{text}");
    }
}
