//! The records of a server's journal, and their on-disk format.
//!
//! ```text
//! length: 4 bytes | its complement: 4 bytes | checksum: 4 bytes | the record: `length` bytes
//! ```
//!
//! A crash can truncate the last record at any byte. The reader ignores such a record, because
//! nothing depends on it yet. Any other change is corruption. The complement protects the length:
//! without it, a corrupt length could look like a truncated record, and the reader would silently
//! ignore all later records.

use labrpc::codec;
use paxos::{Acceptor, Limits};
use paxos_shardkv::Group;
use paxos_shardmaster::Gid;
use serde::{Deserialize, Serialize};

/// The number of bytes before a record.
const HEADER: usize = 12;

/// A record of a journal. Each record replaces an earlier record about the same thing.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) enum Record {
    /// The first record of every file.
    Checkpoint(ServerId, Checkpoint),
    /// The limits of Paxos.
    Limits(Limits),
    /// The votes of an instance.
    Votes(u64, Acceptor),
    /// The proposal that this server has accepted last in an instance is the decision. This
    /// saves writing its value again.
    Decided(u64),
}

/// The owner of a journal.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct ServerId {
    pub(crate) gid: Gid,
    pub(crate) index: u64,
}

impl std::fmt::Display for ServerId {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "server {} of group {}", self.index, self.gid)
    }
}

/// A copy of the group's state.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Checkpoint {
    /// The first instance whose operations the state does not include.
    pub next: u64,
    /// The state.
    pub group: Group,
}

impl Record {
    /// Adds the record to `bytes`.
    pub(crate) fn write(&self, bytes: &mut Vec<u8>) {
        let record = codec::encode(self);
        let length = u32::try_from(record.len()).expect("a record is smaller than 4 GB");
        for word in [length, !length, crc32fast::hash(&record)] {
            bytes.extend(word.to_le_bytes());
        }
        bytes.extend(record);
    }

    /// Reads the records of a journal. Returns the position of the first record that is
    /// damaged, if there is one.
    pub(crate) fn read_all(bytes: &[u8]) -> Result<Vec<Record>, usize> {
        let (mut records, mut at) = (Vec::new(), 0);
        while let Some(header) = bytes.get(at..at + HEADER) {
            let word = |i: usize| {
                u32::from_le_bytes(header[4 * i..4 * i + 4].try_into().expect("a word has 4 bytes"))
            };
            let (length, start) = (word(0), at + HEADER);
            if word(1) != !length {
                return Err(at);
            }
            let Some(record) = bytes.get(start..start + length as usize) else { break };
            if word(2) != crc32fast::hash(record) {
                return Err(at);
            }
            records.push(codec::decode(record).map_err(|_| at)?);
            at = start + record.len();
        }
        Ok(records)
    }
}
