//! Tests `dslogs` as a process with arguments, pipes and files.

mod bundle;
#[path = "../common/mod.rs"]
mod common;
mod corrupt_input;
#[path = "../../../kit/porcupine/tests/support/damage.rs"]
mod damage;
mod encodings;
mod events;
mod releases;
mod screen;
#[cfg(unix)]
#[path = "../common/terminal.rs"]
mod terminal;

use std::io::{BufRead, BufReader, Seek, Write};
use std::process::{Child, ChildStdout, Command, Stdio};

use common::{CommandExt, Folder, Output, assert_snapshot, assert_table, str};

/// A run of three servers, as a test prints it.
const LOG: &str = "\
seed 0x2a (virtual clock)
Test (2A): initial election ...
000000 PERS S0 starts: T0
000000 PERS S1 starts: T0
000000 PERS S2 starts: T0
003000 TEST S0 connect
012345 VOTE S1 stands for election in T1
012350 VOTE S0 T1 gives its vote to S1 of T1
012360 LEAD S1 leads T1 by {0, 1}
  ... Passed --   3.1  3   48    2750    0
";

/// Returns the command dslogs, without the user's terminal and settings.
fn dslogs(args: &[&str], input: impl AsRef<[u8]>) -> Command {
    let mut file = tempfile::tempfile().unwrap();
    file.write_all(input.as_ref()).and_then(|()| file.rewind()).unwrap();
    let mut command = Command::new(env!("CARGO_BIN_EXE_dslogs"));
    command.args(args).env("COLUMNS", "60").env_remove("NO_COLOR");
    command.stdin(file).stdout(Stdio::piped()).stderr(Stdio::piped());
    command
}

/// Returns what the program prints for a valid input.
#[track_caller]
fn stdout_of(args: &[&str], input: impl AsRef<[u8]>) -> String {
    let Output { stdout, stderr, .. } = dslogs(args, input).exits(0);
    assert!(stderr.lines().all(|it| it.starts_with("dslogs: warning: cannot read ")), "{stderr}");
    stdout
}

/// Returns the warnings for a valid input.
#[track_caller]
fn warnings(args: &str, input: &str) -> String {
    dslogs(&[], input).args(args.split_whitespace()).exits(0).stderr
}

fn separator() -> String {
    "#".repeat(60)
}

#[test]
fn without_options_time_and_message_are_printed() {
    let expected = format!(
        "\
seed 0x2a (virtual clock)
{separator}
Test (2A): initial election ...
\x20 0.0000s PERS S0 starts: T0
\x20 0.0000s PERS S1 starts: T0
\x20 0.0000s PERS S2 starts: T0
\x20 0.3000s TEST S0 connect
\x20 1.2345s VOTE S1 stands for election in T1
\x20 1.2350s VOTE S0 T1 gives its vote to S1 of T1
\x20 1.2360s LEAD S1 leads T1 by {{0, 1}}
{separator}
  ... Passed --   3.1  3   48    2750    0
",
        separator = separator()
    );
    assert_eq!(stdout_of(&[], LOG), expected);
    assert_eq!(stdout_of(&["--no-color", "-"], LOG), expected);
    let folder = Folder::new(&[("log", LOG)]);
    assert_eq!(stdout_of(&[folder.path("log").to_str().unwrap()], ""), expected);
}

#[test]
fn with_columns_each_server_has_its_own() {
    let log = "\
012340 VOTE S0 refuses its vote to S2 of T0
012345 VOTE S1 stands for election in T1
012355 TEST S2 connect
012360 LEAD S2 learns of it
";
    let expected = "\
VOTE S0 refuses its
     vote to S2 of T0
VOTE                   S1 stands for
                       election in T1
\x20 1.2355s TEST S2 connect
LEAD                                     S2 learns of it
";
    assert_eq!(stdout_of(&["-c", "3"], log), expected);
    assert_eq!(stdout_of(&["--columns=3"], log), expected);
    let expected = "\
\x20 1.2340s VOTE S0 refuses its
               vote to S2 of
               T0
\x20 1.2345s VOTE                S1 stands for
                              election in T1
\x20 1.2355s TEST S2 connect
\x20 1.2360s LEAD                               S2 learns of
                                             it
";
    assert_eq!(stdout_of(&["-c", "3", "--time"], log), expected);
}

#[test]
fn servers_without_a_column_get_one() {
    let log: String = (0..13).map(|peer| format!("000001 INFO S{peer} x\n")).collect();
    let page = stdout_of(&["-c", "3"], &log);
    let indents: Vec<usize> = page.lines().filter_map(|line| line.find('S')).collect();
    assert_eq!(indents[..3], [5, 23, 41]);
    // With thirteen columns the page is wider than the terminal.
    assert_eq!(indents[12], 5 + 12 * 7);
}

