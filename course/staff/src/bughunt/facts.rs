//! Checks that a failure report mentions the details that a patch lists under `Facts:`. The score
//! measures what a student sees, so only the text counts, not the structured finding.

use std::ops::RangeInclusive;
use std::path::{Path, PathBuf};

use anyhow::{Result, anyhow, ensure};
use proc_macro2::{Delimiter, TokenStream, TokenTree};

use crate::catalogue::{Fact, Occurrences, Pattern};

/// A row that ends with a colon before this column has not been wrapped.
const MIN_WRAPPED_WIDTH: usize = 70;

/// The functions of the patched files.
#[derive(Default)]
pub(super) struct FunctionIndex(Vec<Function>);

struct Function {
    name: String,
    file: PathBuf,
    lines: RangeInclusive<usize>,
    /// Its tokens as text.
    body: String,
}

impl FunctionIndex {
    pub(super) fn add_file(&mut self, file: &Path, source: &str) -> Result<()> {
        let name = printing::escaped_name(file);
        self.add_tokens(file, source.parse().map_err(|error| anyhow!("{name}: {error}"))?);
        Ok(())
    }

    fn add_tokens(&mut self, file: &Path, tokens: TokenStream) {
        let mut name = None;
        let mut tokens = tokens.into_iter();
        while let Some(token) = tokens.next() {
            match token {
                TokenTree::Ident(word) if word == "fn" && name.is_none() => name = tokens.next(),
                TokenTree::Punct(sign) if sign.as_char() == ';' => name = None,
                TokenTree::Group(body) if body.delimiter() == Delimiter::Brace => {
                    if let Some(name) = name.take() {
                        let lines = name.span().start().line..=body.span().end().line;
                        let name = name.to_string();
                        self.0.push(Function {
                            name,
                            file: file.into(),
                            lines,
                            body: body.to_string(),
                        });
                    }
                    self.add_tokens(file, body.stream());
                }
                _ => {}
            }
        }
    }

    pub(super) fn ensure_functions_exist(&self, fact: &Fact) -> Result<()> {
        for pattern in fact.alternatives.iter().flatten() {
            if let Pattern::Function(name) = pattern {
                let exists = self.0.iter().any(|function| function.name == *name);
                ensure!(exists, "the patched files have no function `{name}`");
            }
        }
        Ok(())
    }
}

impl Function {
    /// Returns whether `text` cites a line of this function, such as `src/raft.rs:143`.
    fn is_cited_in(&self, text: &str) -> bool {
        for word in text.split(|it| !is_word_char(it) && !"/-.:".contains(it)) {
            let mut parts = word.trim_end_matches('.').split(':');
            if let Some(file) = parts.next()
                && let Some(Ok(line)) = parts.next().map(str::parse)
                && !file.is_empty()
                && self.file.ends_with(file)
                && self.lines.contains(&line)
            {
                return true;
            }
        }
        false
    }
}

pub(super) fn has_fact(report: &str, fact: &Fact, functions: &FunctionIndex) -> bool {
    let mut all = statements(report);
    if !matches!(fact.occurrences, Occurrences::Never) {
        all = evidence(&all);
    }
    let mut count = 0;
    for line in &all {
        if fact
            .alternatives
            .iter()
            .any(|patterns| patterns.iter().all(|it| has_pattern(line, it, functions)))
        {
            count += 1;
        }
    }
    match fact.occurrences {
        Occurrences::Never => count == 0,
        Occurrences::AtLeast(min) => count >= min,
    }
}

/// Returns whether a report says that a server breaks a rule, but cites no function with the bug.
pub(super) fn accuses_other_code(report: &str, switch: &str, functions: &FunctionIndex) -> bool {
    let is_accusation = |statement: &String| {
        let server = statement.split_once(" breaks ").and_then(|(name, _)| name.strip_prefix('S'));
        server.is_some_and(|number| number.parse::<u64>().is_ok())
    };
    let all = evidence(&statements(report));
    let literal = format!("\"{switch}\"");
    let mut buggy = functions.0.iter().filter(|function| function.body.contains(&literal));
    all.iter().any(is_accusation)
        && !buggy.any(|function| all.iter().any(|statement| function.is_cited_in(statement)))
}

/// Splits an output into its steps, table rows and sentences, and joins the rows of each.
fn statements(output: &str) -> Vec<String> {
    let mut all: Vec<String> = Vec::new();
    let (mut margin, mut is_in_step) = (0, false);
    for row in output.lines() {
        let text = row.trim_start_matches([' ', '>']);
        let indent = row.len() - text.len();
        // The items of a list and the rows of a table are indented below their heading too.
        let is_item = text.starts_with("- ") || text.contains("  ");
        let continues = margin > 0 && indent > margin && (is_in_step || !is_item);
        match all.last_mut() {
            Some(last) if continues && !begins_step(text) => *last += &format!(" {text}"),
            _ => {
                (margin, is_in_step) = (indent, begins_step(text));
                all.push(text.to_owned());
                // This is a heading, unless its sentence is wrapped at the colon.
                if text.ends_with(':') && row.chars().count() < MIN_WRAPPED_WIDTH && !is_in_step {
                    margin = 0;
                }
            }
        }
    }
    all
}

