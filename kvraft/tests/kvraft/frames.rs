//! Tests the frames that `lab play --web` gets from this lab's scenarios.

#[path = "../../../raft/tests/raft/frames/player.rs"]
mod player;

use player::{assert_shows, frame_after};

#[test]
fn a_client_shows_its_operation_and_offers_the_next_only_after_the_result() {
    let frame = frame_after("elect S0 by S1;append C0 k a;serve C0 by S0 S1;get C1 k");
    let captions = [r#"["append(\"k\", \"a\")","ok"]"#, r#"["get(\"k\")","no result yet"]"#];
    assert_shows(&frame, &captions, &["no operation"]);
    assert_shows(&frame, &["get C0 k", "put C0 k $", "append C2 k $"], &["C1 k"]);
    assert_shows(&frame, &["tick C1 100ms"], &["tick C0", "crash C"]);
}

#[test]
fn a_server_shows_its_role_and_can_send_only_to_a_running_peer() {
    let frame = frame_after("elect S0 by S1;crash S2");
    assert_shows(&frame, &[r#""leads":true"#, "tick S0 100ms", "until it sends"], &["tick S2"]);
    let frame = frame_after("elect S0 by S1;crash S2;crash S0");
    assert_shows(&frame, &["restart S0"], &[r#""leads":true"#, "until it sends"]);
}

#[test]
fn a_server_shows_the_term_and_the_log_of_its_raft() {
    let frame = frame_after("elect S0 by S1;put C0 k a;serve C0 by S0 S1;put C0 k b;send C0 to S0");
    let log =
        r#"{"epoch":1,"text":"","status":"applied"},{"epoch":1,"text":"","status":"stored"}]"#;
    assert_shows(&frame, &[r#""epoch":1,"caption":["leads term 1""#, r#"["term 0""#, log], &[]);
}

#[test]
fn no_command_delivers_across_a_partition() {
    for (commands, refusal) in [
        ("partition C0\nsend C0 to S0", "a partition separates C0 from S0"),
        ("partition C0\nserve C0 by S0 S1 S2", "a partition separates C0 from S0"),
        ("partition C0 S0\nsend C0 to S0\nreplicate S0 to S1\nserve C0 by S0", "does not return"),
    ] {
        let text = format!("servers 3\nelect S0 by S1\nput C0 k a\n{commands}");
        let (_, end) = player::play(&text, None);
        assert!(end.contains(refusal), "{commands}: {end}");
    }
}

#[test]
fn a_client_that_still_waits_fails_an_expect_that_the_prompt_can_save() {
    let (_, end) = player::play("servers 3\nget C1 k\nexpect C1 got x", None);
    assert!(end.contains("C1 has no result") && !end.contains("no_progress"), "{end}");
}