#[test]
fn ignore_takes_precedence_over_just() {
    let peers = |page: String| page.matches("starts").count();
    assert_eq!(peers(stdout_of(&["-j", "PERS,VOTE"], LOG)), 3);
    assert_eq!(peers(stdout_of(&["-i", "PERS,VOTE"], LOG)), 0);
    assert_eq!(peers(stdout_of(&["--ignore", "PERS", "--just", "PERS,LEAD"], LOG)), 0);
    let page = stdout_of(&["--just", "PERS,LEAD", "--ignore", "PERS"], LOG);
    let kept = ["seed 0x2a", "Test (2A)", "S1 leads T1", "... Passed"];
    assert!(kept.iter().all(|part| page.contains(part)), "{page}");
    assert_eq!(page.lines().count(), kept.len() + 2);
}

#[test]
fn times_are_given_in_seconds_or_digits() {
    let times = |args: &[&str]| {
        let page = stdout_of(args, LOG);
        let time = |line: &str| Some(line.split_once("s ")?.0.trim().to_owned());
        page.lines().filter(|line| line.starts_with("  ")).filter_map(time).collect::<Vec<_>>()
    };
    assert_eq!(times(&["--from", "012350"]), ["1.2350", "1.2360"]);
    assert_eq!(times(&["--from", "0.3", "--to", "1.2345"]), ["0.3000", "1.2345"]);
    assert_eq!(times(&["--to", "0.1s"]), ["0.0000"; 3]);
    assert!(!dslogs(&["--from", "5"], LOG).exits(0).stdout.contains("s PERS"));
}

#[test]
fn other_lines_are_printed_unchanged() {
    let foreign: &[u8] = b"panic: no leader [x] in T1\n\tgoroutine 7 [running]\n\n\
        --- FAIL: election::x_2A (Test (2A): x) at 5.000 s\nok pkg 3.1s\r\nFAIL\n\
        12345 VOTE S1 five digits\n100000 runs have failed\n\x1b[31mred\x1b[0m\n\
        \xff\xfe\x00 no text\nthread 'main' panicked at src/x.rs:1:1:\nno end";
    for args in [&[][..], &["-c", "3"], &["-j", "LEAD"], &["--from", "9", "--time", "-c", "9"]] {
        let output = dslogs(args, foreign).output().unwrap();
        let expected = [separator().as_bytes(), b"\n", foreign].concat();
        assert_eq!(output.stdout, expected, "{args:?}");
    }
}

#[test]
fn control_characters_in_messages_are_escaped() {
    let log = b"000001 INFO S0 \x1b[2J[red]\"\x1b[2J\" \xff\tend\n";
    assert_eq!(stdout_of(&[], log), "  0.0001s INFO S0 [red]\"\\x1b[2J\" \\xff\tend\n");
    assert_eq!(stdout_of(&["-c", "2"], log), "INFO S0 [red]\"\\x1b[2J\" \\xff end\n");
}

#[test]
fn a_log_may_have_topics_of_its_own() {
    let log = "000100 VOTE S0 asks\n000200 ELEC S1 gives up\n";
    assert_eq!(stdout_of(&["-c", "2", "-j", "ELEC"], log), format!("{:32}S1 gives up\n", "ELEC"));
    assert_eq!(stdout_of(&["-i", "elec"], log), "  0.0100s VOTE S0 asks\n");
    let long = "000100 HEARTBEAT S0 a\n000200 AE S0 b\n";
    assert_eq!(stdout_of(&["-c", "2"], long), "HEARTBEAT S0 a\nAE        S0 b\n");
    let warning = warnings("-j ELEC,VOET,SNAP", log);
    assert!(warning.ends_with(" VOET\n") && !warning.contains("SNAP"), "{warning}");
    assert_snapshot(&warning, str!["dslogs: warning: no line has the topic VOET"]);
}

