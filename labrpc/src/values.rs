//! Remembers the value behind the bytes that a lab encodes, so that a report can show that value.
//!
//! The codec writes no types, so bytes alone cannot be decoded for a report. But each command,
//! snapshot and saved state passes through [`codec::encode`](crate::codec::encode), which describes
//! it here during a replay. Messages and states get these values before they become steps, so no
//! reader of steps decodes anything.
//!
//! Some values stay bytes: a string, a value above [`MAX_VALUE_BYTES`], a value with a map whose
//! keys are neither strings nor numbers, and different values that have the same bytes.

#![expect(clippy::disallowed_types, reason = "a lock of labrt would change the run")]

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// The size limit for the bytes of one value, and for its JSON.
pub(crate) const MAX_VALUE_BYTES: usize = 64 << 10;

/// A full table takes no further values. It makes no room, because a server's field would then seem
/// to change from a value to bytes.
const MAX_TABLE_BYTES: usize = 32 << 20;

/// The memory that an entry needs for its node and its two allocations.
const ENTRY_OVERHEAD_BYTES: usize = 160;

/// A value of up to this size is described even if it seems to be a saved state.
const MAX_CHEAP_BYTES: usize = 128;

/// The values that one run has encoded. Clones share them.
#[derive(Clone, Debug, Default)]
pub struct Values(Arc<Mutex<Table>>);

#[derive(Debug, Default)]
struct Table {
    entries: BTreeMap<Box<[u8]>, Entry>,
    size: usize,
    /// The type and the length of the latest value.
    latest: (&'static str, usize),
    /// The type of the servers' saved state, and the only lengths that are worth describing.
    saved_state: Option<(&'static str, Arc<[usize]>)>,
}

#[derive(Debug)]
struct Entry {
    type_name: &'static str,
    /// `None` if the value is in doubt. For example, an empty map and the number 0 have equal bytes.
    json: Option<Arc<str>>,
}

impl Values {
    /// Collects the values that the calling simulation encodes from now on.
    pub fn collect(&self) {
        labrt::trace::attach(Arc::new(self.clone()));
    }

    /// Returns the values of the calling simulation, if it collects them.
    pub(crate) fn current() -> Option<Values> {
        labrt::trace::attachment()
    }

    /// Returns the value that these bytes encode, as JSON.
    pub fn json(&self, bytes: &[u8]) -> Option<Arc<str>> {
        self.table().entries.get(bytes)?.json.clone()
    }

    /// Notes that a server has saved a state of this size. Describing a whole log at each save would
    /// be slow, so later states are described only if they have one of the `wanted` sizes.
    pub fn note_save(&self, size: usize, wanted: &Arc<[usize]>) {
        let mut table = self.table();
        let (type_name, length) = table.latest;
        if length == size {
            table.saved_state = Some((type_name, Arc::clone(wanted)));
        }
    }

    /// Frees the values. Dropping is not enough, because the threads of a failed run are leaked.
    pub fn clear(&self) {
        *self.table() = Table::default();
    }

    fn table(&self) -> MutexGuard<'_, Table> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Adds a value to the calling simulation's table, if it has one. `describe` returns its JSON.
pub(crate) fn add(
    type_name: &'static str,
    bytes: &[u8],
    describe: &dyn Fn(&Values) -> Option<String>,
) {
    let Some(values) = Values::current() else { return };
    values.table().latest = (type_name, bytes.len());
    if !values.table().needs(type_name, bytes) {
        return;
    }
    // A `Serialize` may take a lock. If another thread holds it, a peek fails instead of waiting.
    let json = labrt::sync::peek_at(labrt::time::peek(), || describe(&values)).ok().flatten();
    let json = json.filter(|json| !looks_like_bytes(json));
    values.table().insert(bytes, Entry { type_name, json: json.map(Arc::from) });
}

impl Table {
    /// Returns whether describing a value could change the table.
    fn needs(&self, type_name: &str, bytes: &[u8]) -> bool {
        let known = self.entries.get(bytes);
        if let Some(known) = known.filter(|it| it.json.is_none() || it.type_name != type_name) {
            return known.json.is_some();
        }
        if let Some((saved_type, wanted)) = &self.saved_state
            && *saved_type == type_name
            && bytes.len() > MAX_CHEAP_BYTES
            && !wanted.contains(&bytes.len())
        {
            return false;
        }
        // Even one type can give two values equal bytes, for example with `skip_serializing_if`.
        known.is_some()
            || (1..=MAX_VALUE_BYTES).contains(&bytes.len())
                && self.size < MAX_TABLE_BYTES
                && !is_byte_string(bytes)
    }

    fn insert(&mut self, bytes: &[u8], new: Entry) {
        if let Some(known) = self.entries.get_mut(bytes) {
            known.json.take_if(|json| Some(&*json) != new.json.as_ref());
            return;
        }
        self.size += ENTRY_OVERHEAD_BYTES + bytes.len() + new.json.as_deref().map_or(0, str::len);
        self.entries.insert(bytes.into(), new);
    }
}

/// Returns whether bytes encode a string or other bytes. As a value, a command that a server has
/// encoded once too often would look like the right one.
fn is_byte_string(bytes: &[u8]) -> bool {
    let Some((length, rest)) = bytes.split_first_chunk() else { return false };
    !rest.is_empty() && u64::from_le_bytes(*length) == rest.len() as u64
}

/// Returns whether a report would take a value for raw bytes: a long list of small numbers.
fn looks_like_bytes(json: &str) -> bool {
    let Some(list) = json.strip_circumfix('[', ']') else {
        return false;
    };
    list.split(',').all(|item| item.parse::<u8>().is_ok()) && list.split(',').count() >= 12
}
