//! Checks that systematic fault injection finds and reports bugs that need one or two faults.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed};

use labrpc::{ClientEnd, Service};
use labrt::storage::Persister;
use labrt::sync::Mutex;
use labrt::thread::{go, on_behalf_of};
use tester::faults::{Class, Crashes, Faults, Walk};
use tester::{ChildOutput, ChildTest, Cluster, Context, Net, Node, Setup, ms};

/// What happened during the workload, in which S0 sends two messages ("notes") to S1.
#[derive(Default)]
struct Observations {
    /// Whether the workload has advanced to the second note.
    in_phase_two: AtomicBool,
    /// How often each note has arrived.
    arrivals: [AtomicU64; 2],
    saves_started: AtomicU64,
    /// Which calls have got their replies.
    replies: [AtomicBool; 2],
    late_request: AtomicBool,
    late_reply: AtomicBool,
    /// Whether the workload advanced between two locks of a handler.
    handler_stalled: AtomicBool,
    /// How many notes S1 has found on its disk after a restart, plus one.
    restored_count: AtomicU64,
    last_note: AtomicU64,
}

struct Peer {
    ends: Vec<ClientEnd>,
    disk: Arc<Persister>,
    seen: Arc<Observations>,
    leak_token: Arc<()>,
    leads: bool,
}

impl Peer {
    fn new(setup: Setup, seen: Arc<Observations>) -> Self {
        if setup.me == 1 && setup.incarnation > 1 {
            seen.restored_count.store(setup.persister.raft_state_size() as u64 + 1, Relaxed);
        }
        let leads = setup.me == 1 && std::env::var("LEADER").is_ok();
        Peer { ends: setup.ends, disk: setup.persister, seen, leak_token: Arc::default(), leads }
    }

    fn send(&self, note: usize) {
        let (end, seen) = (self.ends[1].clone(), Arc::clone(&self.seen));
        go("sender", move || {
            let in_phase_two = seen.in_phase_two.load(Relaxed);
            if end.call::<_, ()>("Notes.Put", &note).is_some() {
                seen.replies[note].store(true, Relaxed);
                seen.late_reply.fetch_or(in_phase_two != seen.in_phase_two.load(Relaxed), Relaxed);
            }
        });
    }
}

impl Node for Peer {
    fn services(&self) -> Vec<Service> {
        let (disk, seen, lock) = (Arc::clone(&self.disk), Arc::clone(&self.seen), Mutex::new(()));
        vec![Service::new("Notes").method("Put", move |note: usize| {
            seen.arrivals[note].fetch_add(1, Relaxed);
            seen.last_note.store(note as u64, Relaxed);
            seen.late_request.fetch_or(note == 0 && seen.in_phase_two.load(Relaxed), Relaxed);
            let in_phase_two = || (lock.lock(), seen.in_phase_two.load(Relaxed)).1;
            seen.handler_stalled.fetch_or(in_phase_two() != in_phase_two(), Relaxed);
            let saves_started = seen.saves_started.fetch_add(1, Relaxed) + 1;
            disk.save(vec![0; saves_started as usize], Vec::new());
        })]
    }

    fn kill(&self) {}

    fn watch(&self) -> Vec<tester::Watch> {
        vec![tester::watch(&self.leak_token)]
    }

    fn is_leader(&self) -> bool {
        self.leads
    }
}

