//! Defines the topics of debug lines, such as `VOTE`, and their colours. Custom topics are allowed.

use anstyle::RgbColor;

const MAX_NAME_BYTES: usize = 40;

/// A topic. Its name is in capitals, because the case does not matter.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Topic {
    /// The name, padded with zeros.
    bytes: [u8; MAX_NAME_BYTES],
    length: u8,
    /// The index of its colour in the table.
    colour: u8,
}

/// Name, colour and meaning, in the course's order.
static STANDARD_TOPICS: [(&str, RgbColor, &str); 16] = [
    ("TIMR", RgbColor(0x9a, 0x9a, 0x99), "timers and heartbeats"),
    ("VOTE", RgbColor(0x67, 0xa0, 0xb2), "votes"),
    ("LEAD", RgbColor(0xd0, 0xb3, 0x43), "leadership"),
    ("TERM", RgbColor(0x70, 0xc4, 0x3f), "terms"),
    ("LOG1", RgbColor(0x48, 0x78, 0xbc), "log, the leader's side"),
    ("LOG2", RgbColor(0x39, 0x82, 0x80), "log, the follower's side"),
    ("CMIT", RgbColor(0x98, 0x71, 0x9f), "commits"),
    ("PERS", RgbColor(0xd0, 0x83, 0x41), "stable storage"),
    ("SNAP", RgbColor(0xfd, 0x97, 0x1f), "snapshots"),
    ("DROP", RgbColor(0xff, 0x61, 0x5c), "lost messages, killed servers"),
    ("CLNT", RgbColor(0x00, 0x81, 0x3c), "clients"),
    ("TEST", RgbColor(0xfe, 0x2c, 0x79), "the test"),
    ("INFO", RgbColor(0xff, 0xff, 0xff), "information"),
    ("WARN", RgbColor(0xd0, 0x83, 0x41), "warnings"),
    ("ERRO", RgbColor(0xfe, 0x26, 0x26), "errors"),
    ("TRCE", RgbColor(0x9a, 0x9a, 0x99), "details, such as every call on the network"),
];

/// The topics of the lines that only `VERBOSE=2` prints.
const DETAIL_TOPICS: [&str; 2] = ["TIMR", "TRCE"];

/// The colours for other topics: those from `VOTE` to `SNAP`, which are neither grey nor red.
const CUSTOM_COLOURS: std::ops::Range<usize> = 1..9;

impl Topic {
    /// Returns the topic of this name, or `None` if the name is not a word.
    pub(crate) fn from_name(name: &[u8]) -> Option<Topic> {
        let word = std::str::from_utf8(name).ok()?;
        let is_word = word.chars().all(|it| it.is_alphanumeric() || "_-+./<>".contains(it));
        if !is_word || !word.contains(char::is_alphabetic) {
            return None;
        }
        let mut bytes = [0; MAX_NAME_BYTES];
        let capitals = bytes.get_mut(..name.len())?;
        capitals.copy_from_slice(name);
        capitals.make_ascii_uppercase();
        let known = STANDARD_TOPICS.iter().position(|(known, ..)| known.as_bytes() == capitals);
        let sum: usize = capitals.iter().map(|&byte| usize::from(byte)).sum();
        let colour = known.unwrap_or(CUSTOM_COLOURS.start + sum % CUSTOM_COLOURS.len());
        Some(Topic { bytes, length: name.len() as u8, colour: colour as u8 })
    }

    /// Returns the topic of the test's own lines.
    pub(crate) fn test() -> Topic {
        Topic::from_name(b"TEST").expect("TEST is a word")
    }

    pub(crate) fn name(&self) -> &str {
        std::str::from_utf8(&self.bytes[..self.length.into()]).expect("the name was a text")
    }

    /// Returns the index of the topic's colour in [`colours`].
    pub(crate) fn colour_index(self) -> usize {
        self.colour.into()
    }

    /// Returns whether this is one of the course's topics.
    pub(crate) fn is_standard(self) -> bool {
        STANDARD_TOPICS[self.colour_index()].0 == self.name()
    }

    /// Returns whether only `VERBOSE=2` prints the topic: timers, heartbeats and details.
    pub(crate) fn is_detail(self) -> bool {
        DETAIL_TOPICS.contains(&self.name())
    }

    /// Returns whether this is the topic of the test's own lines, which have no server.
    pub(crate) fn is_test(self) -> bool {
        self.name() == "TEST"
    }
}

pub(crate) fn colours() -> impl Iterator<Item = RgbColor> {
    STANDARD_TOPICS.iter().map(|(_, colour, _)| *colour)
}

/// Parses a topic of the command line.
pub(crate) fn parse(name: &str) -> Result<Topic, String> {
    Topic::from_name(name.trim().as_bytes())
        .ok_or_else(|| "a topic is one word, such as VOTE".to_owned())
}

/// Returns the course's topics with their meanings, a line each.
pub(crate) fn help_text() -> String {
    let lines = STANDARD_TOPICS.iter().map(|(name, _, meaning)| format!("  {name}  {meaning}"));
    lines.collect::<Vec<_>>().join("\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sixteen_topics_have_their_own_colours() {
        for (name, colour, _) in &STANDARD_TOPICS {
            let topic = parse(name).expect("the name is in the table");
            assert_eq!(colours().nth(topic.colour_index()), Some(*colour));
            assert_eq!(topic.is_test(), *name == "TEST");
            assert!(topic.is_standard());
        }
        assert_eq!(parse("vote"), parse("VOTE"));
    }

    #[test]
    fn a_topic_is_any_word() {
        for name in ["VOTES", "AE", "PRE_VOTE", "选举"] {
            let topic = parse(name).expect(name);
            assert_eq!((topic.name(), topic.is_standard()), (name, false));
        }
        for name in ["", "12", "TWO WORDS", "A\x1b", &"A".repeat(41)] {
            parse(name).expect_err(name);
        }
    }
}
