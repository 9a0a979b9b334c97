//! Pins the linearizability search's step counts for generated histories of correct and broken
//! services. A count changes only if the search visits different configurations.

use crate::support::{History, Plan, Service, history};
use porcupine::kv::{KvModel, WholeKvModel};
use porcupine::{Counts, Limits, Verdict, check_operations, check_operations_verbose, log};

const BASE_WORKLOAD: Plan =
    Plan { seed: 7, clients: 8, operations: 50, keys: 4, pause: 100, service: Service::Correct };

/// Returns the verdict, steps, insertions and depth of a full search.
fn counts(plan: Plan) -> (Verdict, u64, u64, usize) {
    let report = check_operations_verbose(&KvModel, &history(plan), Limits::NONE);
    let Counts { steps, insertions, depth } = report.counts;
    (report.verdict, steps, insertions, depth)
}

/// Many clients and few keys force the search to backtrack often.
const CONTENDED_WORKLOAD: Plan =
    Plan { clients: 18, operations: 20, keys: 3, pause: 10, ..BASE_WORKLOAD };

#[test]
fn counts_of_correct_services_are_pinned() {
    assert_eq!(counts(Plan { clients: 1, ..BASE_WORKLOAD }), (Verdict::Ok, 50, 50, 17));
    assert_eq!(counts(BASE_WORKLOAD), (Verdict::Ok, 548, 469, 106));
    assert_eq!(counts(CONTENDED_WORKLOAD), (Verdict::Ok, 133694, 30053, 135));
}

#[test]
fn counts_of_broken_services_are_pinned() {
    let broken = |service, plan| counts(Plan { service, ..plan });
    assert_eq!(broken(Service::StaleGet, BASE_WORKLOAD), (Verdict::Illegal, 673, 489, 101));
    assert_eq!(broken(Service::LostAppend, BASE_WORKLOAD), (Verdict::Illegal, 617, 462, 101));
    assert_eq!(
        broken(Service::StaleGet, CONTENDED_WORKLOAD),
        (Verdict::Illegal, 162890, 37850, 135)
    );
    assert_eq!(
        broken(Service::LostAppend, CONTENDED_WORKLOAD),
        (Verdict::Illegal, 152506, 33303, 116)
    );
}

/// Partitioning is only an optimization.
#[test]
fn verdict_does_not_depend_on_partitions() {
    for (service, verdict) in
        [(Service::Correct, Verdict::Ok), (Service::StaleGet, Verdict::Illegal)]
    {
        let history = history(Plan { clients: 3, service, ..BASE_WORKLOAD });
        assert_eq!(check_operations(&KvModel, &history, Limits::NONE).verdict, verdict);
        assert_eq!(check_operations(&WholeKvModel, &history, Limits::NONE).verdict, verdict);
    }
}

/// The checker finds every broken service, and accepts every correct one.
#[test]
fn verdicts_are_right_for_many_seeds() {
    for seed in 0..100 {
        for (service, verdict) in [
            (Service::Correct, Verdict::Ok),
            (Service::StaleGet, Verdict::Illegal),
            (Service::LostAppend, Verdict::Illegal),
        ] {
            let history = history(Plan { seed, service, ..BASE_WORKLOAD });
            let found = check_operations(&KvModel, &history, Limits::REPLAYABLE).verdict;
            assert_eq!(found, verdict, "seed {seed}");
        }
    }
}

#[test]
fn history_is_unchanged_after_writing_and_reading() {
    let mut history = history(Plan { service: Service::LostAppend, ..BASE_WORKLOAD });
    // Give the operations of client 7 to client 0, so that this client has overlapping
    // operations. Some tests of the labs record such histories.
    history.iter_mut().filter(|operation| operation.client == 7).for_each(|late| late.client = 0);
    let mut file = Vec::new();
    log::kv::write(&mut file, &history).expect("writing to a Vec cannot fail");
    let text = String::from_utf8(file).expect("the log is UTF-8");
    let mut again = log::kv::read(&text).expect("the log is valid");
    for operation in &mut again {
        operation.client = if operation.client >= 7 { 0 } else { operation.client };
    }
    let sort = |history: &mut History| {
        history.sort_by_key(|operation| (operation.ret, operation.call, operation.client));
    };
    sort(&mut again);
    sort(&mut history);
    assert!(again == history, "the history has changed");
}
