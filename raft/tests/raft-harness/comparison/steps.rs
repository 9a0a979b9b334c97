//! Compares the steps outside handlers with Figure 2, and the results of calls with the view.

use labrt::time::{self, Duration};
use tester::ms;
use tester::rules::Servers;
use tester::rules::comparison::{Difference, Wanted};

use super::message::{method, value};
use super::{Answer, Comparison, Step, Verdict, figure2};
use crate::rules::SHOWN_TERMS;
use crate::view::{Entry, View};

/// A later step of a thread may have nothing to do with its last reply.
const MAX_REPLY_AGE: Duration = ms(5);

/// A wrong field may cause the later ones to be wrong too.
const FIELDS: [&str; 7] =
    ["term", "is_leader", "voted_for", "snapshot_index", "snapshot_term", "terms", "commit_index"];

/// A call of the test or the service. A `Duration` is the time at which the call began.
pub(crate) enum Note {
    State(Duration, (u64, bool)),
    Start(Duration, Option<Entry>),
    /// A call of `snapshot` with this index begins. With `None`, it has returned.
    Snapshot(Option<u64>),
}

/// A field of a view that no allowed view has.
pub(super) struct WrongField {
    /// What has happened, as in "its term stays 1".
    pub(super) change: String,
    /// The value that Figure 2 gives.
    pub(super) usual: String,
    pub(super) rule: Option<&'static str>,
    pub(super) writers: Wanted,
}

impl Answer {
    pub(super) fn is_fresh(&self) -> bool {
        time::peek() <= self.time + MAX_REPLY_AGE
    }
}

impl Comparison {
    pub(super) fn check_step(&mut self, thread: u32, step: &Step) -> Option<Difference> {
        let (before, after) = step.change()?;
        let server = &mut self.servers[step.server];
        let answer = server.answers.remove(&thread).filter(Answer::is_fresh);
        let is_candidate = after.voted_for == Some(step.server);
        if let Some(Answer { call, request, reply, .. }) = answer {
            let (sent, term) = request.rpc.and(value(&request.term).zip(value(&reply.term)))?;
            // A ticker that makes its own calls may start the next election right after a reply.
            if is_candidate && after.term > before.term.max(term) {
                return None;
            }
            let mut allowed = vec![figure2::hear_term(before, term)];
            // A server may ignore the reply to a request of an earlier term.
            allowed.extend((sent != before.term).then(|| before.clone()));
            let what = format!("gets a reply of term {term} to {} of term {sent}", method(&call));
            let (difference, rule) = compare_step(step, &what, "Figure 2", allowed)?;
            return Some(difference.citing(rule));
        }
        // An event loop that handles a batch may make this step for any message that has just arrived.
        if !server.handlers.is_empty() {
            return None;
        }
        if let Some(index) = server.snapshot_call
            && (after.snapshot_index != before.snapshot_index || after.last() < before.last())
        {
            // An event loop may still be at an earlier call.
            if after.snapshot_index < index
                && server.snapshot_indexes.contains(&after.snapshot_index)
                && after.snapshot_index != before.snapshot_index
            {
                return None;
            }
            let compacted = figure2::compact(before, (index, before.term_at(index)?));
            let allowed = vec![View { commit_index: after.commit_index, ..compacted }];
            let what = format!("takes a snapshot up to entry {index}");
            return Some(compare_step(step, &what, "section 7", allowed)?.0);
        }
        let is_new_term = after.term > before.term.max(server.heard_term);
        let is_new_vote = is_candidate && after.term == before.term && before.voted_for.is_none();
        if !is_new_term && !is_new_vote || server.answers.values().any(Answer::is_fresh) {
            return None;
        }
        // A ticker that never releases the lock to wait may start several elections in one step.
        if after.term > before.term.max(server.heard_term).saturating_add(1) {
            return None;
        }
        // One step of an event loop may also have entered the latest term that it has heard of.
        let terms = [before.term, server.heard_term.clamp(before.term, after.term)];
        let allowed =
            terms.map(|term| figure2::start_election(&View { term, ..after.clone() }, step.server));
        Some(compare_step(step, "starts an election", "Figure 2", allowed.into())?.0)
    }

