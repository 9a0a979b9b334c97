//! Formats the table of which tests caught each bug, for a terminal and in Markdown.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use comfy_table::{ContentArrangement, Table, presets};
use toolbox::files::error_context;
use toolbox::plural::pluralize;

use super::hunt::{MIN_SEEDS, Outcome, TestFailure, Verdict};
use crate::catalogue::{Bug, BugKind};

const MARKERS: [&str; 2] = ["<!-- bughunt: begin -->", "<!-- bughunt: end -->"];

const HEADER: [&str; 6] =
    ["Bug", "Breaks", "Kind", "The course's tests", "Torture tests", "First line of the failure"];

/// The prefix of a suite's cell if all runs passed: with enough seeds, and with too few.
const MISSED_PREFIX: &str = "missed in ";
const UNDECIDED_PREFIX: &str = "not decided in ";

/// The prefix if a run ended without a verdict, as after a timeout.
const UNFINISHED_PREFIX: &str = "not decided: no verdict from ";

const MAX_MESSAGE_CHARS: usize = 120;

pub(crate) fn format_terminal(findings: &[(&Bug, Outcome)]) -> String {
    let mut table = Table::new();
    table.load_style(presets::UTF8_FULL_CONDENSED);
    table.set_content_arrangement(ContentArrangement::Dynamic).set_header(HEADER);
    for (bug, finding) in findings {
        table.add_row(row_cells(bug, finding).map(|cell| printing::escaped(&cell).into_owned()));
    }
    table.to_string()
}

/// Returns a line about what caught a bug.
pub(crate) fn summary(finding: &Outcome) -> String {
    match finding {
        Outcome::Tested(both) => {
            let [course, torture] = verdict_cells(both);
            format!("course: {course}; torture: {torture}")
        }
        Outcome::DoesNotCompile(error) => format!("does not compile: {error}"),
    }
}

/// Returns a line about what the tests catch without views.
pub(crate) fn views_summary(findings: &[(&Bug, Outcome)]) -> String {
    let caught = findings.iter().filter(|(_, finding)| finding.is_caught()).count();
    let with_views = findings.iter().filter(|(_, finding)| finding.needs_views());
    let names: Vec<&str> = with_views.map(|(bug, _)| &*bug.name).collect();
    super::runners::summary(caught, &names)
}

fn row_cells(bug: &Bug, finding: &Outcome) -> [String; 6] {
    let [course, torture, message] = match finding {
        Outcome::Tested(both) => {
            let [course, torture] = &**both;
            let caught = torture.caught.as_ref().or(course.caught.as_ref());
            let message = caught.map(|caught| abridge_message(&caught.message));
            let [course, torture] = verdict_cells(both);
            [course, torture, message.unwrap_or_default()]
        }
        Outcome::DoesNotCompile(error) => ["-".into(), "-".into(), error.clone()],
    };
    [bug.name.clone(), bug.guarantee.clone(), bug.kind.to_string(), course, torture, message]
}

/// Truncates a message, and strips the folders from paths, because they differ between runs.
fn abridge_message(message: &str) -> String {
    let name = |word: &str| match word.strip_prefix('/') {
        Some(path) => path.rsplit('/').next().unwrap_or_default().to_owned(),
        None => word.to_owned(),
    };
    let words: Vec<String> = message.split(' ').map(name).collect();
    printing::prefix(&words.join(" "), MAX_MESSAGE_CHARS).to_owned()
}

/// Returns the cells of the course's tests and of the torture tests.
///
/// [`format_totals`] parses these cells, also in the tables that earlier runs have written.
fn verdict_cells(verdicts: &[Verdict; 2]) -> [String; 2] {
    [0, 1].map(|suite| {
        let Verdict { has_run, caught, seeds, cpu_secs, unfinished, needs_views } =
            &verdicts[suite];
        match caught {
            Some(caught) if caught.is_false_alarm => {
                format!("false alarm: {} fails without the bug too, seed {seeds}", caught.test)
            }
            Some(TestFailure { test, causes, .. }) => {
                let causes =
                    String::from_iter(causes.iter().map(|cause| format!(", names {cause}")));
                let views = if *needs_views { ", only with views" } else { "" };
                format!("{test}, seed {seeds}, {cpu_secs:.1} s{causes}{views}")
            }
            None if !has_run => "not run".to_owned(),
            None if !unfinished.is_empty() => {
                format!("{UNFINISHED_PREFIX}{}", unfinished.join(", "))
            }
            None if *seeds == 0 => "no tests".to_owned(),
            None => {
                let result =
                    if *seeds < MIN_SEEDS[suite] { UNDECIDED_PREFIX } else { MISSED_PREFIX };
                format!("{result}{}, {cpu_secs:.0} s", pluralize(*seeds, "seed"))
            }
        }
    })
}

/// A Markdown file that has the table between the `MARKERS`.
#[derive(Debug)]
pub(crate) struct Document {
    path: PathBuf,
    before: String,
    table: String,
    after: String,
}

