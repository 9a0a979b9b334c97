//! Tests that the comparison with Figure 2 finds a wrong step, and is silent about usual designs.
//!
//! A script plays three Rafts, and then fails. Its views are written as in `rule_checks`, but a log has
//! no commas.
//!
//! | step | meaning |
//! |---|---|
//! | `S0 T1 v0` | a thread of S0 changes its view |
//! | `S0>S1 Vote 1 0 0 = 1 true, T1 v0, T1 v0 L` | a call with its numbers and its reply; then the new views of S1 and S0, which may be empty |
//! | `loop T1 v0` as the view of S1 | an event loop makes the step; with `late`, it answers before it publishes |
//! | `S0 state`, `S0 start`, `S0 snapshot T1` | the test calls this method; the last one changes the view |
//! | `S0 sleep` | 300 ms pass, and then S0 takes its lock |

use std::sync::Arc;

use bytes::Bytes;
use labrpc::{ClientEnd, Service};
use labrt::channel::{self, Sender};
use labrt::sync::Mutex;
use labrt::thread;
use serde::{Deserialize, Serialize};
use tester::{ChildTest, Context, Factory, Net, Watch, ms};

use crate::harness::Harness;
use crate::harness::node::Peer;
use crate::harness::view::View;
use crate::rule_checks::parse_view;

/// Has the fields of all three calls. A call's numbers fill them in this order.
#[derive(Serialize, Deserialize)]
struct Args {
    term: u64,
    last_index: u64,
    last_term: u64,
    leader_commit: u64,
    entries: Vec<Entry>,
}

#[derive(Serialize, Deserialize)]
struct Entry {
    term: u64,
}

#[derive(Serialize, Deserialize)]
struct Reply {
    term: u64,
    success: bool,
}

#[derive(Clone)]
struct Scripted {
    view: Arc<Mutex<String>>,
    /// The parts of the present step after its `=`.
    results: Arc<Mutex<Vec<String>>>,
    ends: Vec<ClientEnd>,
}

impl Scripted {
    fn change(&self, view: &str) {
        if !view.trim().is_empty() {
            view.clone_into(&mut self.view.lock());
        }
    }

    fn change_in_loop(&self, view: String) {
        let (events_tx, events) = channel::unbounded::<(String, Sender<()>)>();
        let server = self.clone();
        thread::spawn(move || {
            let (view, answer) = events.recv().unwrap();
            if !view.contains("late") {
                server.change(&view);
            }
            answer.send(()).unwrap();
            server.change(&view);
        });
        let (answer_tx, answer) = channel::bounded(1);
        events_tx.send((view, answer_tx)).unwrap();
        answer.recv().unwrap();
    }

    fn handle(&self, _: Args) -> Reply {
        let results = self.results.lock().clone();
        assert!(results[0] != "panic", "the handler panics");
        if results[1].contains("loop") {
            self.change_in_loop(results[1].clone());
        } else {
            self.change(&results[1]);
        }
        let (term, success) = results[0].split_once(' ').unwrap();
        Reply { term: term.parse().unwrap(), success: success.parse().unwrap() }
    }

    fn call(&self, peer: usize, call: &str) {
        let (request, results) = call.split_once(" = ").unwrap();
        let results = Vec::from_iter(results.split(',').map(str::to_owned));
        self.results.lock().clone_from(&results);
        let (method, numbers) = request.split_once(' ').unwrap();
        let mut numbers = numbers.split(' ').map(|number| number.parse().unwrap());
        let [term, last_index, last_term, leader_commit] =
            [(); 4].map(|()| numbers.next().unwrap_or(0));
        let entries = numbers.map(|term| Entry { term }).collect();
        let args = Args { term, last_index, last_term, leader_commit, entries };
        self.ends[peer].call::<_, Reply>(&format!("Raft.{method}"), &args).unwrap();
        self.change(&results[2]);
    }
}

impl Peer for Scripted {
    fn start(&self, _: Bytes) -> Option<(u64, u64)> {
        None
    }

    fn state(&self) -> (u64, bool) {
        (1, false)
    }

    fn snapshot(&self, _: u64, view: Bytes) {
        self.change(str::from_utf8(&view).unwrap());
    }

    fn kill(&self) {}

    fn describe(&self) -> Option<String> {
        None
    }

    fn view(&self) -> Option<View> {
        parse_view(&self.view.try_lock()?)
    }

    fn service(&self) -> Service {
        let mut service = Service::new("Raft");
        for method in ["Vote", "PreVote", "Append", "Snapshot"] {
            let server = self.clone();
            service = service.method(method, move |args| server.handle(args));
        }
        service
    }

    fn watch(&self) -> Watch {
        tester::watch(&self.view)
    }
}

