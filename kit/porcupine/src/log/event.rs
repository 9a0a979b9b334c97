//! Finds the events in a file: maps of EDN or JSON, or the lines of a log.

use super::LogError;
use super::notation::{self, Entries};
use super::value::Value;

/// The start of the lines in Jepsen's logs of 2014.
const OF_2014: &str = "INFO  jepsen.util - ";

/// The field `:type`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    Invoke,
    Ok,
    /// The operation never happened.
    Fail,
    /// A compare-and-set has found another value. The etcd test of 2014 fails only for this
    /// reason, unless its line names another.
    Mismatch,
    /// The outcome is unknown.
    Info,
}

/// The field `:f`. Registers and key/value services have different words for the same thing.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Function {
    Read,
    Write,
    Cas,
    Append,
}

const FUNCTIONS: [(&str, Function); 6] = [
    ("read", Function::Read),
    ("get", Function::Read),
    ("write", Function::Write),
    ("put", Function::Write),
    ("cas", Function::Cas),
    ("append", Function::Append),
];

/// The call or the end of an operation. A missing field is nil.
#[derive(Debug)]
pub(super) struct Event<'a> {
    pub(super) line: usize,
    pub(super) process: Value<'a>,
    pub(super) kind: Kind,
    pub(super) function: Function,
    /// The file's word for the function.
    pub(super) name: &'static str,
    pub(super) key: Value<'a>,
    pub(super) value: Value<'a>,
    /// The value before an append.
    pub(super) old: Value<'a>,
    pub(super) time: Value<'a>,
}

/// Returns the events of the clients, and the number of other events and lines.
pub(super) fn all(text: &str) -> Result<(Vec<Event<'_>>, usize), LogError> {
    let (mut events, mut skipped) = (Vec::new(), 0);
    let mut add = |event| match event {
        Some(event) => events.push(event),
        None => skipped += 1,
    };
    if notation::begins(text) {
        notation::maps(text, |line, entries| Event::of_map(line, entries).map(&mut add))?;
    } else {
        let mut has_prefixes = false;
        for (line, content) in (1..).zip(text.lines()).filter(|(_, it)| !it.trim().is_empty()) {
            let start = start_of_event(content);
            let is_bare = start.is_some_and(|start| content[..start].trim().is_empty());
            has_prefixes |= start.is_some() && !is_bare;
            // At the end of a log, the analysis repeats operations without the logger's prefix.
            let start = start.filter(|_| !(is_bare && has_prefixes));
            let event = start.map_or(Ok(None), |start| Event::of_line(line, content, start));
            add(event.map_err(|what| LogError::new(line, what))?);
        }
    }
    Ok((events, skipped))
}

/// Finds the process in a line such as `12:00 INFO jepsen.util: 3 :ok :read 4`. Accepts lines that
/// only look like an event, so that a damaged event is an error.
fn start_of_event(line: &str) -> Option<usize> {
    line.match_indices(':').find_map(|(colon, _)| {
        let before = line[..colon].strip_suffix([' ', '\t'])?.trim_ascii_end();
        let start = before.rfind([' ', '\t']).map_or(0, |blank| blank + 1);
        let (prefix, process) = before.split_at(start);
        let logger = prefix.trim_end_matches([' ', '\t', '-', ':', ']']);
        let is_first = logger.is_empty()
            || logger.ends_with("jepsen.util")
            || logger.ends_with("jepsen.print");
        let is_number = !process.is_empty() && process.bytes().all(|byte| byte.is_ascii_digit());
        let is_name = process.ends_with(|last: char| last.is_alphanumeric() || last == '"')
            && !process.starts_with(['{', '[', '('])
            && process != ":type";
        let has_type = kind(word(&line[colon + 1..]).0).is_some();
        let has_tab = line[..colon].ends_with('\t');
        let signs = [is_first || has_tab, is_number, has_type];
        (is_name && signs.into_iter().filter(|&sign| sign).count() >= 2).then_some(start)
    })
}

