//! Tests servers that run as OS processes, using child tests with `LAB_SERVERS=processes`.

use std::process::Command;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

use labrpc::{ClientEnd, Service};
use labrt::thread::sleep;
use labrt::time::Duration;
use tester::faults::{CrashPoint, Faults, Kind};
use tester::{ChildOutput, ChildTest, Cluster, Context, Net, Node, Setup};

use crate::counter::{Counter, get};

/// State that is not persisted, so a crash must reset it.
static VOLATILE_CALL_COUNT: AtomicU64 = AtomicU64::new(0);

/// A counter with extra RPCs that inspect or terminate its process.
struct ProbedCounter(Arc<Counter>);

impl Node for ProbedCounter {
    fn services(&self) -> Vec<Service> {
        let [caller, saver] = [(); 2].map(|()| Arc::clone(&self.0));
        let probe = Service::new("Probe")
            .method("Static", |(): ()| VOLATILE_CALL_COUNT.fetch_add(1, Relaxed) + 1)
            .method("Pid", |(): ()| std::process::id())
            .method("Reaches", move |other: usize| caller.reaches(other))
            .method("Append", move |byte: u8| {
                let (disk, snapshot) = (saver.persister(), Some(vec![byte / 2].into()));
                let old = (disk.raft_state().to_vec(), disk.snapshot().to_vec());
                disk.save_delta(&[0], disk.log_size(), snapshot, |log| log.push(byte));
                old
            })
            .method("End", terminate);
        self.0.services().into_iter().chain([probe]).collect()
    }

    fn kill(&self) {
        panic!("a crash is a signal");
    }

    fn is_leader(&self) -> bool {
        true
    }
}

fn terminate(how: String) {
    log::debug!(target: "INFO", "is about to end");
    printing::error_line!("my last words");
    match how.as_str() {
        "exit" => std::process::exit(0),
        "todo" => todo!("2A: vote"),
        _ => panic!("a broken invariant"),
    }
}

tester::portable! {
    fn server(setup: Setup) -> Box<dyn Node> {
        Box::new(ProbedCounter(Arc::new(Counter::make(setup))))
    }
}

/// Starts two servers, and returns the ends of a clerk too.
fn start_cluster(ctx: &Context) -> (Cluster<Box<dyn Node>>, Vec<ClientEnd>) {
    let cluster = Cluster::new(ctx, 2, Net::Reliable, server);
    let clerk = cluster.clerk_ends();
    clerk.connect([0, 1]);
    let ends = clerk.ends().to_vec();
    (cluster, ends)
}

fn with_processes() -> ChildTest {
    ChildTest::new().env("LAB_SERVERS", "processes")
}

fn pid(end: &ClientEnd) -> u32 {
    end.call("Probe.Pid", &()).expect("the server runs")
}

/// Returns whether a process exists and is not a zombie.
fn is_running(pid: u32) -> bool {
    #[cfg(target_os = "linux")]
    return std::fs::read_to_string(format!("/proc/{pid}/stat")).is_ok_and(|s| !s.contains(") Z"));
    #[cfg(not(target_os = "linux"))]
    return Command::new("kill").args(["-0", &pid.to_string()]).status().unwrap().success();
}

#[track_caller]
fn assert_passed(output: &ChildOutput) {
    assert!(output.passed(), "{}", output.stderr);
    output.assert_contains(&["servers are processes, real clock", "Passed"]);
}

#[test]
fn only_saved_state_survives_a_crash() {
    let body = |ctx: &Context| {
        let (cluster, ends) = start_cluster(ctx);
        let statics = || [0, 1].map(|i| ends[i].call::<_, u64>("Probe.Static", &()));
        let append = |byte: u8| ends[1].call::<_, (Vec<u8>, Vec<u8>)>("Probe.Append", &byte);
        assert_eq!([statics(), statics()], [[Some(1); 2], [Some(2); 2]]);
        assert_eq!([get(&ends[0]), get(&ends[0])], [Some(1), Some(2)]);
        let old = pid(&ends[0]);
        cluster.restart(0);
        assert!(!is_running(old));
        assert_eq!((statics(), get(&ends[0])), ([Some(1), Some(3)], Some(3)));
        for byte in [5, 6, 7] {
            append(byte);
            cluster.restart(1);
        }
        assert_eq!(append(8), Some((vec![0, 5, 6, 7], vec![3])));
    };
    with_processes().run(|| tester::test("Test: restarts", body)).inspect(assert_passed);
}

#[test]
fn the_network_carries_and_counts_each_call_once() {
    let body = |ctx: &Context| {
        let (cluster, ends) = start_cluster(ctx);
        let reaches = || ends[0].call::<_, bool>("Probe.Reaches", &1_usize);
        assert_eq!(reaches(), Some(true));
        // An argument of 8 bytes, and replies of 8 bytes and 1 byte.
        assert_eq!((cluster.rpc_count(0), cluster.rpc_count(1), cluster.total_bytes()), (1, 1, 17));
        cluster.disconnect(1);
        assert_eq!((reaches(), cluster.leader()), (Some(false), Some(0)));
        cluster.node(0).expect("the server is alive").kill();
        assert_eq!(reaches(), None, "a dead process is no mistake of the caller");
    };
    with_processes().run(|| tester::test("Test: calls", body)).inspect(assert_passed);
}

