//! Tests the failure bundle: the folder of files that a failed run leaves (`docs/bundle.md`).

use std::fs;
use std::path::{Path, PathBuf};

use labrt::thread::{self, sleep};
use labrt::time::Duration;
use serde_json::Value;
use tester::{CheckResult, ChildOutput, ChildTest, Cluster, Context, Net, TestNetwork, test};

use crate::counter::{Counter, get};

/// A body that fails in a helper thread, after some calls.
fn fails(ctx: &Context) {
    let cluster = Cluster::new(ctx, 3, Net::Unreliable, Counter::make);
    let clerk = cluster.clerk_ends();
    clerk.connect([0]);
    while get(&clerk.ends()[0]).is_none() {}
    log::trace!(target: "INFO", "S0 was called");
    ctx.report().attach("notes.txt", || b"attached\n".to_vec());
    cluster.crash(2);
    ctx.spawn("doomed", || panic!("the helper went wrong"));
    sleep(Duration::from_secs(60));
}

struct BundleDir(tempfile::TempDir);

impl BundleDir {
    fn new() -> Self {
        BundleDir(tempfile::tempdir().unwrap())
    }

    fn path(&self) -> &Path {
        self.0.path()
    }

    /// A child test that writes its bundles to this folder.
    fn child_test(&self) -> ChildTest {
        ChildTest::new().env("LAB_BUNDLE", self.path())
    }

    /// Returns the names of the entries in the folder, in alphabetical order.
    fn list(&self) -> Vec<String> {
        let entries = fs::read_dir(self.path()).unwrap().map(|entry| entry.unwrap().file_name());
        let mut names = Vec::from_iter(entries.map(|name| name.into_string().unwrap()));
        names.sort();
        names
    }

    fn latest(&self) -> PathBuf {
        // On Windows, the link is a file with the name of the bundle.
        let link = self.path().join("latest");
        let name = fs::read_to_string(&link).ok().filter(|_| cfg!(windows));
        name.map_or(link, |name| self.path().join(name))
    }

    /// A file of the latest bundle.
    fn read(&self, name: &str) -> String {
        fs::read_to_string(self.latest().join(name))
            .unwrap_or_else(|error| panic!("{name}: {error}"))
    }

    /// The latest bundle's `bundle.json`.
    fn info(&self) -> Value {
        serde_json::from_str(&self.read("bundle.json")).unwrap()
    }

    /// The events of the latest bundle.
    fn trace(&self) -> Vec<Value> {
        let trace = self.read("trace.jsonl");
        trace.lines().map(|line| serde_json::from_str(line).unwrap()).collect()
    }
}

fn assert_failed(output: &ChildOutput, parts: &[&str]) {
    assert!(!output.passed());
    output.assert_contains(parts);
}

#[test]
fn failed_run_leaves_a_complete_bundle() {
    let (folder, report) = (BundleDir::new(), tempfile::NamedTempFile::new().unwrap());
    let child_test = folder.child_test().env("LAB_REPORT", report.path());
    let Some(output) = child_test.run(|| test("Test: a bundle", fails)) else { return };
    let name = "failed_run_leaves_a_complete_bundle-0x2a";
    assert_failed(&output, &["the helper went wrong\n", &format!("/{name}\n")]);
    assert_eq!(output.stderr.matches("the helper went wrong").count(), 1, "{}", output.stderr);
    assert_eq!(folder.list(), [name, "latest"]);
    assert_eq!(fs::read_link(folder.latest()).expect("`latest` is a link"), Path::new(name));

    let info = folder.info();
    let entry: Value = serde_json::from_str(&fs::read_to_string(report.path()).unwrap()).unwrap();
    assert_eq!((&info["format"], &info["servers"]), (&1.into(), &3.into()));
    assert_eq!((&info["seed"], &info["clock"]), (&"0x2a".into(), &"virtual".into()));
    assert_eq!((&info["hash"], &info["message"]), (&entry["hash"], &entry["panic"]));
    assert_eq!((&info["warning"], &info["title"]), (&Value::Null, &"Test: a bundle".into()));
    let replay = info["replay"].as_str().unwrap();
    assert!(replay.starts_with("LAB_SEED=0x2a cargo test"), "{replay}");
    assert!(replay.contains(" -p tester bundles::"), "{replay}");
    let files = [
        "failure.txt",
        "finding.json",
        "log.txt",
        "notes.txt",
        "servers.txt",
        "story.json",
        "story.txt",
        "threads.txt",
        "timeline.html",
        "trace.jsonl",
    ];
    assert_eq!(info["files"], Value::from(files.as_slice()));
    assert!(folder.read("timeline.html").contains("the helper went wrong"));

    let failure = folder.read("failure.txt");
    let (report, _) = failure.split_once(replay).expect("the file has the exact command");
    assert!(output.stderr.contains(report), "{report}");
    // Newer versions of Rust write `{closure#1}` for `{{closure}}`.
    assert!(failure.contains("bundles::fails::{"), "{failure}");
    assert!(!failure.contains("/rustc/"), "{failure}");
    assert!(folder.read("servers.txt").contains("\nS2 alive=false connected=false incarnation=1 "));
    // Check only the last part of the name, because an optimised build omits the rest.
    assert!(folder.read("threads.txt").contains("fails\n"));
    assert!(folder.read("log.txt").contains(" INFO S0 was called\n"));
    assert_eq!(folder.read("notes.txt"), "attached\n");
}