fn play(ctx: &Context, script: &str) {
    let servers = Arc::new(Mutex::new(Vec::new()));
    let made = Arc::clone(&servers);
    let results = Arc::default();
    let first_view = if script.contains("no view") { "locked" } else { "" };
    let make = Factory::new(move |setup, _| -> Arc<dyn Peer> {
        let view = Arc::new(Mutex::new(first_view.to_owned()));
        let server = Scripted { view, results: Arc::clone(&results), ends: setup.ends };
        made.lock().push(server.clone());
        Arc::new(server)
    });
    let harness = Harness::new(ctx, make, 3, Net::Reliable);
    for step in script.split("; ").filter(|step| step.starts_with('S')) {
        let (me, (head, rest)) = (step[1..2].parse().unwrap(), step.split_once(' ').unwrap());
        let server: Scripted = Vec::clone(&servers.lock()).swap_remove(me);
        thread::on_behalf_of(Some(me), || match (head.split_once(">S"), rest) {
            (Some((_, peer)), _) => server.call(peer.parse().unwrap(), rest),
            (None, "state") => _ = harness.cluster().node(me).unwrap().state(),
            (None, "start") => _ = harness.cluster().node(me).unwrap().start(Bytes::from("x")),
            (None, "sleep") => {
                thread::sleep(ms(300));
                server.view.lock().push(' ');
            }
            (None, _) if rest.starts_with("snapshot") => {
                harness.cluster().node(me).unwrap().snapshot(1, Bytes::from(rest.to_owned()));
            }
            (None, _) => server.change(rest),
        });
    }
    tester::fail!(NoEffect, "the script has ended");
}

/// Defines a test with a script, and the texts that its report must have. It has a difference only
/// if a text begins with "s, ", as the end of the difference's time does.
macro_rules! script {
    ($name:ident: $($steps:expr),+ => $($text:literal),*) => {
        #[test]
        fn $name() {
            let run = || tester::test("Test: a script", |ctx| play(ctx, &[$($steps),+].join("; ")));
            let Some(output) = ChildTest::new().env("COLUMNS", "300").run(run) else { return };
            let texts: &[&str] = &[$($text),*];
            output.assert_contains(if texts.is_empty() { &["the script has ended"] } else { texts });
            let differs = texts.iter().any(|text| text.starts_with("s, "));
            assert_eq!(output.stderr.contains("first difference"), differs, "{}", output.stderr);
        }
    };
}

/// S0 leads term 1 with the vote of S1.
const LEADS: &str = "S0 T1 v0; S0>S1 Vote 1 0 0 = 1 true, T1 v0, T1 v0 L";

/// Then it commits one entry with S1.
const COMMITS: &str = "S0 T1 v0 L [1]; S0>S1 Append 1 0 0 0 1 = 1 true, T1 v0 [1], T1 v0 L [1] c1";

