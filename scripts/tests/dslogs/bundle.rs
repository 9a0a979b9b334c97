//! Tests dslogs on bundles of failed runs, and `--command`, which follows one log entry.

use std::path::Path;

use crate::common::{CommandExt, Folder, assert_snapshot, str};
use crate::{dslogs, stdout_of};

/// A run in which a leader crashes and its entry is lost.
const LOG: &str = "\
seed 0x2a (virtual clock)
002000 TEST S2 disconnect
002345 LOG1 S0 starts #7 in T3
002345 LOG1 S0 sends #7 to S1
002345 LOG1 S0 sends #7 to S2
002400 TEST S0 crash
009123 LOG1 S1 starts #7 in T4
009123 LOG1 S1 sends #7..#8 to S2
009130 LOG2 S2 saves #7..#8
009138 CMIT S1 commits #5..#8
009140 CMIT S1 applies #7
009500 TEST S0 connect
panic: whatever
";

const TRACE: &str = r##"{"t":234500100,"thread":1,"server":0,"kind":"start","index":7,"term":3}
{"t":234510200,"thread":1,"name":"S0","server":0,"kind":"send","to":1,"site":"a.rs:1"}
{"t":234523400,"thread":1,"server":0,"kind":"append","to":1,"prev":6,"first":7,"last":7,"commit":6}
{"t":234524400,"thread":1,"name":"S0","server":0,"kind":"append","to":1,"prev":7,"commit":6}
{"t":235000000,"thread":0,"name":"main","server":null,"kind":"disconnect","peer":3,"site":"a.rs:1"}
{"t":235623400,"thread":2,"name":"S1","server":1,"kind":"save","first":7,"last":7}
{"t":236000000,"thread":1,"name":"S0","server":0,"kind":"commit","index":9,"term":3}
{"t":236001000,"thread":1,"name":"S0 applier","server":0,"kind":"apply","index":7,"term":3}
{"t":2360010"##;

/// Creates a bundle like that of a failed test, and the link `latest`.
fn write_bundle(trace: bool) -> Folder {
    let about = r#"{"format":1,"package":"raft","test":"a::lost_2B","title":"Test (2B): lost",
        "seed":"0x2a","clock":"virtual","verdict":"failed","message":"one(7) \u001b[2J",
        "place":"a.rs:1:2","thread":"'main' #0","time_s":1.0,"virtual_s":1.0,"hash":"0x1",
        "servers":4,"replay":"LAB_SEED=0x2a cargo test -p raft","files":["log.txt"]}"#;
    let out = Folder::new(&[("lost_2B-0x2a/bundle.json", about), ("lost_2B-0x2a/log.txt", LOG)]);
    if trace {
        out.write("lost_2B-0x2a/trace.jsonl", TRACE);
    }
    #[cfg(unix)]
    std::os::unix::fs::symlink("lost_2B-0x2a", out.path("latest")).unwrap();
    #[cfg(windows)]
    out.write("latest", "lost_2B-0x2a");
    out
}

