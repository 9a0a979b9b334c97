//! The course's tests of part 5 once more, with a real directory for each disk.

use crate::harness::{Storage, reference};
use crate::{lost_disks, restarts};

/// Defines a test that runs the body of a test of part 5.
macro_rules! on_directories {
    ($name:ident, rules = $rules:literal, $title:literal, $body:path) => {
        tester::lab_test!(
            $name,
            rules = $rules,
            $title,
            |ctx, make| $body(ctx, make, Storage::Directories),
            reference()
        );
    };
}

on_directories!(
    basic_persistence_X,
    rules = "diskv:1",
    "Test: persistence (directories)",
    restarts::basic_persistence
);
on_directories!(
    one_restart_X,
    rules = "diskv:1",
    "Test: restarts (directories)",
    restarts::one_restart
);
on_directories!(
    disk_use_X,
    rules = "diskv:6",
    "Test: disk space (directories)",
    restarts::small_disk_use
);
on_directories!(
    append_use_X,
    rules = "diskv:6",
    "Test: disk space for Appends (directories)",
    restarts::append_use
);
on_directories!(
    one_lost_disk_X,
    rules = "diskv:4,11",
    "Test: lost disks (directories)",
    lost_disks::one_lost_disk
);
on_directories!(
    one_lost_one_down_X,
    rules = "diskv:4,11",
    "Test: one server down, lost disks (directories)",
    lost_disks::one_lost_one_down
);
on_directories!(
    concurrent_crash_X,
    rules = "diskv:1,4,11",
    "Test: concurrent crashes (directories)",
    lost_disks::concurrent_crash
);
on_directories!(
    simultaneous_X,
    rules = "diskv:8,11,4",
    "Test: crashes during appends (directories)",
    lost_disks::simultaneous_in_time
);
on_directories!(
    rejoin_mix_1_X,
    rules = "diskv:5,4",
    "Test: rejoin of a majority (directories)",
    lost_disks::rejoin_mix_1
);
on_directories!(
    rejoin_mix_3_X,
    rules = "diskv:4,11",
    "Test: rejoin of one server (directories)",
    lost_disks::rejoin_mix_3
);
