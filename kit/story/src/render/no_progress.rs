//! Prints the summary of a stuck run: RPC statistics and server states.
//!
//! It reads only the stored [`PeriodWithoutProgress`], whose sections `no_progress/kinds.rs` has chosen.

use printing::escaped;
use record::progress::{Link, Messages, PeriodWithoutProgress};
use record::story::Story;

use crate::collections::set;
use crate::no_progress::{LONG_WAIT_NANOS, MIN_LOOP_CALLS};
use crate::text::servers::{describe_groups, server_list, servers_by_value};
use crate::text::wrap::{bullets, paragraph, wrap_after};
use crate::text::{Annotate, Length, WIDTH, fmt_secs, state_table};

/// The approximate number of lines for the calls in a failure report.
const CALL_LINES: usize = 7;

/// The number of a service's links that a report shows, and of its earlier calls that it names.
const MAX_SERVICE_LINKS: usize = 7;
const MAX_EARLIER_CALLS: usize = 3;

const MAX_SIMILAR_LINKS: usize = 4;

/// A link that is only named keeps a reply of up to this many bytes, such as `Err="NotReady"`.
const MAX_BRIEF_REPLY_LEN: usize = 24;

/// A name and its lines. Only the name is shown if the lines do not fit.
type Block = (String, Vec<String>);

/// Prints the sections in the order from context to finding, because a terminal shows only the end
/// of a long report: the awaited operation, the history, the situation, the calls and the states.
/// The [table of waiting threads](super::waits) follows them.
pub(crate) fn lines(
    story: &Story,
    period: &PeriodWithoutProgress,
    length: Length,
    annotate: Annotate,
) -> Vec<String> {
    let mut lines = Vec::new();
    for list in [&period.chain].into_iter().chain(&period.history) {
        lines.extend(bullets(&Vec::from_iter(list.iter().map(|sentence| annotate(sentence)))));
    }
    if period.is_cycle && length == Length::Core {
        return lines;
    }
    for sentence in period.situation.iter().chain(&describe_groups(&story.names)) {
        lines.extend(paragraph("", &annotate(sentence)));
    }
    // The test waits for a killed server, or for the effect of a call. Calls and states explain
    // neither.
    if period.has_returned {
        return lines;
    }
    let heading = format!("at {}", fmt_secs(story.end));
    if let Some(since) = period.counted_since.filter(|_| !period.links.is_empty()) {
        let tables = state_table::tables(&heading, &period.fields, length);
        lines.extend(tables.iter().flat_map(|[_, equal]| equal.clone()));
        lines.extend(service_lines(period, since, story.end, length, annotate));
        lines.extend(tables.into_iter().flat_map(|[differing, _]| differing));
    } else {
        lines.extend(call_lines(period, story.end, length, annotate));
        lines.extend(state_table::lines(&heading, &period.fields, length));
    }
    if !period.overdue.is_empty() {
        lines.extend(paragraph("", &format!("`Instant` fields: {}", period.overdue.join("; "))));
    }
    for sentence in period.threads.iter().chain(&period.longest_field) {
        lines.extend(paragraph("", &annotate(sentence)));
    }
    lines
}

/// Formats calls that succeed, with one line for each method and group of servers.
fn routine_lines(links: &[&Link]) -> Vec<String> {
    let mut lines = Vec::new();
    for (at, link) in links.iter().enumerate() {
        let is_same = |it: &&&Link| (&it.method, &it.callee) == (&link.method, &link.callee);
        if links[..at].iter().any(|it| is_same(&it)) {
            continue;
        }
        let others: usize = links.iter().filter(is_same).map(|it| 1 + it.similar.len()).sum();
        let similar = if others > 1 { " and similar" } else { "" };
        let name = match &link.callee {
            Some(callee) => {
                format!("{}× {} → {callee} {}", link.requests.count, link.from, link.method)
            }
            None => link_name(link),
        };
        let reply = link.routine_reply.as_deref().unwrap_or_default();
        let line = format!("{name}{similar}{} ⇒ {reply}", describe_interval(link));
        let mut line = escaped(&line).into_owned();
        if line.chars().count() > WIDTH {
            let start = String::from_iter(line.chars().take(WIDTH - 2));
            line = format!("{}..", &start[..start.rfind(' ').map_or(start.len(), |at| at + 1)]);
        }
        lines.push(line);
    }
    lines
}

