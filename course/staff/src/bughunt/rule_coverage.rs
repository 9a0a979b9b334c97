//! Reports which of the handbook's numbered rules have a seeded bug.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use anyhow::{Context, Result, bail};
use record::chapter;
use toolbox::files::error_context;

use crate::catalogue::{self, Effect, Expectation, Patch};

/// Returns the lines that list the rules without a bug, and those that a patch declares as missed.
/// A workspace without a handbook has none.
pub(super) fn summary(root: &Path, patches: &[Patch]) -> Result<String> {
    let rules = handbook_rules(root)?;
    let mut is_missed = BTreeMap::new();
    for patch in patches {
        let Expectation::AsLabelled { splits, .. } = &patch.expect else { continue };
        for bug in splits.iter().filter(|split| split.label == Effect::BreaksRule) {
            if !rules.contains(&bug.name) {
                bail!("{}: no chapter has the rule {}", patch.name, printing::escaped(&bug.name));
            }
            is_missed.insert(&bug.name, bug.is_known_miss);
        }
    }
    let with = |verdict| {
        let chosen = rules.iter().filter(|rule| is_missed.get(rule).copied() == verdict);
        Vec::from_iter(chosen.map(String::as_str))
    };
    let mut text = String::new();
    if !rules.is_empty() {
        text = format!(
            "{} of {} rules have a seeded bug; to test these bugs, run `bughunt rules`\n",
            is_missed.len(),
            rules.len()
        );
    }
    for (verdict, heading) in [(Some(true), "declared as missed"), (None, "without a bug")] {
        let listed = with(verdict);
        if !listed.is_empty() {
            text += &format!("  {heading}: {}\n", listed.join(" "));
        }
    }
    Ok(text)
}

/// Returns the names of all rules, such as `paxos:3`.
fn handbook_rules(root: &Path) -> Result<Vec<String>> {
    let folder = root.join(chapter::FOLDER);
    let mut rules = Vec::new();
    for path in if folder.exists() { catalogue::sorted_entries(&folder)? } else { Vec::new() } {
        if path.extension().is_some_and(|extension| extension == "md") {
            let text = fs::read_to_string(&path).with_context(|| error_context("read", &path))?;
            let name = path.file_stem().unwrap_or_default().to_string_lossy();
            rules
                .extend(chapter::rules(&text).iter().map(|(number, _)| format!("{name}:{number}")));
        }
    }
    Ok(rules)
}
