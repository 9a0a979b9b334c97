//! Tests the invariant checks that run after each step, and their failure reports.

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::sync::Arc;

use labrpc::Service;
use labrt::sync::Mutex;
use tester::rules::{Kind, Rules};
use tester::{ChildOutput, ChildTest, Cluster, Context, Net, test};

/// A server that stores a number. Its applied index is the number of calls it has handled.
#[derive(Default)]
struct Register(Mutex<(u64, i64)>);

impl Register {
    fn services(self: &Arc<Self>) -> Vec<Service> {
        let register = Arc::clone(self);
        vec![Service::new("Register").method("Set", move |value: i64| {
            let mut state = register.0.lock();
            *state = (state.0 + 1, value);
        })]
    }

    fn view(&self) -> Option<i64> {
        Some(self.0.try_lock()?.1)
    }

    fn show_replica(&self, show: impl FnOnce(u64, &dyn Debug)) {
        if let Some(state) = self.0.try_lock() {
            show(state.0, &BTreeMap::from([("other", 0), ("value", state.1)]));
        }
    }
}

tester::node! {
    struct PlainNode(Register) without kill, is_leader;
}

tester::node! {
    struct Replica(Register) without kill, is_leader;
    replicas "replicas agree";
}

fn set_value<N: tester::Node>(cluster: &Cluster<N>, server: usize, value: i64) {
    let ends = cluster.clerk_ends();
    ends.connect([server]);
    ends.ends()[server].call::<_, ()>("Register.Set", &value).expect("the network is reliable");
}

fn never_decreases() -> Rules<i64> {
    let rules = Rules::new(()).unless(|&value: &i64, _| (value < 0).then(|| "negative".into()));
    rules.rule("raft-2a:1", |(), step, _| match step.change() {
        Some((before, after)) if after < before => Err(step.broke("the number falls")),
        _ => Ok(()),
    })
}

/// Writes `values` to server 1 in a child test, which then fails if `fails` is set.
fn run_writes(
    child: ChildTest,
    view: fn(&PlainNode) -> Option<i64>,
    values: &'static [i64],
    fails: bool,
) -> Option<ChildOutput> {
    child.run(|| {
        test("Test", move |ctx: &Context| {
            let cluster = Cluster::new(ctx, 2, Net::Reliable, |_| PlainNode(Arc::default()));
            cluster.check_rules(never_decreases(), view);
            values.iter().for_each(|&value| set_value(&cluster, 1, value));
            assert!(!fails, "the symptom");
        });
    })
}

const READ_VIEW: fn(&PlainNode) -> Option<i64> = |node| node.0.view();

const OBSERVATION: &str = "on S1, the number falls (rule 1)";
const VIOLATION: &str = "S1 breaks rule 1 of book/src/labs/raft-2a.md: the number falls";

#[test]
fn a_broken_rule_fails_at_its_step_X() {
    let Some(output) = run_writes(ChildTest::new(), READ_VIEW, &[5, 3], true) else { return };
    output.assert_contains(&[
        OBSERVATION,
        "S1 breaks rule 1 of book/src/labs/raft-2a.md: The term of a server never decreases.\n",
        "under the lock at kit/tester/tests/tester/rules.rs:20\n",
        "  > 2 0.0",
        "test → S1 Set 3\n",
        " s: state 5 → 3\n",
    ]);
    assert!(!output.passed() && !output.stderr.contains("the symptom"), "{}", output.stderr);
}

#[test]
fn without_a_summary_the_check_describes_the_step_X() {
    let child = ChildTest::new().env("LAB_STORY", "0");
    let Some(output) = run_writes(child, READ_VIEW, &[5, 3], true) else { return };
    output.assert_contains(&["rules.rs:20; the message is Register.Set 3", "rules.rs:48", "5 → 3"]);
}

#[test]
fn a_test_of_the_course_only_warns_2A() {
    let Some(output) = run_writes(ChildTest::new(), READ_VIEW, &[5, 3, 1], false) else { return };
    assert!(output.passed());
    assert_eq!(output.stderr.matches(VIOLATION).count(), 1, "{}", output.stderr);
}

#[test]
fn a_broken_rule_is_repeated_after_the_last_run_2A() {
    let child = ChildTest::new().env("LAB_RUNS", "3");
    let Some(output) = run_writes(child, READ_VIEW, &[5, 3], false) else { return };
    assert!(output.passed());
    let (_, end) = output.stderr.split_once("summary test=").expect("a batch has a summary");
    let warning = format!("warning: 3 runs passed with a broken rule\n    seed 0x2a: {VIOLATION}");
    assert!(end.contains(&warning) && end.contains("\n    LAB_SEED=0x2a "), "{end}");
}

