//! Formats the report on a period without progress: waits, RPC statistics and server states.

use printing::escaped;
use record::progress::{Field, Link, Stretch};
use record::story::Story;

use super::rpc_stats::MIN_LOOP_CALLS;
use super::{LONG_WAIT_NANOS, fmt_secs, server_list};
use crate::layout::wrap_after;
use crate::render::{Length, WIDTH};
use crate::steps::group;
use crate::{collections, heuristics};

/// Approximate line budgets for the sections of a failure report.
const CALL_LINES: usize = 7;
const STATE_LINES: usize = 9;
const THREAD_LINES: usize = 2;

/// A history of this many sentences halves the budgets for calls and states.
const LONG_HISTORY_LEN: usize = 7;

/// The limits of the state table, which has one column per server.
const MAX_COLUMNS: usize = 7;
const MAX_CELL_WIDTH: usize = 13;

const MAX_SIMILAR_LINKS: usize = 4;

/// A link that is only named keeps a reply of up to this many bytes, such as `Err="NotReady"`.
const MAX_BRIEF_REPLY_LEN: usize = 24;

/// A name and its lines. Only the name is shown if the lines do not fit.
type Block = (String, Vec<String>);

pub(crate) fn lines(story: &Story, period: &Stretch, length: Length) -> Vec<String> {
    let max_lines = |core| if length == Length::Core { core } else { usize::MAX };
    let mut lines = Vec::new();
    for list in [&period.chain].into_iter().chain(&period.history) {
        lines.extend(bullets(list));
    }
    for sentence in period.threads.iter().take(max_lines(THREAD_LINES)) {
        lines.extend(paragraph("", sentence));
    }
    let groups = describe_groups(&story.names);
    for sentence in period.situation.iter().chain(&groups) {
        lines.extend(paragraph("", sentence));
    }
    if !period.has_returned {
        // The history of a shard takes most of the room.
        let is_brief = length == Length::Core && groups.is_some() && period.history.len() > 1;
        let share =
            if is_brief || period.history.concat().len() >= LONG_HISTORY_LEN { 2 } else { 1 };
        lines.extend(call_lines(period, story.end, max_lines(CALL_LINES / share)));
        lines.extend(state_lines(&period.fields, story.end, max_lines(STATE_LINES / share)));
    }
    lines
}

/// Formats a heading and the sentences that follow it.
pub(crate) fn bullets(list: &[String]) -> Vec<String> {
    let Some((first, rest)) = list.split_first() else { return Vec::new() };
    let mut lines = paragraph("", first);
    for sentence in rest {
        lines.extend(paragraph("  - ", sentence));
    }
    lines
}

fn paragraph(head: &str, text: &str) -> Vec<String> {
    let head = escaped(head);
    let margin = head.chars().count().clamp(2, WIDTH / 2);
    wrap_after(&head, &escaped(text), margin, WIDTH)
}

/// Returns the first blocks until `max_lines` is reached, then `label` and the other names.
fn fit_blocks(blocks: Vec<Block>, max_lines: usize, label: &str) -> Vec<String> {
    let mut lines = Vec::new();
    let mut rest = Vec::new();
    for (name, block) in blocks {
        if lines.len() < max_lines && !block.is_empty() {
            lines.extend(block);
        } else {
            rest.push(name);
        }
    }
    if !rest.is_empty() {
        lines.extend(paragraph(label, &rest.join("; ")));
    }
    lines
}

pub(crate) fn describe_groups(names: &[(u64, String)]) -> Option<String> {
    let mut grouped = Vec::from_iter(names.iter().map(|(id, name)| (*id, group(name))));
    grouped.sort_unstable();
    let groups =
        Vec::from_iter(servers_by_value(grouped).iter().map(|(who, it)| format!("{who} {it}")));
    (groups.len() > 1).then(|| format!("groups: {}", groups.join(", ")))
}

fn servers_by_value<'a>(
    values: impl IntoIterator<Item = (u64, &'a str)>,
) -> Vec<(String, &'a str)> {
    let mut groups: Vec<(Vec<u64>, &str)> = Vec::new();
    for (id, value) in values {
        match groups.iter_mut().find(|(_, known)| *known == value) {
            Some((ids, _)) => ids.push(id),
            None => groups.push((vec![id], value)),
        }
    }
    groups.into_iter().map(|(ids, value)| (server_list(ids), value)).collect()
}

fn heading(period: &Stretch, end: u64) -> String {
    let (length, since) = (fmt_secs(end.saturating_sub(period.since)), fmt_secs(period.since));
    let messages = period.links.iter().flat_map(|it| it.replies.iter().chain([&it.requests]));
    let has_series = messages.flat_map(|it| &it.fields).any(|field| field.contains(" … "));
    let legend = if has_series { " (`a … b … c` means first a, later b, last c)" } else { "" };
    match (&period.links[..], &period.stopped[..], &period.inside) {
        ([], [], None) => "no calls, apart from any to an unreachable server".to_owned(),
        ([], _, None) => {
            "no recent calls, apart from any to an unreachable server; the last ones:".to_owned()
        }
        ([], ..) => format!("only the calls inside groups go on, counted since {since}:"),
        _ => format!("calls in the {length} since {since}{legend}:"),
    }
}

