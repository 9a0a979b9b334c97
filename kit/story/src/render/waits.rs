//! Prints the table of the threads that wait at the end of a stuck run.

use printing::escaped;
use record::progress::Wait;
use record::story::Story;

use crate::text::wrap::{paragraph, wrap_after};
use crate::text::{Annotate, Length, WIDTH, fmt_secs, table};

/// With the footer, a longer table would push its first rows off the screen.
const MAX_ROWS: usize = 12;

pub(crate) fn lines(story: &Story, length: Length, annotate: Annotate) -> Vec<String> {
    let Some(waits @ [_, ..]) = story.stretch.as_ref().map(|it| &it.waits[..]) else {
        return Vec::new();
    };
    let shown = if length == Length::Core { &waits[..waits.len().min(MAX_ROWS)] } else { waits };
    let mut rows = vec![["threads", "wait in", "since", "at"].map(str::to_owned).to_vec()];
    for Wait { owners, count, what, since, since_on, site, .. } in shown {
        let who =
            if *count == 0 { format!("  {owners}") } else { format!("  {count} of {owners}") };
        let mut since = since.map(fmt_secs).unwrap_or_default();
        if !since_on.is_empty() {
            since += &format!(" ({since_on})");
        }
        rows.push(vec![who, what.clone(), since, annotate(site)]);
    }
    if table::width(&table::align(&rows)) > WIDTH {
        for (row, wait) in rows[1..].iter_mut().zip(shown) {
            if !is_ambiguous(&wait.site, waits) {
                row[3] = without_folders(&row[3]).to_owned();
            }
        }
    }
    let mut lines = Vec::new();
    for (mut line, row) in table::align(&rows).into_iter().zip(&rows) {
        // A ragged row is easier to read than a wrapped one.
        if line.chars().count() > WIDTH {
            line = escaped(&row.join("  ")).into_owned();
        }
        lines.extend(wrap_after("", &line, 6, WIDTH));
    }
    if shown.len() < waits.len() {
        let more = waits.len() - shown.len();
        lines.extend(paragraph("  ", &format!("and {more} more; a bundle's page has them all")));
    }
    lines
}

fn without_folders(site: &str) -> &str {
    site.rsplit(['/', '\\']).next().unwrap_or(site)
}

/// Returns whether the table has another file of the same name, such as a second `client.rs`.
fn is_ambiguous(site: &str, waits: &[Wait]) -> bool {
    let file = |site| str::rsplit_once(site, ':').map_or(site, |(file, _)| file);
    let mut others = waits.iter().map(|it| file(&it.site)).filter(|it| *it != file(site));
    others.any(|it| without_folders(it) == without_folders(file(site)))
}
