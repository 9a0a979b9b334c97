//! Parses EDN and JSON. JSON is nearly a subset of EDN, so one parser reads both. It also accepts
//! Clojure's printed forms beyond EDN, because Jepsen's errors contain them.

use std::borrow::Cow;

use super::LogError;
use super::value::Value;

/// Limits the nesting of values, so that a file cannot overflow the stack.
const MAX_DEPTH: usize = 100;

/// The entries of a map, in the order of the file.
pub(super) type MapEntries<'a> = Vec<(Value<'a>, Value<'a>)>;

/// An error includes the byte offset of its cause.
type ParseResult<T> = Result<T, (usize, String)>;

/// Returns whether a file begins as EDN or JSON does. A log may begin with a bracket too.
pub(super) fn is_edn_or_json(text: &str) -> bool {
    let mut parser = Parser::new(text);
    parser.skip_open_brackets();
    matches!(parser.rest().as_bytes(), [] | [b'{' | b']' | b')', ..] | [b'#', b'A'..=b'z', ..])
}

/// Calls `each` with the line and entries of every top-level map, or map in a top-level list.
pub(super) fn for_each_map<'a>(
    text: &'a str,
    mut each: impl FnMut(usize, MapEntries<'a>) -> Result<(), String>,
) -> Result<(), LogError> {
    let mut parser = Parser::new(text);
    parser.skip_open_brackets();
    let is_json =
        parser.rest().strip_prefix('{').is_some_and(|map| map.trim_start().starts_with('"'));
    let mut parser = Parser { is_json, ..Parser::new(text) };
    let (mut line, mut counted) = (1, 0);
    let parsed = parser.parse_file(&mut |start, entries| {
        line += count_newlines(&text[counted..start]);
        counted = start;
        each(line, entries).map_err(|what| (start, what))
    });
    parsed.map_err(|error| {
        // An unterminated string runs into the next one, so the error surfaces only after it.
        let (pos, what) =
            parser.multiline_start.map_or(error, |start| (start, UNCLOSED_STRING.to_owned()));
        LogError::new(1 + count_newlines(&text[..pos]), what)
    })
}

/// Parses the EDN value at the start of a text, and returns it with the rest.
pub(super) fn first_value(text: &str) -> Result<(Value<'_>, &str), String> {
    let mut parser = Parser::new(text);
    let value = parser.parse_value().map_err(|(_, what)| what)?;
    Ok((value, parser.rest().trim()))
}

fn count_newlines(text: &str) -> usize {
    text.bytes().filter(|&byte| byte == b'\n').count()
}

const UNCLOSED_STRING: &str = "a string has no closing quote";

struct Parser<'a> {
    text: &'a str,
    pos: usize,
    is_json: bool,
    depth: usize,
    /// The start of the first string in the current map that contains a line end.
    multiline_start: Option<usize>,
}

impl<'a> Parser<'a> {
    fn new(text: &'a str) -> Self {
        Parser { text, pos: 0, is_json: false, depth: 0, multiline_start: None }
    }

