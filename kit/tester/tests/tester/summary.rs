//! Tests the trace summary in failure reports, using a small primary/backup store.

use std::sync::Arc;

use labrpc::{ClientEnd, Service};
use labrt::sync::Mutex;
use labrt::thread::sleep;
use tester::faults::{Crashes, Faults, Kind, Walk};
use tester::{ChildTest, Cluster, Context, Net, ensure_eq, ms};

/// S0 is the primary. Two bugs: it ignores a failed forward, and `Cut` panics inside std.
struct Store {
    backup: ClientEnd,
    /// A hash map, to check that iteration order does not affect the comparison of states.
    data: Mutex<labrt::collections::HashMap<String, String>>,
}

type KeyValue = (String, String);

impl Store {
    fn append(&self, (key, value): &KeyValue) {
        self.data.lock().entry(key.clone()).or_default().push_str(value);
    }

    fn services(self: &Arc<Self>) -> Vec<Service> {
        let [primary, backup, reader, cutter] = [(); 4].map(|()| Arc::clone(self));
        let service = Service::new("Store")
            .method("Append", move |pair: KeyValue| {
                primary.append(&pair);
                primary.backup.call::<_, ()>("Store.Forward", &pair);
            })
            .method("Forward", move |pair: KeyValue| backup.append(&pair))
            .method("Get", move |key: String| reader.data.lock().get(&key).cloned())
            .method("Cut", move |key: String| {
                cutter.data.lock().entry(key).or_default().repeat(usize::MAX).len()
            });
        vec![service]
    }

    /// A server leads when it has the key `takeover`.
    fn is_leader(&self) -> bool {
        log::info!("is asked for its role");
        self.data.lock().contains_key("takeover")
    }

    fn describe(&self) -> String {
        let data = self.data.try_lock().map(|data| format!("data={:?}", *data));
        data.unwrap_or_default()
    }

    fn describe_peer(&self) -> String {
        "min=4".to_owned()
    }
}

tester::node! {
    struct StoreNode(Store) without kill;
    replicas "copies agree";
}

/// Starts two servers. Returns them, and the ends of a client.
fn start_cluster(ctx: &Context) -> (Cluster<StoreNode>, Vec<ClientEnd>) {
    let cluster = Cluster::new(ctx, 2, Net::Reliable, move |setup| {
        let backup = setup.ends[1].clone();
        let store = Arc::new(Store { backup, data: Mutex::default() });
        StoreNode(store)
    });
    let clerk = cluster.clerk_ends();
    clerk.connect(0..2);
    (cluster, clerk.ends())
}

fn append(end: &ClientEnd, key: &str, value: &str) {
    assert_eq!(end.call("Store.Append", &(key.to_owned(), value.to_owned())), Some(()));
}

/// Appends to other keys, so that the summary must omit many steps.
fn add_noise(end: &ClientEnd) {
    (0..60).for_each(|n| append(end, &format!("other {}", n % 7), &format!("<{n}>")));
}

/// Runs a failing test in a child process, and returns its report. This is a macro because the
/// tester derives the test's name from the function that defines the closure.
macro_rules! report {
    ($body:ident $(, $variable:literal => $value:literal)?) => {{
        let child = ChildTest::new()$(.env($variable, $value))?;
        let child = child.run(|| tester::test("Test: a story", |ctx| $body(ctx)));
        let Some(output) = child else { return };
        output.stderr
    }};
}

/// Checks that a report has lines with these texts, in this order.
fn assert_lines(report: &str, texts: &[&str]) {
    let mut lines = report.lines();
    for text in texts {
        assert!(lines.any(|line| line.contains(text)), "{text:?} is missing in:\n{report}");
    }
}

fn misses_a_write(ctx: &Context) {
    let (cluster, ends) = start_cluster(ctx);
    append(&ends[0], "k", "first");
    add_noise(&ends[0]);
    cluster.disconnect(1);
    append(&ends[0], "k", "second");
    cluster.connect(1);
    add_noise(&ends[0]);
    append(&ends[0], "k", "third");
    let value: Option<String> = ends[1].call("Store.Get", "k").expect("a reply");
    ensure_eq!(value.as_deref(), Some("firstsecondthird"), WrongResult { key: "k" });
}

