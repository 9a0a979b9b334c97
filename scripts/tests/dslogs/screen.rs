//! Tests the output of dslogs on a terminal.

#![cfg(unix)]

use crate::{dslogs, stdout_of, terminal};

/// Returns what the program prints for an input on a terminal of 40 columns.
fn terminal_output(args: &[&str], no_color: Option<&str>, input: &[u8]) -> String {
    let mut command = dslogs(args, input);
    command.envs(no_color.map(|value| ("NO_COLOR", value)));
    let (status, screen) = terminal::run(command, 40, false);
    assert_eq!(status, Some(0));
    String::from_utf8(screen).unwrap().replace("\r\n", "\n")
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
