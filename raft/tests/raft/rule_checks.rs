//! Tests that each invariant check blames the right step, and accepts unusual but safe steps.
//!
//! A script has steps of three servers. A step is the server and its new view: term, vote, `L` for a
//! leader, the snapshot as `INDEX@TERM`, the terms of the log, and the commit index. Each step is a
//! call with a reply. `restart` comes before the view that a server has after a crash, and `locked`
//! before one that nobody can read. In a step with `failing`, the machine fails after the save.

use std::sync::Arc;

use labrpc::Service;
use labrt::storage::Persister;
use labrt::sync::Mutex;
use tester::faults::{Faults, Kind};
use tester::{ChildTest, Cluster, Context, Net, Setup};

use crate::harness::rules;
use crate::harness::view::View;

/// A server whose view is the text of its latest step.
struct Scripted(Mutex<String>, Arc<Persister>);

impl Scripted {
    fn services(self: &Arc<Self>) -> Vec<Service> {
        let server = Arc::clone(self);
        vec![Service::new("Script").method("Step", move |step: String| {
            let mut state = server.0.lock();
            *state = step;
            server.1.save(vec![0], bytes::Bytes::new());
        })]
    }
}

pub(crate) fn parse_view(step: &str) -> Option<View> {
    if step.contains("locked") {
        return None;
    }
    let field = |start| step.split(' ').find_map(|word| word.strip_prefix(start));
    let number = |text: &str| text.parse::<u64>().expect("the script has a number");
    let snapshot = step.split(' ').find_map(|word| word.split_once('@')).unwrap_or(("0", "0"));
    Some(View {
        term: field('T').map_or(0, number),
        voted_for: field('v').map(|server| number(server) as usize),
        is_leader: field('L').is_some(),
        snapshot_index: number(snapshot.0),
        snapshot_term: number(snapshot.1),
        terms: field('[').unwrap_or("").matches(char::is_numeric).map(number).collect(),
        commit_index: field('c').map_or(0, number),
    })
}

tester::node! {
    struct Node(Scripted) without kill, is_leader;
}

fn play(ctx: &Context, script: &str) {
    let faults = Faults::new(ctx);
    let restored = Arc::new(Mutex::new(String::new()));
    let view = Arc::clone(&restored);
    let make = move |setup: Setup| {
        Node(Arc::new(Scripted(Mutex::new(view.lock().clone()), setup.persister)))
    };
    let cluster = Cluster::new(ctx, 3, Net::Reliable, make);
    cluster.check_rules(rules::for_servers(3), |node| parse_view(&node.0.0.try_lock()?));
    let clerk = cluster.clerk_ends();
    clerk.connect(0..3);
    for step in script.split("; ") {
        let server = step[1..2].parse().expect("a step begins with its server");
        if step.contains("restart") {
            step.clone_into(&mut restored.lock());
            cluster.restart(server);
        } else if step.contains("failing") {
            faults.set([Kind::CrashAfterSave.of(server)]);
            clerk.ends()[server].call::<_, ()>("Script.Step", step);
            faults.calm();
        } else {
            clerk.ends()[server].call::<_, ()>("Script.Step", step).expect("a reply");
        }
    }
}

/// Defines a test with a script, and the texts that its report must have. Without texts it passes.
macro_rules! script {
    ($name:ident: $($steps:expr),+ => $($text:literal),*) => {
        #[test]
        fn $name() {
            let run = || tester::test("Test: a script", |ctx| play(ctx, &[$($steps),+].join("; ")));
            let Some(output) = ChildTest::new().run(run) else { return };
            let texts: &[&str] = &[$($text),*];
            assert_eq!(output.passed(), texts.is_empty(), "{}", output.stderr);
            assert!(!output.stderr.contains("impossible"), "{}", output.stderr);
            output.assert_contains(texts);
        }
    };
}

/// S0 leads term 1 with the vote of S1, and both have two entries.
const FIRST: &str = "S0 T1 v0; S1 T1 v0; S0 T1 v0 L; S0 T1 v0 L [1,1]; S1 T1 v0 [1,1]";

