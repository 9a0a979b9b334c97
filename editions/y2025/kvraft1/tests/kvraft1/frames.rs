//! Tests the frames that `lab play --web` gets from this lab's scenarios.

#[path = "../../../../../raft/tests/raft/frames/player.rs"]
mod player;

use player::{assert_shows, frame_after};

#[test]
fn a_client_offers_puts_with_the_versions_that_results_have_shown() {
    let lost = "elect S0 by S1;put C0 k a 0;send C0 to S0;replicate S0 to S1;drop S0 to C0;run 2s";
    let maybe = r#"["put(\"k\", \"a\", 0)","Maybe"]"#;
    assert_shows(&frame_after(lost), &[maybe, "put C0 k $ 0"], &["$ 1"]);
    let frame = frame_after(&format!("{lost};get C1 k;run 1s"));
    assert_shows(&frame, &["a at version 1", "put C0 k $ 1", "put C0 k $ 0"], &["$ 2"]);
    let frame = frame_after(&format!("{lost};put C1 k b 1;run 1s"));
    assert_shows(&frame, &["put C0 k $ 2", "put C0 k $ 1"], &["$ 0"]);
}

#[test]
fn a_wrong_expectation_fails_and_its_frame_has_the_result() {
    let start = "servers 1\nput C0 k a 0\nrun 3s\nget C0 k\nrun 1s";
    for wrong in ["got b", "got a 2", "got b 1", "got Maybe", "waiting"] {
        let (frames, end) = player::play(&format!("{start}\nexpect C0 {wrong}"), Some(6));
        assert!(end.contains("C0 has the wrong result"), "{wrong}: {end}");
        assert_shows(&frames.concat(), &[r#"["get(\"k\")","a at version 1"]"#], &[]);
    }
}
