//! The tree of a `Debug` text.
//!
//! A server's description is any text, but mostly the `Debug` text of a struct, or a list of
//! `name=value`. So every text has a tree, and the tree has all of the text.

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
pub fn parse(mut text: &str) -> Vec<Item<'_>> {
    items(&mut text, 0)
}

/// Takes the items before the closing bracket of this depth.
fn items<'a>(rest: &mut &'a str, depth: usize) -> Vec<Item<'a>> {
    let mut all = vec![item(rest, depth)];
    while let Some(after_comma) = rest.strip_prefix(',') {
        *rest = after_comma;
        all.push(item(rest, depth));
    }
    all
}

fn item<'a>(rest: &mut &'a str, depth: usize) -> Item<'a> {
    let start = *rest;
    let mut parts = Vec::new();
    while let Some(next) = rest.chars().next() {
        let part = match (next, string_at(rest)) {
            (',', _) => break,
            (']' | '}' | ')', _) if depth > 0 => break,
            ('[' | '{' | '(', _) if depth < MAX_DEPTH => {
                let follows_name = taken(start, rest).trim_end().ends_with(char::is_alphanumeric);
                Part::Group(group(rest, depth + 1, follows_name))
            }
            (_, Some(string)) => Part::Quoted(take(rest, string.len())),
            (_, None) => {
                let mut later = rest.char_indices().skip(1);
                let end = later.find(|(_, c)| ",\"[]{}()".contains(*c));
                Part::Plain(take(rest, end.map_or(rest.len(), |(at, _)| at)))
            }
        };
        parts.push(part);
    }
    Item { text: taken(start, rest), parts }
}

fn group<'a>(rest: &mut &'a str, depth: usize, follows_name: bool) -> Group<'a> {
    let start = *rest;
    let open = take(rest, 1);
    let shape = match open {
        "(" => Shape::Tuple,
        "{" if follows_name => Shape::Struct,
        _ => Shape::List,
    };
    let items = items(rest, depth);
    let close = take(rest, rest.len().min(1));
    Group { text: taken(start, rest), shape, brackets: [open, close], items }
}

fn take<'a>(rest: &mut &'a str, length: usize) -> &'a str {
    let (taken, after) = rest.split_at(length);
    *rest = after;
    taken
}

/// Returns the beginning of a text, of which `rest` is left.
fn taken<'a>(text: &'a str, rest: &str) -> &'a str {
    &text[..text.len() - rest.len()]
}

/// If a text begins with a string in quotes, returns this string with its quotes.
pub fn string_at(text: &str) -> Option<&str> {
    let mut bytes = text.strip_prefix('"')?.bytes().enumerate();
    while let Some((at, byte)) = bytes.next() {
        match byte {
            b'"' => return Some(&text[..at + 2]),
            b'\\' => _ = bytes.next(),
            _ => {}
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Writes the tree with a letter for each part: `p`lain, `q`uoted, or the shape of a group.
    fn outline(items: &[Item]) -> String {
        let part = |part: &Part| match part {
            Part::Plain(_) => "p".to_owned(),
            Part::Quoted(_) => "q".to_owned(),
            Part::Group(group) => format!("{:?}<{}>", group.shape, outline(&group.items)),
        };
        let item = |item: &Item| item.parts.iter().map(part).collect::<String>();
        Vec::from_iter(items.iter().map(item)).join(",")
    }

    #[test]
    fn braces_are_a_struct_only_after_a_name() {
        let tree = parse(r#"S { a: {1: "x, ]\""}, b: Some([]) }, 2"#);
        assert_eq!(outline(&tree), "pStruct<pList<pq>,pTuple<List<>>p>,p");
    }

    #[test]
    fn the_items_have_all_of_any_text() {
        for piece in ["", "é,", "[", ")", "\"", "{é\"]", "a(\\"] {
            let text = piece.repeat(9001);
            assert_eq!(Vec::from_iter(parse(&text).iter().map(|item| item.text)).join(","), text);
        }
    }
}
