//! Formats the states of the servers at the end of a trace summary.

use std::collections::BTreeMap;

use record::story::Story;

use crate::selection::evidence::Evidence;
use crate::steps::run_stats::Run;
use crate::steps::{LATE_NANOS, Party};
use crate::text::state_table::{self, Fields};
use crate::text::wrap::paragraph;
use crate::text::{Length, fmt_time};

const MAX_STATES: usize = 3;

/// Adds the states of the servers that the evidence names, those of the best steps first.
pub(crate) fn add(story: &mut Story, run: &Run, chosen: &[usize], evidence: &Evidence) {
    let involved = chosen.iter().flat_map(|&index| run[index].parties()).filter_map(Party::server);
    let mut servers = BTreeMap::new();
    for id in
        involved.filter(|id| evidence.servers.contains(id)).chain(evidence.servers.iter().copied())
    {
        let server = run.steps.servers.get(&id).filter(|_| servers.len() < MAX_STATES);
        servers.extend(server.and_then(|server| Some((id, (server, server.state.as_ref()?)))));
    }
    let mut fields = Fields::new(None, evidence.index, &evidence.values);
    for (&id, (server, state)) in &servers {
        if server.is_down {
            fields.mark(id, "down", server.read_at);
        } else if server.has_panicked {
            fields.mark(id, "before its panic", server.read_at);
        } else if server.read_at + LATE_NANOS < run.steps.end {
            fields.mark(id, "", server.read_at);
        }
        fields.add_description(id, state);
        story.seen.push((id, server.read_at));
    }
    story.fields = fields.finish();
    story.states = servers.keys().map(|&id| (id, state_table::pairs(&story.fields, id))).collect();
}

pub(crate) fn lines(story: &Story) -> Vec<String> {
    let heading = format!("at {} s", fmt_time(story.end));
    let mut lines = state_table::lines(&heading, &story.fields, Length::Core);
    // The states in an older file were shortened one by one, so they cannot be compared.
    for (id, state) in story.states.iter().filter(|_| story.fields.is_empty()) {
        let seen = story.seen.iter().find(|(server, _)| server == id);
        let time = fmt_time(seen.map_or(story.end, |(_, t)| *t));
        lines.extend(paragraph("", &format!("S{id} at {time}: {state}")));
    }
    lines
}
