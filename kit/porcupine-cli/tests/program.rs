//! Tests the `porcupine` binary's output, exit status and error messages.

#[path = "../../porcupine/tests/support/mod.rs"]
mod support;

use std::fs;
use std::path::{Path, PathBuf};
#[cfg(target_os = "linux")]
use std::process::Stdio;
use std::process::{Command, Output};

use porcupine::log;
use support::{Plan, Service, history};

/// Two processes use a register. The last read is illegal, because it does not
/// return the written value.
const STALE_READ: &str = "\
INFO  jepsen.util - 0\t:invoke\t:read\tnil
INFO  jepsen.util - 0\t:ok\t:read\tnil
INFO  jepsen.util - 0\t:invoke\t:write\t4
INFO  jepsen.util - 1\t:invoke\t:cas\t[4 2]
INFO  jepsen.util - 0\t:ok\t:write\t4
INFO  jepsen.util - 1\t:info\t:cas\t:timed-out
INFO  jepsen.util - 0\t:invoke\t:read\tnil
INFO  jepsen.util - 0\t:ok\t:read\tnil
";

/// A temporary directory with a file `history`.
struct TestDir {
    dir: tempfile::TempDir,
}

impl TestDir {
    fn new(history: &str) -> TestDir {
        let dir = tempfile::tempdir().expect("the system has a temporary directory");
        fs::write(dir.path().join("history"), history).expect("the directory is writable");
        TestDir { dir }
    }

    /// Creates a directory with a generated key/value history.
    fn with_generated_history(service: Service) -> TestDir {
        let plan = Plan { seed: 3, clients: 5, operations: 30, keys: 3, pause: 50, service };
        let mut text = Vec::new();
        log::kv::write(&mut text, &history(plan)).expect("writing to a Vec cannot fail");
        TestDir::new(&String::from_utf8(text).expect("the log is UTF-8"))
    }

    fn path(&self, name: &str) -> PathBuf {
        self.dir.path().join(name)
    }

    fn run(&self, arguments: &[&str]) -> Output {
        let mut command = Command::new(env!("CARGO_BIN_EXE_porcupine"));
        command.current_dir(self.dir.path()).args(arguments).output().expect("the program starts")
    }

    /// Returns stdout, after asserting the exit status and that stderr is empty.
    fn stdout(&self, arguments: &[&str], status: i32) -> String {
        let output = self.run(arguments);
        assert_eq!(utf8(output.stderr), "");
        assert_eq!(output.status.code(), Some(status));
        utf8(output.stdout)
    }

    /// Runs the binary with the given outputs. Returns its exit status, and stderr if piped.
    #[cfg(target_os = "linux")]
    fn run_to(&self, stdout: Stdio, stderr: Stdio, arguments: &[&str]) -> (Option<i32>, String) {
        let mut command = Command::new(env!("CARGO_BIN_EXE_porcupine"));
        command.current_dir(self.dir.path()).args(arguments).stdout(stdout).stderr(stderr);
        let child = command.spawn().expect("the program starts");
        let output = child.wait_with_output().expect("the program ends");
        (output.status.code(), utf8(output.stderr))
    }

    /// Runs the binary on invalid input, and returns its one-line error message.
    fn expect_error(&self, arguments: &[&str]) -> String {
        let output = self.run(arguments);
        assert_eq!(output.status.code(), Some(2));
        assert_eq!(utf8(output.stdout), "");
        let line = utf8(output.stderr);
        assert_eq!(line.matches('\n').count(), 1, "{line}");
        line.trim_end().to_owned()
    }
}

fn utf8(bytes: Vec<u8>) -> String {
    String::from_utf8(bytes).expect("the program prints UTF-8")
}

