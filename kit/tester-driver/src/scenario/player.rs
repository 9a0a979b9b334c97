//! Executes a parsed scenario on a lab's cluster.

use std::sync::Arc;

use record::scenario::{Event, Invalid};

use super::commands::{self, Command};
use super::controller::Stage;
use super::frames::FrameRecorder;
use super::lab::{self, Lab, States};
use super::painter::PartyReader;
use super::parser;
use super::participants::PartyCounts;
use super::script::{Line, SETUP_COMMANDS, Script};
use super::transcript::Transcript;
use tester_core::Context;
use tester_core::run::locks::Shared;

/// A type-erased [`Lab`].
pub(super) struct Player {
    /// The form and the help of each command.
    commands: Vec<(&'static str, &'static str)>,
    pub(super) clients: usize,
    defining_verb: Option<&'static str>,
    pub(super) play: fn(&Context, &Script, &Observer),
}

/// Observes a scenario without affecting it.
#[derive(Clone, Default)]
pub(super) struct Observer {
    pub(super) transcript: Arc<Shared<Transcript>>,
    pub(super) listener: Option<fn(&Event)>,
    pub(super) frames: Arc<FrameRecorder>,
    /// See [`Stage::is_supplied`].
    pub(super) is_supplied: bool,
}

impl Player {
    pub(super) fn new<L: Lab>() -> Self {
        let commands = commands::all::<L>().iter().map(|it| (it.form, it.help)).collect();
        Player { commands, clients: L::CLIENTS, defining_verb: L::ORIGIN, play: play::<L> }
    }

    pub(super) fn forms(&self) -> Vec<&'static str> {
        self.commands.iter().map(|(form, _)| *form).collect()
    }

    pub(super) fn read(&self, name: &str, text: &str) -> Result<Script, Invalid> {
        let mut script = Script::read(name, text, &self.forms(), self.clients)?;
        if let Some(defining_verb) = self.defining_verb {
            script.check_undefined_words(defining_verb, record::scenario::may_be_old(text))?;
        }
        Ok(script)
    }

    /// Returns the words that can continue the next line of a scenario.
    pub(super) fn next_words(&self, scenario: &str, words: &[String]) -> Vec<String> {
        let servers = self.read("", scenario).ok().and_then(|script| script.servers());
        let commands = if servers.is_some() { &self.commands[..] } else { &SETUP_COMMANDS };
        let forms = Vec::from_iter(commands.iter().map(|(form, _)| *form));
        let parties = PartyCounts { servers: servers.unwrap_or(0), clients: self.clients };
        parser::next_words(&forms, &Vec::from_iter(words.iter().map(String::as_str)), parties)
    }

    pub(super) fn help(&self) -> Vec<(String, String)> {
        SETUP_COMMANDS
            .iter()
            .chain(&self.commands)
            .map(|&(form, help)| (form.into(), help.into()))
            .collect()
    }
}

fn play<L: Lab>(context: &Context, script: &Script, observer: &Observer) {
    let [_, commands @ ..] = &script.lines[..] else { return };
    observer.attach(context);
    let mut playback = Playback::<L>::start(context, script, observer);
    for line in commands {
        playback.play_line(script, line);
    }
}

/// A scenario that is being played.
pub(super) struct Playback<L> {
    pub(super) lab: L,
    observer: Observer,
    commands: Vec<Command<L>>,
    /// The states after the latest line.
    shown: States,
}

impl<L: Lab> Playback<L> {
    /// Plays the first line, which starts the cluster.
    pub(super) fn start(context: &Context, script: &Script, observer: &Observer) -> Self {
        let servers = script.servers().expect("the script has its first line");
        observer.begin_line(script, &script.lines[0]);
        let parties = PartyCounts { servers, clients: L::CLIENTS };
        let lab: L = lab::start_cluster(observer.new_stage(context, parties));
        observer.frames.watch(parties.all(), &|| PartyReader::of_lab(&lab));
        let shown = lab.states();
        observer.end_line(lab.stage(), None, &shown);
        Playback { lab, observer: observer.clone(), commands: commands::all(), shown }
    }

    pub(super) fn play_line(&mut self, script: &Script, line: &Line) {
        let Playback { lab, observer, commands, shown } = self;
        observer.begin_line(script, line);
        // If this line gets the first frames and never ends, there is still a picture.
        observer.frames.capture_first(lab.stage());
        if let Some(error) = &line.error {
            lab.stage().fail(tester_core::finding!(Assertion), error);
        }
        if let Some(warning) = &line.warning {
            lab.stage().print(&format!("warning: {warning}"));
            observer.frames.add_warning(warning);
        }
        let command = &commands[line.command_index];
        if command.form.starts_with("expect SERVER") || command.form.starts_with("expect CLIENT") {
            observer.transcript.with(|transcript| {
                transcript.checked_party = Some(line.arguments.party);
                transcript.check_comment.clone_from(&line.comment);
            });
        }
        let rest = script.lines.iter().rev().take_while(|it| it.number >= line.number);
        let expects = rest.filter(|it| commands[it.command_index].form.starts_with("expect "));
        lab.stage().unchecked_expects.with(|count| *count = expects.count());
        (command.run)(lab, &line.arguments);
        // Reading states affects the run, which must be the same without this line.
        if command.form == record::search::ALLOW_REFUSALS {
            observer.frames.end_line(lab.stage());
            return observer.flush();
        }
        let states = lab.states();
        observer.end_line(lab.stage(), (command.form != commands::SHOW).then_some(shown), &states);
        *shown = states;
    }
}

impl Observer {
    /// Makes the report name the current line, whatever thread fails.
    fn attach(&self, context: &Context) {
        let transcript = Arc::clone(&self.transcript);
        context.describe(move || {
            let location = transcript.with(|transcript| transcript.location.clone());
            location.map_or_default(|location| format!("the scenario was at {location}"))
        });
    }

    fn new_stage(&self, context: &Context, parties: PartyCounts) -> Stage {
        let mut stage = Stage::new(context, parties, Arc::clone(&self.transcript));
        stage.frames = Arc::clone(&self.frames);
        stage.is_supplied = self.is_supplied;
        self.frames.watch(parties.all(), &|| PartyReader::new(context));
        stage
    }

    fn begin_line(&self, script: &Script, line: &Line) {
        let location = format!("{}:{}: `{}`", script.name, line.number, line.text);
        self.transcript.with(|transcript| transcript.location = Some(location));
        tester_core::note_action(|| format!("scenario line {}: `{}`", line.number, line.text));
        self.emit(&Event::Line(line.number));
        self.frames.begin_line(line.number);
    }

    /// Ends a line. Shows the states unless they are as `before`, and marks the changed ones.
    fn end_line(&self, stage: &Stage, before: Option<&States>, states: &States) {
        stage.assign_ids();
        self.frames.end_line(stage);
        if before != Some(states) {
            if !states.heading.is_empty() {
                stage.print(&format!("  {}", states.heading));
            }
            for row in &states.rows {
                let is_new = before.is_some_and(|before| !before.rows.contains(row));
                stage.print(&format!("{} {row}", if is_new { '*' } else { ' ' }));
            }
        }
        self.flush();
    }

    /// Sends the current line's transcript to the listener.
    pub(super) fn flush(&self) {
        self.emit(&Event::Shown(self.transcript.with(Transcript::take)));
    }

    fn emit(&self, event: &Event) {
        if let Some(listener) = self.listener {
            listener(event);
        }
    }
}
