//! Tests `lab play` and a student's own tests, on a Raft with a switch for each seeded bug.

use std::fs;
use std::io::{Read, Seek, Write};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::LazyLock;

use catalog::edition::Edition;
use handout::contents::Handout;

use crate::repo_root;

/// What the student adds to `lib.rs`.
const UNIT_TEST_CODE: &str = r#"
#[test]
fn in_src_2A() {
    tester::test("Test: in src", |_| assert_eq!(1 + 1, 3));
}
"#;

/// What the student adds to `start`.
const FAULTS_INJECTED_IN_START: &str = r#"
eprint!("open line");
if command.ends_with(b"abort") || crate::has_bug("aborts") {
    std::__private::real::process::abort()
}
assert!(!crate::has_bug("panics"), "a planted panic");
while crate::has_bug("spins") {}
if crate::has_bug("unwritten") {
    todo!("2B")
}
"#;

static ROOT: LazyLock<PathBuf> = LazyLock::new(|| {
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join("play");
    let root = folder.join("labs");
    let edition = Edition::of(2023).unwrap();
    let labs = edition.choose(&["raft".to_owned()]).unwrap();
    let items = Handout { edition, labs, solved: vec!["raft"] }.items(repo_root()).unwrap();
    handout::sync::write(&root, &Vec::from_iter(&items)).unwrap();
    fs::create_dir_all(folder.join("bugs")).unwrap();
    fs::copy(repo_root().join("course/bugs/switch.rs"), folder.join("bugs/switch.rs")).unwrap();
    let mut git = Command::new("git");
    git.args(["apply", "-p3"])
        .arg(repo_root().join("course/bugs/rules/raft.patch"))
        .current_dir(&root);
    assert!(git.env("GIT_CEILING_DIRECTORIES", &folder).status().unwrap().success());
    let [lib, raft] = ["lib.rs", "raft.rs"].map(|name| root.join("raft/src").join(name));
    fs::write(&lib, fs::read_to_string(&lib).unwrap() + UNIT_TEST_CODE).unwrap();
    let start = "command: Bytes) -> Option<(u64, u64)> {";
    let noisy = fs::read_to_string(&raft)
        .unwrap()
        .replace(start, &format!("{start}{FAULTS_INJECTED_IN_START}"));
    fs::write(raft, noisy).unwrap();
    root
});

/// Returns a command that runs in the workspace, with this bug.
fn command(program: &str, bug: &str) -> Command {
    let mut command = Command::new(program);
    command.current_dir(&*ROOT).env("SPLIT", bug).env("SCRIPTS_WORKSPACE", &*ROOT);
    command.env("CARGO_TARGET_DIR", ROOT.join("target")).env("COLUMNS", "1000");
    command
}

/// Runs a subcommand of `lab`, or else dstest. Returns its status and all its output.
fn run(arguments: &str, bug: &str, input: &str) -> (i32, String) {
    let mut stdin = tempfile::tempfile().unwrap();
    stdin.write_all(input.as_bytes()).and_then(|()| stdin.rewind()).unwrap();
    let is_lab = ["search", "play", "explain"].iter().any(|name| arguments.starts_with(name));
    let program = if is_lab { env!("CARGO_BIN_EXE_lab") } else { env!("CARGO_BIN_EXE_dstest") };
    let mut command = command(program, bug);
    let output = command.args(arguments.split(' ')).stdin(stdin).output().unwrap();
    let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
    (output.status.code().unwrap(), text)
}

#[track_caller]
fn check((status, text): (i32, String), expected: i32, parts: &[&str]) {
    assert!(status == expected && parts.iter().all(|part| text.contains(part)), "{status}: {text}");
}