#[test]
fn the_report_for_tools_has_a_broken_rule_2A() {
    let report = tempfile::NamedTempFile::new().unwrap();
    let child = ChildTest::new().env("LAB_REPORT", report.path());
    let Some(_) = run_writes(child, READ_VIEW, &[5, 3], false) else { return };
    let line = record::line::read(report.path(), None).remove(0).unwrap();
    let warned = line.warning.expect("the run has a warning");
    assert!(warned.is_broken_rule && warned.text.starts_with(VIOLATION), "{warned:?}");
}

#[test]
fn violation_precedes_a_later_failure_2A() {
    let Some(output) = run_writes(ChildTest::new(), READ_VIEW, &[5, 3], true) else { return };
    let (_, report) = output.stderr.split_once("--- FAIL").expect("the test fails");
    let offsets = [OBSERVATION, "the symptom", "S1 Set 3"].map(|text| report.find(text));
    assert!(offsets.is_sorted() && offsets[0].is_some(), "{report}");
}

#[test]
fn a_variable_switches_the_rules_off_X() {
    let child = ChildTest::new().env("LAB_VIEWS", "0");
    let Some(output) = run_writes(child, READ_VIEW, &[5, 3], false) else { return };
    assert!(output.passed() && !output.stderr.contains("rule "), "{}", output.stderr);
}

#[test]
fn an_impossible_view_ends_the_checks_X() {
    let Some(output) =
        run_writes(ChildTest::new(), |node| Some(node.0.view()? - 1), &[5, 3], false)
    else {
        return;
    };
    assert!(output.passed());
    output.assert_contains(&["warning: the view of S0 is impossible: negative"]);
}

#[test]
fn a_view_that_becomes_impossible_breaks_a_rule_X() {
    let Some(output) = run_writes(ChildTest::new(), READ_VIEW, &[5, -1], false) else { return };
    assert!(!output.passed());
    output.assert_contains(&[
        "state stays possible: negative",
        "rules.rs:20\n",
        "state view; LAB_VIEWS=0",
        "hint: the view itself",
    ]);
}

#[test]
fn a_panicking_view_is_not_reported_as_missing_X() {
    let Some(output) = run_writes(ChildTest::new(), |_| panic!("oops"), &[5], true) else { return };
    output.assert_contains(&["warning: the view of S0 panics", "oops"]);
    assert!(!output.stderr.contains("with a view"), "{}", output.stderr);
}

#[test]
fn the_rules_go_on_after_a_panic_of_the_view_2A() {
    let view = |node: &PlainNode| node.0.view().inspect(|&value| assert!(value != 4, "oops"));
    let Some(output) = run_writes(ChildTest::new(), view, &[4, 5, 3], false) else { return };
    assert!(output.passed());
    output.assert_contains(&["warning: the view of S1 panics", "oops", VIOLATION, "LAB_VIEWS=0"]);
}

#[test]
fn a_blocking_view_counts_as_locked_X() {
    let view = |node: &PlainNode| {
        let _held = node.0.0.lock();
        Some(node.0.0.lock().1)
    };
    let Some(output) = run_writes(ChildTest::new(), view, &[5], false) else { return };
    assert!(output.passed() && !output.stderr.contains("warning:"), "{}", output.stderr);
}

#[test]
fn passing_runs_mention_a_spent_budget_once_X() {
    let body = |ctx: &Context| {
        let cluster = Cluster::new(ctx, 2, Net::Reliable, |_| PlainNode(Arc::default()));
        cluster.check_rules(Rules::new(()).within(1, |_| 1), READ_VIEW);
    };
    let child = ChildTest::new().env("LAB_RUNS", "3");
    let Some(output) = child.run(|| test("Test", body)) else { return };
    assert!(output.passed());
    assert_eq!(output.stderr.matches("checked only in part").count(), 1, "{}", output.stderr);
}

#[test]
fn failure_suggests_adding_a_view_X() {
    let Some(output) = run_writes(ChildTest::new(), |_| None, &[5, 3], true) else { return };
    output.assert_contains(&["the symptom", "with a view, the tests could name the step"]);
}

#[test]
fn a_finding_says_whether_the_view_is_missing_X() {
    const HAS_VIEW_VAR: &str = "HAS_VIEW";
    let view = |node: &PlainNode| std::env::var_os(HAS_VIEW_VAR).and(node.0.view());
    let report = tempfile::NamedTempFile::new().unwrap();
    for child in [ChildTest::new().env(HAS_VIEW_VAR, "1"), ChildTest::new()] {
        let Some(_) = run_writes(child.env("LAB_REPORT", report.path()), view, &[5], true) else {
            return;
        };
    }
    let lines = std::fs::read_to_string(report.path()).unwrap();
    let lacks = Vec::from_iter(lines.lines().map(|line| line.contains("\"lacks_view\":true")));
    assert_eq!(lacks, [false, true], "{lines}");
}

