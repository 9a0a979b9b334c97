//! Parses the facts that a seeded bug's failure report must contain, for `bughunt --reports`.
//!
//! Each line `Facts:` in the header of a patch is a *case*: a bug, a test that it fails, and the
//! facts, with semicolons between them.
//!
//! ```text
//! Facts: applier-stops in deposed_leaders_with_snapshots_X: last_applied; fn applier
//! Facts: raft-2c:4 in second_votes_X without views: twice vote_granted=true; restarts
//! Leak: raft-2a:9
//! Second: raft-2a:7
//! Incomplete: applier-stops+leak raft-2c:4-no-views
//! ```
//!
//! bughunt reads the report of the first seed that fails, counting from 1. No case chooses its
//! seed, so a fact must hold for any seed. With `without views` after the test's name, the case runs
//! with `LAB_VIEWS=0`, and its name ends in `-no-views`.
//!
//! bughunt also runs each case with the bug of `Leak:`, and then with the bug of `Second:`.
//!
//! | fact | the report has |
//! |---|---|
//! | `rule 3` | this text, as whole words |
//! | `fn applier` | a file and a line inside this function |
//! | `A + B` | both in one step, one row of a table, or one sentence, however it is wrapped |
//! | `A \| B` | one of them |
//! | `twice A` | at least two of these |
//! | `never A` | none of these, anywhere in the test's output |
//!
//! The report's footer, its repeated headline and the line `fields not shown` do not count. A
//! single word often matches a correct step too. So let a fact name a change together with its
//! step, as in `restarts + commit_index 0 →`.
//!
//! Every case has one more fact. If its report says that a server breaks a rule, the report must
//! cite a function that contains the bug's switch. `Cites a caller:` exempts the cases whose report
//! marks the right step, but names only a caller of that function.
//!
//! `Incomplete:` lists the cases that are known to lack a fact. With `+leak` or `+second`, it means
//! only the report with that added bug.

use anyhow::{Context, Result, ensure};

/// The bugs of a patch whose failure reports are scored.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ReportCases {
    /// The switch that makes threads outlive `kill`.
    pub(crate) leak_bug: String,
    /// The switch of a second bug, which is too mild to fail the cases' tests.
    pub(crate) second_bug: String,
    pub(crate) list: Vec<ReportCase>,
    /// The cases, or single reports, that are known to lack a fact.
    pub(crate) known_incomplete: Vec<String>,
    /// The cases whose report accuses the right step, but cites only a caller of the bug's function.
    pub(crate) cites_caller: Vec<String>,
}

/// A bug, a test that it fails, and what the report must say.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ReportCase {
    pub(crate) switch: String,
    pub(crate) test: String,
    pub(crate) checks_state: bool,
    pub(crate) facts: Vec<Fact>,
}

/// Something that a report must say, or must not say.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Fact {
    /// The fact as written in the header.
    pub(crate) text: String,
    pub(crate) occurrences: Occurrences,
    /// A step, table row or sentence matches if it contains all patterns of one of these lists.
    pub(crate) alternatives: Vec<Vec<Pattern>>,
}

/// How many steps, table rows or sentences of the report must match a fact.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Occurrences {
    Never,
    AtLeast(usize),
}

/// Something to find in a step, table row or sentence of the report.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Pattern {
    /// A file and a line inside the function with this name.
    Function(String),
    /// This text, but not as a part of a longer word.
    Words(String),
}

impl ReportCase {
    /// Reads `BUG in TEST: FACT; FACT`.
    pub(super) fn parse(line: &str) -> Result<Self> {
        const SYNTAX_ERROR: &str = "the form is `BUG in TEST: FACT; FACT`";
        let (run, facts) = line.split_once(": ").context(SYNTAX_ERROR)?;
        let (switch, test) = run.split_once(" in ").context(SYNTAX_ERROR)?;
        let without_views = test.strip_suffix(" without views");
        Ok(ReportCase {
            switch: switch.trim().to_owned(),
            test: without_views.unwrap_or(test).trim().to_owned(),
            checks_state: without_views.is_none(),
            facts: facts.split(';').map(Fact::parse).collect::<Result<_>>()?,
        })
    }

    /// Returns the name of the case in the table.
    pub(crate) fn name(&self) -> String {
        if self.checks_state { self.switch.clone() } else { format!("{}-no-views", self.switch) }
    }
}

impl Fact {
    pub(crate) fn parse(text: &str) -> Result<Self> {
        let text = text.trim();
        let (occurrences, rest) = match text.split_once(' ') {
            Some(("never", rest)) => (Occurrences::Never, rest),
            Some(("twice", rest)) => (Occurrences::AtLeast(2), rest),
            _ => (Occurrences::AtLeast(1), text),
        };
        let mut alternatives = Vec::new();
        for choice in rest.split('|') {
            alternatives.push(choice.split('+').map(Pattern::parse).collect::<Result<_>>()?);
        }
        Ok(Fact { text: text.to_owned(), occurrences, alternatives })
    }
}

impl Pattern {
    fn parse(text: &str) -> Result<Self> {
        let text = text.trim();
        ensure!(!text.is_empty(), "a fact or a part of it is empty");
        Ok(match text.strip_prefix("fn ") {
            Some(name) => Pattern::Function(name.trim().to_owned()),
            None => Pattern::Words(text.to_owned()),
        })
    }
}