/// Returns the first word of a text, and the rest.
fn word(text: &str) -> (&str, &str) {
    let (word, rest) = text.split_once([' ', '\t']).unwrap_or((text, ""));
    (word, rest.trim_ascii_start())
}

fn kind(name: &str) -> Option<Kind> {
    Some(match name {
        "invoke" => Kind::Invoke,
        "ok" => Kind::Ok,
        "fail" => Kind::Fail,
        "info" => Kind::Info,
        _ => return None,
    })
}

impl<'a> Event<'a> {
    /// Creates an event without values. Returns `None` for the nemesis, which injects faults.
    fn new(
        line: usize,
        [process, kind_name, f]: [Value<'a>; 3],
    ) -> Result<Option<Event<'a>>, String> {
        let known = FUNCTIONS.into_iter().find(|(name, _)| f.name() == Some(name));
        let kind = kind_name.name().and_then(kind);
        let (is_note, is_unknown) = (kind == Some(Kind::Info), known.is_none());
        let is_fault = match &process {
            Value::Nil => return Err("the event has no :process".to_owned()),
            Value::Integer(0..) => false,
            name if name.name().is_some_and(|it| it.contains("nemesis")) => is_note || is_unknown,
            _ => is_note && is_unknown,
        };
        if is_fault {
            return Ok(None);
        }
        let unknown = |field: &str, what: &str, value: &Value, expected: &str| match value {
            Value::Nil => format!("the event has no :{field}"),
            _ => format!("unknown {what} {value}: expected {expected}"),
        };
        let kind = kind
            .ok_or_else(|| unknown("type", "type", &kind_name, ":invoke, :ok, :fail or :info"))?;
        let (name, function) = known.ok_or_else(|| {
            unknown("f", "operation", &f, ":read, :write, :cas, :get, :put or :append")
        })?;
        let [key, value, old, time] = [const { Value::Nil }; 4];
        Ok(Some(Event { line, process, kind, function, name, key, value, old, time }))
    }

    fn of_map(line: usize, entries: Entries<'a>) -> Result<Option<Event<'a>>, String> {
        const FIELDS: [&str; 7] = ["process", "type", "f", "key", "value", "old", "time"];
        let mut fields = [const { None }; FIELDS.len()];
        for (name, value) in entries {
            let Some(at) = FIELDS.iter().position(|&field| name.name() == Some(field)) else {
                continue;
            };
            if fields[at].replace(value).is_some() {
                return Err(format!("the field {name} occurs twice"));
            }
        }
        let [process, kind, f, key, value, old, time] = fields.map(|it| it.unwrap_or(Value::Nil));
        let event = Event::new(line, [process, kind, f])?;
        Ok(event.map(|event| Event { key, value, old, time, ..event }))
    }

    /// Reads the columns from `start` on: process, type, function, value, and perhaps an error.
    fn of_line(line: usize, content: &'a str, start: usize) -> Result<Option<Event<'a>>, String> {
        let mut rest = &content[start..];
        let words = [(); 3].map(|()| {
            let first;
            (first, rest) = word(rest);
            if first.is_empty() { Value::Nil } else { Value::of_word(first, false) }
        });
        let Some(mut event) = Event::new(line, words)? else { return Ok(None) };
        let (column, error) = rest.split_once('\t').unwrap_or((rest, ""));
        match (event.kind, notation::first_value(column)) {
            (Kind::Invoke | Kind::Ok, parsed) => match parsed? {
                (value, "") => event.value = value,
                (value, more) => {
                    return Err(format!("unexpected `{more}` after the value {value}"));
                }
            },
            (Kind::Fail, Ok((value, "")))
                if event.function == Function::Cas
                    && content.starts_with(OF_2014)
                    && error.trim().is_empty() =>
            {
                (event.kind, event.value) = (Kind::Mismatch, value);
            }
            _ => {}
        }
        Ok(Some(event))
    }

    /// Returns an error in the line of this event.
    pub(super) fn error(&self, what: String) -> LogError {
        LogError::new(self.line, what)
    }
}
