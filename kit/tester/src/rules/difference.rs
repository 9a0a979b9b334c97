//! Compares the `Debug` texts of two states, whatever the order of their maps and sets.

use record::debug::{self, Group, Item, Part, Shape};

/// Returns the first part in which two texts differ, with the names around it.
pub(super) fn between(one: &str, other: &str) -> Option<[String; 2]> {
    if one == other {
        return None;
    }
    let (one, other) = (format!("({one})"), format!("({other})"));
    let (one, other) = (&debug::parse(&one)[0], &debug::parse(&other)[0]);
    let without_brackets = |text: String| text[1..text.len() - 1].to_owned();
    (sorted(one) != sorted(other)).then(|| narrowed(one, other).map(without_brackets))
}

/// Returns the text of an item, with the items of its maps and sets in a fixed order.
fn sorted(item: &Item<'_>) -> String {
    let part = |part: &Part<'_>| match part {
        Part::Plain(text) | Part::Quoted(text) => (*text).to_owned(),
        Part::Group(group @ Group { brackets: [open, close], .. }) => {
            format!(
                "{open}{}{close}",
                items(group).map(|(text, _)| text).collect::<Vec<_>>().join(", ")
            )
        }
    };
    item.parts.iter().map(part).collect::<String>().trim().to_owned()
}

/// Returns the items of a group with their [`sorted`] texts.
fn items<'a>(group: &'a Group<'a>) -> impl Iterator<Item = (String, &'a Item<'a>)> {
    let mut items = Vec::from_iter(group.items.iter().map(|item| (sorted(item), item)));
    if is_unordered(group) {
        items.sort_by(|a, b| a.0.cmp(&b.0));
    }
    items.into_iter()
}

fn is_unordered(group: &Group<'_>) -> bool {
    group.shape == Shape::List && group.brackets[0] == "{"
}

/// Returns the group with which an item ends, and the text before it.
fn split<'a>(item: &'a Item<'a>) -> Option<(&'a str, &'a Group<'a>)> {
    let text = item.text.trim();
    let group = item.parts.iter().rev().find_map(|part| match part {
        Part::Group(group) => Some(group),
        _ => None,
    })?;
    Some((text.strip_suffix(group.text)?, group))
}

/// Leaves out what two different items have in common.
fn narrowed(one: &Item<'_>, other: &Item<'_>) -> [String; 2] {
    let groups = split(one).zip(split(other));
    let Some(((name, ones), (_, others))) =
        groups.filter(|((a, ones), (b, others))| a == b && ones.brackets == others.brackets)
    else {
        return [sorted(one), sorted(other)];
    };
    let inner = match first_difference(ones, others) {
        [Some(one), Some(other)] => narrowed(one, other),
        one_of_them => one_of_them.map(|item| item.map_or("no such item".to_owned(), sorted)),
    };
    let [open, close] = ones.brackets;
    inner.map(|inner| format!("{name}{open}{inner}{close}"))
}

/// Returns the first items that differ. In a map, they have the same key, or one is missing.
fn first_difference<'a>(one: &'a Group<'a>, other: &'a Group<'a>) -> [Option<&'a Item<'a>>; 2] {
    let filled = |group| items(group).filter(|(text, _)| !text.is_empty());
    let (mut ones, mut others) = (filled(one), filled(other));
    loop {
        let (a, b) = match (ones.next(), others.next()) {
            (Some(a), Some(b)) if a.0 == b.0 => continue,
            (Some(a), Some(b)) => (a, b),
            (a, b) => return [a.map(|a| a.1), b.map(|b| b.1)],
        };
        let key = |text: &str| text.split_once(": ").map(|(key, _)| key.to_owned());
        let are_partners = !is_unordered(one) || key(&a.0).is_some() && key(&a.0) == key(&b.0);
        return match (are_partners, a.0 < b.0) {
            (true, _) => [Some(a.1), Some(b.1)],
            (false, true) => [Some(a.1), None],
            (false, false) => [None, Some(b.1)],
        };
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_maps_and_sets_may_have_any_order() {
        assert_eq!(
            between(r#"S { a: {1: {"x", "y"}, 2: {}} }"#, r#"S { a: {2: {}, 1: {"y", "x"}} }"#),
            None
        );
        assert_eq!(between("[1, 2]", "[2, 1]"), Some(["[1]".into(), "[2]".into()]));
    }

    #[test]
    fn a_difference_has_the_names_around_it() {
        let state = |sessions| format!("S {{ values: {{1: 2}}, sessions: {{{sessions}}} }}");
        let part = |inner| format!("S {{sessions: {{{inner}}}}}");
        for (one, other, expected) in [
            ("7: 1, 8: 1", "8: 2, 7: 1", ["8: 1", "8: 2"]),
            ("7: 1, 8: 1", "8: 1", ["7: 1", "no such item"]),
            ("", "8: 1", ["no such item", "8: 1"]),
        ] {
            assert_eq!(between(&state(one), &state(other)), Some(expected.map(part)));
        }
    }
}
