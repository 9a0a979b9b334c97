//! Tests `dslogs` as a process with arguments, pipes and files.

mod bundle;
mod corrupt_input;
#[path = "../../../kit/porcupine/tests/support/damage.rs"]
mod damage;
mod encodings;
mod events;
mod releases;
mod terminal;

use std::fs::File;
use std::io::{BufRead, BufReader, Write};
use std::path::Path;
use std::process::{Child, ChildStdout, Command, Output, Stdio};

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

/// The warnings for a filter that hides all debug lines of [`LOG`].
const ALL_HIDDEN: &str = "\
dslogs: warning: the filter hides all debug lines
dslogs: warning: cannot read 2 lines as `012345 VOTE S1 text`
";

/// Returns the command dslogs, without the user's terminal and settings.
fn dslogs(args: &[&str]) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_dslogs"));
    command.args(args).env("COLUMNS", "60").env_remove("NO_COLOR");
    command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
    command
}

fn run_with_input(args: &[&str], input: impl AsRef<[u8]>) -> Output {
    let mut child = dslogs(args).spawn().expect("the process starts");
    let mut stdin = child.stdin.take().expect("the stream is a pipe");
    let input = input.as_ref().to_vec();
    let writer = std::thread::spawn(move || {
        // The write may fail, because a program that rejects its arguments reads no input.
        let _ = stdin.write_all(&input);
    });
    let output = child.wait_with_output().expect("the process ends");
    writer.join().expect("the writer does not panic");
    output
}

/// Returns what the program prints for a valid input.
fn stdout_of(args: &[&str], input: impl AsRef<[u8]>) -> String {
    let output = run_with_input(args, input);
    let warnings = utf8(output.stderr);
    assert!(
        warnings.lines().all(|it| it.starts_with("dslogs: warning: cannot read ")),
        "{warnings}"
    );
    assert_eq!(output.status.code(), Some(0));
    utf8(output.stdout)
}

/// Returns the error for wrong arguments.
fn error_of(args: &[&str]) -> String {
    let output = run_with_input(args, LOG);
    assert_eq!(output.status.code(), Some(2), "{args:?}");
    assert_eq!(utf8(output.stdout), "", "{args:?}");
    utf8(output.stderr)
}

fn utf8(bytes: Vec<u8>) -> String {
    String::from_utf8(bytes).expect("the text is UTF-8")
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

    let mut file = tempfile::NamedTempFile::new().expect("the system can create a file");
    file.write_all(LOG.as_bytes()).expect("the write succeeds");
    assert_eq!(stdout_of(&[file.path().to_str().expect("the text is UTF-8")], ""), expected);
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
    let late = run_with_input(&["--from", "5"], LOG);
    assert!(!utf8(late.stdout).contains("s PERS"));
    assert_eq!(utf8(late.stderr), ALL_HIDDEN);
}

