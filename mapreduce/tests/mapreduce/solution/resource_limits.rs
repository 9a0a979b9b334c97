//! Tests of a coordinator with too few descriptors or threads. Many clients connect
//! to the coordinator and send no greeting. The job must continue.

#![cfg(target_os = "linux")]

use std::io::Write;
use std::net::TcpStream;
use std::os::unix::process::CommandExt;
use std::process::Command;
use std::{fs, io};

use labrt::thread;
use labrt::time::Duration;

use crate::outputs::assert_same;
use crate::processes::{LIMIT, Place, Process, program};

/// A limit that is high enough for the coordinator itself, a worker and some of the
/// other clients, but not for all of them.
const ROOM: u64 = 40;

/// The id of a user that has no processes.
const NEW_USER: u32 = 54_321;

/// Sets a system limit for a program.
fn limit(command: &mut Command, resource: libc::__rlimit_resource_t, most: u64) {
    let limit = libc::rlimit { rlim_cur: most, rlim_max: most };
    let set = move || {
        // SAFETY: a plain system call, which is allowed between fork and exec.
        let result = unsafe { libc::setrlimit(resource, &limit) };
        if result == 0 { Ok(()) } else { Err(io::Error::last_os_error()) }
    };
    // SAFETY: the closure only makes a system call.
    unsafe { command.pre_exec(set) };
}

/// Makes a program of root count as one of `NEW_USER`, without root's privileges. Only the real
/// user id changes. File access depends on the effective id, so the program still starts from a
/// folder that only root may enter, such as `/root`.
fn count_as_new_user(command: &mut Command) {
    let set = || {
        let no_privileges = libc::c_ulong::from(libc::SECBIT_NOROOT.cast_unsigned());
        // SAFETY: plain system calls, which are allowed between fork and exec.
        let is_set = unsafe {
            libc::prctl(libc::PR_SET_SECUREBITS, no_privileges) == 0
                && libc::setresuid(NEW_USER, 0, 0) == 0
        };
        if is_set { Ok(()) } else { Err(io::Error::last_os_error()) }
    };
    // SAFETY: the closure only makes system calls.
    unsafe { command.pre_exec(set) };
}

/// Returns the number of threads in all processes of a user.
fn threads_of(user: u32) -> u64 {
    let processes = fs::read_dir("/proc").expect("the processes").flatten();
    let threads = |status: String| {
        let field = |name: &str| {
            let line = status.lines().find_map(|line| line.strip_prefix(name))?;
            line.split_whitespace().next()?.parse::<u64>().ok()
        };
        (field("Uid:") == Some(user.into())).then(|| field("Threads:")).flatten()
    };
    processes
        .filter_map(|process| fs::read_to_string(process.path().join("status")).ok())
        .filter_map(threads)
        .sum()
}

/// Runs a job while many slow clients connect to its coordinator. `restrict` limits
/// the coordinator's resources, so that the coordinator cannot serve all clients at
/// the same time. The job must succeed.
fn job_continues(restrict: impl FnOnce(&mut Command)) {
    let place = Place::new(4, 100_000);
    let mut command = program("mrcoordinator");
    command.current_dir(place.job()).args(["--socket", "tcp:127.0.0.1:0"]).args(&place.inputs);
    restrict(&mut command);
    let mut coordinator = Process::start("mrcoordinator", &mut command);
    let warning = coordinator.next_line();
    let address = coordinator.next_line();
    let address = address.strip_prefix("mrcoordinator: listening at ").expect("an address");
    assert_eq!(
        warning,
        format!(
            "mrcoordinator: warning: every user of this machine can connect to {address}: \
             use a Unix socket or --token-file"
        )
    );
    let target = address.strip_prefix("tcp:").expect("TCP");
    let mut clients: Vec<TcpStream> = (0..3 * ROOM)
        .map(|_| TcpStream::connect(target).expect("the coordinator listens"))
        .collect();
    thread::spawn(move || {
        // Drop the connections that the coordinator has closed. The loop ends at the
        // latest when the coordinator ends, because then all connections are closed.
        while !clients.is_empty() {
            clients.retain_mut(|client| client.write_all(b"l").is_ok());
            thread::sleep(Duration::from_millis(100));
        }
    });
    let mut command = program("mrworker");
    command.current_dir(place.job()).args(["wc", "--socket", address]);
    let worker = Process::start("mrworker", &mut command).end_within(LIMIT);
    assert!(worker.status.success(), "{worker:?}");
    let ended = coordinator.end_within(LIMIT);
    assert!(ended.status.success() && ended.stderr.is_empty(), "{ended:?}");
    assert_same(&place.output(), &place.reference("wc"));
}

#[test]
fn idle_clients_do_not_block_workers() {
    tester::test_in_real_time("Test: idle clients do not block workers", |_| {
        job_continues(|command| limit(command, libc::RLIMIT_NOFILE, ROOM));
    });
}

/// The limit does not apply to root. So if this test runs as root, the coordinator
/// counts as a different user's program.
#[test]
fn a_job_continues_without_more_threads() {
    tester::test_in_real_time("Test: a job continues without more threads", |_| {
        job_continues(|command| {
            // SAFETY: the call cannot fail, and accesses no memory of this process.
            let mut user = unsafe { libc::getuid() };
            if user == 0 {
                user = NEW_USER;
                count_as_new_user(command);
            }
            limit(command, libc::RLIMIT_NPROC, threads_of(user) + ROOM);
        });
    });
}