#[test]
fn trace_names_server_thread_and_call_site() {
    let folder = BundleDir::new();
    if folder.child_test().run(|| test("Test: a trace", fails)).is_none() {
        return;
    }
    let trace = folder.trace();
    assert!(trace.is_sorted_by_key(|event| event["t"].as_u64().unwrap()));
    let find = |kind: &str| {
        let found = trace.iter().find(|event| event["kind"] == kind);
        found.unwrap_or_else(|| panic!("no {kind}"))
    };
    let persist = find("persist");
    assert_eq!((&persist["server"], &persist["state"]), (&0.into(), &1.into()));
    assert_eq!(persist["name"], "0/Counter.Get");
    let site = persist["site"].as_str().unwrap();
    assert!(site.starts_with("kit/tester/tests/tester/counter.rs:"), "{site}");
    assert_eq!((&find("send")["server"], &find("send")["to"]), (&Value::Null, &0.into()));
    assert_eq!(find("request")["text"], "Counter.Get null  ");
    assert_eq!((&find("crash")["peer"], &find("boot")["incarnation"]), (&2.into(), &1.into()));
    // The first timer event is the arrival of the first request, in its handler's thread.
    assert_eq!(find("timer")["thread"], persist["thread"]);
}

/// Each group numbers its servers from 0, but their ids in logs, traces and reports are unique.
#[test]
fn servers_of_two_groups_have_different_ids() {
    let folder = BundleDir::new();
    let body = |ctx: &Context| {
        let test_network = TestNetwork::new(ctx, Net::Reliable);
        let groups = ["a-", "b-"].map(|group| Cluster::on(&test_network, group, 2, Counter::make));
        let clerk = groups[1].clerk_ends();
        clerk.connect([1]);
        get(&clerk.ends()[1]).expect("the network is reliable");
        groups[1].crash(1);
        panic!("the body went wrong");
    };
    if folder.child_test().run(|| test("Test: groups", body)).is_none() {
        return;
    }
    assert_eq!(folder.info()["servers"], 4);
    let servers = folder.read("servers.txt");
    assert!(servers.contains("S0 name=a-0 alive=true "), "{servers}");
    assert!(servers.contains("\nS3 name=b-1 alive=false "), "{servers}");
    let log = folder.read("log.txt");
    for line in [" TEST S3 boots as b-1, incarnation 1\n", " TEST S3 crashes\n"] {
        assert!(log.contains(line), "{log}");
    }
    let trace = folder.trace();
    let events = |kind: &'static str| trace.iter().filter(move |event| event["kind"] == kind);
    for (kind, field) in [("persist", "server"), ("deliver", "to"), ("crash", "peer")] {
        let numbers: Vec<&Value> = events(kind).map(|event| &event[field]).collect();
        assert_eq!(numbers, [3], "{kind}");
    }
}

