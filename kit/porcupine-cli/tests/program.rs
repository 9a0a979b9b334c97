//! Tests the `porcupine` binary's output, exit status and error messages.

#[path = "../../../scripts/tests/common/mod.rs"]
mod common;
#[path = "../../porcupine/tests/support/mod.rs"]
mod support;

use std::fs::File;
use std::process::Command;

use common::{CommandExt, Folder, Output, assert_snapshot, assert_table, str, utf16};
use porcupine::log;
use serde_json::Value;
use support::{Plan, Service};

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

/// Returns a folder with the file `history`.
fn history(contents: impl AsRef<[u8]>) -> Folder {
    let folder = Folder::new(&[]);
    folder.write("history", contents);
    folder
}

/// Returns a folder with a generated key/value history.
fn generated(service: Service) -> Folder {
    let plan = Plan { seed: 3, clients: 5, operations: 30, keys: 3, pause: 50, service };
    let mut text = Vec::new();
    log::kv::write(&mut text, &support::history(plan)).unwrap();
    history(text)
}

impl Folder {
    fn porcupine(&self, arguments: &str) -> Command {
        self.command(env!("CARGO_BIN_EXE_porcupine"), arguments)
    }

    fn run(&self, arguments: &str) -> Output {
        self.porcupine(arguments).run()
    }

    /// Returns stdout, after checking the exit status and that stderr is empty.
    #[track_caller]
    fn check(&self, arguments: &str, status: i32) -> String {
        let output = self.run(arguments).exits(status);
        assert_eq!(output.stderr, "");
        output.stdout
    }

    /// Returns the number of operations and of partitions, after checking the exit status.
    #[track_caller]
    fn counts(&self, arguments: &str, status: i32) -> (u64, usize) {
        let json = json(&self.run(&format!("--json {arguments}")).exits(status).stdout);
        (json[0]["operations"].as_u64().unwrap(), json[0]["partitions"].as_array().unwrap().len())
    }
}

fn json(text: &str) -> Value {
    serde_json::from_str(text).unwrap()
}

/// Returns the error for a history, in which `\n` stands for a line break. Checks that the error
/// is about the last line, and that there is no page.
fn error_in_last_line(text: &str, options: &str) -> String {
    let folder = history(text.replace(r"\n", "\n"));
    let error = folder.run(&format!("{options} --page page.html history")).error();
    assert!(!folder.has("page.html"));
    let place = format!("porcupine: history:{}: ", folder.read("history").lines().count());
    error.strip_prefix(&place).expect(&error).to_owned()
}

