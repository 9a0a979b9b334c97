//! Checks and renews the recordings of `lab play` that the chapters link.
//!
//! `lab play --record` writes a page with its own player. The handbook's pages load the player's
//! sources instead.

use std::fs;
use std::path::Path;

use anyhow::{Context, Result, bail};
use scripts::play::{DATA_ELEMENT, HEAD, SHARED_SCRIPTS};
use toolbox::files::{self, error_context};

use super::chapter::WorkspaceKind;
use super::workspace::Workspaces;

/// The name of their folder in the book. On the command line, it selects them like a chapter.
pub(super) const NAME: &str = "recordings";

/// The year, the lab and the scenario of each recording.
const SCENARIOS: [(u16, &str, &str); 3] = [
    (2023, "raft", "split-vote"),
    (2023, "raft", "figure-8"),
    (2015, "paxos", "competing-proposers"),
];

/// Records each scenario, and returns the number of stale files. With `write`, replaces them instead.
pub(super) fn check(root: &Path, mut workspaces: Workspaces, write: bool) -> Result<usize> {
    let mut stale = 0;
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
        let text = with_linked_player(&page).context("the recorded page lacks its data")?;
        let path = format!("{}/{NAME}/{name}.html", super::CHAPTERS_DIR);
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

/// Returns a page with the same data that loads the player's sources. They have the same paths in
/// the kit and in a workspace.
fn with_linked_player(page: &str) -> Option<String> {
    let (data, _) = page.split_once(DATA_ELEMENT)?.1.split_once("</script>")?;
    let player = "../../../scripts/src/play/browser";
    let mut page = HEAD.to_owned();
    for style in ["../../../kit/timeline/src/page/terms", &format!("{player}/page")] {
        page += &format!("<link rel=\"stylesheet\" href=\"{style}.css\">\n");
    }
    for name in SHARED_SCRIPTS.iter().map(|(name, _)| *name).chain(["recording"]) {
        page += &format!("<script defer src=\"{player}/{name}.js\"></script>\n");
    }
    Some(format!("{page}{DATA_ELEMENT}{data}</script>\n"))
}
