//! Shortens the description of a server for a failure report.
//!
//! Most descriptions are the `Debug` text of a state, with a log or a map of any size between
//! the fields that explain a failure. So lists, maps and strings get shorter, and all fields stay.

/// A description of up to this many bytes stays as it is.
const SHORT: usize = 600;

/// A list keeps its first items up to this many bytes, and a string as many characters at
/// each end.
const BEGIN: usize = 40;

/// A list keeps its last items up to this many bytes. In a log, these are the newest entries.
const END: usize = 160;

/// The characters that remain at each end of a text that has no lists to shorten.
const LAST_RESORT: usize = 2000;

/// The text since an opening bracket.
#[derive(Default)]
struct Group {
    /// The opening bracket; nothing for the whole description.
    bracket: String,
    /// Whether it is a list, a set or a map, and not a struct or a tuple.
    is_list: bool,
    /// The items before the last comma.
    items: Vec<String>,
    /// The text since the last comma.
    rest: String,
}

/// Shortens the long lists, maps and strings of a long description.
pub(crate) fn shorten(description: &str) -> String {
    if description.len() <= SHORT {
        return description.to_owned();
    }
    let (mut outer, mut group) = (Vec::new(), Group::default());
    let mut text = description;
    while let Some(next) = text.chars().next() {
        let token;
        (token, text) = text.split_at(string_length(text).unwrap_or(next.len_utf8()));
        match next {
            '[' | '{' | '(' => {
                let follows_name = group.rest.trim_end().ends_with(char::is_alphanumeric);
                let is_list = next == '[' || next == '{' && !follows_name;
                let inner = Group { bracket: token.to_owned(), is_list, ..Group::default() };
                outer.push(std::mem::replace(&mut group, inner));
            }
            ']' | '}' | ')' => {
                if let Some(around) = outer.pop() {
                    let inner = std::mem::replace(&mut group, around);
                    group.rest += &inner.text();
                }
                group.rest += token;
            }
            ',' => group.items.push(std::mem::take(&mut group.rest)),
            _ => group.rest += &without_middle(token, BEGIN),
        }
    }
    outer.push(group);
    without_middle(&outer.into_iter().map(Group::text).collect::<String>(), LAST_RESORT)
}

impl Group {
    /// Returns the text. A long list has a count in place of its middle.
    fn text(self) -> String {
        let Group { bracket, is_list, mut items, rest } = self;
        items.push(rest);
        let (first, last) = (fitting(items.iter(), BEGIN), fitting(items.iter().rev(), END));
        let left_out = items.len().saturating_sub(first + last);
        if is_list && left_out > 1 {
            items.splice(first..first + left_out, [format!(" ... {left_out} more ...")]);
        }
        bracket + &items.join(",")
    }
}

/// Returns how many items fit into this many bytes, but at least 1.
fn fitting<'a>(items: impl Iterator<Item = &'a String>, mut room: usize) -> usize {
    let fits = |item: &&String| room.checked_sub(item.len() + 1).map(|rest| room = rest).is_some();
    items.take_while(fits).count().max(1)
}

/// If a text begins with a string in quotes, returns the number of its bytes.
fn string_length(text: &str) -> Option<usize> {
    let mut is_escaped = false;
    let end = text.strip_prefix('"')?.bytes().position(|byte| {
        let is_end = byte == b'"' && !is_escaped;
        is_escaped = byte == b'\\' && !is_escaped;
        is_end
    })?;
    Some(end + 2)
}

/// Keeps this many characters at each end of a long text.
fn without_middle(text: &str, kept: usize) -> String {
    let count = text.chars().count();
    if count <= 2 * kept {
        return text.to_owned();
    }
    let begin: String = text.chars().take(kept).collect();
    let end: String = text.chars().skip(count - kept).collect();
    format!("{begin} [...] {end}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_fields_between_long_lists_stay() {
        let entry = format!("Entry {{ term: 2, command: {:?} }}", [7; 300]);
        let log = vec![entry; 500].join(", ");
        let data: std::collections::BTreeMap<_, _> = (0..900).map(|key| (key, "a, ]\"")).collect();
        let fields = "role: Leader, commit_index: 417, next_index: [9, 8, 7, 6, 5, 4, 3]";
        let value = "é".repeat(5000);
        let short = shorten(&format!(
            "State {{ term: 3, log: [{log}], {fields}, data: {data:?}, last: {value:?}, me: 1 }}"
        ));
        for part in ["State { term: 3, log: [Entry { term: 2, command: [7, 7, ", fields] {
            assert!(short.contains(part), "{part}: {short}");
        }
        for part in
            ["}, ... 498 more ..., Entry {", r#" 899: "a, ]\""}, last: "éé"#, "é\", me: 1 }"]
        {
            assert!(short.contains(part), "{part}: {short}");
        }
        assert!(short.len() < 1200, "{short}");
    }

    #[test]
    fn a_struct_keeps_all_its_fields() {
        let fields: Vec<_> = (0..100).map(|number| format!("field_{number}: (1, 2)")).collect();
        let state = format!("State {{ {} }}", fields.join(", "));
        assert_eq!(shorten(&state), state);
    }

    #[test]
    fn any_other_text_keeps_its_begin_and_its_end() {
        for middle in ["x", "[", ")", "\"", "é,"] {
            let short = shorten(&format!("term=3 {} role=leader", middle.repeat(9001)));
            assert!(short.starts_with("term=3 ") && short.ends_with(" role=leader"), "{short}");
            assert!(short.chars().count() < 4100, "{short}");
        }
    }
}
