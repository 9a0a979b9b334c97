//! Parses the events of a history file from EDN or JSON maps, or from Jepsen log lines.

use super::LogError;
use super::edn::{self, MapEntries};
use super::value::Value;

const JEPSEN_2014_PREFIX: &str = "INFO  jepsen.util - ";

const MALFORMED_EVENT: &str = "the line looks like an event, but does not have the form \
                          `0 :invoke :write 4`, and the file does not begin as EDN or JSON";

/// The field `:type`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum EventType {
    Invoke,
    Ok,
    /// The operation never happened.
    Fail,
    /// A compare-and-set found a different value. In Jepsen's 2014 etcd logs, `:fail` means this
    /// unless the line gives a different reason.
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

/// The fields that say where and how an operation ran, but not what it did. Jepsen writes the
/// first two, and its tests often add the others.
const META_FIELDS: [&str; 15] = [
    "error",
    "exception",
    "final?",
    "node",
    "host",
    "server",
    "client",
    "thread",
    "worker",
    "process-name",
    "latency",
    "duration",
    "debug",
    "message",
    "comment",
];

/// An operation's invocation or completion. A missing field is nil.
#[derive(Debug)]
pub(super) struct Event<'a> {
    pub(super) line: usize,
    pub(super) process: Value<'a>,
    pub(super) kind: EventType,
    pub(super) function: Function,
    /// The function's name in the file.
    pub(super) op_name: &'static str,
    pub(super) key: Value<'a>,
    pub(super) value: Value<'a>,
    /// Whether the value is nil only because the field is missing.
    pub(super) lacks_value: bool,
    /// The value before an append.
    pub(super) old_value: Value<'a>,
    pub(super) time: Value<'a>,
    /// The event's position in the history, as numbered by Jepsen.
    pub(super) index: Option<i64>,
    /// The names of the fields that may change the meaning of the event.
    pub(super) unknown_fields: Vec<String>,
}

/// Returns the events of the clients, and the number of other events and lines.
pub(super) fn parse_all(text: &str) -> Result<(Vec<Event<'_>>, usize), LogError> {
    let (mut events, mut skipped) = (Vec::new(), 0);
    let mut add = |event| match event {
        Some(event) => events.push(event),
        None => skipped += 1,
    };
    if edn::is_edn_or_json(text) {
        edn::for_each_map(text, |line, entries| Event::from_map(line, entries).map(&mut add))?;
    } else {
        let mut has_prefixes = false;
        let mut follows_text = false;
        for (line, content) in (1..).zip(text.lines()).filter(|(_, it)| !it.trim().is_empty()) {
            let start = start_of_event(content);
            // Such a line may hide events. Only a value may have a NUL.
            if content[..start.unwrap_or(content.len())].contains('\0') {
                let what = "the line has a NUL byte: unpack or convert the file to UTF-8";
                return Err(LogError::new(line, what.to_owned()));
            }
            let is_bare = start.is_some_and(|start| content[..start].trim().is_empty());
            has_prefixes |= start.is_some() && !is_bare;
            // At the end of a log, the analysis repeats operations without the logger's prefix.
            let is_repeated = is_bare && has_prefixes && follows_text;
            follows_text = start.is_none() || is_repeated;
            let event = match start {
                _ if is_repeated => Ok(None),
                Some(start) => Event::from_line(line, content, start),
                None if resembles_event(content, has_prefixes) => Err(MALFORMED_EVENT.to_owned()),
                None => Ok(None),
            };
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
        let has_type = parse_kind(split_word(&line[colon + 1..]).0).is_some();
        let has_tab = line[..colon].ends_with('\t');
        let signs = [is_first || has_tab, is_number, has_type];
        (is_name && signs.into_iter().filter(|&sign| sign).count() >= 2).then_some(start)
    })
}

/// Returns whether a line looks like an event in an unsupported format, so that skipping it could
/// hide an operation. Logger output also quotes events as maps, so only columns count there.
fn resembles_event(line: &str, is_logger_output: bool) -> bool {
    let line = line.to_ascii_lowercase();
    let words = line.split(|it: char| !it.is_alphanumeric()).filter(|word| !word.is_empty());
    let words = Vec::from_iter(words);
    let is_function = |word: &str| FUNCTIONS.iter().any(|(name, _)| *name == word);
    let is_columns = |[process, kind, function]: &[&str; 3]| {
        process.parse::<u64>().is_ok() && parse_kind(kind).is_some() && is_function(function)
    };
    let is_map = line.trim_start_matches([' ', '\t', '[', '(']).starts_with(['{', '#'])
        && ["process", "type", "f"].iter().all(|field| words.contains(field));
    is_map && !is_logger_output || words.array_windows().any(is_columns)
}