impl Document {
    /// Reads a document. If the file does not exist, checks that it can be written;
    /// [`Document::write`] then creates a file with only the table.
    pub(crate) fn open(path: &Path) -> Result<Self> {
        let path = path.to_owned();
        if !path.exists() {
            let tried = std::fs::write(&path, "").and_then(|()| std::fs::remove_file(&path));
            tried.with_context(|| error_context("write", &path))?;
            let [before, table, after] = [const { String::new() }; 3];
            return Ok(Document { path, before, table, after });
        }
        let text = std::fs::read_to_string(&path).with_context(|| error_context("read", &path))?;
        let parts = text.split_once(MARKERS[0]).and_then(|(before, rest)| {
            let (table, after) = rest.split_once(MARKERS[1])?;
            Some([before, table, after].map(str::to_owned))
        });
        let [before, table, after] = parts.with_context(|| {
            format!("{} lacks the marks {}", printing::escaped_name(&path), MARKERS.join(" and "))
        })?;
        Ok(Document { path, before, table, after })
    }

    /// Writes the document with the new rows. Keeps the old rows of other bugs that are
    /// still in the catalogue.
    pub(crate) fn write(self, all: &[Bug], findings: &[(&Bug, Outcome)]) -> Result<()> {
        let Document { path, before, table, after } = self;
        let table = markdown_section(&table, all, findings);
        let text = format!("{before}{}\n{table}{}{after}", MARKERS[0], MARKERS[1]);
        std::fs::write(&path, text).with_context(|| error_context("write", &path))
    }
}

/// Returns the tables in Markdown, and a sentence with the total numbers of bugs.
fn markdown_section(old: &str, all: &[Bug], findings: &[(&Bug, Outcome)]) -> String {
    let row = |(bug, finding): &(&Bug, Outcome)| {
        (bug.name.clone(), markdown_row(&row_cells(bug, finding)))
    };
    let new: BTreeMap<String, String> = findings.iter().map(row).collect();
    let row_of = |bug: &Bug| {
        let begin = format!("| {} | ", bug.name);
        let kept = || old.lines().find(|line| line.starts_with(&begin)).map(str::to_owned);
        new.get(&bug.name).cloned().or_else(kept)
    };
    let rows = |is_cost: bool| -> Vec<String> {
        all.iter().filter(|bug| (bug.kind == BugKind::Cost) == is_cost).filter_map(row_of).collect()
    };
    let (broken, slow) = (rows(false), rows(true));
    let mut text = format!(
        "\nThese {} bugs break a promise. The course's tests {}. The torture tests {}.\n\n{}",
        broken.len(),
        format_totals(&broken, 0),
        format_totals(&broken, 1),
        markdown_table(&broken)
    );
    if !slow.is_empty() {
        text += &format!(
            "\nThese bugs only cost time, so the tests may miss them:\n\n{}",
            markdown_table(&slow)
        );
    }
    text + "\n"
}

/// Returns how many bugs of these rows a suite catches, misses and leaves undecided.
fn format_totals(rows: &[String], suite: usize) -> String {
    let (mut caught, mut missed, mut undecided) = (0, 0, 0);
    for cell in rows.iter().filter_map(|row| row.split(" | ").nth(3 + suite)) {
        // The number decides, because older tables say `missed` for any number of seeds.
        let passed = cell.strip_prefix(MISSED_PREFIX).or(cell.strip_prefix(UNDECIDED_PREFIX));
        match passed.and_then(|rest| rest.split(' ').next()?.parse::<u64>().ok()) {
            Some(seeds) if seeds >= MIN_SEEDS[suite] => missed += 1,
            Some(_) => undecided += 1,
            None if cell.starts_with(UNFINISHED_PREFIX) => undecided += 1,
            None => {
                caught += u32::from(cell.contains(", seed ") && !cell.starts_with("false alarm"));
            }
        }
    }
    format!("catch {caught} and miss {missed}, with {undecided} not decided")
}

fn markdown_table(rows: &[String]) -> String {
    let rule = HEADER.map(|_| "---".to_owned());
    let header = [markdown_row(&HEADER.map(str::to_owned)), markdown_row(&rule)];
    header.iter().chain(rows).map(|row| format!("{row}\n")).collect()
}

/// Returns a row. Escapes the characters that have a special meaning in Markdown.
fn markdown_row(cells: &[String; 6]) -> String {
    let escape = |cell: &String| {
        let mut escaped = String::new();
        for symbol in printing::escaped(cell).chars() {
            if r"|<*`[".contains(symbol) {
                escaped.push('\\');
            }
            escaped.push(symbol);
        }
        escaped
    };
    format!("| {} |", cells.iter().map(escape).collect::<Vec<_>>().join(" | "))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn too_few_seeds_are_reported_as_undecided() {
        let passed = |seeds| Verdict { has_run: true, seeds, cpu_secs: 1.0, ..Verdict::default() };
        let cells = verdict_cells(&[passed(50), passed(50)]);
        assert_eq!(cells, ["not decided in 50 seeds, 1 s", "missed in 50 seeds, 1 s"]);
        let rows = [
            "missed in 300 seeds, 9 s",
            "missed in 1 seed, 9 s",
            "not decided in 299 seeds, 9 s",
            "a_2A, seed 1, 0.1 s",
            "false alarm: a_2A fails without the bug too, seed 1",
        ];
        let rows = rows.map(|cell| format!("| raft/a | b | safety | {cell} | no tests |  |"));
        assert_eq!(format_totals(&rows, 0), "catch 1 and miss 1, with 2 not decided");
    }

    #[test]
    fn abridging_strips_folders_from_paths() {
        let message = "cannot read /tmp/a-1b2c/mr-out-9: No such file";
        assert_eq!(abridge_message(message), "cannot read mr-out-9: No such file");
        assert_eq!(abridge_message(&"x".repeat(1000)).len(), MAX_MESSAGE_CHARS);
    }
}
