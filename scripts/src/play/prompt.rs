//! Implements the prompt of `lab play`, which replays all lines so far after each change.

use std::io::{BufRead, BufReader, ErrorKind, IsTerminal, Read};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use anyhow::{Context, Result, bail, ensure};
use printing::escaped_name;
use record::FailureKind;
use record::scenario;
use rustyline::error::ReadlineError;
use rustyline::history::DefaultHistory;
use rustyline::{CompletionType, Config, Editor};
use toolbox::files;

use super::completion::Completion;
use super::player::Player;
use super::run::Run;
use super::{MAX_FILE_BYTES, Scenario, print};

/// The syntax and help text of the commands that only the prompt has.
const BUILTINS: [(&str, &str); 5] = [
    ("undo", "take back the last command"),
    ("list", "print the commands so far"),
    ("save NAME", "keep them as a test; NAME may be a path"),
    ("help", "print this list"),
    ("quit", "end the session, and print the commands if they are not saved"),
];

const NOTATION_HELP: &str = "\
A SERVER is S0, S1, ... A PARTY is a server or a client. A TIME is like 300ms or 2s.
MESSAGES are a number, a link such as `S0 to S1`, `copies` or `all`.
";

struct Session<'a> {
    player: &'a Player,
    source: &'a mut Scenario,
    /// The run of `source`. If it has failed, the next command replaces the last line.
    run: Run,
    /// The files that `save` has written, with their texts. It may replace the unchanged ones.
    saved_files: Vec<(PathBuf, String)>,
    /// The scenario as it was last read or saved.
    last_saved: Scenario,
    /// Whether the lines continue a file that [may be old](scenario::may_be_old).
    may_be_old_format: bool,
    has_failed: bool,
    has_quit: bool,
    is_interrupted: Arc<AtomicBool>,
}

/// Continues a scenario with the standard input. `run` is the scenario's run so far. Returns false
/// if a line from a pipe has failed.
pub(super) fn run(player: &Player, source: &mut Scenario, run: Run) -> Result<bool> {
    let has_failed = run.outcome.failure.is_some();
    if has_failed {
        source.lines.truncate(run.last_line());
    }
    let mut session = Session {
        player,
        last_saved: source.clone(),
        may_be_old_format: source.may_be_old_format(),
        source,
        run,
        saved_files: Vec::new(),
        has_failed,
        has_quit: false,
        is_interrupted: Arc::default(),
    };
    if std::io::stdin().is_terminal() {
        let read = session.read_terminal();
        if read.is_err() {
            // Report the original error, even if printing fails because the terminal is gone.
            _ = print(&unsaved_note(session.source, &session.last_saved));
        }
        return read.map(|()| true);
    }
    session.read_pipe()?;
    Ok(!session.has_failed)
}

