//! Formats the calls of clients in a key's history as a table, with a column for each argument.

use std::collections::BTreeMap;

use record::payload_text::is_id;

use crate::collections;
use crate::render::brief::TEXT_WIDTH;
use crate::selection::evidence::Evidence;
use crate::steps::run_stats::Run;
use crate::text::payload::{self, fields, shorten, shorten_apart};
use crate::text::{WIDE_LIST_BYTES, heuristics, table};

#[derive(Default)]
pub(crate) struct Table {
    pub(crate) heading: String,
    /// The rows, without their remarks, by the index of their step.
    pub(crate) rows: BTreeMap<usize, String>,
}

/// Returns `None` unless at least two calls name the key, and their arguments fit side by side.
pub(crate) fn format(run: &Run, shown: &[usize], evidence: &Evidence) -> Option<Table> {
    let key = format!("\"{}\"", evidence.key_info.as_ref().filter(|it| it.has_keys)?.key);
    let mut calls = Vec::new();
    let mut names = Vec::new();
    for &index in collections::set(shown).into_iter().filter(|&&it| run[it].is_client_call()) {
        let Some(arguments) = other_arguments(run, index, &key) else { continue };
        for (name, _) in &arguments {
            if !names.contains(name) {
                names.push(*name);
            }
        }
        calls.push((index, &run[index].call.as_ref()?.caller, arguments));
    }
    let short = |text: &str| shorten(text, WIDE_LIST_BYTES, &evidence.values);
    let mut cells = vec![vec!["call".to_owned()]];
    for (index, caller, _) in &calls {
        cells.push(vec![format!("{caller} → {} {}", run[*index].party, run[*index].name())]);
    }
    let callers = Vec::from_iter(calls.iter().map(|(_, caller, _)| caller.to_string()));
    for name in names {
        let values = calls.iter().map(|(.., arguments)| arguments.iter().find(|it| it.0 == name));
        let values = Vec::from_iter(values.map(|it| it.map_or("", |(_, value)| value)));
        // A forwarded call names its client only by the id.
        let is_forwarded = |&it: &usize| {
            !run[it].is_client_call()
                && values.iter().any(|id| run[it].text.contains(&format!("{name}={id}")))
        };
        if shown.iter().any(is_forwarded)
            || !(heuristics::mentions_clerk(name) && identifies(&values, &callers))
        {
            let column = [name.to_owned()].into_iter().chain(shorten_apart(&values, &short));
            cells.iter_mut().zip(column).for_each(|(row, cell)| row.push(cell));
        }
    }
    let aligned = table::align(&cells);
    let width = table::width(&aligned);
    let mut table = Table { heading: aligned[0].clone(), rows: BTreeMap::new() };
    let replies = Vec::from_iter(calls.iter().map(|it| run[it.0].reply.as_deref().unwrap_or("")));
    for ((call, row), reply) in calls.iter().zip(&aligned[1..]).zip(shorten_apart(&replies, &short))
    {
        let arrow = if reply.is_empty() { "" } else { " ⇒ " };
        // A long reply may use the empty cells at the end of its row.
        let width = width
            .min((TEXT_WIDTH + 1).saturating_sub(arrow.chars().count() + reply.chars().count()));
        table.rows.insert(call.0, format!("{row:width$}{arrow}{}", printing::escaped(&reply)));
    }
    (calls.len() > 1 && width <= TEXT_WIDTH).then_some(table)
}

/// Returns the names and values of a call's arguments without its key, which the heading has.
fn other_arguments<'a>(run: &'a Run, call: usize, key: &str) -> Option<Vec<(&'a str, &'a str)>> {
    let mut arguments = Vec::new();
    for field in fields(&run[call].text) {
        let is_named = |(name, _): &(&str, &str)| name.chars().all(payload::is_identifier_char);
        arguments.push(field.split_once('=').filter(is_named)?);
    }
    // A call about a different key may have this one as its value.
    let own = run.operation_of(call).and_then(|it| run[it].key());
    let is_own = own.is_none_or(|own| format!("\"{own}\"") == key);
    arguments.remove(arguments.iter().position(|(_, value)| is_own && *value == key)?);
    Some(arguments)
}

/// Returns whether each caller always sends the same id, which no other caller sends.
fn identifies(values: &[&str], callers: &[String]) -> bool {
    let pairs = collections::set(values.iter().zip(callers)).len();
    values.iter().all(|value| is_id(value))
        && collections::set(values).len() == pairs
        && collections::set(callers).len() == pairs
}
