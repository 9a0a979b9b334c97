//! Takes the update of a class: `lab update`, and `handout --update --from`.
//!
//! This update copies whole files, and never writes to the student's `.git`. A merge would mix the
//! class's code into a begun lab, and a later rebase would undo any repair of that.

use std::collections::BTreeSet;
use std::path::Path;

use super::address::Address;
use super::comparison::Comparison;
use super::plan::{Note, Plan, Planner};
use super::repository::Repository;
use super::source::Source;
use super::{COMMIT_COMMANDS, changes, history, list, missing_files, policy, state_dir};
use crate::files::{checkout, failed};
use crate::workspace::record::{self, Record};

/// What the student asks for.
#[derive(Debug)]
pub struct Request {
    /// The class's repository, or `None` for that of the last update.
    pub address: Option<String>,
    /// The labs that get the class's code, even if they are begun.
    pub take: Vec<String>,
    /// Whether to accept an unknown history, and a lab in `take` that has no solution.
    pub force: bool,
}

/// Updates a workspace, and returns the text for the user.
///
/// # Errors
///
/// For bad input, which changes no file, or if a file cannot be written.
pub fn run(workspace: &Path, request: &Request) -> Result<String, String> {
    state_dir::tidy(workspace)?;
    if let Some(repository) = Repository::of(workspace) {
        repository.check_conflicts()?;
    }
    let record = Record::read(workspace)?;
    let workspace =
        &dunce::canonicalize(workspace).map_err(|error| failed("read", workspace, &error))?;
    let given = request.address.as_deref().map(str::trim).filter(|text| !text.is_empty());
    let address = match given {
        Some(text) => Address::new(text),
        None => Address::remembered(workspace)?,
    };
    if address.is_workspace(workspace) {
        return Err("this address is your own workspace: name your class's repository".to_owned());
    }
    let is_origin = given.is_some() && address.remotes(workspace).contains("origin");
    if is_origin {
        printing::to_stderr(printing::wrap(ORIGIN_WARNING, printing::columns()));
    }
    let result = update(workspace, &record, &address, is_origin, request);
    result.map_err(|error| cli::without_credentials(&error))
}

fn update(
    workspace: &Path,
    record: &Record,
    address: &Address,
    is_origin: bool,
    request: &Request,
) -> Result<String, String> {
    let own_record = checkout::read(&workspace.join(record::NAME))?;
    // The clone goes into the update's own folder, which must not be a link or a file.
    changes::check_paths(workspace, &[], &policy::FROM_CLASS)?;
    let class = history::fetch(address, &own_record, workspace)?;
    // A shell completes the name of a lab with a slash.
    let taken = request.take.iter().map(|lab| lab.trim_end_matches(['/', '\\']).to_owned());
    let taken = &BTreeSet::from_iter(taken);
    check_class(record, &class, request.force)?;
    let comparison = &Comparison::new(workspace, record, &class)?;
    check_taken(comparison, taken, request.force)?;
    let kept = &(&comparison.begun_labs() - taken);
    let mut plan = Planner { comparison, policy: &policy::FROM_CLASS, kept, taken }.plan()?;

    state_dir::create(workspace)?;
    if !is_origin {
        address.remember(workspace)?;
    }
    comparison.remember_taken(taken)?;
    let summary = match changes::save_and_apply(workspace, &mut plan.changes)? {
        Some(summary) => summary,
        None if is_origin => "Your `origin` has nothing new.".to_owned(),
        None => "Up to date.".to_owned(),
    };
    let command = if is_origin { "scripts/lab update ADDRESS" } else { "scripts/lab update" };
    let text = describe_notes(&plan, comparison, command) + &summary;
    Ok(printing::wrap(&text, printing::columns()))
}

const ORIGIN_WARNING: &str = "\
warning: this address is your `origin`, so it may be your own copy, and the update does not \
remember it. Your own copy never gets the class's updates. If it is the class's repository, run \
`git remote remove origin`: then the next `scripts/lab update ADDRESS` remembers it.";

fn check_class(own: &Record, class: &Source, force: bool) -> Result<(), String> {
    if class.record.year != own.year {
        return Err(format!(
            "this repository has the labs of {}, but your workspace has those of {}",
            class.record.year, own.year
        ));
    }
    if class.changed.is_none() && !force {
        return Err(
            "this repository's default branch never had your version of the workspace, so \
                    it is older or belongs to a different class: add --force if your instructor \
                    confirms the address"
                .to_owned(),
        );
    }
    missing_files::refuse(class)
}

fn check_taken(
    comparison: &Comparison<'_>,
    taken: &BTreeSet<String>,
    force: bool,
) -> Result<(), String> {
    let Comparison { labs, source: class, .. } = comparison;
    let mut labs = labs.clone();
    labs.retain(|lab| class.latest.keys().any(|path| path.starts_with(lab)));
    for lab in taken {
        // Nothing says whether an instructor's own lab has its solution yet.
        let lacks_solution =
            class.record.lab_folders().contains(lab) && !class.record.is_solved(lab);
        if !labs.contains(lab) {
            return Err(format!("the class has no lab `{lab}`: choose from {}", list(labs)));
        } else if lacks_solution && !force {
            return Err(format!(
                "the class has not released a solution of {lab}: to replace your code with the \
                 skeleton, add --force"
            ));
        }
    }
    Ok(())
}

/// `command` is how the student can run the next update.
fn describe_notes(plan: &Plan, comparison: &Comparison<'_>, command: &str) -> String {
    let class = &comparison.source.record;
    let mut text = String::new();
    for (note, paths) in &plan.notes {
        let files = list(paths);
        if let Note::LabKept(lab) = note
            && let Some(place) = comparison.begun_elsewhere().get(lab)
        {
            text += &format!("{lab}: {} has your work.\n", printing::escaped(place));
        }
        text += &match note {
            Note::LabTaken(lab) if class.is_solved(lab) => {
                format!("{lab}: now has the class's solution.\n")
            }
            Note::LabTaken(lab) => format!("{lab}: took the class's version of {files}\n"),
            Note::LabKept(lab) if class.is_solved(lab) => format!(
                "{lab}: kept your code. To replace it with the class's solution, first run \
                 {COMMIT_COMMANDS}, and then\n  {command} --take {lab}\n"
            ),
            Note::LabKept(lab) => {
                format!("{lab}: kept your code. The class has changed {files}\n")
            }
            Note::LinesAdded => format!("Added the class's missing lines to {files}\n"),
            Note::DependenciesRemoved => {
                format!("Removed the dependencies on retired packages from {files}\n")
            }
            Note::EditsKept => format!("Kept your version, without the class's changes: {files}\n"),
            Note::EditsReplaced => format!("Replaced your edits of provided files: {files}\n"),
            Note::StaysMissing => {
                format!("Left out, because you have moved or deleted it: {files}\n")
            }
            Note::Restored => format!("Restored the missing {files}\n"),
            Note::SettingsReplaced => {
                format!("{files}: replaced your edits, except for new members and dependencies.\n")
            }
        };
    }
    text + comparison.upgrade_note().unwrap_or_default()
}