impl Session<'_> {
    fn read_terminal(&mut self) -> Result<()> {
        let config = Config::builder().completion_type(CompletionType::List).build();
        let mut editor = Editor::<Completion<'_>, DefaultHistory>::with_config(config)?;
        signal_hook::flag::register(signal_hook::consts::SIGINT, Arc::clone(&self.is_interrupted))?;
        let first = if self.source.lines.is_empty() { "Begin with `servers 3`. " } else { "" };
        print(&format!(
            "{first}`help` lists the commands, Tab completes them, and `quit` ends.\n"
        ))?;
        while !self.has_quit {
            let builtins = Vec::from(BUILTINS.map(|(form, _)| scenario::words(form)[0]));
            editor.set_helper(Some(Completion {
                player: self.player,
                scenario: self.source.text(),
                builtins,
            }));
            let text = match editor.readline(&format!("{}> ", self.player.package())) {
                Err(ReadlineError::Interrupted) => continue,
                Err(ReadlineError::Eof) => "quit".to_owned(),
                Err(ReadlineError::Io(error)) if error.kind() == ErrorKind::InvalidData => {
                    printing::error_line!("error: the line is not UTF-8: type it again");
                    continue;
                }
                text => text?,
            };
            // A paste arrives as one multi-line string.
            let is_pasted = scenario::lines(&text).count() > 1;
            for line in scenario::lines(&text) {
                editor.add_history_entry(line)?;
                self.handle_line(line, is_pasted)?;
            }
        }
        Ok(())
    }

    fn read_pipe(&mut self) -> Result<()> {
        let mut input = BufReader::new(cli::Text::new(std::io::stdin())).take(MAX_FILE_BYTES + 1);
        let mut text = String::new();
        while !self.has_quit && input.read_line(&mut text).context("cannot read the input")? > 0 {
            ensure!(input.limit() > 0, "the input has more than {MAX_FILE_BYTES} bytes");
            for line in scenario::lines(&std::mem::take(&mut text)) {
                self.handle_line(line, true)?;
            }
        }
        Ok(())
    }

    /// Executes a line and prints the result. An invalid line does not end the session.
    fn handle_line(&mut self, line: &str, echoes: bool) -> Result<()> {
        if echoes && !line.trim().is_empty() {
            print(&format!("> {}\n", line.trim()))?;
        }
        match self.execute(line.trim()) {
            Ok(text) => print(&text)?,
            Err(error) => {
                self.has_failed = true;
                printing::error_line!("error: {error:#}");
            }
        }
        Ok(())
    }

    fn execute(&mut self, line: &str) -> Result<String> {
        let words = scenario::words(line);
        let Some((verb, rest)) = words.split_first() else {
            self.source.lines.push(line.to_owned());
            return Ok(String::new());
        };
        match (&*verb.to_lowercase(), rest) {
            ("help" | "?", _) => Ok(self.help(rest.first().unwrap_or(&""))),
            ("list", []) => Ok(self.source.text()),
            ("undo", []) => self.undo(),
            ("save", [_, ..]) => self.save(Path::new(&rest.join(" "))),
            ("save", []) => bail!("`save` needs a name"),
            ("quit" | "exit", []) => {
                self.has_quit = true;
                Ok(unsaved_note(self.source, &self.last_saved))
            }
            (verb, _) => match BUILTINS.iter().find(|(form, _)| is_similar(verb, form)) {
                Some((form, _)) => bail!("`{line}` is not a command; did you mean `{form}`?"),
                None => self.play(line),
            },
        }
    }

    fn play(&mut self, line: &str) -> Result<String> {
        let is_show = line.eq_ignore_ascii_case("show");
        let mut longer = self.source.clone();
        let mut text = String::new();
        if self.run.outcome.failure.is_some()
            && let Some(failed) = longer.last_command()
        {
            let label =
                if is_show { "before the failed line" } else { "undone, because it has failed" };
            text = format!("{label}: {}\n", longer.lines.remove(failed));
        }
        longer.lines.push(line.to_owned());
        let run = self.run(&longer)?;
        run.check_syntax(&longer)?;
        text += run.line_output(longer.lines.len());
        text += &run.failure_report();
        self.has_failed |= run.outcome.failure.is_some();
        match run.outcome.failure {
            Some(FailureKind::NoProgress) => return Ok(text + "This line is undone.\n"),
            Some(_) => {
                text +=
                    "`save NAME` keeps this failure as a test. A new command replaces the line.\n";
            }
            None => {}
        }
        // Do not record `show`, so that `undo` reverts a real step.
        if run.outcome.failure.is_some() || !is_show {
            *self.source = longer;
            self.run = run;
        }
        Ok(text)
    }

    /// Plays a changed scenario. Ctrl-C ends only the player's process.
    fn run(&self, source: &Scenario) -> Result<Run> {
        // Discard an earlier signal. A dumb terminal sends one even at the prompt.
        self.is_interrupted.store(false, Ordering::SeqCst);
        let mut source = source.clone();
        if !self.may_be_old_format {
            source.lines.push(scenario::NEW_SAVE.to_owned());
        }
        let run = self.player.play(&source);
        ensure!(!self.is_interrupted.load(Ordering::SeqCst), "interrupted: nothing has changed");
        run
    }

    fn undo(&mut self) -> Result<String> {
        let last = self.source.last_command().context("there is nothing to undo")?;
        let mut shorter = self.source.clone();
        let line = shorter.lines.remove(last);
        self.run = self.run(&shorter)?;
        *self.source = shorter;
        let state = if self.run.last_line() > 0 { self.play("show")? } else { String::new() };
        Ok(format!("undone: {line}\n{state}"))
    }

    fn save(&mut self, name: &Path) -> Result<String> {
        ensure!(self.run.last_line() > 0, "there is nothing to save");
        let (path, note) = self.player.save_path(name)?;
        let present = std::fs::read_to_string(&path).unwrap_or_default();
        let shown = escaped_name(&path).into_owned();
        ensure!(
            !path.exists() || self.saved_files.contains(&(path.clone(), present)),
            "{shown} exists: choose another name"
        );
        let seeded = self.source.clone().with_seed(self.run.outcome.seed, self.may_be_old_format);
        files::write(Some(&path), || seeded.text())?;
        self.last_saved = self.source.clone();
        self.saved_files.push((path, seeded.text()));
        Ok(format!("saved {shown} with {}\n{note}", self.run.seed_and_hash()))
    }

    /// Lists the commands that begin with a word, or else all.
    fn help(&self, word: &str) -> String {
        let of_lab = self.run.command_help.iter().map(|(form, help)| (&**form, &**help));
        let mut commands = Vec::from_iter(of_lab.chain(BUILTINS));
        if commands.iter().any(|(form, _)| form.starts_with(word)) {
            commands.retain(|(form, _)| form.starts_with(word));
        }
        let width = commands.iter().map(|(form, _)| form.len()).max().unwrap_or(0);
        String::from_iter(commands.iter().map(|(form, help)| format!("{form:width$}  {help}\n")))
            + NOTATION_HELP
    }
}

/// Returns a note with the whole scenario if it has lines that the stored one lacks.
fn unsaved_note(source: &Scenario, last_saved: &Scenario) -> String {
    let text = source.text();
    if Vec::from_iter(last_saved.text().trim().lines())
        .starts_with(&Vec::from_iter(text.trim().lines()))
    {
        return String::new();
    }
    format!("These lines are not saved. To keep them, copy them into a file:\n{text}")
}

/// Returns whether a word is a command's name, allowing for one typo.
fn is_similar(word: &str, form: &str) -> bool {
    strsim::damerau_levenshtein(word, scenario::words(form)[0]) <= 1
}

#[cfg(test)]
mod tests {
    use super::*;

    fn scenario_from(text: &str) -> Scenario {
        Scenario { name: String::new(), lines: text.lines().map(Into::into).collect() }
    }

    #[test]
    fn only_new_lines_are_unsaved() {
        let last_saved = scenario_from("servers 3\nstart S0 ab");
        for text in ["", "servers 3", "servers 3\nstart S0 ab\n\n"] {
            assert_eq!(unsaved_note(&scenario_from(text), &last_saved), "", "{text}");
        }
        for text in ["servers 3\nstart S0 a\n", "servers 3\nstart S0 ab\nrun 1s\n"] {
            assert!(unsaved_note(&scenario_from(text), &last_saved).ends_with(text), "{text}");
        }
    }
}
