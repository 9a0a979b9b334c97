//! Durable storage for a [`Persister`](labrt::storage::Persister), using a write-ahead log.
//!
//! This crate is internal to the kit, and may change in any release.
//!
//! A save only updates memory, so it does not block, and the server may hold its lock.
//! [`Disk::sync`] blocks until all earlier saves are durable. The host calls it before the server
//! sends a request or reply, so no peer can observe a save that a power cut would undo. All saves
//! that arrive during one sync share the next one (group commit).
//!
//! The log is our own because redb 4.1 and fjall 2.11 fsync no faster than a plain file. The two
//! add 50 packages to a build, and ours adds only crc32fast. Also, after a flipped bit in its last
//! commit, redb opens without that commit and without an error.
//!
//! # The folder
//!
//! | file | contents |
//! |---|---|
//! | `journal` | the state, and its changes since the file was written |
//! | `journal.new` | the next journal, until it is complete and renamed |
//! | `journal.replaced` | the journal before the last [`Disk::import`] |
//! | `lock` | locked by the process that uses the folder; its id, once there is a journal |
//!
//! On Unix, only the owner can read the folder and its files.
//!
//! # The journal, versions 1 and 2
//!
//! The file consists of sectors of 512 bytes. Numbers are little-endian.
//!
//! ```text
//! journal = label  record...  zeros           at least one sector of zeros
//! sector  = payload:504  record:u32  crc:u32  CRC-32 of the sector's index (u64) and 508 bytes
//! label   = "labdisk 1\n" OWNER "\n"          one sector, as record 0
//!         | "labdisk 2\n" OWNER "\n" STAMP "\n"   as many sectors as it needs, as record 0
//! record  = length:u64  head  log  snapshot   the payloads of whole sectors, filled with zeros
//! head    = size:u64  count:u64  (offset:u64  bytes)...   the parts that have changed
//! log     = kept:u64  bytes                   what follows the kept bytes
//! snapshot = 0:u8 | 1:u8  bytes               the old snapshot stays, or this one replaces it
//! bytes   = length:u64  followed by that many bytes
//! ```
//!
//! Records count from 1, and record 1 has the whole state. Each sync writes one record over the
//! zeros. So the size of the file never changes, and only the last record can be torn. A torn
//! record has sectors that still end in zeros. It was never acknowledged, so the reader drops it.
//! Everything else is corruption: a wrong checksum, a gap before a later record, a truncated file.
//! The reader cannot detect a disk that has replaced synced sectors at the end by zeros.
//!
//! A new journal replaces the old one at each start, when a record does not fit, and when the
//! [stamp](Disk::open_stamped) changes.

mod disk;
mod error;
mod files;
mod journal;
mod journal_dir;
mod platform;
mod record;
#[cfg(test)]
mod tests;

pub use disk::Disk;
pub use error::DiskError;
pub use files::{create_file, create_folder, write_file};
