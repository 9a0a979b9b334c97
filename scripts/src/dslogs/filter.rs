//! Filters debug lines by topic and time.

use super::line::Line;
use super::timestamp::Timestamp;
use super::topic::Topic;

/// The topics and the time span to show. Lines other than debug lines always pass.
#[derive(Debug)]
pub(crate) struct Filter {
    /// The topics to show; all, if the list is empty.
    pub(crate) include: Vec<Topic>,
    pub(crate) exclude: Vec<Topic>,
    /// The first time to show.
    pub(crate) from: Timestamp,
    /// The last time to show.
    pub(crate) to: Timestamp,
}

impl Filter {
    pub(crate) fn shows(&self, line: &Line<'_>) -> bool {
        let Line::Debug(line) = line else { return true };
        self.accepts(line.topic, line.time)
    }

    /// Returns whether to show an event with this topic at this time.
    pub(crate) fn accepts(&self, topic: Topic, timestamp: Timestamp) -> bool {
        (self.include.is_empty() || self.include.contains(&topic))
            && !self.exclude.contains(&topic)
            && self.in_time_range(timestamp)
    }

    fn can_hide(&self) -> bool {
        let has_topics = !self.include.is_empty() || !self.exclude.is_empty();
        has_topics || self.from != Timestamp::START || self.to != Timestamp::END
    }

    pub(crate) fn in_time_range(&self, timestamp: Timestamp) -> bool {
        (self.from..=self.to).contains(&timestamp)
    }
}

/// Tracks what a filter matches, to warn about a filter that does not fit the log.
pub(crate) struct FilterMonitor<'a> {
    filter: &'a Filter,
    /// The filter's custom topics that no line has had yet. They may be typos.
    unseen_topics: Vec<Topic>,
    has_columns: bool,
    has_debug_lines: bool,
    has_servers: bool,
    shows_debug_lines: bool,
    unread_lines: u64,
}

impl<'a> FilterMonitor<'a> {
    pub(crate) fn new(filter: &'a Filter, has_columns: bool) -> Self {
        let mut unseen_topics = [&filter.include[..], &filter.exclude].concat();
        unseen_topics.retain(|topic| !topic.is_standard());
        FilterMonitor {
            filter,
            unseen_topics,
            has_columns,
            has_debug_lines: false,
            has_servers: false,
            shows_debug_lines: false,
            unread_lines: 0,
        }
    }

    pub(crate) fn observe(&mut self, line: &Line<'_>) {
        self.unread_lines +=
            u64::from(matches!(line, Line::Other(text) if !text.trim_ascii().is_empty()));
        let Line::Debug(line) = line else { return };
        self.has_servers |= line.peer.is_some();
        self.unseen_topics.retain(|topic| *topic != line.topic);
        self.has_debug_lines = true;
        self.shows_debug_lines |= self.filter.accepts(line.topic, line.time);
    }

    /// Returns the warnings for the end of the log. A bundle gets no hint to enable logging.
    pub(crate) fn warnings(&self, is_bundle: bool) -> Vec<String> {
        if !self.has_debug_lines {
            let what = "no line has the form `012345 VOTE S1 text`; run the test with VERBOSE=1 \
                        and `-- --nocapture`, and write `2>&1` before a pipe";
            return if is_bundle { Vec::new() } else { vec![what.to_owned()] };
        }
        let unseen = self.unseen_topics.iter();
        let mut warnings =
            Vec::from_iter(unseen.map(|topic| format!("no line has the topic {}", topic.name())));
        if !self.shows_debug_lines && warnings.is_empty() {
            warnings.push("the filter hides all debug lines".to_owned());
        }
        if self.has_columns && !self.has_servers {
            warnings.push("no message begins with a server, such as `S1`".to_owned());
        }
        if self.unread_lines > 0 && (self.has_columns || self.filter.can_hide()) {
            let lines = if self.unread_lines == 1 { "line" } else { "lines" };
            let count = self.unread_lines;
            warnings.push(format!("cannot read {count} {lines} as `012345 VOTE S1 text`"));
        }
        warnings
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::dslogs::topic;

    #[test]
    fn topics_and_times_apply_only_to_debug_lines() {
        let vote = topic::parse("VOTE").expect("the topic is known");
        let filter =
            Filter { include: vec![vote], exclude: vec![], from: Timestamp(10), to: Timestamp(20) };
        for (text, shown) in [
            ("000009 VOTE S0 early", false),
            ("000010 VOTE S0 first", true),
            ("000020 VOTE S0 last", true),
            ("000021 VOTE S0 late", false),
            ("000015 TERM S0 other", false),
            ("000015 NONE S0 own", false),
            ("seed 0x1 (real clock)", true),
            ("panic", true),
        ] {
            assert_eq!(filter.shows(&Line::parse(text.as_bytes())), shown, "{text}");
        }
    }
}