#[test]
fn no_reply_overtakes_a_save_and_a_pause_delays_it() {
    let body = |ctx: &Context| {
        let faults = Faults::new(ctx);
        let (cluster, ends) = start_cluster(ctx);
        let machine = cluster.machine(0).expect("the test has faults");
        machine.crash_at(Some(CrashPoint { after: 1, saved: false }));
        assert_eq!([get(&ends[0]), get(&ends[0])], [Some(1), None]);
        cluster.restart(0);
        assert_eq!((get(&ends[0]), cluster.leader()), (Some(2), Some(0)));

        faults.set([Kind::Pause.of(0)]);
        sleep(Duration::from_millis(50));
        assert_eq!(get(&ends[0].with_timeout(Duration::from_millis(200))), None);
        assert_eq!((get(&ends[1]), cluster.leader()), (Some(1), Some(0)));
        faults.calm();
        faults.inject(Kind::Pause.of(1), Duration::from_millis(100));
        assert_eq!(get(&ends[1]), Some(2), "the pause ends while the test waits");
    };
    with_processes().run(|| tester::test("Test: faults", body)).inspect(assert_passed);
}

#[test]
fn a_process_that_ends_by_itself_fails_the_test() {
    let body = |ctx: &Context| {
        let (_cluster, ends) = start_cluster(ctx);
        ends[1].call::<_, ()>("Probe.End", &std::env::var("HOW").expect("the parent sets it"));
    };
    let (words, here) = ("the last lines of S1:\n      my last words\n", "tester/processes.rs:");
    for (how, texts) in [
        ("exit", ["the process of S1 has ended by itself (exit status: 0)", words, "INFO S1 is"]),
        ("panic", [")\n    a broken invariant\n", here, " LAB_SERVERS=processes "]),
        ("todo", ["TODO processes::", ": 2A: vote (", here]),
    ] {
        let child = with_processes().env("HOW", how).env("VERBOSE", "1");
        let Some(output) = child.run(|| tester::test("Test: an end", body)) else { return };
        assert!(!output.passed(), "{how}");
        output.assert_contains(&texts);
        if how == "panic" {
            output.assert_contains(&[" in thread Probe.End of S1\n"]);
        }
    }
    let child = with_processes().env("HOW", "exit").env("RUST_LOG", module_path!());
    let output = child.run(|| tester::test("Test: an end", body)).expect("this is the parent");
    output.assert_contains(&["INFO S1 is"]);
}

#[test]
fn no_process_outlives_a_killed_test() {
    let body = |ctx: &Context| {
        let faults = Faults::new(ctx);
        let (_cluster, ends) = start_cluster(ctx);
        ctx.print(&format!("pids {} {}", pid(&ends[0]), pid(&ends[1])));
        faults.set([Kind::Pause.of(0)]);
        let _ = Command::new("sh").args(["-c", "kill -KILL $PPID"]).status();
        sleep(Duration::from_secs(60));
    };
    let Some(output) = with_processes().run(|| tester::test("Test: a kill", body)) else { return };
    assert_eq!(output.status, None, "{}", output.stderr);
    let pids = output.stderr.lines().find_map(|line| line.strip_prefix("pids "));
    for pid in pids.expect("the test has printed them").split(' ') {
        let has_ended = || (!is_running(pid.parse().expect("a number"))).then_some(());
        tester::wait_for("the end of a server", Duration::from_secs(20), has_ended);
    }
}

#[test]
fn a_test_without_processes_says_so_and_fails() {
    let run = || match std::env::var("HOW").expect("the parent sets it").as_str() {
        "virtual time" => tester::test_in_virtual_time("Test", |ctx| drop(start_cluster(ctx))),
        "no server" => tester::test("Test", |_| ()),
        _ => tester::test("Test", |ctx| drop(Cluster::new(ctx, 1, Net::Reliable, Counter::make))),
    };
    for how in ["virtual time", "no server", "only as threads"] {
        let Some(output) = with_processes().env("HOW", how).run(run) else { return };
        output.assert_caught(&[&["NOT RUN processes::"], &[how]]);
    }
    for (name, value, error) in [
        ("LAB_SERVERS", "process", "expected threads or processes"),
        ("LAB_CLOCK", "virtual", "LAB_CLOCK=virtual needs virtual time"),
        ("LAB_CHECK", "1", "LAB_CHECK=1 needs virtual time"),
    ] {
        let child = with_processes().env("HOW", "no server").env(name, value);
        child.run(run).inspect(|output| output.assert_caught(&[&[error]]));
    }
}