script!(a_request_has_a_wrong_field: "S0 T1 v0; S0>S1 Vote 1 0 1 = 1 true, T1 v0," => "s, S0 sends Vote with last_term=1, but its log ends with entry 0 of term 0");
script!(a_panic_does_not_hide_the_request: LEADS, "S0>S1 Append 1 0 1 = panic,," => "the handler panics", "s, S0 sends Append with last_term=1, but its entry 0 has term 0");
script!(a_follower_sends_entries: LEADS, "S1>S2 Append 1 0 0 = 1 true, T1," => "s, S1 sends Append with term=1, but it has not led this term", "(rule 19 of raft-2a.md)");
script!(a_commit_is_never_sent: LEADS, COMMITS, "S0>S1 Append 1 1 1 0 = 1 true,,; S0 sleep; S0>S1 Append 1 1 1 0 = 1 true,," => "s, S0 sends Append with leader_commit=0, but its commit index is 1");
script!(a_matching_request_is_rejected: LEADS, "S0>S1 Append 1 0 0 = 1 false,," => "s, S1 handles Append with term=1 from S0, and its reply has success=false, although the request matches");
script!(a_granted_vote_is_not_stored: "S0 T1 v0; S0>S1 Vote 1 0 0 = 1 true, T1," => "s, S1 handles Vote", "its vote stays none; Figure 2 gives S0");
script!(a_confirmed_entry_is_not_stored: LEADS, "S0 T1 v0 L [1]; S0>S1 Append 1 0 0 0 1 = 1 true,," => "s, S1 handles Append", "its log stays []; Figure 2 gives [#1 of T1]");
script!(a_snapshot_is_not_installed: LEADS, COMMITS, "S0 T1 v0 L 1@1 c1; S0>S2 Snapshot 1 1 1 = 1 true, T1," => "s, S2 handles Snapshot", "index stays 0; Figure 13 gives 1");
script!(a_reply_of_a_later_term_is_ignored: LEADS, "S2 T1 v2; S2 T2 v2; S0>S2 Append 1 0 0 = 2 false,,; S0 sleep" => "s, S0 gets a reply of term 2, but does not enter it within 250 ms");
script!(a_later_term_keeps_the_vote: LEADS, "S2 T1 v2; S2 T2 v2; S0>S2 Append 1 0 0 = 2 false,, T2 v0" => "s, S0 gets a reply of term 2 to Append of term 1, and its vote stays S0");
script!(an_election_lacks_the_own_vote: "S0 T1" => "s, S0 starts an election, and its vote stays none; Figure 2 gives S0");
script!(an_election_lacks_a_new_term: "S0 T0 v0" => "s, S0 starts an election, and its term stays 0; Figure 2 gives 1\n");
script!(a_snapshot_has_a_wrong_index: LEADS, COMMITS, "S0 T1 v0 L [11] c1; S0 snapshot T1 v0 L 2@1 c1" => "s, S0 takes a snapshot up to entry 1, and its snapshot's index goes from 0 to 2");
script!(a_vote_that_has_not_arrived_counts: "S0 T1 v0; S1 T1 v1; S1 T1 v0; S0 T1 v0 L" => "s, S0 leads term 1, with the votes of 0 of its 2 peers (rule 3");
script!(an_unconfirmed_entry_is_committed: LEADS, "S0 T1 v0 L [1]; S1 T1 v0 [1]; S0 T1 v0 L [1] c1" => "s, S0 leads term 1, and its commit index goes from 0 to 1");
script!(a_winner_does_not_lead: "S0 T1 v0; S0>S1 Vote 1 0 0 = 1 true, T1 v0,; S0 sleep" => "s, S0 has the votes of a majority in term 1, but does not lead");
script!(a_leader_does_not_commit: LEADS, "S0 T1 v0 L [1]; S0>S1 Append 1 0 0 0 1 = 1 true, T1 v0 [1],; S0 sleep" => "s, S0 knows that a majority has entry 1");
script!(state_contradicts_the_view: LEADS, "S1 state; S0 state" => "s, S0 answers `state` with (1, false), but its view has (1, true)");
script!(start_contradicts_the_view: LEADS, "S1 start; S0 start" => "s, S0 answers `start` with None, although it leads");
script!(a_loop_stores_no_vote: "S0 T1 v0; S0>S1 Vote 1 0 0 = 1 true, loop T1," => "s, S1 handles Vote", "its vote stays none; Figure 2 gives S0");

script!(a_loop_publishes_its_term_late: "S0 T1 v0; S0>S1 Vote 1 0 0 = 1 true, late loop T1 v0,; S0 sleep" => "s, S1 replies to S0 before its view shows term 1");
script!(a_loop_publishes_an_entry_late: LEADS, "S0 T1 v0 L [1]; S0>S1 Append 1 0 0 0 1 = 1 true, late loop T1 v0 [1],; S0 sleep" => "s, S1 replies to S0 before its view shows entry 1");
script!(a_broken_rule_is_reported_once: "S0 T1 v0; S0 T1 v0 L" => "nobody except S0 has voted");
script!(a_raft_without_a_view_gets_a_hint: "no view" => "with a view, the tests could name the first step that differs from Figure 2");

script!(figure_2_has_no_difference: LEADS, COMMITS, "S0 snapshot T1 v0 L 1@1 c1; S0>S2 Snapshot 1 1 1 = 1 true, T1 1@1 c1,; S0 sleep" =>);
script!(a_loop_may_make_the_step: "S0 T1 v0; S0>S1 Vote 1 0 0 = 1 true, loop T1 v0, T1 v0 L" =>);
script!(a_step_may_have_two_elections: "S0 T2 v0" =>);
script!(a_pre_vote_may_change_nothing: "S0>S1 PreVote 1 0 0 = 0 true,, T1 v0" =>);
script!(a_lease_may_ignore_a_candidate: LEADS, "S2 T1 v2; S2 T2 v2; S2>S1 Vote 2 0 0 = 1 false,," =>);
script!(a_new_leader_may_append_a_no_op: "S0 T1 v0; S0>S1 Vote 1 0 0 = 1 true, T1 v0, T1 v0 L [1]" =>);
script!(a_batch_may_be_capped: LEADS, "S0 T1 v0 L [11]; S0>S1 Append 1 0 0 0 1 = 1 true, T1 v0 [1], T1 v0 L [11] c1" =>);
script!(a_hidden_step_may_do_anything: "S0 locked; S0>S1 Vote 1 0 0 = 1 true, T1 v0," =>);
