//! Parses a scenario line against the command patterns, and suggests corrections.

use labrt::time::Duration;

use super::participants::{PartyCounts, name};
use super::pending_messages::Messages;

const MAX_TIME: Duration = Duration::from_mins(1);

/// The values of the upper-case placeholders in a [command pattern](super::Command::form).
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Arguments {
    /// `SERVER`, `CLIENT`, or `PARTY` for both.
    pub party: usize,
    /// `SERVERS` or `PARTIES`, of which there is at least one, or `PEER` for exactly one.
    pub peers: Vec<usize>,
    /// `TIME`, such as `300ms` or `2s`.
    pub time: Duration,
    /// `MESSAGES`.
    pub messages: Messages,
    /// `NUMBER`.
    pub number: u64,
    /// All other capital words, in lower case. One that ends in `...` takes the rest of the line.
    pub words: Vec<String>,
}

/// Returns the index and arguments of the first matching pattern. The error describes the patterns
/// that match the most words.
pub(super) fn parse(
    forms: &[&str],
    words: &[&str],
    parties: PartyCounts,
) -> Result<(usize, Arguments), String> {
    let mut furthest = Mismatch::default();
    let mut nearest_forms = Vec::new();
    for (index, form) in forms.iter().enumerate() {
        let mut matcher = Matcher { words, pos: 0, parties, mismatch: Mismatch::default() };
        if let Some(arguments) = matcher.parse(form) {
            return Ok((index, arguments));
        }
        if matcher.mismatch.pos > furthest.pos {
            nearest_forms.clear();
        }
        if matcher.mismatch.pos >= furthest.pos {
            nearest_forms.push(*form);
        }
        furthest.merge(matcher.mismatch);
    }
    let guess =
        furthest.with_missing_word(forms, words, parties).or_else(|| furthest.closest_word(words));
    Err(furthest.describe(words, &nearest_forms, guess))
}

/// Returns the keywords and parties that may follow these words.
pub(super) fn next_words(forms: &[&str], words: &[&str], parties: PartyCounts) -> Vec<String> {
    let mut next = Mismatch { pos: words.len(), ..Mismatch::default() };
    for form in forms {
        let mut matcher = Matcher { words, pos: 0, parties, mismatch: Mismatch::default() };
        matcher.parse(form);
        next.merge(matcher.mismatch);
    }
    next.keywords
}

/// The first word that does not match, and what was expected there.
#[derive(Default)]
struct Mismatch {
    pos: usize,
    keywords: Vec<String>,
    /// Descriptions such as "a number".
    value_kinds: Vec<String>,
}

impl Mismatch {
    fn merge(&mut self, other: Mismatch) {
        if other.pos > self.pos {
            *self = other;
        } else if other.pos == self.pos {
            for (known, mut new) in
                [(&mut self.keywords, other.keywords), (&mut self.value_kinds, other.value_kinds)]
            {
                new.retain(|choice| !known.contains(choice));
                known.append(&mut new);
            }
        }
    }

    /// Returns the corrected line if its only mistake is a missing keyword before a party.
    fn with_missing_word(
        &self,
        forms: &[&str],
        words: &[&str],
        parties: PartyCounts,
    ) -> Option<String> {
        let word = words.get(self.pos).filter(|_| self.pos > 0)?;
        if !parties.all().into_iter().any(|party| name(party).eq_ignore_ascii_case(word)) {
            return None;
        }
        for keyword in self.keywords.iter().filter(|word| word.starts_with(char::is_lowercase)) {
            let words = &[&words[..self.pos], &[keyword], &words[self.pos..]].concat();
            for form in forms {
                let mut matcher = Matcher { words, pos: 0, parties, mismatch: Mismatch::default() };
                if matcher.parse(form).is_some() {
                    return Some(words.join(" "));
                }
            }
        }
        None
    }

    /// Returns the expected word that the wrong word abbreviates or misspells.
    fn closest_word(&self, words: &[&str]) -> Option<String> {
        let word = words.get(self.pos)?.to_lowercase();
        if word.len() >= 3
            && let Some(longer) = self.keywords.iter().find(|choice| choice.starts_with(&word))
        {
            return Some(longer.clone());
        }
        let distance =
            |choice: &&String| strsim::damerau_levenshtein(&choice.to_lowercase(), &word);
        // Among equally near servers, the last one is nearest to a number that is too high.
        let nearest = self.keywords.iter().rev().min_by_key(distance)?;
        (distance(&nearest) <= (word.len() / 3).max(1)).then(|| nearest.clone())
    }

