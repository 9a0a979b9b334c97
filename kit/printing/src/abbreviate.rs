//! Truncates and wraps long text, and makes raw bytes readable.

/// Returns the first `max_chars` characters of a text, or all of a shorter one.
pub fn prefix(text: &str, max_chars: usize) -> &str {
    text.char_indices().nth(max_chars).map_or(text, |(end, _)| &text[..end])
}

/// Truncates a text that exceeds `max_bytes`, and then appends its original length.
pub fn truncated(text: String, max_bytes: usize) -> String {
    if text.len() <= max_bytes {
        return text;
    }
    let end = (0..=max_bytes).rfind(|&end| text.is_char_boundary(end)).unwrap_or(0);
    format!("{}... ({} bytes)", &text[..end], text.len())
}

/// Splits a text into a first line of at most `width` characters, and the rest.
///
/// `rank` gets the byte offset of each space in turn. The line ends at the last space with the
/// highest rank, or inside a word if no space has one.
pub fn break_line<R: Ord>(
    text: &str,
    width: usize,
    mut rank: impl FnMut(usize) -> Option<R>,
) -> (&str, &str) {
    let limit = prefix(text, width).len();
    if limit == text.len() {
        return (text, "");
    }
    let spaces = (1..=limit).filter(|&at| text.as_bytes()[at] == b' ');
    match spaces.filter_map(|at| Some((rank(at)?, at))).max() {
        Some((_, at)) => (&text[..at], &text[at + 1..]),
        None => text.split_at(limit),
    }
}

/// Truncates the middle of a long text, keeping `kept` characters at each end.
pub fn without_middle(text: &str, kept: usize) -> String {
    let count = text.chars().count();
    if count <= 2 * kept {
        return text.to_owned();
    }
    let end: String = text.chars().skip(count - kept).collect();
    format!("{}{GAP}{end}", prefix(text, kept))
}

/// The ellipsis that [`without_middle`] inserts.
pub const GAP: &str = " [...] ";

/// Formats bytes for display. Text stays text. Eight bytes become a number, even after the tag of
/// an enum's first variant, as in the commands of Raft's tests. Anything else becomes its printable
/// parts joined by dots, or its length if it has none.
pub fn readable(bytes: &[u8]) -> String {
    if let Ok(text) = str::from_utf8(bytes)
        && !text.contains(|c: char| c.is_control() && !c.is_ascii_whitespace())
    {
        return text.replace(|c: char| c.is_control() || c == '"' || c == '\\', "·");
    }
    let untagged = bytes.strip_prefix(&[0; 4]).filter(|rest| rest.len() == 8);
    if let Ok(number) = untagged.unwrap_or(bytes).try_into() {
        return u64::from_le_bytes(number).to_string();
    }
    let is_text = |byte: &u8| byte.is_ascii_graphic() && !br#""\"#.contains(byte) || *byte == b' ';
    let parts = bytes.split(|byte| !is_text(byte)).filter(|part| !part.is_empty());
    let parts: Vec<_> = parts.map(String::from_utf8_lossy).collect();
    if parts.is_empty() { format!("<{} bytes>", bytes.len()) } else { parts.join("·") }
}

#[cfg(test)]
mod tests {
    #[test]
    fn truncation_splits_no_character() {
        assert_eq!(super::truncated("xäää".into(), 4), "xä... (7 bytes)");
        assert_eq!(super::truncated("short".into(), 5), "short");
    }
}
