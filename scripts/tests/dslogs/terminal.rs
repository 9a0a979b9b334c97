//! Tests the output of dslogs on a terminal.

#![cfg(unix)]

use std::fs::File;
use std::io::{ErrorKind, Read, Write};
use std::os::fd::{FromRawFd, OwnedFd};

use crate::{dslogs, stdout_of, utf8};

/// Opens a pseudo-terminal of this width. Returns the user's side and the program's side.
fn open_terminal(columns: u16) -> (File, OwnedFd) {
    let (mut user, mut program) = (-1, -1);
    let (name, modes) = (std::ptr::null_mut(), std::ptr::null_mut());
    let mut size = libc::winsize { ws_row: 24, ws_col: columns, ws_xpixel: 0, ws_ypixel: 0 };
    // SAFETY: the pointers are to live variables, or null where that is allowed.
    let status = unsafe { libc::openpty(&mut user, &mut program, name, modes, &raw mut size) };
    assert_eq!(status, 0, "{}", std::io::Error::last_os_error());
    // SAFETY: both descriptors were just opened, and nothing else owns them.
    unsafe { (File::from_raw_fd(user), OwnedFd::from_raw_fd(program)) }
}

/// Returns what the program prints for an input on a terminal of 40 columns.
fn terminal_output(args: &[&str], no_color: Option<&str>, input: &[u8]) -> String {
    let (mut user, program) = open_terminal(40);
    let mut command = dslogs(args);
    if let Some(value) = no_color {
        command.env("NO_COLOR", value);
    }
    let mut child = command.stdout(program).spawn().expect("the process starts");
    // Close our copy of the terminal: the read below ends only when all copies are
    // closed.
    drop(command);
    child.stdin.take().expect("the stream is a pipe").write_all(input).expect("the write succeeds");
    let mut page = Vec::new();
    match user.read_to_end(&mut page) {
        Ok(_) => {}
        // The last program has closed the terminal.
        Err(error) if error.raw_os_error() == Some(libc::EIO) => {}
        Err(error) if error.kind() == ErrorKind::Interrupted => {}
        Err(error) => panic!("{error}"),
    }
    assert!(child.wait().expect("the process ends").success());
    utf8(page).replace("\r\n", "\n")
}

#[test]
fn a_terminal_gets_colours_and_its_own_width() {
    let log = b"000001 VOTE S1 gives its vote\n\x1b[2Jforeign\n";
    let separator = "#".repeat(40);
    let (on, off) = ("\x1b[38;2;103;160;178m", "\x1b[0m");
    let foreign = format!("{separator}\n\\x1b[2Jforeign\n");
    assert_eq!(
        terminal_output(&["-c", "2"], None, log),
        format!("\x1b[20C{on}S1 gives its vote{off}\n{foreign}")
    );
    let plain = format!("VOTE                  S1 gives its\n{:22}vote\n{foreign}", "");
    assert_eq!(terminal_output(&["-c", "2", "--no-color"], None, log), plain);
    assert_eq!(terminal_output(&["-c", "2"], Some("1"), log), plain);
}

#[test]
fn a_terminal_gets_details_only_on_request() {
    let log = "000001 VOTE S1 votes\n000002 TIMR S1 waits\n000003 TRCE S1 calls S2\n";
    let hidden = "2 lines of timers, heartbeats and details are hidden; --all shows them";
    let page = terminal_output(&["--no-color"], None, log.as_bytes());
    assert_eq!(page, format!("  0.0001s VOTE S1 votes\n{hidden}\n"));
    for args in [&["--all"][..], &["-j", "VOTE,TIMR,TRCE"]] {
        let page = terminal_output(args, None, log.as_bytes());
        assert!(page.contains("waits") && page.contains("calls") && !page.contains("hidden"));
    }
    let page = stdout_of(&[], log);
    assert!(page.contains("waits") && !page.contains("hidden"), "a file gets all lines");
}
