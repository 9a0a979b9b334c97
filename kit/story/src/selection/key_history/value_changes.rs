//! Finds the steps that a key's history must have: its named writes, and the changes of its value.

use record::description::Change;

use super::KeyTracker;
use crate::selection::named::Named;
use crate::steps::{Kind, ServerChange};
use crate::text::heuristics;

/// How many of the last changes on the server that has answered count as recent.
const RECENT_CHANGES: usize = 3;

/// The transfer that has lost the key, and its two neighbours.
const TRANSFERS_AROUND_LOSS: usize = 3;

impl KeyTracker<'_> {
    /// `ranked` has the other steps that the report may show.
    pub(super) fn named_steps(&self, ranked: &[usize]) -> Named {
        let KeyTracker { run, target, .. } = *self;
        let marked = Some(target.read).filter(|&it| run[it].is_panic());
        let mut named = Named { marked, ..Named::default() };
        if !target.has_keys {
            return named;
        }
        if self.are_certain {
            named.steps.clone_from(&self.write_calls);
        }
        named.steps.extend(self.value_changes());
        named.steps.extend(self.transfer_between_copies());
        if self.transfers.has_loss {
            named.steps.extend(self.transfers.steps.iter().take(TRANSFERS_AROUND_LOSS));
            named.steps.extend(self.transfers.before_first_gap);
            named.steps.extend(self.failed_transfer_before(self.transfers.steps[0]));
        }
        for &step in ranked.iter().chain(&named.steps) {
            for ServerChange { change, .. } in &run[step].changes {
                // `leaving[9]` concerns shard 9, but `shards[9].values["11"]` not the key "1".
                let is_of_shard = target.shard.is_some_and(|shard| {
                    heuristics::is_in_item(&change.path, shard)
                        && change.path.matches('[').count() == 1
                        || heuristics::is_config_number(&change.path) && !change.path.contains('[')
                });
                if is_of_shard || target.is_changed_by(change) {
                    named.paths.push(change.path.clone());
                }
            }
        }
        named
    }

    /// If two groups have accepted one write, a transfer should have told the second of it.
    fn transfer_between_copies(&self) -> Option<usize> {
        let calls = self.ops.accepted_calls(self.suspect_writes.first()?);
        let between = self.transfers.remarks.range(calls.first()?..calls.last()?);
        between.map(|(&call, _)| call).next_back()
    }

    /// Returns the recent changes of the key on the server that has answered, and the last one there
    /// that has removed a suspect write. Adds the last change by another server's call, anywhere.
    /// But if that server has got the write's value twice, returns only these two steps.
    fn value_changes(&self) -> Vec<usize> {
        let KeyTracker { run, target, .. } = *self;
        let read = &run[target.read];
        let lost = self.suspect_writes.first().and_then(|write| write.value).unwrap_or_default();
        let is_lost = read.reply.as_ref().is_some_and(|it| !it.contains(lost));
        let loses = |it: &Change| is_lost && it.old.contains(lost) && !it.new.contains(lost);
        let count = |text: &str| if lost.is_empty() { 0 } else { text.matches(lost).count() };
        let (mut recent, mut gains, mut loss, mut transfer) = (Vec::new(), Vec::new(), None, None);
        for &index in run.distinct_steps.iter().rev().take_while(|&&it| it >= run.service_start) {
            let step = &run[index];
            // The whole description changes if a server says only that it is locked.
            let is_known = |it: &Change| it.path != "state" || it.is_of_items;
            let changes =
                step.changes.iter().filter(|it| step.t <= read.answered_at && is_known(&it.change));
            for ServerChange { server, change, .. } in
                changes.filter(|it| target.is_changed_by(&it.change))
            {
                if step.kind == Kind::Arrival && !step.is_client_call() {
                    transfer.get_or_insert(index);
                }
                if read.party.server() == Some(*server) {
                    recent.push(index);
                    loss = loss.or(loses(change).then_some(index));
                    gains.extend((count(&change.new) > count(&change.old)).then_some(index));
                }
            }
        }
        if !is_lost && gains.len() == 2 {
            return gains;
        }
        recent.dedup();
        recent.truncate(RECENT_CHANGES);
        // The step that has brought the value matters more than a later write.
        if let Some(&gain) = gains.first().filter(|it| !is_lost && !recent.contains(it)) {
            recent.pop();
            recent.push(gain);
        }
        recent.into_iter().chain(loss).chain(transfer).collect()
    }
}
