//! The sectors of a journal. The crate's front page describes them.

use std::io::{self, Write};

use bytes::Buf;

use crate::record::{Image, take_bytes};

/// The unit that a disk writes either whole or not at all.
pub(crate) const SECTOR: usize = 512;

/// The bytes of a sector before the number of its record and its checksum.
pub(crate) const PAYLOAD: usize = SECTOR - 8;

/// The first word of a journal.
const MAGIC: &str = "labdisk ";

/// The version of the format, for a journal without a stamp.
const PLAIN: &str = "1";

/// The version of the format, for a journal with a stamp.
const STAMPED: &str = "2";

/// The most sectors in one write.
const BATCH: usize = 512;

/// The end of the records in a journal.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct End {
    /// The index of the next sector.
    pub(crate) sector: usize,
    /// The number of the next record.
    record: u32,
}

/// Returns the record that begins a journal.
pub(crate) fn label(owner: &str, stamp: &str) -> String {
    assert!(!stamp.contains(['\n', '\0']), "the stamp of a disk is one line, not {stamp:?}");
    match stamp {
        "" => format!("{MAGIC}{PLAIN}\n{owner}\n"),
        _ => format!("{MAGIC}{STAMPED}\n{owner}\n{stamp}\n"),
    }
}

/// Returns the number of sectors that a record takes.
pub(crate) fn sectors_of(record: &impl Buf) -> usize {
    record.remaining().div_ceil(PAYLOAD)
}

impl End {
    /// Writes a record, and moves behind it.
    pub(crate) fn write(&mut self, out: &mut impl Write, mut record: impl Buf) -> io::Result<()> {
        while record.has_remaining() {
            let mut batch = vec![0; sectors_of(&record).min(BATCH) * SECTOR];
            for sector in batch.chunks_exact_mut(SECTOR) {
                record.copy_to_slice(&mut sector[..record.remaining().min(PAYLOAD)]);
                sector[PAYLOAD..][..4].copy_from_slice(&self.record.to_le_bytes());
                let checksum = checksum(self.sector, sector);
                sector[SECTOR - 4..].copy_from_slice(&checksum);
                self.sector += 1;
            }
            out.write_all(&batch)?;
        }
        self.record += 1;
        Ok(())
    }
}

fn checksum(index: usize, sector: &[u8]) -> [u8; 4] {
    let mut hasher = crc32fast::Hasher::new();
    hasher.update(&(index as u64).to_le_bytes());
    hasher.update(&sector[..SECTOR - 4]);
    hasher.finalize().to_le_bytes()
}

/// Returns the state in the journal of `owner`. An error continues a sentence that begins with
/// the name of the file.
pub(crate) fn read(journal: &[u8], owner: &str) -> Result<Image, String> {
    let label_sectors = sectors_of(&label(owner, &stamp(journal, owner)?).as_bytes());
    let mut image = Image::default();
    let (mut number, mut record) = (1_u32, Vec::new());
    // Whether a sector was never written. Only sectors of the same record may follow it.
    let mut has_gap = false;
    for (index, sector) in journal.chunks_exact(SECTOR).enumerate().skip(label_sectors) {
        if sector[PAYLOAD..] == [0; 8] {
            has_gap = true;
            continue;
        }
        check_sector(index, sector)?;
        if sector[PAYLOAD..][..4] != number.to_le_bytes() {
            return Err(damaged(index, "an earlier record is incomplete"));
        }
        if !has_gap {
            record.extend_from_slice(&sector[..PAYLOAD]);
            if let Some(complete) = take_bytes(&mut &record[..]) {
                image.apply(complete).ok_or_else(|| damaged(index, "a record is malformed"))?;
                number += 1;
                record.clear();
            }
        }
    }
    match (has_gap, number) {
        (false, _) => Err(damaged(journal.len() / SECTOR, "the end of the file is missing")),
        // The first record was synced before the file got its name.
        (true, 1) => Err(damaged(label_sectors, "the first record is incomplete")),
        (true, _) => Ok(image),
    }
}

/// Returns the owner in the first sector of a journal.
pub(crate) fn owner(sector: &[u8; SECTOR]) -> Option<String> {
    check_sector(0, sector).ok()?;
    let label = String::from_utf8_lossy(&sector[..PAYLOAD]);
    label.strip_prefix(MAGIC)?.split('\n').nth(1).map(str::to_owned)
}

/// Checks the label of the journal of `owner`, and returns its stamp.
pub(crate) fn stamp(journal: &[u8], owner: &str) -> Result<String, String> {
    let label = String::from_utf8_lossy(&journal[..journal.len().min(PAYLOAD)]);
    let mut lines = label.strip_prefix(MAGIC).ok_or("is not a journal of a server")?.split('\n');
    let (version, found) = (lines.next().unwrap_or_default(), lines.next().unwrap_or_default());
    if ![PLAIN, STAMPED].contains(&version) && version.parse::<u32>().is_ok() {
        return Err(format!("has version {version} of the format, not {STAMPED}: update the kit"));
    }
    let line_count = if version == STAMPED { 3 } else { 2 };
    let mut whole = Vec::new();
    for (index, sector) in journal.chunks_exact(SECTOR).enumerate() {
        check_sector(index, sector)?;
        if found != owner {
            return Err(format!("belongs to {found}, not to {owner}: put the right folder back"));
        }
        whole.extend_from_slice(&sector[..PAYLOAD]);
        if !sector[..PAYLOAD].contains(&b'\n') {
            continue;
        }
        let text = String::from_utf8_lossy(&whole);
        let lines = Vec::from_iter(text.split('\n'));
        if lines.len() > line_count && !lines[..line_count].concat().contains('\0') {
            return Ok(lines[2..line_count].concat());
        }
    }
    Err(damaged(journal.len() / SECTOR, "the file is too short"))
}

fn check_sector(index: usize, sector: &[u8]) -> Result<(), String> {
    let is_intact = sector[SECTOR - 4..] == checksum(index, sector);
    if is_intact { Ok(()) } else { Err(damaged(index, "the checksum is wrong")) }
}

fn damaged(sector: usize, how: &str) -> String {
    format!("is damaged at byte {}: {how}", sector * SECTOR)
}
