//! Extracts a message's name and fields for reports. Parses its `Debug` output, which may be
//! derived or in the text format of Protocol Buffers.

use std::mem::take;

use record::debug::{self, Group, Item, Part, Shape};
use serde::{Deserialize, Serialize, Serializer};

/// Represents a message in the network. The trace shows it as a variant with fields.
#[derive(Deserialize)]
pub(crate) struct MessageId {
    pub(crate) number: usize,
    /// Empty unless the run is recorded.
    #[serde(skip)]
    text: String,
    #[serde(skip)]
    kinds: &'static [&'static str],
}

/// A value with its name, which is empty in a tuple or a list.
type Field<'a> = (&'a str, Value<'a>);

enum Value<'a> {
    Word(&'a str),
    List(Vec<Field<'a>>),
    /// The name before the brackets, and what is inside.
    Tuple(&'a str, Vec<Field<'a>>),
    Struct(&'a str, Vec<Field<'a>>),
}

impl MessageId {
    pub(crate) fn new(number: usize, text: String, kinds: &'static [&'static str]) -> Self {
        MessageId { number, text, kinds }
    }
}

impl Serialize for MessageId {
    fn serialize<S: Serializer>(&self, out: S) -> Result<S::Ok, S::Error> {
        if !out.is_human_readable() {
            return self.number.serialize(out);
        }
        let items = debug::parse(&self.text);
        let mut fields = parse_fields(&items);
        let own = message_name(&fields);
        let name = hoist_variant(&mut fields, self.kinds)
            .or_else(|| hoist_variant(&mut fields, own.as_slice()));
        out.collect_map([(name.unwrap_or("Message"), Value::Struct("", fields))])
    }
}

impl Serialize for Value<'_> {
    fn serialize<S: Serializer>(&self, out: S) -> Result<S::Ok, S::Error> {
        match self {
            Value::Word("None") => out.serialize_none(),
            Value::Word(word @ ("true" | "false")) => out.serialize_bool(*word == "true"),
            Value::Word(word) => match word.parse() {
                Ok(number) => out.serialize_i128(number),
                Err(_) => out.serialize_str(word.trim_matches('"')),
            },
            Value::List(items) => out.collect_seq(items.iter().map(|(_, value)| value)),
            Value::Tuple(name, items) => match (*name, &items[..]) {
                ("Some", [(_, value)]) => value.serialize(out),
                ("", _) => out.collect_seq(items.iter().map(|(_, value)| value)),
                (_, [(_, Value::Word(word))]) => out.collect_str(&format_args!("{name}({word})")),
                // As a map with one key, this variant would become the name of the message.
                (_, [(_, value)]) => (name, value).serialize(out),
                _ => (name, Vec::from_iter(items.iter().map(|(_, value)| value))).serialize(out),
            },
            Value::Struct(_, fields) => {
                let named = |name: &str| if name.is_empty() { "value" } else { name }.to_owned();
                out.collect_map(fields.iter().map(|(name, value)| (named(name), value)))
            }
        }
    }
}

/// Returns the name of a message: the inner one for `Outer(Inner { .. })`, else the outer one.
fn message_name<'a>(message: &[Field<'a>]) -> Option<&'a str> {
    let name = match &message.first()?.1 {
        Value::Tuple(outer, items) => match items.first() {
            Some((_, Value::Struct(inner, _))) => inner,
            _ => outer,
        },
        Value::Word(name) | Value::Struct(name, _) => name,
        Value::List(_) => return None,
    };
    Some(*name).filter(|name| name.starts_with(char::is_uppercase))
}

