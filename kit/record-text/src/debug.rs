//! Parses `Debug` output into a tree.
//!
//! A server's state dump is usually a struct's `Debug` output or a list of `name=value`, but may be
//! any text. So the parser is lossless and never fails.

pub use printing::without_middle;

/// Deeper brackets are plain text, so that no text overflows the stack.
const MAX_DEPTH: usize = 64;

/// The text between two commas, or between a comma and a bracket.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Item<'a> {
    /// The whole item, with the spaces around it.
    pub text: &'a str,
    /// Its parts, in order.
    pub parts: Vec<Part<'a>>,
}

/// A part of an item.
#[derive(Debug, PartialEq, Eq)]
pub enum Part<'a> {
    /// Names, numbers, spaces and signs.
    Plain(&'a str),
    /// A string with its quotes.
    Quoted(&'a str),
    /// Items in brackets.
    Group(Group<'a>),
}

/// Items in brackets.
#[derive(Debug, PartialEq, Eq)]
pub struct Group<'a> {
    /// The whole group, with its brackets.
    pub text: &'a str,
    /// What the brackets stand for.
    pub shape: Shape,
    /// The opening and the closing bracket. The second is empty if the text ends before it.
    pub brackets: [&'a str; 2],
    /// The items. There is always one, which may be empty.
    pub items: Vec<Item<'a>>,
}

/// What brackets stand for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Shape {
    /// A list, a set or a map.
    List,
    /// A tuple, or the values of a variant.
    Tuple,
    /// Braces after a name.
    Struct,
}

/// Returns the items of a text.
pub fn parse(text: &str) -> Vec<Item<'_>> {
    parse_items(text, 0)
}

fn parse_items(text: &str, depth: usize) -> Vec<Item<'_>> {
    split(text).into_iter().map(|text| Item { text, parts: parse_parts(text, depth) }).collect()
}

fn parse_parts(item: &str, depth: usize) -> Vec<Part<'_>> {
    let mut parts = Vec::new();
    let mut done = 0;
    while let Some(&first) = item.as_bytes().get(done) {
        let (before, rest) = item.split_at(done);
        if let Some(string) = string_at(rest) {
            done += string.len();
            parts.push(Part::Quoted(string));
        } else if is_open_bracket(first) && depth < MAX_DEPTH {
            let [inner, close] = split_bracketed(rest);
            let text = &rest[..1 + inner.len() + close.len()];
            let shape = bracket_shape(before, first);
            let items = parse_items(inner, depth + 1);
            done += text.len();
            parts.push(Part::Group(Group { text, shape, brackets: [&rest[..1], close], items }));
        } else {
            let more =
                rest.bytes().skip(1).take_while(|&byte| byte != b'"' && !is_open_bracket(byte));
            let text = &rest[..=more.count()];
            done += text.len();
            parts.push(Part::Plain(text));
        }
    }
    parts
}

pub(crate) fn is_open_bracket(byte: u8) -> bool {
    matches!(byte, b'[' | b'{' | b'(')
}

pub(crate) fn bracket_shape(before: &str, bracket: u8) -> Shape {
    match bracket {
        b'(' => Shape::Tuple,
        b'{' if before.trim_end().ends_with(char::is_alphanumeric) => Shape::Struct,
        _ => Shape::List,
    }
}

/// Whether a byte is a bracket or a quote. A `match` would make an indirect jump for each letter.
static IS_DELIMITER: [bool; 256] = {
    let (mut all, mut byte) = ([false; 256], 0);
    while byte < all.len() {
        all[byte] = matches!(byte as u8, b'"' | b'[' | b'{' | b'(' | b']' | b'}' | b')');
        byte += 1;
    }
    all
};

