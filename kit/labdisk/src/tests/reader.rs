//! Seeded property tests of the journal reader. `LAB_RUNS=n` multiplies their seeds.

use bytes::Buf;
use labrt::Generator;

use super::{OWNER, random_bytes};
use crate::journal::{Cursor, PAYLOAD_SIZE, SECTOR_SIZE, format_header, read};
use crate::record::{Baseline, Image};

/// A journal with random records.
struct RandomJournal {
    bytes: Vec<u8>,
    /// For each record, its first byte in the file, and the state after it.
    records: Vec<(usize, Image)>,
    /// The first byte after the records.
    end: usize,
}

fn empty_journal(stamp: &str) -> (Vec<u8>, Cursor) {
    let (mut bytes, mut end) = (Vec::new(), Cursor::default());
    end.write(&mut bytes, format_header(OWNER, stamp).as_bytes()).unwrap();
    (bytes, end)
}

fn for_each_journal(check: impl Fn(&mut Generator, RandomJournal)) {
    let runs: u64 = std::env::var("LAB_RUNS").map_or(1, |runs| runs.parse().unwrap());
    for seed in 0..300 * runs {
        let rng = &mut Generator::from_seed(seed);
        let (mut bytes, mut end) = empty_journal(&"s".repeat(seed as usize % 3 * 400));
        let (mut image, mut written) = (Image::default(), Baseline::default());
        let mut records = Vec::new();
        for _ in 0..rng.between(2, 5) {
            image.head = random_bytes(rng, 600);
            image.log.truncate(written.kept_log_len);
            image.log.extend(random_bytes(rng, 1500));
            if !written.has_snapshot {
                image.snapshot = random_bytes(rng, 1500).into();
            }
            records.push((bytes.len(), image.clone()));
            end.write(&mut bytes, image.record_since(&written)).unwrap();
            let kept_log_len = rng.below(image.log.len() as u64 + 1) as usize;
            written =
                Baseline { head: image.head.clone(), kept_log_len, has_snapshot: rng.chance(2, 3) };
        }
        let end = bytes.len();
        bytes.resize(end + 2 * SECTOR_SIZE, 0);
        assert_eq!(read(&bytes, OWNER), Ok(image), "seed {seed}");
        check(rng, RandomJournal { bytes, records, end });
    }
}

/// Returns the byte offset of a random sector in `start..end`.
fn random_sector(rng: &mut Generator, start: usize, end: usize) -> usize {
    start + rng.below(((end - start) / SECTOR_SIZE) as u64) as usize * SECTOR_SIZE
}

#[test]
fn a_torn_last_record_is_dropped() {
    for_each_journal(|rng, RandomJournal { mut bytes, records, end }| {
        let [.., (_, before), (last, _)] = &records[..] else { panic!("there are two records") };
        for _ in 0..rng.between(1, 3) {
            let (sector, written) =
                (random_sector(rng, *last, end), rng.below(PAYLOAD_SIZE as u64));
            bytes[sector..][..SECTOR_SIZE][written as usize..].fill(0);
        }
        assert_eq!(read(&bytes, OWNER).as_ref(), Ok(before));
    });
}

#[test]
fn a_flipped_bit_is_corruption_even_in_the_last_record() {
    for_each_journal(|rng, RandomJournal { mut bytes, end, .. }| {
        bytes[rng.below(end as u64) as usize] ^= 1 << rng.below(8);
        read(&bytes, OWNER).unwrap_err();
    });
}

#[test]
fn a_lost_sector_before_the_last_record_is_corruption() {
    for_each_journal(|rng, RandomJournal { mut bytes, records, .. }| {
        bytes[random_sector(rng, 0, records[records.len() - 1].0)..][..SECTOR_SIZE].fill(0);
        read(&bytes, OWNER).unwrap_err();
    });
}

#[test]
fn a_misplaced_sector_is_corruption() {
    for_each_journal(|rng, RandomJournal { mut bytes, end, .. }| {
        let from = random_sector(rng, 0, end - SECTOR_SIZE);
        bytes.copy_within(from..from + SECTOR_SIZE, random_sector(rng, from + SECTOR_SIZE, end));
        read(&bytes, OWNER).unwrap_err();
    });
}

#[test]
fn a_truncated_file_is_corruption() {
    for_each_journal(|rng, RandomJournal { bytes, end, .. }| {
        read(&bytes[..rng.below(end as u64 + 1) as usize], OWNER).unwrap_err();
    });
}

#[test]
fn a_malformed_record_with_valid_checksums_cannot_inflate_the_state() {
    for_each_journal(|rng, RandomJournal { records, .. }| {
        let mut record = records[0].1.record_since(&Baseline::default());
        let mut record = record.copy_to_bytes(record.remaining()).to_vec();
        for _ in 0..rng.between(1, 3) {
            // Most numbers are near the start.
            let within = if rng.chance(2, 3) { 40 } else { record.len() as u64 };
            record[rng.below(within) as usize] = rng.next_u64() as u8;
        }
        let (mut bytes, mut end) = empty_journal("");
        end.write(&mut bytes, &record[..]).unwrap();
        bytes.extend([0; SECTOR_SIZE]);
        if let Ok(Image { head, log, snapshot }) = read(&bytes, OWNER) {
            assert!(head.len() + log.len() + snapshot.len() < bytes.len());
        }
    });
}
