//! Divides the servers into groups. The servers of a group share one replicated log.
//!
//! A run may have several groups of servers, such as a controller and groups of
//! replicas. Each group has its own log and therefore its own entry #7. A server's name
//! shows its group: `server-100-2` is in the group `server-100`. Servers without names,
//! as in most labs, form one group.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use super::event::Mention;
use super::line;
use super::step::Step;
use super::timeline::Timeline;

/// A larger server number comes from a corrupt line. The chart lists all servers up to the highest,
/// so it would never end.
pub(crate) const MAX_SERVERS: usize = 10_000;

/// For each group, the timeline of its entry at one index.
#[derive(Debug)]
pub(crate) struct Groups {
    index: u64,
    requested: Option<String>,
    /// The servers of the requested group, if the user gave their numbers.
    range: Option<RangeInclusive<usize>>,
    /// The group of each server with a name.
    group_of: BTreeMap<usize, String>,
    /// The timeline of each group, by its name. Servers without names are in the group
    /// with the empty name.
    timelines: BTreeMap<String, Timeline>,
}

impl Groups {
    /// Creates empty timelines. `requested` is the group that the user requested, if any:
    /// its name, or the numbers of its servers, such as `3-5`.
    pub(crate) fn new(index: u64, requested: Option<&str>) -> Self {
        let (range, requested) = (requested.and_then(parse_range), requested.map(str::to_owned));
        Groups { index, requested, range, group_of: BTreeMap::new(), timelines: BTreeMap::new() }
    }

    pub(crate) fn set_name(&mut self, server: usize, name: &str) {
        let group = name.trim_end_matches(|last: char| last.is_ascii_digit());
        self.group_of.insert(server, group.trim_end_matches('-').to_owned());
        self.add_server(server);
    }

    /// Sets the name of a server from a line of the test such as `S3 boots as
    /// server-100-0, incarnation 1`. Ignores lines without a name.
    pub(crate) fn read_boot_line(&mut self, message: &[u8]) {
        if let Some(server) = line::leading_peer(message)
            && let Ok(text) = std::str::from_utf8(message)
            && let Some((_, rest)) = text.split_once(" boots as ")
            && let Some((name, _)) = rest.split_once(',')
        {
            self.set_name(server, name);
        }
    }

    pub(crate) fn add_server(&mut self, server: usize) {
        if server < MAX_SERVERS {
            self.timeline(server).add_server(server);
        }
    }

    pub(crate) fn add_step(&mut self, time: u64, step: Step) {
        if step.server.max(step.to.unwrap_or(0)) < MAX_SERVERS {
            self.timeline(step.server).add_step(time, step);
        }
    }

    /// Adds a debug line that mentions the entry.
    pub(crate) fn add_mention(&mut self, time: u64, mention: Mention) {
        self.timeline(mention.server).add_mention(time, mention);
    }

    pub(crate) fn index(&self) -> u64 {
        self.index
    }

    /// Adds an action of the test. If the text begins with a server, the action belongs
    /// to the group of that server, otherwise to all groups.
    pub(crate) fn add_action(&mut self, time: u64, text: String) {
        match line::leading_peer(text.as_bytes()) {
            Some(server) => self.timeline(server).add_action(time, text),
            None => self.timelines.values_mut().for_each(|all| all.add_action(time, text.clone())),
        }
    }

    /// Returns the timeline of a server's group.
    fn timeline(&mut self, server: usize) -> &mut Timeline {
        let by_number = self.range.as_ref().filter(|range| range.contains(&server));
        let group = match by_number {
            Some(_) => self.requested.clone(),
            None => self.group_of.get(&server).cloned(),
        };
        let first = if group.is_some() { server.min(MAX_SERVERS) } else { 0 };
        let new = || Timeline::new(self.index, first);
        self.timelines.entry(group.unwrap_or_default()).or_insert_with(new)
    }