fn link_name(link: &Link) -> String {
    format!("{}× {} {}", link.requests.count, format_route(&link.from, link.to), link.method)
}

/// Returns a link's name, with its most frequent reply if that is short.
fn link_summary(link: &Link) -> String {
    let mut text = link_name(link);
    if let Some(replies) = link.replies.first()
        && let [field] = &replies.fields[..]
        && field.len() <= MAX_BRIEF_REPLY_LEN
    {
        text += &format!(" ⇒ {}× {field}", replies.count);
    }
    text
}

/// Returns whether this is the first link with the most calls. A report always names it.
fn is_busiest(period: &Stretch, link: &Link) -> bool {
    let busiest = period.links.iter().rev().max_by_key(|it| it.requests.count);
    busiest.is_some_and(|busiest| std::ptr::eq(busiest, link))
}

fn call_lines(period: &Stretch, end: u64, max_lines: usize) -> Vec<String> {
    let mut lines = vec![heading(period, end)];
    let mut blocks = Vec::new();
    let mut earlier = Vec::new();
    for link in &period.links {
        let is_named = blocks.len() < CALL_LINES.max(max_lines) / 2 + 1;
        let is_new = !earlier
            .iter()
            .any(|known: &&Link| known.method == link.method && known.site == link.site);
        // To leave room for the history, only name a caller's other links: mostly to followers.
        let is_further = earlier.iter().any(|it| it.site == link.site && it.from == link.from);
        // In a sharded service, the states already show the controller's replies.
        let is_in_states = max_lines < usize::MAX
            && period.history.len() > 1
            && heuristics::asks_for_config(&link.method)
            && !link.replies.is_empty();
        let is_redundant = is_further && !period.history.is_empty() || is_in_states;
        if is_named && is_redundant {
            blocks.push((link_summary(link), Vec::new()));
        } else if is_named || is_new || is_busiest(period, link) {
            let lines = link_lines(&link_name(link), &link_remarks(link, end), link);
            blocks.push((link_summary(link), lines));
        }
        earlier.push(link);
    }
    // The contents of an old call matter only if there are hardly any newer ones.
    let min = if period.chain.is_empty() { 1 } else { 2 };
    let detailed = if max_lines == usize::MAX { max_lines } else { blocks.len().max(min) };
    for link in period.stopped.iter().take(max_lines / 2) {
        let route = format_route(&link.from, link.to);
        let result = match link.failed {
            _ if !link.replies.is_empty() => "",
            0 => ", still waiting",
            _ => ", no reply",
        };
        // Beside `Vote(Prepare)`, a plain `Vote` is a variant whose name was not recognized.
        let is_variant = |it: &Link| it.method.starts_with(&format!("{}(", link.method));
        let has_variants = period.links.iter().chain(&period.stopped).any(is_variant);
        let other = if has_variants { " of another kind" } else { "" };
        let name =
            format!("last {}{other} at {} ({route}{result})", link.method, fmt_secs(link.last));
        let lines = if blocks.len() < detailed { link_lines(&name, "", link) } else { vec![] };
        blocks.push((name, lines));
    }
    // Always show the servers' RPC loop, however many lines the client's link takes.
    let first = blocks.iter().map(|(_, lines)| lines.len()).find(|&count| count > 0);
    lines.extend(fit_blocks(blocks, max_lines.max(first.unwrap_or_default() + 1), "  also: "));
    lines.extend(period.inside.iter().flat_map(|sentence| paragraph("  ", sentence)));
    lines
}

fn link_lines(name: &str, remarks: &str, link: &Link) -> Vec<String> {
    let at = if link.site.is_empty() { "" } else { " at " };
    let mut lines = paragraph("  ", &format!("{name}{at}{}{remarks}", link.site));
    lines.extend(paragraph("      ", &format_exchange(link)));
    lines
}

fn format_route(from: &str, to: Option<u64>) -> String {
    to.map_or_else(|| from.to_owned(), |to| format!("{from} → S{to}"))
}

fn link_remarks(link: &Link, end: u64) -> String {
    let mut text = String::new();
    if link.requests.count >= MIN_LOOP_CALLS && link.interval > 0 {
        let millis = link.interval as f64 / 1e6;
        let digits = if millis < 10.0 { 3 } else { 0 };
        text += &format!(", one per {millis:.digits$} ms");
    }
    if link.last + LONG_WAIT_NANOS < end {
        text += &format!(", none after {}", fmt_secs(link.last));
    }
    if (3..link.requests.count).contains(&link.equal) {
        text += &format!(", the last {} requests are identical", link.equal);
    }
    text + &describe_similar(link)
}

