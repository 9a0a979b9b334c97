//! Checks that the grading results account for every submission and student in a bulk download.
//!
//! This catches mistakes in the code that assigns uploads to students, so it must not call it.

use std::collections::{BTreeMap, BTreeSet};

use super::discovery::Inventory;
use super::downloads::Student;
use super::uploads::Class;

/// Returns the entries and the people that have neither a row nor a reason.
pub(super) fn find_missing(inventory: &Inventory, class: &Class) -> Vec<String> {
    let Class { results, in_other_shards, .. } = class;
    let rows = results.rows();
    let replaced =
        results.superseded.iter().filter_map(|it| Some((&*it.name, it.replaced_by.as_deref()?)));
    let replaced = BTreeMap::from_iter(replaced);
    let manually_paired = BTreeSet::from_iter(results.same.iter().flatten().map(String::as_str));
    // For each entry that leads to a row: whether its people need rows under their own names.
    let mut entries = BTreeMap::new();
    for name in results.upload_names().into_iter().chain(in_other_shards.iter().map(|it| &**it)) {
        let chain = std::iter::successors(Some(name), |it| replaced.get(it).copied());
        let last = chain
            .take(replaced.len() + 1)
            .find(|it| rows.contains_key(it) || in_other_shards.contains(*it));
        if let Some(last) = last {
            let needs_people =
                rows.contains_key(last) && (last == name || !manually_paired.contains(last));
            let folder = name.strip_suffix(')').and_then(|it| it.rsplit('(').next());
            entries.extend([name].into_iter().chain(folder).map(|it| (it, needs_people)));
        }
    }
    let people = results.students.values().flatten();
    let emails = BTreeSet::from_iter(people.clone().filter_map(normalized_email));
    let names = BTreeSet::from_iter(people.map(|it| (&it.name, &it.id)));
    let mut missing = Vec::new();
    for (entry, team) in inventory {
        let stems = entry.rmatch_indices('.').take(2).map(|(at, _)| &entry[..at]);
        let needs_people = [&**entry].into_iter().chain(stems).find_map(|it| entries.get(it));
        if needs_people.is_none() {
            missing.push(entry.clone());
        }
        for person in team {
            let has_row = normalized_email(person).is_some_and(|it| emails.contains(&it))
                || names.contains(&(&person.name, &person.id));
            if !has_row && needs_people != Some(&false) {
                missing.push(format!("{} of {entry}", person.label()));
            }
        }
    }
    missing
}

fn normalized_email(person: &Student) -> Option<String> {
    person.email.as_ref().filter(|it| !it.is_empty()).map(|it| it.to_lowercase())
}
