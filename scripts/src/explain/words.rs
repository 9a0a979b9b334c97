//! Makes messages and states readable.

use std::collections::HashMap;

use record::debug::string_at;

/// A number with at least this many digits is random: a command, or the id of a client.
const RANDOM: usize = 12;

/// Gives long numbers the names `x1`, `x2` and so on, in the order in which they appear.
#[derive(Default)]
pub(super) struct Names(HashMap<String, usize>);

impl Names {
    /// Replaces the long numbers of a text, also commands that `Debug` has written as bytes.
    pub(super) fn shorten(&mut self, mut text: &str) -> String {
        let mut short = String::new();
        while let Some(next) = text.chars().next() {
            let digits = text.bytes().take_while(u8::is_ascii_digit).count();
            let bytes = text.strip_prefix('b').and_then(string_at);
            let (length, word) = match bytes.and_then(|b| Some((b.len() + 1, number_in(b)?))) {
                Some((length, number)) => (length, number.to_string()),
                None => {
                    let length = digits.max(next.len_utf8());
                    (length, text[..length].to_owned())
                }
            };
            text = &text[length..];
            if word.len() >= RANDOM {
                let count = self.0.len();
                short += &format!("x{}", self.0.entry(word).or_insert(count + 1));
            } else {
                short += &word;
            }
        }
        short
    }
}

/// Returns the number in a command of Raft's tests, from its bytes in quotes and with escapes.
fn number_in(quoted: &str) -> Option<u64> {
    let (mut rest, mut bytes) = (&quoted.as_bytes()[1..quoted.len() - 1], Vec::new());
    while !rest.is_empty() {
        let (byte, length) = match *rest {
            [b'\\', b'x', high, low, ..] => {
                (u8::from_str_radix(str::from_utf8(&[high, low]).ok()?, 16).ok()?, 4)
            }
            [b'\\', escape, ..] => {
                let place = b"nrt0".iter().position(|&known| known == escape);
                (place.map_or(escape, |place| b"\n\r\t\0"[place]), 2)
            }
            _ => (rest[0], 1),
        };
        bytes.push(byte);
        rest = &rest[length..];
    }
    Some(u64::from_le_bytes(bytes.strip_prefix(&[0; 4])?.try_into().ok()?))
}

/// Writes the JSON of a message as `term=1 entries=[]`. The JSON may be cut off.
pub(super) fn message(json: &str) -> String {
    let mut json = json.strip_prefix('{').map_or(json, |j| j.strip_suffix('}').unwrap_or(j));
    let mut text = String::new();
    while let Some(next) = json.chars().next() {
        let token;
        (token, json) = json.split_at(string_at(json).map_or(next.len_utf8(), str::len));
        text += match token {
            "," => " ",
            ":" => "=",
            _ if json.starts_with(':') => token.trim_matches('"'),
            _ => token,
        };
    }
    text
}

/// Keeps the first characters of a text.
pub(super) fn cut(text: &str, most: usize) -> String {
    text.char_indices().nth(most).map_or(text.to_owned(), |(at, _)| format!("{}…", &text[..at]))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_command_has_one_name_as_number_and_as_bytes() {
        let text = r#"é 5 72623859790382856 b"\0\0\0\0\x08\x07\x06\x05\x04\x03\x02\x01" b"\0\0\0\0\n\0\0\0\0\0\0\0""#;
        assert_eq!(Names::default().shorten(text), "é 5 x1 x1 10");
    }

    #[test]
    fn a_message_keeps_its_strings() {
        let json = r#"{"key":"a,\":b","log":[{"term":1},2]}"#;
        assert_eq!(message(json), r#"key="a,\":b" log=[{term=1} 2]"#);
        assert_eq!(message(r#"{"key":"ab..."#), r#"key="ab..."#);
    }
}
