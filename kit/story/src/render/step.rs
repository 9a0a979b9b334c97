//! Words one step: what happens, what is unusual about it, and what it changes.

use printing::without_middle;
use record::description::Change;
use record::payload_text::is_null;

use crate::selection::evidence::{Evidence, Remark};
use crate::steps::run_stats::Run;
use crate::steps::{Kind, LATE_NANOS, MILLISECOND, ServerChange, Step, Steps};
use crate::text::changes::change_field;
use crate::text::layout::{Field, Layout, Priority};
use crate::text::payload::{self, fields, shorten};
use crate::text::{HEAD_TAIL_CHARS, fmt_time, heuristics};

/// The size budget for each list in a step: see [`shorten`].
pub(super) const LIST_BYTES: usize = 50;

const MAX_CHANGES_PER_STEP: usize = 8;

/// Returns a field with its priority, which is `otherwise` unless the field stands out.
fn ranked(field: Field, wanted: &[String], otherwise: Priority) -> (Field, Priority) {
    let (Field::Payload(value) | Field::Change { new: value, .. }) = &field;
    let last = value.rsplit([' ', '=']).next().unwrap_or_default().trim_matches('"');
    let is_word = last.len() > 1 && last.chars().all(char::is_alphabetic);
    let text = field.to_string();
    if wanted.iter().any(|value| payload::mentions(&text, value)) {
        (field, Priority::Top)
    } else if is_word && otherwise != Priority::Low {
        (field, Priority::Status)
    } else {
        (field, otherwise)
    }
}

fn push_payload(layout: &mut Layout, field: &str, wanted: &[String], otherwise: Priority) {
    let (field, priority) = ranked(Field::Payload(field.to_owned()), wanted, otherwise);
    layout.push_field(field, priority);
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
            (format!("{} → {} {} ", call.caller, step.party, step.name()), fields(&step.text))
        }
        (None, Some(continuation)) => {
            let arrival = &run[continuation.arrival];
            reply = arrival.reply.as_deref().filter(|_| continuation.has_reply);
            (continuation.head.clone(), fields(&arrival.text))
        }
        (None, None) if step.kind == Kind::Fault => (last_faults(step), Vec::new()),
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
        push_payload(&mut layout, field, wanted, otherwise);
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
            push_payload(&mut layout, field, wanted, otherwise);
        }
    }
    layout.remarks = remarks(run, index, evidence);
    [layout, layout_changes(step, wanted)]
}

/// Lists what a restarting server had saved. A service's failure concerns only its snapshot.
pub(crate) fn layout_saved(step: &Step, evidence: &Evidence) -> Option<Layout> {
    let is_service = evidence.key_info.is_some() || evidence.named.is_divergence;
    let mut layout = None;
    for (name, value) in fields(step.saved()?).iter().filter_map(|field| field.split_once('=')) {
        if is_service && name != "snapshot" {
            continue;
        }
        let before = if layout.is_none() { "saved:" } else { "," };
        let layout: &mut Layout = layout.get_or_insert_default();
        // As one field, a tuple or a struct would lose the term together with its long log.
        let [open, inner, close] = payload::split_record(value).unwrap_or(["", value, ""]);
        layout.push_text(format!("{before} {name}={open}"));
        for field in fields(inner) {
            push_payload(layout, field, &evidence.values, Priority::Normal);
        }
        layout.push_text(close);
    }
    layout
}

/// Returns as many of the faults that share a step as fit, and counts the earlier ones.
fn last_faults(step: &Step) -> String {
    let all = step.fault.as_ref().map_or(&[][..], |fault| &fault.descriptions);
    let mut omitted = 0;
    while omitted + 1 < all.len() && all[omitted..].join("; ").len() > 2 * HEAD_TAIL_CHARS {
        omitted += 1;
    }
    match omitted {
        0 => step.text.clone(),
        _ => format!("{}; faults not shown: {omitted}", all[omitted..].join("; ")),
    }
}

