//! Checks the output with and without a terminal, and what Ctrl-C does.

use crate::support::{Folder, dstest};
use crate::terminal;

#[test]
fn without_a_terminal_there_are_plain_lines_after_the_warnings_of_the_build() {
    let output = dstest("-n 20 --seed-start 0 fails_2B");
    output.assert(1, &["Failed test fails_2B - "]);
    assert!(!output.stdout.contains('\u{1b}') && !output.stderr.contains('\u{1b}'), "{output:#?}");
    let warnings: Vec<_> = output.stderr.match_indices("warning: ").collect();
    let begin = output.stderr.find("1 test x 20 runs, virtual clock, 2 workers\n").unwrap();
    std::assert_matches!(warnings[..], [(at, _)] if at < begin, "{output:#?}");
    assert!(output.stderr.contains("`never_used`"), "{output:#?}");
    assert!(!output.stdout.contains("warning"), "{output:#?}");
}

#[test]
#[cfg(target_os = "linux")] // The test reads the children of a process from /proc.
fn ctrl_c_prints_the_table_and_stops_the_children() {
    use std::process::Stdio;

    use crate::common::{Output, wait_until};
    use crate::support::is_running;

    let sandbox = Folder::new(&[]);
    let mut command = sandbox.dstest("-n 1000000 takes_its_time_2A --json out.json");
    command.stdout(Stdio::piped()).stderr(Stdio::piped());
    // dstest creates its folder for reports here. Files in that folder show that the tests
    // are running.
    let scratch = sandbox.path("scratch");
    std::fs::create_dir(&scratch).unwrap();
    let child = command.env("TMPDIR", &scratch).spawn().unwrap();
    // Count only dstest's folders, because compilers create folders here too.
    let ours = |name: &std::ffi::OsStr| name.as_encoded_bytes().starts_with(b"dstest-");
    let files = || {
        let folders = std::fs::read_dir(&scratch).unwrap().flatten();
        let folders = folders.filter(|folder| ours(&folder.file_name()));
        folders.filter_map(|folder| std::fs::read_dir(folder.path()).ok()).flatten().count()
    };
    // Each of the two workers has an output file and a report.
    wait_until("the first runs", || files() >= 4);
    std::thread::sleep(std::time::Duration::from_millis(500));
    let mut children = Vec::new();
    // A worker has no child between two chunks, so wait until there is a child.
    wait_until("a test process", || {
        children = children_of(child.id());
        !children.is_empty()
    });
    // SAFETY: the call accesses no memory. The child is not reaped, so no other process has its id.
    assert_eq!(unsafe { libc::kill(child.id().cast_signed(), libc::SIGINT) }, 0);
    let output = Output::new(child.wait_with_output().unwrap());
    output.assert(1, &["takes_its_time_2A", "0 failed", "ended early"]);
    let left: Vec<u32> = children.into_iter().filter(|&child| is_running(child)).collect();
    assert_eq!(left, [] as [u32; 0], "processes are still running");
    assert_eq!(sandbox.json("out.json")["interrupted"], true);
    assert_eq!(std::fs::read_dir(&scratch).unwrap().count(), 0, "nothing is left behind");
}

/// Returns the processes that a process has started and not reaped.
#[cfg(target_os = "linux")]
fn children_of(id: u32) -> Vec<u32> {
    let all = std::fs::read_dir("/proc").unwrap().flatten();
    let all = all.filter_map(|entry| entry.file_name().to_str()?.parse().ok());
    let parent = |child: u32| -> Option<u32> {
        let stat = std::fs::read_to_string(format!("/proc/{child}/stat")).ok()?;
        // The process's state and parent are after the last `)`. Search for it from the
        // end, because the name in the parentheses may contain a `)` too.
        stat.rsplit(") ").next()?.split(' ').nth(1)?.parse().ok()
    };
    all.filter(|&child| parent(child) == Some(id)).collect()
}

#[test]
fn a_terminal_shows_bars_and_colours() {
    let sandbox = Folder::new(&[]);
    let mut command = sandbox.dstest("-n 20 --seed-start 0 fails_2B passes_2A");
    command.env_remove("NO_COLOR").env("TERM", "xterm-256color");
    let (status, screen) = terminal::run(command, 80, true);
    assert_eq!(status, Some(1));
    let screen = String::from_utf8_lossy(&screen);
    for part in ["all runs", "2 failed", "/40", "\u{1b}[31mfails_2B\u{1b}[0m - out/fails_2B_"] {
        assert!(screen.contains(part), "{part:?} is missing in:\n{screen}");
    }
    // A terminal of 80 cells is too narrow for all extra columns (rate, virtual seconds,
    // RPCs and Go's seconds).
    let table = screen.lines().find(|line| line.contains("┆ Total")).unwrap();
    assert!(table.contains("Rate") && !table.contains("Go s"), "{table}");
}
