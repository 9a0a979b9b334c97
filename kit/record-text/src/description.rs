//! Splits a server's state dump (its *description*) into fields, and diffs two dumps.
//!
//! A description is any text, but mostly the `Debug` text of a struct, or a list of `name=value`.
//! A run has thousands of descriptions that are nearly equal, so this file looks only into the
//! parts that differ, instead of building the [tree](crate::debug) of each.

use std::collections::BTreeMap;

use crate::debug::{Shape, bracket_shape, canonical, is_open_bracket, split, top_level_bytes};

/// Lists up to this many bytes are shown in full. Longer ones show only their changed items.
const MAX_INLINE_LEN: usize = 30;

/// Deeper values are plain text, so that no description overflows the stack.
const MAX_DEPTH: usize = 16;

/// The value of a field that a description does not have.
const ABSENT: &str = "(absent)";

/// A change of one field.
#[derive(Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Change {
    /// The whole name, such as `config.shards` or `data["k"]`.
    pub path: String,
    /// The value, or the items that are gone. Empty if the field only gains something.
    pub old: String,
    /// The value, or the new items. Empty if the field only loses something.
    pub new: String,
    /// Whether `old` and `new` are only items of the field.
    pub is_of_items: bool,
    /// Whether `old` and `new` are the contents of a `Some`.
    pub is_in_some: bool,
}

impl Change {
    /// Returns whether something is forgotten or goes backwards. Many mistakes look like this.
    pub fn is_loss(&self) -> bool {
        match (self.old.parse::<i128>(), self.new.parse::<i128>()) {
            _ if self.is_of_items => !self.old.is_empty(),
            (Ok(old), Ok(new)) => new < old,
            _ => {
                matches!(&*self.new, "None" | "none" | "null" | "[]" | "{}" | ABSENT)
                    && !matches!(&*self.old, "" | ABSENT)
            }
        }
    }
}

/// The outermost level of a value.
enum Value<'a> {
    /// A name, and fields.
    Struct(&'a str, Vec<(&'a str, &'a str)>),
    Map(Vec<(&'a str, &'a str)>),
    /// A list, a set or a tuple, with the name before it.
    List(&'a str, Vec<&'a str>),
    Plain,
}

fn split_items(text: &str) -> Vec<&str> {
    let items = split(text).into_iter().map(str::trim);
    items.filter(|item| !item.is_empty() && *item != "..").collect()
}

/// Splits `key: value`.
fn split_entry(item: &str) -> Option<(&str, &str)> {
    let (at, _) =
        top_level_bytes(item).find(|&(at, _)| item.as_bytes()[at..].starts_with(b": "))?;
    Some((&item[..at], &item[at + 2..]))
}

/// Splits `a=1 b=[2, 3]`.
fn split_pairs(text: &str) -> Vec<(&str, &str)> {
    let is_identifier_char = |c: char| c.is_alphanumeric() || c == '_';
    let signs = top_level_bytes(text).filter(|&(_, byte)| byte == b'=');
    let names = signs.map(|(at, _)| (text[..at].trim_end_matches(is_identifier_char).len(), at));
    let names = Vec::from_iter(names.filter(|(begin, sign)| begin < sign));
    let ends = names.iter().skip(1).map(|&(begin, _)| begin).chain([text.len()]);
    let pair = |(&(begin, sign), end): (&(usize, usize), usize)| {
        (&text[begin..sign], text[sign + 1..end].trim_matches([' ', ',']))
    };
    names.iter().zip(ends).map(pair).collect()
}

impl<'a> Value<'a> {
    fn parse(text: &'a str) -> Self {
        let mut groups = top_level_bytes(text).filter(|(_, byte)| is_open_bracket(*byte));
        let (Some((open, bracket)), None) = (groups.next(), groups.next()) else {
            return Value::Plain;
        };
        let Some(inner) = text[open + 1..].strip_suffix([']', '}', ')']) else {
            return Value::Plain;
        };
        let name = text[..open].trim();
        let items = split_items(inner);
        let entries = || items.iter().map(|item| split_entry(item)).collect::<Option<Vec<_>>>();
        match (bracket == b'{').then(entries).flatten() {
            Some(entries) if bracket_shape(name, bracket) == Shape::Struct => {
                Value::Struct(name, entries)
            }
            Some(entries) => Value::Map(entries),
            None => Value::List(name, items),
        }
    }

    /// A whole description may also be a list of pairs, and a struct may follow a pair.
    fn parse_root(text: &'a str) -> Self {
        let mut fields = Vec::new();
        for (name, value) in split_pairs(text) {
            if let Value::Struct(head, inner) = Value::parse(value)
                && let Some((own, _type)) = head.rsplit_once(' ')
            {
                fields.push((name, own));
                fields.extend(inner);
            } else {
                fields.push((name, value));
            }
        }
        if fields.is_empty() { Value::parse(text) } else { Value::Struct("", fields) }
    }
}

/// Returns whether a value is an encoded struct or map, such as `{term=1, "a"=2}`, and not a set.
fn is_encoded_map(value: &str) -> bool {
    let Some(inner) = value.strip_prefix('{') else { return false };
    let mut signs = top_level_bytes(inner).filter(|it| matches!(it.1, b'=' | b','));
    signs.next().is_some_and(|(_, sign)| sign == b'=')
}

