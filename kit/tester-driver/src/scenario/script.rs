//! Parses and validates a whole scenario before any of it runs.

use record::scenario::Invalid;

use super::parser::{self, Arguments};
use super::participants::{MAX_SERVERS, PartyCounts};

const MAX_COMMANDS: usize = 1000;

const MAX_COMMAND_CHARS: usize = 500;

const SERVERS_PATTERN: &str = "servers NUMBER";
const SEED_PATTERN: &str = "seed NUMBER";

/// The patterns and help texts of the commands that must come first.
pub(super) const SETUP_COMMANDS: [(&str, &str); 2] = [
    (SERVERS_PATTERN, "start the cluster; this comes first"),
    (SEED_PATTERN, "before `servers`: always play with this seed"),
];

/// A parsed scenario.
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
    pub(super) command_index: usize,
    pub(super) arguments: Arguments,
    /// Why the line may not check what its author means.
    pub(super) warning: Option<String>,
    /// Why the line is a check that must fail.
    pub(super) error: Option<String>,
    /// The comment at its end. If an `expect` of a supplied test fails, this is the report's hint.
    pub(super) comment: Option<String>,
}

impl Line {
    /// Returns whether its command begins with `verb`, perhaps after `try`.
    fn has_verb(&self, verb: &str) -> bool {
        let first = self.text.split(' ').find(|word| !word.eq_ignore_ascii_case("try"));
        first.is_some_and(|first| first.eq_ignore_ascii_case(verb))
    }

    fn defined_words(&self, defining_verb: &str) -> &[String] {
        if self.has_verb(defining_verb) { &self.arguments.words } else { &[] }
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
        let mut script = Script { name: name.to_owned(), ..Script::default() };
        for (number, line) in (1..).zip(record::scenario::lines(text)) {
            let words = record::scenario::words(line);
            if !words.is_empty() {
                let added = script.add(number, &words, forms, clients);
                added.map_err(|message| Invalid { line: number, message })?;
                if let Some(last) = script.lines.last_mut().filter(|last| last.number == number) {
                    last.comment = line.split_once('#').map(|(_, text)| text.trim().to_owned());
                }
            }
        }
        Ok(script)
    }

    /// Returns the size of the cluster, unless the scenario is empty.
    pub(super) fn servers(&self) -> Option<usize> {
        Some(self.lines.first()?.arguments.number as usize)
    }

    /// Rejects words that no `defining_verb` introduces, because asserting their absence could
    /// never fail. A file that may predate this check still plays, and fails at such an `expect`.
    pub(super) fn check_undefined_words(
        &mut self,
        defining_verb: &str,
        may_be_old: bool,
    ) -> Result<(), Invalid> {
        let all = Vec::from_iter(
            self.lines.iter().flat_map(|it| it.defined_words(defining_verb)).cloned(),
        );
        let mut so_far = 0;
        for line in &mut self.lines {
            so_far += line.defined_words(defining_verb).len();
            if let Some(word) = line.arguments.words.iter().find(|word| !all.contains(word)) {
                let mut message = format!("no `{defining_verb}` has `{word}`");
                let nearest = all.iter().min_by_key(|it| strsim::damerau_levenshtein(it, word));
                if let Some(nearest) = nearest {
                    message += &format!("; did you mean `{nearest}`?");
                }
                if !may_be_old {
                    return Err(Invalid { line: line.number, message });
                }
                line.error = line.has_verb("expect").then(|| message.clone());
                line.warning = Some(message);
            } else if let Some(word) =
                line.arguments.words.iter().find(|word| !all[..so_far].contains(word))
            {
                line.warning = Some(format!("only a later `{defining_verb}` has `{word}`"));
            }
        }
        Ok(())
    }

    /// Parses the words of a line, and appends it.
    pub(super) fn add(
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
        let parties = PartyCounts { servers: self.servers().unwrap_or(MAX_SERVERS), clients };
        let forms = [forms, &[SERVERS_PATTERN, SEED_PATTERN]].concat();
        let (command_index, arguments) = parser::parse(&forms, words, parties)?;
        match (forms[command_index], self.servers()) {
            (SEED_PATTERN, None) => self.seed = Some(arguments.number),
            (SEED_PATTERN, Some(_)) => return Err("`seed` must come before `servers`".into()),
            (SERVERS_PATTERN, Some(_)) => return Err("the cluster has been started already".into()),
            (SERVERS_PATTERN, None) if !(1..=MAX_SERVERS as u64).contains(&arguments.number) => {
                return Err(format!("a cluster has 1 to {MAX_SERVERS} servers"));
            }
            (SERVERS_PATTERN, None) | (_, Some(_)) => {
                let line = Line {
                    number,
                    text,
                    command_index,
                    arguments,
                    warning: None,
                    error: None,
                    comment: None,
                };
                self.lines.push(line);
            }
            (_, None) => return Err("start the cluster first, for example with `servers 3`".into()),
        }
        Ok(())
    }
}
