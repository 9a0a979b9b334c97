//! Finds the step at which a key went wrong, if the descriptions of the servers show it.

use record::WriteRole;
use record::description::Change;

use super::KeyTracker;
use crate::selection::evidence::Remark;
use crate::steps::{Kind, ServerChange};
use crate::text::{heuristics, payload};

pub(super) struct WrongStep {
    pub(super) index: usize,
    /// The earlier steps that explain it.
    pub(super) context: Vec<usize>,
    /// The fields whose changes the report must show.
    pub(super) paths: Vec<String>,
}

impl KeyTracker<'_> {
    /// `role` is what the check says about the first suspect write, if it has named one.
    pub(super) fn wrong_step(&self, role: Option<WriteRole>) -> Option<WrongStep> {
        match role {
            Some(WriteRole::Repeated) => self.second_execution(),
            Some(WriteRole::Missing) => self.install_without_key(),
            Some(_) => None,
            None => self.second_execution().or_else(|| self.install_without_key()),
        }
    }

    /// Finds the step that appends a value again. Its context has the first execution, the request
    /// of each, and what has happened to the shard and to the record of that request in between.
    fn second_execution(&self) -> Option<WrongStep> {
        let run = self.run;
        let write = self.suspect_writes.first()?;
        let value = write.value?;
        let mut others = self.other_ops.iter().filter(|it| it.start != write.start);
        if others.any(|other| other.value.is_some_and(|it| it.contains(value))) {
            return None;
        }
        let has_copies = |change: &Change, count: usize| {
            payload::has_key(&change.path, self.target.key)
                && change.new.matches(value).count() == count
        };
        let (first, _) = self.changes_from(write.start).find(|it| has_copies(&it.1.change, 1))?;
        let (index, second) = self.changes_from(first).find(|it| has_copies(&it.1.change, 2))?;
        // If the value has grown by more, the tester has not seen the execution itself.
        if second.change.new != format!("{}{value}\"", second.change.old.strip_suffix('"')?) {
            return None;
        }
        let mut context = vec![first];
        let mut paths = vec![second.change.path.clone()];
        for execution in [first, index] {
            let mut calls = write.calls.iter().copied();
            context.extend(calls.rfind(|&it| it <= execution && run[it].kind == Kind::Arrival));
        }
        context
            .extend(self.transfers.remarks.range(first..index).map(|(&call, _)| call).next_back());
        let undone = self.changes_from(first + 1).find(|(_, later)| {
            let mut own = run[first].changes_of(later.server);
            later.change.is_loss() && own.any(|it| it.path == later.change.path)
        });
        if let Some((step, undone)) = undone.filter(|&(step, _)| step < index) {
            context.push(step);
            paths.push(undone.change.path.clone());
        }
        Some(WrongStep { index, context, paths })
    }

    /// Finds the first step in which a new owner gets the shard without the key, unless an earlier
    /// transfer already lacks it.
    fn install_without_key(&self) -> Option<WrongStep> {
        let KeyTracker { run, groups, target, transfers, .. } = self;
        let written = *self.write_calls.first()?;
        // A description that omits the data says nothing about the key.
        let (stored, _) =
            self.changes_from(written).find(|it| target.is_changed_by(&it.1.change))?;
        let (index, install) = self.changes_from(stored).find(|&(index, install)| {
            let group = groups.group_of(&run[index].party);
            // A server that lags or restarts repeats what its group has done before the write.
            let mut earlier = self.changes_from(0).take_while(|&(step, _)| step < stored);
            self.adds_shard_without_key(index, &install.change)
                && !earlier.any(|(step, it)| {
                    it.change == install.change
                        && groups.group_of(&run[step].party) == group
                        && self.adds_shard_without_key(step, &it.change)
                })
        })?;
        let takes_part = |call: usize| run[call].parties().any(|it| *it == run[index].party);
        let calls = transfers.steps.iter().copied().filter(|it| (stored..=index).contains(it));
        let transfer = calls.filter(|&call| takes_part(call)).max()?;
        if transfers.has_loss && transfers.steps[0] <= index {
            return None;
        }
        let paths = vec![install.change.path.clone()];
        Some(WrongStep { index, context: vec![stored, transfer], paths })
    }

    fn adds_shard_without_key(&self, step: usize, change: &Change) -> bool {
        let Change { path, old, new, .. } = change;
        let is_shard = self.target.shard.is_some_and(|it| heuristics::is_whole_shard(path, it));
        let is_whole = new.contains('{') && !payload::is_truncated(new);
        // A server may add an empty shard together with a configuration, and fill it later.
        let mut paths = self.run[step].changes.iter().map(|it| &it.change.path);
        is_shard
            && is_whole
            && old.is_empty()
            && !payload::has_key(new, self.target.key)
            && !paths.any(|path| heuristics::is_config_number(path))
    }

    /// Returns the last transfer of the key before a step, if its caller got no reply.
    pub(super) fn failed_transfer_before(&self, step: usize) -> Option<usize> {
        let mut transfers = self.transfers.remarks.range(..step);
        let (&last, _) = transfers.rfind(|(_, it)| matches!(it[..], [Remark::HasKey(_), ..]))?;
        self.run[last].is_lost().then_some(last)
    }

    /// Returns the changes of all servers from the step `start` until the wrong reply.
    fn changes_from(&self, start: usize) -> impl Iterator<Item = (usize, &ServerChange)> {
        let run = self.run;
        let end = run[self.target.read].answered_at;
        let steps =
            (start.max(run.service_start)..run.stats.len()).filter(move |&it| run[it].t <= end);
        steps.flat_map(move |index| run[index].changes.iter().map(move |it| (index, it)))
    }
}
