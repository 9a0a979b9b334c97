//! Tests dslogs on logs that shells and CI systems saved: UTF-16, colour codes and line prefixes.

use std::io::{Seek, Write};

use crate::common::utf16;
use crate::{RunningChild, stdout_of, warnings};

const LINES: &str =
    "000120 TIMR S0 resets its timer\n000200 TEST start\n004305 CMIT S2 commits #1\n";

#[test]
fn filters_apply_to_saved_logs() {
    let prefixed =
        |prefix| LINES.lines().map(|line| format!("{prefix}{line}\r\n")).collect::<String>();
    let entry = stdout_of(&["--command", "1"], LINES);
    for log in [
        utf16(&format!("\u{feff}{LINES}")),
        format!("\u{feff}{LINES}").into(),
        LINES.replace("CMIT", "\x1b[32mCMIT\x1b[0m").into(),
        prefixed("    ").into(),
        prefixed("test\tTest\t2024-01-31T23:59:59.1234567Z     ").into(),
        prefixed("\x1b[36mraft-1  | \x1b[0m").into(),
        LINES.replace("004305", "Jan 31 23:59:59 vm raft[123456]: 004305").into(),
    ] {
        assert_eq!(stdout_of(&["-j", "CMIT"], &log), "  0.4305s CMIT S2 commits #1\n", "{log:?}");
        assert_eq!(stdout_of(&["--command", "1"], &log), entry, "{log:?}");
    }
}

#[test]
fn a_log_without_debug_lines_gets_a_hint() {
    for filter in ["-j VOTE", "-i TIMR", "--to 1", "-c 3"] {
        let hint = warnings(filter, "12:00 VOTE S1 votes\n");
        assert!(hint.starts_with("dslogs: warning: no line") && hint.contains("2>&1"), "{hint}");
    }
}

#[test]
fn a_followed_utf16_file_may_be_truncated() {
    let file = tempfile::NamedTempFile::new().unwrap();
    let mut writer = file.as_file();
    writer.write_all(&utf16("\u{feff}000001 VOTE S0 votes in the first run\r\n")).unwrap();
    let mut live = RunningChild::start(&[file.path().to_str().unwrap(), "--follow"]);
    assert_eq!(live.read_line(), "  0.0001s VOTE S0 votes in the first run\n");
    writer.set_len(0).unwrap();
    writer.rewind().unwrap();
    writer.write_all(&utf16("\u{feff}000002 VOTE S1 votes\r\n")).unwrap();
    assert_eq!(live.read_line(), "  0.0002s VOTE S1 votes\n");
}
