//! Tells the calls of a service from those of the layer below, such as Raft.

use std::collections::BTreeSet;

use crate::run::{LATE, Run};
use crate::steps::{Party, Step, group};

pub(crate) struct Groups<'a> {
    run: &'a Run,
    /// The services that clients or other groups call.
    public: BTreeSet<&'a str>,
}

impl<'a> Groups<'a> {
    pub(crate) fn new(run: &'a Run) -> Self {
        let mut groups = Groups { run, public: BTreeSet::new() };
        for step in run.steps.all.iter() {
            if let Some(call) = &step.call
                && step.party != Party::Network
                && groups.of(&call.caller) != groups.of(&step.party)
            {
                groups.public.insert(&call.service);
            }
        }
        groups
    }

    /// Returns the group of a server.
    pub(super) fn of(&self, party: &Party) -> Option<&'a str> {
        let server = self.run.steps.servers.get(&party.server()?);
        let name = server.and_then(|server| server.name.as_deref()).unwrap_or_default();
        Some(group(name))
    }

    /// Returns whether a step is a call of the service under test.
    pub(super) fn is_of_service(&self, step: &Step) -> bool {
        !step.is_void && step.call.as_ref().is_some_and(|call| self.public.contains(&*call.service))
    }

    /// Returns the latest call before a step with which its server has asked another group, as for a
    /// view or a configuration. It shows what the server believes.
    pub(super) fn latest_question(&self, place: usize) -> Option<usize> {
        let server = &self.run[place].party;
        self.run.of_party.get(server)?.iter().copied().rfind(|&earlier| {
            let step = &self.run[earlier];
            earlier < place && step.call.is_some() && self.of(&step.party) != self.of(server)
        })
    }

    fn below(&self) -> impl Iterator<Item = &'a Step> {
        let calls = self.run.steps.all.iter().filter(|step| step.call.is_some() && !step.is_void);
        calls.filter(|step| !self.public.is_empty() && !self.is_of_service(step))
    }

    /// Returns the name of the service through which the servers of a group agree.
    pub(crate) fn layer_below(&self) -> Option<&'a str> {
        let call = self.below().find(|step| !step.is_of_client())?.call.as_ref()?;
        Some(&call.service)
    }

    /// Tells if the latest leader of the group before the answer to a call is another server.
    pub(super) fn is_after_election(&self, place: usize) -> bool {
        let own = &self.run[place];
        let latest = self.run.steps.elections.iter().rfind(|(t, leader)| {
            // A server that leads again much later has still answered for its former time.
            let until = if *leader == own.party { own.t + LATE } else { own.answered };
            *t <= until && self.of(leader) == self.of(&own.party)
        });
        latest.is_some_and(|(_, leader)| *leader != own.party)
    }

    /// Returns what else a group has done when it answered a call: the latest such answer to
    /// another request, and the change of that server.
    pub(super) fn beside(&self, place: usize) -> impl Iterator<Item = usize> {
        let run = self.run;
        let own = &run[place];
        let other = run.distinct.iter().copied().rfind(|&it| {
            let step = &run[it];
            (&step.sort, &step.reply) == (&own.sort, &own.reply)
                && step.text != own.text
                && (own.t..=own.answered).contains(&step.answered)
                && self.of(&step.party) == self.of(&own.party)
        });
        let change = run.of_party[&own.party].iter().copied().rfind(|&it| {
            let step = &run[it];
            let is_then = (step.t..step.t + LATE).contains(&own.answered);
            is_then && step.call.is_none() && !step.changes.is_empty()
        });
        other.into_iter().chain(change)
    }
}