    fn rest(&self) -> &'a str {
        &self.text[self.pos..]
    }

    fn is_blank(&self, byte: u8) -> bool {
        byte.is_ascii_whitespace() || byte == b',' || self.is_json && byte == b':'
    }

    /// Skips blanks and comments, and returns the next byte.
    fn peek(&mut self) -> Option<u8> {
        loop {
            match *self.text.as_bytes().get(self.pos)? {
                b';' => self.pos += self.rest().find('\n').unwrap_or(self.rest().len()),
                byte if self.is_blank(byte) => self.pos += 1,
                byte => return Some(byte),
            }
        }
    }

    fn skip_open_brackets(&mut self) {
        while let Some(b'[' | b'(') = self.peek() {
            self.pos += 1;
        }
    }

    /// Skips tags and `#_` discards, and returns the next byte.
    fn skip_tags(&mut self) -> ParseResult<Option<u8>> {
        while self.peek() == Some(b'#') {
            match self.rest().as_bytes().get(1) {
                Some(b'_') => {
                    self.pos += 2;
                    self.parse_value()?;
                }
                Some(byte) if byte.is_ascii_alphabetic() || *byte == b':' => _ = self.parse_word(),
                _ => break,
            }
        }
        Ok(self.peek())
    }

    /// Reads the whole file. It keeps only one map at a time, because errors can be large.
    fn parse_file(
        &mut self,
        each: &mut dyn FnMut(usize, MapEntries<'a>) -> ParseResult<()>,
    ) -> ParseResult<()> {
        let mut list = None;
        while let Some(byte) = self.skip_tags()? {
            let start = self.pos;
            match (byte, list) {
                (b'{', _) => {
                    let entries = self.parse_entries()?;
                    let multiline_start = self.multiline_start.take();
                    each(start, entries).inspect_err(|_| self.multiline_start = multiline_start)?;
                }
                (b'[' | b'(', None) => (list, self.pos) = (Some(start), start + 1),
                (_, Some(open)) if byte == self.closer_for(open) => {
                    (list, self.pos) = (None, start + 1);
                }
                _ => return Err((start, format!("expected a map, found {}", self.parse_value()?))),
            }
        }
        list.map_or(Ok(()), |open| Err(self.unclosed_error(open)))
    }

    fn closer_for(&self, open: usize) -> u8 {
        match self.text.as_bytes()[open] {
            b'[' => b']',
            b'(' => b')',
            _ => b'}',
        }
    }

    fn unclosed_error(&self, open: usize) -> (usize, String) {
        let (opener, closer) = (&self.text[open..=open], char::from(self.closer_for(open)));
        (open, format!("a `{opener}` has no closing `{closer}`"))
    }

    fn parse_value(&mut self) -> ParseResult<Value<'a>> {
        if self.depth == MAX_DEPTH {
            return Err((self.pos, format!("values are nested more than {MAX_DEPTH} deep")));
        }
        self.depth += 1;
        self.skip_tags()?;
        let value = match self.rest().as_bytes() {
            [] => return Err((self.text.trim_end().len(), "a value is missing".to_owned())),
            [closer @ (b']' | b')' | b'}'), ..] => {
                return Err((
                    self.pos,
                    format!("expected a value, found `{}`", char::from(*closer)),
                ));
            }
            [b'"', ..] => Value::Text(self.parse_string()?),
            [b'[' | b'(', ..] => Value::List(self.parse_elements()?),
            [b'{', ..] => Value::Map(sorted(self.parse_entries()?)),
            [b'#', b'{', ..] => {
                self.pos += 1;
                Value::Set(sorted(self.parse_elements()?))
            }
            [b'#', b'"', ..] => Value::Atom(self.read_until(b'"')?.into()),
            [b'#', b'<', ..] => Value::Atom(self.read_until(b'>')?.into()),
            _ => Value::from_word(self.parse_word(), self.is_json),
        };
        self.depth -= 1;
        Ok(value)
    }

    /// Reads a bracket, the values after it, and the closing bracket.
    fn parse_elements(&mut self) -> ParseResult<Vec<Value<'a>>> {
        let (open, mut elements) = (self.pos, Vec::new());
        self.pos += 1;
        loop {
            match self.skip_tags()? {
                Some(byte) if byte == self.closer_for(open) => break,
                None | Some(b']' | b')' | b'}') => return Err(self.unclosed_error(open)),
                Some(_) => elements.push(self.parse_value()?),
            }
        }
        self.pos += 1;
        Ok(elements)
    }

    fn parse_entries(&mut self) -> ParseResult<MapEntries<'a>> {
        let open = self.pos;
        let mut elements = self.parse_elements()?.into_iter();
        let mut entries = Vec::with_capacity(elements.len() / 2);
        while let Some(key) = elements.next() {
            let missing = || (open, format!("a map ends with {key}, which has no value"));
            let value = elements.next().ok_or_else(missing)?;
            entries.push((key, value));
        }
        Ok(entries)
    }

    /// Reads a word of at least one character. After a backslash, that may be any character.
    fn parse_word(&mut self) -> &'a str {
        let rest = self.rest();
        let first = if rest.starts_with('\\') { 2 } else { 1 };
        let ends = |byte| self.is_blank(byte) || b"()[]{}\";".contains(&byte);
        let length = rest.bytes().skip(first).position(ends).map_or(rest.len(), |pos| first + pos);
        self.pos += length;
        &rest[..length]
    }

    /// Reads a regular expression or Java object, which has a two-byte prefix.
    fn read_until(&mut self, last: u8) -> ParseResult<&'a str> {
        let (rest, mut end) = (self.rest(), 2);
        loop {
            match rest.as_bytes().get(end) {
                None => return Err((self.pos, format!("`{}` has no end", &rest[..2]))),
                Some(&byte) if byte == last => break,
                Some(&byte) => end += 1 + usize::from(byte == b'\\'),
            }
        }
        self.pos += end + 1;
        Ok(&rest[..=end])
    }

    fn parse_string(&mut self) -> ParseResult<Cow<'a, str>> {
        let (start, mut text) = (self.pos, String::new());
        self.pos += 1;
        loop {
            let rest = self.rest();
            let end = rest.bytes().position(|byte| matches!(byte, b'"' | b'\\' | b'\n'));
            let end = end.ok_or_else(|| (start, UNCLOSED_STRING.to_owned()))?;
            self.pos += end + 1;
            let next = match rest.as_bytes()[end] {
                b'"' if text.is_empty() => return Ok(rest[..end].into()),
                b'"' => return Ok((text + &rest[..end]).into()),
                b'\\' => self.escape_sequence().map_err(|what| (self.pos, what))?,
                _ => {
                    self.multiline_start.get_or_insert(start);
                    '\n'
                }
            };
            text.push_str(&rest[..end]);
            text.push(next);
        }
    }

    /// Reads an escape of Clojure, of JSON or of Rust's `{:?}`, after its backslash.
    fn escape_sequence(&mut self) -> Result<char, String> {
        let escape = self.rest().chars().next().ok_or(UNCLOSED_STRING)?;
        self.pos += escape.len_utf8();
        Ok(match escape {
            'n' => '\n',
            't' => '\t',
            'r' => '\r',
            'b' => '\x08',
            'f' => '\x0c',
            '0' => '\0',
            '"' | '\\' | '\'' | '/' => escape,
            'u' => self.unicode_escape().ok_or("an escape with `\\u` is not a character")?,
            _ => return Err(format!("unknown escape `\\{escape}`")),
        })
    }

    /// Reads `{e9}`, `00e9`, or a UTF-16 surrogate pair.
    fn unicode_escape(&mut self) -> Option<char> {
        let rest = self.rest();
        if let Some(braced) = rest.strip_prefix('{') {
            let (digits, _) = braced.split_once('}')?;
            let character = char::from_u32(u32::from_str_radix(digits, 16).ok()?)?;
            self.pos += digits.len() + 2;
            return Some(character);
        }
        let unit = |pos: usize| u16::from_str_radix(rest.get(pos..pos + 4)?, 16).ok();
        let second = unit(6).filter(|_| rest.get(4..6) == Some("\\u"));
        let character = char::decode_utf16([unit(0)?].into_iter().chain(second)).next()?.ok()?;
        self.pos += if character.len_utf16() == 2 { 10 } else { 4 };
        Some(character)
    }
}

fn sorted<T: Ord>(mut elements: Vec<T>) -> Vec<T> {
    elements.sort();
    elements
}
