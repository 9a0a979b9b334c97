//! Pairs the events of a history file into operations, and determines their clients and keys.

use std::collections::{BTreeMap, BTreeSet};

use super::event::{self, Event, EventType, Function};
use super::value::Value;
use super::{LogError, Outcome, Pairing, timestamps};
use crate::Operation;

/// A parsed file: EDN, JSON, or Jepsen's `history.txt` or `jepsen.log`.
///
/// ```
/// use porcupine::log::History;
/// use porcupine::{Limits, Verdict, check_operations};
///
/// let history = History::parse("0 :invoke :read nil\n0 :ok :read 4")?;
/// let (model, operations) = history.registers("nil")?;
/// assert_eq!(check_operations(&model, &operations, Limits::NONE).verdict, Verdict::Illegal);
/// # Ok::<(), porcupine::log::LogError>(())
/// ```
#[derive(Debug)]
pub struct History<'a> {
    events: Vec<Event<'a>>,
    skipped: usize,
    key_mode: KeyMode,
    /// The client numbers assigned to named processes.
    client_ids: BTreeMap<Value<'a>, usize>,
}

/// Where the events store their keys.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum KeyMode {
    /// There is one register.
    None,
    /// In the field `:key`.
    Field,
    /// Each value is a pair `[key value]`.
    Pairs,
    /// Probably in pairs, but one register could also hold these pairs.
    LikelyPairs,
    /// Probably there is one register, but its values could also be pairs with vectors as keys.
    LikelyNone,
}

/// An operation's invocation.
pub(super) struct Call<'h, 'a> {
    pub(super) event: &'h Event<'a>,
    pub(super) key: Option<&'h Value<'a>>,
    pub(super) value: &'h Value<'a>,
}

/// The event that ends an operation, and its value without the key. `None` is an unknown outcome.
pub(super) type Completion<'h, 'a> = Option<(&'h Event<'a>, &'h Value<'a>)>;

