//! Combines correct variations for `--combine`, because a test may fail only if two designs meet.

use std::path::Path;

use anyhow::{Result, bail};
use handout::git;

use crate::catalogue::{Expectation, Patch, TestFilter};

/// Returns one patch for each largest set of variations that name the same tests and apply together.
pub(super) fn combine(root: &Path, patches: &[Patch]) -> Result<Vec<Patch>> {
    let mut filters: Vec<&TestFilter> = Vec::new();
    for filter in patches.iter().flat_map(passing_tests) {
        if !filters.contains(&filter) {
            filters.push(filter);
        }
    }
    let mut combined: Vec<Patch> = Vec::new();
    for filter in filters {
        // A variation that passes all of `shardkv` also joins those that name only `shardkv:_4B`.
        let covers =
            |it: &TestFilter| it == filter || it.binary == filter.binary && it.text.is_empty();
        let own = Vec::from_iter(patches.iter().filter(|it| passing_tests(it).iter().any(covers)));
        let set = largest_set(root, &[], &own, 2);
        let Some(&first) = set.first() else { continue };
        let name = Vec::from_iter(set.iter().map(|patch| &*patch.name)).join(" + ");
        // Tests with the same set share one build.
        match combined.iter_mut().find(|patch| patch.name == name) {
            Some(Patch { expect: Expectation::Passes(tests), .. }) => tests.push(filter.clone()),
            _ => {
                let expect = Expectation::Passes(vec![filter.clone()]);
                combined.push(Patch { name, text: concat(&set), expect, ..first.clone() });
            }
        }
    }
    if combined.is_empty() {
        bail!("no two of the chosen variations name the same tests and apply together");
    }
    Ok(combined)
}

fn passing_tests(patch: &Patch) -> &[TestFilter] {
    if let Expectation::Passes(tests) = &patch.expect { tests } else { &[] }
}

/// Extends `chosen` by as many `candidates` as apply with it. Returns no patch if the result would
/// have fewer than `min_len`. Of equally large sets, the one with the earlier candidates wins.
fn largest_set<'a>(
    root: &Path,
    chosen: &[&'a Patch],
    candidates: &[&'a Patch],
    min_len: usize,
) -> Vec<&'a Patch> {
    if chosen.len() + candidates.len() < min_len {
        return Vec::new();
    }
    let Some((&next, rest)) = candidates.split_first() else { return chosen.to_vec() };
    let extended = [chosen, &[next]].concat();
    let mut with = Vec::new();
    if git::apply(root, &["--check"], &concat(&extended)).is_ok() {
        with = largest_set(root, &extended, rest, min_len);
    }
    let without = largest_set(root, chosen, rest, min_len.max(with.len() + 1));
    if without.is_empty() { with } else { without }
}

fn concat(patches: &[&Patch]) -> String {
    patches.iter().map(|patch| &*patch.text).collect()
}