fn child_path(path: &str, name: &str) -> String {
    if path.is_empty() { name.to_owned() } else { format!("{path}.{name}") }
}

/// A description without fields is one field of this name.
fn field_name(path: &str) -> &str {
    if path.is_empty() { "state" } else { path }
}

/// Times are ignored, because every heartbeat changes one.
fn is_time(value: &str) -> bool {
    let number = value.strip_suffix('s').map(|rest| rest.trim_end_matches(['m', 'µ', 'n']));
    value.starts_with("Instant {") || number.is_some_and(|number| number.parse::<f64>().is_ok())
}

/// Returns the names and values of the fields of a description, also of those in nested structs.
/// Leaves out times. A role with fields, such as `Follower { .. }`, also has its name as a value.
///
/// ```
/// let fields = record_text::description::fields("S { config: C { shards: [1, 2] }, shards: {} }");
/// assert_eq!(fields, [("config.shards".to_owned(), "[1, 2]"), ("shards".to_owned(), "{}")]);
/// ```
pub fn fields(description: &str) -> Vec<(String, &str)> {
    let mut all = fields_with_times(description);
    all.retain(|(_, value)| !is_time(value));
    all
}

/// Like [`fields`], but keeps the times.
pub fn fields_with_times(description: &str) -> Vec<(String, &str)> {
    flatten(description, &is_role)
}

/// Like [`fields`], but each nested struct is a field too, whose value is its name. `Debug` writes a
/// variant with fields just like a struct, so only a comparison can tell whether that name matters.
pub fn fields_with_names(description: &str) -> Vec<(String, &str)> {
    let mut all = flatten(description, &|_, _| true);
    all.retain(|(_, value)| !is_time(value));
    all
}

/// Returns whether a name before braces is surely a variant, as in `role: Follower { .. }`.
fn is_role(path: &str, name: &str) -> bool {
    matches!(name, "Follower" | "Candidate" | "Leader") || path.ends_with("role")
}

/// Returns each `Instant` of a description in nanoseconds, also those in options and collections.
pub fn instants(description: &str) -> Vec<(String, i64)> {
    const START: &str = "Instant { nanos: ";
    let mut all = Vec::new();
    let mut stack = Vec::from_iter(fields_with_times(description).into_iter().map(|it| (it, 0)));
    while let Some(((path, text), depth)) = stack.pop() {
        if let Some(nanos) = text.strip_circumfix(START, " }") {
            all.extend(nanos.parse().ok().map(|nanos| (path, nanos)));
        } else if depth < MAX_DEPTH && text.contains(START) {
            for (step, child) in children(text) {
                stack.push(((format!("{path}{step}"), child), depth + 1));
            }
        }
    }
    all
}

/// `keeps_name` gets the path and the name of each nested struct.
fn flatten<'a>(
    description: &'a str,
    keeps_name: &dyn Fn(&str, &str) -> bool,
) -> Vec<(String, &'a str)> {
    let mut all = Vec::new();
    let mut stack = vec![(String::new(), description)];
    while let Some((path, text)) = stack.pop() {
        let value = match text.chars().next() {
            _ if path.is_empty() => Value::parse_root(text),
            // A log or a map has no fields, and most of the bytes.
            Some('[' | '{') => Value::Plain,
            _ => Value::parse(text),
        };
        match value {
            Value::Struct(name, fields)
                if !is_time(text) && path.matches('.').count() < MAX_DEPTH =>
            {
                if !path.is_empty() && keeps_name(&path, name) {
                    all.push((path.clone(), name));
                }
                let inner = fields.into_iter().rev();
                stack.extend(inner.map(|(name, text)| (child_path(&path, name), text)));
            }
            _ => all.push((field_name(&path).to_owned(), text)),
        }
    }
    all
}

/// Returns the outermost parts of a value in a description or a message. Each has the text that it
/// adds to a path: `.name`, `[key]`, `[index]`, or nothing for the contents of a `Some`.
pub fn children(value: &str) -> Vec<(String, &str)> {
    let mut all = Vec::new();
    match Value::parse(value) {
        Value::Struct(_, fields) => {
            all.extend(fields.iter().map(|it| (format!(".{}", it.0), it.1)));
        }
        Value::Map(entries) => all.extend(entries.iter().map(|it| (format!("[{}]", it.0), it.1))),
        Value::List(name, items) => {
            for (index, &item) in items.iter().enumerate() {
                all.push(match top_level_bytes(item).find(|it| it.1 == b'=') {
                    Some((at, _)) => (format!(".{}", &item[..at]), &item[at + 1..]),
                    None if name == "Some" => (String::new(), item),
                    None => (format!("[{index}]"), item),
                });
            }
        }
        Value::Plain => {}
    }
    all
}

/// Returns the changes between two descriptions.
pub fn changes(old: &str, new: &str) -> Vec<Change> {
    let mut changes = Changes::default();
    changes.compare("", [old, new], Value::parse_root, 0);
    changes.0
}

