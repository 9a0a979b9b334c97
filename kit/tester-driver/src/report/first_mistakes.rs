//! Explains runs in which the servers never get going: a constructor does not return, or no timer
//! fires. Such a run has no calls that a trace summary could explain it with.

use labrt::Failure;
use labrt::time::Duration;
use record::{FailureKind, Finding};

use crate::report::outcome::{Details, Run};
use tester_core::run::context::report_input::RunningConstructor;

/// A time limit may also pass during a healthy constructor, which takes far less than this.
const STUCK_CONSTRUCTOR: Duration = Duration::from_secs(5);

/// Says where a constructor waits, if the run has ended for that reason.
pub(crate) fn explain_constructor(
    constructor: Option<RunningConstructor>,
    failure: &Failure,
    finding: &Finding,
    details: &mut Details,
) {
    let Some(RunningConstructor { of, may_call_servers, thread, since }) = constructor else {
        return;
    };
    let is_stuck = match finding.kind {
        FailureKind::TimeLimit => failure.time >= since + STUCK_CONSTRUCTOR,
        // The report of a double lock has the call stack already.
        FailureKind::Deadlock => details.callers.is_empty(),
        _ => false,
    };
    if !is_stuck {
        return;
    }
    details.wants_backtraces = true;
    let mut text =
        format!("the constructor of {of} has not returned, so the test still waits for it");
    if let Some(backtrace) = details.backtraces.iter().find(|it| it.thread.starts_with(&thread))
        && let lines @ [_, ..] = &backtrace.lines_under_test()[..]
    {
        text += &format!("\nit is at {}", lines.join(", called at "));
    }
    // The fault may then be in the servers, so the report must still show the calls.
    if may_call_servers {
        details.notes.push(text);
    } else {
        details
            .broken_rule
            .get_or_insert(text + "\nif it loops or waits there, move that to a thread");
    }
}

/// Says so if a run without progress has made no call. Its summary then lists all instants.
pub(crate) fn explain_silence(run: &Run, finding: &mut Finding, details: &mut Details) {
    let has_faults = run.traits.is_scripted || run.counts.faults > 0;
    // A single server has no peer to call.
    let is_silent = run.counts.totals.is_some_and(|totals| totals.rpcs == 0 && totals.peers > 1);
    let has_timers = details.states.iter().any(|text| text.contains("Instant {"));
    if finding.kind == FailureKind::NoProgress && !has_faults && is_silent && has_timers {
        details.notes.push("no server has made a call".to_owned());
        let hint = "either the code makes no call after a timeout yet, or the timeout is too long, \
                    or it is restarted before it expires";
        finding.hints.insert(0, hint.to_owned());
    }
}