#[test]
fn exit_status_is_the_verdict() {
    let (good, bad) = (generated(Service::Correct), generated(Service::StaleGet));
    assert_eq!(good.counts("--model kv history", 0), (150, 3));
    assert_eq!(good.counts("--no-partition history", 0), (150, 1));
    let lines = [
        good.check("--model kv history", 0),
        good.check("--no-partition history", 0),
        good.check("--steps 20 --counts history", 2),
        bad.check("history", 1),
        bad.check("--full history", 1),
    ];
    assert!(!lines[0].contains("steps=") && lines[2].contains("steps=20 "), "{lines:?}");
    for (index, verdict) in [(0, ": linearizable:"), (2, ": not decided:"), (3, ": NOT lin")] {
        assert!(lines[index].contains(verdict), "{lines:?}");
    }
    assert!(lines[4].contains("\n    client "), "{lines:?}");
    let snapshot = str![[r#"
history: linearizable: 150 operations in 3 partitions, [TIME] ms
history: linearizable: 150 operations, [TIME] ms
history: not decided: 150 operations in 3 partitions, [TIME] ms (steps=20 insertions=18 depth=16)
history: NOT linearizable: 150 operations in 3 partitions, [TIME] ms
history: NOT linearizable: 150 operations in 3 partitions, [TIME] ms
    client 4: get('2') -> 'x 3 0 yx 4 2 yx 4 3 yx 4 4 yx 1 4 yx 4 7 yx 0 7 yx 2 8 y' between 1185 and 1240: no valid order of the operations gives this result
"#]];
    assert_snapshot(&lines.concat(), snapshot);
}

#[test]
fn register_operation_may_have_an_unknown_outcome() {
    assert_eq!(history(STALE_READ).counts("--model register history", 1), (4, 1));
    // The outcome of the compare-and-set is unknown, so it may take effect after its timeout.
    let lines: Vec<_> = STALE_READ.lines().collect();
    let read = |value| [lines[0], &lines[7].replace("nil", value)].join("\n");
    history([lines[..6].join("\n"), read("4"), read("2")].join("\n")).check("history", 0);
}

#[test]
fn several_files_print_a_table() {
    let dir = generated(Service::Correct);
    dir.write("stale", STALE_READ);
    assert!(!dir.check("history stale", 1).contains("insertions"));
    let table = dir.check("--counts history stale", 1);
    let [head, good, stale, sums] = Vec::from_iter(table.lines())[..] else { panic!("{table}") };
    assert!(head.contains("file") && head.contains("insertions"), "{table}");
    assert!(good.contains("history  linearizable") && stale.contains("stale    NOT "), "{table}");
    assert_snapshot(sums, str!["2 histories in [TIME] ms: 1 linearizable, 1 NOT linearizable"]);
}

#[test]
fn json_has_the_counts_of_every_partition() {
    let json = json(&generated(Service::Correct).check("--json --full history", 0));
    assert_eq!([&json[0]["verdict"], &json[0]["model"]], ["ok", "kv"]);
    let partitions = json[0]["partitions"].as_array().unwrap();
    let steps: u64 = partitions.iter().filter_map(|part| part["steps"].as_u64()).sum();
    assert_eq!((partitions.len(), json[0]["steps"].as_u64()), (3, Some(steps)));
}

#[test]
fn page_is_written() {
    let dir = generated(Service::LostAppend);
    dir.check("--page page.html history", 1);
    let page = dir.read("page.html");
    assert!(page.contains("\"Verdict\":\"Illegal\"") && page.contains("<title>history</title>"));
}

#[test]
fn invalid_line_of_a_kv_history_is_reported() {
    let first = r#"{:process 0, :type :invoke, :f :append, :key "4", :value "a"}"#;
    let table = str![[r#"
nonsense => expected a map, found nonsense
{:process 0, :type :ok, :f :append, :key "4 => a string has no closing quote
{:process 0, :type :late, :f :append, :key "4"} => unknown type :late: expected :invoke, :ok, :fail or :info
{:process 1, :type :invoke, :f :swap, :key "4"} => unknown operation :swap: expected :read, :write, :cas, :get, :put or :append
{:process 1, :type :ok, :f :get, :key "4", :value "a"} => process 1 returns from an operation that it did not invoke
{:process 0, :type :invoke, :f :get, :key "4", :value nil} => process 0 invokes again before its operation returns
{:process 0, :type :ok, :f :append, :key "5", :value "a"} => the line returns from :append of "5", but process 0 invoked :append of "4"
{:process 0, :type :ok, :f :append, :key "4", :value "b"} => the line returns "b", but process 0 invoked "a"
{:process 0, :type :ok, :process 1} => the field :process occurs twice
"#]];
    assert_table(table, |line| error_in_last_line(&format!("{first}\n{line}\n"), ""));
}

#[test]
fn invalid_line_of_a_jepsen_log_is_reported() {
    let table = str![[r#"
INFO  jepsen.util - 1 :invoke :write => a value is missing
INFO  jepsen.util - 1 :invoke :write 1 2 => unexpected `2` after the value 1
INFO  jepsen.util - 1 :ok :read 1 => process 1 returns from an operation that it did not invoke
INFO  jepsen.util - 0 :invoke :write 5\nINFO  jepsen.util - 0 :ok :write 6 => the line returns 6, but process 0 invoked 5
"#]];
    assert_table(table, |line| {
        error_in_last_line(&format!("{STALE_READ}{line}\n"), "--model register")
    });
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
        let dir = history(log.replace("FOUND", found));
        assert_eq!(dir.counts("history", status), (2, 1));
        dir.run("history").assert_stderr(status, &["history: 2 "]);
        assert_snapshot(&dir.run("history").stderr, str!["history: 2 lines are not operations"]);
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
        for text in [format!("[{lines}]"), tagged, lines] {
            let note = history(text).run("history").exits(status).stderr;
            assert!(note.starts_with("history: 1 "), "{note}");
            assert_snapshot(&note, str!["history: 1 line is not an operation"]);
        }
    }
    let read = "{:type :invoke, :f :read, :process 0}\n{:type :ok, :f :read, :value 3, :process 0}";
    history(read).run("history").assert_stderr(1, &[" --init 3\n"]);
    history(read).check("--init 3 history", 0);
}

#[test]
fn invalid_history_of_jepsen_is_reported() {
    let table = str![[r#"
{:type :invoke, :f :read, :process 0}\n{:type => a `{` has no closing `}`
{:type :ok, :f :read, :process 3} => process 3 returns from an operation that it did not invoke
[{:type :invoke, :f :txn, :value [[:r 1 nil]], :process 0}] => unknown operation :txn: expected :read, :write, :cas, :get, :put or :append
[] => the file has no operations, so there is nothing to check
{:type :invoke, :f :read, :process 0, :time 5}\n{:type :ok, :f :read, :value 1, :process 0, :time 3} => process 0 returns at 3, before its call at 5
{:process 0, :type :invoke, :f :get, :key "k", :value nil, :time 10}\n{:process 0, :type :ok, :f :get, :key "k", :value "", :time 9} => process 0 returns at 9, before its call at 10
[{:type :invoke, :f :read, :process 0} 17] => expected a map, found 17
[{:type :invoke, :f :read, :process 0}\n{:type :ok, :f :read, :process 0}\n{:type :invoke, :f :read, :process 0}\n{:type :invoke, :f :read, :process 0}] => process 0 invokes again before its operation returns
"#]];
    assert_table(table, |text| error_in_last_line(text, ""));
}

#[test]
fn a_history_without_a_result_is_an_error() {
    let table = str![[r#"
0 :invoke :write 5\n0 :fail :write 5 => porcupine: history: all operations failed, so there is nothing to check
0 :invoke :read 5\n1 :invoke :write 6 => porcupine: history: no operation ends with :ok, so there is nothing to check
\n\nnonsense => porcupine: history:1: the file has no operations, only other lines: expected a history in EDN or JSON, or a log of Jepsen
"#]];
    assert_table(table, |text| history(text.replace(r"\n", "\n")).run("history").error());
}

#[test]
fn unknown_field_is_an_error_unless_it_is_ignored() {
    let dir = history(EDN_HISTORY.replace("FOUND", "2").replace(":index", ":zone 1 :try"));
    dir.run("history").assert_stderr(2, &[": :try :zone;"]);
    dir.run("--ignore try history").assert_stderr(2, &[": :zone;"]);
    dir.run("--ignore try,:zone history").exits(1);
    dir.run("--ignore key history").assert_stderr(2, &["'key'"]);
    let table = str![[r#"
history => porcupine: history:1: the field :zone may change the verdict; unknown fields: :try :zone; use :key, :value and :time, or pass --ignore for those that do not matter
--ignore try history => porcupine: history:1: the field :zone may change the verdict; unknown fields: :zone; use :key, :value and :time, or pass --ignore for those that do not matter
--ignore key history => porcupine: invalid value 'key' for '--ignore <FIELDS>': this field always matters
"#]];
    assert_table(table, |arguments| dir.run(arguments).error());
}

#[test]
fn init_hint_needs_a_plausible_initial_value() {
    let operation = |f, value| format!("0 :invoke :{f} {value}\n0 :ok :{f} {value}\n");
    history(operation("write", "1") + &operation("read", "0")).check("history", 1);
    for (text, advice) in [
        (operation("read", "0") + &operation("write", "0"), "--init 0"),
        (operation("cas", "[:a :b]"), "--init :a"),
        (operation("get", "\"a\""), "--model register --init \"a\""),
    ] {
        let note = history(&text).run("history").stderr.replace('\'', "");
        assert!(note.ends_with(&format!("pass {advice}\n")), "{note}");
        history(&text).check(&format!("{advice} history"), 0);
    }
}

#[test]
fn init_does_not_apply_to_a_kv_history() {
    let dir = history("0 :invoke :get nil\n0 :ok :get nil");
    assert!(dir.run("--init \"a\" history").error().contains("--init is for registers"));
    dir.check("--init \"a\" --model register history", 1);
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
        history([writer, reader].concat().concat()).check("--page page.html history", status);
    }
}

#[test]
fn encodings_line_ends_colours_and_log_prefixes_are_accepted() {
    let text = EDN_HISTORY.replace("FOUND", "2").replace(":ok", "\x1b[32m:ok\x1b[0m");
    let lines = text.lines().map(|line| format!("jepsen-1  | 2024-01-31T23:59:59Z {line}\r\n"));
    let log = history(utf16(&format!("\u{feff}{}", String::from_iter(lines))));
    assert_eq!(log.counts("history", 1).0, 3);
    let windows = history(format!("\u{feff}{}", STALE_READ.replace('\n', "\r\n")));
    assert_eq!(windows.counts("history", 1), (4, 1));
    let one = history("0 :invoke :put \"\"\r0 :ok :put \"\"\r").check("history", 0);
    assert!(one.contains(" 1 operation, ") && windows.run("history").stderr.is_empty(), "{one}");
}

#[test]
fn dash_is_the_standard_input() {
    let dir = history(STALE_READ);
    let output = dir.porcupine("-").stdin(File::open(dir.path("history")).unwrap()).run();
    output.assert(1, &["-: ", " 4 "]);
    assert_snapshot(&output.stdout, str!["-: NOT linearizable: 4 operations, [TIME] ms"]);
}

#[test]
fn an_ambiguous_history_is_not_decided_and_others_get_their_verdicts() {
    for (first, second, invoked) in
        [("[1 nil]", "[2 5]", "[1 nil]"), ("[[1 1] 2]", "[[1 2] 4]", "nil")]
    {
        let dir = history(format!(
            "0 :invoke :write {first}\n0 :ok :write {first}\n0 :invoke :write {second}\n\
             0 :ok :write {second}\n0 :invoke :read {invoked}\n0 :ok :read {first}"
        ));
        dir.check("--independent history", 0);
        dir.check("--one-register history", 1);
        dir.run("history").exits(2);
        dir.write("good", "0 :invoke :read nil\n0 :ok :read nil");
        dir.write("bad", STALE_READ);
        let sums = ": 1 linearizable, 1 NOT linearizable, 1 not decided\n";
        dir.run("good history bad").assert(1, &[sums]);
    }
}

#[test]
fn the_argument_of_a_read_is_never_ignored() {
    let put = "0 :invoke :put [\"x\" \"a\"]\n0 :ok :put [\"x\" \"a\"]\n";
    for (argument, found) in
        [("\"x\"", "\"a\""), ("\"x\"", "[\"y\" \"x\"]"), ("[\"x\" 1]", "[\"x\" 2]")]
    {
        let dir = history(format!("{put}0 :invoke :get {argument}\n0 :ok :get {found}"));
        let error = "history:3: this :get has the argument ";
        dir.run("--model register history").assert_stderr(2, &[error]);
    }
}

#[test]
fn a_verdict_does_not_rest_on_guessed_keys() {
    let with_read = |invoked: &str, found: &str| {
        history(format!(
            "0 :invoke :write [1 2]\n0 :ok :write [1 2]\n0 :invoke :write [3 4]\n\
             0 :ok :write [3 4]\n0 :invoke :read {invoked}\n0 :ok :read {found}"
        ))
    };
    // Jepsen's independent registers, and two histories for which both readings agree.
    with_read("[1 nil]", "[1 2]").check("history", 0);
    with_read("nil", "[3 4]").check("history", 0);
    with_read("nil", "[3 2]").check("history", 1);
    // Knossos copies the result of a read into its call.
    for invoked in ["nil", "[1 2]"] {
        let dir = with_read(invoked, "[1 2]");
        dir.check("--independent history", 0);
        dir.check("--one-register history", 1);
        let output = dir.run("--json --page page.html history").exits(2);
        assert!(!output.stdout.contains("\"ok\"") && !dir.has("page.html"));
        let snapshot = str![
            "history: the history is linearizable if each value is [key value], but NOT linearizable if one register holds these pairs: pass --independent or --one-register"
        ];
        assert_snapshot(&output.stderr, snapshot);
    }
    let dir = history("0 :invoke :read nil\n0 :ok :read [1 2]");
    let output = dir.porcupine("history --init").arg("[1 2]").run();
    output.assert_stderr(2, &["is NOT linearizable if each value is"]);
}

#[test]
fn message_about_a_long_line_is_short() {
    let line = format!("{{:process {}}}", "9".repeat(1_000_000));
    assert!(history(line).run("history").error().len() < 300);
}

#[test]
fn a_file_without_operations_is_an_error_and_gets_no_page() {
    for dir in ["", "\u{feff}", " \r\n\n"].map(history) {
        for model in ["", "--model kv", "--model register"] {
            let error = dir.run(&format!("{model} --page page.html history")).error();
            assert!(!dir.has("page.html"));
            let snapshot = str![
                "porcupine: history:1: the file has no operations, so there is nothing to check"
            ];
            assert_snapshot(&error, snapshot);
        }
    }
}

#[cfg(unix)]
#[test]
fn invalid_arguments_and_files_print_one_line_and_replace_no_history() {
    let dir = history(STALE_READ);
    let write = b"0 :invoke :write 1\n0 :ok :write 1\n".as_slice();
    dir.write("half-utf16", [write, &utf16("0 :invoke :read nil\n0 :ok :read 2\n")].concat());
    dir.write("tar", [b"a.log\0\0ustar  \0", write].concat());
    dir.write("bad-utf16", [&utf16("\u{feff}0 :invoke :write \"a")[..], b"\0\xd8\"\0"].concat());
    dir.write("bad-utf8", [STALE_READ.as_bytes(), b"INFO \xff\n"].concat());
    File::create(dir.path("huge")).unwrap().set_len(1_000_000_001).unwrap();
    std::fs::hard_link(dir.path("history"), dir.path("link")).unwrap();
    std::os::unix::fs::symlink("history", dir.path("symlink")).unwrap();
    let table = str![[r#"
=> porcupine: the following required arguments were not provided: <FILES>...; Usage: porcupine <FILES>...
--model queue history => porcupine: invalid value 'queue' for '--model <MODEL>': expected register or kv
--timeout -1 history => porcupine: invalid value '-1' for '--timeout <TIME>': expected seconds or a time with units, such as 1.5, 45s or 1m30s
--init [ history => porcupine: --init: `[` is not one value of EDN
none => porcupine: none: cannot be read: No such file or directory (os error 2)
. => porcupine: .: cannot be read: Is a directory (os error 21)
huge => porcupine: huge: cannot be read: the file is larger than the limit of 1000 MB
half-utf16 => porcupine: half-utf16:3: the line has a NUL byte: unpack or convert the file to UTF-8
tar => porcupine: tar:1: the line has a NUL byte: unpack or convert the file to UTF-8
bad-utf16 => porcupine: bad-utf16: cannot be read: the text is not valid UTF-16
bad-utf8 => porcupine: bad-utf8:9: the line is not UTF-8
--page p history history => porcupine: --page shows one history: name one file
--page . history => porcupine: .: cannot be written: Is a directory (os error 21)
--page none/page.html history => porcupine: none/page.html: cannot be written: No such file or directory (os error 2)
--page ./history history => porcupine: --page would replace the history: name another file
--page link history => porcupine: --page would replace the history: name another file
--page symlink history => porcupine: --page is a symbolic link: name the file itself
"#]];
    assert_table(table, |arguments| dir.run(arguments).error());
    assert_eq!(dir.read("history"), STALE_READ);
    // The status does not show which fault was found, or where.
    for (arguments, cause) in [
        ("half-utf16", " half-utf16:3: "),
        ("tar", " tar:1: "),
        ("bad-utf8", " bad-utf8:9: "),
        ("bad-utf16", "UTF-16"),
        ("huge", "1000 MB"),
        ("--page symlink history", "link"),
    ] {
        dir.run(arguments).assert_stderr(2, &[cause]);
    }
}

#[cfg(target_os = "linux")]
#[test]
fn full_disk_fails_and_closed_pipe_does_not() {
    let dir = history(STALE_READ);
    let closed_pipe = || std::io::pipe().unwrap().1;
    assert_eq!(dir.porcupine("history").stdout(closed_pipe()).exits(1).stderr, "");
    for arguments in ["missing", "--no-such-option"] {
        dir.porcupine(arguments).stderr(common::full_disk()).exits(2);
        dir.porcupine(arguments).stderr(closed_pipe()).exits(2);
    }
    let error = dir.porcupine("history").stdout(common::full_disk()).run().error();
    let snapshot =
        str!["porcupine: the output cannot be written: No space left on device (os error 28)"];
    assert_snapshot(&error, snapshot);
}

#[test]
fn control_characters_of_the_input_are_escaped() {
    let dir = history("{\"a\x1b[2J\": }\n");
    let line = dir.run("history").error();
    assert!(!line.contains(char::is_control), "{line:?}");
    dir.rename("history", "h\x1b[2J");
    assert!(dir.run("h\x1b[2J").error().starts_with("porcupine: h\\x1b[2J:1: "));
}

/// Add to these lines, but never change one: users have them in their scripts.
#[test]
fn the_command_lines_of_the_releases_work() {
    for line in [
        "history history",
        "--model register --page page.html history",
        "--full --no-partition --steps 1000 --memory 10 --timeout 60.5 --json history",
        "--init -1 --counts history",
    ] {
        history(STALE_READ).check(line, 1);
    }
}

/// Each file is a `history.edn` from a bundle. The first, of ec1a568, is only the beginning.
#[test]
fn the_history_of_a_release_is_read() {
    for (text, counts) in [
        (include_str!("releases/history.edn"), (44, 4)),
        (include_str!("releases/5b7197e4.edn"), (2, 1)),
    ] {
        history(text).check("history", 1);
        assert_eq!(history(text).counts("history", 1), counts);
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
            let dir = history(history_with_lost_reads(found, pause));
            for option in ["--model=register", "--model=kv", "--no-partition", "--full"] {
                dir.run(&format!("--steps=200 {option} history")).exits(status);
            }
        }
    }
}