/// Injects faults into the workload. The variable `MISTAKE` selects which ones fail the test.
fn send_two_notes(ctx: &Context) {
    let bug = std::env::var("MISTAKE").unwrap_or_default();
    Faults::new(ctx);
    let seen = Arc::<Observations>::default();
    let shared = Arc::clone(&seen);
    let cluster = Cluster::new(ctx, 3, Net::Reliable, move |s| Peer::new(s, Arc::clone(&shared)));
    let walk = match &*bug {
        "death" | "majority" => Walk::new(ctx).over(&cluster, Crashes::Minority),
        "not allowed" => Walk::new(ctx).over(&cluster, Crashes::Never).without(Class::Losses),
        _ => Walk::new(ctx).over(&cluster, Crashes::Restart),
    };
    let send = |note| cluster.node(0).map(|node| on_behalf_of(Some(0), || node.send(note)));
    walk.sweep(if bug == "small budget" { 10 } else { 2000 }, |scene| {
        send(0);
        scene.run(ms(50));
        seen.in_phase_two.store(true, Relaxed);
        scene.move_on("the first note is old", true);
        send(1);
        scene.run(ms(50));
    });
    let arrivals = seen.arrivals.each_ref().map(|count| count.load(Relaxed));
    let replies = seen.replies.each_ref().map(|reply| reply.load(Relaxed));
    let restored_count = seen.restored_count.load(Relaxed);
    let has_restart = cluster.status().incarnations != [1; 3];
    let living = cluster.status().living_servers().len();
    if bug == "leak after a restart" && has_restart {
        std::mem::forget(cluster.node(0).map(|node| Arc::clone(&node.leak_token)));
    }
    let is_wrong = match &*bug {
        "stall" => seen.handler_stalled.load(Relaxed),
        "lost request" => arrivals == [1, 0] && !has_restart,
        "lost reply" => arrivals == [1, 1] && replies == [true, false] && !has_restart,
        "held request" => {
            seen.late_request.load(Relaxed) && seen.late_reply.load(Relaxed) && arrivals[0] == 1
        }
        "late request" => seen.late_request.load(Relaxed) && !replies[0],
        "held copy" => seen.late_request.load(Relaxed) && arrivals[0] == 2,
        "crash before a save" => restored_count == 1,
        "crash after a save" => restored_count == 2 && !replies[0],
        "crash after a reply" => restored_count == 3 && replies[1],
        "crash of the sender" => has_restart && restored_count == 0,
        "copies" => arrivals == [2, 2] && seen.last_note.load(Relaxed) == 0,
        "copies after a restart" => arrivals == [2, 2] && restored_count == 3,
        "cut" => arrivals == [0, 0],
        "death" => living < 3,
        "pair" => arrivals == [2, 0],
        "majority" => living < 2,
        "not allowed" => has_restart || arrivals.contains(&0),
        _ => false,
    };
    assert!(!is_wrong, "the servers are wrong");
}

/// Runs the test in a child process. Returns `None` in that process.
macro_rules! run {
    ($child:expr) => {
        $child.run(|| tester::test("Test: notes", send_two_notes))
    };
}

fn with_bug(bug: &str) -> ChildTest {
    ChildTest::new().env("MISTAKE", bug)
}

fn replay_edits(failed: &ChildOutput) -> &str {
    let (_, rest) = failed.stderr.split_once("LAB_EDITS=").expect("the command has edits");
    rest.split([' ', '"', '\'']).find(|word| !word.is_empty()).unwrap()
}

#[test]
fn a_leak_that_needs_a_fault_is_one_warning_X() {
    let Some(output) = run!(with_bug("leak after a restart")) else { return };
    assert!(output.passed());
    assert_eq!(output.stderr.matches("is still there").count(), 1, "{}", output.stderr);
}

#[test]
fn one_fault_of_each_kind_is_found_and_named() {
    for (bug, words) in [
        ("stall", &["a thread of S1 stalls before kit/tester/tests/tester/systematic.rs:"][..]),
        ("lost request", &["Notes.Put of S0 to S1 is lost", "from S0 to S1", "S0 cannot call S1"]),
        ("lost reply", &["the reply of S1 to Notes.Put of S0 is lost", "from S1 to S0"]),
        ("held request", &["the request Notes.Put of S0 to S1 is held\n"]),
        ("late request", &["is held, and its call fails"]),
        ("held copy", &["a copy of the request Notes.Put of S0 to S1 is held"]),
        ("crash before a save", &["S1 crashes right before a save"]),
        ("crash after a save", &["S1 crashes right after a save"]),
        ("crash after a reply", &["S1 crashes right after the reply of S1 to Notes.Put of S0"]),
        ("crash of the sender", &["S0 crashes right before the request Notes.Put"]),
        ("cut", &["no message gets from S0 to S1", "S0 cannot call S1"]),
        ("death", &["stops forever"]),
    ] {
        let Some(failed) = run!(with_bug(bug)) else { return };
        failed.assert_caught(&[&["the servers are wrong"], &["injects a fault at"], words]);
    }
}

