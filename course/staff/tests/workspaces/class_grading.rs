//! Tests grading a whole class, with messy uploads, late students and a broken sandbox.

use std::fs;
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::Path;
use std::process::Command;

use serde_json::Value;

use crate::repo_root;
use crate::submissions::{Submissions, lab};

const QUICK_ARGS: [&str; 5] = ["initial_election_2A", "--seeds", "2", "--real", "0"];

/// The real rand 0.10 has no `thread_rng`. The macros must do without `unsafe`.
const FACADE_ONLY_CODE: &str = "
lazy_static::lazy_static! { static ref ONE: u8 = 1; }
thread_local! { static TWO: u8 = const { 2 }; }
pub fn ordinary(numbers: crossbeam_channel::Receiver<u8>) {
    crossbeam_channel::select! { recv(numbers) -> _ => _ = rand::thread_rng(), default => {} }
}
";

fn points(report: &Value) -> Vec<String> {
    let grades = report["submissions"].as_array().unwrap().iter();
    grades.map(|grade| format!("{} {}", grade["name"].as_str().unwrap(), grade["points"])).collect()
}

#[test]
fn every_entry_gets_a_grade_or_a_reason() {
    let class = Submissions::new();
    let (folder, file) = (class.folder(), |name| class.folder().with_file_name(name));
    class.copy("ann/week 3/labs", "plain/raft");
    class.write("ann/week 3/labs", "raft/src/debug.log", &"x".repeat(2 << 20));
    symlink("ann@laptop.1", folder.join("ann/week 3/labs/raft/src/.#raft.rs")).unwrap();
    let mut tar = Command::new("tar");
    assert!(tar.args(["czf", "bob.tgz", "ann"]).current_dir(&folder).status().unwrap().success());
    class.copy("cy", "starter/raft");
    class.write("", "dan.rar", "Rar!");
    class.write("__MACOSX", "raft/src/._lib.rs", "");
    let run = |more: &[&str], json| {
        let (json, csv) = (file(json), file("grades.csv"));
        let files = ["--json", json.to_str().unwrap(), "--csv", csv.to_str().unwrap()];
        let output = lab(&[more, &files].concat(), |_| {});
        let report = serde_json::from_slice::<Value>(&fs::read(json).unwrap());
        (output.status.code(), report.unwrap_or_else(|_| panic!("{output:?}")))
    };
    let grade = |more: &[&str], json| {
        run(&[&["grade", "--all", folder.to_str().unwrap()], &QUICK_ARGS[..], more].concat(), json)
    };

    let (status, first) = grade(&["--shard", "1/2"], "1.json");
    assert_eq!((status, points(&first).join(", ")), (Some(0), "ann 4.0, cy 0.0".to_owned()));
    assert_eq!(grade(&["--shard", "2/2"], "2.json").0, Some(1), "dan has no grade");
    let parts = [file("1.json"), file("2.json")];
    let (_, all) =
        run(&["merge", parts[0].to_str().unwrap(), parts[1].to_str().unwrap()], "all.json");
    assert_eq!(points(&all), ["ann 4.0", "bob 4.0", "cy 0.0"]);
    let csv = fs::read_to_string(file("grades.csv")).unwrap();
    assert!(csv.contains("\ndan.rar,,,,\"not graded: it cannot be read: it is not a"), "{csv}");

    class.copy("cy", "plain/raft");
    let (_, resumed) = grade(&["--shard", "1/2", "--resume"], "1.json");
    assert_eq!(points(&resumed), ["ann 4.0", "cy 4.0"]);
    let first_run = |report: &Value| report["submissions"][0]["wall_s"].as_f64().unwrap() as f32;
    assert_eq!(first_run(&resumed), first_run(&first), "ann is not graded again");
}

