//! Who waits for what at the end of a run.

use std::collections::BTreeMap;

use super::links::Links;
use super::operations::Operation;
use super::states::States;
use super::threads::Threads;
use super::{LONG, MOMENT, servers, time};
use crate::steps::Party;

/// A chain has at most this many threads.
const LINKS: usize = 4;

/// Sentences about the threads that matter. No thread is named twice.
pub(super) struct Waits<'a> {
    pub(super) threads: &'a Threads,
    pub(super) links: &'a Links,
    pub(super) end: u64,
    pub(super) named: Vec<u64>,
}

impl Waits<'_> {
    /// Follows an operation from its thread to the handler of its call, and on to the holder of a
    /// lock or the receiver of a channel.
    pub(super) fn chain(&mut self, mut thread: u64, operation: &Operation) -> Vec<String> {
        let more = match self.threads.pending().count() - 1 {
            0 => String::new(),
            count => format!("; {count} more pending"),
        };
        let (since, client) = (time(operation.since), &operation.client);
        let shard = operation.shard.map(|shard| format!(" in shard {shard}")).unwrap_or_default();
        let mut lines =
            vec![format!("pending since {since}: {client}: {}{shard}{more}", operation.name())];
        let mut polls = operation.polls(false, self.end);
        let mut of_handlers = operation.polls(true, self.end);
        let mut subject = "it";
        while self.named.len() < LINKS && !self.named.contains(&thread) {
            self.named.push(thread);
            let handler = self.handler_of(thread, operation);
            let living = self.threads.living.get(&thread);
            let site = living.and_then(|living| living.site.as_deref());
            let is_polling = polls.iter().any(|(place, _)| Some(*place) == site);
            lines.extend(polls.drain(..).map(|(_, sentence)| sentence));
            if let Some((since, wait)) = self.wait_of(thread)
                && !is_polling
                && (handler.is_none() || site.is_some())
                && (self.named.len() > 1 || self.is_long(since))
            {
                lines.push(format!("{subject} has waited {wait} since {}", time(since)));
            }
            if let Some((other, role)) = living.and_then(|living| living.awaited) {
                (thread, subject) = (other, role);
            } else if let Some((other, sentence)) = handler {
                lines.push(sentence);
                polls.append(&mut of_handlers);
                (thread, subject) = (other, "that handler");
            }
        }
        lines.extend(polls.into_iter().chain(of_handlers).map(|(_, sentence)| sentence));
        lines
    }

    /// Returns the latest handler that is slow to answer a call of this thread, and its sentence.
    fn handler_of(&self, caller: u64, operation: &Operation) -> Option<(u64, String)> {
        // A young call is healthy, unless it takes most of the operation's time.
        let slow = (self.end.saturating_sub(operation.since) / 2).clamp(MOMENT, LONG);
        for (thread, handling) in self.threads.operations.handlers_of(caller, operation.since) {
            if let Some(living) = self.threads.living.get(&thread)
                && handling.since + slow < self.end
            {
                let (server, since) = (&living.party, time(handling.since));
                let sentence =
                    format!("{server} has not answered its {}, sent at {since}", handling.call);
                return Some((thread, sentence));
            }
        }
        None
    }

    /// Describes the other threads that are stuck, then those in the `suspects` that leave work
    /// undone, and then those that have ended. Calls since the time `lately` still go on.
    pub(super) fn others(&self, suspects: &[u64], states: &States, lately: u64) -> Vec<String> {
        // Servers have clerks too, so they may wait at the same line as clients.
        let mut groups: BTreeMap<(bool, bool, String), (Vec<&Party>, u64)> = BTreeMap::new();
        for (&thread, living) in &self.threads.living {
            let Some((since, mut wait)) = self.wait_of(thread) else { continue };
            let is_behind_call =
                living.awaited.is_some_and(|it| self.links.call_of(it.0).is_some());
            if self.threads.is_idle_worker(thread) && !is_behind_call {
                continue;
            }
            let server = living.party.server();
            let is_stuck = living.awaited.is_some() || self.threads.is_awaited(thread);
            // The chain stands for the clients.
            let is_told = self.named.contains(&thread) || self.threads.is_of_client(thread);
            let has_gone_silent =
                self.threads.callers.contains(&thread) && self.links.last() < lately;
            let is_suspect = server.is_some_and(|server| {
                suspects.contains(&server) && (has_gone_silent || states.has_backlog(server))
            });
            let is_busy =
                self.links.call_of(thread).is_some() && !self.threads.operations.has_clients;
            if is_told || !self.is_long(since) || !(is_stuck || is_suspect || is_busy) {
                continue;
            }
            if let Some((other, role)) = living.awaited
                && let Some((_, further)) = self.wait_of(other)
            {
                wait += &format!("; {role} waits {further}");
            }
            let key = (!is_stuck, !is_suspect, wait);
            let (parties, latest) = groups.entry(key).or_default();
            parties.push(&living.party);
            *latest = since.max(*latest);
        }
        let mut lines = Vec::new();
        for ((.., wait), (parties, latest)) in groups {
            let span = time(self.end - latest);
            let how = match parties.len() {
                1 => format!("a thread has waited {span}"),
                count => format!("at least {count} threads have waited {span} or more"),
            };
            lines.push(format!("{}: {how} {wait}", who(&parties)));
        }
        for (site, ids) in self.threads.ended() {
            lines.push(format!("{}: a thread that was started at {site} has ended", servers(ids)));
        }
        lines
    }

    /// Since when a thread waits in the code under test, and where.
    fn wait_of(&self, thread: u64) -> Option<(u64, String)> {
        self.links.wait_of(thread).or_else(|| {
            let living = self.threads.living.get(&thread)?;
            Some((living.since?, format!("in {} at {}", living.operation, living.site.as_ref()?)))
        })
    }

    fn is_long(&self, since: u64) -> bool {
        since + LONG <= self.end
    }
}

fn who(parties: &[&Party]) -> String {
    match parties {
        [only] => only.to_string(),
        _ if parties.iter().any(|party| party.server().is_none()) => "clients".to_owned(),
        _ => servers(parties.iter().filter_map(|party| party.server())),
    }
}
