//! Measures a word count over a generated text. The results are the CPU time
//! and the intermediate bytes of all processes together, and the peak memory of
//! the largest process. The argument is the size of the text in MB, by default 100.
//!
//! ```console
//! $ cargo bench -p benches --bench mapreduce
//! $ cargo bench -p benches --bench mapreduce -- 1000
//! ```

#![expect(clippy::print_stdout, reason = "a benchmark may end if its output is closed")]

mod job;
mod platform;

use std::fs;
use std::path::Path;
use std::process::Child;

use labrt::time::{Duration, Instant};

/// The resources that processes have used.
#[derive(Clone, Copy, Default)]
struct Usage {
    cpu: Duration,
    /// The peak memory of the largest process, in kB.
    peak: i64,
}

fn main() {
    let megabytes = job::megabytes();
    let programs = job::Programs::build();
    let root = tempfile::tempdir().expect("the system has a temporary directory");
    let folder = root.path();
    let inputs =
        job::write_text(folder, megabytes * 1_000_000).expect("the disk has room for the text");

    let report = |name: &str, used: Usage, wall: Duration, intermediate: u64| {
        let (cpu, wall) = (used.cpu.as_secs_f64(), wall.as_secs_f64());
        let (per_mb, peak) = (cpu / megabytes as f64, used.peak / 1024);
        let ratio = intermediate as f64 / (megabytes as f64 * 1e6);
        println!(
            "{name:12} wall_s={wall:.2} cpu_s={cpu:.2} cpu_s_per_MB={per_mb:.4} peak_MB={peak} \
             intermediate_per_byte={ratio:.3}"
        );
    };
    let begin = Instant::now();
    let mut command = programs.command("mrsequential", folder);
    let child = command.arg("wc").args(&inputs).spawn().expect("the program starts");
    report("sequential", sum(vec![child]), begin.elapsed(), 0);
    let reference = job::sorted_lines(folder, "mr-out-");
    for workers in [1, 2] {
        let begin = Instant::now();
        let used = sum(programs.start_job(folder, &inputs, workers));
        let wall = begin.elapsed();
        report(&format!("workers={workers}"), used, wall, intermediate(folder));
        assert!(job::sorted_lines(folder, "mr-out-") == reference, "the outputs differ");
    }
}

/// Waits for processes, and returns the usage of all of them together.
fn sum(processes: Vec<Child>) -> Usage {
    processes.into_iter().map(platform::reap_one).fold(Usage::default(), |sum, (cpu, peak)| Usage {
        cpu: sum.cpu + cpu,
        peak: sum.peak.max(peak),
    })
}

/// Returns the size of the intermediate files in bytes, which the job has
/// written to its file of counters.
fn intermediate(folder: &Path) -> u64 {
    let counters = fs::read_to_string(folder.join(job::COUNTERS)).expect("the job has ended");
    let mut lines = counters.lines();
    let sum = lines.find_map(|line| line.strip_prefix("mr.intermediate_bytes="));
    sum.and_then(|sum| sum.parse().ok()).expect("every job counts its intermediate bytes")
}