#[test]
fn a_scenario_fails_on_its_bug_with_every_seed() {
    for (test, bug) in [
        ("split_vote", "raft-2a:3"),
        ("late_vote", "raft-2a:6"),
        ("election_restriction", "raft-2b:7"),
        ("late_append", "raft-2b:3"),
        ("repeated_append", "raft-2b:3"),
        ("repeated_append", "retry-reads-the-entries"),
        ("kept_vote", "election-after-a-vote"),
        ("restart_after_vote", "raft-2c:2"),
        ("figure_7", "raft-2b:2"),
        ("figure_8", "raft-2b:5"),
        ("figure_8_committed", "raft-2c:1"),
        ("snapshot_replaces_log", "raft-2d:1"),
        ("snapshot_keeps_entries", "raft-2d:6"),
        ("late_snapshot", "raft-2d:5"),
        ("late_snapshot", "old-snapshot-after-a-restart"),
        ("rejected_heartbeats", "raft-2a:20"),
        ("lost_snapshot", "lost-snapshot-counts"),
        ("overtaken_snapshot", "applier-misses-snapshot"),
        ("idle_commit", "accepted-heartbeat-ignored"),
        ("slow_service", "applier-misses-snapshot"),
        ("slow_service", "second-snapshot-is-skipped"),
    ] {
        check(run(&format!("{test}_X -n 20 -o logs/{test}"), bug, ""), 1, &["20 runs, 20 failed"]);
    }
}

#[test]
fn offer_delivers_nothing_to_the_others_if_the_leader_keeps_no_covered_entries() {
    let lines = [
        "servers 3",
        "elect S0 by S1 S2",
        "start S0 a",
        "replicate S0 to S2",
        "elect S2 by S0",
        "start S2 b",
        "replicate S2 to S0 until b",
        "snapshot S2 through a",
        "offer S2 to S1 with S0",
        "expect S0 not applied b",
    ];
    let (status, text) = run("play raft", "", &lines.join("\n"));
    assert!(status == 0 && text.contains("InstallSnapshot") && !text.contains("FAIL"), "{text}");
}

#[test]
fn figure_7_has_the_logs_of_the_paper_and_a_timeline() {
    let (status, text) = run("play raft raft/scenarios/figure-7.scenario -o page.html", "", "");
    assert_eq!(status, 0, "{text}");
    let (_, figure) = text.split_once("this is the figure").unwrap();
    let logs = figure.lines().filter_map(|line| line.split_once('│')).take(7);
    let terms = Vec::from_iter(logs.map(|(_, log)| log.replace(|c: char| !c.is_numeric(), "")));
    let paper = "1114455666 111445566 1114 11144556666 111445566677 1114444 11122233333";
    assert_eq!(terms.join(" "), paper);
    assert!(fs::read_to_string(ROOT.join("page.html")).unwrap().contains("Raft.AppendEntries"));
}

#[test]
fn the_prompt_goes_on_after_each_kind_of_mistake() {
    let input = "servers 3\nelect S0 by S1\nstrat S0 a\nstart S0 abort\nstart S0 a\n\
                 replicate S0 to S1\nelect S2 by S1\nexpect S1 applied b\n\
                 expect S1 applied a a\nundo\nlist";
    let parts = [
        "did you mean `start`?",
        "FAIL input:3: the process has ended",
        "    | open line\n",
        "S2 does not become the leader",
        "last reply: S1 → S2 RequestVote reply",
        "the scenario dropped these calls: S2 → S0 RequestVote",
        "error: input:5: no `start` has `b`; did you mean `a`?",
        "expected: a, a\n    found:    a\n",
        "> list\nservers 3\nelect S0 by S1\nstart S0 a\nreplicate S0 to S1\n",
    ];
    check(run("play raft", "", input), 1, &parts);
}

#[test]
fn naming_an_unstarted_command_fails_before_anything_runs() {
    for line in [
        "expect S0 not applied aple",
        "expect S0 applied apple aple",
        "replicate S0 to S1 until aple",
        "snapshot S0 through aple",
        "send S0 aple to S1",
    ] {
        let text = format!("servers 3\nelect S0 by S1\nstart S0 apple pear\n{line}\n");
        let saved = "seed 1 # the numbers of the messages may depend on it\n";
        fs::write(ROOT.join("typo"), saved.to_owned() + &text).unwrap();
        let (status, text) = run("play raft typo", "", "");
        assert!(!text.contains("> servers"), "{text}");
        check((status, text), 2, &["typo:5: no `start` has `aple`; did you mean `apple`?"]);
    }
}

