//! Fits text into terminal lines by dropping its least important fields.

use std::cmp::Reverse;
use std::fmt;

use printing::escaped;
use record::debug::{self, Part, Shape};

use crate::text::payload::{
    SHORT_LIST_LEN, is_identifier_char, shorten, shorten_apart, wanted_entry,
};
use crate::text::wrap::wrap_after;

/// The size budget for each list: see [`shorten`].
const LIST_BYTES: usize = 20;

/// A snapshot may change thousands of fields, and it takes time to try each. Only this many are
/// tried, by priority, even if more are required or a list loses all its fields.
const MAX_FIELDS: usize = 30;

/// How informative a field is. Fields with a low priority are dropped first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Priority {
    /// The field has the same value elsewhere.
    Low,
    Normal,
    /// A reply, or a loss.
    High,
    /// A flag or a variant, such as a rejection or a new role.
    Status,
    /// The field contains a value involved in the failure.
    Top,
    /// The step was chosen for this field, so it stays even if it takes a further line.
    Required,
}

/// A part of a step that may be shortened or dropped.
#[derive(Clone)]
pub(crate) enum Field {
    /// A field of a message, such as `term=3`.
    Payload(String),
    /// A change of a state, such as `term 1 → 2`. Some have no old value, as in `log gains [7]`.
    Change { head: String, old: Option<String>, new: String },
}

impl fmt::Display for Field {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Field::Payload(text) => f.write_str(text),
            Field::Change { head, old: Some(old), new } => write!(f, "{head} {old} → {new}"),
            Field::Change { head, old: None, new } => write!(f, "{head} {new}"),
        }
    }
}

/// Fixed text interleaved with lists of fields that may be dropped to save space.
#[derive(Default)]
pub(crate) struct Layout {
    /// Each list of fields, with the fixed text before it.
    segments: Vec<(String, Vec<(Field, Priority)>)>,
    /// The fields of the other steps. A shortened field must not look like a different one of these.
    pub(crate) neighbours: Vec<String>,
    /// The text after the last field. The layout leaves room for it, and the caller appends it.
    pub(crate) remarks: String,
}

impl Layout {
    /// Appends text that is never dropped.
    pub(crate) fn push_text(&mut self, words: impl Into<String>) {
        self.segments.push((words.into(), Vec::new()));
    }

    /// Appends a field after the latest fixed text.
    pub(crate) fn push_field(&mut self, field: Field, priority: Priority) {
        self.segments.last_mut().expect("a phrase begins with words").1.push((field, priority));
    }

    /// Replaces these paths by their file names, except inside field values.
    pub(crate) fn shorten_paths(&mut self, files: &[(&str, &str)]) {
        for words in self.segments.iter_mut().map(|(words, _)| words).chain([&mut self.remarks]) {
            for (path, name) in files {
                *words = words.replace(path, name);
            }
        }
    }

    /// Renders the fields for which `shown(list, index)` returns text, and `..` for the rest.
    fn render_selected<'a>(&self, shown: &dyn Fn(usize, usize) -> Option<&'a str>) -> String {
        let mut text = String::new();
        for (list, (words, fields)) in self.segments.iter().enumerate() {
            let mut kept: Vec<_> = (0..fields.len()).filter_map(|at| shown(list, at)).collect();
            if kept.len() < fields.len() {
                kept.push("..");
            }
            text += words;
            text += &kept.join(", ");
        }
        escaped(&text).into_owned()
    }

    /// Shortens a field so that it differs from its neighbours, and a change so that its sides differ.
    fn shorten_field(&self, field: &Field, form: &dyn Fn(&str) -> String) -> String {
        let whole = field.to_string();
        let short = form(&whole);
        match field {
            _ if short == whole => short,
            Field::Change { head, old: Some(old), new } => {
                let with_sides = |old: &str, new: &str| {
                    let old = Some(old.to_owned());
                    Field::Change { head: head.clone(), old, new: new.to_owned() }.to_string()
                };
                if short != with_sides(&form(new), &form(new)) {
                    return short;
                }
                let sides = shorten_apart(&[old, new], form);
                with_sides(&sides[0], &sides[1])
            }
            Field::Change { .. } => short,
            Field::Payload(text) => {
                let name_len =
                    text.find('=').filter(|&at| text[..at].chars().all(is_identifier_char));
                let (name, value) = text.split_at(name_len.map_or(0, |at| at + 1));
                let mut values = vec![value];
                values.extend(self.neighbours.iter().filter_map(|it| it.strip_prefix(name)));
                format!("{name}{}", shorten_apart(&values, form)[0])
            }
        }
    }

    /// Counts the lines of a rendered text together with the remarks.
    fn count_lines(&self, text: &str, width: usize) -> usize {
        wrap_after("", &format!("{text}{}", escaped(&self.remarks)), 0, width).len()
    }

    /// Returns the text with all fields.
    pub(crate) fn render(&self, form: &dyn Fn(&str) -> String) -> String {
        let segments = self.segments.iter().map(|(_, fields)| fields);
        let forms: Vec<Vec<_>> = segments
            .map(|it| it.iter().map(|it| self.shorten_field(&it.0, form)).collect())
            .collect();
        self.render_selected(&|list, at| Some(&forms[list][at]))
    }

    /// Counts the lines for all fields of at least this priority, with long values collapsed.
    pub(crate) fn height(&self, min: Priority, width: usize) -> usize {
        let mut forms = Vec::new();
        for (_, fields) in &self.segments {
            let short =
                fields.iter().map(|it| shorten(&collapse(&it.0.to_string()), LIST_BYTES, &[]));
            forms.push(Vec::from_iter(short));
        }
        let text = self.render_selected(&|list, at| {
            (self.segments[list].1[at].1 >= min).then_some(forms[list][at].as_str())
        });
        self.count_lines(&text, width)
    }

    /// Returns the text with the best fields that fit into these lines. Each list keeps one field,
    /// even if that takes a further line.
    pub(crate) fn fit(&self, lines: usize, width: usize, wanted: &[String]) -> String {
        let mut order = Vec::new();
        let mut shown = Vec::new();
        for (list, (_, fields)) in self.segments.iter().enumerate() {
            shown.push(vec![None; fields.len()]);
            for (at, (field, priority)) in fields.iter().enumerate() {
                let forms = [
                    self.shorten_field(field, &|it| shorten(it, LIST_BYTES, wanted)),
                    self.shorten_field(field, &|it| {
                        shorten(&collapse_keeping(it, wanted), LIST_BYTES, wanted)
                    }),
                ];
                // Structs mostly begin with what matters most.
                order.push((Reverse(*priority), at, list, forms));
            }
        }
        order.sort_unstable();
        order.truncate(MAX_FIELDS);
        for max_len in [width, 2 * width] {
            for (Reverse(priority), at, list, forms) in &order {
                if *priority == Priority::Required {
                    shown[*list][*at] = Some(forms[usize::from(forms[0].len() > max_len)].as_str());
                } else if shown[*list].iter().all(Option::is_none) {
                    let form = forms.iter().find(|form| form.len() <= max_len);
                    shown[*list][*at] = form.map(String::as_str);
                }
            }
        }
        let mut best = self.render_selected(&|list, at| shown[list][at]);
        let lines = lines.max(self.count_lines(&best, width));
        // A long value must not crowd out other fields, unless it is involved in the failure.
        let mut tries = Vec::new();
        for (Reverse(priority), at, list, forms) in &order {
            let forms = if *priority >= Priority::Top { &forms[..] } else { &forms[1..] };
            tries.push((at, list, forms));
        }
        tries.extend(order.iter().map(|(_, at, list, forms)| (at, list, &forms[..1])));
        for (at, list, forms) in tries {
            for form in forms {
                let before = shown[*list][*at].replace(form);
                let text = self.render_selected(&|list, at| shown[list][at]);
                if self.count_lines(&text, width) <= lines {
                    best = text;
                    break;
                }
                shown[*list][*at] = before;
            }
        }
        best
    }
}

