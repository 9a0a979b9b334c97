//! Tests searching the steps of a run, as `lab grep` does.

use record::step::{Step, What};
use record::story::Story;
use story::{Query, Search, Steps, TraceSummary};

fn search(words: &str) -> Search {
    Search::new(Query::new(words, None, false), 9_000_000_000, str::to_owned)
}

fn add(search: &mut Search, thread: u64, server: Option<u64>, what: What<'_>) {
    search.take(&Step { t: 7_000_000, thread, name: "client", server, site: None, what });
}

#[test]
fn words_match_as_typed_or_as_copied_from_a_report() {
    let text = r#"S12 → Put id=123456789067405, value="x 1 y" (src/a.rs:30)"#;
    let found =
        ["…67405", "123456789067405", "id=…67405, ..", "→ Put", "->", "(a.rs:30)", "\"x 1\""];
    let missed = ["S1", "Put Get", "0.007", "\"1 x\"", "a.rs:3"];
    for words in found.iter().chain(&missed) {
        let mut search = search(words);
        add(&mut search, 0, None, What::Action { text });
        assert_eq!(
            search.into_matches(true).into_lines().len() == 2,
            found.contains(words),
            "{words}"
        );
    }
}

#[test]
fn the_rust_name_of_an_rpc_finds_its_steps() {
    for (method, words, is_found) in [
        ("Raft.AppendEntries", "append_entries", true),
        ("Raft.AppendEntries", r#""append_entries op""#, true),
        ("Raft.AppendEntries", "entries", false),
        ("Raft.AppendEntries", "request_vote", false),
        ("Raft.AppendEntries", "_", false),
        ("Raft.RequestVote", "vote_", false),
        ("Db.Get", "get", true),
        ("Db.Get", r#""get op""#, true),
        ("Db.Get", "put", false),
    ] {
        let mut search = search(words);
        add(&mut search, 0, None, What::Call { message: 1, method, arguments: r#"{"op":"Put"}"# });
        assert_eq!(search.into_matches(true).into_lines().len() == 2, is_found, "{words}");
    }
}

#[test]
fn an_unclosed_quote_belongs_to_its_word() {
    for words in [r#"value="x Put"#, r#"value="x key="k"#, r#"y" "client 1""#] {
        let mut search = search(words);
        add(&mut search, 0, None, What::Action { text: r#"client 1 Put key="k", value="x y""# });
        assert_eq!(search.into_matches(true).into_lines().len(), 2, "{words}");
    }
}

#[test]
fn a_long_line_keeps_its_match() {
    let mut search = search("needle");
    add(&mut search, 0, None, What::Action { text: &format!("{0}needle{0}", "é".repeat(3000)) });
    let line = &search.into_matches(true).into_lines()[1];
    assert!(line.contains("éneedleé") && line.len() < 700, "{line}");
}

#[test]
fn a_long_run_keeps_its_numbers_its_slow_replies_and_its_late_copies() {
    let method = "Db.Ask";
    let mut search = search("Ask");
    let deliver = |search: &mut Search, call: u64, message: u64| {
        let arguments = &message.to_string();
        add(search, 2 * call, None, What::Send { call, end: None, to: Some(0) });
        add(
            search,
            2 * call,
            None,
            What::Request { call, message: Some(message), method, arguments },
        );
        add(search, 2 * call + 1, Some(0), What::Deliver { call });
    };
    let reply = |search: &mut Search, call: u64| {
        add(search, 2 * call + 1, Some(0), What::Response { call, reply: "true" });
        add(search, 2 * call, None, What::Return { message: call, reply: Some("true") });
    };
    for message in 1..=25_000 {
        let arguments = &message.to_string();
        add(&mut search, 2 * message, None, What::Call { message, method, arguments });
        deliver(&mut search, message, message);
        if message != 2 {
            reply(&mut search, message);
        }
    }
    reply(&mut search, 2);
    deliver(&mut search, 25_001, 3);
    let lines = search.into_matches(true).into_lines();
    assert_eq!(lines[0], "25001 matches in the 25001 steps until 9.000 s:");
    assert_eq!(lines[2], "     2   0.007 client → S0 Ask 2 ⇒ true");
    assert!(lines[16].starts_with("... 24971 more"), "{lines:#?}");
    assert_eq!(lines[30], " 25000   0.007 client → S0 Ask 25000 ⇒ true");
    assert!(lines[31].contains("Ask 3 (the network's duplicate"), "{lines:#?}");
}

#[test]
fn details_can_be_skipped() {
    for keeps_details in [true, false] {
        let mut steps = Steps::until(9).with_details(keeps_details);
        let what = What::Detail { text: "a detail" };
        steps.take(&Step { t: 0, thread: 0, name: "main", server: None, site: None, what });
        let lines = TraceSummary::of_account(Story::default(), steps).all_steps(str::to_owned);
        assert_eq!(lines.contains("a detail"), keeps_details);
    }
}