impl<'a> History<'a> {
    /// Parses a file in any of the notations.
    ///
    /// # Errors
    ///
    /// If the notation is wrong, or an event of a client has an unknown type or function.
    pub fn parse(text: &'a str) -> Result<History<'a>, LogError> {
        let (events, skipped) = event::parse_all(text)?;
        let highest = events.iter().filter_map(|event| process_number(&event.process)).max();
        let mut client_ids = BTreeMap::new();
        for event in events.iter().filter(|event| process_number(&event.process).is_none()) {
            let next = highest.map_or(0, |highest| highest + 1) + client_ids.len();
            client_ids.entry(event.process.clone()).or_insert(next);
        }
        Ok(History { key_mode: KeyMode::detect(&events), events, skipped, client_ids })
    }

    /// Returns whether the file has no event of a client.
    pub fn is_empty(&self) -> bool {
        self.events.is_empty()
    }

    /// Returns the number of nemesis events and non-event lines that were skipped.
    pub fn skipped(&self) -> usize {
        self.skipped
    }

    /// Returns whether an operation has returned. If none has, every order fits the history.
    pub fn has_returns(&self) -> bool {
        self.events.iter().any(|event| matches!(event.kind, EventType::Ok | EventType::Mismatch))
    }

    /// Returns the processes that have names, each with its number as a client.
    pub fn named_clients(&self) -> impl Iterator<Item = (usize, String)> {
        self.client_ids.iter().map(|(name, &number)| (number, name.to_string()))
    }

    /// Returns whether this is a key/value history rather than a register history: it has appends,
    /// or only gets and puts of strings.
    pub fn is_kv(&self) -> bool {
        let is_kv_event = |event: &Event| {
            let value = self.key_mode.key_and_value(event).1;
            let has_text = matches!(value, Value::Nil | Value::Text(_));
            matches!(event.op_name, "get" | "put") && (has_text || !event.has_value())
        };
        self.events.iter().any(|event| event.function == Function::Append)
            || self.events.iter().all(is_kv_event)
    }

    /// Returns whether the values could be pairs `[key value]` as well as the values of one
    /// register. Then [`with_keys`](Self::with_keys) and [`without_keys`](Self::without_keys) may
    /// give different verdicts.
    pub fn has_guessed_keys(&self) -> bool {
        matches!(self.key_mode, KeyMode::LikelyPairs | KeyMode::LikelyNone)
    }

    /// Interprets values as `[key value]` pairs, unless the events have the `:key` field.
    #[must_use]
    pub fn with_keys(self) -> Self {
        History {
            key_mode: if self.key_mode == KeyMode::Field { KeyMode::Field } else { KeyMode::Pairs },
            ..self
        }
    }

    /// Stops interpreting values as `[key value]` pairs. The `:key` field still applies.
    #[must_use]
    pub fn without_keys(self) -> Self {
        History {
            key_mode: if self.key_mode == KeyMode::Field { KeyMode::Field } else { KeyMode::None },
            ..self
        }
    }

    /// Returns the names of the unknown fields in calls and returns. Such a field may hold a key,
    /// a result or a time, so the history gives no operations while it has one.
    pub fn unknown_fields(&self) -> BTreeSet<&str> {
        self.events.iter().flat_map(|event| &event.unknown_fields).map(String::as_str).collect()
    }

    /// Declares that an unknown field does not matter. The name has no colon. Without `time`, the
    /// order of the events is the order of time.
    #[must_use]
    pub fn without_field(mut self, name: &str) -> Self {
        for event in &mut self.events {
            event.unknown_fields.retain(|field| field != name);
            match name {
                "time" => event.time = Value::Nil,
                "index" => event.index = None,
                "old" => event.old_value = Value::Nil,
                _ => {}
            }
        }
        self
    }

    /// Returns the operations that may have happened, converted to a model's types by `interpret`.
    pub(super) fn operations<'h, I, O>(
        &'h self,
        mut interpret: impl FnMut(Call<'h, 'a>, Completion<'h, 'a>) -> Result<(I, O), LogError>,
    ) -> Result<Vec<Operation<I, O>>, LogError> {
        if self.is_empty() && self.skipped > 0 {
            return Err(LogError::new(1, "no line is an operation".to_owned()));
        }
        let mut pairing = Pairing::default();
        for (event, time) in self.events.iter().zip(timestamps::assign(&self.events)?) {
            let client =
                process_number(&event.process).unwrap_or_else(|| self.client_ids[&event.process]);
            let paired = match event.kind {
                EventType::Invoke => pairing.invoke(client, event, time),
                _ => pairing.complete(client, time, |call| outcome(client, call, event)),
            };
            paired.map_err(|what| {
                let name = format!("process {}", event.process);
                event.error(what.replacen(&format!("process {client}"), &name, 1))
            })?;
        }
        let operation = |Operation { client, input, call, output, ret }| {
            let (input, output) = self.merge_events(input, output)?;
            let (input, output) = interpret(input, output)?;
            Ok(Operation { client, input, call, output, ret })
        };
        let paired = pairing.finish(None);
        let operations = paired.into_iter().map(operation).collect::<Result<_, _>>()?;
        match self.events.iter().find(|event| !event.unknown_fields.is_empty()) {
            Some(event) => Err(event
                .error(format!("the field :{} may change the verdict", event.unknown_fields[0]))),
            None => Ok(operations),
        }
    }

    /// Merges an operation's two events. Either may lack the key or the value.
    fn merge_events<'h>(
        &self,
        event: &'h Event<'a>,
        end: Option<&'h Event<'a>>,
    ) -> Result<(Call<'h, 'a>, Completion<'h, 'a>), LogError> {
        let (mut key, mut value) = self.key_mode.key_and_value(event);
        let (process, name) = (&event.process, event.op_name);
        let is_read = event.function == Function::Read;
        let without_value = match end {
            _ if is_read => end.filter(|end| end.lacks_value),
            Some(end) if !end.lacks_value => None,
            _ => Some(event).filter(|event| event.lacks_value),
        };
        if let Some(event) = without_value {
            return Err(event.error(format!("this :{name} has no :value")));
        }
        let mut returned = None;
        if let Some(end) = end {
            let (end_key, end_value) = self.key_mode.key_and_value(end);
            if let Some((key, other)) = key.zip(end_key).filter(|(key, other)| key != other) {
                return Err(end.error(format!(
                    "the line returns from :{name} of {other}, but process {process} invoked \
                     :{name} of {key}"
                )));
            }
            // Knossos copies the result of a read into its call. Any other value may be its key.
            let is_result = value == end_value && (key.is_some() || end_key.is_none());
            let is_empty =
                *value == Value::Nil || matches!(value, Value::Text(it) if it.is_empty());
            if is_read && !is_empty && !is_result && key != Some(value) {
                return Err(event.error(format!(
                    "this :{name} has the argument {value}: put a key into the field :key, and \
                     invoke a read with the value nil"
                )));
            }
            key = key.or(end_key);
            if *value == Value::Nil {
                value = end_value;
            } else if !is_read && *end_value != Value::Nil && end_value != value {
                let what =
                    format!("the line returns {end_value}, but process {process} invoked {value}");
                return Err(end.error(what));
            }
            returned = Some((end, end_value));
        }
        // A read without an outcome says nothing about any key.
        let has_keys = !matches!(self.key_mode, KeyMode::None | KeyMode::LikelyNone);
        if key.is_none() && has_keys && !(is_read && end.is_none()) {
            return Err(event.error(format!("this :{name} has no key, but other operations have")));
        }
        Ok((Call { event, key, value }, returned))
    }
}

