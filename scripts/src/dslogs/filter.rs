//! Decides which lines are shown.

use super::line::Line;
use super::moment::Moment;
use super::topic::Topic;

/// Topics and a time span. The filter applies only to debug lines; all other lines are
/// shown.
#[derive(Debug)]
pub(crate) struct Filter {
    /// The topics to show; all, if the list is empty.
    pub(crate) just: Vec<Topic>,
    /// The topics to hide.
    pub(crate) ignore: Vec<Topic>,
    /// The first moment to show.
    pub(crate) from: Moment,
    /// The last moment to show.
    pub(crate) to: Moment,
}

impl Filter {
    /// Returns whether to show a line.
    pub(crate) fn shows(&self, line: &Line<'_>) -> bool {
        let Line::Debug(line) = line else { return true };
        self.wants(line.topic, line.time)
    }

    /// Returns whether to show an event with this topic at this moment.
    pub(crate) fn wants(&self, topic: Topic, moment: Moment) -> bool {
        (self.just.is_empty() || self.just.contains(&topic))
            && !self.ignore.contains(&topic)
            && self.has(moment)
    }

    /// Returns whether the moment is in the time span.
    pub(crate) fn has(&self, moment: Moment) -> bool {
        (self.from..=self.to).contains(&moment)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::dslogs::topic;

    #[test]
    fn topics_and_times_apply_only_to_debug_lines() {
        let vote = topic::parse("VOTE").expect("the topic is known");
        let filter = Filter { just: vec![vote], ignore: vec![], from: Moment(10), to: Moment(20) };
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