#[test]
fn a_legacy_scenario_plays_up_to_a_check_with_an_unstarted_command() {
    let sample = repo_root().join("scripts/tests/releases/1367befd/saved.scenario");
    let commented = "# my case\n".to_owned() + &fs::read_to_string(sample).unwrap();
    fs::write(ROOT.join("old"), commented).unwrap();
    let parts = ["> expect S1 applied apple", "no `start` has `aple`; did you mean `apple`?"];
    check(run("play raft old -i", "", "save ./old-again"), 1, &parts);
    check(run("play raft old-again", "", ""), 1, &parts);

    check(run("play raft", "", "servers 3\nexpect S0 applied nothing\nsave ./new"), 0, &[]);
    let edited = fs::read_to_string(ROOT.join("new")).unwrap() + "expect S0 not applied x";
    fs::write(ROOT.join("new"), edited).unwrap();
    check(run("play raft new", "", ""), 2, &["new:4: no `start` has `x`"]);
}

#[test]
fn scenarios_from_earlier_releases_still_pass() {
    for (release, name) in [
        ("a4c7f734", "saved"),
        ("a4c7f734", "found"),
        ("5f734aa7", "partition"),
        ("95548709", "pause"),
    ] {
        let sample = repo_root().join(format!("scripts/tests/releases/{release}/{name}.scenario"));
        fs::copy(sample, ROOT.join(format!("old-{name}"))).unwrap();
        check(run(&format!("play raft old-{name}"), "", ""), 0, &["passed with seed 1"]);
    }
}