/// Finds the first value with one of these names, and returns the name. Its fields, and those of
/// the values around it, move up into `fields`.
fn hoist_variant<'a>(fields: &mut Vec<Field<'a>>, names: &[&str]) -> Option<&'a str> {
    for at in 0..fields.len() {
        let (found, mut inner) = match &mut fields[at].1 {
            Value::Word(name) if names.contains(name) => (*name, Vec::new()),
            Value::Tuple(name, inner) | Value::Struct(name, inner) => {
                let own = Some(*name).filter(|name| names.contains(name));
                let Some(found) = own.or_else(|| hoist_variant(inner, names)) else { continue };
                (found, take(inner))
            }
            Value::Word(_) | Value::List(_) => continue,
        };
        if let [("", Value::Struct(_, nested))] = &mut inner[..] {
            inner = take(nested);
        }
        fields.splice(at..=at, inner);
        return Some(found);
    }
    None
}

/// Protocol Buffers have no commas, so one item may have many fields.
fn parse_fields<'a>(items: &'a [Item<'a>]) -> Vec<Field<'a>> {
    let mut fields = Vec::new();
    for item in items {
        let mut label = "";
        // The word before a bracket is not a separate value.
        let mut name = "";
        for (at, part) in item.parts.iter().enumerate() {
            match part {
                Part::Plain(text) => {
                    let mut words = Vec::from_iter(text.split_whitespace());
                    if matches!(item.parts.get(at + 1), Some(Part::Group(_))) {
                        name = words.pop_if(|word| !word.ends_with(':')).unwrap_or_default();
                    }
                    for word in words {
                        match word.strip_suffix(':') {
                            Some(new) => label = new,
                            None => fields.push((take(&mut label), Value::Word(word))),
                        }
                    }
                }
                Part::Quoted(text) => fields.push((take(&mut label), Value::Word(text))),
                Part::Group(group) => {
                    // Protocol Buffers have no colon before a nested message.
                    if name.starts_with(char::is_lowercase) && label.is_empty() {
                        label = name;
                    }
                    let value = parse_group(label, take(&mut name), group);
                    fields.push((take(&mut label), value));
                }
            }
        }
    }
    fields
}

fn parse_group<'a>(label: &str, name: &'a str, group: &'a Group<'a>) -> Value<'a> {
    let mut inner = parse_fields(&group.items);
    // In `last_term: Term(3)`, the name of the type says nothing new.
    let is_wrapper = label
        .rsplit('_')
        .next()
        .is_some_and(|word| !word.is_empty() && name.to_lowercase().ends_with(word));
    match group.shape {
        Shape::Tuple if is_wrapper && inner.len() == 1 => inner.remove(0).1,
        Shape::Tuple => Value::Tuple(name, inner),
        Shape::List if inner.iter().all(|(label, _)| label.is_empty()) => Value::List(inner),
        Shape::List | Shape::Struct => Value::Struct(name, inner),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_message_has_its_name_and_its_fields() {
        for (text, expected) in [
            ("Vote { term: Term(3), ok: true }", r#"{"Vote":{"term":3,"ok":true}}"#),
            ("Raft(Append { log: [] }, [7])", r#"{"Append":{"log":[],"value":[7]}}"#),
            ("Vote(Some(-1), None)", r#"{"Vote":{"value":-1,"value":null}}"#),
            ("Reply { result: Refused(7) }", r#"{"Reply":{"result":"Refused(7)"}}"#),
            ("Ping", r#"{"Ping":{}}"#),
            ("Letter { term: 1, body: Sync }", r#"{"Sync":{"term":1}}"#),
            ("(1, \"a, b:\")", r#"{"Message":{"value":[1,"a, b:"]}}"#),
            ("", r#"{"Message":{}}"#),
            (
                "Paxos(Sent { to: 2, body: Sync(Sync { at: Some(Delta([1, 2])) }) })",
                r#"{"Sync":{"to":2,"at":["Delta",[1,2]]}}"#,
            ),
            (
                "msg_type: MsgAppend to: 2 entries {index: 5 data: \"71\"} commit: 4",
                r#"{"MsgAppend":{"to":2,"entries":{"index":5,"data":"71"},"commit":4}}"#,
            ),
        ] {
            let id = MessageId::new(0, text.to_owned(), &["Sync", "MsgAppend"]);
            assert_eq!(serde_json::to_string(&id).unwrap(), expected, "{text}");
        }
    }
}
