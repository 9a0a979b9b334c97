//! Compares two descriptions of a server. A description is any text, but mostly the `Debug` text
//! of a struct, or a list of `name=value`.

use record::debug::{self, Item, Part, Shape};

use super::words::cut;

/// A value up to this length is shown whole. Of a longer list, only the changed items are shown.
const SHORT: usize = 30;

/// Returns a text for each field that has changed. Times do not count, because every heartbeat
/// changes them.
pub(super) fn between(old: &str, new: &str) -> Vec<String> {
    let mut before = fields(old);
    let changes = fields(new).into_iter().filter_map(|(name, value)| {
        let place = before.iter().position(|&(other, _)| other == name);
        let old = place.map(|place| before.remove(place).1).unwrap_or_default();
        (old != value && name != "nanos" && !is_time(&value) && !is_time(&old))
            .then(|| format!("{name} {}", change(&old, &value)))
    });
    changes.collect()
}

fn is_time(value: &str) -> bool {
    let number = value.strip_suffix('s').map(|rest| rest.trim_end_matches(['m', 'µ', 'n']));
    value.contains("Instant") || number.is_some_and(|number| number.parse::<f64>().is_ok())
}

fn change(old: &str, new: &str) -> String {
    if old.is_empty() {
        return cut(new, 3 * SHORT);
    }
    if old.len().max(new.len()) <= SHORT || !new.starts_with(['[', '{']) {
        return format!("{} → {}", cut(old, 2 * SHORT), cut(new, 2 * SHORT));
    }
    let (old, new) = (items(old), items(new));
    let same = old.iter().zip(&new).take_while(|(one, other)| one == other).count();
    let (old, new) = (&old[same..], &new[same..]);
    let same = old.iter().rev().zip(new.iter().rev()).take_while(|(a, b)| a == b).count();
    let part = |verb: &str, items: &[&str]| match &items[..items.len() - same] {
        [] => None,
        items => Some(format!("{verb} {}", cut(&items.join(", "), 3 * SHORT))),
    };
    Vec::from_iter(part("loses", old).into_iter().chain(part("gains", new))).join(" and ")
}

/// Returns the names and values of the fields, also of those in nested structs.
fn fields(text: &str) -> Vec<(&str, String)> {
    let mut all = vec![("state", String::new())];
    add_fields(&debug::parse(text), &mut all);
    all.into_iter().map(|(name, value)| (name, value.trim_matches([' ', ',']).to_owned())).collect()
}

/// Text belongs to the last field of `all`, until a name begins a new one.
fn add_fields<'a>(items: &[Item<'a>], all: &mut Vec<(&'a str, String)>) {
    let append = |all: &mut Vec<(&str, String)>, text: &str| {
        all.last_mut().expect("there is always a field").1 += text;
    };
    for item in items {
        for part in &item.parts {
            match part {
                Part::Plain(text) => {
                    let mut rest = *text;
                    while let Some((before, name, after)) = split_at_name(rest) {
                        append(all, before);
                        all.push((name, String::new()));
                        rest = after;
                    }
                    append(all, rest);
                }
                Part::Quoted(text) => append(all, text),
                Part::Group(group) if group.shape == Shape::Struct => add_fields(&group.items, all),
                Part::Group(group) => append(all, group.text),
            }
        }
        append(all, ",");
    }
}

/// Splits a text at its first `name=` or `name: `.
fn split_at_name(text: &str) -> Option<(&str, &str, &str)> {
    text.match_indices(['=', ':']).find_map(|(at, sign)| {
        let before = text[..at].trim_end_matches(|c: char| c.is_alphanumeric() || c == '_');
        let name = &text[before.len()..at];
        let after = &text[at + 1..];
        (!name.is_empty() && (sign == "=" || after.starts_with(' ')))
            .then_some((before, name, after))
    })
}

/// Returns the items of a list or a map.
fn items(list: &str) -> Vec<&str> {
    let tree = debug::parse(list);
    let items = match &tree[0].parts[..] {
        [Part::Group(group)] => &group.items,
        _ => &tree,
    };
    items.iter().map(|item| item.text.trim()).filter(|item| !item.is_empty()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pairs_and_structs_have_fields() {
        let changes = between("role=leader term=1 next=[1, 2]", "role=follower term=1 next=[1, 3]");
        assert_eq!(changes, ["role leader → follower", "next [1, 2] → [1, 3]"]);
        let state = |vote, nanos, log| {
            format!(
                "State {{ saved: Saved {{ log: [{log}], vote: {vote} }}, note: \"a: }}\", \
                 deadline: Instant {{ nanos: {nanos} }}, timeout: {nanos}ms }}"
            )
        };
        let old = state("Some(1)", 5, "Entry { term: 1, x: 1 }, Entry { term: 1, x: 2 }");
        let new = state("None", 6, "Entry { term: 1, x: 1 }, Entry { term: 2, x: 3 }");
        let log = "log loses Entry { term: 1, x: 2 } and gains Entry { term: 2, x: 3 }";
        assert_eq!(between(&old, &new), [log, "vote Some(1) → None"]);
    }

    #[test]
    fn any_other_text_is_one_field() {
        assert_eq!(between("I lead", "I follow"), ["state I lead → I follow"]);
        for odd in ["}}", "a=\"", "é: [", "=", ": ", "A { } b=1 }", "a=b=c", ""] {
            assert_eq!(between(odd, odd), [""; 0]);
        }
    }
}
