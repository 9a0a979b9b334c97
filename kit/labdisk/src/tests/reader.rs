//! Seeded property tests of the reader of journals. `LAB_RUNS=n` multiplies their seeds.

use bytes::Buf;
use labrt::Generator;

use super::{OWNER, random_bytes};
use crate::journal::{End, PAYLOAD, SECTOR, label, read};
use crate::record::{Image, Written};

/// A journal with random records.
struct Sample {
    bytes: Vec<u8>,
    /// For each record, its first byte in the file, and the state after it.
    records: Vec<(usize, Image)>,
    /// The first byte after the records.
    end: usize,
}

fn labelled(stamp: &str) -> (Vec<u8>, End) {
    let (mut bytes, mut end) = (Vec::new(), End::default());
    end.write(&mut bytes, label(OWNER, stamp).as_bytes()).unwrap();
    (bytes, end)
}

fn for_samples(check: impl Fn(&mut Generator, Sample)) {
    let runs: u64 = std::env::var("LAB_RUNS").map_or(1, |runs| runs.parse().unwrap());
    for seed in 0..300 * runs {
        let rng = &mut Generator::from_seed(seed);
        let (mut bytes, mut end) = labelled(&"s".repeat(seed as usize % 3 * 400));
        let (mut image, mut written) = (Image::default(), Written::default());
        let mut records = Vec::new();
        for _ in 0..rng.between(2, 5) {
            image.head = random_bytes(rng, 600);
            image.log.truncate(written.log);
            image.log.extend(random_bytes(rng, 1500));
            if !written.has_snapshot {
                image.snapshot = random_bytes(rng, 1500).into();
            }
            records.push((bytes.len(), image.clone()));
            end.write(&mut bytes, image.record_since(&written)).unwrap();
            let log = rng.below(image.log.len() as u64 + 1) as usize;
            written = Written { head: image.head.clone(), log, has_snapshot: rng.chance(2, 3) };
        }
        let end = bytes.len();
        bytes.resize(end + 2 * SECTOR, 0);
        assert_eq!(read(&bytes, OWNER), Ok(image), "seed {seed}");
        check(rng, Sample { bytes, records, end });
    }
}

/// Returns the first byte of a random sector between two bytes.
fn sector_in(rng: &mut Generator, start: usize, end: usize) -> usize {
    start + rng.below(((end - start) / SECTOR) as u64) as usize * SECTOR
}

#[test]
fn a_torn_last_record_is_dropped() {
    for_samples(|rng, Sample { mut bytes, records, end }| {
        let [.., (_, before), (last, _)] = &records[..] else { panic!("there are two records") };
        for _ in 0..rng.between(1, 3) {
            let (sector, written) = (sector_in(rng, *last, end), rng.below(PAYLOAD as u64));
            bytes[sector..][..SECTOR][written as usize..].fill(0);
        }
        assert_eq!(read(&bytes, OWNER).as_ref(), Ok(before));
    });
}

#[test]
fn a_flipped_bit_is_damage_even_in_the_last_record() {
    for_samples(|rng, Sample { mut bytes, end, .. }| {
        bytes[rng.below(end as u64) as usize] ^= 1 << rng.below(8);
        read(&bytes, OWNER).unwrap_err();
    });
}

#[test]
fn a_lost_sector_before_the_last_record_is_damage() {
    for_samples(|rng, Sample { mut bytes, records, .. }| {
        bytes[sector_in(rng, 0, records[records.len() - 1].0)..][..SECTOR].fill(0);
        read(&bytes, OWNER).unwrap_err();
    });
}

#[test]
fn a_sector_in_the_wrong_place_is_damage() {
    for_samples(|rng, Sample { mut bytes, end, .. }| {
        let from = sector_in(rng, 0, end - SECTOR);
        bytes.copy_within(from..from + SECTOR, sector_in(rng, from + SECTOR, end));
        read(&bytes, OWNER).unwrap_err();
    });
}

#[test]
fn a_file_that_was_cut_is_damage() {
    for_samples(|rng, Sample { bytes, end, .. }| {
        read(&bytes[..rng.below(end as u64 + 1) as usize], OWNER).unwrap_err();
    });
}

#[test]
fn a_wrong_record_with_right_checksums_makes_no_more_state_than_it_has_bytes() {
    for_samples(|rng, Sample { records, .. }| {
        let mut record = records[0].1.record_since(&Written::default());
        let mut record = record.copy_to_bytes(record.remaining()).to_vec();
        for _ in 0..rng.between(1, 3) {
            // Most numbers are near the start.
            let within = if rng.chance(2, 3) { 40 } else { record.len() as u64 };
            record[rng.below(within) as usize] = rng.next_u64() as u8;
        }
        let (mut bytes, mut end) = labelled("");
        end.write(&mut bytes, &record[..]).unwrap();
        bytes.extend([0; SECTOR]);
        if let Ok(Image { head, log, snapshot }) = read(&bytes, OWNER) {
            assert!(head.len() + log.len() + snapshot.len() < bytes.len());
        }
    });
}
