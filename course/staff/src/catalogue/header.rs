//! Parses a patch's header, which states the expected test outcome (see `course/bugs/README.md`).

use std::fmt;
use std::iter::Peekable;
use std::str::Lines;

use anyhow::{Context, Result, bail};

use super::cases::{ReportCase, ReportCases};
use super::cause;
use super::plans::Plan;

/// The expected outcome of the tests with a patch applied.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Expectation {
    /// A test of its package catches the bug.
    Caught(Bug),
    /// The code is correct, so these tests pass.
    Passes(Vec<TestFilter>),
    /// The tests pass with threads, and fail if the servers are processes.
    FailsWithProcesses {
        tests: Vec<TestFilter>,
        /// The report of the failure has one of these texts.
        reports: Vec<String>,
    },
    /// The patch has several switches, each labelled with its expected outcome.
    AsLabelled {
        tests: Vec<TestFilter>,
        splits: Vec<Switch>,
        plans: Vec<Plan>,
        cases: Option<ReportCases>,
    },
}

/// Selects the tests whose paths contain `text`, in one test binary of `plain-tests`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct TestFilter {
    pub(crate) binary: String,
    pub(crate) text: String,
}

/// A code change that is enabled at run time. Most split a critical section in two.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Switch {
    pub(crate) name: String,
    pub(crate) label: Effect,
    /// Whether the tests are known to miss it.
    pub(crate) is_known_miss: bool,
    /// Whether the tests are known to catch it only with the servers' views.
    pub(crate) needs_views: bool,
    /// The test that must catch it. Without one, any test may.
    pub(crate) test: Option<String>,
}

impl Switch {
    fn new(name: &str, label: Effect) -> Self {
        let name = name.to_owned();
        Switch { name, label, is_known_miss: false, needs_views: false, test: None }
    }

    pub(crate) fn must_fail_without_views(&self) -> bool {
        self.label != Effect::Harmless && !self.is_known_miss && !self.needs_views
    }
}

/// The declared effect of a switch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Effect {
    /// A server releases and reacquires its lock where that is safe, so no test may fail.
    Harmless,
    /// The same where it breaks a guarantee. Also used for a bug aimed at one test.
    Harmful,
    /// It breaks the handbook rule that it is named after, such as `paxos:3`.
    BreaksRule,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Bug {
    /// The package that contains the bug.
    pub(crate) package: String,
    /// Package and file name: `raft/forgets-vote`.
    pub(crate) name: String,
    /// The text of the patch, with its header.
    pub(crate) text: String,
    /// The guarantee that the bug breaks.
    pub(crate) guarantee: String,
    pub(crate) kind: BugKind,
    /// The only cause that a failure report may name. Without it, a report may name any.
    pub(crate) cause: Option<String>,
    /// Whether the tests are known to catch it only with the servers' views.
    pub(crate) needs_views: bool,
}

impl Bug {
    pub(crate) fn must_fail_without_views(&self) -> bool {
        self.kind != BugKind::Cost && !self.needs_views
    }
}

/// The kind of guarantee that a bug breaks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum BugKind {
    /// Something wrong happens.
    Safety,
    /// Something that must happen never happens.
    Liveness,
    /// The behaviour is correct, but slower.
    Cost,
}

impl BugKind {
    const ALL: [BugKind; 3] = [BugKind::Safety, BugKind::Liveness, BugKind::Cost];
}

impl fmt::Display for BugKind {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(match self {
            BugKind::Safety => "safety",
            BugKind::Liveness => "liveness",
            BugKind::Cost => "cost",
        })
    }
}

