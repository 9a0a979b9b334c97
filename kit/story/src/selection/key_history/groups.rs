//! Maps servers to replica groups, and separates a service's RPCs from its consensus layer's.

use crate::steps::layers::Layers;
use crate::steps::run_stats::Run;
use crate::steps::{LATE_NANOS, Party, Step};
use crate::text::servers::group;

pub(crate) struct Groups<'a> {
    run: &'a Run,
    layers: Layers,
}

impl<'a> Groups<'a> {
    pub(crate) fn new(run: &'a Run) -> Self {
        let mut groups = Groups { run, layers: Layers::default() };
        for step in run.steps.all.iter() {
            if let Some(call) = &step.call
                && step.party != Party::Network
            {
                let is_inside = groups.group_of(&call.caller) == groups.group_of(&step.party);
                groups.layers.record(&call.service, is_inside, step.is_client_call());
            }
        }
        groups
    }

    pub(super) fn group_of(&self, party: &Party) -> Option<&'a str> {
        let server = self.run.steps.servers.get(&party.server()?);
        let name = server.and_then(|server| server.name.as_deref()).unwrap_or_default();
        Some(group(name))
    }

    pub(super) fn is_service_call(&self, step: &Step) -> bool {
        let call = step.call.as_ref().filter(|_| !step.is_superseded);
        call.is_some_and(|call| self.layers.is_consensus(&call.service) == Some(false))
    }

    /// Returns the latest earlier call between a step's server and a different group, such as a
    /// request for a view or configuration. It shows what the server believes.
    pub(super) fn last_cross_group_call(&self, index: usize) -> Option<usize> {
        let server = &self.run[index].party;
        self.run.by_party.get(server)?.iter().copied().rfind(|&earlier| {
            let step = &self.run[earlier];
            earlier < index
                && step.call.is_some()
                && self.group_of(&step.party) != self.group_of(server)
        })
    }

    /// Returns whether a different server had become the group's leader before a call's reply.
    pub(super) fn is_answered_by_deposed(&self, index: usize) -> bool {
        let own = &self.run[index];
        let latest = self.run.steps.elections.iter().rfind(|(t, leader)| {
            // A much later re-election does not count: the reply belongs to the earlier term.
            let until = if *leader == own.party { own.t + LATE_NANOS } else { own.answered_at };
            *t <= until && self.group_of(leader) == self.group_of(&own.party)
        });
        latest.is_some_and(|(_, leader)| *leader != own.party)
    }

    /// Returns what else the group did while answering a call: the latest identical reply to a
    /// different request, and the server's state change at that time.
    pub(crate) fn concurrent_steps(&self, index: usize) -> impl Iterator<Item = usize> {
        let run = self.run;
        let own = &run[index];
        let other = run.distinct_steps.iter().copied().rfind(|&it| {
            let step = &run[it];
            (&step.label, &step.reply) == (&own.label, &own.reply)
                && step.text != own.text
                && (own.t..=own.answered_at).contains(&step.answered_at)
                && self.group_of(&step.party) == self.group_of(&own.party)
        });
        let change = run.by_party[&own.party].iter().copied().rfind(|&it| {
            let step = &run[it];
            let is_then = (step.t..step.t + LATE_NANOS).contains(&own.answered_at);
            is_then && step.call.is_none() && !step.changes.is_empty()
        });
        other.into_iter().chain(change)
    }
}
