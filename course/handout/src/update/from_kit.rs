//! `handout --update`: updates a workspace from the kit, and adds labs or solutions to it.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use super::changes::{self, Change};
use super::comparison::Comparison;
use super::plan::{Note, Plan, Planner};
use super::source::Source;
use super::{list, own_packages, policy, state_dir};
use crate::cargo::facades;
use crate::files::checkout;
use crate::files::originals::{README, README_ORIGINAL};
use crate::lab_selection::Handout;
use crate::text::walkthroughs;
use crate::workspace::contents::LOCK;
use crate::workspace::record::Record;

/// What the user asks for.
pub(crate) struct Request<'a> {
    /// The labs to add.
    pub(crate) labs: &'a [String],
    /// The labs that are to get their solutions.
    pub(crate) with_solution: &'a [String],
    /// Whether the handbook gets its walkthroughs, if the user has chosen.
    pub(crate) walkthroughs: Option<bool>,
}

/// Updates the workspace in a folder, and returns the text for the user.
pub(crate) fn run(kit: &Path, folder: &Path, request: &Request<'_>) -> Result<String, String> {
    let record = Record::read(folder)?;
    state_dir::tidy(folder)?;
    let handout = extended_handout(record.handout()?, request)?;
    let (mut items, mut text) = handout.student_items(kit)?;
    let has_walkthroughs = request.walkthroughs.unwrap_or(record.has_walkthroughs);
    if !has_walkthroughs {
        walkthroughs::remove(&mut items)?;
        if record.has_walkthroughs {
            text += "warning: the workspace's earlier commits still have the walkthroughs\n";
        }
    }
    let mut source = Source::of_kit(&handout, &items, &record)?;
    source.record.has_walkthroughs = has_walkthroughs;

    let comparison = &Comparison::new(folder, &record, &source)?;
    let taken = &requested_labs(comparison)?;
    let kept = &(&comparison.begun_labs() - taken);
    let mut plan = Planner { comparison, policy: &policy::FROM_KIT, kept, taken }.plan()?;
    let own_packages = own_packages::find(folder, &own_packages::given(&record, &items));
    if !own_packages.is_empty() {
        // The kit's lock file lacks these packages. Cargo adds the kit's new crates to the user's.
        plan.changes.retain(|change| change.path != Path::new(LOCK) || change.old.is_none());
    }
    plan.changes.extend(record_change(comparison, &plan)?);
    comparison.remember_taken(taken)?;
    let summary = changes::save_and_apply(folder, &mut plan.changes)?;

    text += &describe(comparison, &plan, summary, &own_packages);
    Ok(text + &next_steps(comparison))
}

/// Returns the handout with the labs and the solutions that the user adds.
fn extended_handout(old: Handout, request: &Request<'_>) -> Result<Handout, String> {
    let Handout { edition, labs, solved } = old;
    let labs = labs.iter().map(|lab| lab.package.to_owned());
    let more = request.labs.iter().chain(request.with_solution).cloned();
    let labs = edition.choose(&labs.chain(more).collect::<Vec<_>>())?;
    let mut more = edition.choose_solved(request.with_solution)?;
    more.retain(|package| !solved.contains(package));
    Ok(Handout { edition, labs, solved: [solved, more].concat() })
}

/// Returns the labs that are new, or get their solution with this update.
fn requested_labs(comparison: &Comparison<'_>) -> Result<BTreeSet<String>, String> {
    let Comparison { workspace, record, source, .. } = comparison;
    let mut labs = &source.record.lab_folders() - &record.lab_folders();
    for lab in record.lab_folders() {
        if source.record.is_solved(&lab) && !record.is_solved(&lab) {
            // The solution would be built with the student's manifest.
            if let Some(problem) = facades::bypassed(workspace, &lab).into_iter().next() {
                return Err(problem);
            }
            labs.insert(lab);
        }
    }
    Ok(labs)
}