#[test]
fn wrong_value_summary_shows_the_write_and_the_lost_message() {
    let report = report!(misses_a_write);
    let steps = [
        r#"the history of "k""#,
        r#"test → S0 Append ["k", "second"]"#,
        r#"S0: data["k"] "first" → "firstsecond""#,
        r#"S0 → S1 Forward ["k", "second"] (request lost)"#,
        r#"test → S1 Get "k" ⇒ "firstthird""#,
    ];
    assert_lines(&report, &steps);
    assert!(!report.contains("raft_state") && !report.contains("describe"), "{report}");
    let lines = report.lines().skip_while(|line| !line.contains("the history of"));
    let steps = lines.take_while(|line| !line.starts_with("seed ") && !line.contains("hint: "));
    assert!(steps.count() <= 15, "{report}");
}

fn reads_from_the_former_primary(ctx: &Context) {
    let (_cluster, ends) = start_cluster(ctx);
    append(&ends[0], "k", "first");
    append(&ends[1], "takeover", "now");
    append(&ends[1], "k", "second");
    let value: Option<String> = ends[0].call("Store.Get", "k").expect("a reply");
    ensure_eq!(value.as_deref(), Some("firstsecond"), WrongResult { key: "k" });
}

#[test]
fn querying_the_leader_logs_nothing() {
    let report = report!(reads_from_the_former_primary, "VERBOSE" => "1");
    assert_lines(&report, &[r#"test → S0 Get "k" ⇒ "first""#]);
    assert!(!report.contains("is asked for its role"), "{report}");
}

#[test]
fn summary_fits_a_terminal_and_locates_the_changes() {
    let report = report!(misses_a_write);
    let line = include_str!("summary.rs").lines().position(|it| it.contains("push_str(value)"));
    let site = format!("= \"first\" (summary.rs:{})", line.unwrap() + 1);
    assert_lines(&report, &[&site]);
    let lines = report.lines().skip_while(|line| !line.contains("the history of"));
    for line in lines.take_while(|line| line.starts_with(' ') && !line.contains("hint: ")) {
        assert!(line.chars().count() <= 80, "{report}");
    }
}

/// Counts to 40 in a state that is too long to be read each time, and fails much later.
fn counts_then_sleeps(ctx: &Context, is_locked: bool) {
    let _cluster = start_cluster(ctx);
    let count = Arc::new(Mutex::new(0));
    let shown = Arc::clone(&count);
    let padding = "-".repeat(1 << 20);
    ctx.state()
        .servers
        .describe(2, move || Some(format!("count={} rest={padding}", *shown.lock())));
    sleep(ms(1000));
    labrt::thread::on_behalf_of(Some(2), || (0..40).for_each(|_| *count.lock() += 1));
    let _guard = is_locked.then(|| count.lock());
    sleep(ms(8000));
    panic!("too late");
}

#[test]
fn the_last_state_is_fresh_although_the_budget_is_spent() {
    fn body(ctx: &Context) {
        counts_then_sleeps(ctx, false);
    }
    assert_lines(&report!(body), &["at 9.000 s, S2: count=40"]);
}

#[test]
fn the_last_state_of_a_locked_server_has_its_own_time() {
    fn body(ctx: &Context) {
        counts_then_sleeps(ctx, true);
    }
    assert_lines(&report!(body), &["S2: last read at 1.000 s, count="]);
}

#[test]
fn only_a_locked_server_shows_its_peer() {
    fn body(ctx: &Context) {
        let (cluster, _ends) = start_cluster(ctx);
        std::mem::forget(cluster.node(1).unwrap().0.data.lock());
        sleep(ms(2000));
        tester::fail!(NoProgress, "no reply");
    }
    assert_lines(&report!(body), &["(status) ", "peer of a locked server, S1: min=4"]);
}

/// S2 changes `first` while its description is locked: by another thread, or by the writer itself.
fn writes_while_locked(ctx: &Context, is_own_lock: bool) {
    let _cluster = start_cluster(ctx);
    let locks = Arc::new([Mutex::new(0), Mutex::new(0)]);
    let shown = Arc::clone(&locks);
    ctx.state()
        .servers
        .describe(2, move || Some(format!("first={} second={}", shown[0].lock(), shown[1].lock())));
    labrt::thread::on_behalf_of(Some(2), || {
        *locks[1].lock() += 1;
        let mut own = is_own_lock.then(|| locks[1].lock());
        let other = Arc::clone(&locks);
        labrt::thread::spawn(move || other[1].try_lock().map(|_guard| sleep(ms(20))));
        sleep(ms(10));
        *locks[0].lock() += 1;
        sleep(ms(20));
        *own.take().unwrap_or_else(|| locks[1].lock()) += 1;
    });
    sleep(ms(10));
    panic!("the end");
}

#[test]
fn unobserved_change_is_not_blamed_on_later_lock() {
    fn body(ctx: &Context) {
        writes_while_locked(ctx, false);
    }
    assert_lines(&report!(body), &["S2 has changed by this time", "first 0 → 1"]);
}

#[test]
fn unobserved_change_is_blamed_on_enclosing_lock() {
    fn body(ctx: &Context) {
        writes_while_locked(ctx, true);
    }
    let report = report!(body);
    let line = include_str!("summary.rs").lines().position(|it| it.contains("let mut own"));
    assert_lines(
        &report,
        &[&format!("first 0 → 1, second 1 → 2 (summary.rs:{})", line.unwrap() + 1)],
    );
}

#[test]
fn a_description_that_panics_is_reported() {
    fn body(ctx: &Context) {
        ctx.state().servers.describe(2, || panic!("oops"));
        labrt::thread::on_behalf_of(Some(2), || *Mutex::new(0).lock() += 1);
        misses_a_write(ctx);
    }
    assert_lines(&report!(body), &["warning: the description of S2 panics", "--- FAIL"]);
}

fn panics_in_std(ctx: &Context) {
    let (_cluster, ends) = start_cluster(ctx);
    append(&ends[0], "k", "short");
    add_noise(&ends[0]);
    ends[1].call::<_, ()>("Store.Cut", "k");
}

#[test]
fn summary_shows_the_rpc_that_panicked() {
    let steps = [
        r#"Forward ["k", "short"]"#,
        r#"test → S1 Cut "k" (its handler panics)"#,
        r#"before its panic"#,
    ];
    assert_lines(&report!(panics_in_std), &steps);
}

fn gets_a_duplicate(ctx: &Context) {
    let (_cluster, ends) = start_cluster(ctx);
    let late = tester::faults::LateRequests::in_order();
    late.set(1000);
    append(&late.wrap(&ends[0]), "k", "once");
    sleep(ms(4000));
    let value: Option<String> = ends[0].call("Store.Get", "k").expect("a reply");
    ensure_eq!(value.as_deref(), Some("once"), WrongResult { key: "k" });
}

#[test]
fn a_duplicate_request_is_labelled() {
    let steps = [
        r#"test → S0 Append ["k", "once"] ⇒ ()"#,
        r#"S0: data["k"] = "once""#,
        "(the network's duplicate of a request sent at 0.000",
        r#"S0: data["k"] "once" → "onceonce""#,
    ];
    assert_lines(&report!(gets_a_duplicate), &steps);
}

#[test]
fn only_a_relevant_requirement_is_printed() {
    fn body(ctx: &Context) {
        for rule in [
            tester::unstable::ONE_SERVER_RULE,
            tester::faults::LateRequests::RULE,
            "patience",
            "luck",
        ] {
            ctx.report().asks_more(rule);
        }
        misses_a_write(ctx);
    }
    let report = report!(body);
    assert_eq!(report.matches("asks for more").count(), 1, "{report}");
    assert_lines(&report, &["than MIT's tests: patience"]);
}

#[test]
fn a_report_without_a_stall_has_no_hint_about_stalls() {
    fn body(ctx: &Context) {
        let _faults = Faults::new(ctx);
        let (cluster, _) = start_cluster(ctx);
        Walk::new(ctx).over(&cluster, Crashes::Never).round(ms(1));
        tester::fail!(NoProgress, "no leader");
    }
    let report = report!(body);
    assert!(report.contains("no leader") && !report.contains("can stall"), "{report}");
}

#[test]
fn lab_story_0_disables_the_summary() {
    let report = report!(misses_a_write, "LAB_STORY" => "0");
    assert!(report.contains("--- FAIL") && !report.contains("the history of"), "{report}");
}

/// Fails after a thread has waited this long for a lock whose holder sleeps.
fn fails_during_lock_wait(wait: u64) {
    let lock = Arc::new(Mutex::new(()));
    for _ in 0..2 {
        let lock = Arc::clone(&lock);
        labrt::thread::spawn(move || {
            let _guard = lock.lock();
            sleep(ms(10_000));
        });
    }
    sleep(ms(wait));
    panic!("no leader");
}

#[test]
fn a_short_wait_for_a_lock_gets_no_advice() {
    fn body(_: &Context) {
        fails_during_lock_wait(100);
    }
    let report = report!(body);
    assert!(report.contains("no leader") && !report.contains("holds a lock"), "{report}");
}

#[test]
fn a_long_wait_for_a_lock_names_its_holder_below_the_message() {
    fn body(_: &Context) {
        fails_during_lock_wait(2000);
    }
    let report = report!(body);
    assert_lines(&report, &["no leader", "holds a lock"]);
    assert!(!report.contains("release the lock"), "a holder may sleep by design: {report}");
}

#[test]
fn a_save_on_a_slow_disk_is_not_called_a_sleep() {
    fn body(ctx: &Context) {
        let faults = Faults::new(ctx);
        let lock = Arc::new(Mutex::new(()));
        let _cluster = Cluster::new(ctx, 1, Net::Reliable, move |setup| {
            for _ in 0..20 {
                let (lock, disk) = (Arc::clone(&lock), Arc::clone(&setup.persister));
                labrt::thread::spawn(move || {
                    sleep(ms(10));
                    let _guard = lock.lock();
                    disk.save(vec![1], vec![]);
                });
            }
            StoreNode(Arc::new(Store { backup: setup.ends[0].clone(), data: Mutex::default() }))
        });
        faults.inject(Kind::SlowDisk.up_to(ms(60_000)), ms(60_000));
        sleep(ms(2000));
        panic!("no leader");
    }
    let report = report!(body);
    assert_lines(&report, &["no leader", "while it is delayed by the test"]);
    assert!(!report.contains("release the lock"), "{report}");
}

#[test]
fn at_most_two_hints_follow_the_facts() {
    fn body(ctx: &Context) {
        ctx.hint("an early guess");
        ctx.hint("a late guess");
        ctx.describe(|| "a fact".to_owned());
        tester::fail!(NoProgress { hint: "advice" }, "no leader");
    }
    // The sources of this package would get a hint of their own in virtual time.
    let report = report!(body, "LAB_CLOCK" => "real");
    assert_lines(&report, &["no leader", "a fact", "hint: advice", "hint: a late guess"]);
    assert!(!report.contains("an early guess"), "{report}");
}

#[test]
fn a_search_has_the_numbers_of_the_report_and_the_lines_of_the_bundle() {
    let folder = tempfile::tempdir().unwrap();
    let run = |name: &str, value: &str| {
        #[expect(clippy::redundant_closure, reason = "the closure has the name of the test")]
        let test = || tester::test("Test: a search", |ctx| misses_a_write(ctx));
        ChildTest::new().env(name, value).run(test).map(|output| output.stderr)
    };
    let Some(report) = run("LAB_BUNDLE", folder.path().to_str().unwrap()) else { return };
    assert_lines(&report, &["to run it again", "LAB_GREP="]);
    let after_bundle = report.lines().skip_while(|line| !line.starts_with("bundle ")).nth(1);
    assert!(after_bundle.unwrap().contains("timeline.html"), "{report}");
    let lost = report.lines().find(|line| line.contains("(request lost)")).unwrap().trim();
    // A search has a wider column for the time.
    let lost = &lost.replacen(' ', "   ", 1);
    let found = run("LAB_GREP", r#""second"] ->"#).unwrap();
    assert_lines(&found, &["2 matches", "⇒ ()", lost]);
    let write = found.lines().find(|line| line.contains(r#"| S0: data["k"] "first" →"#)).unwrap();
    let bundle = report.lines().find_map(|line| line.strip_prefix("bundle ")).unwrap();
    assert_lines(&std::fs::read_to_string(format!("{bundle}/story.txt")).unwrap(), &[write, lost]);
    assert_lines(&run("LAB_GREP", "fourth").unwrap(), &["no match in the "]);
    assert_lines(&run("LAB_TIME", "2..1").unwrap(), &[r#"LAB_TIME="2..1" is not valid"#]);
}

#[test]
fn a_run_that_passes_can_be_searched() {
    fn body(_: &Context) {
        for n in 0..4 {
            tester::unstable::trace_call(|| format!("double({n})"), || 2 * n);
            sleep(ms(1000));
        }
    }
    let report = report!(body, "LAB_TIME" => "1.5..2.5");
    assert_lines(&report, &["2 matches", "test: calls double(2)", "double(2) ⇒ 4", "Passed"]);
}

#[test]
fn a_report_begins_with_a_stuck_client_but_not_with_a_busy_one() {
    fn body(ctx: &Context) {
        let _cluster = start_cluster(ctx);
        let wait = ms(std::env::var("WAIT").unwrap().parse().unwrap());
        loop {
            tester::unstable::trace_call(|| "get(k)".to_owned(), || sleep(wait));
        }
    }
    let stuck = report!(body, "WAIT" => "70000");
    assert_lines(&stuck, &["test has been waiting since 70.00 s: get(k)", "time limit"]);
    assert_eq!(stuck.matches("waiting since").count(), 1, "{stuck}");
    assert_lines(&report!(body, "WAIT" => "700"), &["time limit", "waiting since"]);
}

fn interrupts_a_save_of_the_second_service(ctx: &Context) {
    let faults = tester::faults::Faults::new(ctx);
    let (first, ends) = start_cluster(ctx);
    append(&ends[0], "k", "of the first service");
    drop(first);
    let second = Cluster::new(ctx, 2, Net::Reliable, move |setup| {
        if (setup.me, setup.incarnation) == (1, 1) {
            let point = tester::faults::CrashPoint { after: 0, saved: false };
            faults.booting().unwrap().crash_at(Some(point));
            setup.persister.save_delta(b"state", 0, None, |_| ());
        }
        StoreNode(Arc::new(Store { backup: setup.ends[1].clone(), data: Mutex::default() }))
    });
    second.restart(1);
    tester::fail!(Violation { servers: [0, 1] }, "a failure");
}

#[test]
fn a_restart_names_its_interrupted_save_and_a_new_server_is_not_a_restart() {
    let report = report!(interrupts_a_save_of_the_second_service);
    assert_lines(&report, &["(the crash happens while it makes a save,"]);
    assert!(!report.contains("S0 restarts") && !report.contains("first service"), "{report}");
}

fn waits_for_the_second_service(ctx: &Context) {
    drop(start_cluster(ctx));
    let _second = start_cluster(ctx);
    sleep(ms(2000));
    tester::fail!(NoProgress { waiting: "a reply" }, "a failure");
}

#[test]
fn a_period_without_progress_begins_with_its_service() {
    let report = report!(waits_for_the_second_service);
    assert_lines(&report, &["a new service starts"]);
    assert!(!report.contains("restart"), "{report}");
}