#[test]
fn filters_and_columns_say_what_they_cannot_read() {
    let log = "000100 INFO p0 starts\n\n000200 [Vote(1)] p1 votes\n000300 [Vote(1)] p2 votes\n";
    let counts = ["", "-i VOTE", "--to 1", "-c 3"].map(|args| warnings(args, log).lines().count());
    assert_eq!(counts, [0, 1, 1, 2]);
    assert!(warnings("--to 1", log).contains(" 2 "), "the empty line does not count");
    let table = str![[r#"
-i VOTE => dslogs: warning: cannot read 2 lines as `012345 VOTE S1 text`
--to 1 => dslogs: warning: cannot read 2 lines as `012345 VOTE S1 text`
-c 3 => dslogs: warning: no message begins with a server, such as `S1`
    dslogs: warning: cannot read 2 lines as `012345 VOTE S1 text`
"#]];
    assert_table(table, |args| warnings(args, log));
}

#[test]
fn a_filter_that_hides_all_debug_lines_gets_a_warning() {
    let warning = warnings("--from 5", LOG);
    assert!(warning.lines().count() == 2 && warning == warnings("-j SNAP", LOG), "{warning}");
    let snapshot = str![[r#"
dslogs: warning: the filter hides all debug lines
dslogs: warning: cannot read 2 lines as `012345 VOTE S1 text`
"#]];
    assert_snapshot(&warning, snapshot);
}

#[test]
#[cfg_attr(windows, ignore = "the snapshot has the error texts of Unix")]
fn wrong_arguments_are_rejected() {
    let table = str![[r#"
-j VOTE,12 => dslogs: invalid value '12' for '--just <TOPICS>': a topic is one word, such as VOTE
-c 0 => dslogs: invalid value '0' for '--columns <N>': expected a number of servers, 1 to 100
-c many => dslogs: invalid value 'many' for '--columns <N>': expected a number of servers, 1 to 100
--from soon => dslogs: invalid value 'soon' for '--from <TIME>': expected seconds such as 1.5, or the six digits at the start of a line
--from 2 --to 1 => dslogs: --to is earlier than --from: no line can be shown
--command 7 -f => dslogs: the argument '--command <N>' cannot be used with '--follow'
one two => dslogs: unexpected argument 'two' found
missing.log => dslogs: missing.log: cannot be read: No such file or directory (os error 2)
missing.log --follow => dslogs: missing.log: cannot be read: No such file or directory (os error 2)
. => dslogs: .: cannot be read: the folder has no bundle: it contains neither bundle.json nor latest
. --follow => dslogs: .: cannot be read: the folder has no bundle: it contains neither bundle.json nor latest
latest => dslogs: latest: cannot be read: No such file or directory (os error 2)
"#]];
    dslogs(&["--command", "7", "-f"], LOG).run().assert_stderr(2, &["--follow"]);
    let empty = Folder::new(&[]);
    assert_table(table, |it| {
        dslogs(&[], LOG).args(it.split(' ')).current_dir(&empty.root).run().error()
    });
}

#[test]
#[cfg(target_os = "linux")]
fn disk_full_on_stdout_is_reported() {
    let error = dslogs(&[], LOG).stdout(common::full_disk()).run().error();
    assert!(error.starts_with("dslogs: the output cannot be written: "), "{error}");
}

/// A running program, whose output is read line by line. Dropping it kills the program.
struct RunningChild {
    child: Child,
    lines: BufReader<ChildStdout>,
}

impl RunningChild {
    fn start(args: &[&str]) -> RunningChild {
        let mut child = dslogs(args, "").stdin(Stdio::piped()).spawn().unwrap();
        let lines = BufReader::new(child.stdout.take().unwrap());
        RunningChild { child, lines }
    }

    fn read_line(&mut self) -> String {
        let mut line = String::new();
        self.lines.read_line(&mut line).unwrap();
        line
    }
}

impl Drop for RunningChild {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

#[test]
fn lines_of_a_pipe_are_shown_immediately() {
    let mut live = RunningChild::start(&["-c", "3"]);
    let mut stdin = live.child.stdin.take().unwrap();
    for peer in 0..3 {
        stdin.write_all(format!("000001 VOTE S{peer} votes\n00").as_bytes()).unwrap();
        assert!(live.read_line().ends_with(&format!(" S{peer} votes\n")));
        stdin.write_all(b"0002 DROP S0 half a line\n").unwrap();
        assert_eq!(live.read_line(), "DROP S0 half a line\n");
    }
    drop(stdin);
    assert_eq!(live.read_line(), "");
}

#[test]
fn follow_shows_lines_that_are_added_to_a_file() {
    let file = tempfile::NamedTempFile::new().unwrap();
    let mut writer = file.as_file();
    writer.write_all(b"000001 VOTE S0 votes\n000002 VO").unwrap();
    let mut live = RunningChild::start(&[file.path().to_str().unwrap(), "--follow"]);
    assert_eq!(live.read_line(), "  0.0001s VOTE S0 votes\n");
    writer.write_all(b"TE S1 votes\n").unwrap();
    assert_eq!(live.read_line(), "  0.0002s VOTE S1 votes\n");
    assert!(live.child.try_wait().unwrap().is_none(), "dslogs waits for more lines");
}

#[test]
fn a_closed_output_pipe_is_not_an_error() {
    let mut child = dslogs(&[], "").stdin(Stdio::piped()).spawn().unwrap();
    drop(child.stdout.take());
    let mut stdin = child.stdin.take().unwrap();
    // Write the log again and again. When the program has ended, the pipe is closed and
    // the next write fails.
    while stdin.write_all(LOG.as_bytes()).is_ok() {}
    drop(stdin);
    assert_eq!(Output::new(child.wait_with_output().unwrap()).exits(0).stderr, "");
}
