//! Checks that the parallel linearizability checker agrees with the single-threaded one.

use std::time::{Duration, Instant};

use crate::support::{Plan, Service, history};
use porcupine::kv::KvModel;
use porcupine::{
    Limits, Model, Operation, Verdict, check_operations, check_operations_on_all_cores,
    check_operations_verbose,
};

#[test]
fn verdicts_do_not_depend_on_the_number_of_threads() {
    for service in [Service::Correct, Service::StaleGet, Service::LostAppend] {
        for keys in [1, 4, 20] {
            let plan = Plan { seed: 3, clients: 5, operations: 60, keys, pause: 50, service };
            let history = history(plan);
            let one = check_operations(&KvModel, &history, Limits::NONE);
            let all = check_operations_on_all_cores(&KvModel, &history, Limits::NONE, false);
            assert_eq!(all.verdict, one.verdict);
            // A verbose check searches every partition to its end, so it is the same search.
            let one = check_operations_verbose(&KvModel, &history, Limits::NONE);
            let all = check_operations_on_all_cores(&KvModel, &history, Limits::NONE, true);
            assert_eq!(format!("{all:?}"), format!("{one:?}"));
        }
    }
}

/// A model with a partition for each client. The partition of client 0 is wrong. The steps
/// of the other partitions are slow, and their searches take years.
struct OneBadPartition;

impl Model for OneBadPartition {
    type Input = usize;
    type Output = ();
    type State = u64;

    fn init(&self) -> u64 {
        1
    }

    fn step(&self, state: &u64, client: &usize, (): &()) -> Option<u64> {
        if *client == 0 {
            return None;
        }
        std::thread::sleep(Duration::from_micros(100));
        Some(state + 1)
    }

    fn partition(&self, history: &[Operation<usize, ()>]) -> Vec<Vec<usize>> {
        porcupine::partition_by_key(history, |&client| std::cmp::Reverse(client))
    }
}

#[test]
fn a_refutation_and_a_time_limit_end_all_threads() {
    let operation = |client: usize, at: i64| Operation {
        client,
        input: client,
        call: at,
        output: (),
        ret: at + 1,
    };
    let history: Vec<_> =
        (0..9).flat_map(|client| (0..100_000).map(move |at| operation(client, 2 * at))).collect();
    let start = Instant::now();
    let report = check_operations_on_all_cores(&OneBadPartition, &history, Limits::NONE, false);
    assert_eq!(report.verdict, Verdict::Illegal);
    let limits = Limits { time: Some(Duration::from_millis(50)), ..Limits::NONE };
    let right = &history[100_000..];
    let report = check_operations_on_all_cores(&OneBadPartition, right, limits, false);
    assert_eq!(report.verdict, Verdict::Unknown);
    assert!(start.elapsed() < Duration::from_secs(30), "the check ignores its limits");
}
