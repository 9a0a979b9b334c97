//! Formats RPC messages and state dumps for display. This is a hot path, so it is not in the
//! unoptimised `story` crate.

use std::collections::BTreeMap;
use std::sync::Arc;

use printing::{readable, short_hash};

use crate::debug::{split, string_at};

/// A number with at least this many digits is random: a command, or the id of a client.
const MIN_RANDOM_DIGITS: usize = 12;

/// The number of trailing digits shown for a random number.
pub const SHOWN_DIGITS: usize = 5;

/// Stands for a `null` in an older trace, which may be `None` or `()`.
pub const NO_VALUE: &str = "<no value>";

/// How labrpc records `()` and `None`, and how they are shown. The first match counts.
const NULLS: [(&str, &str); 3] = [("null  ", "()"), ("null ", "None"), ("null", NO_VALUE)];

/// The keys of a map look like fields, and there may be any number of them.
const MAX_FIELDS: usize = 24;

/// Shorter lists of numbers are never treated as raw bytes.
const MIN_RAW_BYTES: usize = 12;

/// The first random number that each abbreviation has stood for. A later number with the same last
/// digits also gets a hash, so that the two look different.
#[derive(Clone, Debug, Default)]
pub struct Ids(BTreeMap<u64, u64>);

/// Returns whether a value in a [`message`] is `None` or `()`.
pub fn is_null(value: &str) -> bool {
    NULLS.iter().any(|(_, shown)| *shown == value)
}

/// Makes raw bytes [`readable`], and replaces random numbers by their last digits.
pub fn plain(text: &str) -> String {
    plain_field("", text)
}

/// Does what [`plain`] does, for the value of the field with this name.
pub fn plain_field(name: &str, text: &str) -> String {
    plain_among(name, text, &mut Ids::default())
}

/// Does what [`plain_field`] does, for one of several texts that a reader compares.
pub fn plain_among(name: &str, mut text: &str, ids: &mut Ids) -> String {
    let mut plain = String::with_capacity(text.len());
    while let Some(at) = find_byte(text, |byte| matches!(byte, b'[' | b'"' | b'0'..=b'9')) {
        let (before, rest) = text.split_at(at);
        if let Some((before, time, after)) = parse_instant(before, rest) {
            plain += &format!("{before}{time} s");
            text = after;
            continue;
        }
        let digits = find_byte(rest, |byte| !byte.is_ascii_digit()).unwrap_or(rest.len());
        // The digits of a fraction are not a random number.
        if digits > 0 && (digits < MIN_RANDOM_DIGITS || before.ends_with('.')) {
            plain += &text[..at + digits];
            text = &rest[digits..];
            continue;
        }
        let (length, word) = match rest.as_bytes()[0] {
            b'"' => format_string(rest, before.ends_with('b'), ids),
            b'[' => {
                let is_whole = plain.is_empty() && matches!(before, "" | "Some(");
                format_byte_list(if is_whole { name } else { before }, rest, ids)
                    .unwrap_or((1, "[".to_owned()))
            }
            _ => (digits, short_number(&rest[..digits], ids)),
        };
        plain += before.strip_suffix('b').filter(|_| rest.starts_with('"')).unwrap_or(before);
        plain += &word;
        text = &rest[length..];
    }
    plain + text
}

/// Returns the offset of the first such byte. `str::find` would decode each character.
fn find_byte(text: &str, is_wanted: impl Fn(u8) -> bool) -> Option<usize> {
    let bytes = text.as_bytes();
    let mut at = 0;
    while at < bytes.len() && !is_wanted(bytes[at]) {
        at += 1;
    }
    (at < bytes.len()).then_some(at)
}

/// If a number is that of an `Instant`, returns the texts around the instant, and its time.
fn parse_instant<'a>(before: &'a str, rest: &'a str) -> Option<(&'a str, String, &'a str)> {
    let before = before.strip_suffix("Instant { nanos: ")?;
    let (nanos, after) = rest.split_once(" }")?;
    Some((before, format!("{:.3}", nanos.parse::<u64>().ok()? as f64 / 1e9), after))
}

fn short_number(digits: &str, ids: &mut Ids) -> String {
    match digits.parse() {
        Ok(u64::MAX) => "u64::MAX".to_owned(),
        // Times and composed ids, such as 1000000000007 and 2000000000007, often end alike.
        _ if digits.contains("000") => digits.to_owned(),
        number => {
            let short = ["…", &digits[digits.len() - SHOWN_DIGITS..]].concat();
            let modulus = 10_u64.pow(SHOWN_DIGITS as u32);
            let is_first = number.is_ok_and(|it| *ids.0.entry(it % modulus).or_insert(it) == it);
            if is_first { short } else { short + &short_hash(digits.as_bytes()) }
        }
    }
}

