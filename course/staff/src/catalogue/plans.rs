//! Parses what the steps of a chapter's plan promise, for `bughunt --plans`.
//!
//! The header of a lab's patch in `course/bugs/rules` must list all steps of the chapter:
//!
//! ```text
//! Plan: kvraft1 with kvraft1-before-
//! Step: 3 passes maybe_after_wrong_leader_X service::unreliable_4B
//! Step: 4 6 exempt: may need no new code
//! ```
//!
//! `Plan:` names the chapter and the prefix of its switches. Here, the code that
//! `lacks("kvraft1-before-3")` selects leaves out step 3. That switch also removes all later steps.
//! If a chapter has a plan for each part, the line names the part too:
//! `Plan: kvraft part 3A with kvraft-before-3a`.
//!
//! The words after `passes` are filters of `cargo test`. They must equal the filters in the
//! commands of the chapter's step. A step is exempt if it promises no new pass, or may need no new
//! code. The output of `--plans` lists these steps too.
//!
//! bughunt finds a step in the chapter by `**Step N:`.

use std::collections::BTreeMap;

use anyhow::{Context, Result, ensure};

/// The plan of one chapter, or of one part of it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Plan {
    /// The name of the chapter's file, without `.md`.
    pub(crate) chapter: String,
    /// The part, such as `3A`, if the chapter has a plan for each.
    pub(crate) part: Option<String>,
    /// What precedes the number in the switch of a step, such as `raft-before-2b`.
    prefix: String,
    /// The steps by their numbers.
    pub(crate) steps: BTreeMap<u32, Step>,
}

/// What a step promises.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Step {
    /// The tests that these filters of `cargo test` select pass after the step, but not before it.
    Passes(Vec<String>),
    /// The step is not checked, for this reason.
    Exempt(String),
}

impl Plan {
    /// Reads `CHAPTER with PREFIX` or `CHAPTER part PART with PREFIX`.
    pub(super) fn parse(line: &str) -> Result<Self> {
        let parts = line.split_once(" with ");
        let (chapter, prefix) = parts.context("the form is `CHAPTER with PREFIX`")?;
        let (chapter, part) = match chapter.split_once(" part ") {
            Some((chapter, part)) => (chapter.to_owned(), Some(part.to_owned())),
            None => (chapter.to_owned(), None),
        };
        Ok(Plan { chapter, part, prefix: prefix.to_owned(), steps: BTreeMap::new() })
    }

    /// Returns the chapter, with the part if there is one.
    pub(crate) fn name(&self) -> String {
        match &self.part {
            Some(part) => format!("{} part {part}", self.chapter),
            None => self.chapter.clone(),
        }
    }

    /// Reads `NUMBER passes FILTER...` or `NUMBER... exempt: REASON`.
    pub(super) fn add_steps(&mut self, line: &str) -> Result<()> {
        const SYNTAX_ERROR: &str = "the form is `NUMBER passes TEST` or `NUMBER exempt: REASON`";
        let (numbers, step) = if let Some((numbers, reason)) = line.split_once(" exempt: ") {
            (numbers, Step::Exempt(reason.to_owned()))
        } else {
            let (number, filters) = line.split_once(" passes ").context(SYNTAX_ERROR)?;
            (number, Step::Passes(filters.split_whitespace().map(str::to_owned).collect()))
        };
        for number in numbers.split_whitespace() {
            let number = number.parse().ok().context(SYNTAX_ERROR)?;
            ensure!(self.steps.insert(number, step.clone()).is_none(), "step {number} is repeated");
        }
        Ok(())
    }

    /// Returns the switch that removes this step and all later ones.
    pub(crate) fn switch_before(&self, step: u32) -> String {
        format!("{}{step}", self.prefix)
    }
}