#[test]
fn a_solution_stays_out_of_the_gradebook_and_a_zero_gets_its_reason() {
    let class = Submissions::new();
    for name in ["copied", "own", "typo"] {
        class.copy_with_suffix(name, "plain/raft", "");
    }
    class.copy_with_suffix("reference", "../raft", "");
    class.copy("untouched", "starter/raft");
    class.edit("copied", "raft/src/raft.rs", "\n", "\r\n");
    class.edit("own", "raft/src/raft.rs", "TICK", "PERIOD");
    class.edit("typo", "raft/src/raft.rs", "state.voted_for", "state.voted");
    let folder = class.folder();
    let csv = folder.with_file_name("grades.csv");
    let options = ["grade", "--all", folder.to_str().unwrap(), "--csv", csv.to_str().unwrap()];
    class.write("..", "roster.csv", "ID,Grade\ncopied,1\nown,\nreference,\ntypo,3\nuntouched,\n");
    let roster = folder.with_file_name("roster.csv");
    let output =
        lab(&[&options[..], &QUICK_ARGS].concat(), |lab| _ = lab.arg("--roster").arg(roster));
    assert_eq!(output.status.code(), Some(1), "{output:?}");
    let gradebook = fs::read_to_string(folder.with_file_name("roster-graded.csv")).unwrap();
    assert_eq!(gradebook, "ID,Grade\ncopied,1\nown,4\nreference,\ntypo,3\nuntouched,0\n");
    let [lines, warnings] = [output.stdout, output.stderr].map(|it| String::from_utf8(it).unwrap());
    let note = "raft is the solution that the kit hands out";
    assert!(warnings.contains(&format!("warning: copied: {note}\n")), "{warnings}");
    assert_eq!(warnings.matches(note).count(), 2, "{warnings}");
    assert!(warnings.contains("name the labs that count"), "{warnings}");
    let csv = fs::read_to_string(csv).unwrap();
    assert!(csv.contains(&format!("\ncopied,4,4,4,{note},")), "{csv}");
    assert!(lines.contains(" s; raft does not compile\nuntouched: 0 of 4 points"), "{lines}");
    assert!(lines.contains(" s; initial_election_2A: seed 0x1: "), "{lines}");
}

/// The harness catches `unsaved`. Only a process of its own catches `unread`.
#[test]
fn a_raft_that_keeps_its_state_in_a_static_fails_a_test_of_persistence() {
    let class = Submissions::new();
    let file = "raft/src/raft.rs";
    let memory = "static MEMORY: std::sync::LazyLock<Mutex<[Bytes; 3]>> =
        std::sync::LazyLock::new(Mutex::default);
        /// The interval at which the ticker";
    let save = "self.persister.save(codec::encode(&saved), state.snapshot.clone());";
    class.copy("honest", "plain/raft");
    for (name, kept) in [("unread", save), ("unsaved", "")] {
        class.copy(name, "plain/raft");
        class.edit(name, file, "/// The interval at which the ticker", memory);
        let store = format!("MEMORY.lock()[self.me] = codec::encode(&saved).into(); {kept}");
        class.edit(name, file, save, &store);
        class.edit(name, file, "= persister.raft_state();", "= MEMORY.lock()[me].clone();");
    }
    let report = class.grade(&["persist_1_2C", "--seeds", "1"]);
    assert_eq!(points(&report), ["honest 5.0", "unread 0.0", "unsaved 0.0"], "{report}");
    for (index, part) in [(1, "LAB_SERVERS=processes"), (2, "3 of 3 servers had saved nothing")] {
        let failures = report["submissions"][index]["tests"][0]["failures"].to_string();
        assert!(failures.contains(part), "{failures}");
    }
}

