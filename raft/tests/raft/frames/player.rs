//! Plays scenarios in this test binary as `lab play --web` does. Other labs include this file too.

use std::fs;
use std::path::Path;
use std::process::Command;

/// Returns all that the player prints, with frames from `first_line` on.
pub(super) fn output(text: &str, first_line: Option<usize>) -> String {
    let name = format!("request-{}-{:?}", std::process::id(), labstd::thread::current().id());
    let request = Path::new(env!("CARGO_TARGET_TMPDIR")).join(name);
    fs::write(&request, format!(r#"{{"name": "f", "text": {text:?}, "seed": 1}}"#)).unwrap();
    let mut command = Command::new(std::env::current_exe().unwrap());
    command.args(["my_scenarios", "--nocapture"]).env("SCENARIO_REQUEST", &request);
    command.envs(first_line.map(|line| ("SCENARIO_FRAMES", line.to_string())));
    let output = String::from_utf8(command.output().unwrap().stderr).unwrap();
    fs::remove_file(request).unwrap();
    output
}

/// Returns the JSON of each frame from `first_line` on, and the event that ends the run.
pub(super) fn play(text: &str, first_line: Option<usize>) -> (Vec<String>, String) {
    let output = output(text, first_line);
    let frames = output.lines().filter_map(|line| line.strip_prefix("\u{1e}frame "));
    let end = output.lines().find(|line| line.contains(r#""hash":"#)).expect(&output);
    (frames.map(str::to_owned).collect(), end.to_owned())
}

/// Returns a complete frame with the state after these commands, which have `;` between them.
pub(super) fn frame_after(commands: &str) -> String {
    let text = format!("servers 3;{commands};show").replace(';', "\n");
    play(&text, Some(text.lines().count())).0.remove(0)
}

/// Checks that a frame has all texts of `shown`, and none of `absent`.
#[allow(dead_code, reason = "Raft's tests do not use it")]
#[track_caller]
pub(super) fn assert_shows(frame: &str, shown: &[&str], absent: &[&str]) {
    for text in shown {
        assert!(frame.contains(text), "`{text}` is not in {frame}");
    }
    for text in absent {
        assert!(!frame.contains(text), "`{text}` is in {frame}");
    }
}

#[test]
fn frames_change_no_trace_hash() {
    let mut count = 0;
    for entry in fs::read_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/scenarios")).unwrap() {
        let path = entry.unwrap().path();
        if path.is_file() {
            let text = fs::read_to_string(&path).unwrap() + "partition S0\nflow 500ms\n";
            let (frames, end) = play(&text, Some(1));
            assert!(!frames.is_empty() && end.contains(r#""failure":null"#), "{end}");
            assert_eq!(play(&text, None), (Vec::new(), end), "{}", path.display());
            count += 1;
        }
    }
    assert!(count > 0);
}