#[derive(Default)]
struct Changes(Vec<Change>);

impl Changes {
    fn compare<'a>(
        &mut self,
        path: &str,
        [old, new]: [&'a str; 2],
        parse: fn(&'a str) -> Value<'a>,
        depth: usize,
    ) {
        if old == new || is_time(old) && is_time(new) {
            return;
        }
        let mut inner = |path: &str, texts| self.compare(path, texts, Value::parse, depth + 1);
        match (parse(old), parse(new)) {
            _ if depth > MAX_DEPTH => self.push_value(path, old, new),
            (Value::Struct(a, olds), Value::Struct(b, news)) if a == b => {
                let mut olds = BTreeMap::from_iter(olds);
                for (name, new) in news {
                    inner(&child_path(path, name), [olds.remove(name).unwrap_or(ABSENT), new]);
                }
                for (name, old) in olds {
                    inner(&child_path(path, name), [old, ABSENT]);
                }
            }
            (Value::Map(olds), Value::Map(news)) => {
                self.diff_map(field_name(path), olds, news, depth);
            }
            // Such as `Some(Config { .. })`.
            (Value::List(a, olds), Value::List(b, news))
                if a == b && !a.is_empty() && olds.len() == 1 && news.len() == 1 =>
            {
                inner(path, [olds[0], news[0]]);
                if let Some(change) = self.0.last_mut().filter(|it| it.path == path) {
                    change.is_in_some = a == "Some";
                }
            }
            _ if old.len().max(new.len()) <= MAX_INLINE_LEN => self.push_value(path, old, new),
            _ if is_encoded_map(old) || is_encoded_map(new) => self.push_value(path, old, new),
            (Value::List(a, olds), Value::List(b, news)) if a == b => {
                self.diff_seq(field_name(path), &olds, &news, new.chars().next_back(), depth);
            }
            _ => self.push_value(path, old, new),
        }
    }

    fn push_value(&mut self, path: &str, old: &str, new: &str) {
        if old.len() == new.len() && canonical(old) == canonical(new) {
            return;
        }
        let path = field_name(path).to_owned();
        let old = old.to_owned();
        let new = new.to_owned();
        self.0.push(Change { path, old, new, is_of_items: false, is_in_some: false });
    }

    fn push_items(&mut self, path: String, old: &[&str], new: &[&str]) {
        if !(old.is_empty() && new.is_empty()) {
            let old = old.join(", ");
            let new = new.join(", ");
            self.0.push(Change { path, old, new, is_of_items: true, is_in_some: false });
        }
    }

    fn diff_map(
        &mut self,
        path: &str,
        old: Vec<(&str, &str)>,
        new: Vec<(&str, &str)>,
        depth: usize,
    ) {
        // Most steps change one entry of a large map.
        let first = old.iter().zip(&new).take_while(|(a, b)| a == b).count();
        let old = &old[first..];
        let new = &new[first..];
        let last = old.iter().rev().zip(new.iter().rev()).take_while(|(a, b)| a == b).count();
        let mut old = BTreeMap::from_iter(old[..old.len() - last].iter().copied());
        for &(key, new) in &new[..new.len() - last] {
            match old.remove(key) {
                Some(old) if old == new => {}
                Some(old) => {
                    self.compare(&format!("{path}[{key}]"), [old, new], Value::parse, depth + 1);
                }
                None => self.push_value(&format!("{path}[{key}]"), "", new),
            }
        }
        let lost = Vec::from_iter(old.iter().map(|(key, value)| format!("{key}: {value}")));
        self.push_items(path.to_owned(), &Vec::from_iter(lost.iter().map(String::as_str)), &[]);
    }

    /// Compares sets, tuples or lists. `end` is their closing bracket.
    fn diff_seq(
        &mut self,
        path: &str,
        old: &[&str],
        new: &[&str],
        end: Option<char>,
        depth: usize,
    ) {
        if end == Some('}') {
            let only = |one: &[&'_ str], other: &[&str]| {
                Vec::from_iter(
                    one.iter().filter(|item| !other.contains(item)).map(|item| item.to_string()),
                )
            };
            let [lost, gained] = [only(old, new), only(new, old)].map(|items| items.join(", "));
            if !(lost.is_empty() && gained.is_empty()) {
                self.push_items(path.to_owned(), &[&lost], &[&gained]);
            }
            return;
        }
        let first = old.iter().zip(new).take_while(|(one, other)| one == other).count();
        let old = &old[first..];
        let new = &new[first..];
        // Logs and queues may drop items at the front, so skip the common suffix too.
        let last = old.iter().rev().zip(new.iter().rev()).take_while(|(a, b)| a == b).count();
        let (old, new) = (&old[..old.len() - last], &new[..new.len() - last]);
        if old.len() != new.len() {
            return self.push_items(format!("{path}[{first}..]"), old, new);
        }
        for (at, (old, new)) in (first..).zip(old.iter().zip(new)) {
            let path =
                if end == Some(')') { format!("{path}.{at}") } else { format!("{path}[{at}]") };
            self.compare(&path, [old, new], Value::parse, depth + 1);
        }
    }
}

#[cfg(test)]
mod tests;
