//! Tests the frames that `lab play --web` gets from this lab's scenarios.

#[path = "../../../../../raft/tests/raft/frames/player.rs"]
mod player;

use player::{assert_shows, frame_after};

#[test]
fn an_acceptor_shows_its_promise_and_its_accepted_value_even_after_a_crash() {
    let frame = frame_after("start S0 x;phase S0 with S1;crash S1");
    let proposer = r#"["promised (1, 0)","accepted x as (1, 0)","wants x"]"#;
    assert_shows(&frame, &[proposer, r#"["promised (1, 0)"]"#, "no promise"], &["decided x"]);
}

#[test]
fn a_peer_offers_only_the_actions_that_apply() {
    let frame = frame_after("start S0 x;crash S2");
    assert_shows(
        &frame,
        &["tick S0", "start S1 $"],
        &["start S0", "tick S1", "start S2", "Restart"],
    );
    let frame = frame_after("start S0 x;decide S0 with S1");
    assert_shows(&frame, &["decided x", "start S1 $"], &["wants x", "start S0", "tick S0"]);
}

#[test]
fn only_a_refusal_is_drawn_as_one() {
    let promise = "servers 3\nstart S2 y\nphase S2 with S1";
    let is_rejection = r#""is_rejection":true"#;
    assert_shows(&player::play(promise, Some(1)).0.concat(), &["Promise"], &[is_rejection]);
    let (frames, _) = player::play(&format!("{promise}\nstart S0 x\nphase S0 with S1"), Some(1));
    assert_shows(&frames.concat(), &[is_rejection], &[]);
}

#[test]
fn no_command_delivers_across_a_partition() {
    for (verb, refusal) in [("phase", "separates S0 from S1"), ("decide", "reaches no decision")] {
        let text = format!("servers 3\npartition S0\nstart S0 x\n{verb} S0 with S1 S2");
        let (_, end) = player::play(&text, None);
        assert!(end.contains(refusal), "{end}");
    }
}

/// These scenarios would also pass if they ended before they got to their point.
#[test]
fn the_reference_follows_the_scenarios_that_allow_refusals() {
    for text in [
        include_str!("../../scenarios/accept-without-prepare.scenario"),
        include_str!("../../scenarios/late-accept.scenario"),
    ] {
        let (_, end) = player::play(&text.replace("allow refusals", ""), None);
        assert!(end.contains(r#""failure":null"#), "{end}");
    }
}
