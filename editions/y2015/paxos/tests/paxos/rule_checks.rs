//! Tests that each invariant check reports the violating step, and accepts unusual but safe steps.
//!
//! A script has steps of three peers in one instance. A step is the peer and its new view: `p2` has
//! promised 2, `a2x` has accepted `x` with the number 2, and `dx` has decided `x`.

use std::sync::Arc;

use bytes::Bytes;
use labrpc::Service;
use labrt::sync::Mutex;
use tester::{ChildTest, Cluster, Context, Net};

use crate::harness::rules::{self, View, Views};

/// A peer whose view is the text of its latest step.
#[derive(Default)]
struct Scripted(Mutex<&'static str>);

impl Scripted {
    fn services(&self) -> Vec<Service> {
        Vec::new()
    }

    fn view(&self) -> Option<Views> {
        let step = *self.0.try_lock()?;
        let field = |start| step.split(' ').find_map(|word| word.strip_prefix(start));
        let number = |text: &str| (text[..1].parse().expect("the script has a number"), 0);
        Some(vec![View {
            seq: 0,
            promised: field('p').map_or((0, 0), number),
            accepted: field('a').map(|vote| (number(vote), Bytes::from(&vote[1..]))),
            decided: field('d').map(Bytes::from),
        }])
    }
}

tester::node! {
    struct Node(Scripted) without kill, is_leader;
}

fn play(ctx: &Context, script: &'static str) {
    let cluster = Cluster::new(ctx, 3, Net::Reliable, |_| Node(Arc::default()));
    cluster.check_rules(rules::all(), |node| node.0.view());
    for step in script.split("; ") {
        let peer = step[1..2].parse().expect("a step begins with its peer");
        let node = cluster.node(peer).expect("the peer runs");
        labrt::thread::on_behalf_of(Some(peer), || {
            *node.0.0.lock() = step;
            labrt::steps::reply();
        });
    }
}

/// Defines a test with a script, and the text that its report must have. Without one it passes.
macro_rules! script {
    ($name:ident: $steps:literal => $($text:literal)?) => {
        #[test]
        fn $name() {
            let run = || tester::test("Test: a script", |ctx| play(ctx, $steps));
            let Some(output) = ChildTest::new().run(run) else { return };
            let texts: &[&str] = &[$($text)?];
            assert_eq!(output.passed(), texts.is_empty(), "{}", output.stderr);
            output.assert_contains(texts);
        }
    };
}

script!(a_vote_below_a_promise: "S0 p2; S0 p2 a1x" => "S0 breaks rule 2 of");
script!(a_vote_below_a_vote: "S0 a2x; S0 a1y" => "has accepted (2, 0); accepting");
script!(a_promise_falls: "S0 p2; S0 p1" => "takes back its promise");
script!(a_promise_clears_a_vote: "S0 p1 a1x; S0 p2" => "S0 breaks rule 13 of");
script!(a_vote_is_not_stored: "S0 a1x; S1 p1; S0 a1x dx" => "hint: perhaps S1 breaks rule 13 of");
script!(one_number_two_values: "S0 a1x; S1 a1y" => "rule 3 of book/src/labs/paxos.md is broken");
script!(a_promise_renumbers_a_vote: "S0 p1 a1x; S0 p2 a2x; S1 p2 a2y" => "\n    in instance 0, S1 accepts");
script!(another_value_after_a_majority: "S0 a1x; S1 a1x; S2 a2y" => "\n    in instance 0, S2 accepts b\"y\"");
script!(a_majority_after_another_value: "S2 a2y; S0 a1x; S1 a1x" => "\n    in instance 0, S2 accepts b\"y\"");
script!(a_wrong_value_shows_its_promises: "S0 a1x; S1 a1x; S1 p2 a1x; S2 p2; S2 p2 a2y" => "S1 promises (2, 0), and has accepted b\"x\" with (1, 0)");
script!(a_decision_without_a_majority: "S0 a1x; S0 a1x dx" => "rule 5 of book/src/labs/paxos.md is broken");
script!(two_decisions: "S0 a1x; S1 a1x; S0 a1x dx; S2 dy" => "rule 1 of book/src/labs/paxos.md is broken");

script!(a_minority_may_lose: "S0 a1x; S1 a2y; S2 a2y; S1 a2y dy; S0 a1x dy" =>);
script!(a_decided_peer_may_drop_its_votes: "S0 p1 a1x; S1 p1 a1x; S0 dx; S1 a0x dx" =>);
script!(one_step_may_hide_a_vote: "S0 a1x; S1 a2x; S2 dx" =>);