/// The lines above the log, without the first line, which has the age of the bundle.
const HEADER: &str = "
a::lost_2B, seed 0x2a (virtual clock): failed at 1.0000 s in thread 'main' #0
    one(7) \\x1b[2J
    at a.rs:1:2
    LAB_SEED=0x2a cargo test -p raft

";

/// The last line of the log.
const FAILURE: &str = "  1.0000s TEST the test fails: one(7) \\x1b[2J\n";

/// Returns the page for a bundle, without its first line, which names the bundle.
fn bundle_output(folder: &Path, args: &[&str]) -> String {
    let page = stdout_of(&[&[folder.to_str().unwrap()], args].concat(), "");
    let (first, rest) = page.split_once('\n').expect("the page has lines");
    assert!(first.contains("/lost_2B-0x2a, ") && first.ends_with(" old"), "{first}");
    rest.to_owned()
}

#[test]
fn a_bundle_is_shown_as_header_and_log() {
    let out = write_bundle(false);
    let log = stdout_of(&["-j", "CMIT"], LOG);
    for folder in [&out.root, &out.path("latest"), &out.path("lost_2B-0x2a")] {
        assert_eq!(bundle_output(folder, &["-j", "CMIT"]), format!("{HEADER}{log}{FAILURE}"));
    }
}

#[test]
fn latest_is_found_in_the_newest_folder_here() {
    let (here, out) = (Folder::new(&[]), write_bundle(false));
    std::fs::rename(&out.root, here.path("20240131_235959")).unwrap();
    dslogs(&["latest"], "").current_dir(&here.root).run().assert(0, &[HEADER]);
}

#[test]
fn an_entry_is_followed_through_a_log() {
    let expected = "\
seed 0x2a (virtual clock)
entry #7 on 3 servers; time in s, gap in ms

     time        gap  S0          S1          S2
   0.2345             starts in
                      T3
   0.2345       +0.0  sends to S1
                      S2
   0.2400       +5.5  S0 crash
   0.9123     +672.3              starts in
                                  T4
   0.9123       +0.0              sends to S2
   0.9130       +0.7                          saves
   0.9138       +0.8              commits
   0.9140       +0.2              applies

#7 was started 2 times: in T3 by S0, in T4 by S1. Only one of these entries can be committed.
S0 and S2 had #7 and never applied it.
From start to commit: 1.5 ms; to the last apply by S1: 1.7 ms.
";
    assert_eq!(stdout_of(&["--command", "7"], LOG), expected);
    let rows = stdout_of(&["--command", "7", "-j", "LOG2,CMIT", "--from", "0.9135"], LOG);
    assert!(!rows.contains("saves") && !rows.contains("starts in") && rows.contains("commits"));
    assert!(rows.contains("S0 and S2 had #7 and never"), "the findings use hidden lines too");
}

#[test]
fn an_entry_is_followed_through_a_trace() {
    let out = write_bundle(true);
    let expected = format!(
        "{HEADER}\
seed 0x2a (virtual clock)
entry #7 on 4 servers; time in s, gap in ms

       time          gap  S0      S1      S2      S3
   0.234500               starts
                          in T3
   0.234523       +0.023  sends
                          to S1
   0.235000       +0.477  S3 disconnect
   0.235623       +0.623          saves
   0.236000       +0.377  commits
   0.236001       +0.001  applies
                          (T3)

S2 and S3 never had #7.
S1 had #7 and never applied it.
From start to commit: 1.5 ms; to the last apply by S0: 1.5 ms.
"
    );
    assert_eq!(bundle_output(&out.root, &["--command", "7"]), expected);
}

/// A student's Raft records no steps, so the trace has only those that the tests record.
#[test]
fn the_log_completes_the_trace() {
    let out = write_bundle(true);
    let trace = "{\"t\":914010000,\"thread\":1,\"server\":1,\"kind\":\"apply\",\"index\":7}\n";
    out.write("latest/trace.jsonl", trace);
    let log = LOG.to_owned() + "009139 INFO S2 drops #6..#7, why?\n009141 TIMR S2 waits for #7\n";
    out.write("latest/log.txt", log);
    let page = bundle_output(&out.root, &["--command", "7", "--from", "0.9138"]);
    let expected = "\
entry #7 on 4 servers; time in s, gap in ms

       time          gap  S0      S1      S2      S3
   0.913800                       commits
   0.913900       +0.100                  drops
                                          #6..#7,
                                          why?
   0.914010       +0.110          applies
";
    assert!(page.contains(expected), "{page}");
}

#[test]
fn an_entry_in_several_groups_is_followed_in_one() {
    let out = write_bundle(true);
    let names =
        "S0 name=a-0 alive=true\nS1 name=a-1 alive=true\nS2 name=b-0 alive=true\nS3 name=b-1";
    out.write("latest/servers.txt", names);
    let more = "{\"t\":1,\"thread\":1,\"server\":2,\"kind\":\"save\",\"first\":7,\"last\":7}\n";
    out.write("latest/trace.jsonl", more.to_owned() + TRACE);
    let error = dslogs(&["--command", "7"], "").arg(&out.root).run().error();
    assert!(error.ends_with("--group: a (S0 to S1), b (S2 to S3)"), "{error}");
    let snapshot = str![
        "dslogs: [TMP]: several groups have an entry #7; choose one with --group: a (S0 to S1), b (S2 to S3)"
    ];
    assert_snapshot(&error, snapshot);
    let page = bundle_output(&out.root, &["--command", "7", "--group", "b"]);
    let expected = "\
seed 0x2a (virtual clock)
entry #7 of b on 2 servers; time in s, gap in ms

       time          gap  S2               S3
   0.000000               saves

S3 never had #7.
S2 had #7 and never applied it.
";
    assert_eq!(page, format!("{HEADER}{expected}"));
}

#[test]
fn an_entry_without_events_is_an_error() {
    let errors = [LOG, ""].map(|log| dslogs(&["--command", "70"], log).run().error());
    assert!(errors[0].ends_with("#5 to #8"), "{errors:?}");
    let snapshot = str![[r#"
dslogs: the standard input: no events for entry #70, only for #5 to #8
dslogs: the standard input: no events for any entry; run the test with VERBOSE=1
"#]];
    assert_snapshot(&errors.join("\n"), snapshot);
}

#[test]
fn the_error_names_the_file_of_a_bundle_that_cannot_be_read() {
    let export = |format| ["--export", format];
    for (name, args) in [
        ("bundle.json", &[][..]),
        ("log.txt", &[]),
        ("log.txt", &export("timeline")),
        ("trace.jsonl", &export("timeline")),
        ("trace.jsonl", &export("perfetto")),
        ("trace.jsonl", &["--command", "7"]),
        ("servers.txt", &["--command", "7"]),
    ] {
        let out = write_bundle(true);
        // Nobody can read a folder as a file, not even root.
        let _ = std::fs::remove_file(out.path("latest").join(name));
        std::fs::create_dir(out.path("latest").join(name)).unwrap();
        let error = dslogs(args, "").arg(&out.root).exits(2).stderr;
        assert!(error.contains(name) && error.contains("Is a directory"), "{args:?}: {error}");
        assert!(error.contains("cannot be read") && error.lines().count() == 1, "{error}");
    }
}