/// Then S1 leads term 2 with the vote of S2.
const SECOND: &str = "S1 T2 v1 [1,1]; S2 T2 v1; S1 T2 v1 L [1,1]";

/// Then S1 adds two entries, and commits the first with S2.
const THIRD: &str = "S1 T2 v1 L [1,1,2,2]; S2 T2 v1 [1,1,2]; S1 T2 v1 L [1,1,2,2] c3";

script!(a_term_falls: "S0 T2", "S0 T1" => "S0 breaks rule 1 of book/src/labs/raft-2a");
script!(a_second_vote: "S0 T1 v0; S2 T1 v2; S1 T1 v0; S1 T1 v2" => "S1 breaks rule 2 of");
script!(a_second_vote_for_itself: "S0 T1 v0; S1 T1 v0; S1 T1 v1" => "S1 votes for itself in term 1, after S0");
script!(a_vote_taken_back: "S0 T1 v0; S2 T1 v2; S1 T1 v0; S1 T1; S1 T1 v2" => "takes back", "vote S0 → none");
script!(a_vote_of_an_old_term: "S0 T1 v0; S1 T2; S1 T2 v0" => "S1 either obeys a wrong request, or breaks rule 5 of");
script!(a_vote_for_an_older_log: FIRST, "S2 T2 v2; S1 T2 v2 [1,1]" => "S1 either obeys a wrong request, or breaks rule 7 of");
script!(a_grown_log_is_still_older: FIRST, "S2 T2 v2; S2 T2 v2 [1]; S1 T2 v2 [1,1]" => "S1 either obeys a wrong request, or breaks rule 7 of", "ends with entry 1 of term 1");
script!(a_log_of_a_later_term_does_not_count: FIRST, "S2 T2 v2; S2 T3; S2 T3 [1,1]; S1 T2 v2 [1,1]" => "S1 either obeys a wrong request, or breaks rule 7 of", "ends with entry 0 of term 0");
script!(a_leader_stays_in_a_later_term: FIRST, "S2 T2 v2; S0 T2 L [1,1]" => "S0, the leader of term 1, enters term 2 and still leads (rule 4)");
script!(an_earlier_vote_counts: "S0 T1 v0; S1 T1 v0; S0 T2 v0; S0 T2 v0 L" => "nobody except S0 has voted");
script!(the_own_vote_is_missing: "S0 T1; S1 T1 v0; S0 T1 L" => "its own vote is missing, and nobody except S1 has voted");
script!(a_vote_is_lost: "S0 T1 v0; S1 T1 v0; S1 restart T1" => "S1 breaks rule 1 of book/src/labs/raft-2c");
script!(the_last_save_loses_a_vote: "S0 T1 v0; S1 T1 v0; S1 T2; S1 restart T1" => "without its vote", "term 1 → 2");
script!(the_last_save_loses_an_entry: FIRST, "S1 T1 v0 [1,1] c1; S1 restart T1 v0 [1]" => "without entry 2", "commit 0 → 1");
script!(an_entry_is_lost: FIRST, "S1 restart T1 v0 [1]" => "without entry 2 of term 1, which it has confirmed");
script!(a_leader_removes: FIRST, "S0 T1 v0 L [1]" => "entry 2 of term 1 while it leads");
script!(a_follower_adds: FIRST, "S1 T1 v0 [1,1,1]" => "S1 either obeys a wrong request, or breaks rule 1 of book/src/labs/raft-2b");
script!(logs_differ: FIRST, SECOND, "S1 T2 v1 L [1,1,2]; S2 T2 v1 [1,2]" => "S2 either obeys a wrong request, or breaks rule 2 of");
script!(a_late_request_shortens: FIRST, "S1 T1 v0 [1]" => "S1 either obeys a wrong request, or breaks rule 3 of");
script!(a_snapshot_drops_entries: FIRST, "S0 T1 v0 L [1,1] c1; S1 T1 v0 1@1 c1" => "S1 either obeys a wrong request, or breaks rule 6 of book/src/labs/raft-2d");
script!(a_snapshot_goes_back: FIRST, "S0 T1 v0 L 2@1 c2; S2 T1 2@1 c2; S2 T1 1@1 c1" => "S2 breaks rule 5 of");
script!(a_snapshot_has_another_term: FIRST, "S0 T1 v0 L [1,1] c2; S2 T2 2@2 c2" => "is of term 1");
script!(a_minority_commits: FIRST, "S0 T1 v0 L [1,1,1] c3" => "only in the log of S0");
script!(an_old_term_commits: FIRST, SECOND, "S1 T2 v1 L [1,1] c2" => "Figure 8");
script!(a_follower_commits: FIRST, SECOND, "S0 T2 [1,1]; S0 T2 [1,1] c2" => "S0 either obeys a wrong request, or breaks rule 6 of");
script!(a_vote_is_cleared: "S0 T1 v0; S1 T1 v0; S1 T1" => "S1 breaks rule 2 of", "stays in term 1");
script!(a_crash_hides_the_clearing: "S0 T1 v0; S1 T1 v0; S1 failing T1; S1 restart T1" => "S1 breaks rule 2 of");
script!(a_leader_clears_its_vote: "S0 T1 v0; S1 T1 v0; S0 T1 v0 L; S0 T1" => "S0 breaks rule 2 of");
script!(a_voter_stays_behind: "S0 T1 v0; S1 T0 v0; S0 T1 v0 L" => "S1 either obeys a wrong request, or breaks rule 4 of");
script!(a_second_vote_stays_behind: "S0 T1 v0; S1 T1 v0; S2 T2 v2; S1 T1 v2" => "S1 either obeys a wrong request, or breaks rule 4 of");
script!(a_follower_stays_behind: FIRST, "S2 T0 [1]" => "S2 either obeys a wrong request, or breaks rule 4 of");
script!(a_vote_is_not_stored: "S0 T1 v0; S1 T1; S0 T1 v0 L" => "S0 either obeys a wrong message, or breaks rule 3 of");
script!(an_entry_is_not_stored: FIRST, "S0 T1 v0 L [1,1,1]; S1 T1 v0 [1,1]; S0 T1 v0 L [1,1,1] c3" => "S0 either obeys a wrong message, or breaks rule 5 of");
script!(an_earlier_leader_is_accepted: FIRST, "S0 T1 v0 L [1,1,1]", SECOND, "S1 T2 v1 L [1,1,2]; S1 T2 v1 [1,1,1]" => "\n    S1 is in term 2, but replaces entry 3");
script!(a_locked_view_hides_a_wrong_commit: FIRST, "S2 locked; S0 T1 v0 L [1,1,1] c3", SECOND, THIRD => "\n    S1 commits entry 3 of term 2", "S0 commits up to entry 3 in term 1");
script!(a_restart_loses_a_committed_entry: FIRST, "S2 locked; S0 T1 v0 L [1,1,1] c3; S0 restart T1 v0 [1,1]", SECOND, THIRD => "S1 commits entry 3 of term 2", "S0 restarts without entry 3");
script!(a_follower_obeys_after_a_wrong_commit: FIRST, "S2 locked; S0 T1 v0 L [1,1,1] c3", SECOND, "S1 T2 v1 L [1,1,2]; S0 T2 [1,1,2] c3" => "\n    S0 removes the committed entry 3", "S0 commits up to entry 3");
script!(a_follower_commits_a_stale_entry: FIRST, "S0 T1 v0 L [1,1,1]", SECOND, THIRD, "S0 T2 [1,1,1] c3" => "\n    S0 commits entry 3 of term 1", "hint: its leader does not have");
script!(a_deposed_leader_commits_alone: FIRST, "S0 T1 v0 L [1,1,1]", SECOND, THIRD, "S0 T1 v0 L [1,1,1] c3" => "S0 either obeys a wrong message, or breaks rule 5 of");
script!(committed_entries_are_cut_off: FIRST, "S0 T1 v0 L [1,1] c2; S1 T1 v0 [1,1] c2; S1 T1 v0 [1] c2" => "S1 either obeys a wrong request, or breaks rule 3 of book/src/labs/raft-2b");
script!(a_view_lacks_its_snapshot: FIRST, "S0 T1 v0 L [1,1] c2; S0 T1 v0 L c2" => "hint: the view itself may be wrong");
script!(a_follower_commits_beyond_its_log: FIRST, "S0 T1 v0 L [1,1] c2; S2 T1 c2" => "S2 either obeys a wrong request, or breaks rule 6 of");
script!(a_leader_commits_beyond_its_log: FIRST, "S0 T1 v0 L [1,1] c99999999999" => "S0 breaks rule 5 of");
script!(a_restart_commits_beyond_the_log: "S0 restart T1 c1" => "S0 breaks rule 3 of book/src/labs/raft-2c");
script!(a_snapshot_keeps_wrong_entries: FIRST, "S0 T1 v0 L [1,1,1,1]", SECOND, THIRD, "S0 T2 3@2 [1] c3" => "S0 breaks rule 9 of book/src/labs/raft-2d");