fn describe_similar(link: &Link) -> String {
    let similar = &link.similar;
    if similar.is_empty() {
        String::new()
    } else if similar.iter().all(|(from, to)| *from == link.from && to.is_some()) {
        format!(" (similar calls to {})", server_list(similar.iter().filter_map(|(_, to)| *to)))
    } else if similar.len() <= MAX_SIMILAR_LINKS {
        let routes = Vec::from_iter(similar.iter().map(|(from, to)| format_route(from, *to)));
        format!(" (similar calls: {})", routes.join(", "))
    } else {
        format!(" (similar calls on {} other connections)", similar.len())
    }
}

/// Formats the requests of a link, and their outcomes.
fn format_exchange(link: &Link) -> String {
    let mut outcomes = Vec::new();
    let mut pending = link.requests.count.saturating_sub(link.failed);
    for replies in &link.replies {
        outcomes.push(format!("{}× {}", replies.count, replies.fields.join(", ")));
        pending = pending.saturating_sub(replies.count);
    }
    for (count, outcome) in [(link.failed, "no reply"), (pending, "still waiting")] {
        if count > 0 {
            outcomes.push(format!("{count}× {outcome}"));
        }
    }
    format!("{} ⇒ {}", link.requests.fields.join(", "), outcomes.join("; "))
}

/// Short values that differ make a table. Equal values share a line, and long ones have their own.
fn state_lines(fields: &[Field], end: u64, max_lines: usize) -> Vec<String> {
    let ids = collections::set(fields.iter().flat_map(|field| &field.values).map(|(id, _)| *id));
    let mut short = Vec::new();
    let mut equal: Vec<(String, Vec<String>)> = Vec::new();
    let mut long = Vec::new();
    for field in fields {
        let groups = servers_by_value(field.values.iter().map(|(id, value)| (*id, &**value)));
        let is_short = groups.iter().all(|(_, value)| value.chars().count() <= MAX_CELL_WIDTH);
        if let [(who, value)] = &groups[..] {
            let pair = format!("{}={value}", field.name);
            match equal.iter_mut().find(|(known, _)| known == who) {
                Some((_, pairs)) => pairs.push(pair),
                None => equal.push((who.clone(), vec![pair])),
            }
        } else if is_short && field.values.len() == ids.len() && ids.len() <= MAX_COLUMNS {
            short.push(field);
        } else {
            let values = Vec::from_iter(groups.iter().map(|(who, value)| format!("{who} {value}")));
            let lines = paragraph(&format!("  {}: ", field.name), &values.join("; "));
            long.push((field, lines));
        }
    }
    if fields.is_empty() {
        return Vec::new();
    }
    let mut lines = state_table(&format!("state at {}", fmt_secs(end)), &short);
    for (who, pairs) in equal {
        lines.extend(paragraph(&format!("  {who}: "), &pairs.join(", ")));
    }
    // Shards matter most, and tables of random ids least.
    long.sort_by_cached_key(|(Field { name, values, .. }, block)| {
        let is_shards = heuristics::mentions_shard(name);
        let has_ids = values.iter().any(|(_, value)| crate::payload::has_id(value));
        (!is_shards, is_shards && heuristics::mentions_config(name), has_ids, block.concat().len())
    });
    let long = Vec::from_iter(long.into_iter().map(|(field, block)| (field.name.clone(), block)));
    let left = max_lines.saturating_sub(lines.len()).max(2);
    lines.extend(fit_blocks(long, left, "  fields not shown: "));
    lines
}

/// Returns a row for each field, with the lines that write it if there is room.
fn state_table(heading: &str, fields: &[&Field]) -> Vec<String> {
    let Some(first) = fields.first() else { return vec![format!("{heading}:")] };
    let mut lines = vec![heading.to_owned()];
    lines.extend(fields.iter().map(|field| format!("  {}", escaped(&field.name))));
    for (column, (id, _)) in first.values.iter().enumerate() {
        let cells = fields.iter().map(|field| field.values[column].1.clone());
        add_column(&mut lines, format!("S{id}"), cells.collect());
    }
    let long = "some lines that change it";
    for (count, heading) in [(3, long), (2, long), (1, long), (1, "changed by")] {
        let mut wide = lines.clone();
        let cells = Vec::from_iter(fields.iter().map(|field| format_write_sites(field, count)));
        if cells.iter().any(|cell| !cell.is_empty()) {
            add_column(&mut wide, heading.to_owned(), cells);
        }
        if wide.iter().all(|line| line.chars().count() <= WIDTH) {
            return wide;
        }
    }
    lines
}

/// Writes the latest lines that have changed a field, without their folders.
fn format_write_sites(field: &Field, count: usize) -> String {
    let names = field.sites.iter().take(count).filter_map(|site| site.rsplit('/').next());
    Vec::from_iter(names).join(", ")
}

fn add_column(lines: &mut [String], heading: String, cells: Vec<String>) {
    let width = lines.iter().map(|line| line.chars().count()).max().unwrap_or_default();
    for (line, cell) in lines.iter_mut().zip([heading].into_iter().chain(cells)) {
        *line = format!("{line:width$}  {}", escaped(&cell)).trim_end().to_owned();
    }
}
