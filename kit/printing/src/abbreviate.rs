//! Abbreviates long text and raw bytes for reports.

/// Truncates the middle of a long text, keeping `kept` characters at each end.
pub fn without_middle(text: &str, kept: usize) -> String {
    let count = text.chars().count();
    if count <= 2 * kept {
        return text.to_owned();
    }
    let begin: String = text.chars().take(kept).collect();
    let end: String = text.chars().skip(count - kept).collect();
    format!("{begin}{GAP}{end}")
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
