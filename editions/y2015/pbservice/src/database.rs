//! The key/value map, with each clerk's last write for duplicate detection.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::messages::{WriteArgs, WriteKind};

/// All data of a server.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Database {
    values: BTreeMap<String, String>,
    /// The last write of each clerk.
    last_writes: BTreeMap<u64, LastWrite>,
    /// The number of writes that the data contains.
    version: u64,
}

/// The last write of a clerk. A clerk makes one call at a time, so earlier writes never
/// need a reply again.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct LastWrite {
    sequence: u64,
    reply: String,
}

impl Database {
    /// The number of writes that the data contains.
    pub(crate) fn version(&self) -> u64 {
        self.version
    }

    /// Returns the value of a key.
    pub(crate) fn get(&self, key: &str) -> Option<&String> {
        self.values.get(key)
    }

    /// Executes a write, unless the data contains it already. Returns the reply, which is
    /// the same for every copy of the write.
    pub(crate) fn write(&mut self, write: &WriteArgs) -> String {
        let last = self.last_writes.entry(write.clerk).or_default();
        if write.sequence > last.sequence {
            let value = self.values.entry(write.key.clone()).or_default();
            let reply = change(value, write);
            *last = LastWrite { sequence: write.sequence, reply };
            self.version += 1;
        }
        last.reply.clone()
    }
}

/// Changes a value, and returns the reply.
fn change(value: &mut String, write: &WriteArgs) -> String {
    match write.kind {
        WriteKind::Put => value.clone_from(&write.value),
        WriteKind::Append => value.push_str(&write.value),
        WriteKind::PutHash => {
            let hash = fnv1a([value.as_str(), &write.value].concat().as_bytes());
            return std::mem::replace(value, hash.to_string());
        }
    }
    String::new()
}

/// The hash FNV-1a with 32 bits.
fn fnv1a(bytes: &[u8]) -> u32 {
    let step = |hash: u32, byte: &u8| (hash ^ u32::from(*byte)).wrapping_mul(0x0100_0193);
    bytes.iter().fold(0x811c_9dc5, step)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn fnv1a_gives_the_published_values() {
        let hashes = ["", "a", "foobar"].map(|text| fnv1a(text.as_bytes()));
        assert_eq!(hashes, [0x811c_9dc5, 0xe40c_292c, 0xbf9c_f968]);
    }

    #[test]
    fn repeated_write_gets_the_first_reply() {
        let mut database = Database::default();
        let mut put_hash = |sequence| {
            let (key, value) = ("k".to_owned(), "v".to_owned());
            let kind = WriteKind::PutHash;
            database.write(&WriteArgs { key, value, kind, clerk: 7, sequence })
        };
        let replies = [1, 1, 2, 2].map(&mut put_hash);
        let hash = fnv1a(b"v").to_string();
        assert_eq!(replies, ["", "", &hash, &hash]);
        assert_eq!(database.version(), 2);
    }
}
