//! Tests crashes and shutdowns of simulated processes.

use std::mem::DropGuard;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering::SeqCst};

use labrt::channel::{Sender, never, tick, unbounded};
use labrt::sync::{Condvar, Mutex};
use labrt::thread::{self, Process};
use labrt::{Config, run, select};

use crate::modes::{MS, in_all_modes};
use crate::panics::failures_by_mode;

/// Operations that block briefly.
const SHORT_WAITS: [fn(); 7] = [
    || thread::sleep(MS),
    || (0..100).for_each(|_| thread::yield_now()),
    || _ = tick(MS).recv(),
    || _ = never::<()>().recv_timeout(MS),
    || select! { recv(tick(MS)) -> _ => () },
    || select! { recv(never::<()>()) -> _ => (), default(MS) => () },
    || _ = Condvar::new().wait_for(&mut Mutex::new(()).lock(), MS),
];

#[test]
fn a_crash_stops_each_thread_at_its_next_wait() {
    in_all_modes(|| {
        let (process, after_crash) = (Process::new(), Arc::new(AtomicU32::new(0)));
        let (crashed, on_crash) = unbounded();
        let call: fn() = || thread::in_remote_call("A.B", || panic!("a call after the crash"));
        for wait in SHORT_WAITS.into_iter().chain([call]) {
            let (own, crashed, after_crash) =
                (Process::new(), crashed.clone(), Arc::clone(&after_crash));
            let grandchild = {
                let own = own.clone();
                move || {
                    own.crash();
                    crashed.send(()).unwrap();
                    wait();
                    after_crash.fetch_add(1, SeqCst);
                }
            };
            thread::spawn(move || {
                own.run(|| thread::go("child", || _ = thread::spawn(grandchild)));
            });
            on_crash.recv().unwrap();
        }
        let other = process.run(|| thread::spawn(|| thread::sleep(20 * MS)));
        other.join().expect("another process goes on");
        assert_eq!(after_crash.load(SeqCst), 0);
    });
}

#[test]
fn no_thread_notices_the_crash_of_its_process() {
    in_all_modes(|| {
        let (noticed, on_notice) = unbounded::<()>();
        let (crashes, on_crash) = unbounded();
        thread::spawn(move || {
            let (tx, rx) = unbounded::<()>();
            let child = thread::spawn(move || {
                let (_tx, _noticed) = (tx, noticed);
                crashes.send(()).unwrap();
                thread::crash()
            });
            thread::spawn(move || rx.recv().unwrap());
            child.join().unwrap();
        });
        on_crash.recv().unwrap();
        let notice = on_notice.recv_timeout(20 * MS);
        assert!(notice.is_err_and(|error| error.is_timeout()), "a destructor has run");
    });
}

#[test]
fn work_for_a_server_survives_the_crash_of_the_caller() {
    in_all_modes(|| {
        let process = Process::new();
        let (go_on, waits) = unbounded();
        let handler = move || waits.recv();
        let handler = process.run(|| thread::on_behalf_of(Some(1), || thread::spawn(handler)));
        process.crash();
        go_on.send(7).unwrap();
        assert_eq!(handler.join().unwrap(), Ok(7));
    });
}

#[test]
fn a_report_does_not_blame_a_crashed_process() {
    let failed = run(&Config::default(), || {
        let holder = thread::Builder::new().name("holder").spawn(|| {
            let lock = Arc::new(Mutex::new(()));
            let (_guard, wanted) = (lock.lock(), Arc::clone(&lock));
            thread::spawn(move || drop(wanted.lock()));
            thread::sleep(MS);
            thread::crash()
        });
        holder.unwrap().join()
    });
    let report = failed.result.unwrap_err().message;
    assert!(report.starts_with("deadlock: every simulated thread waits"), "{report}");
    assert!(!report.contains("holder"), "{report}");
}

/// Starts a thread that is shut down, and two threads that do not expect this.
fn shut_down_one_thread(alive: Sender<()>) {
    let (tx, rx) = unbounded::<()>();
    let child = thread::spawn(move || {
        let _tx = tx;
        thread::shut_down()
    });
    thread::spawn(move || {
        let _alive = alive;
        rx.recv().unwrap();
    });
    child.join().unwrap();
}

#[test]
fn after_a_shutdown_a_panic_only_ends_its_thread() {
    in_all_modes(|| {
        let (alive, ended) = unbounded();
        assert!(thread::spawn(|| shut_down_one_thread(alive)).join().is_err());
        assert!(ended.recv().is_err());
    });
}

#[test]
fn after_a_shutdown_a_destructor_may_join_its_worker() {
    in_all_modes(|| {
        let owner = thread::spawn(|| {
            let worker = thread::spawn(|| thread::shut_down());
            let _joins = DropGuard::new(worker, |worker| worker.join().unwrap());
            thread::shut_down()
        });
        assert!(owner.join().is_err());
    });
}

#[test]
fn after_a_shutdown_a_panic_in_a_different_process_fails_the_run() {
    fn after_shutdown(then: fn()) {
        assert!(thread::spawn(|| thread::shut_down()).join().is_err());
        then();
    }
    let in_body = failures_by_mode(|| after_shutdown(|| panic!("it counts")));
    let in_thread =
        failures_by_mode(|| after_shutdown(|| _ = thread::spawn(|| panic!("it counts")).join()));
    for failure in in_body.into_iter().chain(in_thread) {
        assert_eq!(failure.message, "it counts");
    }
}