/// Returns the first word of a text, and the rest.
fn split_word(text: &str) -> (&str, &str) {
    let (word, rest) = text.split_once([' ', '\t']).unwrap_or((text, ""));
    (word, rest.trim_ascii_start())
}

fn parse_kind(name: &str) -> Option<EventType> {
    Some(match name {
        "invoke" => EventType::Invoke,
        "ok" => EventType::Ok,
        "fail" => EventType::Fail,
        "info" => EventType::Info,
        _ => return None,
    })
}

impl<'a> Event<'a> {
    /// Creates an event without values. Returns `None` for the nemesis, which injects faults.
    fn new(
        line: usize,
        [process, kind_name, f]: [Value<'a>; 3],
    ) -> Result<Option<Event<'a>>, String> {
        let known = FUNCTIONS.into_iter().find(|(name, _)| f.as_name() == Some(name));
        let kind = kind_name.as_name().and_then(parse_kind);
        let (is_note, is_unknown) = (kind == Some(EventType::Info), known.is_none());
        let is_fault = match &process {
            Value::Nil => return Err("the event has no :process".to_owned()),
            Value::Integer(0..) => false,
            name if name.as_name().is_some_and(|it| it.contains("nemesis")) => {
                is_note || is_unknown
            }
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
        let [key, value, old_value, time] = [const { Value::Nil }; 4];
        Ok(Some(Event {
            line,
            process,
            kind,
            function,
            op_name: name,
            key,
            value,
            lacks_value: false,
            old_value,
            time,
            index: None,
            unknown_fields: Vec::new(),
        }))
    }

    fn from_map(line: usize, entries: MapEntries<'a>) -> Result<Option<Event<'a>>, String> {
        const FIELDS: [&str; 8] = ["value", "process", "type", "f", "key", "old", "time", "index"];
        let mut fields = [const { None }; FIELDS.len()];
        let mut unknown_fields = Vec::new();
        for (name, value) in entries {
            let Some(at) = FIELDS.iter().position(|&field| name.as_name() == Some(field)) else {
                if value != Value::Nil
                    && !name.as_name().is_some_and(|it| META_FIELDS.contains(&it))
                {
                    unknown_fields
                        .push(name.as_name().map_or_else(|| name.to_string(), str::to_owned));
                }
                continue;
            };
            if fields[at].replace(value).is_some() {
                return Err(format!("the field {name} occurs twice"));
            }
        }
        let lacks_value = fields[0].is_none();
        let [value, process, kind, f, key, old_value, time, index] =
            fields.map(|it| it.unwrap_or(Value::Nil));
        let Some(event) = Event::new(line, [process, kind, f])? else { return Ok(None) };
        if old_value != Value::Nil
            && (event.kind, event.function) != (EventType::Ok, Function::Append)
        {
            unknown_fields.push("old".to_owned());
        }
        // After a failure, the other fields describe its cause.
        if !event.has_value() {
            unknown_fields.clear();
        }
        let index = index.as_integer();
        Ok(Some(Event { key, value, lacks_value, old_value, time, index, unknown_fields, ..event }))
    }

    /// Reads the columns from `start` on: process, type, function, value, and perhaps an error.
    fn from_line(line: usize, content: &'a str, start: usize) -> Result<Option<Event<'a>>, String> {
        let mut rest = &content[start..];
        let words = [(); 3].map(|()| {
            let first;
            (first, rest) = split_word(rest);
            if first.is_empty() { Value::Nil } else { Value::from_word(first, false) }
        });
        let Some(mut event) = Event::new(line, words)? else { return Ok(None) };
        let (column, error) = rest.split_once('\t').unwrap_or((rest, ""));
        match (event.kind, edn::first_value(column)) {
            (EventType::Invoke, Ok((value, ""))) if !error.trim().is_empty() => {
                return Err(format!("unexpected `{}` after the value {value}", error.trim()));
            }
            (EventType::Invoke | EventType::Ok, parsed) => match parsed? {
                (value, "") => event.value = value,
                (value, more) => {
                    return Err(format!("unexpected `{more}` after the value {value}"));
                }
            },
            (EventType::Fail, Ok((value, "")))
                if event.function == Function::Cas
                    && content.trim_start().starts_with(JEPSEN_2014_PREFIX)
                    && error.trim().is_empty() =>
            {
                (event.kind, event.value) = (EventType::Mismatch, value);
            }
            _ => {}
        }
        Ok(Some(event))
    }

    /// Returns whether `:value` belongs to the operation. After a failure it may be the cause.
    pub(super) fn has_value(&self) -> bool {
        matches!(self.kind, EventType::Invoke | EventType::Ok)
    }

    /// Returns an error in the line of this event.
    pub(super) fn error(&self, what: String) -> LogError {
        LogError::new(self.line, what)
    }
}