/// With both engines, the recorded run equals the failed run.
#[test]
fn recording_does_not_affect_the_run() {
    let folder = BundleDir::new();
    let hashes = ["coro", "os"].map(|engine| {
        let child_test = folder.child_test().env("LAB_ENGINE", engine);
        let output = child_test.run(|| test("Test: engines", fails))?;
        assert!(!output.stderr.contains("warning"), "{}", output.stderr);
        Some(folder.info()["hash"].clone())
    });
    assert_eq!(hashes[0], hashes[1]);
}

#[test]
fn bundle_is_replaced_as_a_whole() {
    let folder = BundleDir::new();
    let body = |ctx: &Context| {
        let number = labrt::rng().next_u64();
        ctx.report().attach("drawn", move || number.to_string().into());
        ctx.post_run_check(|| CheckResult::Failed("the history is wrong".to_owned()));
    };
    let run = || folder.child_test().env("LAB_RUNS", "5").run(|| test("Test: replaced", body));
    let Some(first) = run() else { return };
    assert_failed(&first, &["the history is wrong\n", "runs=1 failures=1"]);
    let number = folder.read("drawn");
    fs::write(folder.latest().join("old"), "").unwrap();
    run();
    assert_eq!(folder.read("drawn"), number, "the same seed draws the same number");
    assert!(!folder.latest().join("old").exists());
    assert_eq!(folder.list(), ["bundle_is_replaced_as_a_whole-0x2a", "latest"]);
}

/// If a user's own file is named `latest`, the tester keeps it and still writes the bundle.
#[test]
fn latest_is_replaced_only_if_it_is_a_link() {
    let folder = BundleDir::new();
    fs::write(folder.latest(), "mine").unwrap();
    let Some(output) = folder.child_test().run(|| test("Test: latest", fails)) else { return };
    assert_failed(&output, &["\nbundle ", ": could not update `latest`: not a symlink"]);
    assert_eq!(fs::read_to_string(folder.latest()).expect("`latest` is a file"), "mine");
    assert_eq!(folder.list(), ["latest", "latest_is_replaced_only_if_it_is_a_link-0x2a"]);
}