/// Splits the links into those that get a single line, and the others.
fn split_routine(period: &PeriodWithoutProgress, length: Length) -> (Vec<&Link>, Vec<&Link>) {
    period.links.iter().partition(|link| link.routine_reply.is_some() && length == Length::Core)
}

/// Formats the calls of a service, the most important one last.
fn service_lines(
    period: &PeriodWithoutProgress,
    since: u64,
    end: u64,
    length: Length,
    annotate: Annotate,
) -> Vec<String> {
    let limit = if length == Length::Core { MAX_SERVICE_LINKS } else { usize::MAX };
    let mut lines = Vec::new();
    if length == Length::Core {
        let stopped = period.stopped.iter().take(MAX_EARLIER_CALLS);
        let names = Vec::from_iter(stopped.map(|link| stopped_name(period, link)));
        if !names.is_empty() {
            lines.extend(paragraph("", &names.join("; ")));
        }
    } else {
        for link in &period.stopped {
            lines.extend(link_lines(
                &stopped_name(period, link),
                link,
                &mut String::new(),
                annotate,
            ));
        }
    }
    lines.extend(period.inside.iter().flat_map(|sentence| paragraph("", sentence)));
    let (routine, links) = split_routine(period, length);
    let shown = &links[..links.len().min(limit)];
    let has_own = shown.iter().any(|link| !link.last_outcomes.is_empty());
    let replies = if has_own { ", with the last replies" } else { "" };
    let heading = format!("calls since {}{replies}{}:", fmt_secs(since), legend(shown));
    lines.extend(paragraph("", &heading));
    lines.extend(routine_lines(&routine));
    if shown.len() < links.len() {
        let methods = set(links[shown.len()..].iter().map(|link| link.method.as_str()));
        let methods = Vec::from_iter(methods).join(", ");
        lines.extend(paragraph("", &format!("(not shown: more calls of {methods})")));
    }
    for link in shown.iter().rev() {
        if link.last_outcomes.is_empty() {
            let title = link_name(link) + &link_remarks(link, end);
            lines.extend(link_lines(&title, link, &mut String::new(), annotate));
        } else {
            lines.extend(service_link_lines(link, annotate));
        }
    }
    lines
}

fn service_link_lines(link: &Link, annotate: Annotate) -> Vec<String> {
    let known = link.last_outcomes.iter().filter_map(|(to, text)| Some(((*to)?, text.as_str())));
    let servers = server_list(known.clone().map(|(to, _)| to));
    let outcomes = servers_by_value(known);
    let outcomes = match (&outcomes[..], &link.callee) {
        ([], _) | ([_], None) => link.last_outcomes[0].1.clone(),
        _ => Vec::from_iter(outcomes.iter().map(|(who, it)| format!("{who}: {it}"))).join("; "),
    };
    let callee = link.callee.as_deref().unwrap_or(&servers);
    let callee = if callee.is_empty() { "(server not recorded)" } else { callee };
    let others = match &link.similar[..] {
        [] => String::new(),
        [(other, _)] => format!(" (similar: {other})"),
        all => format!(" (similar: {} other callers)", all.len()),
    };
    let Link { from, method, requests, .. } = link;
    let request = requests.fields.join(", ");
    let title = format!("{}× {from} → {callee} {method} {request}{others}", requests.count);
    let mut lines = paragraph("", &title);
    lines.extend(wrap_after("  ", &escaped(&format!("⇒ {outcomes}")), 4, WIDTH));
    if !link.site.is_empty() {
        let site = annotate(&format!("sent at {}", link.site));
        match lines.last_mut() {
            Some(last) if last.chars().count() + site.chars().count() + 2 <= WIDTH => {
                *last += &format!("; {}", escaped(&site));
            }
            _ => lines.extend(paragraph("  ", &site)),
        }
    }
    lines
}