/// Returns the number of a process that has no name.
fn process_number(process: &Value) -> Option<usize> {
    u32::try_from(process.as_integer()?).ok().map(|number| number as usize)
}

fn outcome<'h, 'a>(
    client: usize,
    call: &Event,
    end: &'h Event<'a>,
) -> Result<Outcome<Option<&'h Event<'a>>>, String> {
    if call.function != end.function {
        let (invoked, name) = (call.op_name, end.op_name);
        return Err(format!(
            "the line returns from :{name}, but process {client} invoked :{invoked}"
        ));
    }
    Ok(match end.kind {
        EventType::Info => Outcome::Unknown,
        EventType::Fail => Outcome::Never,
        EventType::Mismatch if call.value != end.value => Outcome::Never,
        EventType::Invoke | EventType::Ok | EventType::Mismatch => Outcome::Known(Some(end)),
    })
}

impl KeyMode {
    fn detect(events: &[Event]) -> KeyMode {
        if events.iter().any(|event| event.key != Value::Nil) {
            return KeyMode::Field;
        }
        // Jepsen invokes a read with `[key nil]`. But Knossos copies a result into its call, so
        // that is a sure sign of keys only if the result is different.
        let mut calls = BTreeMap::new();
        for event in events.iter().filter(|event| event.function == Function::Read) {
            if event.kind == EventType::Invoke {
                calls.insert(&event.process, &event.value);
            } else if let Some(call) = calls.remove(&event.process)
                && matches!(call.as_pair(), Some((_, Value::Nil)))
                && event.kind == EventType::Ok
                && event.value != *call
            {
                return KeyMode::Pairs;
            }
        }
        // These events have a value in every history: a read's return, and other calls.
        let with_values = events.iter().filter(|event| match event.function {
            Function::Read => event.kind == EventType::Ok,
            _ => event.kind == EventType::Invoke,
        });
        let mut has_vector_key = false;
        let mut has_plain_key = false;
        for event in with_values {
            match KeyMode::Pairs.key_and_value(event).0 {
                None | Some(Value::Nil) => return KeyMode::None,
                Some(Value::List(_)) => has_vector_key = true,
                Some(_) => has_plain_key = true,
            }
        }
        // A `:cas` has the value `[key [old new]]`. In one register of pairs it has two pairs, so
        // its key would be a vector although those of the writes are not.
        let has_cas = events.iter().any(|event| event.function == Function::Cas);
        match (has_cas, has_vector_key) {
            (true, false) => KeyMode::Pairs,
            (true, true) if has_plain_key => KeyMode::None,
            (_, true) => KeyMode::LikelyNone,
            (false, false) => KeyMode::LikelyPairs,
        }
    }

    /// Returns the key and the value of an event.
    fn key_and_value<'h, 'a>(self, event: &'h Event<'a>) -> (Option<&'h Value<'a>>, &'h Value<'a>) {
        match (self, event.value.as_pair()) {
            (KeyMode::Field, _) => {
                (Some(&event.key).filter(|key| **key != Value::Nil), &event.value)
            }
            (KeyMode::Pairs | KeyMode::LikelyPairs, Some((key, value)))
                if event.function != Function::Cas || value.as_pair().is_some() =>
            {
                (Some(key), value)
            }
            _ => (None, &event.value),
        }
    }
}
