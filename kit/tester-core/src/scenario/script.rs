//! Parses and validates a whole scenario before any of it runs.

use record::scenario::Invalid;

use super::parser::{self, Arguments};
use super::participants::{Cast, MAX_SERVERS};

const MAX_COMMANDS: usize = 1000;

const MAX_COMMAND_CHARS: usize = 500;

const SERVERS_PATTERN: &str = "servers NUMBER";
const SEED_PATTERN: &str = "seed NUMBER";

/// The forms that come before all others, and their help.
pub(super) const SETUP_COMMANDS: [(&str, &str); 2] = [
    (SERVERS_PATTERN, "start the cluster; this comes first"),
    (SEED_PATTERN, "before `servers`: always play with this seed"),
];

/// A scenario whose lines are all commands.
#[derive(Debug, Default)]
pub(super) struct Script {
    /// The path of its file.
    pub(super) name: String,
    pub(super) seed: Option<u64>,
    /// The line with `servers`, and all later ones.
    pub(super) lines: Vec<Line>,
}

#[derive(Debug)]
pub(super) struct Line {
    pub(super) number: usize,
    pub(super) text: String,
    /// The index of its form.
    pub(super) command: usize,
    pub(super) arguments: Arguments,
    /// Why the line may not check what its author means.
    pub(super) warning: Option<String>,
}

impl Line {
    /// Returns its words if its command begins with `definer`, perhaps after `try`.
    fn defined_words(&self, definer: &str) -> &[String] {
        match self.text.split(' ').find(|word| !word.eq_ignore_ascii_case("try")) {
            Some(first) if first.eq_ignore_ascii_case(definer) => &self.arguments.words,
            _ => &[],
        }
    }
}

impl Script {
    /// Reads the text of a scenario for a lab with these forms and this number of clients.
    pub(super) fn read(
        name: &str,
        text: &str,
        forms: &[&str],
        clients: usize,
    ) -> Result<Self, Invalid> {
        let forms = [forms, &[SERVERS_PATTERN, SEED_PATTERN]].concat();
        let mut script = Script { name: name.to_owned(), ..Script::default() };
        for (number, line) in (1..).zip(record::scenario::lines(text)) {
            let words = record::scenario::words(line);
            if !words.is_empty() {
                let added = script.add(number, &words, &forms, clients);
                added.map_err(|message| Invalid { line: number, message })?;
            }
        }
        Ok(script)
    }

    /// Returns the size of the cluster, unless the scenario is empty.
    pub(super) fn servers(&self) -> Option<usize> {
        Some(self.lines.first()?.arguments.number as usize)
    }

    /// Looks for words that no command `definer` introduces: a check for the absence of such a word
    /// could never fail. If the file may be old, this is only a warning, because it must still play.
    pub(super) fn check_words(&mut self, definer: &str, may_be_old: bool) -> Result<(), Invalid> {
        let all =
            Vec::from_iter(self.lines.iter().flat_map(|it| it.defined_words(definer)).cloned());
        let mut so_far = 0;
        for line in &mut self.lines {
            so_far += line.defined_words(definer).len();
            if let Some(word) = line.arguments.words.iter().find(|word| !all.contains(word)) {
                let mut message = format!("no `{definer}` has `{word}`");
                let nearest = all.iter().min_by_key(|it| strsim::damerau_levenshtein(it, word));
                if let Some(nearest) = nearest {
                    message += &format!("; did you mean `{nearest}`?");
                }
                if !may_be_old {
                    return Err(Invalid { line: line.number, message });
                }
                line.warning = Some(message);
            } else if let Some(word) =
                line.arguments.words.iter().find(|word| !all[..so_far].contains(word))
            {
                line.warning = Some(format!("only a later `{definer}` has `{word}`"));
            }
        }
        Ok(())
    }

    fn add(
        &mut self,
        number: usize,
        words: &[&str],
        forms: &[&str],
        clients: usize,
    ) -> Result<(), String> {
        let text = words.join(" ");
        if text.chars().count() > MAX_COMMAND_CHARS {
            return Err(format!("a command has at most {MAX_COMMAND_CHARS} characters"));
        }
        if self.lines.len() == MAX_COMMANDS {
            return Err(format!("a scenario has at most {MAX_COMMANDS} commands"));
        }
        let cast = Cast { servers: self.servers().unwrap_or(MAX_SERVERS), clients };
        let (command, arguments) = parser::parse(forms, words, cast)?;
        match (forms[command], self.servers()) {
            (SEED_PATTERN, None) => self.seed = Some(arguments.number),
            (SEED_PATTERN, Some(_)) => return Err("`seed` must come before `servers`".into()),
            (SERVERS_PATTERN, Some(_)) => return Err("the cluster has been started already".into()),
            (SERVERS_PATTERN, None) if !(1..=MAX_SERVERS as u64).contains(&arguments.number) => {
                return Err(format!("a cluster has 1 to {MAX_SERVERS} servers"));
            }
            (SERVERS_PATTERN, None) | (_, Some(_)) => {
                self.lines.push(Line { number, text, command, arguments, warning: None });
            }
            (_, None) => return Err("start the cluster first, for example with `servers 3`".into()),
        }
        Ok(())
    }
}