#[test]
fn exit_status_is_the_verdict() {
    let good = TestDir::with_generated_history(Service::Correct);
    let line = good.stdout(&["--model", "kv", "history"], 0);
    assert!(line.starts_with("history: linearizable: 150 operations in 3 partitions, "), "{line}");
    assert!(!line.contains("(steps="), "{line}");
    assert!(
        good.stdout(&["--no-partition", "history"], 0).contains("linearizable: 150 operations, ")
    );
    let line = good.stdout(&["--steps", "20", "--counts", "history"], 2);
    assert!(line.starts_with("history: not decided: "), "{line}");
    assert!(line.contains("steps=20 "), "{line}");
    let bad = TestDir::with_generated_history(Service::StaleGet);
    assert!(bad.stdout(&["history"], 1).starts_with("history: NOT linearizable: "));
    let lines = bad.stdout(&["--full", "history"], 1);
    assert!(lines.contains("\n    client ") && lines.ends_with(" this result\n"), "{lines}");
}

#[test]
fn register_operation_may_have_an_unknown_outcome() {
    let dir = TestDir::new(STALE_READ);
    let line = dir.stdout(&["--model", "register", "history"], 1);
    assert!(line.starts_with("history: NOT linearizable: 4 operations, "), "{line}");
    // The outcome of the compare-and-set is unknown, so it may take effect
    // after its timeout.
    let lines: Vec<_> = STALE_READ.lines().collect();
    let read = |value| [lines[0], &lines[7].replace("nil", value)].join("\n");
    let seen_late = [&lines[..6].join("\n"), &read("4"), &read("2")].map(String::as_str).join("\n");
    assert!(TestDir::new(&seen_late).stdout(&["history"], 0).contains(": linearizable: "));
}

#[test]
fn several_files_print_a_table() {
    let dir = TestDir::with_generated_history(Service::Correct);
    fs::write(dir.path("stale"), STALE_READ).expect("the directory is writable");
    assert!(!dir.stdout(&["history", "stale"], 1).contains("insertions"));
    let table = dir.stdout(&["--counts", "history", "stale"], 1);
    let lines: Vec<_> = table.lines().collect();
    assert_eq!(lines.len(), 4);
    assert!(lines[0].contains("file") && lines[0].contains("insertions"), "{table}");
    assert!(lines[1].contains("history") && lines[1].contains(" linearizable"), "{table}");
    assert!(lines[2].contains("stale") && lines[2].contains("NOT linearizable"), "{table}");
    assert!(lines[3].starts_with("2 histories in "), "{table}");
    assert!(lines[3].ends_with(": 1 linearizable, 1 NOT linearizable"), "{table}");
}

#[test]
fn json_has_the_counts_of_every_partition() {
    let dir = TestDir::with_generated_history(Service::Correct);
    let json: serde_json::Value =
        serde_json::from_str(&dir.stdout(&["--json", "--full", "history"], 0))
            .expect("the output is JSON");
    assert_eq!(json[0]["verdict"], "ok");
    assert_eq!(json[0]["model"], "kv");
    let partitions = json[0]["partitions"].as_array().expect("the value is a list");
    let steps: u64 = partitions.iter().filter_map(|part| part["steps"].as_u64()).sum();
    assert_eq!((partitions.len(), json[0]["steps"].as_u64()), (3, Some(steps)));
}

#[test]
fn page_is_written() {
    let dir = TestDir::with_generated_history(Service::LostAppend);
    dir.stdout(&["--page", "page.html", "history"], 1);
    let page = fs::read_to_string(dir.path("page.html")).expect("the page exists");
    assert!(page.contains("\"Verdict\":\"Illegal\""));
    assert!(page.contains("<title>history</title>"));
}