impl Expectation {
    /// Reads the header of the patch with this name and text.
    pub(super) fn parse(name: &str, text: &str) -> Result<Self> {
        let (header, diff) = text.split_once("\n\n").context("no empty line after the header")?;
        let mut fields = HeaderParser { lines: header.lines().peekable(), last_field: "" };
        let expect = match fields.optional_field("Expect").unwrap_or("caught") {
            "caught" => Expectation::Caught(fields.parse_bug(name, text)?),
            "passes" => Expectation::Passes(fields.parse_tests()?),
            "fails with processes" => {
                let tests = fields.parse_tests()?;
                let reports = fields.required_field("Report")?.split(" | ").map(str::to_owned);
                Expectation::FailsWithProcesses { tests, reports: reports.collect() }
            }
            "as labelled" => {
                let tests = fields.parse_tests()?;
                let missed = fields.optional_field("Missed").unwrap_or_default();
                let mut splits = parse_switches(diff, missed)?;
                while let Some(line) = fields.optional_field("Caught") {
                    assign_test(&mut splits, line).with_context(|| format!("`Caught: {line}`"))?;
                }
                let names = fields.optional_field("Needs views").unwrap_or_default();
                for name in names.split_whitespace() {
                    declare_views(&mut splits, name)?;
                }
                if splits.is_empty() {
                    bail!("the patch adds no line `split!(...)` and no call `breaks(...)`");
                }
                let plans = fields.parse_plans()?;
                Expectation::AsLabelled { tests, splits, plans, cases: fields.parse_cases()? }
            }
            _ => bail!("`Expect:` is not caught, passes, fails with processes or as labelled"),
        };
        if let Some(line) = fields.lines.next() {
            bail!("unexpected line `{line}` after `{}:`", fields.last_field);
        }
        Ok(expect)
    }
}

/// Parses the fields of a header in order.
struct HeaderParser<'a> {
    lines: Peekable<Lines<'a>>,
    last_field: &'static str,
}

