//! Decides which steps a failure report has, and shortens each to its most informative fields.

use printing::{escaped, without_middle};

use crate::render::key_table::{self, Table};
use crate::render::remarks::{only_remarked_key, remarks};
use crate::render::step::{layout_saved, layout_step, ranked_change, rpc_of};
use crate::selection::evidence::Evidence;
use crate::selection::key_history::KEY_HISTORY_LINES;
use crate::steps::run_stats::Run;
use crate::steps::{Kind, ServerChange, Step};
use crate::text::layout::{Layout, Priority};
use crate::text::payload::{fields, has_key, shorten};
use crate::text::{HEAD_TAIL_CHARS, WIDE_LIST_BYTES, WIDTH, heuristics};
use crate::{collections, selection};

/// The room after a step's number and time.
pub(crate) const TEXT_WIDTH: usize = WIDTH - 13;

/// The budgets for the ranked steps count lines of this width. They were tuned together with the
/// scores, so they do not follow the layout.
const BUDGET_WIDTH: usize = 81;
const REPORT_LINES: usize = 14;
const BREACH_LINES: usize = 9;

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
    let mut lacks_request = false;
    for (rank, &index) in ranked.iter().enumerate() {
        if budget == 0 {
            break;
        } else if lacks_request && evidence.other_calls.contains(&index) {
            continue;
        }
        let cost = briefs.cost(index, rank);
        if cost <= budget || rank == 0 {
            budget = budget.saturating_sub(cost);
            shown.push(index);
        } else {
            lacks_request |= evidence.named_requests.contains(&index);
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
        let table = key_table::format(run, shown, evidence).unwrap_or_default();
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
        let text = self.fit_event(index, &event, lines) + &escaped(&event.remarks);
        let mut cost = text.chars().count().div_ceil(BUDGET_WIDTH);
        if self.evidence.key_info.is_some() {
            cost += usize::from(layout_saved(&self.run[index], self.evidence).is_some());
        }
        if has_visible_changes(&self.run[index]) {
            let changes = changes.fit(lines, BUDGET_WIDTH - 2, &self.evidence.values);
            cost += changes.chars().count().div_ceil(BUDGET_WIDTH - 2);
        }
        cost
    }

    /// Shortens what happens in a step to one or two lines of the budget.
    fn fit_event(&self, index: usize, event: &Layout, min_lines: usize) -> String {
        let wanted = &self.evidence.values;
        if !self.evidence.shown_in_full.contains(&index) {
            // Any argument that varies may be the one that a handler has got wrong.
            let lines = event.height(Priority::Normal, BUDGET_WIDTH).clamp(min_lines, 2);
            return event.fit(lines, BUDGET_WIDTH, wanted);
        }
        event.render(&|it| without_middle(&shorten(it, WIDE_LIST_BYTES, wanted), HEAD_TAIL_CHARS))
    }

    /// Says what happens in a step, unless its changes say it all.
    fn event_line(&self, index: usize, rank: usize) -> Option<String> {
        let Briefs { run, evidence, .. } = *self;
        let (text, remarks) = if let Some(row) = self.table.rows.get(&index) {
            (row.clone(), remarks(run, index, evidence))
        } else if is_only_change(&run[index]) {
            return None;
        } else if let Some((head, _, Some(reply))) = rpc_of(&run.steps, &run[index])
            && self.is_retry(index)
        {
            let reply = shorten(reply, WIDE_LIST_BYTES, &evidence.values);
            (escaped(&format!("{head}again ⇒ {reply}")).into(), remarks(run, index, evidence))
        } else {
            let [event, _] = self.layouts(index);
            // A tuple is one field, which would shrink to its length.
            let needs_room = rank < MAIN_STEPS
                || evidence.named.steps.contains(&index)
                || run[index].text.starts_with('[')
                || evidence.shown_in_full.contains(&index);
            let text = if needs_room {
                self.fit_event(index, &event, 2)
            } else {
                let height = event.height(Priority::Normal, TEXT_WIDTH).min(3);
                event.fit(height, TEXT_WIDTH, &evidence.values)
            };
            (text, event.remarks)
        };
        let shows_key =
            only_remarked_key(run, index, evidence).is_some_and(|it| has_key(&text, it));
        Some(if shows_key { text } else { text + &escaped(&remarks) })
    }

    /// Returns whether a failed request has the arguments of its operation's previous step.
    fn is_retry(&self, index: usize) -> bool {
        let run = self.run;
        let is_earlier =
            |&&it: &&usize| it < index && run.operation_of(it) == run.operation_of(index);
        let previous = self.shown.iter().filter(is_earlier).max();
        self.evidence.failed_requests.contains(&index)
            && previous.is_some_and(|&it| run[it].text == run[index].text)
    }

    /// Returns a line for what happens, one for the changes of each server, and one for the source
    /// line of a violation.
    pub(crate) fn format(&self, index: usize, rank: usize) -> String {
        let step = &self.run[index];
        let Evidence { named, values, .. } = self.evidence;
        let mut lines = Vec::from_iter(self.event_line(index, rank));
        if (rank < MAIN_STEPS || named.steps.contains(&index) || self.evidence.key_info.is_some())
            && let Some(saved) = layout_saved(step, self.evidence)
        {
            let height = saved.height(Priority::Normal, TEXT_WIDTH).min(2);
            lines.push(saved.fit(height, TEXT_WIDTH, values));
        }
        let breach = named.breach.as_ref().filter(|it| it.index == index);
        let mut place_at = 1;
        // If the final states add nothing, the fields that matter are known.
        let is_main = !named.hides_states && (rank < MAIN_STEPS || step.kind == Kind::Restart);
        let mut height = if breach.is_some() { 3 } else { 1 + usize::from(is_main) };
        for (site, changes) in self.changes(step) {
            if self.evidence.key_info.is_some() {
                height = height.max(changes.height(Priority::High, TEXT_WIDTH).min(2));
            }
            let mut line = changes.fit(height, TEXT_WIDTH, values);
            if breach.is_some_and(|it| it.site.as_deref().unwrap_or_default().ends_with(site)) {
                place_at = lines.len() + 1;
            } else if !site.is_empty() && !has_site_in_text(step) {
                let short = |site: String, (path, name): &(&str, &str)| site.replace(path, name);
                line += &format!(" ({})", self.files.iter().fold(site.to_owned(), short));
            }
            lines.push(line);
            // A further line, such as that of the caller, gets less room.
            height = (height - 1).max(1);
        }
        if let Some(breach) = breach
            && let Some(site) = &breach.site
        {
            let how = if breach.is_request { "sent" } else { "under the lock" };
            lines.insert(place_at, format!("{how} at {site}"));
        }
        lines.join("\n")
    }

    /// Groups the changes of a step by their server and their source line.
    fn changes(&self, step: &'a Step) -> Vec<(&'a str, Layout)> {
        let Evidence { values, named, index, .. } = self.evidence;
        let mut groups = Vec::new();
        if !has_visible_changes(step) {
            return groups;
        }
        for group in step.change_groups() {
            let ServerChange { server, site, .. } = &group[0];
            let mut layout = Layout::default();
            layout.push_text(format!("S{server}: "));
            for ServerChange { change, .. } in group {
                let (field, mut priority) = ranked_change(change, values);
                if named.paths.contains(&change.path)
                    || index.is_some_and(|it| heuristics::is_in_item(&change.path, it))
                {
                    priority = Priority::Required;
                } else if step.kind == Kind::Restart && priority == Priority::Normal {
                    // A restart should lose things, so a gain such as `applied 3 → 4` stands out.
                    priority = Priority::Status;
                }
                layout.push_field(field, priority);
            }
            groups.push((&**site, layout));
        }
        groups
    }
}

/// "S0's thread runs at raft.rs:7" says no more than its changes do.
fn is_only_change(step: &Step) -> bool {
    step.is_only_change && step.reply.is_none() && has_visible_changes(step)
}

/// The text of such a step is "S0's thread runs at raft.rs:7".
fn has_site_in_text(step: &Step) -> bool {
    step.kind == Kind::Local && step.continuation.is_none() && !is_only_change(step)
}

/// A new channel, such as that of a waiting handler, shows nothing but `Sender { .. }`.
fn has_visible_changes(step: &Step) -> bool {
    let mut changes = step.changes.iter().map(|it| &it.change);
    !changes.all(|it| it.old.is_empty() && it.new.contains("Sender { .. }"))
}

/// Returns the path and the name of each file that changes states, unless two have this name.
fn unambiguous_file_names(run: &Run) -> Vec<(&str, &str)> {
    let sites = run.steps.all.iter().flat_map(|step| &step.changes).map(|it| &it.site);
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
    let step = step.continuation.as_ref().map_or(step, |it| &run[it.arrival]);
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
