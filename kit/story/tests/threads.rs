//! Tests how trace summaries show threads, which the tester's own tests cannot cover.

use record::{FailureKind, Finding};
use story::{Steps, TraceSummary};

/// Summarizes events that are a second apart. Each is a thread number and the other JSON fields.
fn report(events: &[(u64, &str)], finding: &Finding) -> Vec<String> {
    let mut steps = Steps::until(u64::from(u32::MAX) << 8);
    for (second, (thread, fields)) in (1_u64..).zip(events) {
        let t = second * 1_000_000_000;
        let line = format!(r#"{{"t":{t},"thread":{thread},"name":"ticker",{fields}}}"#);
        let event: record::trace::Event = serde_json::from_str(&line).unwrap();
        steps.take(&event.step().unwrap());
    }
    TraceSummary::new(steps, finding).story.steps.into_iter().map(|step| step.text).collect()
}

const SPAWN: (u64, &str) = (0, r#""server":0,"kind":"spawn","child":7"#);

#[test]
fn a_thread_that_outlives_its_server_leads_to_its_own_kill() {
    let wakes = (7, r#""server":0,"kind":"resume","text":"sleep","site":"a.rs:3""#);
    let events = [
        SPAWN,
        wakes,
        (0, r#""kind":"crash","peer":0"#),
        (0, r#""kind":"boot","peer":0"#),
        wakes,
        wakes,
        (0, r#""kind":"kill","peer":0"#),
    ];
    let mut finding = Finding::new(FailureKind::OutlivesKill).servers([0]);
    finding.threads = vec![7];
    let expected = [
        "S0's thread 'ticker' continues after sleep at a.rs:3",
        "S0 crashes",
        "S0's thread 'ticker' continues after sleep at a.rs:3 (after S0 was killed; 2 times, the last at 6.000)",
    ];
    assert_eq!(report(&events, &finding), expected);
}

#[test]
fn only_a_panic_of_the_code_under_test_is_a_step() {
    let events = [SPAWN, (7, r#""server":0,"kind":"panic""#)];
    assert_eq!(report(&events, &Finding::new(FailureKind::Panic)), ["S0's thread 'ticker' panics"]);
    assert_eq!(report(&events, &Finding::new(FailureKind::Violation)), [""; 0]);
}

#[test]
fn a_restart_does_not_get_the_change_of_a_later_thread() {
    let events = [
        (0, r#""server":0,"kind":"state","peer":0,"text":"term=1""#),
        (0, r#""kind":"crash","peer":0"#),
        (0, r#""kind":"boot","peer":0"#),
        (0, r#""kind":"started","peer":0"#),
        (7, r#""server":0,"kind":"state","peer":0,"text":"term=2","site":"a.rs:3""#),
    ];
    let steps = report(&events, &Finding::new(FailureKind::Violation));
    assert_eq!(steps.last().unwrap(), "S0's thread 'ticker' runs at a.rs:3\nS0: term 1 → 2");
}

#[test]
fn a_short_run_includes_the_steps_of_other_servers() {
    let events = [
        (0, r#""server":1,"kind":"state","peer":1,"text":"accepted=Some(1)""#),
        (8, r#""server":1,"kind":"state","peer":1,"text":"accepted=Some(2)","site":"a.rs:3""#),
        (0, r#""kind":"crash","peer":0"#),
    ];
    let steps = report(&events, &Finding::new(FailureKind::Violation).servers([0]));
    assert_eq!(
        steps,
        ["S1's thread 'ticker' runs at a.rs:3\nS1: accepted Some(1) → Some(2)", "S0 crashes"]
    );
}

#[test]
fn a_rejected_value_is_shown_with_its_sender_and_predecessor() {
    let events = [
        SPAWN,
        (8, r#""server":0,"kind":"rendezvous","to":7,"site":"a.rs:3""#),
        (7, r#""server":0,"kind":"action","text":"gets a snapshot""#),
        (9, r#""server":0,"kind":"rendezvous","to":7,"site":"a.rs:5""#),
        (7, r#""server":0,"kind":"action","text":"gets an old command""#),
        (7, r#""server":0,"kind":"failure""#),
    ];
    let expected = [
        "S0: gets a snapshot (from thread #8 at a.rs:3)",
        "S0: gets an old command (from thread #9 at a.rs:5)",
    ];
    assert_eq!(report(&events, &Finding::new(FailureKind::Violation)), expected);
}

#[test]
fn a_restart_has_the_time_of_the_last_save_before_its_crash() {
    let save = (7, r#""server":0,"kind":"persist""#);
    let crash = (0, r#""kind":"crash","peer":0"#);
    let events = [SPAWN, save, crash, save, (0, r#""kind":"boot","peer":0"#)];
    let steps = report(&events, &Finding::new(FailureKind::Violation));
    assert_eq!(steps[1], "S0 restarts after its crash at 3.000; last save at 2.000");
}

#[test]
fn a_short_line_keeps_a_lost_vote_before_lost_counters() {
    let mut steps = Steps::until(9);
    for (count, vote) in [(1, "Some(1)"), (0, "None")] {
        let counters = String::from_iter((0..7).map(|n| format!("long_counter_{n}={count} ")));
        let text = format!("{counters} the_vote_of_this_term={vote}");
        let line = format!(r#"{{"t":1,"thread":1,"kind":"state","peer":0,"text":"{text}"}}"#);
        let event: record::trace::Event = serde_json::from_str(&line).unwrap();
        steps.take(&event.step().unwrap());
    }
    let story = TraceSummary::new(steps, &Finding::new(FailureKind::Violation)).story;
    let brief = &story.steps[0].brief;
    assert!(brief.contains("Some(1) → None") && brief.contains(".."), "{brief}");
}

#[test]
fn a_failed_leader_check_shows_the_call_in_which_a_thread_waits() {
    let call = r#""server":0,"kind":"call","message":1,"text":"R.Beat 4","site":"a.rs:3""#;
    let events = [SPAWN, (7, call), (7, r#""kind":"fault_hit","to":1"#), (0, r#""kind":"panic""#)];
    let mut finding = Finding::new(FailureKind::Violation).servers([0]);
    finding.timed = true;
    let expected =
        "S0 → S1 Beat 4 (its thread still waits in this call at a.rs:3; request has not arrived)";
    assert_eq!(report(&events, &finding), [expected]);
}
