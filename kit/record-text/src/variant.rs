//! Names an RPC after its enum variant, for protocols that send all messages through one method.

use std::borrow::Cow;

use crate::debug::{split, string_at};

/// Deeper variants are part of the contents.
const MAX_DEPTH: usize = 8;

/// Returns the name of a call, and the JSON of its arguments. If these are an enum, perhaps beside
/// numbers such as the sender, the name gets the innermost variant, and its fields become the
/// arguments.
///
/// ```
/// let json = r#"{"Log":{"from":1,"body":{"Accept":{"round":3,"value":"x"}}}}"#;
/// let (name, fields) = record_text::variant::named("Peer.Send", json);
/// assert_eq!([name, fields], ["Peer.Send(Accept)", r#"{"from":1,"round":3,"value":"x"}"#]);
/// ```
pub fn named<'a>(method: &'a str, arguments: &'a str) -> (Cow<'a, str>, Cow<'a, str>) {
    let mut name = None;
    let mut fields = Vec::new();
    let mut contents = arguments;
    for _ in 0..MAX_DEPTH {
        let Some((numbers, (inner, rest))) = find_variant(contents) else { break };
        fields.extend(numbers);
        name = Some(inner);
        contents = rest;
    }
    let Some(name) = name else { return (method.into(), arguments.into()) };
    let contents = unbracket(contents, '{', '}').unwrap_or(contents);
    fields.extend(Some(contents).filter(|contents| !contents.is_empty()));
    (format!("{method}({name})").into(), format!("{{{}}}", fields.join(",")).into())
}

/// Splits a value into numbers and one variant, if it contains nothing else.
fn find_variant(value: &str) -> Option<(Vec<&str>, (&str, &str))> {
    if let Some(variant) = parse_variant(value) {
        return Some((Vec::new(), variant));
    }
    let mut fields = split(unbracket(value, '{', '}').or_else(|| unbracket(value, '[', ']'))?);
    let at = fields.iter().position(|field| value_of(field).parse::<i128>().is_err())?;
    let other = value_of(fields.remove(at));
    // A map with one key looks like a variant, but a service's maps have strings as values.
    let variant = parse_variant(other).filter(|(_, contents)| !contents.starts_with('"'))?;
    let are_numbers = fields.iter().all(|field| value_of(field).parse::<i128>().is_ok());
    are_numbers.then_some((fields, variant))
}

/// JSON writes a variant as a map with one key. Returns its name and its contents.
fn parse_variant(value: &str) -> Option<(&str, &str)> {
    let [field] = split(unbracket(value, '{', '}')?)[..] else { return None };
    let name = string_at(field)?.trim_matches('"');
    let is_name = name.starts_with(char::is_uppercase) && name.chars().all(char::is_alphanumeric);
    is_name.then(|| (name, value_of(field)))
}

fn value_of(field: &str) -> &str {
    let value = string_at(field).and_then(|name| field[name.len()..].strip_prefix(':'));
    value.unwrap_or(field)
}

/// Strips the outer brackets. The closing one is missing if the JSON is truncated.
fn unbracket(value: &str, open: char, close: char) -> Option<&str> {
    value.strip_prefix(open).map(|rest| rest.trim_suffix(close))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_enum_is_found_in_a_tuple_and_in_a_text_that_is_cut_off() {
        for (json, name, fields) in [
            (r#"[2,{"Vote":{"term":1}}]"#, "M(Vote)", r#"{2,"term":1}"#),
            (r#"{"Get":"K1"}"#, "M(Get)", r#"{"K1"}"#),
            (r#"{"A":{"Sync":{"log":[1,2..."#, "M(Sync)", r#"{"log":[1,2...}"#),
        ] {
            assert_eq!(named("M", json), (name.into(), fields.into()));
        }
    }

    #[test]
    fn other_messages_are_unchanged() {
        for json in [
            r#"{"term":1,"entries":[{"Put":{"key":"k"}}]}"#,
            r#"{"view":1,"data":{"Key":"value"}}"#,
            r#"{"key":"k","op":{"Put":{"version":1}}}"#,
            r#""Key""#,
            "{}",
            "",
        ] {
            assert_eq!(named("M", json), ("M".into(), json.into()));
        }
    }
}
