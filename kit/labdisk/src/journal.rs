//! Reads and writes a journal's checksummed sectors. The crate documentation has the format.

use std::io::{self, Write};

use bytes::Buf;

use crate::record::{Image, take_bytes};

/// The unit that a disk writes atomically.
pub(crate) const SECTOR_SIZE: usize = 512;

/// The size of a sector without its trailer: the record number and the checksum.
pub(crate) const PAYLOAD_SIZE: usize = SECTOR_SIZE - 8;

/// The first word of a journal.
const MAGIC: &str = "labdisk ";

const VERSION_UNSTAMPED: &str = "1";

const VERSION_STAMPED: &str = "2";

const MAX_WRITE_SECTORS: usize = 512;

/// The append position in a journal.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Cursor {
    pub(crate) next_sector: usize,
    next_record: u32,
}

/// Formats a journal's header record, which the format calls its label.
pub(crate) fn format_header(owner: &str, stamp: &str) -> String {
    assert!(!stamp.contains(['\n', '\0']), "the stamp of a disk is one line, not {stamp:?}");
    match stamp {
        "" => format!("{MAGIC}{VERSION_UNSTAMPED}\n{owner}\n"),
        _ => format!("{MAGIC}{VERSION_STAMPED}\n{owner}\n{stamp}\n"),
    }
}

pub(crate) fn sector_count(record: &impl Buf) -> usize {
    record.remaining().div_ceil(PAYLOAD_SIZE)
}

impl Cursor {
    /// Writes a record, and advances past it.
    pub(crate) fn write(&mut self, out: &mut impl Write, mut record: impl Buf) -> io::Result<()> {
        while record.has_remaining() {
            let mut batch = vec![0; sector_count(&record).min(MAX_WRITE_SECTORS) * SECTOR_SIZE];
            for sector in batch.as_chunks_mut::<SECTOR_SIZE>().0 {
                record.copy_to_slice(&mut sector[..record.remaining().min(PAYLOAD_SIZE)]);
                sector[PAYLOAD_SIZE..][..4].copy_from_slice(&self.next_record.to_le_bytes());
                let checksum = checksum(self.next_sector, sector);
                sector[SECTOR_SIZE - 4..].copy_from_slice(&checksum);
                self.next_sector += 1;
            }
            out.write_all(&batch)?;
        }
        self.next_record += 1;
        Ok(())
    }
}

fn checksum(index: usize, sector: &[u8]) -> [u8; 4] {
    let mut hasher = crc32fast::Hasher::new();
    hasher.update(&(index as u64).to_le_bytes());
    hasher.update(&sector[..SECTOR_SIZE - 4]);
    hasher.finalize().to_le_bytes()
}

/// Replays `owner`'s journal. An error message is worded to follow the file's name.
pub(crate) fn read(journal: &[u8], owner: &str) -> Result<Image, String> {
    let label_sectors =
        sector_count(&format_header(owner, &read_stamp(journal, owner)?).as_bytes());
    let mut image = Image::default();
    let (mut number, mut record) = (1_u32, Vec::new());
    // Whether a sector was never written. Only sectors of the same record may follow it.
    let mut has_gap = false;
    for (index, sector) in
        journal.as_chunks::<SECTOR_SIZE>().0.iter().enumerate().skip(label_sectors)
    {
        if sector[PAYLOAD_SIZE..] == [0; 8] {
            has_gap = true;
            continue;
        }
        check_sector(index, sector)?;
        if sector[PAYLOAD_SIZE..][..4] != number.to_le_bytes() {
            return Err(corruption_error(index, "an earlier record is incomplete"));
        }
        if !has_gap {
            record.extend_from_slice(&sector[..PAYLOAD_SIZE]);
            if let Some(complete) = take_bytes(&mut &record[..]) {
                image
                    .apply(complete)
                    .ok_or_else(|| corruption_error(index, "a record is malformed"))?;
                number += 1;
                record.clear();
            }
        }
    }
    match (has_gap, number) {
        (false, _) => {
            Err(corruption_error(journal.len() / SECTOR_SIZE, "the end of the file is missing"))
        }
        // The first record was synced before the file was renamed into place.
        (true, 1) => Err(corruption_error(label_sectors, "the first record is incomplete")),
        (true, _) => Ok(image),
    }
}

/// Returns the owner in the first sector of a journal.
pub(crate) fn read_owner(sector: &[u8; SECTOR_SIZE]) -> Option<String> {
    check_sector(0, sector).ok()?;
    let label = String::from_utf8_lossy(&sector[..PAYLOAD_SIZE]);
    label.strip_prefix(MAGIC)?.split('\n').nth(1).map(str::to_owned)
}

/// Validates the header of `owner`'s journal, and returns its stamp.
pub(crate) fn read_stamp(journal: &[u8], owner: &str) -> Result<String, String> {
    let label = String::from_utf8_lossy(&journal[..journal.len().min(PAYLOAD_SIZE)]);
    let mut lines = label.strip_prefix(MAGIC).ok_or("is not a journal of a server")?.split('\n');
    let (version, found) = (lines.next().unwrap_or_default(), lines.next().unwrap_or_default());
    if ![VERSION_UNSTAMPED, VERSION_STAMPED].contains(&version) && version.parse::<u32>().is_ok() {
        return Err(format!(
            "has version {version} of the format, not {VERSION_STAMPED}: update the kit"
        ));
    }
    let line_count = if version == VERSION_STAMPED { 3 } else { 2 };
    let mut whole = Vec::new();
    for (index, sector) in journal.as_chunks::<SECTOR_SIZE>().0.iter().enumerate() {
        check_sector(index, sector)?;
        if found != owner {
            return Err(format!("belongs to {found}, not to {owner}: put the right folder back"));
        }
        whole.extend_from_slice(&sector[..PAYLOAD_SIZE]);
        if !sector[..PAYLOAD_SIZE].contains(&b'\n') {
            continue;
        }
        let text = String::from_utf8_lossy(&whole);
        let lines = Vec::from_iter(text.split('\n'));
        if lines.len() > line_count && !lines[..line_count].concat().contains('\0') {
            return Ok(lines[2..line_count].concat());
        }
    }
    Err(corruption_error(journal.len() / SECTOR_SIZE, "the file is too short"))
}

fn check_sector(index: usize, sector: &[u8]) -> Result<(), String> {
    let is_intact = sector[SECTOR_SIZE - 4..] == checksum(index, sector);
    if is_intact { Ok(()) } else { Err(corruption_error(index, "the checksum is wrong")) }
}

fn corruption_error(sector: usize, reason: &str) -> String {
    format!("is damaged at byte {}: {reason}", sector * SECTOR_SIZE)
}
