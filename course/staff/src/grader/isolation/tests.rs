//! Tests the protection of `--user-id` on a machine without bubblewrap.

use std::net::TcpListener;
use std::process::Command;

use anyhow::anyhow;
use clap::Parser;
use seccompiler::{BpfProgram, SeccompAction, SeccompFilter};
use toolbox::runner::workspace::Test;

use super::*;
use crate::grader::options::{Cli, Subcommands};

const USER: Option<u32> = Some(54_322);

fn options(words: &[&str]) -> Options {
    let words = [&["lab", "grade", "-", "--user-id=54322"], words].concat();
    let Subcommands::Grade(options) = Cli::parse_from(words).command else { unreachable!() };
    options
}

/// Only root can become a different user. The filter needs none.
fn without_bubblewrap(user: Option<u32>, private: &[&Path]) -> Result<Sandbox> {
    let sandbox = Sandbox::new(RUN_LIMITS, user);
    protect(sandbox, Err(anyhow!("it is missing")), &options(&[]).host, private, Code::Students)
}

#[track_caller]
fn assert_is_too_open(error: &anyhow::Error) {
    let is_root = rustix::process::geteuid().is_root();
    let expected = if is_root { "a submission could read /etc" } else { "--user-id is for root" };
    assert!(error.to_string().contains(expected), "{error}");
}

#[test]
fn a_submission_cannot_reach_a_listener_on_loopback() {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let port = listener.local_addr().unwrap().port();
    let protected = without_bubblewrap(None, &[]).unwrap();
    for (sandbox, is_open) in [(Sandbox::new(RUN_LIMITS, None), true), (protected, false)] {
        for protocol in ["tcp", "udp"] {
            let script = format!("echo leak >/dev/{protocol}/127.0.0.1/{port}");
            let output = sandbox.wrap(Command::new("bash").args(["-c", &script])).output().unwrap();
            assert_eq!(output.status.success(), is_open, "{protocol}: {output:?}");
        }
        listener.set_nonblocking(!is_open).unwrap();
        assert_eq!(listener.accept().is_ok(), is_open);
    }
}

/// A filter on a new thread stands for a kernel without seccomp.
#[test]
#[allow(clippy::useless_conversion, reason = "`c_long` has 32 bits on some targets")]
fn a_filter_that_cannot_be_installed_is_an_error() {
    let thread = std::thread::spawn(|| {
        let calls = [(libc::SYS_seccomp.into(), Vec::new())].into();
        let missing = SeccompAction::Errno(libc::ENOSYS.cast_unsigned());
        let arch = std::env::consts::ARCH.try_into().unwrap();
        let filter = SeccompFilter::new(calls, SeccompAction::Allow, missing, arch).unwrap();
        seccompiler::apply_filter(&BpfProgram::try_from(filter).unwrap()).unwrap();
        without_bubblewrap(None, &[])
    });
    let error = thread.join().unwrap().unwrap_err().to_string();
    assert!(error.starts_with("cannot install the seccomp filter"), "{error}");
}

#[test]
fn a_private_path_must_be_closed() {
    assert_is_too_open(&without_bubblewrap(USER, &[Path::new("/etc")]).unwrap_err());
}

#[test]
fn hidden_tests_need_a_single_submission_and_closed_results() {
    let check = |isolation, name, words: &[&str]| {
        let test = PlannedTest {
            test: Test::new("raft", name),
            points: 1.0,
            seeds: 1,
            real_runs: 0,
            is_added: false,
        };
        let sandbox = Sandbox { isolation, ..Sandbox::new(RUN_LIMITS, USER) };
        check_hidden_tests(&sandbox, &[test], &options(words))
    };
    let hidden = "hidden_a::b_2A";
    check(Isolation::None, hidden, &[]).unwrap();
    check(Isolation::None, "a::b_2A", &["--all"]).unwrap();
    check(Isolation::Full, hidden, &["--all"]).unwrap();
    let error = check(Isolation::None, hidden, &["--all"]).unwrap_err().to_string();
    assert!(error.ends_with("without --all"), "{error}");
    // The check writes nothing, so any file in an open folder serves.
    for format in ["--json", "--junit", "--page", "--csv"] {
        assert_is_too_open(&check(Isolation::None, hidden, &[format, "/etc/passwd"]).unwrap_err());
    }
}
