//! Counts RPCs and their replies for each link: a caller, a server and a method.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use record::progress::Link;
use record::step::{Step, What};

use super::faults::Faults;
use super::message_stats::{MessageStats, reply_kind};
use super::threads::Threads;
use crate::collections::IdMap;
use crate::heuristics;
use crate::rejections::is_wrong_leader;
use crate::steps::{Party, group};

/// The reply kinds counted separately for each link. The last one absorbs any further kinds.
const MAX_REPLY_KINDS: usize = 6;

pub(super) const MIN_LOOP_CALLS: u64 = 10;

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct LinkKey {
    from: Party,
    pub(super) to: Option<u64>,
    method: String,
}

#[derive(Debug)]
pub(super) struct PendingCall {
    pub(super) key: LinkKey,
    pub(super) since: u64,
    pub(super) site: String,
    pub(super) arguments: String,
    /// The number of the counting period in which the call began.
    period: u64,
    is_counted: bool,
    has_route: bool,
    /// Whether the previous call of its thread went to a different server.
    pub(super) follows_other_server: bool,
}

#[derive(Debug, Default)]
struct LinkStats {
    site: String,
    first_call_at: Option<u64>,
    last: u64,
    requests: MessageStats,
    outcomes: Outcomes,
    /// When the series of equal requests at the end began, and the outcomes of only these calls.
    streak_since: u64,
    streak_outcomes: Outcomes,
}

#[derive(Debug, Default)]
struct Outcomes {
    /// The replies by their kind.
    replies: Vec<(String, MessageStats)>,
    failed: u64,
}

#[derive(Debug, Default)]
pub(super) struct RpcStats {
    period: u64,
    counts: BTreeMap<LinkKey, LinkStats>,
    /// The call that each thread is in.
    ongoing: IdMap<PendingCall>,
    /// The latest call on each link that has returned, with its reply.
    latest: BTreeMap<LinkKey, (PendingCall, Option<String>)>,
    /// The thread of each ongoing message. Another thread may hand it to the network.
    thread_by_message: IdMap<u64>,
    /// The server of the latest request, and whether it has a route.
    last_destination: (Option<u64>, bool),
    last_server_by_thread: IdMap<u64>,
    server_by_endpoint: IdMap<u64>,
    server_by_net_id: IdMap<u64>,
}

impl RpcStats {
    pub(super) fn start_period(&mut self) {
        self.period += 1;
        self.counts.clear();
    }

    pub(super) fn record(&mut self, step: &Step<'_>, threads: &Threads) {
        match step.what {
            What::Route { end, to } => self.server_by_endpoint.insert(end, to),
            What::Listen { to: Some(to) } => {
                if let Some(server) = step.server {
                    self.server_by_net_id.insert(to, server);
                }
            }
            What::Call { message, method, arguments } => {
                let Some(from) = threads.party(step) else { return };
                let (method, arguments) = record::variant::named(method, arguments);
                let call = PendingCall {
                    key: LinkKey { from, to: None, method: method.into_owned() },
                    since: step.t,
                    site: step.site.map(|site| site.to_string()).unwrap_or_default(),
                    arguments: arguments.into_owned(),
                    period: self.period,
                    is_counted: false,
                    has_route: true,
                    follows_other_server: false,
                };
                self.ongoing.insert(step.thread, call);
                self.thread_by_message.insert(message, step.thread);
            }
            What::Send { end, to, .. } => {
                let meant = to.or_else(|| self.server_by_endpoint.get(&end?).copied());
                self.last_destination =
                    (meant.map(|id| *self.server_by_net_id.get(&id).unwrap_or(&id)), to.is_some());
            }
            What::Request { message: Some(message), .. } => {
                if let Some(&caller) = self.thread_by_message.get(&message) {
                    self.count_request(caller, self.last_destination.0, self.last_destination.1);
                }
            }
            What::Hit { to } => self.count_request(step.thread, to, true),
            What::Return { message, reply } => {
                self.thread_by_message.remove(&message);
                self.count_request(step.thread, None, true);
                self.count_reply(step.thread, reply);
            }
            _ => {}
        }
    }

