//! Decides which steps a failure report has, and shortens each to its most informative fields.

use printing::without_middle;

use crate::evidence::Evidence;
use crate::key_history::table::{self, Table};
use crate::layout::{Layout, Priority, wrap_after};
use crate::payload::shorten;
use crate::render::{HEAD_TAIL_CHARS, WIDE_LIST_BYTES, WIDTH, fields, layout_step, ranked_change};
use crate::run_stats::Run;
use crate::steps::{Kind, Step};
use crate::{collections, selection};

/// The room after a step's number and time.
pub(crate) const TEXT_WIDTH: usize = WIDTH - 13;

/// The budgets for the ranked steps count lines of this width. They were tuned together with the
/// scores, so they do not follow the layout.
const BUDGET_WIDTH: usize = 81;
const REPORT_LINES: usize = 14;
const BREACH_LINES: usize = 9;
pub(crate) const KEY_HISTORY_LINES: usize = 16;

/// So many of the most important steps get more room.
const MAIN_STEPS: usize = 2;

/// Returns the `ranked` steps that fit into the budget, and all that the check names.
pub(crate) fn shown_steps(run: &Run, ranked: &[usize], evidence: &Evidence) -> Vec<usize> {
    let has_state = |id: &&u64| run.steps.servers.get(id).is_some_and(|it| it.state.is_some());
    let mut budget = match evidence.servers.iter().filter(has_state).count() {
        _ if evidence.named.is_complete => 0,
        _ if evidence.key_info.is_some() => KEY_HISTORY_LINES,
        _ if evidence.named.breach.is_some() => BREACH_LINES,
        // The final states take their share.
        0 => REPORT_LINES,
        2 => REPORT_LINES - 2,
        _ => REPORT_LINES - 3,
    };
    let briefs = Briefs::new(run, &[], evidence);
    let mut shown = Vec::new();
    for (rank, &index) in ranked.iter().enumerate() {
        if budget == 0 {
            break;
        }
        let cost = briefs.cost(index, rank);
        if cost <= budget || rank == 0 {
            budget = budget.saturating_sub(cost);
            shown.push(index);
        }
    }
    shown.extend(&evidence.named.steps);
    selection::distinct(shown, usize::MAX)
}

/// Formats the steps of one report.
pub(crate) struct Briefs<'a> {
    run: &'a Run,
    shown: &'a [usize],
    evidence: &'a Evidence,
    files: Vec<(&'a str, &'a str)>,
    pub(crate) table: Table,
}

impl<'a> Briefs<'a> {
    pub(crate) fn new(run: &'a Run, shown: &'a [usize], evidence: &'a Evidence) -> Self {
        let table = table::format(run, shown, evidence).unwrap_or_default();
        Briefs { run, shown, evidence, files: unambiguous_file_names(run), table }
    }

    fn layouts(&self, index: usize) -> [Layout; 2] {
        let constant = constant_fields(self.run, &self.run[index]);
        let mut layouts = layout_step(self.run, index, self.evidence, &constant);
        for layout in &mut layouts {
            layout.shorten_paths(&self.files);
        }
        for other in self.shown.iter().map(|&it| &self.run[it]).filter(|it| it.call.is_some()) {
            let texts = [&other.text].into_iter().chain(&other.reply);
            layouts[0].neighbours.extend(texts.flat_map(|it| fields(it)).map(str::to_owned));
        }
        layouts
    }

    fn cost(&self, index: usize, rank: usize) -> usize {
        let [event, changes] = self.layouts(index);
        let lines = if rank < MAIN_STEPS { 2 } else { 1 };
        let height = event.height(Priority::Normal, BUDGET_WIDTH).clamp(lines, 2);
        let event = self.fit_event(index, &event, height, BUDGET_WIDTH);
        let mut cost = wrap_after("", &event, 0, BUDGET_WIDTH).len();
        if has_visible_changes(&self.run[index]) {
            let changes = changes.fit(lines, BUDGET_WIDTH - 2, &self.evidence.values);
            cost += wrap_after("", &changes, 0, BUDGET_WIDTH - 2).len();
        }
        cost
    }

    fn fit_event(&self, index: usize, event: &Layout, lines: usize, width: usize) -> String {
        let wanted = &self.evidence.values;
        if !self.evidence.shown_in_full.contains(&index) {
            return event.fit(lines, width, wanted);
        }
        event.render(&|it| without_middle(&shorten(it, WIDE_LIST_BYTES, wanted), HEAD_TAIL_CHARS))
    }