/// For text that starts with a bracket, returns the contents and the closing bracket, if any.
fn split_bracketed(text: &str) -> [&str; 2] {
    let bytes = text.as_bytes();
    let mut depth = 0;
    let mut at = 1;
    while at < bytes.len() {
        if !IS_DELIMITER[bytes[at] as usize] {
            at += 1;
            continue;
        }
        match bytes[at] {
            b'"' => at = end_of_string(bytes, at).unwrap_or(at),
            b'[' | b'{' | b'(' => depth += 1,
            b']' | b'}' | b')' if depth == 0 => return [&text[1..at], &text[at..=at]],
            b']' | b'}' | b')' => depth -= 1,
            _ => {}
        }
        at += 1;
    }
    [&text[1..], ""]
}

/// Iterates over bytes and their offsets. Yields only the first byte of a string or group.
pub(crate) fn top_level_bytes(text: &str) -> impl Iterator<Item = (usize, u8)> {
    let mut next = 0;
    std::iter::from_fn(move || {
        let at = next;
        let byte = *text.as_bytes().get(at)?;
        next += match byte {
            b'"' => string_at(&text[at..]).map_or(1, str::len),
            _ if is_open_bracket(byte) => split_bracketed(&text[at..])[0].len() + 2,
            _ => 1,
        };
        Some((at, byte))
    })
}

/// Splits a text at the commas outside of its strings and brackets.
pub fn split(text: &str) -> Vec<&str> {
    let mut items = Vec::new();
    let mut begin = 0;
    for (at, byte) in top_level_bytes(text) {
        if byte == b',' {
            items.push(&text[begin..at]);
            begin = at + 1;
        }
    }
    items.push(&text[begin..]);
    items
}

/// Returns a text with the items of its maps and sets in a fixed order.
pub fn canonical(text: &str) -> String {
    join_canonical(&parse(text), false)
}

fn join_canonical(items: &[Item<'_>], is_unordered: bool) -> String {
    let mut texts = Vec::with_capacity(items.len());
    for item in items {
        let mut text = String::with_capacity(item.text.len());
        for part in &item.parts {
            match part {
                Part::Plain(part) | Part::Quoted(part) => text += part,
                Part::Group(Group { shape, brackets: [open, close], items, .. }) => {
                    let inner = join_canonical(items, *shape == Shape::List && *open == "{");
                    text.extend([open, inner.as_str(), close]);
                }
            }
        }
        texts.push(text.trim().to_owned());
    }
    if is_unordered {
        texts.sort_unstable();
    }
    texts.join(", ")
}

/// If a text begins with a string in quotes, returns this string with its quotes.
pub fn string_at(text: &str) -> Option<&str> {
    let [b'"', ..] = text.as_bytes() else { return None };
    Some(&text[..=end_of_string(text.as_bytes(), 0)?])
}

/// Returns the offset of the quote that closes the one at `open`. A report scans many megabytes,
/// and in the `dev` profile an iterator or `get` would cost several calls per byte.
fn end_of_string(bytes: &[u8], open: usize) -> Option<usize> {
    let mut at = open + 1;
    while at < bytes.len() {
        match bytes[at] {
            b'"' => return Some(at),
            b'\\' => at += 2,
            _ => at += 1,
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Writes the tree with a letter for each part: `p`lain, `q`uoted, or the shape of a group.
    fn format_tree(items: &[Item]) -> String {
        let part = |part: &Part| match part {
            Part::Plain(_) => "p".to_owned(),
            Part::Quoted(_) => "q".to_owned(),
            Part::Group(group) => format!("{:?}<{}>", group.shape, format_tree(&group.items)),
        };
        let item = |item: &Item| item.parts.iter().map(part).collect::<String>();
        Vec::from_iter(items.iter().map(item)).join(",")
    }

    #[test]
    fn braces_are_a_struct_only_after_a_name() {
        let tree = parse(r#"S { a: {1: "x, ]\""}, b: Some([]) }, 2"#);
        assert_eq!(format_tree(&tree), "pStruct<pList<pq>,pTuple<List<>>p>,p");
    }

    #[test]
    fn parsing_is_lossless() {
        for piece in ["", "é,", "[", ")", "\"", "{é\"]", "a(\\"] {
            let text = piece.repeat(9001);
            assert_eq!(Vec::from_iter(parse(&text).iter().map(|item| item.text)).join(","), text);
        }
    }
}