/// Says what is unusual about a step, in parentheses.
pub(crate) fn remarks(run: &Run, index: usize, evidence: &Evidence) -> String {
    let mut all = Vec::new();
    for remark in evidence.remarks.get(&index).into_iter().flatten() {
        all.push(match remark {
            Remark::HasKey(key) => format!("data with key \"{key}\""),
            Remark::Other(text) => text.clone(),
        });
    }
    all.extend(own_remarks(run, index, evidence));
    if all.is_empty() { String::new() } else { format!(" ({})", all.join("; ")) }
}

/// Returns a key if the only remark on a step is that its data has this key.
pub(super) fn only_remarked_key<'a>(
    run: &Run,
    index: usize,
    evidence: &'a Evidence,
) -> Option<&'a str> {
    let [Remark::HasKey(key)] = &evidence.remarks.get(&index)?[..] else { return None };
    own_remarks(run, index, evidence).is_empty().then_some(key)
}

/// Returns the remarks that follow those of the selection.
fn own_remarks(run: &Run, index: usize, evidence: &Evidence) -> Vec<String> {
    let step = &run[index];
    let mut all = Vec::new();
    if let Some(size) =
        step.snapshot().filter(|_| evidence.key_info.is_some() && step.saved().is_none())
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
    all.extend(request_remarks(&run.steps, index));
    // A broken rule ends the run before the handler can reply.
    let is_cut_short = evidence.named.marked == Some(index) && may_still_reply(&run.steps, step);
    // If only some repetitions have lost their replies, the last remark counts them.
    if !(is_cut_short || is_mixed && step.reply.is_some()) {
        all.extend(reply_remark(&run.steps, step));
    }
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
    all
}

/// Says where a step's request or value comes from, and whether it is lost or late.
pub(crate) fn request_remarks(steps: &Steps, index: usize) -> Vec<String> {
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
    all
}

/// Says whether a step's reply or result is missing or late.
pub(crate) fn reply_remark(steps: &Steps, step: &Step) -> Option<String> {
    let returned = step.call.as_ref().and_then(|call| call.returned);
    Some(match (step.kind, &step.reply, returned) {
        (Kind::Operation, None, _) => "has not returned".to_owned(),
        // An operation is listed when it begins, and so before the calls that explain its result.
        (Kind::Operation, Some(_), _) if step.answered_at > step.t + MILLISECOND => {
            format!("returns at {}", fmt_time(step.answered_at))
        }
        _ if may_still_reply(steps, step) => "no reply yet".to_owned(),
        (Kind::Arrival, None, _) if step.handler.has_panicked => "its handler panics".to_owned(),
        (Kind::Arrival, None, _) => "no reply".to_owned(),
        (Kind::Arrival, Some(_), _) if step.is_lost() => "reply lost".to_owned(),
        (_, Some(_), _) if step.answered_at > step.t + LATE_NANOS => {
            format!("answered at {}", fmt_time(step.answered_at))
        }
        (_, Some(_), Some((t, true))) if t > step.t + LATE_NANOS => {
            format!("reply arrives at {}", fmt_time(t))
        }
        _ => return None,
    })
}

/// Returns whether the run ends so soon after an arrival that its handler may still be working.
fn may_still_reply(steps: &Steps, step: &Step) -> bool {
    let is_open = step.kind == Kind::Arrival && step.reply.is_none() && !step.handler.has_panicked;
    is_open && steps.end < step.t + LATE_NANOS
}

/// Lists the changes of a step, each with its server and its line of code.
fn layout_changes(step: &Step, wanted: &[String]) -> Layout {
    let mut shown = Vec::new();
    for ServerChange { server, change, site, .. } in &step.changes {
        let (field, priority) = ranked_change(change, wanted);
        shown.push(((server, site), field, priority));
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
        for (_, field, priority) in chunk {
            layout.push_field(field.clone(), *priority);
        }
        let is_site_shown = step.continuation.is_none() && step.name() == &**site;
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

pub(crate) fn ranked_change(change: &Change, wanted: &[String]) -> (Field, Priority) {
    let otherwise = if change.is_loss() { Priority::High } else { Priority::Normal };
    ranked(change_field(change), wanted, otherwise)
}
