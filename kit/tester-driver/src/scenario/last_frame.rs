//! Prints the frame that says why a scenario has stopped, at which party, and in which source line.

use record::frame::Stop;
use record::{Diagnosis, FailureKind};

use super::frames::FrameRecorder;
use super::participants::name;
use super::player::Observer;
use super::transcript::{AbortReason, Transcript};
use crate::report::diagnosis::{self, diagnose};
use crate::report::outcome::Outcome;

/// Does nothing if the scenario has reached its end without a warning.
pub(super) fn print(observer: &Observer, outcome: &Outcome) {
    let frames = &observer.frames;
    let kind = outcome.failed().map(|failed| failed.finding.kind);
    if let Some(mut stop) =
        observer.transcript.with(|transcript| find_stop(transcript, frames, outcome))
    {
        // A stuck thread still runs, so nobody may read its server.
        if kind != Some(FailureKind::Stuck) {
            frames.read_parties();
        }
        if frames.omits_private {
            omit_private(&mut stop, kind);
        }
        frames.print(Some(stop));
    } else if let Outcome::Passed(passed) = outcome
        && !passed.notes.is_empty()
    {
        frames.add_warning(&passed.notes.join("\n"));
        frames.print(None);
    }
}

fn omit_private(stop: &mut Stop, kind: Option<FailureKind>) {
    stop.location = None;
    // The message of an `assert!` quotes its code, and that of a `panic!` may quote the state.
    let headline = match kind {
        Some(FailureKind::Panic) => "the code panics",
        Some(FailureKind::Todo) => "the code reaches a `todo!`",
        _ if stop.headline.contains(".rs:") => "the code fails",
        _ => return,
    };
    headline.clone_into(&mut stop.headline);
}

fn find_stop(transcript: &Transcript, frames: &FrameRecorder, outcome: &Outcome) -> Option<Stop> {
    let mut stop = Stop {
        is_refusal: transcript.abort_reason == Some(AbortReason::GoalUnreachable),
        headline: String::new(),
        parties: Vec::new(),
        location: None,
    };
    let Some(failed) = outcome.failed() else {
        stop.headline = transcript.allowed_refusal.clone()?;
        return Some(stop);
    };
    stop.parties.extend(failed.finding.servers.iter().map(|&server| name(server as usize)));
    let Diagnosis { sentence, places, .. } = diagnose(failed);
    // The page marks the line of the script, so the headline need not quote it.
    stop.headline = sentence.trim_prefix(&transcript.failure_prefix).into();
    if failed.finding.kind == FailureKind::Todo {
        stop.headline.insert_str(0, "not written yet: ");
    }
    stop.location = places.into_iter().next();
    // A library can panic in a thread that has no frame of the lab's code.
    if stop.location.is_none()
        && matches!(failed.finding.kind, FailureKind::Panic | FailureKind::Deadlock)
    {
        stop.location = diagnosis::places(failed).into_iter().next();
    }
    if let Some((party, location)) = &transcript.suspect {
        stop.parties = vec![name(*party)];
        stop.location.clone_from(location);
    } else if let Some(breach) = &failed.finding.breach {
        stop.parties = Vec::from_iter((!breach.is_symptom).then(|| name(breach.server as usize)));
    } else if stop.parties.is_empty() {
        let party = failed.failure.server().or(frames.client_of(&failed.failure.thread));
        stop.parties.extend(party.or(transcript.checked_party).map(name));
    }
    Some(stop)
}