/// Returns the change of `.handout.json`, if there is one. A student's file that does not get the
/// latest version keeps its hash, so that the next update knows whether it is edited.
fn record_change(comparison: &Comparison<'_>, plan: &Plan) -> Result<Option<Change>, String> {
    let Comparison { workspace, record, source, .. } = comparison;
    let mut new = source.record.clone();
    new.skeleton_hashes.clone_from(&record.skeleton_hashes);
    for (path, hash) in &source.record.skeleton_hashes {
        let latest = &source.latest[path];
        let is_latest = match plan.changes.iter().find(|change| change.path == *path) {
            Some(change) => change.new.as_ref().is_some_and(|it| it.contents == latest.contents),
            None => latest.matches_disk(workspace),
        };
        if is_latest {
            new.skeleton_hashes.insert(path.clone(), hash.clone());
        }
    }
    let item = new.to_item();
    let old = changes::read(&workspace.join(&item.path))?;
    let is_current =
        old.as_ref().is_some_and(|old| checkout::is_current(&item.path, old, &item.contents));
    Ok((!is_current).then(|| Change { path: item.path.clone(), old, new: Some(item) }))
}

fn describe(
    comparison: &Comparison<'_>,
    plan: &Plan,
    summary: Option<String>,
    packages: &[String],
) -> String {
    let record = comparison.record;
    let noted = |note| plan.notes.get(&note).cloned().unwrap_or_default();
    let completed = noted(Note::LinesAdded);
    let mut text = "The tests and tools are up to date. Your own files are unchanged".to_owned();
    if !completed.is_empty() {
        text += &format!(", except for new lines in {}", list(&completed));
    }
    let pruned = noted(Note::DependenciesRemoved);
    if !pruned.is_empty() {
        let word = if completed.is_empty() { "except for" } else { "and" };
        text += &format!(", {word} the removal of retired dependencies from {}", list(&pruned));
    }
    text += ".\n";
    text.extend(summary.map(|summary| summary + "\n"));

    let restored = noted(Note::Restored);
    let mut written = Vec::new();
    let mut removed = Vec::new();
    for Change { path, new, .. } in &plan.changes {
        if new.is_none() && !record.has_kit_file(path) {
            removed.push(path.clone());
        } else if new.as_ref().is_some_and(|item| item.is_students)
            && !completed.contains(path)
            && !pruned.contains(path)
            && !restored.contains(path)
            && path != Path::new(LOCK)
        {
            written.push(path.clone());
        }
    }
    let mut outdated = Vec::new();
    for lab in record.lab_folders() {
        outdated.extend(noted(Note::LabKept(lab)));
    }
    for (what, paths) in [
        (
            "Replaced, because they differ from the kit's only in whitespace",
            noted(Note::EditsReplaced),
        ),
        ("Restored", restored),
        ("New from the kit", written),
        ("Removed", removed),
        ("In a begun lab, so they did not get the changes of their skeletons", outdated),
        (
            "Your packages, listed in Cargo.toml for `cargo test`",
            packages.iter().map(PathBuf::from).collect(),
        ),
    ] {
        if !paths.is_empty() {
            text += &format!("{what}: {}\n", list(paths));
        }
    }
    for (lab, place) in comparison.begun_elsewhere() {
        text += &format!("{lab}: {} has your work.\n", printing::escaped(place));
    }
    for lab in record.lab_folders() {
        if record.is_solved(&lab) && plan.notes.contains_key(&Note::LabTaken(lab.clone())) {
            text += &format!(
                "The released solution of {lab} has changed: students who have taken it get the \
                 change with their next update, unless they have edited it\n"
            );
        }
    }
    if noted(Note::EditsKept).contains(&README.into()) {
        text += &format!(
            "{README} keeps your edits, but lacks some of the new text: see {README_ORIGINAL}\n"
        );
    }
    text
}

/// Says what the user must do after the update.
fn next_steps(comparison: &Comparison<'_>) -> String {
    let Comparison { workspace, record, .. } = comparison;
    let mut text = String::new();
    for problem in record.lab_folders().iter().flat_map(|lab| facades::bypassed(workspace, lab)) {
        text += &format!("warning: {problem}\n");
    }
    text.extend(comparison.upgrade_note());
    text
}
