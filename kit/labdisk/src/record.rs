//! Encodes changes to a persister's state as journal records, and applies them.

use bytes::{Buf, BufMut, Bytes};

/// The size of the blocks in which a new [`Image::head`] is compared with the old one. A record
/// holds only the blocks that differ.
///
/// Most Rafts save their term, vote and whole log as the head. When such a Raft appends an entry,
/// only the first block (with the log's length) and the last blocks change.
const DIFF_BLOCK_SIZE: usize = 128;

/// An in-memory copy of a persister's state.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Image {
    pub(crate) head: Vec<u8>,
    pub(crate) log: Vec<u8>,
    pub(crate) snapshot: Bytes,
}

/// The part of an image that is already in the journal, against which the next record is diffed.
#[derive(Debug, Default)]
pub(crate) struct Baseline {
    pub(crate) head: Vec<u8>,
    pub(crate) kept_log_len: usize,
    pub(crate) has_snapshot: bool,
}

/// An encoded record. It shares the memory of its snapshot, which can be large.
pub(crate) type Record = bytes::buf::Chain<Bytes, Bytes>;

impl Image {
    /// Returns the record that turns `written` into this image.
    pub(crate) fn record_since(&self, written: &Baseline) -> Record {
        let mut front = vec![0; 8];
        let changes = changed_ranges(&written.head, &self.head);
        front.put_u64_le(self.head.len() as u64);
        front.put_u64_le(changes.len() as u64);
        for (start, end) in changes {
            put_patch(&mut front, start, &self.head[start..end]);
        }
        put_patch(&mut front, written.kept_log_len, &self.log[written.kept_log_len..]);
        let mut snapshot = Bytes::new();
        front.put_u8(u8::from(!written.has_snapshot));
        if !written.has_snapshot {
            snapshot = self.snapshot.clone();
            front.put_u64_le(snapshot.len() as u64);
        }
        let length = (front.len() - 8 + snapshot.len()) as u64;
        front[..8].copy_from_slice(&length.to_le_bytes());
        Bytes::from(front).chain(snapshot)
    }

    /// Applies a record, without its length. Returns `None` if it is malformed.
    pub(crate) fn apply(&mut self, mut record: &[u8]) -> Option<()> {
        let size = take_number(&mut record)?;
        self.head.truncate(size);
        for _ in 0..take_number(&mut record)? {
            let (offset, bytes) = (take_number(&mut record)?, take_bytes(&mut record)?);
            let replaced = self.head.len().checked_sub(offset)?.min(bytes.len());
            self.head[offset..][..replaced].copy_from_slice(&bytes[..replaced]);
            self.head.extend_from_slice(&bytes[replaced..]);
        }
        let kept = take_number(&mut record).filter(|&kept| kept <= self.log.len())?;
        self.log.truncate(kept);
        self.log.extend_from_slice(take_bytes(&mut record)?);
        match record.try_get_u8().ok()? {
            0 => {}
            1 => self.snapshot = Bytes::copy_from_slice(take_bytes(&mut record)?),
            _ => return None,
        }
        (record.is_empty() && self.head.len() == size).then_some(())
    }
}

/// Returns the start and the end of each run of blocks in which `new` differs from `old`.
fn changed_ranges(old: &[u8], new: &[u8]) -> Vec<(usize, usize)> {
    let mut ranges: Vec<(usize, usize)> = Vec::new();
    for (start, block) in (0..).step_by(DIFF_BLOCK_SIZE).zip(new.chunks(DIFF_BLOCK_SIZE)) {
        let end = start + block.len();
        if old.get(start..end) != Some(block) {
            match ranges.last_mut() {
                Some((_, last)) if *last == start => *last = end,
                _ => ranges.push((start, end)),
            }
        }
    }
    ranges
}

fn put_patch(record: &mut Vec<u8>, offset: usize, bytes: &[u8]) {
    record.put_u64_le(offset as u64);
    record.put_u64_le(bytes.len() as u64);
    record.extend_from_slice(bytes);
}

fn take_number(record: &mut &[u8]) -> Option<usize> {
    record.try_get_u64_le().ok()?.try_into().ok()
}

/// Consumes a length-prefixed byte string. Returns `None` if it is truncated.
pub(crate) fn take_bytes<'a>(record: &mut &'a [u8]) -> Option<&'a [u8]> {
    let length = take_number(record)?;
    record.split_off(..length)
}
