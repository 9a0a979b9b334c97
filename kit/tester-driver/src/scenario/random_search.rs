//! Runs random scenarios for `lab search`; [`record::search`] defines the protocol.
//!
//! A trial repeatedly asks the lab which commands apply, and runs one. Choosing does not affect the
//! run, so the commands alone reproduce it.

use std::collections::VecDeque;
use std::sync::Arc;

use labrt::Generator;
use record::FailureKind;
use record::search::{Answer, End, Line, Question};

use super::controller::Stage;
use super::lab::{self, Lab};
use super::participants::PartyCounts;
use super::player::Player;
use super::random_commands::Moves;
use super::transcript::{AbortReason, Transcript};
use super::{commands, parser, test_runner};
use crate::driver::single_run::{RunSetup, Test, TestKind, run_once};
use crate::program::test_name::TestName;
use tester_core::Context;
use tester_core::run::locks::Shared;

/// The number of random lines before the lab's final checks.
const RANDOM_LINES: usize = 40;

/// The limit per trial. A correct Raft sends a few thousand messages at most.
const MAX_MESSAGES: u64 = 20_000;

#[derive(Clone)]
enum LineSource {
    Fixed(VecDeque<String>),
    Random { seed: u64, excluded: Vec<String> },
}

/// Answers the questions on the standard input, until it ends.
pub(super) fn serve<L: Lab>(name: &TestName) {
    for line in std::io::stdin().lines().map_while(Result::ok) {
        let question = serde_json::from_str(&line).expect("`lab` has the same version");
        send(&answer::<L>(name, question, send));
    }
}

fn send(answer: &Answer) {
    printing::raw_to_stderr(&answer.line());
}

/// Returns the last answer to a question. `emit` gets the earlier ones.
pub(super) fn answer<L: Lab>(name: &TestName, question: Question, emit: fn(&Answer)) -> Answer {
    match question {
        Question::Draw { .. } if L::SIZES.is_empty() => Answer::NoSearch,
        Question::Draw { seed, without: excluded } => {
            let size = Generator::from_seed(!seed).below(L::SIZES.len() as u64);
            let source = LineSource::Random { seed, excluded };
            Answer::End(run::<L>(name, seed, L::SIZES[size as usize], source, emit))
        }
        Question::Play { seed, servers, lines } => {
            Answer::End(run::<L>(name, seed, servers, LineSource::Fixed(lines.into()), emit))
        }
        Question::Complete { scenario, words } => {
            Answer::Words(Player::new::<L>().next_words(&scenario, &words))
        }
    }
}

fn run<L: Lab>(
    name: &TestName,
    seed: u64,
    servers: usize,
    source: LineSource,
    emit: fn(&Answer),
) -> End {
    let transcript = Arc::<Shared<Transcript>>::default();
    let played = Arc::<Shared<Vec<String>>>::default();
    let excluded = match &source {
        LineSource::Fixed(_) => Vec::new(),
        LineSource::Random { excluded, .. } => excluded.clone(),
    };
    let body = {
        let transcript = Arc::clone(&transcript);
        let played = Arc::clone(&played);
        move |context: &Context| {
            // Resolving the callers of a failed trial is slow, and they are never shown.
            labrt::fork::skip_callers();
            let parties = PartyCounts { servers, clients: L::CLIENTS };
            let mut stage = Stage::new(context, parties, Arc::clone(&transcript));
            stage.max_messages = MAX_MESSAGES;
            play::<L>(stage, source.clone(), &|text| {
                played.with(|played| played.push(text.to_owned()));
                emit(&Answer::Line(Line { text: text.to_owned(), plainer: L::plainer(text) }));
            });
        }
    };
    emit(&Answer::Servers(servers));
    let mut options = test_runner::options();
    options.config.seed = seed;
    let test = Test::new(name.clone(), TestKind::Plain, Arc::new(body));
    let on_stuck = Box::new(move |_| {
        let why = "a thread runs or waits without end, outside the simulator's control";
        emit(&Answer::End(End::Failed(FailureKind::Stuck, why.to_owned())));
    });
    let setup = RunSetup { on_stuck: Some(on_stuck), ..RunSetup::default() };
    let outcome = run_once(&test, &options, setup);
    let Some(failed) = outcome.failed() else { return End::Passed };
    let failure = &failed.failure;
    let kind = failed.finding.kind;
    if kind == FailureKind::Todo
        && let Some(part) = unimplemented_part::<L>(&played.get(), &excluded)
    {
        return End::Unwritten(part.to_owned());
    }
    match (kind, transcript.with(|transcript| transcript.abort_reason), &failure.location) {
        (FailureKind::NoProgress, Some(AbortReason::GoalUnreachable), _) => End::Refused,
        (FailureKind::NoProgress, Some(AbortReason::LimitExceeded), _) => End::Flooded,
        (FailureKind::BrokenRule, ..) => {
            End::Failed(kind, failed.violation_lines().first().unwrap_or(&failure.message).clone())
        }
        (FailureKind::Panic | FailureKind::Todo, _, Some(location)) => {
            End::Failed(kind, format!("{}\nat {location}", failure.message))
        }
        _ => End::Failed(kind, failure.message.clone()),
    }
}