/// Runs `lab` in a terminal. Each step waits for some output, and then types its input.
fn run_in_pty(arguments: &str, kind: &str, bug: &str, steps: &[(&str, &[u8])]) -> (i32, String) {
    // `script` provides the terminal, which turns the byte 3 into a signal and echoes it as ^C.
    let mut command = command("script", bug);
    command.args(["-qec", &format!(r#"exec "$PROGRAM" {arguments}"#), "/dev/null"]);
    command.env("PROGRAM", env!("CARGO_BIN_EXE_lab")).env("SHELL", "/bin/sh").env("TERM", kind);
    let mut child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
    let mut keys = child.stdin.take().unwrap();
    let mut screen = child.stdout.take().unwrap();
    let mut text = Vec::new();
    for (awaited, typed) in steps {
        let begin = text.len();
        while !text[begin..].ends_with(awaited.as_bytes()) {
            let mut byte = [0];
            screen.read_exact(&mut byte).unwrap_or_else(|_| panic!("{}", text.escape_ascii()));
            text.extend(byte);
        }
        keys.write_all(typed).unwrap();
    }
    screen.read_to_end(&mut text).unwrap();
    (child.wait().unwrap().code().unwrap(), String::from_utf8_lossy(&text).into_owned())
}

#[test]
fn ctrl_c_at_the_prompt_of_a_dumb_terminal_spares_the_next_command() {
    let steps: [(&str, &[u8]); 4] = [
        ("raft> ", b"servers 3\n"),
        ("raft> ", b"\x03"),
        ("^C", b"elect S0 by S1\n"),
        ("raft> ", b"quit\n"),
    ];
    check(run_in_pty("play raft", "dumb", "", &steps), 0, &["S0 leader"]);
}

#[test]
fn a_byte_that_is_not_utf_8_does_not_end_the_prompt() {
    let steps: [(&str, &[u8]); 3] =
        [("raft> ", b"servers 3\n"), ("raft> ", b"start S0 caf\xe9 \n"), ("again", b"quit\n")];
    check(run_in_pty("play raft", "dumb", "", &steps), 0, &["into a file:\r\nservers 3"]);
}

#[test]
fn ctrl_c_keeps_the_script_that_a_search_has_found() {
    let steps: [(&str, &[u8]); 1] = [("shrinking it", b"\x03")];
    let parts = ["# a thread runs or waits without end", "cargo lab play raft"];
    check(run_in_pty("search raft --tries 2 --seed 1", "xterm", "spins", &steps), 1, &parts);
}

#[test]
fn dstest_and_explain_accept_saved_scenarios_and_unit_tests() {
    let bug = "raft-2b:5";
    let played = run("play raft raft/scenarios/figure-8.scenario -i", bug, "save lost");
    check(played, 1, &["FAIL raft/scenarios/figure-8.scenario:23", "mine/lost.scenario"]);
    check(run("my_scenarios my_example -n 2", "", ""), 0, &["4 runs, 0 failed"]);
    check(run("my_scenarios in_src_2A -n 2 -o logs/own", bug, ""), 1, &["4 runs, 4 failed"]);
    check(run("explain raft:my_scenarios --seed 9 --seconds 8", bug, ""), 0, &["Figure 8"]);
    check(run("explain raft:in_src_2A --seed 9 --seconds 4", "", ""), 0, &["left == right"]);
}

#[test]
fn random_sessions_never_panic_and_undo_and_save_reproduce_them() {
    let forms = [
        "tick S?",
        "tick S? 200ms",
        "deliver S? to S?",
        "deliver all",
        "deliver 1?",
        "drop all",
        "copy all",
        "hold S? to S?",
        "release",
        "crash S?",
        "restart S?",
        "run 700ms",
        "timeout S?",
        "elect S? by S?",
        "start S? c?",
        "start S? d?",
        "replicate S? to S?",
        "snapshot S?",
        "offer S? to S?",
        "show",
        "undo",
        "elect by ?",
    ];
    for seed in 1..=5 {
        let mut random = (0..).map(|n| crc32fast::hash(format!("{n} {seed}").as_bytes()) as usize);
        let mut input = "servers 3\nelect S0 by S1\nstart S0 a\nrun 1s\n".to_owned();
        for _ in 0..50 {
            let mut line = forms[random.next().unwrap() % forms.len()].to_owned();
            while line.contains('?') {
                line = line.replacen('?', &(random.next().unwrap() % 3).to_string(), 1);
            }
            input += &(line + "\n");
        }
        input += &format!("save ./{seed}\nrun 1s\nsave ./{seed}\nundo\nsave ./{seed}");
        let (_, mut text) = run(&format!("play raft --seed {seed}"), "", &input);
        let rejections = text.matches("This line is undone").count();
        assert_eq!(text.matches("FAIL").count(), rejections, "{text}");
        text += &run(&format!("play raft {seed}"), "", "").1;
        let traces = Vec::from_iter(text.split(", trace ").skip(1).map(|rest| &rest[..16]));
        let [first, longer, undone, saved] = traces[..] else { panic!("{text}") };
        assert!(first != longer && first == undone && first == saved, "{text}");
    }
}

#[test]
fn a_search_shrinks_a_run_that_panics_aborts_or_spins() {
    for (bug, failure) in [
        ("panics", "# a planted panic\n# at raft/src/raft.rs:"),
        ("aborts", "# the process has ended"),
        ("spins", "# a thread runs or waits without end"),
    ] {
        let path = ROOT.join(bug);
        let _ = fs::remove_file(&path);
        let search = format!("search raft --tries 2 --seed 1 --save ./{bug}");
        let web = format!("cargo lab play raft ./{bug} --web --seed 0x");
        check(run(&search, bug, ""), 1, &[failure, "FAIL ", &web]);
        let script = fs::read_to_string(&path).unwrap();
        let lines = script.lines().filter(|line| !line.starts_with('#'));
        // The seed, the servers, the mark, an election and a start.
        assert!(lines.count() <= 5, "{script}");
        check(run(&format!("play raft {bug}"), "", ""), 0, &["passed with seed"]);
        check(run(&search, bug, ""), 2, &["exists: choose another name"]);
        assert_eq!(fs::read_to_string(&path).unwrap(), script);
    }
}

#[test]
fn a_search_leaves_out_the_parts_that_are_not_written() {
    let search = "search raft --tries 60 --seed 1";
    for seed in 1..=8 {
        let search = format!("search raft --tries 5 --seed {seed}");
        check(
            run(&search, "unwritten", ""),
            0,
            &["proves nothing", "because of a `todo!`: ", "start"],
        );
    }
    check(run(search, "raft-before-2c2", ""), 0, &["None of 60 random scripts"]);
    check(run(search, "unwritten,raft-2a:2", ""), 1, &["Its play"]);
}

#[test]
fn the_summary_suggests_the_search_only_after_a_failure_of_safety() {
    for (bug, is_suggested) in [("raft-2a:3", true), ("no-applier", false)] {
        let mut cargo = command(env!("CARGO"), bug);
        cargo.args(["test", "-p", "raft", "--", "split_vote_X", "basic_agree_2B"]);
        let text = String::from_utf8(cargo.env("LAB_SEED", "1").output().unwrap().stderr).unwrap();
        assert!(text.contains("to run it again"), "{text}");
        assert_eq!(text.contains("cargo lab search raft"), is_suggested, "{text}");
    }
}
