//! Tests `Disk` on real folders. `course/stores` tests power cuts and I/O errors.

mod reader;

use std::fs;
use std::path::Path;
use std::sync::Arc;

use bytes::Bytes;
use labrt::storage::Persister;
use labrt::{Generator, thread};

use crate::Disk;

const OWNER: &str = "kvraft server s0 of 3";

fn open(folder: &Path) -> (Arc<Disk>, Persister) {
    Disk::open(folder, OWNER).unwrap()
}

fn open_error(folder: &Path, owner: &str) -> String {
    let error = Disk::open(folder, owner).unwrap_err().to_string();
    error.replace(&format!("{}{}", folder.display(), std::path::MAIN_SEPARATOR), "")
}

fn random_bytes(rng: &mut Generator, max_len: u64) -> Vec<u8> {
    // Few values, so that blocks are often equal, and whole sectors are zero.
    let values = rng.between(1, 3);
    (0..rng.below(max_len)).map(|_| rng.below(values) as u8).collect()
}

#[test]
fn a_restart_finds_what_was_synced() {
    let folder = tempfile::tempdir().unwrap();
    let (mut rng, expected) = (Generator::from_seed(1), Persister::new());
    let contents = |of: &Persister| (of.raft_state(), of.log_size(), of.snapshot());
    for _ in 0..12 {
        let (disk, persister) = open(folder.path());
        assert_eq!(contents(&persister), contents(&expected));
        for _ in 0..20 {
            let (head, more) = (random_bytes(&mut rng, 700), random_bytes(&mut rng, 700));
            let kept = expected.log_size().saturating_sub(rng.below(400) as usize);
            let snapshot = rng.chance(1, 4).then(|| Bytes::from(random_bytes(&mut rng, 200_000)));
            for target in [&persister, &expected] {
                target.save_delta(&head, kept, snapshot.clone(), |log| log.extend(&more));
            }
            if rng.chance(1, 3) {
                disk.sync().unwrap();
            }
        }
        disk.sync().unwrap();
    }
}

#[test]
fn saves_share_a_sync_and_an_unchanged_state_needs_none() {
    let folder = tempfile::tempdir().unwrap();
    let (disk, persister) = open(folder.path());
    (0..100).for_each(|number| persister.save(vec![number], vec![7]));
    disk.sync().unwrap();
    persister.save(vec![99], vec![7]);
    disk.sync().unwrap();
    assert_eq!(disk.syncs(), 1);
}

#[test]
fn each_thread_finds_its_save_in_the_file_after_its_sync() {
    let folder = tempfile::tempdir().unwrap();
    let (disk, persister) = open(folder.path());
    let persister = Arc::new(labrt::sync::Mutex::new(persister));
    let threads = (0..8).map(|_| {
        let (disk, persister) = (Arc::clone(&disk), Arc::clone(&persister));
        let path = folder.path().join("journal");
        thread::spawn(move || {
            for _ in 0..20 {
                let persister = persister.lock();
                let size = persister.save_delta(&[], persister.log_size(), None, |log| log.push(1));
                drop(persister);
                disk.sync().unwrap();
                // A read during a write can see half of a sector, so read only this far.
                let mut file = fs::read(&path).unwrap();
                let syncs = usize::try_from(disk.syncs()).unwrap();
                let found = (1..=syncs).rev().find_map(|records| {
                    file[(2 + records) * 512..].fill(0);
                    crate::journal::read(&file, OWNER).ok()
                });
                assert!(found.unwrap().log.len() >= size);
            }
        })
    });
    threads.collect::<Vec<_>>().into_iter().for_each(|thread| thread.join().unwrap());
}

#[test]
fn a_whole_state_that_grows_at_its_end_costs_one_sector() {
    let folder = tempfile::tempdir().unwrap();
    let (disk, persister) = open(folder.path());
    let used = || {
        let file = fs::read(folder.path().join("journal")).unwrap();
        file.iter().rposition(|&byte| byte != 0).unwrap() / 512
    };
    let mut state = vec![1; 50_000];
    persister.save(state.clone(), vec![2; 50_000]);
    disk.sync().unwrap();
    let before = used();
    state[9] = 3;
    state.extend([4; 50]);
    persister.save(state, vec![2; 50_000]);
    disk.sync().unwrap();
    assert_eq!(used(), before + 1);
}