#[test]
fn a_rule_can_blame_the_step_whose_reply_a_restart_has_undone_X() {
    let body = |ctx: &Context| {
        let cluster = Cluster::new(ctx, 1, Net::Reliable, |_| PlainNode(Arc::default()));
        let rules = Rules::<i64, Option<tester::rules::Step<i64>>>::new(None)
            .remember(|reply, step| *reply = (step.kind == Kind::Reply).then(|| step.clone()))
            .rule("a reply holds", |reply, step, _| match reply {
                Some(reply) if step.kind == Kind::Start => Err(reply.broke("it is lost")),
                _ => Ok(()),
            });
        cluster.check_rules(rules, READ_VIEW);
        set_value(&cluster, 0, 7);
        cluster.restart(0);
    };
    let Some(output) = ChildTest::new().run(|| test("Test", body)) else { return };
    output.assert_contains(&["S0 breaks the rule that a reply holds: it is lost", "state 0 → 7\n"]);
}

#[test]
fn late_observed_startup_is_not_blamed_on_a_lock_X() {
    let body = |ctx: &Context| {
        let cluster = Cluster::new(ctx, 1, Net::Reliable, |_| PlainNode(Arc::default()));
        let rules =
            Rules::<i64>::new(()).rule("none starts", |(), step, _| Err(step.broke("it does")));
        cluster.check_rules(rules, |node: &PlainNode| node.0.view().filter(|&value| value > 0));
        set_value(&cluster, 0, 7);
    };
    let Some(output) = ChildTest::new().run(|| test("Test", body)) else { return };
    output.assert_contains(&["S0 breaks the rule that none starts: it does", " s, S0 starts\n"]);
}

#[test]
fn a_report_says_when_the_budget_of_the_rules_was_spent_X() {
    let body = |ctx: &Context| {
        let cluster = Cluster::new(ctx, 1, Net::Reliable, |_| PlainNode(Arc::default()));
        cluster.check_rules(Rules::new(()).within(1, |_| 1), READ_VIEW);
        labrt::thread::sleep(tester::ms(2000));
        set_value(&cluster, 0, 7);
        panic!("the symptom");
    };
    let Some(output) = ChildTest::new().run(|| test("Test", body)) else { return };
    output.assert_contains(&["note: after 2.00", " s, no rules were checked"]);
}

const DIVERGENCE: &str =
    r#"at index 2 it has state["value"] = 6, but S0 had state["value"] = 5 at this index"#;

/// Makes two replicas diverge in a child test, which then fails if `fails` is set.
fn run_diverging_replicas(fails: bool) -> Option<ChildOutput> {
    let body = move |ctx: &Context| {
        let cluster = Cluster::new(ctx, 2, Net::Reliable, |_| Replica(Arc::default()));
        for (server, value) in [(0, 4), (0, 5), (1, 4), (1, 6)] {
            set_value(&cluster, server, value);
        }
        assert!(!fails, "the symptom");
    };
    ChildTest::new().run(|| test("Test", body))
}

#[test]
fn replicas_must_agree_at_an_index_X() {
    let Some(output) = run_diverging_replicas(false) else { return };
    let hint = "hint: check that a command has the same effect";
    output.assert_contains(&[DIVERGENCE, "S1 or a different replica breaks", hint]);
}

#[test]
fn a_difference_after_a_restart_points_to_the_snapshot_X() {
    let body = |ctx: &Context| {
        let cluster = Cluster::new(ctx, 1, Net::Reliable, |setup| {
            // The second start restores the index, but not the value.
            Replica(Arc::new(Register(Mutex::new((setup.incarnation - 1, 0)))))
        });
        set_value(&cluster, 0, 7);
        cluster.restart(0);
    };
    let Some(output) = ChildTest::new().run(|| test("Test", body)) else { return };
    output
        .assert_contains(&[r#"but it had state["value"] = 7"#, "hint: if a server has restarted"]);
}

#[test]
fn a_passing_test_of_the_course_compares_no_replicas_3A() {
    let Some(output) = run_diverging_replicas(false) else { return };
    assert!(output.passed() && !output.stderr.contains(DIVERGENCE), "{}", output.stderr);
}

#[test]
fn the_replay_of_a_failure_compares_the_replicas_3A() {
    let Some(output) = run_diverging_replicas(true) else { return };
    let (_, report) = output.stderr.split_once("--- FAIL").expect("the test fails");
    let offsets = [DIVERGENCE, "the symptom"].map(|text| report.find(text));
    assert!(offsets.is_sorted() && offsets[0].is_some(), "{report}");
}
