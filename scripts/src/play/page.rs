//! Assembles the HTML of `--web` and `--record` from the files in `browser/`.
//!
//! A recording must be a single file. So the scripts are joined into one, and share their
//! top-level names. They are not modules, because the handbook's recordings load them one by one,
//! and a local file cannot load a module.

use record::frame::{INSTANT_MARKER, LATENCY_MS};
use serde_json::json;

use super::Scenario;
use super::run::Run;
use super::search::REFUSALS_COMMENT;

/// The start tag of a page's data. Everything outside this element is equal in all recordings.
pub const DATA_ELEMENT: &str = r#"<script id="start" type="application/json">"#;

/// The start of a page. Scripts create the rest.
pub const HEAD: &str = r#"<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width">
<link rel="icon" href="data:,">
<title>Scenario</title>
"#;

const POLICY: &str = "default-src 'none'; connect-src 'self'; img-src data:; \
                      style-src 'unsafe-inline'; script-src 'unsafe-inline'";

/// Lists the names and the texts of scripts in `browser/`.
macro_rules! scripts {
    ($($name:literal),*) => { &[$(($name, include_str!(concat!("browser/", $name, ".js")))),*] };
}

/// The scripts of both pages. Each comes after those whose names it uses.
pub const SHARED_SCRIPTS: &[(&str, &str)] = scripts![
    "elements", "dom", "frames", "state", "ring", "messages", "logs", "fields", "view", "playback",
    "controls"
];

/// Returns the page that asks the server to play its script, which begins as `source`.
pub(super) fn live(title: &str, source: &Scenario) -> String {
    assemble(title, source, "null", scripts!["hints", "history", "session", "actions", "live"])
}

/// Returns a page that contains its run, and needs no server.
pub(super) fn recording(title: &str, source: &Scenario, run: &Run) -> String {
    let mut source = source.clone();
    // The report that `lab search` quotes may have source code and private values.
    let header = source.lines.iter().position(|line| line.ends_with(REFUSALS_COMMENT));
    for line in &mut source.lines[..header.unwrap_or(0)] {
        if line.starts_with('#') {
            line.clear();
        }
    }
    assemble(title, &source, &run.json(1, false), scripts!["recording"])
}

/// Returns false for a line with a comment, which would only enlarge recordings.
fn is_needed(line: &str) -> bool {
    !["//", "/*", "*"].iter().any(|start| line.trim_start().starts_with(start))
}

fn assemble(title: &str, source: &Scenario, run: &str, own_scripts: &[(&str, &str)]) -> String {
    let start = format!(
        r#"{{"title":{},"lines":{},"latency_ms":{LATENCY_MS},"instant":{},"run":{run}}}"#,
        json!(title),
        json!(source.lines),
        json!(INSTANT_MARKER)
    );
    let lines = SHARED_SCRIPTS.iter().chain(own_scripts).flat_map(|(_, text)| text.lines());
    let code = Vec::from_iter(lines.filter(|line| is_needed(line)));
    format!(
        "{HEAD}<meta http-equiv=\"Content-Security-Policy\" content=\"{POLICY}\">\n\
         <style>\n{}{}</style>\n{DATA_ELEMENT}{}</script>\n\
         <script type=\"module\">\n{}\n</script>\n",
        timeline::TERM_COLOURS,
        include_str!("browser/page.css"),
        // Otherwise a value with `</script>` would end the element.
        start.replace('<', "\\u003c"),
        code.join("\n")
    )
}
