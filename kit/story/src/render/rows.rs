//! Turns a trace summary into the rows of a terminal: a heading, numbered steps and final states.

use printing::{escaped, without_middle};
use record::progress::Wait;
use record::story::{Passage, Story};

use crate::collections;
use crate::render::{final_states, waits};
use crate::text::wrap::wrap_after;
use crate::text::{Annotate, Length, WIDTH, fmt_time};

/// A long key keeps this many characters at each end.
const KEY_HEAD_TAIL_CHARS: usize = 25;

/// Consecutive rows of a report, such as those of one step.
#[derive(Debug)]
#[non_exhaustive]
pub struct Block {
    /// The rows, which are already wrapped.
    pub rows: Vec<String>,
    /// Whether this is the step at which the run went wrong.
    pub is_marked: bool,
}

/// Formats a trace summary for a report, without its [`waiting_threads`]. `annotate` adds functions
/// to the source lines in a text.
pub fn blocks(story: &Story, annotate: &dyn Fn(&str) -> String) -> Vec<Block> {
    format(story, Length::Core, annotate)
}

/// Formats the table that ends the report of a stuck run.
pub fn waiting_threads(waits: &[Wait], annotate: &dyn Fn(&str) -> String) -> Vec<String> {
    waits::lines(waits, Length::Core, annotate)
}

/// Formats a whole trace summary. An empty summary has no lines.
pub fn lines(story: &Story, length: Length) -> Vec<String> {
    let rows = format(story, length, &str::to_owned).into_iter().flat_map(|block| block.rows);
    let table = story.stretch.iter().flat_map(|it| waits::lines(&it.waits, length, &str::to_owned));
    rows.chain(table).collect()
}

fn format(story: &Story, length: Length, annotate: Annotate) -> Vec<Block> {
    let plain = |rows| Block { rows, is_marked: false };
    if !story.account.is_empty() {
        return vec![plain(story.account.iter().map(|line| annotate(line)).collect())];
    }
    if let Some(stretch) = &story.stretch {
        return vec![plain(super::no_progress::lines(story, stretch, length, annotate))];
    }
    let is_brief = length == Length::Core;
    let shown = Vec::from_iter(story.steps.iter().filter(|it| !(is_brief && it.is_extra)));
    let Some(last) = shown.last() else { return Vec::new() };
    let has_table = is_brief && !story.columns.is_empty();
    let [digits, seconds] = match length {
        Length::Core if has_table => [last.number.to_string().len().max(4), fmt_time(last.t).len()],
        Length::Core => [last.number.to_string().len(), fmt_time(last.t).len()],
        Length::Whole => [6, 7],
    };
    let mut blocks = vec![plain(heading(story, &shown))];
    if has_table {
        blocks.push(plain(vec![format!(
            "{:>digits$} {:>seconds$} {}",
            "step", "time", story.columns
        )]));
    }
    for passage in shown {
        let number = passage.number;
        let mut head = format!("{number:>digits$} {:>seconds$} ", fmt_time(passage.t));
        let text =
            if is_brief && !passage.brief.is_empty() { &passage.brief } else { &passage.text };
        let mut rows = Vec::new();
        for line in text.lines() {
            rows.extend(wrap_after(&head, &annotate(line), head.len() + 2, WIDTH));
            head = " ".repeat(head.len());
        }
        blocks.push(Block { rows, is_marked: passage.is_marked });
    }
    blocks.push(plain(final_states::lines(story)));
    blocks
}

/// Says what the steps are about, and gives the names of their servers.
fn heading(story: &Story, shown: &[&Passage]) -> Vec<String> {
    let subject = match &story.life {
        None => String::new(),
        Some(life) if life.key.is_empty() && !life.has_keys => "the latest operations, ".to_owned(),
        Some(life) => {
            let key = without_middle(&escaped(&life.key), KEY_HEAD_TAIL_CHARS);
            let key =
                if key.is_empty() { "the empty key".to_owned() } else { format!("\"{key}\"") };
            let shard = life.shard.map_or_default(|shard| format!(" in shard {shard}"));
            format!("the history of {key}{shard}, ")
        }
    };
    let servers = collections::set(shown.iter().flat_map(|passage| &passage.servers));
    let names = story.names.iter().filter(|(id, _)| servers.contains(id));
    let names = Vec::from_iter(names.map(|(id, name)| format!("S{id} is {}", escaped(name))));
    let names =
        if names.is_empty() { String::new() } else { format!(", where {}", names.join(", ")) };
    let total = story.left_out + story.steps.len();
    wrap_after("", &format!("{subject}{} of {total} steps{names}:", shown.len()), 2, WIDTH)
}