/// Returns whether a word of a [`plain`] text is a long number, whole or abbreviated.
pub fn is_id(word: &str) -> bool {
    let digits = word.trim_start_matches('…').split('#').next().unwrap_or_default();
    (word.starts_with('…') || digits.len() >= MIN_RANDOM_DIGITS)
        && digits.bytes().all(|byte| byte.is_ascii_digit())
}

/// Writes the contents of a string. Raft's tests make their commands of numbers.
fn quoted(contents: &str, ids: &mut Ids) -> String {
    let is_number =
        contents.len() >= MIN_RANDOM_DIGITS && contents.bytes().all(|byte| byte.is_ascii_digit());
    if is_number { short_number(contents, ids) } else { format!("\"{contents}\"") }
}

/// Returns the length of the string at the beginning of a text, and its plain form.
fn format_string(text: &str, has_bytes: bool, ids: &mut Ids) -> (usize, String) {
    let Some(string) = string_at(text) else { return (1, "\"".to_owned()) };
    let contents = &string[1..string.len() - 1];
    let bytes = has_bytes.then(|| unescape(contents)).flatten().map(|it| readable(&it));
    (string.len(), quoted(bytes.as_deref().unwrap_or(contents), ids))
}

/// Decodes the escapes in a byte string's `Debug` output.
fn unescape(text: &str) -> Option<Vec<u8>> {
    let mut rest = text.as_bytes();
    let mut bytes = Vec::with_capacity(rest.len());
    while !rest.is_empty() {
        let (byte, length) = match *rest {
            [b'\\', b'x', high, low, ..] => {
                ((char::from(high).to_digit(16)? * 16 + char::from(low).to_digit(16)?) as u8, 4)
            }
            [b'\\', b'0', ..] => (0, 2),
            [b'\\', escape, ..] => {
                let index = b"nrt".iter().position(|&known| known == escape);
                (index.map_or(escape, |index| b"\n\r\t"[index]), 2)
            }
            _ => (rest[0], 1),
        };
        bytes.push(byte);
        rest = &rest[length..];
    }
    Some(bytes)
}

/// Replaces the bytes in a server's description by their values, where `json_of` knows them.
pub fn with_values(mut text: &str, json_of: &dyn Fn(&[u8]) -> Option<Arc<str>>) -> String {
    let mut shown = String::with_capacity(text.len());
    while let Some(at) = find_byte(text, |byte| matches!(byte, b'[' | b'"')) {
        let (before, rest) = text.split_at(at);
        let mut length = string_at(rest).map_or(1, str::len);
        let mut json = None;
        if length > 1 && before.ends_with('b') {
            json = unescape(&rest[1..length - 1]).and_then(|bytes| json_of(&bytes));
        } else if rest.starts_with('[')
            && let Some((end, bytes)) = parse_byte_list(rest)
            && rest[end..].starts_with(']')
        {
            length = end + 1;
            // Other lists may equal a value by chance: `match_index: [0, 0, 0, 0]` is an enum's
            // first variant.
            if bytes.len() > MIN_RAW_BYTES && bytes.iter().any(|&byte| byte != 0) {
                json = json_of(&bytes);
            }
        }
        match json {
            Some(json) => shown.extend([before.trim_end_matches('b'), &value(&json)]),
            None => shown += &text[..at + length],
        }
        text = &rest[length..];
    }
    shown + text
}

/// If a text begins with a list of numbers that may be bytes, returns their end and their values.
fn parse_byte_list(text: &str) -> Option<(usize, Vec<u8>)> {
    let is_inside = |byte: &u8| byte.is_ascii_digit() || b", ".contains(byte);
    let end = 1 + text.bytes().skip(1).take_while(is_inside).count();
    let numbers = text[1..end].split_terminator(',').map(|number| number.trim().parse().ok());
    Some((end, numbers.collect::<Option<_>>()?))
}

/// If a text begins with raw bytes as a list, returns its length and its plain form. The list may
/// be cut off.
fn format_byte_list(before: &str, text: &str, ids: &mut Ids) -> Option<(usize, String)> {
    let (end, bytes) = parse_byte_list(text)?;
    let before = before.trim_end_matches("Some(").trim_end_matches([' ', ':', '=', '"']);
    let name = before.rsplit(|c| !is_identifier_char(c)).next()?;
    let is_raw =
        bytes.len() >= MIN_RAW_BYTES && (is_bytes_field(name) || has_encoded_string(&bytes));
    let word = is_raw.then(|| quoted(&readable(&bytes), ids))?;
    let is_whole = text[end..].starts_with(']');
    Some(if is_whole { (end + 1, word) } else { (end, word.replacen(" bytes #", "+ bytes #", 1)) })
}