impl<'a> HeaderParser<'a> {
    fn optional_field(&mut self, name: &'static str) -> Option<&'a str> {
        let value = self.lines.peek()?.strip_prefix(name)?.strip_prefix(": ")?;
        self.lines.next();
        self.last_field = name;
        Some(value.trim())
    }

    fn required_field(&mut self, name: &'static str) -> Result<&'a str> {
        let value = self.optional_field(name).filter(|value| !value.is_empty());
        value.with_context(|| format!("the header lacks the line `{name}: ...`"))
    }

    fn parse_bug(&mut self, name: &str, text: &str) -> Result<Bug> {
        self.required_field("Title")?;
        let guarantee = self.required_field("Breaks")?.to_owned();
        self.required_field("Source")?;
        self.required_field("Mistake")?;
        let kind = self.required_field("Kind")?;
        let kind = BugKind::ALL.into_iter().find(|known| known.to_string() == kind);
        let kind = kind.context("`Kind:` is not safety, liveness or cost")?;
        let cause = self.optional_field("Cause").map(str::to_owned);
        if cause.as_deref().is_some_and(|cause| !cause::NAMES.contains(&cause)) {
            bail!("`Cause:` is not one of {}", cause::NAMES.join(", "));
        }
        let needs_views = match self.optional_field("Needs views") {
            None => false,
            Some("yes") => true,
            Some(_) => bail!("`Needs views:` is not yes"),
        };
        Ok(Bug {
            package: name.split('/').next().unwrap_or(name).to_owned(),
            name: name.to_owned(),
            text: text.to_owned(),
            guarantee,
            kind,
            cause,
            needs_views,
        })
    }

    /// Parses the `Plan:` lines, each with its `Step:` lines.
    fn parse_plans(&mut self) -> Result<Vec<Plan>> {
        let mut plans = Vec::new();
        while let Some(line) = self.optional_field("Plan") {
            let mut plan = Plan::parse(line).with_context(|| format!("`Plan: {line}`"))?;
            while let Some(line) = self.optional_field("Step") {
                plan.add_steps(line).with_context(|| format!("`Step: {line}`"))?;
            }
            plans.push(plan);
        }
        Ok(plans)
    }

    /// Parses the `Facts:` lines and the fields that go with them, if any.
    fn parse_cases(&mut self) -> Result<Option<ReportCases>> {
        let mut list: Vec<ReportCase> = Vec::new();
        while let Some(line) = self.optional_field("Facts") {
            let case = ReportCase::parse(line).with_context(|| format!("`Facts: {line}`"))?;
            if list.iter().any(|earlier| earlier.name() == case.name()) {
                bail!("{} has facts twice", case.name());
            }
            list.push(case);
        }
        if list.is_empty() {
            return Ok(None);
        }
        let leak_bug = self.required_field("Leak")?.to_owned();
        let second_bug = self.required_field("Second")?.to_owned();
        let known_incomplete = self.report_names("Incomplete", &list)?;
        let cites_caller = self.report_names("Cites a caller", &list)?;
        Ok(Some(ReportCases { leak_bug, second_bug, list, known_incomplete, cites_caller }))
    }

    /// Reads an optional line that names cases, or their reports with further bugs.
    fn report_names(&mut self, field: &'static str, list: &[ReportCase]) -> Result<Vec<String>> {
        let mut reports = Vec::new();
        for report in self.optional_field(field).unwrap_or_default().split_whitespace() {
            let name = report.split_once('+').map_or(report, |(name, _)| name);
            if list.iter().all(|case| case.name() != name) {
                bail!("`{field}:` names {name}, which has no facts");
            }
            reports.push(report.to_owned());
        }
        Ok(reports)
    }

    /// Parses the fields shared by all patches that are not plain bugs.
    fn parse_tests(&mut self) -> Result<Vec<TestFilter>> {
        self.required_field("Varies")?;
        let filter = |word: &str| {
            let (binary, text) = word.split_once(':').unwrap_or((word, ""));
            TestFilter { binary: binary.to_owned(), text: text.to_owned() }
        };
        Ok(self.required_field("Tests")?.split_whitespace().map(filter).collect())
    }
}

/// Finds the switches in a diff: lines such as `split!(state, breaks "vote-log");` and calls such
/// as `breaks("paxos:3")`.
fn parse_switches(diff: &str, missed: &str) -> Result<Vec<Switch>> {
    let missed: Vec<&str> = missed.split_whitespace().collect();
    let mut splits: Vec<Switch> = Vec::new();
    let mut add = |name: &str, label| {
        if splits.iter().all(|split| split.name != name) {
            splits
                .push(Switch { is_known_miss: missed.contains(&name), ..Switch::new(name, label) });
        }
    };
    for line in diff.lines().filter_map(|line| line.strip_prefix('+')).map(str::trim) {
        let rules = line.split("breaks(\"").skip(1).filter_map(|rest| rest.split('"').next());
        rules.for_each(|rule| add(rule, Effect::BreaksRule));
        if line.starts_with("split!(") {
            match line.split('"').collect::<Vec<_>>()[..] {
                [start, name, _] if start.ends_with(", breaks ") => add(name, Effect::Harmful),
                [start, name, _] if start.ends_with(", harmless ") => add(name, Effect::Harmless),
                _ => bail!("`{line}` lacks a name or the label breaks or harmless"),
            }
        }
    }
    match missed.iter().find(|name| splits.iter().all(|split| split.name != **name)) {
        Some(name) => bail!("`Missed:` names {name}, which is not a split"),
        None => Ok(splits),
    }
}

/// Parses `BUG in TEST...` into one switch per test. This also declares a bug that the diff enables
/// only through `has_bug`.
fn assign_test(splits: &mut Vec<Switch>, line: &str) -> Result<()> {
    let (name, tests) = line.split_once(" in ").context("the form is `BUG in TEST`")?;
    let name = name.trim().to_owned();
    let position = splits.iter().position(|split| split.name == name).unwrap_or(splits.len());
    if position == splits.len() {
        splits.push(Switch::new(&name, Effect::Harmful));
    }
    let split = splits[position].clone();
    if split.test.is_some() {
        bail!("{name} has a test already");
    }
    let with_test = |test: &str| Switch { test: Some(test.to_owned()), ..split.clone() };
    splits.splice(position..=position, tests.split_whitespace().map(with_test));
    Ok(())
}

fn declare_views(splits: &mut [Switch], name: &str) -> Result<()> {
    if splits.iter().all(|split| split.name != name || split.label == Effect::Harmless) {
        bail!("`Needs views:` names {name}, which is not a bug");
    }
    for split in splits {
        split.needs_views |= split.name == name;
    }
    Ok(())
}
