//! Tests the frames that `lab play --web` gets from Raft's scenarios.

mod player;

use player::{frame_after, play};

#[test]
fn a_short_flow_is_a_prefix_of_a_longer_one() {
    let start = "servers 5\nelect S0 by S1 S2\nstart S0 a\npartition S0 S1";
    let (long, _) = play(&format!("{start}\nflow 2s"), Some(1));
    for ms in [5, 20, 45, 300, 615, 1000, 1995] {
        let (mut short, _) = play(&format!("{start}\nflow {ms}ms"), Some(1));
        // Only the last frame of a line numbers the messages.
        assert!(short.pop().unwrap().starts_with(&format!(r#"{{"ms":{ms},"#)));
        assert!(long.starts_with(&short), "{ms} ms");
    }
}

#[test]
fn a_partitioned_leader_loses_its_entry() {
    let split = "elect S0 by S1;partition S0;start S0 a;elect S1 by S2;start S1 b;flow 300ms";
    let stored = r#""log":[{"epoch":1,"text":"a","status":"stored"}]"#;
    let applied = r#""log":[{"epoch":2,"text":"b","status":"applied"}]"#;
    let frame = frame_after(split);
    assert_eq!([stored, applied].map(|log| frame.matches(log).count()), [1, 2], "{frame}");
    let frame = frame_after(&format!("{split};heal;flow 500ms;crash S0"));
    assert_eq!([stored, applied].map(|log| frame.matches(log).count()), [0, 3], "{frame}");
}

#[test]
fn a_server_offers_only_the_actions_that_apply() {
    let frame = frame_after("elect S0 by S1;start S0 a;run 300ms;snapshot S1;pause S1;crash S2");
    for (verb, expected) in [
        ("start", [true, false, false]),
        ("timeout", [false, true, false]),
        ("snapshot", [true, false, false]),
        ("pause", [true, false, false]),
        ("take", [false, true, false]),
        ("resume", [false, true, false]),
        ("crash", [true, true, false]),
        ("restart", [false, false, true]),
    ] {
        let offered = [0, 1, 2].map(|server| frame.contains(&format!("\"{verb} S{server}")));
        assert_eq!(offered, expected, "{verb}: {frame}");
    }
}

#[test]
fn a_paused_service_takes_only_what_the_script_allows() {
    let paused = "elect S0 by S1;pause S1;start S0 a b c;run 300ms";
    // S0 and S2 have applied all three commands.
    for (commands, applied, is_paused) in [
        ("show", 6, true),
        ("take S1", 7, true),
        ("take S1;take S1;run 300ms", 8, true),
        ("take S1;resume S1", 9, false),
        ("take S1;crash S1", 7, false),
        ("restart S1;run 300ms", 9, false),
        ("resume S1;take S1;start S0 d;run 300ms", 11, true),
    ] {
        let frame = frame_after(&format!("{paused};{commands}"));
        assert_eq!(frame.matches(r#""status":"applied""#).count(), applied, "{commands}: {frame}");
        assert_eq!(frame.contains("service paused"), is_paused, "{commands}: {frame}");
    }
}

#[test]
fn a_frame_has_only_the_changed_end_of_a_log() {
    let (frames, _) = play("servers 3\nelect S0 by S1\nstart S0 a b\nstart S0 c", Some(1));
    let end = r#""log_offset":2,"log":[{"epoch":1,"text":"c","status":"stored"}]"#;
    let last = frames.last().unwrap();
    assert!(last.contains(end) && last.contains("c gets index 3 in term 1"), "{last}");
}

#[test]
fn a_saved_script_passes_whichever_command_cannot_be_followed() {
    for commands in [
        "deliver 7",
        "drop 7",
        "copy S0 to S1",
        "hold 7",
        "release 7",
        "start S0 a",
        "snapshot S0",
        "elect S0 by S1\ntimeout S0",
        "partition S0\nelect S0 by S1",
        "partition S0\nexpect progress",
    ] {
        let (frames, end) = play(&format!("servers 3\nallow refusals\n{commands}"), Some(1));
        assert!(frames.last().unwrap().contains(r#""is_refusal":true"#), "{commands}");
        assert!(end.contains(r#""failure":null"#), "{commands}: {end}");
    }
}

#[test]
fn a_script_that_ends_early_counts_the_checks_that_it_skips() {
    let start = "servers 3\nallow refusals\nexpect S0 not leader\nstart S0 a";
    for (rest, end) in [
        ("show", "accepts commands"),
        ("expect S0 leader", "accepts commands; 1 `expect` line is not checked"),
        ("expect S0 leader\nshow\nexpect progress", "; 2 `expect` lines are not checked"),
    ] {
        let output = player::output(&format!("{start}\n{rest}"), None);
        assert!(output.contains(&format!("{end}\"")), "{output}");
    }
}

#[test]
fn a_failure_has_the_headline_of_its_report() {
    let (frames, end) = play("servers 3\nexpect S1 leader", Some(1));
    assert!(frames.concat().contains(r#""headline":"S1 has the wrong role""#), "{frames:?}");
    assert!(end.contains(r#""report":"f:2: `expect S1 leader`: S1 has the wrong role\n"#), "{end}");
}

#[test]
fn a_refusal_names_the_partition_that_has_lost_its_messages() {
    let (_, end) = play("servers 3\npartition S0\nelect S0 by S1 S2", None);
    assert!(end.contains("become the leader; a partition separates S0 from S1"), "{end}");
}

#[test]
fn a_lost_election_counts_its_voters_only_if_they_are_no_majority() {
    let (_, end) = play("servers 5\nelect S0 by S1", None);
    assert!(end.contains("become the leader; only 2 of 5 servers may vote"), "{end}");
    let newer_log = "servers 3\nelect S1 by S2\nstart S1 a\nreplicate S1 to S2";
    let (_, end) = play(&format!("{newer_log}\nelect S0 by S2"), None);
    assert!(end.contains("S0 does not become the leader") && !end.contains("may vote"), "{end}");
}
