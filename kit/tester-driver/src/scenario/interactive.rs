//! Plays a scenario for `lab play`; [`record::scenario`] has the protocol.

use std::io;
use std::path::Path;
use std::sync::Arc;

use record::FailureKind;
use record::bundle::{FACTS, FAILURE, FINDING, FORMAT, Facts, SERVERS};
use record::scenario::{Ending, Event, Request};

use super::frames::FrameRecorder;
use super::player::{Observer, Player};
use super::{last_frame, test_runner};
use crate::driver::recording;
use crate::driver::single_run::{Replay, RunSetup, StuckReporter, Test, run_once};
use crate::program::test_name::TestName;
use crate::report::bundle::Draft;
use crate::report::outcome::Outcome;
use crate::report::{failure_report, hints, logging};

/// Answers the request in a file. With `LAB_BUNDLE`, also writes a bundle.
pub(super) fn serve(name: TestName, player: &Player, request: &Path) {
    let request = std::fs::read_to_string(request).expect("`lab play` has written its request");
    let request: Request = serde_json::from_str(&request).expect("`lab play` has the same version");
    send(&Event::Commands(player.help()));
    let mut script = match player.read(&request.name, &request.text) {
        Ok(script) => script,
        Err(invalid) => return send(&Event::Invalid(invalid)),
    };
    let mut options = test_runner::options();
    script.seed = request.seed.or(script.seed);
    options.config.seed = script.seed.unwrap_or(options.config.seed);
    send(&Event::Seed(options.config.seed));
    let play = player.play;
    let frames = Arc::new(FrameRecorder::from_env());
    let observer = Observer { listener: Some(send), frames, ..Observer::default() };
    let [run_observer, stuck_observer] = [observer.clone(), observer.clone()];
    let test = test_runner::build_test(name, vec![script], move |context, script| {
        play(context, script, &run_observer);
    });
    logging::install(&options);
    // Only a recorded run has the contents of the messages.
    let replay = Replay { recorder: Box::new(|_| {}), state_window: None, truncated_bytes: 0 };
    let on_stuck: StuckReporter =
        Box::new(move |outcome| _ = send_result(&stuck_observer, &outcome));
    labrt::unobserved::show_replayed(true);
    let setup = RunSetup { replay: Some(replay), on_stuck: Some(on_stuck), ..RunSetup::default() };
    let outcome = run_once(&test, &options, setup);
    labrt::unobserved::show_replayed(false);
    let report = send_result(&observer, &outcome);
    if let Some(folder) = &options.bundle {
        let written = write_bundle(folder, &test, &outcome, &request.name, &report);
        written.expect("`lab play` has made the folder");
    }
}

/// Writes the trace and the log of a replay.
fn record(
    draft: &Draft,
    test: &Test,
    first: &Outcome,
    has_all_levels: bool,
) -> io::Result<Outcome> {
    let (recording, replay) = recording::prepare_replay(draft, first, true, has_all_levels)?;
    let setup = RunSetup { replay: Some(replay), ..RunSetup::default() };
    let again = run_once(test, &first.run().options, setup);
    recording.finish(draft)?;
    Ok(again)
}

/// Repeats a run for its timeline. Unlike a test's bundle, this one is about the file `name`.
fn write_bundle(
    folder: &Path,
    test: &Test,
    outcome: &Outcome,
    name: &str,
    report: &str,
) -> io::Result<()> {
    let mut draft = Draft::new(folder, outcome.run())?;
    let again = record(&draft, test, outcome, true)?;
    let mut warning = None;
    if again.run().stats.hash != outcome.run().stats.hash {
        warning = Some(recording::reduced_log_warning(&again));
        draft = Draft::new(folder, outcome.run())?;
        record(&draft, test, outcome, false)?;
    }
    draft.write(SERVERS, "")?;
    let failure = outcome.failure();
    if let Some(failed) = outcome.failed() {
        draft.write(FAILURE, report)?;
        draft.write(FINDING, failed.finding.file())?;
    }
    let facts = Facts {
        format: FORMAT,
        package: Some(test.name.package.clone()),
        test: name.to_owned(),
        seed: Some(format!("{:#x}", outcome.run().seed())),
        clock: "virtual".to_owned(),
        verdict: Some(failure.map_or("passed", |_| "failed").to_owned()),
        message: Some(failure.map_or("all lines have passed", |it| &it.message).to_owned()),
        time_s: failure.map(|failure| failure.time.as_secs_f64()),
        servers: outcome.run().counts.totals.map(|totals| totals.servers),
        warning,
        ..Facts::default()
    };
    draft.write(FACTS, facts.text())?;
    draft.write_timeline()?;
    draft.finish().map(drop)
}

/// Sends the result and returns its report, which is short because the transcript has the steps.
fn send_result(observer: &Observer, outcome: &Outcome) -> String {
    last_frame::print(observer, outcome);
    // The flush below resets the transcript.
    let has_missed_goal = observer.transcript.with(|transcript| transcript.abort_reason.is_some());
    let mut report = Vec::new();
    if let Some(failed) = outcome.failed() {
        report.extend(observer.transcript.with(|transcript| transcript.location.take()));
        observer.flush();
        match failed.finding.kind {
            FailureKind::BrokenRule => {
                report.extend(failed.violation_lines());
                report.extend(failed.run.violation.iter().flat_map(|it| it.step.lines(None)));
                report.push(tester_core::VIEW_CAVEAT.to_owned());
            }
            _ => report.push(failed.failure.message.clone()),
        }
        report.extend_from_slice(&failed.details.notes);
        if matches!(
            failed.finding.kind,
            FailureKind::Panic | FailureKind::Todo | FailureKind::Stuck
        ) {
            report.extend(failure_report::location(failed));
        }
        report.extend(hints::for_finding(&failed.finding));
    } else {
        // A line that stopped under `allow refusals` has not been flushed.
        observer.flush();
    }
    let report = report.join("\n");
    let mut failure = outcome.failed().map(|failed| failed.finding.kind);
    // The prompt undoes a line without progress, but the user may want to save a failed `expect`.
    if failure == Some(FailureKind::NoProgress) && !has_missed_goal {
        failure = Some(FailureKind::WrongResult);
    }
    send(&Event::End(Ending {
        seed: outcome.run().seed(),
        hash: outcome.run().stats.hash,
        failure,
        report: report.clone(),
    }));
    report
}

fn send(event: &Event) {
    printing::raw_to_stderr(&event.line());
}