    /// Counts a thread's request as soon as its server is known, and only once.
    fn count_request(&mut self, thread: u64, to: Option<u64>, has_route: bool) {
        let Some(call) = self.ongoing.get_mut(&thread) else { return };
        if !std::mem::replace(&mut call.is_counted, true) {
            call.key.to = to;
            call.has_route = has_route;
            let previous = std::mem::replace(self.last_server_by_thread.slot(thread), to);
            call.follows_other_server = previous.is_some() && previous != to;
            if call.period == self.period {
                self.counts.entry(call.key.clone()).or_default().add_request(call);
            }
        }
    }

    fn count_reply(&mut self, thread: u64, reply: Option<&str>) {
        let Some(call) = self.ongoing.remove(&thread) else { return };
        if let Some(counts) = self.counts.get_mut(&call.key)
            && call.period == self.period
        {
            counts.add_reply(&call, reply);
        }
        if self.latest.get(&call.key).is_none_or(|(known, _)| known.since < call.since) {
            self.latest.insert(call.key.clone(), (call, reply.map(str::to_owned)));
        }
    }

    pub(super) fn last_call_time(&self) -> u64 {
        self.counts.values().map(|counts| counts.last).max().unwrap_or_default()
    }

    pub(super) fn call_of(&self, thread: u64) -> Option<&PendingCall> {
        self.ongoing.get(&thread)
    }

    /// Returns the thread that sent a message, and its call.
    pub(super) fn caller_of(&self, message: u64) -> Option<(u64, &PendingCall)> {
        let thread = *self.thread_by_message.get(&message)?;
        Some((thread, self.call_of(thread)?))
    }

    /// If a thread is blocked in a call, returns the start time and a description.
    pub(super) fn describe_wait(&self, thread: u64) -> Option<(u64, String)> {
        let call = self.ongoing.get(&thread)?;
        let how = if call.has_route { "in" } else { "for an unreachable server in" };
        Some((call.since, format!("{how} a call of {}", call.name())))
    }

    /// Returns the links with calls since `cutoff`. `client` is the one that has waited longest.
    pub(super) fn active_since(
        &self,
        cutoff: u64,
        client: Option<&Party>,
        behind: &[u64],
        faults: &Faults,
        names: &[(u64, String)],
    ) -> Vec<Link> {
        let awaited = self.awaited_groups(cutoff, client, names);
        let mut groups: BTreeMap<_, Vec<_>> = BTreeMap::new();
        for (key, counts) in &self.counts {
            let is_blocked = key.is_blocked(faults) && counts.outcomes.replies.is_empty();
            // A client should try a different server, so its blocked calls are informative.
            let is_from_client = Some(&key.from) == client;
            if counts.last >= cutoff && (!is_blocked || is_from_client) {
                let mut endpoints = key.from.server().into_iter().chain(key.to);
                let is_unrelated = !is_from_client && !endpoints.any(|id| behind.contains(&id));
                let kind = counts.most_common_reply().map(|(kind, _)| kind);
                let label = (&key.method, key.from.server().is_some(), kind);
                let ends = key.replica_groups(names);
                let is_elsewhere = !is_from_client && !ends.iter().any(|it| awaited.contains(it));
                groups.entry(label).or_default().push((
                    is_unrelated,
                    is_elsewhere,
                    Reverse(counts.requests.count),
                    key,
                ));
            }
        }
        // A reply that many servers give is least informative: all followers reject a client.
        let mut groups = Vec::from_iter(groups.into_values());
        groups.iter_mut().for_each(|group| group.sort_unstable());
        groups.sort_by_key(|group| {
            let (is_unrelated, _, Reverse(count), key) = group[0];
            (is_unrelated, count < MIN_LOOP_CALLS, group.len(), self.counts[key].is_wrong_leader())
        });
        // List every method once before repeating any. Servers and clients count separately,
        // because they send the controller different queries.
        let mut listed = BTreeSet::new();
        let mut links: Vec<Link> = Vec::new();
        let mut further = Vec::new();
        let mut to_followers = Vec::new();
        let mut of_other_groups = Vec::new();
        for group in groups {
            let (.., key) = group[0];
            let mut merged = self.merge_links(group.iter().map(|&(.., key)| key), names);
            let link = merged.remove(0);
            of_other_groups.extend(merged);
            if listed.insert((key.name(), key.from.server().is_some())) {
                links.push(link);
            } else if self.counts[key].is_wrong_leader() {
                to_followers.push(link);
            } else {
                further.push(link);
            }
        }
        [links, further, to_followers, of_other_groups].concat()
    }

