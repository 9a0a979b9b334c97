//! Compares two descriptions of a server. A description is any text, but mostly the `Debug` text
//! of a struct, or a list of `name=value`.

use super::words::{cut, string_at};

/// A value up to this length is shown whole. Of a longer list, only the changed items are shown.
const SHORT: usize = 30;

/// Returns a text for each field that has changed. Times do not count, because every heartbeat
/// changes them.
pub(super) fn between(old: &str, new: &str) -> Vec<String> {
    let mut before = fields(old);
    let changes = fields(new).into_iter().filter_map(|(name, value)| {
        let place = before.iter().position(|&(other, _)| other == name);
        let old = place.map_or("", |place| before.remove(place).1);
        (old != value && name != "nanos" && !is_time(value) && !is_time(old))
            .then(|| format!("{name} {}", change(old, value)))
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

/// Returns the places and characters outside of strings, each with the number of open lists,
/// maps and tuples, and of open structs.
fn outline(text: &str) -> Vec<(usize, char, [usize; 2])> {
    let (mut all, mut open, mut depth, mut skip) = (Vec::new(), Vec::new(), [0, 0], 0);
    for (at, c) in text.char_indices() {
        if at < skip {
            continue;
        }
        skip = at + string_at(&text[at..]).map_or(0, str::len);
        if matches!(c, '[' | '(' | '{') {
            let is_struct = c == '{' && text[..at].trim_end().ends_with(char::is_alphanumeric);
            open.push(usize::from(is_struct));
            depth[usize::from(is_struct)] += 1;
        } else if matches!(c, ']' | ')' | '}') {
            open.pop().inspect(|&kind| depth[kind] -= 1);
        }
        all.push((at, c, depth));
    }
    all
}

/// Returns the names and values of the fields, also of those in nested structs.
fn fields(text: &str) -> Vec<(&str, &str)> {
    let (mut all, mut name, mut from, mut until) = (Vec::new(), "state", 0, None);
    let mut structs = 0;
    for (at, c, [lists, now]) in outline(text) {
        if std::mem::replace(&mut structs, now) > now && lists == 0 {
            until.get_or_insert(at);
        }
        if lists > 0 || c != '=' && !text[at..].starts_with(": ") {
            continue;
        }
        let word = text[..at].trim_end_matches(|c: char| c.is_alphanumeric() || c == '_').len();
        if (from..at).contains(&word) {
            all.push((name, &text[from..until.take().unwrap_or(word)]));
            (name, from) = (&text[word..at], at + 1);
        }
    }
    all.push((name, &text[from..until.unwrap_or(text.len())]));
    all.into_iter().map(|(name, value)| (name, value.trim_matches([' ', ',']))).collect()
}

/// Returns the items of a list or a map.
fn items(list: &str) -> Vec<&str> {
    let inner = list.strip_prefix(['[', '{']).unwrap_or(list);
    let inner = inner.strip_suffix([']', '}']).unwrap_or(inner);
    let commas = outline(inner).into_iter().filter(|&(_, c, depth)| c == ',' && depth == [0, 0]);
    let mut from = 0;
    let ends = commas.map(|(at, ..)| at).chain([inner.len()]);
    let items = ends.map(|at| inner[std::mem::replace(&mut from, at + 1)..at].trim());
    items.filter(|item| !item.is_empty()).collect()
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