#[test]
fn two_fault_bug_is_found_and_replayed() {
    let folder = tempfile::tempdir().unwrap();
    let report = folder.path().join("report");
    let child = with_bug("pair").env("LAB_REPORT", &report).env("LAB_BUNDLE", folder.path());
    let Some(failed) = run!(child.env("LAB_CHECK", "1")) else { return };
    failed.assert_contains(&["injects fault 1", "injects fault 2", "\nbundle "]);
    assert!(!failed.stderr.contains("warning"), "{}", failed.stderr);

    let replayed =
        run!(with_bug("pair").env("LAB_REPORT", &report).env("LAB_EDITS", replay_edits(&failed)));
    replayed.unwrap().assert_caught(&[&["injects fault 2"]]);
    let lines = Vec::from_iter(record::line::read(&report, None).into_iter().flatten());
    let [found, again] = &lines[..] else { panic!("each process has one line: {lines:?}") };
    assert_eq!(found.edits.as_deref(), Some(replay_edits(&failed)));
    assert_eq!(found.hash, again.hash);

    let fixed = run!(with_bug("").env("LAB_EDITS", replay_edits(&failed))).unwrap();
    fixed.assert_contains(&["only the run of LAB_EDITS", "Passed"]);
    let changed = run!(with_bug("").env("LAB_EDITS", "fault:999:stalls:0")).unwrap();
    changed.assert_contains(&["no injection point for a fault of LAB_EDITS"]);
}

#[test]
fn copies_arrive_newest_first_and_also_after_a_restart() {
    for (bug, when) in [
        ("copies", "when the workload is over"),
        ("copies after a restart", "when each leader has restarted"),
    ] {
        let Some(failed) = run!(with_bug(bug).env("LEADER", "1")) else { return };
        let replayed =
            run!(with_bug(bug).env("LEADER", "1").env("LAB_EDITS", replay_edits(&failed)));
        replayed.unwrap().assert_caught(&[&["a copy of each request Notes.Put"], &[when]]);
    }
}

#[test]
fn a_stall_ends_when_the_workload_advances() {
    let Some(failed) = run!(with_bug("stall")) else { return };
    let step = ["when the first note is old", "when the workload is over"];
    failed.assert_caught(&[&["ends a fault at "], &step]);
}

#[test]
fn only_allowed_faults_are_injected() {
    for bug in ["majority", "not allowed"] {
        let Some(output) = run!(with_bug(bug).env("LEADER", "1")) else { return };
        assert!(output.passed(), "{}", output.stderr);
    }
}

#[test]
fn the_output_says_what_has_been_tried() {
    // A note has 11 faults that last: stalls at a start, two locks and a save, 4 held messages and
    // 3 cuts. These have three runs in the first note, and two in the second. Each note also has
    // 7 faults that do not last.
    let Some(whole) = run!(with_bug("").env("LAB_SWEEP", "100")) else { return };
    whole.assert_contains(&[
        "  all runs pass: 69 with one fault (of 69 possible), ",
        "with two, and 2 with late copies\n  ... Passed",
    ]);
    let sample = run!(with_bug("").env("LAB_SWEEP", "20")).unwrap();
    sample.assert_contains(&["  all runs pass: 16 with one fault (of 69 possible), "]);
    let complete = run!(with_bug("small budget").env("LAB_SWEEP", "all")).unwrap();
    complete.assert_contains(&["  all runs pass: 69 with one fault (of 69 possible), "]);
    let real = run!(with_bug("cut").env("LAB_CLOCK", "real")).unwrap();
    real.assert_contains(&["one run without faults: injection needs the virtual clock", "Passed"]);
}

/// Injects faults into a workload that sends one note, and expects it to arrive `ARRIVALS` times.
/// With `MISTAKE`, a note that arrives after this step fails the test.
fn send_one_note(ctx: &Context) {
    let wanted: u64 = std::env::var("ARRIVALS").unwrap().parse().unwrap();
    Faults::new(ctx);
    let seen = Arc::<Observations>::default();
    let shared = Arc::clone(&seen);
    let cluster = Cluster::new(ctx, 2, Net::Reliable, move |s| Peer::new(s, Arc::clone(&shared)));
    let has_arrived = || seen.arrivals[0].load(Relaxed) == wanted;
    Walk::new(ctx).over(&cluster, Crashes::Restart).sweep(0, |scene| {
        on_behalf_of(Some(0), || cluster.node(0).unwrap().send(0));
        scene.run(ms(50));
        seen.in_phase_two.store(true, Relaxed);
        match &*std::env::var("FORM").unwrap() {
            "reach" => scene.reach("the note is there", ms(20), has_arrived),
            _ => _ = scene.wait_until("the note is there", ms(20), has_arrived),
        }
        if std::env::var("MISTAKE").is_ok() {
            assert!(!seen.late_request.load(Relaxed), "the note is late");
        }
    });
}

fn run_one_note(child: ChildTest, form: &str, arrivals: &str) -> Option<ChildOutput> {
    child.env("FORM", form).env("ARRIVALS", arrivals).run(|| tester::test("Test", send_one_note))
}