    /// Returns the name and the timeline of the requested group, or of the only group
    /// that has the entry. The error lists the groups to choose from.
    pub(crate) fn select_group(mut self) -> Result<(String, Timeline), String> {
        if let Some(name) = &self.requested {
            return match self.timelines.remove_entry(name) {
                Some((name, timeline)) if !timeline.is_empty() => Ok((name, timeline)),
                Some((name, timeline)) => {
                    Err(self.not_found_message(&format!(" of {name}"), [&timeline]))
                }
                None => Err(format!("no group {name}; {}", self.format_choices(|_| true))),
            };
        }
        let has_entry = |timeline: &Timeline| !timeline.is_empty();
        let having: Vec<&String> =
            self.timelines.iter().filter(|(_, own)| has_entry(own)).map(|(name, _)| name).collect();
        match having[..] {
            [] => Err(self.not_found_message("", self.timelines.values())),
            [name] => {
                Ok(self.timelines.remove_entry(&name.clone()).expect("the group was just found"))
            }
            _ => {
                let choices = self.format_choices(has_entry);
                Err(format!("several groups have an entry #{}; {choices}", self.index))
            }
        }
    }

    /// Returns the error for an entry without events.
    fn not_found_message<'a>(
        &self,
        suffix: &str,
        all: impl IntoIterator<Item = &'a Timeline>,
    ) -> String {
        let known = all.into_iter().filter_map(Timeline::index_range);
        match known.reduce(|one, other| (one.0.min(other.0), one.1.max(other.1))) {
            Some((low, high)) => {
                format!("no events for entry #{}{suffix}, only for #{low} to #{high}", self.index)
            }
            None => format!("no events for any entry{suffix}; run the test with VERBOSE=1"),
        }
    }

    /// Lists the names that `--group` accepts.
    fn format_choices(&self, among: impl Fn(&Timeline) -> bool) -> String {
        let choice = |(name, timeline): (&String, &Timeline)| {
            let (first, last) = (timeline.servers.start, timeline.servers.end.saturating_sub(1));
            match name.as_str() {
                "" => format!("{first}-{last}"),
                name => format!("{name} (S{first} to S{last})"),
            }
        };
        let among = self.timelines.iter().filter(|(_, timeline)| among(timeline));
        let choices: Vec<String> = among.map(choice).collect();
        format!("choose one with --group: {}", choices.join(", "))
    }
}

/// Parses the numbers of servers, such as `3-5`.
fn parse_range(text: &str) -> Option<RangeInclusive<usize>> {
    let (first, last) = text.split_once('-')?;
    Some(first.parse().ok()?..=last.parse().ok()?)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Two groups of two servers and their entries: #7 in both, #9 in one.
    fn choose(index: u64, requested: Option<&str>) -> Result<(String, Timeline), String> {
        let mut groups = Groups::new(index, requested);
        for (server, name) in
            ["ctlr-0", "ctlr-1", "server-100-0", "server-100-1"].into_iter().enumerate()
        {
            groups.read_boot_line(format!("S{server} boots as {name}, incarnation 1").as_bytes());
        }
        for line in ["S1 starts #7 in T1", "S2 starts #7 in T4", "S2 sends #7..#9 to S3"] {
            groups.add_step(1, Step::parse(line.as_bytes()).expect(line));
        }
        groups.select_group()
    }

    #[test]
    fn an_entry_in_one_group_needs_no_choice() {
        let (name, timeline) = choose(9, None).expect("only one group has the entry");
        assert_eq!((name.as_str(), timeline.servers), ("server-100", 2..4));
    }

    #[test]
    fn an_entry_in_several_groups_needs_a_choice() {
        let choices = "choose one with --group: ctlr (S0 to S1), server-100 (S2 to S3)";
        let error = |index, requested| choose(index, requested).expect_err("the choice is invalid");
        assert_eq!(error(7, None), format!("several groups have an entry #7; {choices}"));
        assert_eq!(error(7, Some("x")), format!("no group x; {choices}"));
        let missing = "no events for entry #9 of ctlr, only for #7 to #7";
        assert_eq!(error(9, Some("ctlr")), missing);
        assert_eq!(error(10, None), "no events for entry #10, only for #7 to #9");
        for (requested, servers) in [("ctlr", 0..2), ("server-100", 2..4), ("2-3", 2..4)] {
            let (name, timeline) = choose(7, Some(requested)).expect("the choice is valid");
            assert_eq!((name.as_str(), timeline.servers), (requested, servers));
        }
    }
}