/// Returns the first blocks until `max_lines` is reached, then the names of the others.
fn fit_blocks(blocks: Vec<Block>, max_lines: usize) -> Vec<String> {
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
        lines.extend(paragraph("also: ", &rest.join("; ")));
    }
    lines
}

fn heading(period: &PeriodWithoutProgress, detailed: &[&Link]) -> String {
    if let Some(since) = period.counted_since.map(fmt_secs)
        && period.links.is_empty()
    {
        let exception = if period.lacks_consensus { "" } else { ", except in the consensus layer" };
        return format!("no RPC has returned since {since}{exception}");
    }
    let since = fmt_secs(period.since);
    match (&period.links[..], &period.stopped[..]) {
        // Only the summaries of earlier releases have this sentence without a service's calls.
        ([], _) if period.inside.is_some() => {
            format!("only the calls inside groups go on, counted since {since}:")
        }
        ([], []) => "no calls, apart from any to an unreachable server".to_owned(),
        ([], _) => {
            "no recent calls, apart from any to an unreachable server; the last ones:".to_owned()
        }
        _ => format!("recent calls, counted since {since}{}:", legend(detailed)),
    }
}

fn legend(links: &[&Link]) -> &'static str {
    let has_series = links.iter().any(|link| {
        let shows_replies = link.last_outcomes.is_empty();
        has_series(&link.requests) || shows_replies && link.replies.iter().any(has_series)
    });
    if has_series { " (a … b means first a, later b)" } else { "" }
}

/// A stored field is text, so only its `…` shows that it has had several values.
fn has_series(messages: &Messages) -> bool {
    messages.fields.iter().any(|field| field.contains(" … "))
}

