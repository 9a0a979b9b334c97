//! Formats the states of the servers at the end of a trace summary.

use record::description;
use record::story::Story;

use crate::evidence::Evidence;
use crate::layout::{Layout, Priority, wrap_after};
use crate::payload;
use crate::render::{WIDTH, fmt_secs};
use crate::run_stats::{LATE_NANOS, Run};
use crate::steps::Party;

const MAX_STATES: usize = 3;
const STATE_INDENT: usize = 16;

pub(crate) fn add(story: &mut Story, run: &Run, chosen: &[usize], evidence: &Evidence) {
    story.states = format_states(run, chosen, evidence);
    story.seen = story.states.iter().map(|(id, _)| (*id, run.steps.servers[id].read_at)).collect();
}

/// Describes the servers that matter most. The fields in which they differ get room first.
fn format_states(run: &Run, chosen: &[usize], evidence: &Evidence) -> Vec<(u64, String)> {
    let wanted = &evidence.values;
    let mut servers = Vec::new();
    let involved = chosen.iter().flat_map(|&index| run[index].parties()).filter_map(Party::server);
    for id in involved.filter(|id| evidence.servers.contains(id)) {
        let server = run.steps.servers.get(&id).filter(|_| servers.len() < MAX_STATES);
        let state = server.and_then(|server| server.state.as_deref());
        if servers.iter().all(|(known, _)| *known != id) {
            servers.extend(state.map(|state| (id, description::fields(state))));
        }
    }
    servers.sort();
    let mut states = Vec::new();
    for (id, fields) in &servers {
        let mut layout = Layout::default();
        layout.push_text(match &run.steps.servers[id] {
            server if server.is_down => "(down) ",
            server if server.has_panicked => "(before the step that panics) ",
            server if server.read_at + LATE_NANOS < run.steps.end => "(last known state) ",
            _ => "",
        });
        for field @ (name, value) in fields {
            let is_common = servers.iter().all(|(_, others)| others.contains(field));
            let text = format!("{name}={}", payload::plain_field(name, value));
            layout.push_field(text, if is_common { Priority::Low } else { Priority::Normal });
        }
        states.push((*id, layout.fit(MAX_STATES / servers.len(), WIDTH - STATE_INDENT, wanted)));
    }
    states
}

pub(crate) fn lines(story: &Story) -> Vec<String> {
    let mut states = Vec::new();
    for (id, state) in &story.states {
        let seen = story.seen.iter().find(|(server, _)| server == id);
        let time = fmt_secs(seen.map_or(story.end, |(_, t)| *t));
        states.extend(wrap_after(&format!("S{id} at {time}: "), state, 2, WIDTH));
    }
    states
}
