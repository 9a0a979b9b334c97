//! Parses a line of test output into a debug line, a seed line or other text.

use super::timestamp::Timestamp;
use super::topic::Topic;

#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Line<'a> {
    Debug(DebugLine<'a>),
    /// The line in which a test process prints its seed, including the line end.
    Seed(&'a [u8]),
    /// Any other line, with its line end: output of the test, of Cargo or of a panic.
    Other(&'a [u8]),
}

/// A debug line, such as `012345 VOTE S1 votes for S2`.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct DebugLine<'a> {
    /// The time since the start of the run.
    pub(crate) time: Timestamp,
    pub(crate) topic: Topic,
    /// The server that the message begins with, if any.
    pub(crate) peer: Option<usize>,
    /// The text after the topic, including the server.
    pub(crate) message: &'a [u8],
}

impl Line<'_> {
    /// Parses a line. `text` ends with a line feed, except at the end of a file.
    pub(crate) fn parse(text: &[u8]) -> Line<'_> {
        // cargo-nextest indents the output of tests.
        let content = strip_line_end(text).trim_ascii_start();
        match DebugLine::parse(content).or_else(|| DebugLine::parse_after_prefix(content)) {
            Some(line) => Line::Debug(line),
            None if is_seed_line(content) => Line::Seed(text),
            None => Line::Other(text),
        }
    }
}

/// Strips a trailing `\n` or `\r\n`.
pub(crate) fn strip_line_end(text: &[u8]) -> &[u8] {
    let text = text.trim_suffix(b"\n");
    text.trim_suffix(b"\r")
}

impl DebugLine<'_> {
    /// Finds a debug line after an unknown prefix, such as that of `journalctl` or `grep -n`.
    /// Requires a standard topic and a server, so that no filter hides other text by mistake.
    fn parse_after_prefix(content: &[u8]) -> Option<DebugLine<'_>> {
        let starts = (1..content.len()).filter(|&at| b" \t:]".contains(&content[at - 1]));
        let mut lines = starts.filter_map(|at| DebugLine::parse(&content[at..]));
        lines.find(|line| line.topic.is_standard() && line.peer.is_some())
    }

    fn parse(content: &[u8]) -> Option<DebugLine<'_>> {
        // The time has at least six digits. Six digits are enough for 100 seconds; longer
        // runs print more.
        let count = count_leading_digits(content);
        let digits = std::str::from_utf8(&content[..count]).ok().filter(|_| count >= 6)?;
        let time = Timestamp(digits.parse().ok()?);
        let rest = content[count..].strip_prefix(b" ")?.trim_ascii_start();
        let (word, message) = rest.split_at(rest.iter().position(u8::is_ascii_whitespace)?);
        // Some loggers write `[VOTE]` or `VOTE:`, or fill short topics with spaces.
        let name = word.strip_circumfix(b"[", b"]");
        let topic = Topic::from_name(name.or(word.strip_suffix(b":")).unwrap_or(word))?;
        let (peer, message) = match leading_peer(message.trim_ascii_start()) {
            None => (None, &message[1..]),
            peer => (peer, message.trim_ascii_start()),
        };
        // `100000 runs failed` is not a debug line, so no filter may hide it.
        let is_debug = peer.is_some() || word.iter().any(u8::is_ascii_uppercase);
        is_debug.then_some(DebugLine { time, topic, peer, message })
    }
}

fn count_leading_digits(text: &[u8]) -> usize {
    text.iter().take_while(|byte| byte.is_ascii_digit()).count()
}

/// Returns the number of the server that a message begins with, such as 12 for
/// `S12 votes`. Returns `None` if a letter follows the number, because such a word does
/// not name a server.
pub(crate) fn leading_peer(message: &[u8]) -> Option<usize> {
    let text = message.strip_prefix(b"S")?;
    let (digits, rest) = text.split_at(count_leading_digits(text));
    if rest.first().is_some_and(u8::is_ascii_alphabetic) {
        return None;
    }
    std::str::from_utf8(digits).ok()?.parse().ok()
}

/// Returns whether this is a line like `seed 0x2a (virtual clock)`.
fn is_seed_line(content: &[u8]) -> bool {
    let seed = content.strip_circumfix(b"seed 0x", b" clock)");
    let Some(seed) = seed else { return false };
    let digits = seed.strip_suffix(b" (virtual").or_else(|| seed.strip_suffix(b" (real"));
    digits.is_some_and(|digits| !digits.is_empty() && digits.iter().all(u8::is_ascii_hexdigit))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse_debug(text: &str) -> DebugLine<'_> {
        match Line::parse(text.as_bytes()) {
            Line::Debug(line) => line,
            other => panic!("{text:?} is {other:?}"),
        }
    }

    #[test]
    fn a_debug_line_has_five_parts() {
        let line = parse_debug("012345 VOTE S1 votes [x] for S2\n");
        assert_eq!((line.time, line.peer), (Timestamp(12_345), Some(1)));
        assert_eq!(Some(line.topic), Topic::from_name(b"VOTE"));
        assert_eq!(line.message, b"S1 votes [x] for S2");
    }

    #[test]
    fn any_word_is_a_topic() {
        for (word, name) in
            [("ELEC", "ELEC"), ("Timer", "TIMER"), ("ae  ", "AE"), ("[HB]", "HB"), (" LOG:", "LOG")]
        {
            let text = format!("000200 {word} S1 gives up");
            let DebugLine { topic, peer, message, .. } = parse_debug(&text);
            assert_eq!((topic.name(), peer, message), (name, Some(1), &b"S1 gives up"[..]));
        }
    }

    #[test]
    fn long_times_and_both_line_ends_are_parsed() {
        assert_eq!(parse_debug("12345678 INFO S0 late").time, Timestamp(12_345_678));
        assert_eq!(parse_debug("000000 INFO S0 \r\n").message, b"S0 ");
    }

    #[test]
    fn a_peer_is_a_whole_number_at_the_beginning() {
        for (message, peer) in [
            ("S0", Some(0)),
            ("S12: hello", Some(12)),
            ("S3 -> S4", Some(3)),
            ("Server 3", None),
            ("S", None),
            ("S3x", None),
            ("to S3", None),
            ("S99999999999999999999 x", None),
            ("", None),
        ] {
            assert_eq!(parse_debug(&format!("000001 TEST {message}\n")).peer, peer, "{message:?}");
        }
    }

    #[test]
    fn other_output_is_not_a_debug_line() {
        for text in [
            "",
            "\n",
            "panic: no leader\n",
            "--- FAIL: election::x_2A\n",
            "ok raft 3.1s\r\n",
            "01234 VOTE S1 too few digits\n",
            "100000 runs failed\n",
            "012345 12 S1\n",
            "012345 VOTE\n",
            "expected 100000 INFO lines\n",
            "99999999999999999999999 VOTE S1 more than 64 bits\n",
        ] {
            assert_eq!(Line::parse(text.as_bytes()), Line::Other(text.as_bytes()), "{text:?}");
        }
        assert_eq!(Line::parse(b"\xff\xfe\n"), Line::Other(b"\xff\xfe\n"));
    }

    #[test]
    fn the_seed_line_is_recognized() {
        for text in ["seed 0x2a (virtual clock)\n", "seed 0xffffffffffffffff (real clock)"] {
            assert_eq!(Line::parse(text.as_bytes()), Line::Seed(text.as_bytes()));
        }
        for text in ["seed 0x2a; to run it again:", "seed 0x (real clock)", "seed 0xg (real clock)"]
        {
            assert_eq!(Line::parse(text.as_bytes()), Line::Other(text.as_bytes()));
        }
    }
}