    /// A result must fit one of the views during its call.
    pub(super) fn check_note(
        &mut self,
        me: usize,
        note: &Note,
        servers: &Servers<'_, View>,
    ) -> Verdict {
        let server = &mut self.servers[me];
        let began = match *note {
            Note::State(began, _) | Note::Start(began, _) => began,
            Note::Snapshot(index) => {
                server.snapshot_call = index;
                server.snapshot_indexes.extend(index);
                return Ok(());
            }
        };
        let steps = server.steps_since(began);
        let Some((first, now)) = steps.first().zip(steps.last()) else { return Ok(()) };
        let first = first.after();
        let now = now.after();
        let mut views = steps.iter().map(Step::after);
        let (function, text) = match *note {
            Note::State(_, result) if views.all(|view| (view.term, view.is_leader) != result) => {
                ("state", format!("{result:?}, but its view has {:?}", (now.term, now.is_leader)))
            }
            Note::Start(_, None) if views.all(|view| view.is_leader) => {
                ("start", "None, although it leads".to_owned())
            }
            // An event loop may append the entry only after the call, so the log must have grown.
            Note::Start(_, Some(entry))
                if first.is_leader
                    && now.last().0 > first.last().0
                    && (entry.0 <= first.last().0 || views.all(|view| !view.has(entry))) =>
            {
                let ((index, term), log) = (entry, now.entries(SHOWN_TERMS));
                ("start", format!("index {index} and term {term}, but its log is {log}"))
            }
            _ => return Ok(()),
        };
        if !servers.is_current(me) {
            return Ok(());
        }
        Err(Difference::new(me, time::peek(), format!("answers `{function}` with {text}"))
            .with_candidates(server.last_line.clone(), Wanted::Function(function.to_owned())))
    }
}

/// Returns the difference of a step that ends in no allowed view, and the rule about its field.
fn compare_step(
    step: &Step,
    what: &str,
    source: &str,
    mut allowed: Vec<View>,
) -> Option<(Difference, Option<&'static str>)> {
    let (before, after) = step.change()?;
    // `check_majority` judges a new leader and its commit index.
    let is_elected = after.is_leader && !before.is_leader;
    for view in allowed.iter_mut().filter(|view| view.term == after.term && after.is_leader) {
        view.is_leader |= is_elected;
        view.commit_index = after.commit_index;
        // A new leader may append a no-op.
        if is_elected && after.last() == (view.last().0 + 1, after.term) {
            view.terms.push(after.term);
        }
    }
    let wrong = compare_views(before, after, &Vec::from_iter(&allowed))?;
    let text = format!("{what}, and {}; {source} gives {}", wrong.change, wrong.usual);
    Some((in_step(step, text, wrong.writers), wrong.rule))
}

pub(super) fn in_step(step: &Step, text: String, writers: Wanted) -> Difference {
    Difference::new(step.server, step.time(), text)
        .at("under the lock at", step.line())
        .with_candidates(step.search_start(), writers)
}

/// Returns a wrong field, unless the view after a step is allowed. Figure 2's view is the first.
pub(super) fn compare_views(before: &View, after: &View, allowed: &[&View]) -> Option<WrongField> {
    if allowed.contains(&after) {
        return None;
    }
    let usual = allowed[0];
    let differs =
        |field: &str, view: &View| show(field, after, usize::MAX) != show(field, view, usize::MAX);
    let field = FIELDS.into_iter().find(|field| allowed.iter().all(|view| differs(field, view)));
    let field = field.or(FIELDS.into_iter().find(|field| differs(field, usual)))?;
    let [(label, old), (_, new), (_, expected)] =
        [before, after, usual].map(|view| show(field, view, SHOWN_TERMS));
    let stays = !differs(field, before);
    let change = if stays { format!("stays {old}") } else { format!("goes from {old} to {new}") };
    let rule = match field {
        "term" if after.term < before.term => Some("raft-2a:1"),
        "term" | "is_leader" if stays && usual.term > before.term => Some("raft-2a:4"),
        "voted_for" if usual.term == before.term && before.voted_for.is_some() => Some("raft-2a:2"),
        "terms" if usual.snapshot_index != before.snapshot_index => None,
        "terms" if before.has(usual.last()) && !after.has(usual.last()) => Some("raft-2b:3"),
        "commit_index" if after.commit_index > usual.commit_index => Some("raft-2b:6"),
        _ => None,
    };
    let mut fields = vec![field.to_owned()];
    // A missing write has no line. The term, the role and the vote are usually written together.
    let related = &FIELDS[..3];
    if stays && related.contains(&field) {
        fields.extend(related.iter().find(|it| differs(it, before)).map(|&it| it.to_owned()));
    }
    let change = format!("its {label} {change}");
    let writers = Wanted::Writers(fields);
    Some(WrongField { change, usual: expected, rule, writers })
}

/// Returns the label of a field, and its value in words.
fn show(field: &str, view: &View, max_terms: usize) -> (&'static str, String) {
    match field {
        "term" => ("term", view.term.to_string()),
        "is_leader" => ("role", if view.is_leader { "leader" } else { "not leader" }.to_owned()),
        "voted_for" => ("vote", view.vote()),
        "snapshot_index" => ("snapshot's index", view.snapshot_index.to_string()),
        "snapshot_term" => ("snapshot's term", view.snapshot_term.to_string()),
        "terms" => ("log", view.entries(max_terms)),
        _ => ("commit index", view.commit_index.to_string()),
    }
}