/// Returns whether bytes have a string as the codec writes it: a length in 8 bytes, and that much
/// text. The list of twelve shards may look so by chance.
fn has_encoded_string(bytes: &[u8]) -> bool {
    let is_text = |text: &[u8]| text.iter().all(|byte| (b' '..=b'~').contains(byte));
    let is_string_at = |at| match &bytes[at..] {
        [length @ 1..=255, 0, 0, 0, 0, 0, 0, 0, rest @ ..] => {
            rest.get(..usize::from(*length)).is_some_and(is_text)
        }
        _ => false,
    };
    bytes.len() > MIN_RAW_BYTES && (0..bytes.len()).any(is_string_at)
}

/// Writes the JSON of a message as `term=1, entries=[]`. The JSON may be cut off.
pub fn message(json: &str) -> String {
    message_among(json, &mut Ids::default())
}

/// Does what [`message`] does, for one of several messages that a reader compares.
pub fn message_among(json: &str, ids: &mut Ids) -> String {
    if matches!(json, r#"{"Ok":null  }"# | r#"{"Ok":null}"#) {
        return "Ok".to_owned();
    }
    let json = json.strip_prefix('{').map_or(json, |j| j.trim_suffix('}'));
    plain_among("", &value(json), ids)
}

/// Writes JSON as `{term=1, entries=[]}`, without abbreviating anything.
pub fn value(mut json: &str) -> String {
    let mut text = String::with_capacity(json.len() + 8);
    while let Some(at) = find_byte(json, |byte| matches!(byte, b'"' | b',' | b':' | b'n')) {
        let (before, rest) = json.split_at(at);
        if rest.starts_with('n')
            && let Some((null, shown)) = NULLS.iter().find(|(null, _)| rest.starts_with(null))
        {
            text.extend([before, shown]);
            json = &rest[null.len()..];
            continue;
        }
        let token;
        (token, json) = rest.split_at(string_at(rest).map_or(1, str::len));
        let name = token.get(1..token.len() - 1).unwrap_or_default();
        // labrpc puts a space before an encoded value. A space after a word is part of a sentence.
        match before.strip_suffix(" {").filter(|it| !it.ends_with(is_identifier_char)) {
            Some(before) => text.extend([before, "{"]),
            None => text += before,
        }
        text += match token.as_bytes() {
            b"," => ", ",
            b":" => "=",
            // The key of a map keeps its quotes, unless it looks like the name of a field.
            _ if json.starts_with(':')
                && name.len() > 1
                && name.chars().all(is_identifier_char) =>
            {
                name
            }
            _ => token,
        };
    }
    text + json
}

/// Returns whether a name may have this character.
pub fn is_identifier_char(c: char) -> bool {
    c.is_alphanumeric() || c == '_'
}

/// `Debug` and JSON write a `Vec<u8>` like any other list.
fn is_bytes_field(name: &str) -> bool {
    ["command", "cmd", "snapshot", "bytes", "payload"].contains(&name)
}

/// Returns the fields of a [`message`], also the nested ones.
pub fn fields(message: &str) -> Vec<(String, &str)> {
    let mut all = Vec::new();
    let mut stack = vec![(String::new(), message)];
    while let Some((path, text)) = stack.pop() {
        let inner = text.strip_circumfix('{', '}');
        let inner = if path.is_empty() { Some(text) } else { inner };
        match inner.and_then(split_named_items) {
            Some(pairs) if all.len() + stack.len() + pairs.len() <= MAX_FIELDS => {
                let dot = if path.is_empty() { "" } else { "." };
                for (name, value) in pairs.into_iter().rev() {
                    stack.push(([&path, dot, name].concat(), value));
                }
            }
            _ => all.push((path, text)),
        }
    }
    all
}

/// Splits `a=1, "b"=2`, if all its items have a name.
fn split_named_items(text: &str) -> Option<Vec<(&str, &str)>> {
    let mut pairs = Vec::new();
    for item in split(text) {
        let (name, value) = item.trim().split_once('=')?;
        let name = name.strip_circumfix('"', '"').unwrap_or(name);
        if !name.starts_with(char::is_alphabetic) || !name.chars().all(is_identifier_char) {
            return None;
        }
        pairs.push((name, value));
    }
    Some(pairs)
}

/// `str::contains`, compiled with optimisation.
pub fn contains(text: &str, part: &str) -> bool {
    text.contains(part)
}
