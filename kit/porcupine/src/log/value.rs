//! Represents the EDN and JSON values in a history file.

use std::borrow::Cow;
use std::fmt;

/// A value of EDN or JSON. Tags such as `#jepsen.history.Op` are left out.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Value<'a> {
    Nil,
    Integer(i64),
    /// Any other number, a keyword with its colon, a symbol, a character or a boolean.
    Atom(Cow<'a, str>),
    Text(Cow<'a, str>),
    /// A vector or a list.
    List(Vec<Value<'a>>),
    /// The elements are sorted.
    Set(Vec<Value<'a>>),
    /// The entries are sorted.
    Map(Vec<(Value<'a>, Value<'a>)>),
}

impl<'a> Value<'a> {
    /// Returns the value of a word. Equal numbers get equal values: `12N` is `12`, and `1.50`
    /// is `1.5`. In JSON, `1.0` is `1` too.
    pub(super) fn from_word(word: &'a str, is_json: bool) -> Value<'a> {
        if word == if is_json { "null" } else { "nil" } {
            return Value::Nil;
        }
        if !word.trim_start_matches(['+', '-']).starts_with(|first: char| first.is_ascii_digit()) {
            return Value::Atom(word.into());
        }
        let number = word.trim_suffix(['N', 'M']);
        let (whole, fraction) = number.split_once('.').unzip();
        let is_decimal = |digits: &&str| digits.bytes().all(|digit| digit.is_ascii_digit());
        let fraction = fraction.filter(is_decimal).map(|digits| digits.trim_end_matches('0'));
        let number = match whole.zip(fraction) {
            Some((whole, "")) if is_json => whole,
            Some((whole, "")) => return Value::Atom(format!("{whole}.0").into()),
            Some((whole, fraction)) => &number[..whole.len() + 1 + fraction.len()],
            None => number,
        };
        number.parse().map_or(Value::Atom(number.into()), Value::Integer)
    }

    /// Returns a keyword without its colon. JSON has strings instead.
    pub(super) fn as_name(&self) -> Option<&str> {
        match self {
            Value::Atom(name) | Value::Text(name) => Some(name.trim_prefix(':')),
            _ => None,
        }
    }

    pub(super) fn as_integer(&self) -> Option<i64> {
        match self {
            Value::Integer(number) => Some(*number),
            _ => None,
        }
    }

    /// Returns the elements of a list of two.
    pub(super) fn as_pair(&self) -> Option<(&Value<'a>, &Value<'a>)> {
        match self {
            Value::List(list) if list.len() == 2 => Some((&list[0], &list[1])),
            _ => None,
        }
    }
}

/// Writes EDN. Different values have different texts.
impl fmt::Display for Value<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (open, elements, close): (_, Vec<&Value>, _) = match self {
            Value::Nil => return f.write_str("nil"),
            Value::Integer(number) => return write!(f, "{number}"),
            Value::Atom(word) => return f.write_str(word),
            Value::Text(text) => return write!(f, "{text:?}"),
            Value::List(list) => ("[", list.iter().collect(), "]"),
            Value::Set(set) => ("#{", set.iter().collect(), "}"),
            Value::Map(map) => ("{", map.iter().flat_map(|(k, v)| [k, v]).collect(), "}"),
        };
        f.write_str(open)?;
        for (at, element) in elements.into_iter().enumerate() {
            write!(f, "{}{element}", if at == 0 { "" } else { " " })?;
        }
        f.write_str(close)
    }
}