#[test]
fn other_lines_are_printed_unchanged() {
    let foreign: &[u8] = b"panic: no leader [x] in T1\n\tgoroutine 7 [running]\n\n\
        --- FAIL: election::x_2A (Test (2A): x) at 5.000 s\nok pkg 3.1s\r\nFAIL\n\
        12345 VOTE S1 five digits\n100000 runs have failed\n\x1b[31mred\x1b[0m\n\
        \xff\xfe\x00 no text\nthread 'main' panicked at src/x.rs:1:1:\nno end";
    for args in [&[][..], &["-c", "3"], &["-j", "LEAD"], &["--from", "9", "--time", "-c", "9"]] {
        let output = run_with_input(args, foreign);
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
    let mistyped = run_with_input(&["-j", "ELEC,VOET,SNAP"], log);
    assert_eq!(utf8(mistyped.stderr), "dslogs: warning: no line has the topic VOET\n");
}

#[test]
fn filters_and_columns_say_what_they_cannot_read() {
    let log = "000100 INFO p0 starts\n\n000200 [Vote(1)] p1 votes\n000300 [Vote(1)] p2 votes\n";
    let unread = "dslogs: warning: cannot read 2 lines as `012345 VOTE S1 text`\n";
    let no_server = "dslogs: warning: no message begins with a server, such as `S1`\n";
    let warnings = |args| utf8(run_with_input(args, log).stderr);
    assert_eq!(warnings(&[]), "");
    assert_eq!(warnings(&["-i", "VOTE"]), unread);
    assert_eq!(warnings(&["--to", "1"]), unread);
    assert_eq!(warnings(&["-c", "3"]), [no_server, unread].concat());
}

#[test]
fn wrong_arguments_are_rejected() {
    assert!(error_of(&["-j", "VOTE,12"]).contains("a topic is one word"));
    for args in [["-c", "0"], ["-c", "many"], ["--from", "soon"], ["one", "two"]] {
        error_of(&args);
    }
    assert!(error_of(&["--from", "2", "--to", "1"]).contains("--to"));
}

#[test]
fn the_error_names_a_log_that_cannot_be_read() {
    let folder = tempfile::tempdir().expect("the system can create a folder");
    let missing = folder.path().join("missing.log");
    for path in [missing.as_path(), folder.path()] {
        for args in [&[][..], &["--follow"]] {
            let path = path.to_str().expect("the text is UTF-8");
            let message = error_of(&[&[path], args].concat());
            assert!(message.starts_with(&format!("dslogs: {path}: cannot be read: ")), "{message}");
            assert_eq!(message.lines().count(), 1, "{message}");
        }
    }
}

#[test]
fn disk_full_on_stdout_is_reported() {
    let full = Path::new("/dev/full");
    if !full.exists() {
        return;
    }
    let mut child = dslogs(&[])
        .stdout(File::create(full).expect("the file opens"))
        .spawn()
        .expect("the process starts");
    child
        .stdin
        .take()
        .expect("the stream is a pipe")
        .write_all(LOG.as_bytes())
        .expect("the write succeeds");
    let output = child.wait_with_output().expect("the process ends");
    assert_eq!(output.status.code(), Some(2));
    assert!(utf8(output.stderr).starts_with("dslogs: the output cannot be written: "));
}

/// A running program, whose output is read line by line. Dropping it kills the program.
struct RunningChild {
    child: Child,
    lines: BufReader<ChildStdout>,
}

impl RunningChild {
    fn start(args: &[&str]) -> RunningChild {
        let mut child = dslogs(args).spawn().expect("the process starts");
        let lines = BufReader::new(child.stdout.take().expect("the stream is a pipe"));
        RunningChild { child, lines }
    }

    fn read_line(&mut self) -> String {
        let mut line = String::new();
        self.lines.read_line(&mut line).expect("the text is UTF-8");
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
    let mut stdin = live.child.stdin.take().expect("the stream is a pipe");
    for peer in 0..3 {
        stdin
            .write_all(format!("000001 VOTE S{peer} votes\n00").as_bytes())
            .expect("the write succeeds");
        assert!(live.read_line().ends_with(&format!(" S{peer} votes\n")));
        stdin.write_all(b"0002 DROP S0 half a line\n").expect("the write succeeds");
        assert_eq!(live.read_line(), "DROP S0 half a line\n");
    }
    drop(stdin);
    assert_eq!(live.read_line(), "");
}

#[test]
fn follow_shows_lines_that_are_added_to_a_file() {
    let file = tempfile::NamedTempFile::new().expect("the system can create a file");
    let mut writer = file.as_file();
    writer.write_all(b"000001 VOTE S0 votes\n000002 VO").expect("the write succeeds");
    let mut live =
        RunningChild::start(&[file.path().to_str().expect("the text is UTF-8"), "--follow"]);
    assert_eq!(live.read_line(), "  0.0001s VOTE S0 votes\n");
    writer.write_all(b"TE S1 votes\n").expect("the write succeeds");
    assert_eq!(live.read_line(), "  0.0002s VOTE S1 votes\n");
    assert!(
        live.child.try_wait().expect("the process can be polled").is_none(),
        "dslogs waits for more lines"
    );
}

#[test]
fn a_closed_output_pipe_is_not_an_error() {
    let mut child = dslogs(&[]).spawn().expect("the process starts");
    drop(child.stdout.take());
    let mut stdin = child.stdin.take().expect("the stream is a pipe");
    // Write the log again and again. When the program has ended, the pipe is closed and
    // the next write fails.
    while stdin.write_all(LOG.as_bytes()).is_ok() {}
    drop(stdin);
    let output = child.wait_with_output().expect("the process ends");
    assert_eq!(utf8(output.stderr), "");
    assert_eq!(output.status.code(), Some(0));
}