#[test]
fn an_unreached_state_warns_or_optionally_fails() {
    const WARNING: &str = "even without faults, the test never observed that the note is there";
    for form in ["reach", "wait"] {
        let Some(warned) = run_one_note(ChildTest::new(), form, "2") else { return };
        warned.assert_contains(&[&format!("warning: {WARNING}"), "Passed"]);
        let strict = || ChildTest::new().env("LAB_SWEEP", "scene");
        run_one_note(strict(), form, "2").unwrap().assert_caught(&[&[WARNING]]);
        assert!(run_one_note(strict(), form, "1").unwrap().passed());
    }
}

#[test]
fn the_run_without_faults_waits_longer_for_a_situation() {
    let body = |ctx: &Context| {
        Faults::new(ctx);
        let cluster = Cluster::new(ctx, 2, Net::Reliable, |s| Peer::new(s, Arc::default()));
        Walk::new(ctx).over(&cluster, Crashes::Restart).sweep(0, |scene| {
            let start = labrt::time::Instant::now();
            scene.wait_until("a second has passed", ms(300), || start.elapsed() > ms(1000));
            scene.reach("two seconds have passed", ms(300), || start.elapsed() > ms(2000));
        });
    };
    let child = ChildTest::new().env("LAB_SWEEP", "scene");
    let Some(output) = child.run(|| tester::test("Test", body)) else { return };
    assert!(output.passed(), "{}", output.stdout);
}

#[test]
fn a_report_claims_no_state_that_a_fault_prevented() {
    // The first point is the start of the sender.
    let child = with_bug("late").env("LAB_EDITS", "fault:0:stalls:1");
    let Some(failed) = run_one_note(child, "reach", "1") else { return };
    failed.assert_caught(&[&["the note is late"], &["when the workload moves on"]]);
    assert!(!failed.stderr.contains("warning"), "{}", failed.stderr);
}

#[test]
fn each_point_gets_each_fault_with_zero_budget() {
    // The request has 4 faults that last and 3 others, the reply 3 and 2, and the save 2 crashes.
    // Those that last have two runs, but the cut in one direction is the same for both messages.
    // All stalls are in the code of a test.
    let Some(output) = run_one_note(ChildTest::new(), "reach", "1") else { return };
    output.assert_contains(&[" 19 with one fault"]);
}

#[test]
fn a_reader_sees_late_copies_before_the_next_write() {
    let body = |ctx: &Context| {
        Faults::new(ctx);
        let seen = Arc::<Observations>::default();
        let shared = Arc::clone(&seen);
        let cluster =
            Cluster::new(ctx, 2, Net::Reliable, move |s| Peer::new(s, Arc::clone(&shared)));
        let read = || {
            let seen = Arc::clone(&seen);
            vec![ctx.spawn("reader", move || {
                labrt::thread::sleep(ms(500));
                assert_eq!(seen.last_note.load(Relaxed), 1, "the old note is back");
            })]
        };
        Walk::new(ctx).over(&cluster, Crashes::Never).sweep_with_readers(0, read, |scene| {
            let write = |note| {
                on_behalf_of(Some(0), || cluster.node(0).unwrap().send(note));
                scene.run(ms(50));
            };
            write(0);
            write(1);
            scene.move_on("both notes are there", true);
            write(1);
        });
    };
    let Some(failed) = ChildTest::new().run(|| tester::test("Test", body)) else { return };
    failed.assert_caught(&[&["the old note is back"], &["when both notes are there"]]);
}

/// Fails in the one case that the variable `MISTAKE` names, such as `b2`.
fn choose_twice(ctx: &Context) {
    let case = format!("{}{}", ctx.cases().each_of(&["a", "b"]), ctx.cases().each_of(&[1, 2]));
    assert!(std::env::var("MISTAKE") != Ok(case), "this case is wrong");
}

#[test]
fn one_seed_runs_each_case_and_a_replay_runs_only_one() {
    let mut replayed = 0;
    for case in ["a1", "a2", "b1", "b2"] {
        let run = |child: ChildTest| {
            child.env("LAB_SEED", "1").run(|| tester::test("Test: cases", choose_twice))
        };
        let Some(failed) = run(with_bug(case)) else { return };
        failed.assert_caught(&[&["this case is wrong"]]);
        if failed.stderr.contains("LAB_EDITS") {
            assert!(!run(with_bug(case).env("LAB_EDITS", replay_edits(&failed))).unwrap().passed());
            assert!(run(with_bug(case).env("LAB_EDITS", "case:0")).unwrap().passed());
            replayed += 1;
        }
    }
    assert_eq!(replayed, 3, "only the first case needs no edit");
}