#[test]
fn invalid_line_of_a_kv_history_is_reported() {
    let kv = |line: &str| {
        let first = r#"{:process 0, :type :invoke, :f :append, :key "4", :value "a"}"#;
        let dir = TestDir::new(&format!("{first}\n{line}\n"));
        let error = dir.expect_error(&["--page", "page.html", "history"]);
        assert!(!Path::new(&dir.path("page.html")).exists());
        error
    };
    for (line, message) in [
        ("nonsense", "expected a map, found nonsense"),
        (r#"{:process 0, :type :ok, :f :append, :key "4"#, "a string has no closing quote"),
        (
            r#"{:process 0, :type :late, :f :append, :key "4"}"#,
            "unknown type :late: expected :invoke, :ok, :fail or :info",
        ),
        (
            r#"{:process 1, :type :invoke, :f :swap, :key "4"}"#,
            "unknown operation :swap: expected :read, :write, :cas, :get, :put or :append",
        ),
        (
            r#"{:process 1, :type :ok, :f :get, :key "4", :value "a"}"#,
            "process 1 returns from an operation that it did not invoke",
        ),
        (
            r#"{:process 0, :type :invoke, :f :get, :key "4", :value nil}"#,
            "process 0 invokes again before its operation returns",
        ),
        (
            r#"{:process 0, :type :ok, :f :append, :key "5", :value "a"}"#,
            r#"the line returns from :append of "5", but process 0 invoked :append of "4""#,
        ),
        (
            r#"{:process 0, :type :ok, :f :append, :key "4", :value "b"}"#,
            r#"the line returns "b", but process 0 invoked "a""#,
        ),
        (r#"{:process 0, :type :ok, :process 1}"#, "the field :process occurs twice"),
    ] {
        assert_eq!(kv(line), format!("porcupine: history:2: {message}"));
    }
}

#[test]
fn return_before_the_call_is_reported() {
    let dir = TestDir::new(
        "{:process 0, :type :invoke, :f :get, :key \"k\", :value nil, :time 10}\n\
         {:process 0, :type :ok, :f :get, :key \"k\", :value \"\", :time 9}\n",
    );
    let message = "porcupine: history:2: process 0 returns at 9, before its call at 10";
    assert_eq!(dir.expect_error(&["history"]), message);
}

#[test]
fn invalid_line_of_a_jepsen_log_is_reported() {
    for (line, message) in [
        ("INFO  jepsen.util - 1 :invoke :write", "a value is missing"),
        ("INFO  jepsen.util - 1 :invoke :write 1 2", "unexpected `2` after the value 1"),
        (
            "INFO  jepsen.util - 1 :ok :read 1",
            "process 1 returns from an operation that it did not invoke",
        ),
        (
            "INFO  jepsen.util - 0 :invoke :write 5\nINFO  jepsen.util - 0 :ok :write 6",
            "the line returns 6, but process 0 invoked 5",
        ),
    ] {
        let dir = TestDir::new(&format!("{STALE_READ}{line}\n"));
        assert_eq!(
            dir.expect_error(&["--model", "register", "history"]),
            format!("porcupine: history:{}: {message}", 8 + line.lines().count())
        );
    }
}

/// A failed write has no effect, whatever its value. Unrelated lines are ignored.
#[test]
fn jepsen_log_may_have_failures_and_other_lines() {
    let log = "\
INFO  jepsen.util - 0 :invoke :write 1
INFO  jepsen.util - :nemesis :info :start nil
INFO  jepsen.util - 0 :ok :write 1
WARN  something else
INFO  jepsen.util - 1 :invoke :write 2
INFO  jepsen.util - 1 :fail :write 2
INFO  jepsen.util - 1 :invoke :write 3
INFO  jepsen.util - 1 :fail :write :timed-out
INFO  jepsen.util - 0 :invoke :read nil
INFO  jepsen.util - 0 :ok :read FOUND
";
    for (found, status) in [("1", 0), ("2", 1), ("3", 1)] {
        let dir = TestDir::new(&log.replace("FOUND", found));
        let output = dir.run(&["history"]);
        assert_eq!(output.status.code(), Some(status), "{found}");
        assert_eq!(utf8(output.stderr), "history: 2 lines are not operations\n");
        assert!(utf8(output.stdout).contains(": 2 operations, "));
    }
}

/// Two registers in Jepsen's own format. `FOUND` is what the last read of register 7 returns.
const EDN_HISTORY: &str = "\
{:type :invoke, :f :write, :value [7 1], :process 0, :time 10, :index 0}
{:type :invoke, :f :write, :value [8 2], :process 1, :time 11, :index 1}
{:type :info, :f :start, :value nil, :process :nemesis, :time 12, :index 2}
{:type :ok, :f :write, :value [7 1], :process 0, :time 20, :index 3}
{:type :fail, :f :write, :value [8 2], :process 1, :time 21, :index 4, :error [:no \"quorum\"]}
{:type :invoke, :f :cas, :value [7 [1 5]], :process 1, :time 30, :index 5}
{:type :info, :f :cas, :value [7 [1 5]], :process 1, :time 40, :index 6, :error :timeout}
{:type :invoke, :f :read, :value [7 nil], :process 0, :time 50, :index 7}
{:type :ok, :f :read, :value [7 FOUND], :process 0, :time 60, :index 8}
";

#[test]
fn histories_of_jepsen_are_checked() {
    for (found, status) in [("1", 0), ("5", 0), ("2", 1), ("nil", 1)] {
        let lines = EDN_HISTORY.replace("FOUND", found);
        let tagged = lines.replace('{', "#jepsen.history.Op{");
        for history in [format!("[{lines}]"), tagged, lines] {
            let output = TestDir::new(&history).run(&["history"]);
            assert_eq!(output.status.code(), Some(status), "{history}");
            assert_eq!(utf8(output.stderr), "history: 1 line is not an operation\n");
        }
    }
    let read = "{:type :invoke, :f :read, :process 0}\n{:type :ok, :f :read, :value 3, :process 0}";
    let output = TestDir::new(read).run(&["history"]);
    assert!(utf8(output.stdout).contains("NOT linearizable"));
    assert!(utf8(output.stderr).ends_with("if it is the initial value, pass --init 3\n"));
    assert!(TestDir::new(read).stdout(&["--init", "3", "history"], 0).contains(": linearizable"));
}

#[test]
fn invalid_history_of_jepsen_is_reported() {
    for (history, message) in [
        ("{:type :invoke, :f :read, :process 0}\n{:type", "2: a `{` has no closing `}`"),
        ("{:type :ok, :f :read, :process 3}", "1: process 3 returns from an operation that it did"),
        (
            "[{:type :invoke, :f :txn, :value [[:r 1 nil]], :process 0}]",
            "1: unknown operation :txn",
        ),
        ("[]", "1: the file has no operations"),
        (
            "{:type :invoke, :f :read, :process 0, :time 5}\n\
             {:type :ok, :f :read, :value 1, :process 0, :time 3}",
            "2: process 0 returns at 3, before its call at 5",
        ),
        ("[{:type :invoke, :f :read, :process 0} 17]", "1: expected a map, found 17"),
        (
            "[{:type :invoke, :f :read, :process 0}\n{:type :ok, :f :read, :process 0}\n\
             {:type :invoke, :f :read, :process 0}\n{:type :invoke, :f :read, :process 0}]",
            "4: process 0 invokes again before its operation returns",
        ),
        ("0 :invoke :write 5\n0 :fail :write 5", " all operations failed, so there is nothing"),
        ("0 :invoke :read 5\n1 :invoke :write 6", " no operation ends with :ok, so there is"),
    ] {
        let error = TestDir::new(history).expect_error(&["history"]);
        assert!(error.starts_with(&format!("porcupine: history:{message}")), "{error}");
    }
}

#[test]
fn unknown_field_is_an_error_unless_it_is_ignored() {
    let dir = TestDir::new(&EDN_HISTORY.replace("FOUND", "2").replace(":index", ":zone 1 :try"));
    let error = dir.expect_error(&["history"]);
    assert!(error.contains("; unknown fields: :try :zone; "), "{error}");
    assert!(dir.expect_error(&["--ignore", "try", "history"]).contains("fields: :zone; "));
    assert!(
        dir.expect_error(&["--ignore", "key", "history"]).ends_with("this field always matters")
    );
    assert_eq!(dir.run(&["--ignore", "try,:zone", "history"]).status.code(), Some(1));
}

#[test]
fn init_hint_needs_a_plausible_initial_value() {
    let operation = |f, value| format!("0 :invoke :{f} {value}\n0 :ok :{f} {value}\n");
    for (history, advice) in [
        (operation("read", "0") + &operation("write", "0"), Some("--init 0")),
        (operation("cas", "[:a :b]"), Some("--init :a")),
        (operation("get", "\"a\""), Some("--model register --init \"a\"")),
        (operation("write", "1") + &operation("read", "0"), None),
    ] {
        let dir = TestDir::new(&history);
        let Some(advice) = advice else {
            dir.stdout(&["history"], 1);
            continue;
        };
        let note = utf8(dir.run(&["history"]).stderr).replace('\'', "");
        assert!(note.ends_with(&format!("pass {advice}\n")), "{note}");
        dir.stdout(&Vec::from_iter(advice.split(' ').chain(["history"])), 0);
    }
}

#[test]
fn init_does_not_apply_to_a_kv_history() {
    let dir = TestDir::new("0 :invoke :get nil\n0 :ok :get nil");
    assert!(dir.expect_error(&["--init", "\"a\"", "history"]).contains("--init is for registers"));
    dir.stdout(&["--init", "\"a\"", "--model", "register", "history"], 1);
}

/// Both clients return and call again at time 15. Only each client's own order is enforced.
#[test]
fn equal_times_order_only_the_operations_of_one_client() {
    let operation = |process, f, value, call| {
        [("invoke", call), ("ok", call + 5)].map(|(kind, time)| {
            format!("{{:process {process} :type :{kind} :f :{f} :value {value} :time {time}}}\n")
        })
    };
    for (found, status) in [("1", 0), ("nil", 1)] {
        let writer = [operation(0, "write", "1", 10), operation(0, "read", found, 15)].concat();
        let reader = [operation(1, "read", "nil", 10), operation(1, "read", "nil", 15)].concat();
        let dir = TestDir::new(&[writer, reader].concat().concat());
        dir.stdout(&["--page", "page.html", "history"], status);
    }
}

#[test]
fn utf16_colours_and_log_prefixes_are_accepted() {
    let history = EDN_HISTORY.replace("FOUND", "2").replace(":ok", "\x1b[32m:ok\x1b[0m");
    let lines = history.lines().map(|line| format!("jepsen-1  | 2024-01-31T23:59:59Z {line}\r\n"));
    let text = format!("\u{feff}{}", String::from_iter(lines));
    let bytes = Vec::from_iter(text.encode_utf16().flat_map(u16::to_le_bytes));
    let dir = TestDir::new("");
    fs::write(dir.path("history"), bytes).expect("the directory is writable");
    let shown = utf8(dir.run(&["history"]).stdout);
    assert!(shown.starts_with("history: NOT linearizable: 3 operations, "), "{shown}");
}

#[test]
fn dash_is_the_standard_input() {
    let dir = TestDir::new(STALE_READ);
    let mut command = Command::new(env!("CARGO_BIN_EXE_porcupine"));
    command.arg("-").stdin(fs::File::open(dir.path("history")).expect("the history exists"));
    let shown = utf8(command.output().expect("the program starts").stdout);
    assert!(shown.starts_with("-: NOT linearizable: 4 operations, "), "{shown}");
}

#[test]
fn an_ambiguous_history_is_not_decided_and_others_get_their_verdicts() {
    for (first, second, invoked) in
        [("[1 nil]", "[2 5]", "[1 nil]"), ("[[1 1] 2]", "[[1 2] 4]", "nil")]
    {
        let dir = TestDir::new(&format!(
            "0 :invoke :write {first}\n0 :ok :write {first}\n0 :invoke :write {second}\n\
             0 :ok :write {second}\n0 :invoke :read {invoked}\n0 :ok :read {first}"
        ));
        dir.stdout(&["--independent", "history"], 0);
        dir.stdout(&["--one-register", "history"], 1);
        assert_eq!(dir.run(&["history"]).status.code(), Some(2), "{first}");
        fs::write(dir.path("good"), "0 :invoke :read nil\n0 :ok :read nil").expect("there is room");
        fs::write(dir.path("bad"), STALE_READ).expect("there is room");
        let output = dir.run(&["good", "history", "bad"]);
        assert_eq!(output.status.code(), Some(1));
        let table = utf8(output.stdout);
        assert!(table.ends_with("1 linearizable, 1 NOT linearizable, 1 not decided\n"), "{table}");
    }
}

#[test]
fn a_history_that_is_only_partly_text_is_an_error() {
    let utf16 = |text: &str| Vec::from_iter(text.encode_utf16().flat_map(u16::to_le_bytes));
    let write = b"0 :invoke :write 1\n0 :ok :write 1\n".to_vec();
    let dir = TestDir::new("");
    for (parts, error) in [
        ([write.clone(), utf16("0 :invoke :read nil\n0 :ok :read 2\n")], "3: the line has a NUL"),
        ([b"a.log\0\0ustar  \0".to_vec(), write], "1: the line has a NUL"),
        ([utf16("\u{feff}0 :invoke :write \"a"), b"\0\xd8\"\0".to_vec()], "not valid UTF-16"),
    ] {
        fs::write(dir.path("history"), parts.concat()).expect("there is room");
        let found = dir.expect_error(&["history"]);
        assert!(found.contains(error), "{found}");
    }
}

#[test]
fn the_argument_of_a_read_is_never_ignored() {
    for (argument, found) in
        [("\"x\"", "\"a\""), ("\"x\"", "[\"y\" \"x\"]"), ("[\"x\" 1]", "[\"x\" 2]")]
    {
        let dir = TestDir::new(&format!(
            "0 :invoke :put [\"x\" \"a\"]\n0 :ok :put [\"x\" \"a\"]\n\
             0 :invoke :get {argument}\n0 :ok :get {found}"
        ));
        let output = dir.run(&["--model", "register", "history"]);
        assert_eq!(output.status.code(), Some(2), "{found}");
        assert!(utf8(output.stderr).contains("history:3: this :get has the argument "), "{found}");
    }
}

#[test]
fn a_verdict_does_not_rest_on_guessed_keys() {
    let history = |invoked: &str, found: &str| {
        TestDir::new(&format!(
            "0 :invoke :write [1 2]\n0 :ok :write [1 2]\n0 :invoke :write [3 4]\n\
             0 :ok :write [3 4]\n0 :invoke :read {invoked}\n0 :ok :read {found}"
        ))
    };
    // Jepsen's independent registers, and two histories for which both readings agree.
    history("[1 nil]", "[1 2]").stdout(&["history"], 0);
    history("nil", "[3 4]").stdout(&["history"], 0);
    history("nil", "[3 2]").stdout(&["history"], 1);
    // Knossos copies the result of a read into its call.
    for invoked in ["nil", "[1 2]"] {
        let dir = history(invoked, "[1 2]");
        let output = dir.run(&["--json", "--page", "page.html", "history"]);
        assert_eq!(
            utf8(output.stderr),
            "history: the history is linearizable if each value is [key value], but NOT \
             linearizable if one register holds these pairs: pass --independent or --one-register\n"
        );
        assert_eq!(output.status.code(), Some(2));
        assert!(!utf8(output.stdout).contains("\"ok\""));
        assert!(!dir.path("page.html").exists());
        dir.stdout(&["--independent", "history"], 0);
        dir.stdout(&["--one-register", "history"], 1);
    }
    let dir = TestDir::new("0 :invoke :read nil\n0 :ok :read [1 2]");
    let error = utf8(dir.run(&["--init", "[1 2]", "history"]).stderr);
    assert!(error.contains("is NOT linearizable if each value is"), "{error}");
    assert_eq!(
        dir.expect_error(&["--init", "[", "history"]),
        "porcupine: --init: `[` is not one value of EDN"
    );
}

#[test]
fn line_that_is_not_utf8_is_reported() {
    let dir = TestDir::new("");
    let bytes = [STALE_READ.as_bytes(), b"INFO \xff\n"].concat();
    fs::write(dir.path("history"), bytes).expect("the directory is writable");
    assert_eq!(dir.expect_error(&["history"]), "porcupine: history:9: the line is not UTF-8");
}

#[test]
fn message_about_a_long_line_is_short() {
    let line = format!("{{:process {}}}", "9".repeat(1_000_000));
    assert!(TestDir::new(&line).expect_error(&["history"]).len() < 300);
}

/// Also checks that a file without operations produces no page.
#[test]
fn line_ends_and_byte_order_marks_are_accepted() {
    let windows = TestDir::new(&format!("\u{feff}{}", STALE_READ.replace('\n', "\r\n")));
    assert!(windows.stdout(&["history"], 1).contains("NOT linearizable: 4 operations, "));
    let one = TestDir::new("0 :invoke :put \"\"\r0 :ok :put \"\"\r");
    assert!(one.stdout(&["history"], 0).contains(": linearizable: 1 operation, "));

    for empty in ["", "\u{feff}", " \r\n\n"] {
        let dir = TestDir::new(empty);
        for model in [&[][..], &["--model", "kv"], &["--model", "register"]] {
            let message =
                "porcupine: history:1: the file has no operations, so there is nothing to check";
            let arguments = [model, &["--page", "page.html", "history"]].concat();
            assert_eq!(dir.expect_error(&arguments), message);
        }
        assert!(!dir.path("page.html").exists());
    }
}

#[test]
fn unreadable_and_unwritable_files_are_reported() {
    let dir = TestDir::new(STALE_READ);
    assert!(dir.expect_error(&["."]).starts_with("porcupine: .: cannot be read: "));
    let huge = fs::File::create(dir.path("huge")).expect("the directory is writable");
    huge.set_len(1_000_000_001).expect("a sparse file takes no space");
    let message = "porcupine: huge: cannot be read: the file is larger than the limit of 1000 MB";
    assert_eq!(dir.expect_error(&["huge"]), message);
    for page in [".", "none/page.html"] {
        let error = dir.expect_error(&["--page", page, "history"]);
        assert!(error.starts_with(&format!("porcupine: {page}: cannot be written: ")));
    }
}

#[cfg(unix)]
#[test]
fn page_does_not_replace_the_history() {
    let dir = TestDir::new(STALE_READ);
    fs::hard_link(dir.path("history"), dir.path("link")).expect("the directory is writable");
    std::os::unix::fs::symlink("history", dir.path("symlink")).expect("the directory is writable");
    let replaces = "--page would replace the history: name another file";
    for (page, message) in [
        ("./history", replaces),
        ("link", replaces),
        ("symlink", "--page is a symbolic link: name the file itself"),
    ] {
        assert_eq!(dir.expect_error(&["--page", page, "history"]), format!("porcupine: {message}"));
    }
    assert_eq!(fs::read_to_string(dir.path("history")).expect("the history exists"), STALE_READ);
}

#[test]
fn invalid_command_line_prints_one_line() {
    let dir = TestDir::new(STALE_READ);
    let model = "porcupine: invalid value 'queue' for '--model <MODEL>': expected register or kv";
    assert_eq!(dir.expect_error(&["--model", "queue", "history"]), model);
    assert!(dir.expect_error(&["none"]).starts_with("porcupine: none: cannot be read: "));
    let two = "porcupine: --page shows one history: name one file";
    assert_eq!(dir.expect_error(&["--page", "p", "history", "history"]), two);
    let unknown = TestDir::new("\n\nnonsense");
    let message = "porcupine: history:1: the file has no operations, only other lines: \
                   expected a history in EDN or JSON, or a log of Jepsen";
    assert_eq!(unknown.expect_error(&["history"]), message);
    let negative = dir.expect_error(&["--timeout", "-1", "history"]);
    assert!(negative.ends_with(", such as 1.5, 45s or 1m30s"), "{negative}");
    assert!(dir.expect_error(&[]).contains("<FILES>"), "{}", dir.expect_error(&[]));
}

#[cfg(target_os = "linux")]
fn full_disk() -> Stdio {
    fs::File::options().write(true).open("/dev/full").expect("Linux has /dev/full").into()
}

#[cfg(target_os = "linux")]
fn closed_pipe() -> Stdio {
    std::io::pipe().expect("the system has pipes").1.into()
}

#[cfg(target_os = "linux")]
#[test]
fn full_disk_fails_and_closed_pipe_does_not() {
    let dir = TestDir::new(STALE_READ);
    let full = dir.run_to(full_disk(), Stdio::piped(), &["history"]);
    let error = "porcupine: the output cannot be written: No space left on device (os error 28)\n";
    assert_eq!(full, (Some(2), error.to_owned()));
    let closed = dir.run_to(closed_pipe(), Stdio::piped(), &["history"]);
    assert_eq!(closed, (Some(1), String::new()));
    for arguments in [["missing"].as_slice(), &["--no-such-option"]] {
        for stderr in [full_disk(), closed_pipe()] {
            assert_eq!(dir.run_to(Stdio::null(), stderr, arguments).0, Some(2), "{arguments:?}");
        }
    }
}

#[test]
fn control_characters_of_the_input_are_escaped() {
    let dir = TestDir::new("{\"a\x1b[2J\": }\n");
    let line = dir.expect_error(&["history"]);
    assert!(!line.contains(char::is_control), "{line:?}");
    fs::copy(dir.path("history"), dir.path("h\x1b[2J")).expect("the name is valid");
    assert!(dir.expect_error(&["h\x1b[2J"]).starts_with("porcupine: h\\x1b[2J:1: "));
}

/// Add to these lines, but never change one: users have them in their scripts.
#[test]
fn the_command_lines_of_the_releases_work() {
    let dir = TestDir::new(STALE_READ);
    for line in [
        "history history",
        "--model register --page page.html history",
        "--full --no-partition --steps 1000 --memory 10 --timeout 60.5 --json history",
        "--init -1 --counts history",
    ] {
        let output = dir.run(&Vec::from_iter(line.split(' ')));
        assert_eq!((output.status.code(), utf8(output.stderr)), (Some(1), String::new()), "{line}");
    }
}

/// Each file is a `history.edn` from a bundle. The first, of ec1a568, is only the beginning.
#[test]
fn the_history_of_a_release_is_read() {
    for (history, verdict) in [
        (include_str!("releases/history.edn"), "NOT linearizable: 44 operations in 4 partitions"),
        (include_str!("releases/5b7197e4.edn"), "NOT linearizable: 2 operations"),
    ] {
        let shown = TestDir::new(history).stdout(&["history"], 1);
        assert!(shown.contains(verdict), "{shown}");
    }
}

/// Returns a history with two writes, 30 lost reads between them, and a read that finds `found`.
/// Each lost read begins `pause` after an operation of its client.
fn history_with_lost_reads(found: &str, pause: usize) -> String {
    let mut events = vec![(0, "invoke", "put", "\"a\"", 0), (0, "ok", "put", "\"a\"", 1)];
    for client in 1..=30 {
        let time = 10 * client;
        events.push((client, "invoke", "get", "nil", time));
        events.push((client, "ok", "get", "\"a\"", time + 1));
        events.push((client, "invoke", "get", "nil", time + 1 + pause));
        if client % 2 == 0 {
            events.push((client, "info", "get", "nil", time + 5));
        }
    }
    events.extend([(0, "invoke", "put", "\"b\"", 400), (0, "ok", "put", "\"b\"", 401)]);
    events.extend([(0, "invoke", "get", "nil", 402), (0, "ok", "get", found, 403)]);
    let mut text = String::new();
    for (process, kind, f, value, time) in events {
        text +=
            &format!("{{:process {process} :type :{kind} :f :{f} :value {value} :time {time}}}\n");
    }
    text
}

#[test]
fn lost_reads_cost_few_steps() {
    for (found, status) in [("\"a\"", 1), ("\"b\"", 0)] {
        for pause in [0, 1] {
            let dir = TestDir::new(&history_with_lost_reads(found, pause));
            for option in ["--model=register", "--model=kv", "--no-partition", "--full"] {
                let output = dir.run(&["--steps=200", option, "history"]);
                assert_eq!(output.status.code(), Some(status), "{option} {pause}: {output:?}");
            }
        }
    }
}
