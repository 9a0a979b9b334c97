//! Checks determinism by comparing two runs of one seed (`LAB_CHECK=1`).
//!
//! A run that is not deterministic cannot be replayed. The usual reason is that
//! the code uses a lock, clock, random generator or hash map of the standard
//! library instead of labrt's. Another reason is an order that depends on
//! memory addresses. The first event in which two runs differ shows the line of
//! code to examine.

use std::fmt::Write;

use labrt::Failure;
use labrt::trace::Event;
use record::{FailureKind, Finding};

use crate::driver::single_run::{RunSetup, Test, run_once};
use crate::report::outcome::{FailedRun, Outcome};

/// The number of equal events to show before the first different event.
const CONTEXT_EVENTS: usize = 3;

/// Repeats a run silently. Returns its outcome if both runs are equal, and else a failure.
pub(super) fn check(test: &Test, first: Outcome) -> Outcome {
    let mut options = first.run().options.clone();
    let second = run_once(test, &options, RunSetup::default());
    if runs_match(&first, &second) {
        return first;
    }
    // Run twice more and record the events, which normally take too much memory to keep.
    options.config.keep_events = true;
    let later = [(); 2].map(|()| run_once(test, &options, RunSetup::default()));
    let failure = diagnose_mismatch(&first, &second, &later);
    let mut finding = Finding::new(FailureKind::NotDeterministic).hint(HINT);
    finding.shared_static = test.uses_real_files().then(lints::changing_static).flatten();
    Outcome::Failed(match first {
        Outcome::Passed(passed) => FailedRun::new(passed.run, failure, finding),
        Outcome::Failed(failed) => FailedRun { failure, finding, ..failed },
    })
}

/// Returns whether two runs have the same trace and the same result.
fn runs_match(one: &Outcome, other: &Outcome) -> bool {
    one.run().stats.hash == other.run().stats.hash && one.failure() == other.failure()
}

const HINT: &str = "look for a static, or a real lock, clock, generator or hash map\n\
    initialize a lazy static, even one of a different crate, before the run";

/// Builds the failure for a seed whose first two runs differ. Only the later runs record events.
fn diagnose_mismatch(first: &Outcome, second: &Outcome, [third, fourth]: &[Outcome; 2]) -> Failure {
    if !runs_match(third, fourth) {
        mismatch_failure(
            third,
            fourth,
            &first_difference(&third.run().events, &fourth.run().events),
        )
    } else if runs_match(second, third) {
        let reason = "  only the first run differs: two more were equal to the second";
        mismatch_failure(first, second, reason)
    } else {
        mismatch_failure(
            first,
            second,
            "  two more runs were equal: the difference is intermittent",
        )
    }
}

fn mismatch_failure(one: &Outcome, other: &Outcome, explanation: &str) -> Failure {
    let mut message = "two runs of one seed differ:\n".to_owned();
    for (name, outcome) in [("first", one), ("second", other)] {
        let stats = &outcome.run().stats;
        let end = outcome.failure().map_or("passed", |failure| &failure.message);
        let seconds = stats.lab_time.as_secs_f64();
        let _ = writeln!(
            message,
            "  {name:6} hash={:#018x} events={} virtual_s={seconds:.6} end={end:?}",
            stats.hash, stats.events
        );
    }
    message.push_str(explanation.trim_end());
    Failure {
        message,
        location: None,
        thread: "LAB_CHECK".to_owned(),
        time: one.run().stats.lab_time.min(other.run().stats.lab_time),
    }
}

/// Describes the first event in which two runs differ, and the events leading up to it.
fn first_difference(one: &[Event], other: &[Event]) -> String {
    let equal = one.iter().zip(other).take_while(|(one, other)| one.same(other)).count();
    if equal == one.len() && equal == other.len() {
        return "  all events are equal: only the failures differ".to_owned();
    }
    let mut text = format!("  the first {equal} events are equal\n");
    for event in &one[equal.saturating_sub(CONTEXT_EVENTS)..equal] {
        let _ = writeln!(text, "         {event}");
    }
    for (name, events) in [("first", one), ("second", other)] {
        let _ = match events.get(equal) {
            Some(event) => writeln!(text, "  {name:6} {event}"),
            None => writeln!(text, "  {name:6} ends here"),
        };
    }
    text
}

#[cfg(test)]
mod tests {
    use labrt::trace::Declared;

    use super::*;

    labrt::trace_events! {
        /// The first kind of event.
        Lock = "lock" {}
        /// The second kind.
        Send = "send" { to: usize }
        /// The third kind.
        Sleep = "sleep" {}
    }

    fn event<E: Declared>(nanos: u64, event: E) -> Event {
        Event { nanos, thread: 1, kind: E::KIND, numbers: event.numbers(), site: None }
    }

    #[test]
    fn difference_names_the_first_different_event() {
        let one = [event(1, Lock {}), event(2, Send { to: 3 }), event(3, Sleep {})];
        let other = [event(1, Lock {}), event(2, Send { to: 4 })];
        let text = first_difference(&one, &other);
        assert!(text.contains("first 1 events are equal"), "{text}");
        assert!(text.contains("  first  0.000000 s thread 1 send to=3\n"), "{text}");
        assert!(text.contains("  second 0.000000 s thread 1 send to=4\n"), "{text}");
        assert!(first_difference(&one, &one[..2]).contains("  second ends here\n"));
    }

    #[test]
    fn runs_with_different_hashes_differ() {
        let one = Outcome::Passed(Default::default());
        assert!(runs_match(&one, &one));
        let mut other = one.clone();
        other.run_mut().stats.hash = 5;
        assert!(!runs_match(&one, &other));
        for (later, reason) in [(&other, "only the first run differs"), (&one, "intermittent")] {
            let message = diagnose_mismatch(&one, &other, &[later.clone(), later.clone()]).message;
            assert!(message.contains("second hash=0x0000000000000005"), "{message}");
            assert!(message.contains(reason), "{message}");
        }
    }
}