#[test]
fn the_folder_stays_small_if_the_state_does() {
    let folder = tempfile::tempdir().unwrap();
    let (disk, persister) = open(folder.path());
    for round in 0..40 {
        persister.save(vec![round], vec![round; 1 << 20]);
        disk.sync().unwrap();
        let files = fs::read_dir(folder.path()).unwrap();
        let size: u64 = files.map(|file| file.unwrap().metadata().unwrap().len()).sum();
        assert!(size < 10 << 20, "{size} bytes in round {round}");
    }
}

#[test]
fn a_folder_that_is_in_use_foreign_or_damaged_is_refused_and_kept() {
    let temporary = tempfile::tempdir().unwrap();
    let (folder, journal) = (temporary.path(), temporary.path().join("journal"));
    let (disk, persister) = open(folder);
    persister.save(vec![1], vec![]);
    disk.sync().unwrap();
    assert!(open_error(folder, OWNER).starts_with("lock is held by "));
    drop((disk, persister));
    let intact = fs::read(&journal).unwrap();
    let foreign =
        "journal belongs to kvraft server s0 of 3, not to another: put the right folder back";
    assert_eq!(open_error(folder, "another"), foreign);
    assert_eq!(fs::read(&journal).unwrap(), intact);
    for (at, byte, error) in [
        (0, b'x', "journal is not a journal of a server"),
        (8, b'3', "journal has version 3 of the format, not 2: update the kit"),
        (1030, 0xff, "journal is damaged at byte 1024: the checksum is wrong"),
    ] {
        let mut changed = intact.clone();
        changed[at] = byte;
        fs::write(&journal, &changed).unwrap();
        assert_eq!(open_error(folder, OWNER), error);
        assert_eq!(fs::read(&journal).unwrap(), changed);
    }
    fs::remove_file(&journal).unwrap();
    assert_eq!(open_error(folder, OWNER), "journal is missing from a used folder: put it back");
}

#[test]
fn a_stamp_stays_with_the_state_and_a_copy_gets_its_own() {
    let temporary = tempfile::tempdir().unwrap();
    let [original, copy] = ["original", "copy"].map(|name| temporary.path().join(name));
    let reopen = |folder: &Path, expected: Option<&str>| {
        let stamp = |found: Option<&str>| {
            assert_eq!(found, expected);
            Ok::<_, crate::DiskError>("opened".to_owned())
        };
        Disk::open_stamped(folder, OWNER, stamp).unwrap()
    };
    let (disk, persister) = reopen(&original, None);
    persister.save(vec![1], vec![2]);
    let long = "longer than a sector ".repeat(80);
    disk.set_stamp(long.clone()).unwrap();
    drop(open(&copy));
    Disk::import(&copy, OWNER, "copied".to_owned(), &disk.export()).unwrap();
    assert!(copy.join("journal.replaced").exists());
    drop((disk, persister));
    drop(open(&original));
    for (folder, stamp) in [(&original, &long[..]), (&copy, "copied")] {
        let (_, persister) = reopen(folder, Some(stamp));
        assert_eq!((&persister.raft_state()[..], &persister.snapshot()[..]), (&[1][..], &[2][..]));
    }
}

#[test]
fn no_sync_succeeds_after_a_failure() {
    let folder = tempfile::tempdir().unwrap();
    let (disk, persister) = open(folder.path());
    persister.save(vec![1], vec![]);
    disk.sync().unwrap();
    fs::create_dir(folder.path().join("journal.new")).unwrap();
    persister.save(vec![2], vec![0; 1 << 20]);
    let error = disk.sync().unwrap_err();
    fs::remove_dir(folder.path().join("journal.new")).unwrap();
    assert_eq!(disk.sync(), Err(error));
    drop((disk, persister));
    assert_eq!(open(folder.path()).1.raft_state(), [1][..]);
}

/// The sample file was built from the format's specification. Its third record is torn.
#[test]
fn a_journal_of_version_1_opens() {
    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join("journal"), include_bytes!("tests/version-1.journal")).unwrap();
    let (_, persister) = open(folder.path());
    assert_eq!((&persister.raft_state()[..], persister.log_size()), (&b"term 2;one,three"[..], 9));
    assert_eq!(persister.snapshot(), b"snapshot".repeat(70));
}