    /// Returns a line for what happens, and one for the changes of each server.
    pub(crate) fn format(&self, index: usize, rank: usize) -> String {
        let step = &self.run[index];
        let named = &self.evidence.named;
        let mut lines = Vec::from_iter(self.table.rows.get(&index).cloned());
        // "S0's thread runs at raft.rs:7" says no more than its changes do.
        let is_implied = step.is_only_change && step.reply.is_none() && has_visible_changes(step);
        if lines.is_empty() && !is_implied {
            let [event, _] = self.layouts(index);
            // Any argument that varies may be the one that a handler has got wrong.
            let min = if named.marked == Some(index) { Priority::Low } else { Priority::Normal };
            let height = event.height(min, TEXT_WIDTH).min(3);
            let has_data = rank < MAIN_STEPS || self.evidence.remarks.contains_key(&index);
            let height = height + usize::from(has_data && self.evidence.key_info.is_some());
            lines.push(self.fit_event(index, &event, height, TEXT_WIDTH));
        }
        let place = named.breach.as_ref().filter(|it| it.0 == index).map(|it| it.1.clone());
        if has_visible_changes(step) {
            // The name of a method says where its handler is.
            let is_located = step.kind == Kind::Arrival && rank > 0
                || !is_implied && step.kind == Kind::Local && step.continuation.is_none();
            let is_main = rank < MAIN_STEPS || step.kind == Kind::Restart;
            let height = if place.is_some() { 3 } else { 1 + usize::from(is_main) };
            lines.extend(self.change_lines(step, height, !is_located && place.is_none()));
        }
        lines.extend(place);
        lines.join("\n")
    }

    /// The first line gets `height` rows. A further one, such as that of the caller, gets fewer.
    fn change_lines(&self, step: &Step, mut height: usize, has_sites: bool) -> Vec<String> {
        let Evidence { values, named, .. } = self.evidence;
        let changes = Vec::from_iter(step.changes.iter().zip(&step.sites));
        let mut lines = Vec::new();
        for chunk in changes.chunk_by(|(a, here), (b, there)| a.0 == b.0 && here == there) {
            let ((server, ..), site) = chunk[0];
            let mut layout = Layout::default();
            layout.push_text(format!("S{server}: "));
            for ((_, change, _), _) in chunk {
                let (text, priority) = ranked_change(change, values);
                let is_named = named.paths.contains(&change.path);
                layout.push_field(text, if is_named { Priority::Required } else { priority });
            }
            let mut line = layout.fit(height, TEXT_WIDTH, values);
            if has_sites && !site.is_empty() {
                let short = |site: String, (path, name): &(&str, &str)| site.replace(path, name);
                line += &format!(" ({})", self.files.iter().fold(site.to_string(), short));
            }
            lines.push(line);
            height = (height - 1).max(1);
        }
        lines
    }
}

/// A new channel, such as that of a waiting handler, shows nothing but `Sender { .. }`.
fn has_visible_changes(step: &Step) -> bool {
    !step.changes.iter().all(|(_, it, _)| it.old.is_empty() && it.new.contains("Sender { .. }"))
}

/// Returns the path and the name of each file that changes states, unless two have this name.
fn unambiguous_file_names(run: &Run) -> Vec<(&str, &str)> {
    let sites = run.steps.all.iter().flat_map(|step| &step.sites);
    let paths = collections::set(sites.filter_map(|site| Some(site.rsplit_once(':')?.0)));
    let mut files = Vec::new();
    for &path in &paths {
        if let Some((_, name)) = path.rsplit_once('/')
            && paths.iter().filter(|other| other.rsplit('/').next() == Some(name)).count() == 1
        {
            files.push((path, name));
        }
    }
    files
}

/// Returns the arguments that a caller never varies, such as its own number.
fn constant_fields<'a>(run: &'a Run, step: &'a Step) -> Vec<&'a str> {
    let step = step.continuation.as_ref().map_or(step, |(_, arrival, _)| &run[*arrival]);
    let Some(call) = &step.call else { return Vec::new() };
    let mut constant = fields(&step.text);
    for &index in run.by_party.get(&call.caller).into_iter().flatten() {
        let other = &run[index];
        if other.label == step.label
            && other.call.as_ref().is_some_and(|it| it.caller == call.caller)
        {
            constant.retain(|field| other.text.contains(field));
        }
    }
    constant
}
