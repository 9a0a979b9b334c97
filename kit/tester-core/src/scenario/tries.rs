//! Plays the tries of `lab search`; [`record::search`] has the protocol.
//!
//! A try asks the lab which lines make sense, plays one of them, and so on. Choosing has no effect on
//! the run, so the lines alone repeat it.

use std::collections::VecDeque;
use std::sync::Arc;

use labrt::Generator;
use record::FailureKind;
use record::search::{Answer, End, Line, Question};

use super::lab::{self, Lab};
use super::moves::Moves;
use super::party::Cast;
use super::player::Player;
use super::stage::Stage;
use super::transcript::{Refusal, Transcript};
use super::{as_test, commands, form};
use crate::Context;
use crate::driver::attempt::{Test, run_once};
use crate::run::name::TestName;
use crate::run::shared::Shared;

/// The number of random lines before the lab's ending.
const LENGTH: usize = 40;

/// A try ends after this many messages. Those of a correct Raft have a few thousand at most.
const MOST_MESSAGES: u64 = 20_000;

/// Where the lines of a try come from.
#[derive(Clone)]
enum Source {
    Given(VecDeque<String>),
    Random { seed: u64, without: Vec<String> },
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

/// Returns the last answer to a question. `tell` gets the earlier ones.
pub(super) fn answer<L: Lab>(name: &TestName, question: Question, tell: fn(&Answer)) -> Answer {
    match question {
        Question::Draw { .. } if L::SIZES.is_empty() => Answer::NoSearch,
        Question::Draw { seed, without } => {
            let size = Generator::from_seed(!seed).below(L::SIZES.len() as u64);
            let source = Source::Random { seed, without };
            Answer::End(run::<L>(name, seed, L::SIZES[size as usize], source, tell))
        }
        Question::Play { seed, servers, lines } => {
            Answer::End(run::<L>(name, seed, servers, Source::Given(lines.into()), tell))
        }
        Question::Complete { scenario, words } => {
            Answer::Words(Player::of::<L>().next_words(&scenario, &words))
        }
    }
}

fn run<L: Lab>(
    name: &TestName,
    seed: u64,
    servers: usize,
    source: Source,
    tell: fn(&Answer),
) -> End {
    let transcript = Arc::<Shared<Transcript>>::default();
    let played = Arc::<Shared<Vec<String>>>::default();
    let without = match &source {
        Source::Given(_) => Vec::new(),
        Source::Random { without, .. } => without.clone(),
    };
    let body = {
        let transcript = Arc::clone(&transcript);
        let played = Arc::clone(&played);
        move |context: &Context| {
            // Nobody reads the callers of a failed try, and they take long to find.
            labrt::fork::skip_callers();
            let cast = Cast { servers, clients: L::CLIENTS };
            let mut stage = Stage::new(context, cast, Arc::clone(&transcript));
            stage.most_messages = MOST_MESSAGES;
            play::<L>(stage, source.clone(), &|text| {
                played.with(|played| played.push(text.to_owned()));
                tell(&Answer::Line(Line { text: text.to_owned(), plainer: L::plainer(text) }));
            });
        }
    };
    tell(&Answer::Servers(servers));
    let mut options = as_test::options();
    options.config.seed = seed;
    let test = Test::new(name.clone(), Arc::new(body));
    let on_stuck = Box::new(move |_| {
        let why = "a thread runs or waits without end, outside the simulator's control";
        tell(&Answer::End(End::Failed(FailureKind::Stuck, why.to_owned())));
    });
    let outcome = run_once(&test, &options, Arc::default(), None, Some(on_stuck));
    let Some(failure) = outcome.failure() else { return End::Passed };
    let kind = outcome.finding.kind;
    if kind == FailureKind::Todo
        && let Some(part) = unwritten_part::<L>(&played.get(), &without)
    {
        return End::Unwritten(part.to_owned());
    }
    match (kind, transcript.with(|transcript| transcript.refusal), &failure.location) {
        (FailureKind::NoProgress, Some(Refusal::OfGoal), _) => End::Refused,
        (FailureKind::NoProgress, Some(Refusal::OfLimit), _) => End::Flooded,
        (FailureKind::BrokenRule, ..) => {
            End::Failed(kind, outcome.breach.first().unwrap_or(&failure.message).clone())
        }
        (FailureKind::Panic | FailureKind::Todo, _, Some(place)) => {
            End::Failed(kind, format!("{}\nat {place}", failure.message))
        }
        _ => End::Failed(kind, failure.message.clone()),
    }
}

/// Returns the command of the latest part that these lines need, since parts are written in order.
/// A lab's ending may need the second part without naming it.
fn unwritten_part<L: Lab>(lines: &[String], without: &[String]) -> Option<&'static str> {
    let words = Vec::from_iter(lines.iter().flat_map(|line| line.split(' ')));
    let named = L::LATER_PARTS.iter().rfind(|part| words.contains(part));
    let second = L::LATER_PARTS.first().filter(|&part| !without.iter().any(|it| it == part));
    named.or(second).copied()
}

/// Plays as the player of a file does, so that the file gives the same run.
fn play<L: Lab>(stage: Stage, source: Source, tell: &dyn Fn(&str)) {
    let cast = stage.cast;
    let lab: L = lab::begin(stage);
    let commands = commands::of::<L>();
    let forms = Vec::from_iter(commands.iter().map(|command| command.form));
    let (mut lines, mut drawing) = match source {
        Source::Given(lines) => (lines, None),
        Source::Random { seed, without } => {
            (VecDeque::new(), Some((Generator::from_seed(seed), seed, without)))
        }
    };
    for count in 0.. {
        lab.states();
        lab.stage().number();
        if lines.is_empty()
            && let Some((random, taste, without)) = &mut drawing
        {
            let is_last = count >= LENGTH;
            let drawn = moves(&lab, without, is_last).draw(random, *taste).unwrap_or_default();
            let drawn = drawn.replace('$', &format!("c{count}"));
            lines.extend(drawn.split_terminator("; ").map(str::to_owned));
            drawing.take_if(|_| is_last);
        }
        let Some(line) = lines.pop_front() else { return };
        tell(&line);
        match form::read(&forms, &Vec::from_iter(line.split(' ')), cast) {
            Ok((command, arguments)) => (commands[command].run)(&lab, &arguments),
            // The line has lost its server while the script was shrunk.
            Err(why) => lab.stage().refuse(&why),
        }
    }
}

/// Asks the lab beside the run, where its locks are no operations.
fn moves<L: Lab>(lab: &L, without: &[String], is_last: bool) -> Moves {
    let mut moves = Moves::new(without);
    let asked = labrt::sync::peek_at(labrt::time::peek(), || {
        if is_last {
            lab.endings(&mut moves);
        } else {
            lab.moves(&mut moves);
            moves.add_mail(lab.stage());
        }
    });
    asked.expect("a lab lists its moves without waiting");
    moves
}