/// Returns the command of the latest part that these lines need, since parts are written in order.
/// A lab's ending may need the second part without naming it.
fn unimplemented_part<L: Lab>(lines: &[String], excluded: &[String]) -> Option<&'static str> {
    let words = Vec::from_iter(lines.iter().flat_map(|line| line.split(' ')));
    let named = L::LATER_PARTS.iter().rfind(|part| words.contains(part));
    let second = L::LATER_PARTS.first().filter(|&part| !excluded.iter().any(|it| it == part));
    named.or(second).copied()
}

/// Mirrors the file player step by step, so that a saved script reproduces the run.
fn play<L: Lab>(stage: Stage, source: LineSource, emit: &dyn Fn(&str)) {
    let parties = stage.parties;
    let lab: L = lab::start_cluster(stage);
    let commands = commands::all::<L>();
    let forms = Vec::from_iter(commands.iter().map(|command| command.form));
    let (mut lines, mut sampling) = match source {
        LineSource::Fixed(lines) => (lines, None),
        LineSource::Random { seed, excluded } => {
            (VecDeque::new(), Some((Generator::from_seed(seed), seed, excluded)))
        }
    };
    for count in 0.. {
        lab.states();
        lab.stage().assign_ids();
        if lines.is_empty()
            && let Some((random, bias_seed, excluded)) = &mut sampling
        {
            let is_last = count >= RANDOM_LINES;
            let sampled = candidate_commands(&lab, excluded, is_last)
                .sample(random, *bias_seed)
                .unwrap_or_default();
            let sampled = sampled.replace('$', &format!("c{count}"));
            lines.extend(sampled.split_terminator("; ").map(str::to_owned));
            sampling.take_if(|_| is_last);
        }
        let Some(line) = lines.pop_front() else { return };
        emit(&line);
        match parser::parse(&forms, &Vec::from_iter(line.split(' ')), parties) {
            Ok((command, arguments)) => (commands[command].run)(&lab, &arguments),
            // Shrinking has removed the server that this line names.
            Err(why) => lab.stage().refuse(&why),
        }
    }
}

/// Asks the lab for candidates unobserved, so that its locks do not affect the schedule.
fn candidate_commands<L: Lab>(lab: &L, excluded: &[String], is_last: bool) -> Moves {
    let mut moves = Moves::new(excluded);
    let asked = labrt::sync::peek_at(labrt::time::peek(), || {
        if is_last {
            lab.endings(&mut moves);
        } else {
            lab.moves(&mut moves);
            moves.add_message_commands(lab.stage());
        }
    });
    asked.expect("a lab lists its moves without waiting");
    moves
}