/// Replaces the long groups of a field: a list by its length, and any other by `..`.
pub(crate) fn collapse(field: &str) -> String {
    collapse_keeping(field, &[])
}

/// Like [`collapse`], but a group keeps the entry of a `wanted` key: `{..} with k0=["v", 1]`.
fn collapse_keeping(field: &str, wanted: &[String]) -> String {
    let mut text = field.to_owned();
    for part in debug::parse(field).iter().flat_map(|item| &item.parts) {
        if let Part::Group(group) = part
            && group.text.len() > if group.brackets[0] == "[" { SHORT_LIST_LEN } else { LIST_BYTES }
        {
            let [open, close] = group.brackets;
            // The length of a list that is cut off is unknown.
            let is_counted = group.shape == Shape::List && close == "]";
            let inner = match group.items.len() {
                // JSON writes the variant of an enum as a map with one key.
                1 if open == "{" && group.text.ends_with("}}") => {
                    collapse(&group.text[1..group.text.len() - 1])
                }
                _ if !is_counted => "..".to_owned(),
                1 => "1 item".to_owned(),
                count => format!("{count} items"),
            };
            let entry = wanted_entry(group, wanted).map(|entry| format!(" with {entry}"));
            let short = format!("{open}{inner}{close}{}", entry.unwrap_or_default());
            if short.len() < group.text.len() {
                text = text.replacen(group.text, &short, 1);
            }
        }
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_least_informative_fields_go_first_and_no_value_is_cut() {
        let mut layout = Layout::default();
        layout.push_text("Put ");
        layout.push_field(Field::Payload("client=123456".to_owned()), Priority::Low);
        layout.push_field(Field::Payload(format!("log={:?}", [1000; 30])), Priority::Normal);
        layout.push_field(Field::Payload("key=\"a b\"".to_owned()), Priority::Top);
        assert_eq!(layout.fit(1, 35, &[]), r#"Put log=[30 items], key="a b", .."#);
        assert_eq!(layout.fit(1, 20, &[]), r#"Put key="a b", .."#);
    }

    #[test]
    fn a_long_value_gives_way_to_later_fields_and_keeps_its_variant() {
        let mut layout = Layout::default();
        layout.push_text("");
        layout.push_field(Field::Payload("n=1".to_owned()), Priority::Normal);
        layout.push_field(
            Field::Payload("phase={Accept={round=27, peer=4, v=1}}".to_owned()),
            Priority::Normal,
        );
        layout.push_field(Field::Payload("applied=0".to_owned()), Priority::Normal);
        assert_eq!(layout.fit(1, 50, &[]), "n=1, phase={Accept={..}}, applied=0");
    }

    #[test]
    fn the_sides_of_a_change_never_look_equal() {
        let mut layout = Layout::default();
        layout.push_text("");
        let [old, new] = [1, 2].map(|n| format!("\"{0}{n}{0}\"", "x".repeat(50)));
        let change = Field::Change { head: "value".to_owned(), old: Some(old), new };
        layout.push_field(change, Priority::Normal);
        let text = layout.fit(1, 80, &[]);
        let (old, new) = text.split_once(" → ").unwrap();
        assert!(old.contains("x1x") && new.contains("x2x"), "{text}");
    }
}
