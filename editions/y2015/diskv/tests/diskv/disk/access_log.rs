//! Records what restarted servers found on their disks, for failure reports.

use std::collections::BTreeMap;
use std::sync::Arc;

use tester::unstable::Shared;

/// A report lists at most this many interrupted writes, and this many reads after each.
const MAX_LISTED: usize = 3;

/// What one incarnation of a server has done with its disk. Times are in seconds.
#[derive(Clone, Default)]
pub(super) struct DiskLog {
    pub(super) started: f64,
    pub(super) was_empty: bool,
    pub(super) has_written: bool,
    /// The file and the description of the write that the crash has interrupted.
    pub(super) interrupted: Option<(String, String)>,
    /// The size of each file at its first read, or `None` if it was missing.
    pub(super) reads: BTreeMap<String, Option<usize>>,
}

/// For each server id, the logs of its incarnations.
pub(super) type DiskLogs = BTreeMap<usize, Vec<Arc<Shared<DiskLog>>>>;

pub(super) fn describe_read(file: &str, size: Option<usize>) -> String {
    match size {
        Some(size) => format!("reads {size} bytes from {file}"),
        None => format!("does not find {file}"),
    }
}

/// Describes the restarts before a server's first write, and after its last interrupted write.
pub(super) fn describe_restarts(logs: &DiskLogs) -> String {
    let mut unwritten = Vec::new();
    let mut interrupted = Vec::new();
    for (id, logs) in logs {
        let logs = Vec::from_iter(logs.iter().map(|log| log.get()));
        if let [DiskLog { has_written: false, .. }, second, ..] = &logs[..] {
            unwritten.push(format!("S{id} at {:.3} s", second.started));
        }
        let last = logs.windows(2).rev().find_map(|it| Some((it[0].interrupted.as_ref()?, &it[1])));
        let Some(((file, write), DiskLog { started, was_empty, reads, .. })) = last else {
            continue;
        };
        let mut line = format!("S{id} crashes while it {write}, restarts at {started:.3} s");
        if *was_empty {
            line += " with an empty disk";
        }
        line += if reads.len() > 1 { " and, in some order" } else { "" };
        let others = reads.iter().filter(|(name, _)| *name != file);
        for (name, &size) in reads.get_key_value(file).into_iter().chain(others).take(MAX_LISTED) {
            line += &format!(", {}", describe_read(name, size));
        }
        interrupted.push((reads.contains_key(file), *started, line));
    }
    // Files that were read again come first, and then the latest restarts.
    interrupted.sort_by(|a, b| b.0.cmp(&a.0).then(b.1.total_cmp(&a.1)));
    let mut lines = Vec::from_iter(interrupted.into_iter().take(MAX_LISTED).map(|(.., line)| line));
    if !unwritten.is_empty() {
        lines
            .push(format!("restarts with a disk that was never written: {}", unwritten.join(", ")));
    }
    lines.join("\n")
}

#[test]
#[cfg_attr(false, ignore = "in a workspace")]
fn a_report_names_an_unwritten_disk_and_an_interrupted_write() {
    use crate::disk::Memory;
    use crate::harness::{Harness, MakeServer, Storage, reference};

    let body = |ctx: &tester::Context| {
        let make = MakeServer::new(|setup, (member, disk)| {
            if setup.incarnation > 1 {
                disk.read("votes").unwrap();
                disk.write("log", b"abc").unwrap();
            }
            reference().make(setup, (member, Arc::new(Memory::default())))
        });
        let h = Harness::one_group(ctx, make, 1, Storage::Memory);
        h.group(0).restart_until(0, 0);
        h.group(0).restart(0);
        panic!("a failure");
    };
    if let Some(output) = tester::ChildTest::new().run(|| tester::test("Test: disks", body)) {
        let write = "S3 crashes while it writes 3 bytes to log, restarts at ";
        output.assert_contains(&[write, "does not find votes", "never written: S3 at "]);
    }
}
