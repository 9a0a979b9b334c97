//! Tests of how soon the programs notice that a worker or the coordinator has died.

use labrt::time::{Duration, Instant};

use crate::processes::Place;

/// Kills the coordinator while the workers run tasks that take seconds.
#[test]
fn a_dead_coordinator_ends_its_workers() {
    tester::test_in_real_time("Test: a dead coordinator ends its workers", |_| {
        let place = Place::with_books();
        let mut coordinator = place.coordinator();
        let workers = [place.worker("jobcount"), place.worker("jobcount")];
        while place.files("mr-worker-jobcount").len() < 2 {
            labrt::thread::sleep(Duration::from_millis(1));
        }
        coordinator.kill();
        let begin = Instant::now();
        for worker in workers {
            let ended = worker.end_within(Duration::from_secs(4));
            assert_eq!(ended.stderr, "mrworker: the coordinator is gone\n");
            assert_eq!(ended.status.code(), Some(1));
        }
        assert!(begin.elapsed() < Duration::from_secs(2), "the workers took {:?}", begin.elapsed());
        assert_eq!(place.files("mr-out"), [""; 0]);
    });
}

/// Another worker gets the task of a lost worker immediately, not only after the
/// time limit.
#[test]
fn a_lost_worker_is_replaced_immediately() {
    tester::test_in_real_time("Test: a lost worker is replaced immediately", |_| {
        let place = Place::new(1, 1000);
        let coordinator = place.coordinator();
        let mut victim = place.worker("jobcount");
        while place.files("mr-worker-jobcount").is_empty() {
            labrt::thread::sleep(Duration::from_millis(1));
        }
        let other = place.worker("jobcount");
        let begin = Instant::now();
        victim.kill();
        assert!(coordinator.end_within(Duration::from_secs(30)).status.success());
        assert!(begin.elapsed() < Duration::from_secs(8), "the job took {:?}", begin.elapsed());
        assert!(other.end_within(Duration::from_secs(2)).status.success());
        assert_eq!(place.output(), ["a 2"]);
    });
}
