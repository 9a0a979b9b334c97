//! Prints the frame that says why a scenario has stopped, at which party, and in which source line.

use std::path::Path;

use labrt::Failure;
use record::FailureKind;
use record::frame::Stop;

use super::frames::FrameRecorder;
use super::participants::name;
use super::player::Observer;
use super::transcript::{AbortReason, Transcript};
use crate::report::outcome::Outcome;

/// The number of characters that a headline keeps at each end.
const HEAD_TAIL_CHARS: usize = 150;

/// Does nothing if the scenario has reached its end without a warning.
pub(super) fn print(observer: &Observer, outcome: &Outcome) {
    let frames = &observer.frames;
    if let Some(mut stop) =
        observer.transcript.with(|transcript| find_stop(transcript, frames, outcome))
    {
        // A stuck thread still runs, so nobody may read its server.
        if outcome.finding.kind != FailureKind::Stuck {
            frames.read_parties(outcome.run.stats.lab_time);
        }
        if frames.omits_private {
            omit_private(&mut stop, outcome);
        }
        frames.print(Some(stop));
    } else if !outcome.run.notes.is_empty() {
        frames.add_warning(&outcome.run.notes.join("\n"));
        frames.print(None);
    }
}

fn omit_private(stop: &mut Stop, outcome: &Outcome) {
    stop.location = None;
    // The message of an `assert!` quotes its code, and that of a `panic!` may quote the state.
    if outcome.failure().is_some() && outcome.finding.kind == FailureKind::Panic {
        stop.headline = "the code panics".to_owned();
    } else if outcome.finding.kind == FailureKind::Todo {
        stop.headline = "the code reaches a `todo!`".to_owned();
    }
}

fn find_stop(transcript: &Transcript, frames: &FrameRecorder, outcome: &Outcome) -> Option<Stop> {
    let message = match outcome.finding.kind {
        FailureKind::BrokenRule => outcome.violation_lines.first(),
        _ => transcript.stop_message.as_ref(),
    };
    let message = message.or(outcome.failure().map(|failure| &failure.message))?;
    let mut stop = Stop {
        is_refusal: transcript.abort_reason == Some(AbortReason::GoalUnreachable),
        headline: printing::without_middle(message.lines().next().unwrap_or(""), HEAD_TAIL_CHARS),
        parties: outcome.finding.servers.iter().map(|&server| name(server as usize)).collect(),
        location: None,
    };
    if let Some((party, location)) = &transcript.suspect {
        stop.parties = vec![name(*party)];
        stop.location.clone_from(location);
    } else if let Some(breach) = &outcome.finding.breach {
        stop.parties = Vec::from_iter((!breach.is_symptom).then(|| name(breach.server as usize)));
        stop.location.clone_from(&breach.place);
    } else if let Some(failure) = outcome.failure() {
        if stop.parties.is_empty() {
            let party = failure.server().or(frames.client_of(&failure.thread));
            stop.parties.extend(party.or(transcript.checked_party).map(name));
        }
        stop.location = source_line(outcome, failure);
    }
    Some(stop)
}

fn source_line(outcome: &Outcome, failure: &Failure) -> Option<String> {
    match outcome.finding.kind {
        FailureKind::Stuck => outcome.run.backtraces.first()?.line_under_test(),
        FailureKind::Panic
        | FailureKind::Todo
        | FailureKind::Assertion
        | FailureKind::TooManyThreads => {
            let (line, _column) = failure.location.as_ref()?.rsplit_once(':')?;
            // If a library has panicked, as `VecDeque` does for a wrong index, its caller is at fault.
            let is_library = labrt::is_framework(line) || Path::new(line).has_root();
            let caller = outcome.run.callers.first().filter(|_| is_library);
            Some(caller.map_or(line, String::as_str).to_owned())
        }
        _ => outcome.finding.places.first().cloned(),
    }
}