    /// Returns the first link between each two replica groups, and lists the others as similar to
    /// it. A group that is stuck may send the same kinds of messages as a healthy one.
    fn merge_links<'a>(
        &self,
        keys: impl Iterator<Item = &'a LinkKey>,
        names: &[(u64, String)],
    ) -> Vec<Link> {
        let mut links: Vec<(_, Link)> = Vec::new();
        for key in keys {
            let ends = key.replica_groups(names);
            match links.iter_mut().find(|(known, _)| *known == ends) {
                Some((_, link)) => link.similar.push((key.from.to_string(), key.to)),
                None => links.push((ends, self.counts[key].to_link(key))),
            }
        }
        links.into_iter().map(|(_, link)| link).collect()
    }

    /// Returns the replica groups that a client still calls. The controller counts only if the
    /// client calls no other group, because a client also queries it while it waits for a shard.
    fn awaited_groups<'a>(
        &self,
        cutoff: u64,
        client: Option<&Party>,
        names: &'a [(u64, String)],
    ) -> Vec<Option<&'a str>> {
        let recent = self.counts.iter().filter(|(_, it)| it.last >= cutoff).map(|(key, _)| key);
        let mut keys = Vec::from_iter(recent.chain(self.ongoing.iter().map(|(_, call)| &call.key)));
        keys.retain(|key| Some(&key.from) == client && key.to.is_some());
        if keys.iter().any(|key| !heuristics::asks_for_config(key.name())) {
            keys.retain(|key| !heuristics::asks_for_config(key.name()));
        }
        keys.iter().map(|key| key.replica_groups(names)[1]).collect()
    }

    /// Returns the last call of each method that none of these links has, the latest first. Before
    /// them come the calls that `client` no longer makes, even if it calls the method elsewhere.
    pub(super) fn stopped_links(
        &self,
        active: &[Link],
        client: Option<&Party>,
        faults: &Faults,
    ) -> Vec<Link> {
        let mut calls = Vec::from_iter(self.ongoing.iter().map(|(_, call)| (call, None)));
        calls.extend(self.latest.values().map(|(call, reply)| (call, Some(reply))));
        calls.sort_by_key(|(call, _)| (Some(&call.key.from) != client, Reverse(call.since)));
        // Skip methods whose calls are all blocked. Otherwise a blocked call may be the last.
        let mut unblocked = BTreeSet::new();
        for (call, _) in &calls {
            if call.has_route || !call.key.is_blocked(faults) {
                unblocked.insert(call.key.name());
            }
        }
        let mut links: Vec<Link> = Vec::new();
        for &(call, result) in &calls {
            let is_blocked = !unblocked.contains(call.key.name());
            let is_from_client = Some(&call.key.from) == client;
            let mut same = active.iter().chain(&links).filter(|it| it.method == call.key.name());
            let is_last = !is_from_client
                || calls.iter().all(|(it, _)| {
                    it.since <= call.since
                        || it.site != call.site
                        || it.key.method != call.key.method
                });
            if !is_blocked && is_last && same.all(|link| is_from_client && link.site != call.site) {
                let mut counts = LinkStats::default();
                counts.add_request(call);
                if let Some(reply) = result {
                    counts.add_reply(call, reply.as_deref());
                }
                links.push(counts.to_link(&call.key));
            }
        }
        links
    }
}