/// The watchdog ends the first run, which spins. The virtual time limit ends the second.
#[test]
fn run_that_hangs_leaves_a_bundle() {
    let body = |_: &Context| loop {
        match std::env::var_os("SPINS") {
            Some(_) => std::hint::spin_loop(),
            None => sleep(Duration::from_secs(1)),
        }
    };
    let (folder, report) = (BundleDir::new(), tempfile::NamedTempFile::new().unwrap());
    let limit = || folder.child_test().env("LAB_LIMIT", "100");
    // The report at the time limit resolves backtraces, which may take longer than this.
    let spins = limit().env("SPINS", "1").env("LAB_WATCHDOG", "0.2");
    for (child_test, message) in [(spins, "stuck: "), (limit(), "the virtual time limit")] {
        let child_test = child_test.env("LAB_REPORT", report.path());
        let Some(output) = child_test.run(|| test("Test: hangs", body)) else { return };
        assert_failed(&output, &[message, "--- FAIL: bundles::run_that_hangs", "\nbundle "]);
        let info = folder.info();
        assert!(info["message"].as_str().unwrap().starts_with(message), "{info}");
        assert_eq!(info["warning"], Value::Null);
    }
    let entries = fs::read_to_string(report.path()).unwrap();
    assert_eq!(entries.matches(r#""verdict":"failed""#).count(), 2, "{entries}");
}

#[expect(unconditional_recursion, reason = "that is the point")]
fn recurse_forever(depth: u64) -> u64 {
    std::hint::black_box(recurse_forever(std::hint::black_box(depth + 1)) + 1)
}

#[expect(unconditional_recursion, reason = "that is the point")]
fn recurses_with_operations() -> u64 {
    sleep(Duration::from_nanos(1));
    std::hint::black_box(recurses_with_operations() + 1)
}

fn assert_overflow_is_reported(recurse_forever: fn() -> u64) {
    let body = move |ctx: &Context| {
        let cluster = Cluster::new(ctx, 1, Net::Reliable, Counter::make);
        thread::spawn(recurse_forever).join().expect("the thread never ends");
        drop(cluster);
    };
    let (folder, report) = (BundleDir::new(), tempfile::NamedTempFile::new().unwrap());
    let child_test = folder.child_test().env("LAB_REPORT", report.path());
    let Some(output) = child_test.run(|| test("Test: overflows", body)) else { return };
    let message = "stack overflow in simulated thread ";
    assert_failed(&output, &[message, "--- FAIL: bundles::", "\nbundle "]);
    let info = folder.info();
    assert!(info["message"].as_str().unwrap().starts_with(message), "{info}");
    assert_eq!(info["warning"], Value::Null);
    assert!(folder.read("servers.txt").contains("S0 alive=true"));
    assert!(folder.list().iter().all(|name| !name.starts_with(".draft")), "{:?}", folder.list());
    let entries = fs::read_to_string(report.path()).unwrap();
    assert_eq!(entries.matches(r#""verdict":"failed""#).count(), 1, "{entries}");
}

#[test]
fn stack_overflow_leaves_a_bundle() {
    assert_overflow_is_reported(|| recurse_forever(0));
}

/// Each recursive call is an event, so the stack overflows while the recorder writes one.
#[test]
fn stack_overflow_with_operations_leaves_a_bundle() {
    assert_overflow_is_reported(recurses_with_operations);
}

#[test]
fn real_time_bundle_has_the_last_lines() {
    let folder = BundleDir::new();
    let child_test = folder.child_test().env("LAB_CLOCK", "real");
    let Some(output) = child_test.run(|| test("Test: real", fails)) else { return };
    assert_failed(&output, &["the helper went wrong", "\nbundle "]);
    assert!(!output.stderr.contains("S0 was called"), "{}", output.stderr);
    assert!(folder.read("log.txt").contains(" INFO S0 was called\n"));
    assert!(folder.read("failure.txt").contains("bundles::fails::{"));
    assert_eq!((&folder.info()["hash"], &folder.info()["clock"]), (&Value::Null, &"real".into()));
    assert!(!folder.latest().join("trace.jsonl").exists());
}

#[cfg(unix)]
#[test]
fn unwritable_folder_ends_the_process() {
    let child_test = ChildTest::new().env("LAB_BUNDLE", "/dev/null/bundles");
    let Some(output) = child_test.run(|| test("Test: unwritable", fails)) else { return };
    assert_eq!(output.status, Some(2));
    output.assert_contains(&["error: LAB_BUNDLE=/dev/null/bundles: cannot be written: "]);
    assert_eq!(output.stderr.lines().count(), 1, "{}", output.stderr);
}

/// An error in the bundle does not affect the failure report.
#[test]
fn bundle_that_cannot_be_written_is_reported() {
    let folder = BundleDir::new();
    let body = |ctx: &Context| {
        ctx.report().attach("trouble", || {
            // Makes writing `servers.txt` fail, as on a full disk.
            let folder = std::env::var("LAB_BUNDLE").expect("LAB_BUNDLE is set");
            for draft in fs::read_dir(folder).unwrap().flatten() {
                fs::create_dir(draft.path().join("new/servers.txt")).unwrap();
            }
            Vec::new()
        });
        panic!("the body went wrong");
    };
    let Some(output) = folder.child_test().run(|| test("Test: full", body)) else { return };
    assert_failed(&output, &["the body went wrong\n", ": no bundle: ", "to run it again:\n"]);
    assert_eq!(folder.list(), [] as [&str; 0]);
}

#[test]
fn passing_run_leaves_a_bundle_on_request() {
    let body = |ctx: &Context| Cluster::new(ctx, 3, Net::Reliable, Counter::make).crash(2);
    let folder = BundleDir::new();
    let run = |child: ChildTest| child.env("LAB_RECORD", "1").run(|| test("Test: passes", body));
    let Some(output) = run(folder.child_test()) else { return };
    assert!(output.passed(), "{}", output.stderr);
    let info = folder.info();
    assert_eq!((&info["verdict"], &info["warning"]), (&"passed".into(), &Value::Null));
    assert!(folder.trace().iter().any(|event| event["kind"] == "crash" && event["peer"] == 2));
    assert!(folder.latest().join("timeline.html").exists());
    assert!(!folder.latest().join("failure.txt").exists());
    assert_failed(&run(ChildTest::new()).unwrap(), &["LAB_RECORD=1 needs a folder"]);
}

#[test]
fn long_run_stays_within_the_limit_and_keeps_its_early_faults() {
    let body = |ctx: &Context| {
        let cluster = Cluster::new(ctx, 3, Net::Reliable, Counter::make);
        cluster.crash(2);
        log::debug!("an early line");
        let clerk = cluster.clerk_ends();
        clerk.connect([0]);
        for _ in 0..41_000 {
            get(&clerk.ends()[0]);
        }
        log::debug!("a late line");
        ctx.report().attach("huge", || vec![0; 60 << 20]);
        panic!("the body went wrong");
    };
    let folder = BundleDir::new();
    let Some(output) = folder.child_test().env("LAB_STORY", "0").run(|| test("Test: long", body))
    else {
        return;
    };
    assert_failed(&output, &["warning: the bundle has no room for huge (60 MiB)"]);
    assert_eq!(folder.info()["left_out"][0], "huge");
    let files = fs::read_dir(folder.latest()).unwrap();
    assert!(files.map(|file| file.unwrap().metadata().unwrap().len()).sum::<u64>() < 64 << 20);
    let trace = folder.read("trace.jsonl");
    assert!(trace.len() < 21 << 20 && trace.lines().map(record::trace::time_of).is_sorted());
    assert_eq!(record::trace::kind_of(&trace), Some("cut"));
    assert_eq!(trace.matches(r#""kind":"boot""#).count(), 3);
    assert!(trace.contains(r#""kind":"crash","peer":2"#) && trace.contains(r#""call":41000,"#));
    let log = folder.read("log.txt");
    assert!(log.starts_with("000000 WARN") && log.contains("a late line"));
    assert!(!log.contains("an early line"));
    assert!(folder.read("timeline.html").contains(" s, the page has no messages"));
}

#[test]
fn huge_message_and_description_keep_only_their_ends() {
    let body = |ctx: &Context| {
        let lines = "a line of a log that is printed whole\n".repeat(50_000);
        let text = format!("the begin\n{lines}the end");
        let description = text.clone();
        ctx.describe(move || description.clone());
        panic!("{text}");
    };
    let folder = BundleDir::new();
    let Some(output) = folder.child_test().run(|| test("Test: huge", body)) else { return };
    assert_failed(&output, &["the begin"]);
    for name in ["failure.txt", "servers.txt", "bundle.json"] {
        let text = folder.read(name);
        assert!(text.len() < 1 << 20, "{name} has {} bytes", text.len());
        assert!(["the begin", "[...]", "the end"].iter().all(|part| text.contains(part)), "{name}");
    }
}

#[test]
fn next_run_removes_only_the_drafts_of_ended_processes() {
    let body = |ctx: &Context| {
        ctx.report().attach("never", || std::process::exit(9));
        assert!(std::env::var_os("PASSES").is_some());
    };
    let folder = BundleDir::new();
    let run = |child: ChildTest| child.run(|| test("Test: ends early", body));
    let in_use = record::draft::DraftFolder::new(folder.path()).unwrap();
    fs::create_dir(folder.path().join(".draft-of-the-user")).unwrap();
    let before = folder.list();
    let Some(_) = run(folder.child_test()) else { return };
    assert_eq!(folder.list().len(), 3);
    assert!(run(folder.child_test().env("PASSES", "1")).unwrap().passed());
    assert_eq!(folder.list(), before);
    drop(in_use);
}

#[test]
fn rust_log_changes_neither_the_run_nor_its_bundle() {
    let mut bundles = Vec::new();
    for filter in ["", "trace", "TEST=debug"] {
        let folder = BundleDir::new();
        let child = folder.child_test().env("LAB_SEED", "7").env("RUST_LOG", filter);
        let Some(output) = child.run(|| test("Test", fails)) else { return };
        assert_eq!(output.stderr.contains(" INFO S0 was called"), filter == "trace");
        assert_eq!(output.stderr.contains("note: add `-- --nocapture`"), !filter.is_empty());
        bundles.push(["trace.jsonl", "log.txt", "failure.txt"].map(|name| folder.read(name)));
    }
    assert_eq!(bundles[0], bundles[1]);
    assert_eq!(bundles[0], bundles[2]);
}