script!(entries_may_come_with_a_snapshot: FIRST, "S0 T1 v0 L [1,1,1,1]", SECOND, THIRD, "S0 T2 3@2 [2] c3" =>);
script!(the_log_of_a_candidate_may_grow: FIRST, "S2 T2 v2; S2 T2 v2 [1,1]; S1 T2 v2 [1,1]" =>);
script!(the_log_of_a_locked_candidate_may_have_grown: FIRST, "S2 T2 v2; S2 locked; S1 T2 v2 [1,1]" =>);
script!(one_step_may_hide_a_second_election: FIRST, "S0 locked; S1 T2 v0 [1,1]; S0 T2 v0 L [1,1]" =>);
script!(a_vote_for_a_loser_may_go: "S0 T1 v0; S2 T1 v2; S1 T1 v2; S2 T1 v0; S0 T1 v0 L; S1 T1" =>);
script!(an_entry_of_the_term_may_replace_the_vote: FIRST, "S1 T1 [1,1]" =>);
script!(a_lost_step_may_do_anything: "S0 T1 v0; S1 T1 v0; S1 failing T1; S1 restart T1 v0" =>);
script!(a_crash_may_hide_a_safe_clearing: FIRST, "S1 failing T1 [1,1]; S1 restart T1 [1,1]" =>);
script!(one_step_may_hide_a_candidacy: "S0 T2 v0; S1 T1 v0" =>);
script!(a_candidate_may_clear_its_vote: FIRST, "S2 T1 v2; S2 T1; S2 T1 v0" =>);
script!(a_candidate_may_vote_for_another: "S0 T1 v0; S1 T1 v1; S1 T1 v0; S0 T1 v0 L" =>);
script!(one_step_may_hide_a_vote: "S0 T1 v0; S1 T2; S0 T1 v0 L" =>);
script!(a_locked_server_may_have_voted: "S0 T1 v0; S1 locked; S0 T1 v0 L; S0 T1 v0 L [1] c1" =>);
script!(a_leader_may_save_its_own_entries_late: FIRST, "S0 T1 v0 L [1,1,1]; S0 restart T1 v0 [1,1]" =>);
script!(what_all_have_may_be_committed: FIRST, SECOND, "S2 T2 v1 [1,1]; S1 T2 v1 L [1,1] c2" =>);
script!(a_follower_may_count_itself: FIRST, "S1 T1 v0 [1,1] c2" =>);
script!(a_conflict_may_only_shorten: FIRST, "S0 T1 v0 L [1,1,1]", SECOND, "S0 T2 [1,1]" =>);

#[test]
fn the_message_for_tools_also_suspects_the_request() {
    let script = format!("{FIRST}; S1 T1 v0 [1]");
    let run = || tester::test("Test: a script", move |ctx| play(ctx, &script));
    let report = std::env::temp_dir().join(format!("raft-suspects-{}.jsonl", std::process::id()));
    let Some(_) = ChildTest::new().env("LAB_REPORT", &report).run(run) else { return };
    let line = std::fs::read_to_string(&report).unwrap();
    std::fs::remove_file(report).unwrap();
    assert!(line.contains("S1 either obeys a wrong request, or breaks rule 3 of"), "{line}");
}
