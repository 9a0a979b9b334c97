//! Checks and renews the recordings of `lab play` that the chapters link.
//!
//! `lab play --record` writes a page with its own player. The handbook stores the player once.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use anyhow::{Context, Result, bail};
use scripts::play::DATA_ELEMENT;
use toolbox::files::{self, error_context};

use super::chapter::WorkspaceKind;
use super::workspace::Workspaces;

/// The name of their folder in the book. On the command line, it selects them like a chapter.
pub(super) const NAME: &str = "recordings";

/// The script that the stored recordings share.
const PLAYER: &str = "player.js";

/// The year, the lab and the scenario of each recording.
const SCENARIOS: [(u16, &str, &str); 3] = [
    (2023, "raft", "split-vote"),
    (2023, "raft", "figure-8"),
    (2015, "paxos", "competing-proposers"),
];

/// Records each scenario, and returns the number of stale files. With `write`, replaces them instead.
pub(super) fn check(root: &Path, mut workspaces: Workspaces, write: bool) -> Result<usize> {
    let mut new_files = BTreeMap::new();
    for (year, lab, name) in SCENARIOS {
        // Unlike the reference, a plain solution sends the messages that the chapters describe.
        let workspace = workspaces.solve(root, year, lab)?;
        // The page of a failed run is written too, so only a run that passes gets the final name.
        let command = format!(
            "scripts/lab play {lab} {lab}/scenarios/{name}.scenario --record new.html \
             && mv new.html {name}.html"
        );
        let printed = workspaces.run(&WorkspaceKind::Skeleton, &command)?;
        let new = workspace.join(format!("{name}.html"));
        if !new.exists() {
            printing::to_stderr(printed);
            bail!("cannot record the scenario {name}");
        }
        let page = fs::read_to_string(&new).with_context(|| error_context("read", &new))?;
        let (recording, player) = split(&page).context("the recorded page lacks its data")?;
        new_files.insert(format!("{name}.html"), recording);
        new_files.insert(PLAYER.to_owned(), player);
    }
    let mut stale = 0;
    for (name, text) in new_files {
        let path = format!("{}/{NAME}/{name}", super::CHAPTERS_DIR);
        if fs::read_to_string(root.join(&path)).is_ok_and(|stored| stored == text) {
            continue;
        }
        if write {
            files::write_bytes(&root.join(&path), text.as_bytes())?;
            printing::error_line!("{path}: new recording");
        } else {
            printing::error_line!("{path} is stale: run scripts/handbook {NAME} --write");
            stale += 1;
        }
    }
    Ok(stale)
}

/// Splits a page into a page with only its data, and a script that writes the rest. A browser loads
/// such a script from a local file too, which it refuses for a module.
fn split(page: &str) -> Option<(String, String)> {
    let (markup, rest) = page.split_once(DATA_ELEMENT)?;
    let (data, code) = rest.split_once("</script>\n")?;
    let recording = format!(
        "<!doctype html>\n<meta charset=\"utf-8\">\n{DATA_ELEMENT}{data}</script>\n\
         <script src=\"{PLAYER}\"></script>\n"
    );
    let quoted = [markup, code].concat().replace('\\', "\\\\");
    let quoted = quoted.replace('`', "\\`").replace("${", "\\${");
    Some((recording, format!("// @ts-check\ndocument.write(`{quoted}`);\n")))
}