fn link_name(link: &Link) -> String {
    let count = link.omitted + link.requests.count;
    format!("{count}× {} {}", format_route(&link.from, link.to), link.method)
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
fn is_busiest(period: &PeriodWithoutProgress, link: &Link) -> bool {
    let busiest = period.links.iter().rev().max_by_key(|it| it.omitted + it.requests.count);
    busiest.is_some_and(|busiest| std::ptr::eq(busiest, link))
}

fn call_lines(
    period: &PeriodWithoutProgress,
    end: u64,
    length: Length,
    annotate: Annotate,
) -> Vec<String> {
    let max_lines = if length == Length::Core { CALL_LINES } else { usize::MAX };
    let (routine, links) = split_routine(period, length);
    let mut lines = vec![heading(period, &links)];
    lines.extend(routine_lines(&routine));
    let mut blocks = Vec::new();
    let mut earlier = Vec::new();
    let mut site = String::new();
    for link in links {
        let is_named = blocks.len() < CALL_LINES.max(max_lines) / 2 + 1;
        let is_new = !earlier
            .iter()
            .any(|known: &&Link| known.method == link.method && known.site == link.site);
        if is_named || is_new || is_busiest(period, link) {
            let lines = link_lines(
                &(link_name(link) + &link_remarks(link, end)),
                link,
                &mut site,
                annotate,
            );
            blocks.push((link_summary(link), lines));
        }
        earlier.push(link);
    }
    // The contents of an old call matter only if there are hardly any newer ones.
    let min = if period.chain.is_empty() { 1 } else { 2 };
    let detailed = if max_lines == usize::MAX { max_lines } else { blocks.len().max(min) };
    for link in period.stopped.iter().take(max_lines / 2) {
        let name = stopped_name(period, link);
        let lines = if routine.is_empty() && blocks.len() < detailed {
            link_lines(&name, link, &mut site, annotate)
        } else {
            vec![]
        };
        blocks.push((name, lines));
    }
    // Always show a second link, however many lines the first one takes.
    let first = blocks.iter().map(|(_, lines)| lines.len()).find(|&count| count > 0);
    lines.extend(fit_blocks(blocks, max_lines.max(first.unwrap_or_default() + 1)));
    lines.extend(period.inside.iter().flat_map(|sentence| paragraph("", sentence)));
    lines
}

fn stopped_name(period: &PeriodWithoutProgress, link: &Link) -> String {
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
    let last = format!("last {}{other} at {}", link.method, fmt_secs(link.last));
    // In a service, a different caller or group may have had a later call of this method.
    match period.counted_since {
        Some(_) => format!("{route}: {last}{result}"),
        None => format!("{last} ({route}{result})"),
    }
}

/// Formats a link. Omits its call site if this equals `last_site`, that of the link before it.
fn link_lines(title: &str, link: &Link, last_site: &mut String, annotate: Annotate) -> Vec<String> {
    let mut lines = paragraph("", title);
    lines.extend(wrap_after("  ", &escaped(&format_exchange(link)), 2, WIDTH));
    if std::mem::replace(last_site, link.site.clone()) != link.site && !link.site.is_empty() {
        lines.extend(paragraph("  ", &annotate(&format!("sent at {}", link.site))));
    }
    lines
}

fn format_route(from: &str, to: Option<u64>) -> String {
    to.map_or_else(|| from.to_owned(), |to| format!("{from} → S{to}"))
}

fn describe_interval(link: &Link) -> String {
    if link.requests.count < MIN_LOOP_CALLS || link.interval == 0 {
        return String::new();
    }
    let millis = link.interval as f64 / 1e6;
    let digits = if millis < 10.0 { 3 } else { 0 };
    format!(", one per {millis:.digits$} ms")
}

fn link_remarks(link: &Link, end: u64) -> String {
    let mut text = describe_interval(link);
    if link.last + LONG_WAIT_NANOS < end {
        text += &format!(", none after {}", fmt_secs(link.last));
    }
    text += &describe_similar(link);
    if link.omitted > 0 {
        text += &format!("; the last {}:", link.requests.count);
    } else if (3..link.requests.count).contains(&link.equal) {
        text += &format!("; the last {} requests are equal", link.equal);
    }
    text
}

fn describe_similar(link: &Link) -> String {
    let similar = &link.similar;
    if similar.is_empty() {
        String::new()
    } else if similar.iter().all(|(from, to)| *from == link.from && to.is_some()) {
        format!(" (similar to {})", server_list(similar.iter().filter_map(|(_, to)| *to)))
    } else if similar.len() <= MAX_SIMILAR_LINKS {
        let routes = Vec::from_iter(similar.iter().map(|(from, to)| format_route(from, *to)));
        format!(" (similar: {})", routes.join(", "))
    } else {
        format!(" (similar on {} other connections)", similar.len())
    }
}

/// Formats the requests of a link, and their outcomes.
fn format_exchange(link: &Link) -> String {
    let mut outcomes = Vec::new();
    let mut pending = link.requests.count.saturating_sub(link.failed);
    for replies in &link.replies {
        // "the last 19:" has this count already.
        let is_implied = link.omitted > 0 && replies.count == link.requests.count;
        let count = if is_implied { String::new() } else { format!("{}× ", replies.count) };
        outcomes.push(count + &replies.fields.join(", "));
        pending = pending.saturating_sub(replies.count);
    }
    for (count, outcome) in [(link.failed, "no reply"), (pending, "still waiting")] {
        if count > 0 {
            outcomes.push(format!("{count}× {outcome}"));
        }
    }
    format!("{} ⇒ {}", link.requests.fields.join(", "), outcomes.join("; "))
}