fn begins_step(text: &str) -> bool {
    let mut words = text.split_whitespace();
    words.next().is_some_and(|number| number.parse::<u64>().is_ok())
        && words.next().is_some_and(|time| time.contains('.') && time.parse::<f64>().is_ok())
}

/// Returns the statements of the report itself, without its footer, its repeated headline and the
/// names of hidden fields.
fn evidence(all: &[String]) -> Vec<String> {
    let is_start = |it: &String| it.starts_with("--- FAIL") || it.starts_with("TODO ");
    let report = &all[all.iter().rposition(is_start).unwrap_or(0)..];
    let is_footer = |it: &String| it.starts_with("failed: ") || it.starts_with("seed 0x");
    let body = report.iter().take_while(|it| !is_footer(it));
    body.filter(|it| !it.starts_with("fields not shown")).cloned().collect()
}

fn has_pattern(line: &str, pattern: &Pattern, functions: &FunctionIndex) -> bool {
    match pattern {
        Pattern::Function(name) => {
            functions.0.iter().any(|it| it.name == *name && it.is_cited_in(line))
        }
        Pattern::Words(words) => line.match_indices(words).any(|(start, _)| {
            !is_inside_word(line, start) && !is_inside_word(line, start + words.len())
        }),
    }
}

fn is_inside_word(line: &str, at: usize) -> bool {
    line[..at].ends_with(is_word_char) && line[at..].starts_with(is_word_char)
}

fn is_word_char(character: char) -> bool {
    character.is_alphanumeric() || character == '_'
}

#[cfg(test)]
mod tests {
    use super::*;

    const SOURCE: &str =
        "trait A { fn vote(); }\nimpl B {\n fn vote() {\n  \"}\";\n }\n fn b() {}\n}";

    #[test]
    fn an_accusation_must_cite_the_function_with_the_bug() {
        let mut functions = FunctionIndex::default();
        let source = "fn send() { has_bug(\"a\"); }\nfn handle() { has_bug(\"ab\"); }";
        functions.add_file(Path::new("raft.rs"), source).unwrap();
        for (report, is_wrong) in [
            ("  S1 breaks rule 7 of a.md\n  under the lock at raft.rs:2", true),
            ("  S1 breaks rule 7 of a.md\n  under the lock at raft.rs:1", false),
            ("  S1 either obeys a wrong request, or breaks rule 7\n  at raft.rs:2", false),
        ] {
            assert_eq!(accuses_other_code(report, "a", &functions), is_wrong, "{report}");
        }
    }

    #[test]
    fn a_fact_needs_whole_words_or_a_line_of_its_function() {
        let mut functions = FunctionIndex::default();
        functions.add_file(Path::new("plain/raft/src/raft.rs"), SOURCE).unwrap();
        for (fact, with, without) in [
            ("fn vote", "at raft/src/raft.rs:3:9", "at raft/src/raft.rs:1:9"),
            ("fn vote", "(raft.rs:5).", "vote at raft.rs:6"),
            ("fn vote", "at src/raft.rs:4.", "kvraft/src/raft.rs:4 or :4"),
            ("rule 1", "rule 12, rule 1.", "rule 12"),
            ("log", "log=[]", "prev_log_index"),
            ("S4 + waits", "waits: S4", "S4\nwaits"),
            ("Put + lost", "> 9 0.1 Put\n    S0: a\n    lost", " 10 0.1 Put\n  9 0.2 lost"),
            ("a vote", "  has a\n    vote", "  has a\n  vote"),
            ("log + 3", " at 1 s:\n  log  2\n    3", " at 1 s:\n  log  2\n  term  3"),
            ("log", " log  2", " fields not shown: a,\n   log"),
            ("S2", "--- FAIL\n S2", "S2\n--- FAIL\n a\nseed 0x1\nLAB_GREP=S2"),
            ("twice S2", "--- FAIL\n S2 a\n S2 b", "--- FAIL\n S2 a\n b\nfailed: S2 a"),
            ("a + b | c", "c", "a"),
            ("twice vote", "vote\nvote", "vote vote"),
            ("never saved", "unsaved", "not saved"),
        ] {
            let fact = Fact::parse(fact).unwrap();
            assert!(has_fact(with, &fact, &functions), "{with}");
            assert!(!has_fact(without, &fact, &functions), "{without}");
        }
        let error =
            functions.ensure_functions_exist(&Fact::parse("a | fn veto").unwrap()).unwrap_err();
        assert_eq!(error.to_string(), "the patched files have no function `veto`");
    }
}