/// Returns two Rafts with a static: `counter` does not use it, and `memory` restarts from it.
fn rafts_with_statics() -> Submissions {
    let class = Submissions::new();
    let file = "raft/src/raft.rs";
    let start = "/// The interval at which the ticker";
    for (name, kind) in [("counter", "u64"), ("memory", "[Bytes; 5]")] {
        class.copy(name, "plain/raft");
        let item = format!(
            "static MEMORY: std::sync::LazyLock<Mutex<{kind}>> =
            std::sync::LazyLock::new(Mutex::default);\n{start}"
        );
        class.edit(name, file, start, &item);
    }
    let save = "self.persister.save(codec::encode(&saved),";
    let store = format!("MEMORY.lock()[self.me] = codec::encode(&saved).into(); {save}");
    class.edit("memory", file, save, &store);
    class.edit("memory", file, "= persister.raft_state();", "= MEMORY.lock()[me].clone();");
    class
}

/// The first test restarts no server, and has its part's one run in real time. The others get three
/// further runs if they keep failing.
#[test]
fn a_static_earns_no_points_in_any_test_that_restarts_raft() {
    let tests = ["snapshot_basic_3D", "snapshot_all_crash_3D", "snapshot_init_3D"];
    let report = rafts_with_statics().grade(&[&tests[..], &["--year=2026", "--by-rate"]].concat());
    assert_eq!(points(&report), ["counter 12.0", "memory 4.0"], "{report}");
    let runs = [0, 1].map(|at| [0, 1, 2].map(|it| &report["submissions"][at]["tests"][it]["runs"]));
    assert_eq!(runs, [[11, 10, 10], [11, 13, 13]], "{report}");
}

#[test]
fn a_service_that_fails_only_with_processes_is_in_doubt() {
    let class = rafts_with_statics();
    for name in ["counter", "memory"] {
        class.copy(name, "plain/rsm");
    }
    let options = ["rsm:restart_replay_4A", "--year=2026", "--seeds=1"];
    let report = class.grade_with_status(1, &options);
    assert_eq!(report["submissions"][0]["doubts"].to_string(), "[]", "{report}");
    assert_eq!(report["submissions"][1]["doubts"][0]["kind"], "static", "{report}");
    class.grade(&[&options[..], &["--real=0", "--overwrite"]].concat());
}

#[test]
fn a_late_student_joins_the_grades_of_the_class() {
    let class = Submissions::new();
    let options = ["kvsrv:basic_2", "--year=2024", "--seeds=1", "--real=0", "--resume"];
    for (name, more, expected) in [
        ("ann", None, "ann 10.0"),
        ("bob_12_34_a", None, "ann 10.0, bob_12_34_a 10.0"),
        ("bob_LATE_12_35_a", None, "ann 10.0, bob_LATE_12_35_a 10.0"),
        ("bob_12_33_a-1", None, "ann 10.0, bob_LATE_12_35_a 10.0"),
        ("rob_12_36_a", None, "ann 10.0, bob_LATE_12_35_a 10.0, rob_12_36_a 10.0"),
        ("ann", Some("--overwrite"), "ann 10.0"),
    ] {
        class.copy(name, "plain/kvsrv");
        let report = class.grade(&[&options, more.as_slice()].concat());
        assert_eq!(points(&report).join(", "), expected);
        fs::remove_dir_all(class.folder()).unwrap();
    }
}

/// Checks the grader with a script in front of bubblewrap. Returns the status and the messages.
fn check_with_bwrap_shim(script: &str) -> (Option<i32>, String) {
    let folder = tempfile::tempdir().unwrap();
    let (program, search) = (folder.path().join("bwrap"), std::env::var("PATH").unwrap());
    fs::write(
        &program,
        format!("#!/bin/sh\n{script}\nexec \"$(PATH='{search}' command -v bwrap)\" \"$@\"\n"),
    )
    .unwrap();
    fs::set_permissions(&program, PermissionsExt::from_mode(0o755)).unwrap();
    let path = format!("{}:{search}", folder.path().display());
    let output = lab(&[&["check"], &QUICK_ARGS[..]].concat(), |lab| _ = lab.env("PATH", path));
    (output.status.code(), String::from_utf8(output.stderr).unwrap())
}

