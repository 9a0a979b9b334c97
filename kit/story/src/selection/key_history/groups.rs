//! Maps servers to replica groups, and separates a service's RPCs from its consensus layer's.

use std::collections::BTreeSet;

use crate::steps::run_stats::Run;
use crate::steps::{LATE_NANOS, Party, Step};
use crate::text::servers::group;

pub(crate) struct Groups<'a> {
    run: &'a Run,
    /// The services that clients or other groups call.
    public_services: BTreeSet<&'a str>,
}

impl<'a> Groups<'a> {
    pub(crate) fn new(run: &'a Run) -> Self {
        let mut groups = Groups { run, public_services: BTreeSet::new() };
        for step in run.steps.all.iter() {
            if let Some(call) = &step.call
                && step.party != Party::Network
                && groups.group_of(&call.caller) != groups.group_of(&step.party)
            {
                groups.public_services.insert(&call.service);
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
        !step.is_superseded
            && step.call.as_ref().is_some_and(|call| self.public_services.contains(&*call.service))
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

    fn consensus_calls(&self) -> impl Iterator<Item = &'a Step> {
        let calls =
            self.run.steps.all.iter().filter(|step| step.call.is_some() && !step.is_superseded);
        calls.filter(|step| !self.public_services.is_empty() && !self.is_service_call(step))
    }

    pub(crate) fn consensus_service(&self) -> Option<&'a str> {
        let call = self.consensus_calls().find(|step| !step.is_client_call())?.call.as_ref()?;
        Some(&call.service)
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
