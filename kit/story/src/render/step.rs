//! Words one step: what happens, what is unusual about it, and what it changes.

use printing::without_middle;
use record::description::Change;
use record::payload_text::is_null;

use crate::selection::evidence::Evidence;
use crate::steps::run_stats::Run;
use crate::steps::{Kind, LATE_NANOS, MILLISECOND, Step, Steps};
use crate::text::changes::format_change;
use crate::text::layout::{Layout, Priority};
use crate::text::payload::{self, fields, shorten};
use crate::text::{HEAD_TAIL_CHARS, fmt_time, heuristics};

/// The size budget for each list in a step: see [`shorten`].
pub(super) const LIST_BYTES: usize = 50;

const NO_REPLY_YET: &str = "no reply yet";

const MAX_CHANGES_PER_STEP: usize = 8;

fn priority(field: &str, wanted: &[String], otherwise: Priority) -> Priority {
    let value = field.rsplit([' ', '=']).next().unwrap_or_default().trim_matches('"');
    let is_word = value.len() > 1 && value.chars().all(char::is_alphabetic);
    if wanted.iter().any(|value| payload::mentions(field, value)) {
        Priority::Top
    } else if is_word && otherwise != Priority::Low {
        Priority::Status
    } else {
        otherwise
    }
}

/// Returns what happens in a step, and what it changes.
pub(crate) fn layout_step(
    run: &Run,
    index: usize,
    evidence: &Evidence,
    constant: &[&str],
) -> [Layout; 2] {
    let wanted = &evidence.values;
    let step = &run[index];
    let mut reply = step.reply.as_deref();
    let (head, arguments) = match (&step.call, &step.continuation) {
        (Some(call), _) => {
            (format!("{} → {} {} ", call.caller, step.party, step.label), fields(&step.text))
        }
        (None, Some((head, arrival, has_reply))) => {
            reply = if *has_reply { run[*arrival].reply.as_deref() } else { None };
            (head.clone(), fields(&run[*arrival].text))
        }
        (None, None) if step.kind == Kind::Fault => (last_faults(&step.text), Vec::new()),
        (None, None) => {
            (without_middle(&shorten(&step.text, LIST_BYTES, wanted), HEAD_TAIL_CHARS), Vec::new())
        }
    };
    let mut layout = Layout::default();
    layout.push_text(head);
    for &field in &arguments {
        let (name, value) = field.split_once('=').unwrap_or_default();
        // These matter in a shard transfer, even if the sender never varies them.
        let is_informative = heuristics::is_config_number(name) || value == "{}";
        let otherwise = match constant.contains(&field) {
            _ if is_informative && evidence.remarks.contains_key(&index) => Priority::High,
            true => Priority::Low,
            false => Priority::Normal,
        };
        layout.push_field(field.to_owned(), priority(field, wanted, otherwise));
    }
    if let Some(reply) = reply {
        // As one field, a struct would be left out as a whole.
        let inner = reply.strip_prefix("Ok={").and_then(|rest| rest.strip_suffix('}'));
        let inner = inner.filter(|inner| fields(reply).len() == 1 && fields(inner).len() > 1);
        layout.push_text(if inner.is_some() { " ⇒ Ok: " } else { " ⇒ " });
        for field in fields(inner.unwrap_or(reply)) {
            let is_idle =
                arguments.contains(&field) || field.rsplit('=').next().is_some_and(is_null);
            let otherwise = if is_idle { Priority::Low } else { Priority::High };
            layout.push_field(field.to_owned(), priority(field, wanted, otherwise));
        }
    }
    layout.push_text(remarks(run, index, evidence));
    [layout, layout_changes(step, wanted)]
}

/// Lists what a restarting server had saved. A service's failure concerns only its snapshot.
pub(crate) fn layout_saved(step: &Step, evidence: &Evidence) -> Option<Layout> {
    let is_service = evidence.key_info.is_some() || evidence.named.is_divergence;
    let mut layout = None;
    for (name, value) in fields(&step.saved).iter().filter_map(|field| field.split_once('=')) {
        if is_service && name != "snapshot" {
            continue;
        }
        let before = if layout.is_none() { "saved:" } else { "," };
        let layout: &mut Layout = layout.get_or_insert_default();
        // As one field, a tuple or a struct would lose the term together with its long log.
        let [open, inner, close] = payload::split_record(value).unwrap_or(["", value, ""]);
        layout.push_text(format!("{before} {name}={open}"));
        for field in fields(inner) {
            let priority = priority(field, &evidence.values, Priority::Normal);
            layout.push_field(field.to_owned(), priority);
        }
        layout.push_text(close);
    }
    layout
}

/// Returns as many of the faults that share a step as fit, and counts the earlier ones.
fn last_faults(text: &str) -> String {
    let (mut rest, mut count) = (text, 0);
    while rest.len() > 2 * HEAD_TAIL_CHARS
        && let Some((_, later)) = rest.split_once("; ")
    {
        (rest, count) = (later, count + 1);
    }
    if count == 0 { text.to_owned() } else { format!("{rest}; faults not shown: {count}") }
}