    fn describe(&self, words: &[&str], forms: &[&str], guess: Option<String>) -> String {
        let choices = [&self.keywords[..], &self.value_kinds].concat().join(", ");
        let Some(word) = words.get(self.pos) else {
            return format!("the line ends too early: the form is `{}`", forms.join("` or `"));
        };
        let guess = guess.map(|guess| format!("; did you mean `{guess}`?"));
        match (self.pos, guess) {
            (0, Some(guess)) => format!("`{word}` is not a command{guess}"),
            (0, None) => format!("`{word}` is not a command (choices: {choices})"),
            (_, guess) => {
                format!(
                    "`{word}` is not valid here (choices: {choices}){}",
                    guess.unwrap_or_default()
                )
            }
        }
    }
}

/// Matches a line against one pattern. A method that returns `None` consumes no word.
struct Matcher<'a> {
    words: &'a [&'a str],
    pos: usize,
    parties: PartyCounts,
    mismatch: Mismatch,
}

impl Matcher<'_> {
    fn parse(&mut self, form: &str) -> Option<Arguments> {
        let servers = PartyCounts { clients: 0, ..self.parties };
        let mut found = Arguments {
            party: 0,
            peers: Vec::new(),
            time: Duration::ZERO,
            messages: Messages::All,
            number: 0,
            words: Vec::new(),
        };
        for part in form.split(' ') {
            match part {
                "SERVER" => found.party = self.party(servers)?,
                "CLIENT" => {
                    found.party = self.party(PartyCounts { servers: 0, ..self.parties })?;
                }
                "PARTY" => found.party = self.party(self.parties)?,
                "PEER" => found.peers.push(self.party(servers)?),
                "SERVERS" => self.add_parties(servers, &mut found.peers)?,
                "PARTIES" => self.add_parties(self.parties, &mut found.peers)?,
                "TIME" => {
                    found.time =
                        self.value("a time such as 300ms or 2s, up to 60s", parse_duration)?;
                }
                "NUMBER" => found.number = self.value("a number", parse_number)?,
                "MESSAGES" => found.messages = self.messages()?,
                _ if part.starts_with(char::is_lowercase) => self.keyword(part)?,
                _ => {
                    found.words.push(self.word()?);
                    while part.ends_with("...")
                        && let Some(word) = self.word()
                    {
                        found.words.push(word);
                    }
                }
            }
        }
        if self.pos == self.words.len() {
            Some(found)
        } else {
            self.value("the end of the line", |_| None)
        }
    }

    fn add_parties(&mut self, choices: PartyCounts, found: &mut Vec<usize>) -> Option<()> {
        found.push(self.party(choices)?);
        while let Some(party) = self.party(choices) {
            if !found.contains(&party) {
                found.push(party);
            }
        }
        Some(())
    }

    fn messages(&mut self) -> Option<Messages> {
        if let Some(from) = self.party(self.parties) {
            self.keyword("to")?;
            return Some(Messages::Link(from, self.party(self.parties)?));
        }
        for (word, messages) in [("all", Messages::All), ("copies", Messages::Copies)] {
            if self.keyword(word).is_some() {
                return Some(messages);
            }
        }
        self.value("the number of a message", parse_number).map(Messages::Number)
    }

    fn party(&mut self, among: PartyCounts) -> Option<usize> {
        among.all().into_iter().find(|&party| self.keyword(&name(party)).is_some())
    }

    fn word(&mut self) -> Option<String> {
        self.value("a word", |word| Some(word.to_owned()))
    }

    fn keyword(&mut self, wanted: &str) -> Option<()> {
        if self.words.get(self.pos).is_some_and(|word| word.eq_ignore_ascii_case(wanted)) {
            self.pos += 1;
            return Some(());
        }
        self.mismatch.merge(Mismatch {
            pos: self.pos,
            keywords: vec![wanted.into()],
            value_kinds: vec![],
        });
        None
    }

    fn value<T>(&mut self, kind: &str, parse: fn(&str) -> Option<T>) -> Option<T> {
        let value = self.words.get(self.pos).and_then(|word| parse(&word.to_lowercase()));
        match value {
            Some(_) => self.pos += 1,
            None => self.mismatch.merge(Mismatch {
                pos: self.pos,
                keywords: vec![],
                value_kinds: vec![kind.into()],
            }),
        }
        value
    }
}

/// Parses a decimal or `0x` number, as used for seeds.
fn parse_number(word: &str) -> Option<u64> {
    match word.strip_prefix("0x") {
        Some(digits) => u64::from_str_radix(digits, 16).ok(),
        None => word.parse().ok(),
    }
}

fn parse_duration(word: &str) -> Option<Duration> {
    let seconds = match word.strip_suffix("ms") {
        Some(millis) => millis.parse::<f64>().ok()? / 1000.0,
        None => word.strip_suffix('s')?.parse().ok()?,
    };
    Duration::try_from_secs_f64(seconds).ok().filter(|time| *time <= MAX_TIME)
}