impl LinkKey {
    fn is_blocked(&self, faults: &Faults) -> bool {
        self.to.is_some_and(|to| faults.blocks(self.from.server(), to))
    }

    /// Returns the replica groups of the caller and the receiver. A client has none.
    fn replica_groups<'a>(&self, names: &'a [(u64, String)]) -> [Option<&'a str>; 2] {
        let name = |id| names.iter().find(|it| it.0 == id).map_or("", |(_, name)| name);
        [self.from.server(), self.to].map(|id| Some(group(name(id?))))
    }

    pub(super) fn name(&self) -> &str {
        self.method.rsplit('.').next().unwrap_or_default()
    }
}

impl PendingCall {
    /// Returns the method and the call site.
    pub(super) fn name(&self) -> String {
        let at = if self.site.is_empty() { "" } else { " at " };
        format!("{}{at}{}", self.key.name(), self.site)
    }
}

impl LinkStats {
    fn add_request(&mut self, call: &PendingCall) {
        self.site.clone_from(&call.site);
        self.first_call_at.get_or_insert(call.since);
        self.last = call.since;
        self.requests.add(&call.arguments);
        if self.requests.identical_streak == 1 {
            self.streak_since = call.since;
            self.streak_outcomes = Outcomes::default();
        }
    }

    fn add_reply(&mut self, call: &PendingCall, reply: Option<&str>) {
        // Most replies are repeated, and need not be parsed.
        let known = self.outcomes.replies.iter().find(|(_, it)| Some(&*it.latest) == reply);
        let kind = known.map(|(kind, _)| kind.clone()).or_else(|| reply.map(reply_kind));
        let reply = kind.as_deref().zip(reply);
        self.outcomes.add(reply);
        if call.since >= self.streak_since && call.arguments == self.requests.latest {
            self.streak_outcomes.add(reply);
        }
    }

    fn most_common_reply(&self) -> Option<&(String, MessageStats)> {
        self.outcomes.replies.iter().max_by_key(|(_, stats)| stats.count)
    }

    fn is_wrong_leader(&self) -> bool {
        self.most_common_reply().is_some_and(|(_, stats)| is_wrong_leader(&stats.latest))
    }

    fn to_link(&self, key: &LinkKey) -> Link {
        let mut link = Link::default();
        link.from = key.from.to_string();
        link.to = key.to;
        link.method = key.name().to_owned();
        link.site.clone_from(&self.site);
        link.last = self.last;
        let streak = self.requests.dominant_streak();
        let (requests, outcomes, since) = match &streak {
            Some(streak) => (streak, &self.streak_outcomes, self.streak_since),
            None => (&self.requests, &self.outcomes, self.first_call_at.unwrap_or(self.last)),
        };
        link.requests = requests.summarize();
        link.omitted = self.requests.count - requests.count;
        link.interval = self.last.saturating_sub(since) / (requests.count.max(2) - 1);
        link.equal = self.requests.identical_streak;
        link.replies = outcomes.replies.iter().map(|(_, stats)| stats.summarize()).collect();
        link.replies.sort_unstable_by_key(|replies| Reverse(replies.count));
        link.failed = outcomes.failed;
        link
    }
}

impl Outcomes {
    /// Counts a reply, which comes after its kind, or else a call without one.
    fn add(&mut self, reply: Option<(&str, &str)>) {
        let Some((kind, reply)) = reply else {
            self.failed += 1;
            return;
        };
        let known = self.replies.iter().position(|(known, _)| known == kind);
        if known.is_none() && self.replies.len() < MAX_REPLY_KINDS {
            self.replies.push((kind.to_owned(), MessageStats::default()));
        }
        let index = known.unwrap_or(self.replies.len() - 1);
        self.replies[index].1.add(reply);
    }
}