#[test]
fn a_broken_sandbox_stops_the_grader_and_an_old_one_works() {
    let fails_at =
        |word| format!("case \"$*\" in *{word}*) echo 'bwrap: refused' >&2; exit 1; esac");
    let (status, messages) = check_with_bwrap_shim(&fails_at("--size"));
    assert_eq!(status, Some(0), "{messages}");
    for word in ["--offline", "--exact"] {
        let (status, messages) = check_with_bwrap_shim(&fails_at(word));
        assert_eq!(status, Some(2), "{messages}");
        assert!(
            messages.contains("own solution fails here") && messages.contains("bwrap: refused")
        );
    }
}

#[test]
fn submit_checks_the_rules_and_writes_what_the_grader_reads() {
    let class = Submissions::new();
    let workspace = class.folder().with_file_name("labs");
    let edition = catalog::edition::Edition::of(2023).unwrap();
    let (labs, solved) = (edition.choose(&["raft".to_owned()]).unwrap(), vec!["raft"]);
    let handout = handout::contents::Handout { edition, labs, solved };
    let items = handout.items(repo_root()).unwrap();
    items.iter().try_for_each(|item| item.write(&workspace)).unwrap();
    handout::record::Record::new(&handout, &items, &workspace).unwrap().write(&workspace).unwrap();
    let edit = |name: &str, change: &dyn Fn(String) -> String| {
        let path = workspace.join(name);
        fs::write(&path, change(fs::read_to_string(&path).unwrap())).unwrap();
    };
    edit("raft/Cargo.toml", &|text| {
        text.replace("[dependencies]", "[dependencies]\nreal-lazy-static.workspace = true")
            .replace("rand.workspace = true", "rand = '0.10'")
    });
    let submit = || {
        let mut lab = Command::new(Path::new(env!("CARGO_BIN_EXE_grader")).with_file_name("lab"));
        lab.env("CARGO_PROFILE_DEV_OPT_LEVEL", "0").env("CARGO_PROFILE_DEV_DEBUG", "false");
        let output = lab.args(["submit", "2A"]).env("SCRIPTS_WORKSPACE", &workspace).output();
        output.expect("`cargo test --workspace` has built lab")
    };
    let archive = Path::new("lab2a-handin.zip");
    for (code, rule) in [
        ("pub use real_lazy_static::lazy_static;\n", "`cargo remove -p raft real-lazy-static`\n"),
        (
            "pub use itertools::Itertools;\n",
            "may use only the crates bytes, crossbeam-channel, labrpc, labrt, labstd, lazy_static, \
             log, parking_lot, rand, serde\n",
        ),
        ("pub fn f() { unsafe { std::hint::assert_unchecked(true) } }\n", "must not be unsafe\n"),
    ] {
        edit("raft/src/lib.rs", &|text| text + code);
        let messages = String::from_utf8(submit().stderr).unwrap();
        assert!(messages.ends_with(rule) && !workspace.join(archive).exists(), "{messages}");
        edit("raft/src/lib.rs", &|text| text.replace(code, ""));
    }
    edit("raft/src/lib.rs", &|text| text + FACADE_ONLY_CODE);
    let output = submit();
    assert!(output.status.success(), "{output:?}");
    let messages = String::from_utf8(output.stderr).unwrap();
    assert!(messages.contains("warning: raft/Cargo.toml has the real crate rand, "), "{messages}");
    edit("raft/src/lib.rs", &|text| text + "fn unfinished(");
    let messages = String::from_utf8(submit().stderr).unwrap();
    assert!(messages.contains("lab2a-handin.zip still has your earlier code\n"), "{messages}");
    fs::create_dir_all(class.folder()).unwrap();
    fs::copy(workspace.join(archive), class.folder().join("ann.zip")).unwrap();
    assert_eq!(points(&class.grade_with_status(1, &QUICK_ARGS)), ["ann 4.0"]);
}
