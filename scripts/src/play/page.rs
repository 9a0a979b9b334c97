//! Assembles the HTML of `--web` and `--record` from the files in `browser/`.
//!
//! A recording must be a single file. So the JavaScript modules are joined into one, without their
//! `import` lines. Each import must therefore fit one line, and top-level names must be unique.

use record::frame::{INSTANT_MARKER, LATENCY_MS};
use serde_json::json;

use super::Scenario;
use super::run::Run;
use super::search::REFUSALS_COMMENT;

/// The start tag of a page's data. Everything outside this element is equal in all recordings.
pub const DATA_ELEMENT: &str = r#"<script id="start" type="application/json">"#;

/// The modules of both pages. Each comes after those that it imports.
const SHARED_MODULES: [&str; 10] = [
    include_str!("browser/dom.js"),
    include_str!("browser/frames.js"),
    include_str!("browser/state.js"),
    include_str!("browser/ring.js"),
    include_str!("browser/messages.js"),
    include_str!("browser/logs.js"),
    include_str!("browser/fields.js"),
    include_str!("browser/view.js"),
    include_str!("browser/playback.js"),
    include_str!("browser/controls.js"),
];

const LIVE_MODULES: [&str; 5] = [
    include_str!("browser/hints.js"),
    include_str!("browser/history.js"),
    include_str!("browser/session.js"),
    include_str!("browser/actions.js"),
    include_str!("browser/live.js"),
];

/// Returns the page that asks the server to play its script, which begins as `source`.
pub(super) fn live(title: &str, source: &Scenario) -> String {
    assemble(title, source, "null", &LIVE_MODULES)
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
    assemble(title, &source, &run.json(1, false), &[include_str!("browser/recording.js")])
}

/// Returns false for a line with an import, or with a comment, which would only enlarge recordings.
fn is_needed(line: &str) -> bool {
    !["import ", "//", "/**", "*"].iter().any(|start| line.trim_start().starts_with(start))
}

fn assemble(title: &str, source: &Scenario, run: &str, own_modules: &[&str]) -> String {
    let start = format!(
        r#"{{"title":{},"lines":{},"latency_ms":{LATENCY_MS},"instant":{},"run":{run}}}"#,
        json!(title),
        json!(source.lines),
        json!(INSTANT_MARKER)
    );
    let modules = SHARED_MODULES.concat() + &own_modules.concat();
    let code = Vec::from_iter(modules.lines().filter(|line| is_needed(line)));
    format!(
        "{}<style>\n{}{}</style>\n{DATA_ELEMENT}{}</script>\n\
         <script type=\"module\">\n{}\n</script>\n",
        include_str!("browser/page.html"),
        timeline::TERM_COLOURS,
        include_str!("browser/page.css"),
        // Otherwise a value with `</script>` would end the element.
        start.replace('<', "\\u003c"),
        code.join("\n")
    )
}
