//! Decides whether the report of a stuck service shows its consensus layer, such as Raft.
//!
//! A layer that still passes commands to the service is healthy. The trace shows these commands only
//! in a channel without a buffer, as the skeletons have. Of other designs, the report claims nothing.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use record::progress::PeriodWithoutProgress;
use record::step::{Step, What};

use super::Progress;
use super::rpc_stats::{LinkKey, MIN_LOOP_CALLS};
use super::threads::Threads;
use crate::steps::Party;
use crate::text::fmt_secs;
use crate::text::servers::server_list;

/// A leader's calls to a healthy follower must not hide those that another follower rejects.
const MAX_CONSENSUS_LINKS: usize = 3;

impl Progress {
    /// Adds the consensus layer's calls to those of the service, unless each live replica that the
    /// clients need still applies commands. The first `background_retries` links stay first.
    pub(super) fn add_consensus_layer(
        &self,
        period: &mut PeriodWithoutProgress,
        background_retries: usize,
        client: Option<&Party>,
    ) {
        let is_consensus = |key: &LinkKey| self.service_calls.is_consensus(key, &self.names);
        let mut suspects = self.suspect_groups();
        // The first group is the one with the service's most important call.
        suspects.sort_by_key(|group| {
            let rank = period.links.iter().position(|it| it.callee.as_deref() == Some(group.name));
            (group.stalled.is_empty(), rank.unwrap_or(usize::MAX))
        });
        let stalled = Vec::from_iter(suspects.iter().flat_map(|group| &group.stalled).copied());
        if let Some(key) = self.rpc_stats.keys().find(|key| is_consensus(key))
            && !stalled.is_empty()
        {
            period.inside = Some(self.applies.describe(key.service(), &stalled));
        }
        let is_in = |key: &LinkKey, group: &Suspect<'_>| {
            is_consensus(key)
                && key.from.server().map(|id| self.names.group_of(id)) == Some(group.name)
        };
        // A stuck group may send the same kinds of messages as a healthy one, so each has its own.
        let mut links = Vec::new();
        for group in &suspects {
            let is_wanted = |key: &LinkKey| is_in(key, group);
            let mut own = self.rpc_stats.active_since(0, &stalled, &self.faults, &is_wanted);
            // A leader retries a rejected call more often than it sends heartbeats.
            own.sort_by_key(|link| Reverse(link.omitted + link.requests.count));
            links.extend(own);
        }
        if links.iter().any(|link| link.requests.count >= MIN_LOOP_CALLS) {
            links.retain(|link| link.requests.count >= MIN_LOOP_CALLS);
        }
        let rank = if self.have_work(&stalled) { background_retries } else { period.links.len() };
        period.links.splice(rank..rank, links.into_iter().take(MAX_CONSENSUS_LINKS));
        let is_wanted =
            |key: &LinkKey| !is_consensus(key) || suspects.iter().any(|it| is_in(key, it));
        period.stopped =
            self.rpc_stats.stopped_links(&period.links, client, &self.faults, &is_wanted);
    }

    /// Tells stalled servers from idle ones, which apply nothing either: they still save entries or
    /// terms, or a request that came after their last command still waits.
    fn have_work(&self, servers: &[u64]) -> bool {
        let applied_at = self.applies.last_applied_at(servers).unwrap_or(0);
        servers.iter().any(|&server| {
            self.applies.saved_at.get(&server).is_some_and(|&at| at >= self.counted_since)
                || self.service_calls.waits_for(server, applied_at)
        })
    }

    fn suspect_groups(&self) -> Vec<Suspect<'_>> {
        let mut groups: BTreeMap<&str, BTreeSet<u64>> = BTreeMap::new();
        for key in self.rpc_stats.keys() {
            if let Some(from) = key.from.server()
                && self.service_calls.is_consensus(key, &self.names)
            {
                let replicas = groups.entry(self.names.group_of(from)).or_default();
                replicas.extend(key.to.into_iter().chain([from]));
            }
        }
        if self.is_about_cost() {
            return groups.into_keys().map(|name| Suspect { name, stalled: Vec::new() }).collect();
        }
        if let Some(called) = self.service_calls.groups_called_by_clients(&self.faults) {
            groups.retain(|name, _| called.contains(name));
        }
        let applied_at = &self.applies.applied_at;
        let mut suspects = Vec::new();
        for (name, replicas) in groups {
            let mut stalled = Vec::new();
            for &id in &replicas {
                let peers = replicas.iter().filter(|&&peer| !self.faults.blocks(Some(id), peer));
                let has_applied = applied_at.get(&id).is_some_and(|&at| at >= self.counted_since);
                if 2 * peers.count() > replicas.len() && !has_applied {
                    stalled.push(id);
                }
            }
            if !replicas.iter().any(|id| applied_at.contains_key(id)) {
                suspects.push(Suspect { name, stalled: Vec::new() });
            } else if !stalled.is_empty() {
                suspects.push(Suspect { name, stalled });
            }
        }
        suspects
    }
}

/// A replica group whose consensus layer may be at fault.
struct Suspect<'a> {
    name: &'a str,
    /// Its servers that reach a majority, but apply no commands. Empty if that is unknown.
    stalled: Vec<u64>,
}

/// When each server has last applied a command, and when it has last saved its state.
#[derive(Debug, Default)]
pub(super) struct Applies {
    applied_at: BTreeMap<u64, u64>,
    saved_at: BTreeMap<u64, u64>,
}

impl Applies {
    pub(super) fn record(&mut self, step: &Step<'_>, threads: &Threads) {
        let Some(server) = step.server else { return };
        match (step.what, step.site) {
            (What::Save { .. }, _) => _ = self.saved_at.insert(server, step.t),
            // Each layer may have channels of its own, but only this one joins two crates.
            (What::Rendezvous { to }, Some(site)) => {
                let file = printing::with_slashes(site.file);
                if threads.spawn_site(to).is_some_and(|it| crate_of(it) != crate_of(&file)) {
                    self.applied_at.insert(server, step.t);
                }
            }
            _ => {}
        }
    }

    fn last_applied_at(&self, servers: &[u64]) -> Option<u64> {
        servers.iter().filter_map(|server| self.applied_at.get(server)).max().copied()
    }

    /// Says since when these servers have applied nothing. `layer` is a name such as `Raft`.
    fn describe(&self, layer: &str, servers: &[u64]) -> String {
        let names = server_list(servers.iter().copied());
        let last = self.last_applied_at(servers);
        let since = last.map_or_default(|at| format!(" since {}", fmt_secs(at)));
        format!("{layer} has passed no command to the service on {names}{since}")
    }
}

fn crate_of(file: &str) -> Option<&str> {
    Some(file.rsplit_once("/src/")?.0)
}
