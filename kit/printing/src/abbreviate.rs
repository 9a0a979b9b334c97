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
    format!("{}... ({} bytes)", &text[..text.floor_char_boundary(max_bytes)], text.len())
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

/// Returns a hash such as `#a3f1c2`, which tells values apart that are not shown whole.
pub fn short_hash(bytes: &[u8]) -> String {
    let mix = |hash: u64, word: u64| {
        let product = u128::from(hash ^ word) * 0x9e37_79b9_7f4a_7c15;
        (product >> 64) as u64 ^ product as u64
    };
    let (words, rest) = bytes.as_chunks();
    let mut hash = mix(0, bytes.len() as u64);
    for &word in words {
        hash = mix(hash, u64::from_le_bytes(word));
    }
    for &byte in rest {
        hash = mix(hash, byte.into());
    }
    format!("#{:06x}", mix(hash, 0) >> 40)
}

/// Like [`without_middle`], but a hash of the text takes the place of its middle.
pub fn with_hashed_middle(text: &str, kept: usize) -> String {
    let mut short = without_middle(text, kept);
    if short != text {
        short
            .insert_str(prefix(text, kept).len(), &format!("{GAP}{}", short_hash(text.as_bytes())));
    }
    short
}

/// Converts bytes to text. Text stays text, and eight bytes become a number, also as the commands
/// of Raft's tests encode them. Anything else becomes its length and hash, and then its printable
/// parts for a search: `<24 bytes #a3f1c2>·key·value`.
pub fn readable(bytes: &[u8]) -> String {
    // Such a command is an enum: variant 0 has a number, and variant 1 a length and a string.
    let command = bytes.strip_prefix(&[1, 0, 0, 0]).and_then(without_length);
    let string = command.or(without_length(bytes)).unwrap_or(bytes);
    if let Ok(text) = str::from_utf8(string)
        && !text.contains(|c: char| c.is_control() && !c.is_ascii_whitespace())
    {
        let dotted = text.replace(|c: char| c.is_control() || c == '"' || c == '\\', "·");
        // A value that a server has encoded once too often must not look like the right one.
        let is_exact = dotted.as_bytes() == command.unwrap_or(bytes);
        return if is_exact { dotted } else { format!("{dotted}·{}", short_hash(bytes)) };
    }
    let untagged = bytes.strip_prefix(&[0; 4]).filter(|rest| rest.len() == 8);
    if let Ok(number) = untagged.unwrap_or(bytes).try_into() {
        return u64::from_le_bytes(number).to_string();
    }
    let is_text = |byte: &u8| byte.is_ascii_graphic() && !br#""\"#.contains(byte) || *byte == b' ';
    // `record` and `story` recognize this form by ` bytes #`.
    let mut text = format!("<{} bytes {}>", bytes.len(), short_hash(bytes));
    for part in bytes.split(|byte| !is_text(byte)).filter(|part| !part.is_empty()) {
        text.push('·');
        text += &String::from_utf8_lossy(part);
    }
    text
}

/// Returns the bytes of a non-empty `String` that bincode has encoded.
fn without_length(bytes: &[u8]) -> Option<&[u8]> {
    let (length, rest) = bytes.split_first_chunk()?;
    (!rest.is_empty() && u64::from_le_bytes(*length) == rest.len() as u64).then_some(rest)
}

#[cfg(test)]
mod tests {
    #[test]
    fn an_encoded_string_stays_text_but_differs_from_the_raw_one() {
        assert_eq!(super::readable(b"hello"), "hello");
        assert!(super::readable(b"\x05\0\0\0\0\0\0\0hello").starts_with("hello·#"));
        // The length 1 begins like the tag of variant 1.
        assert!(super::readable(b"\x01\0\0\0\0\0\0\0x").starts_with("x·#"));
        assert!(super::readable(b"\x04\0\0\0\0\0\0\0hello").starts_with("<13 bytes #"));
    }

    #[test]
    fn truncation_splits_no_character() {
        assert_eq!(super::truncated("xäää".into(), 4), "xä... (7 bytes)");
        assert_eq!(super::truncated("short".into(), 5), "short");
    }
}
