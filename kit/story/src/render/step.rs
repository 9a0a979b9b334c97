//! Lays out one step: what happens, what a restart finds on its disk, and what changes.

use printing::without_middle;
use record::description::Change;
use record::payload_text::is_null;

use crate::render::remarks::remarks;
use crate::selection::evidence::Evidence;
use crate::steps::run_stats::Run;
use crate::steps::{Kind, ServerChange, Step, Steps};
use crate::text::changes::change_field;
use crate::text::layout::{Field, Layout, Priority};
use crate::text::payload::{self, fields, shorten};
use crate::text::{HEAD_TAIL_CHARS, heuristics};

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

/// If a step is an RPC or continues one, returns its first words, its arguments and its reply.
pub(crate) fn rpc_of<'a>(
    steps: &'a Steps,
    step: &'a Step,
) -> Option<(String, &'a str, Option<&'a str>)> {
    if let Some(call) = &step.call {
        let head = format!("{} → {} {} ", call.caller, step.party, step.name());
        return Some((head, &step.text, step.reply.as_deref()));
    }
    let continuation = step.continuation.as_ref()?;
    let arrival = &steps.all[continuation.arrival];
    let reply = arrival.reply.as_deref().filter(|_| continuation.has_reply);
    Some((continuation.head.clone(), &arrival.text, reply))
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
    let (head, arguments, reply) = match rpc_of(&run.steps, step) {
        Some((head, arguments, reply)) => (head, fields(arguments), reply),
        None if step.kind == Kind::Fault => (last_faults(step), Vec::new(), step.reply.as_deref()),
        None => {
            let text = without_middle(&shorten(&step.text, LIST_BYTES, wanted), HEAD_TAIL_CHARS);
            (text, Vec::new(), step.reply.as_deref())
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
        let inner = reply.strip_circumfix("Ok={", '}');
        let inner = inner.filter(|inner| fields(reply).len() == 1 && fields(inner).len() > 1);
        // `wrap` prefers to break a line before `⇒` or `(`, and never breaks it after an arrow.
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
