//! Measures what a process uses, together with all processes that it has started.

use std::collections::BTreeSet;
use std::time::Duration;

use procfs::process::{Stat, all_processes};

/// What some processes use.
#[derive(Debug, Default)]
pub(crate) struct Consumption {
    /// The number of processes.
    pub(crate) processes: usize,
    /// Memory in bytes.
    pub(crate) memory: u64,
    /// The CPU time so far.
    pub(crate) cpu: Duration,
}

impl Consumption {
    /// Measures the process that leads a process group, the other processes of this group,
    /// and the descendants of all these.
    pub(crate) fn of(leader: i32) -> Self {
        let stats = all_processes().into_iter().flatten();
        // Ignore errors: a process may end at any time.
        let stats: Vec<Stat> = stats.filter_map(|process| process.ok()?.stat().ok()).collect();
        let in_group = stats.iter().filter(|stat| stat.pgrp == leader).map(|stat| stat.pid);
        let mut family: BTreeSet<i32> = in_group.collect();
        let mut size = 0;
        while size < family.len() {
            size = family.len();
            let children = stats.iter().filter(|stat| family.contains(&stat.ppid));
            family.extend(children.map(|stat| stat.pid).collect::<Vec<_>>());
        }
        let mut usage = Consumption::default();
        for stat in stats.iter().filter(|stat| family.contains(&stat.pid)) {
            // A process that has ended counts in the time of its parent.
            let children = stat.cutime.max(0).cast_unsigned() + stat.cstime.max(0).cast_unsigned();
            let ticks = stat.utime + stat.stime + children;
            usage.processes += 1;
            usage.memory += stat.rss * procfs::page_size();
            usage.cpu += Duration::from_secs_f64(ticks as f64 / procfs::ticks_per_second() as f64);
        }
        usage
    }
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use super::*;
    use crate::dstest::process::Process;

    #[test]
    fn children_are_counted() {
        let script = "sleep 100 & (while :; do :; done) & wait";
        let process = Process::start(Command::new("sh").args(["-c", script])).unwrap();
        while Consumption::of(process.id()).cpu < Duration::from_millis(50) {
            assert!(!process.wait(Duration::from_millis(10)), "the shell waits for its children");
        }
        let usage = Consumption::of(process.id());
        process.end();
        assert_eq!(usage.processes, 3);
        assert!(usage.memory > 100_000, "{usage:?}");
    }
}