/// Says what is unusual about a step, in parentheses.
pub(crate) fn remarks(run: &Run, index: usize, evidence: &Evidence) -> String {
    let step = &run[index];
    let mut all = Vec::from_iter(evidence.remarks.get(&index).cloned());
    if let Some(size) =
        step.snapshot.filter(|_| evidence.key_info.is_some() && step.saved.is_empty())
    {
        let verb = if step.kind == Kind::Restart { "that save had" } else { "saves" };
        all.push(format!("{verb} a snapshot of {size} bytes"));
    }
    // A key history already lists the relevant repetitions.
    let is_listed = evidence.key_info.is_some() && step.kind == Kind::Arrival;
    let repeated = run.stats[index].repetitions.filter(|_| !is_listed);
    let lost = run.stats[index].lost_repetitions + u32::from(step.is_lost());
    let is_mixed = step.kind == Kind::Arrival
        && repeated.is_some_and(|(count, _)| (1..=count).contains(&lost));
    all.extend(delivery_remarks(&run.steps, index, is_mixed));
    // Without this remark, the reply would seem to explain the state of its caller.
    if let (Some(call), Some(_)) = (&step.call, &step.reply)
        && call.returned.is_none()
        && !call.is_copy
        && call.caller.server().is_some_and(|id| evidence.servers.contains(&id))
    {
        all.push("reply has not arrived".to_owned());
    }
    if let Some((count, last)) = repeated {
        let lost = if is_mixed { format!(", {lost} with a lost reply") } else { String::new() };
        all.push(format!("{} times, the last at {}{lost}", count + 1, fmt_time(run[last].t)));
    }
    // A broken rule ends the run before the handler can reply.
    all.retain(|remark| remark != NO_REPLY_YET || evidence.named.marked != Some(index));
    if all.is_empty() { String::new() } else { format!(" ({})", all.join("; ")) }
}

/// Describes what happened to a step's messages. `is_mixed` means that the step represents several
/// calls, of which only some lost their replies.
pub(crate) fn delivery_remarks(steps: &Steps, index: usize, is_mixed: bool) -> Vec<String> {
    let step = &steps.all[index];
    let mut all = Vec::new();
    all.extend(step.sender.as_ref().map(|sender| format!("from {sender}")));
    if step.is_after_kill {
        let server = step.call.as_ref().map_or(&step.party, |call| &call.caller);
        all.push(format!("after {server} was killed"));
    }
    match &step.call {
        Some(call) if step.kind == Kind::Loss => {
            let has_failed = call.returned.is_some_and(|(t, _)| t <= steps.end);
            all.push(
                if has_failed { "request lost" } else { "request has not arrived" }.to_owned(),
            );
        }
        Some(call) if call.is_copy => {
            let sent = fmt_time(call.since);
            all.push(format!("the network's duplicate of a request sent at {sent}"));
        }
        Some(call) if step.is_stale() => all.push(format!("sent at {}", fmt_time(call.since))),
        Some(_) => {}
        None => {
            let since = steps.late_send_time(index);
            all.extend(
                since.map(|since| format!("late: the request was sent at {}", fmt_time(since))),
            );
        }
    }
    let returned = step.call.as_ref().and_then(|call| call.returned);
    match (step.kind, &step.reply, returned) {
        (Kind::Operation, None, _) => all.push("has not returned".to_owned()),
        // An operation is listed when it begins, and so before the calls that explain its result.
        (Kind::Operation, Some(_), _) if step.answered_at > step.t + MILLISECOND => {
            all.push(format!("returns at {}", fmt_time(step.answered_at)));
        }
        (Kind::Arrival, None, _) if step.has_panicked => {
            all.push("its handler panics".to_owned());
        }
        (Kind::Arrival, None, _) if steps.end < step.t + LATE_NANOS => {
            all.push(NO_REPLY_YET.to_owned());
        }
        (Kind::Arrival, None, _) => all.push("no reply".to_owned()),
        _ if is_mixed => {}
        (Kind::Arrival, Some(_), _) if step.is_lost() => all.push("reply lost".to_owned()),
        (_, Some(_), _) if step.answered_at > step.t + LATE_NANOS => {
            all.push(format!("answered at {}", fmt_time(step.answered_at)));
        }
        (_, Some(_), Some((t, true))) if t > step.t + LATE_NANOS => {
            all.push(format!("reply arrives at {}", fmt_time(t)));
        }
        _ => {}
    }
    all
}

/// Lists the changes of a step, each with its server and its line of code.
fn layout_changes(step: &Step, wanted: &[String]) -> Layout {
    let mut shown = Vec::new();
    for ((server, one, _), site) in step.changes.iter().zip(&step.sites) {
        let (text, priority) = ranked_change(one, wanted);
        shown.push(((server, site), text, priority));
        if shown.len() > MAX_CHANGES_PER_STEP {
            let min = (0..shown.len()).rev().min_by_key(|&at| shown[at].2);
            shown.remove(min.unwrap_or_default());
        }
    }
    let mut layout = Layout::default();
    let mut separator = "";
    for chunk in shown.chunk_by(|a, b| a.0 == b.0) {
        let (server, site) = chunk[0].0;
        layout.push_text(format!("{separator}S{server}: "));
        for (_, text, priority) in chunk {
            layout.push_field(text.clone(), *priority);
        }
        let is_site_shown = step.continuation.is_none() && step.label == **site;
        if !site.is_empty() && !is_site_shown {
            layout.push_text(format!(" ({site})"));
        }
        separator = "; ";
    }
    if step.changes.len() > MAX_CHANGES_PER_STEP {
        layout.push_text(format!("; {} changes in all", step.changes.len()));
    }
    layout
}

pub(crate) fn ranked_change(change: &Change, wanted: &[String]) -> (String, Priority) {
    let text = format_change(change);
    let otherwise = if change.is_loss() { Priority::High } else { Priority::Normal };
    let priority = priority(&text, wanted, otherwise);
    (text, priority)
}
