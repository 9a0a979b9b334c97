//! Prints the table of the threads that wait at the end of a stuck run.

use printing::escaped;
use record::progress::Wait;

use crate::text::wrap::paragraph;
use crate::text::{Annotate, Length, WIDTH, fmt_secs, table};

/// In rows of the screen. With the footer, a longer table would push its first rows off the screen.
const MAX_ROWS: usize = 12;

pub(crate) fn lines(waits: &[Wait], length: Length, annotate: Annotate) -> Vec<String> {
    if waits.is_empty() {
        return Vec::new();
    }
    let mut rows = vec![["threads", "wait in", "since", "at"].map(str::to_owned).to_vec()];
    for Wait { owners, count, what, since, since_on, site, .. } in waits {
        let who = if *count > 1 { format!("  {owners} ({count})") } else { format!("  {owners}") };
        let mut since = since.map_or_default(fmt_secs);
        if !since_on.is_empty() {
            since += &format!(" ({since_on})");
        }
        rows.push(vec![who, what.clone(), since, annotate(site)]);
    }
    if table::width(&table::align(&rows)) > WIDTH {
        for (row, wait) in rows[1..].iter_mut().zip(waits) {
            if !is_ambiguous(&wait.site, waits) {
                row[3] = without_folders(&row[3]).to_owned();
            }
        }
    }
    let mut lines = Vec::new();
    for (number, (line, row)) in table::align(&rows).into_iter().zip(&rows).enumerate() {
        let mut block = vec![line];
        if number > 0 && table::width(&block) > WIDTH {
            // Only the location moves, so that each value stays below its heading.
            block[0] = block[0].trim_end_matches(&*escaped(&row[3])).trim_end().to_owned();
            block.extend(paragraph("    ", &format!("at {}", row[3])));
        }
        if length == Length::Core && lines.len() + block.len() > MAX_ROWS {
            lines.push(format!("  and {} more; a bundle's page has them", rows.len() - number));
            break;
        }
        lines.extend(block);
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
