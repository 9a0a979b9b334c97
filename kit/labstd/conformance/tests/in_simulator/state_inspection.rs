//! Checks that inspecting a server's state for a report has no side effects on the simulation.

use std::collections::HashSet;
use std::sync::{Arc, Condvar, Mutex, RwLock};
use std::thread;
use std::time::{Duration, Instant};

use labrt::sync::{if_unlocked, peek_at};
use labrt::{Config, Observer};

use crate::simulate;

#[derive(Default)]
struct Server {
    count: Mutex<u32>,
    table: RwLock<()>,
}

impl Server {
    fn work(&self) -> String {
        thread::scope(|scope| {
            for _ in 0..3 {
                scope.spawn(|| {
                    let _reader = self.table.read().unwrap();
                    let mut count = self.count.lock().unwrap();
                    thread::sleep(Duration::from_millis(rand::random_range(1..9)));
                    *count += 1;
                });
                scope.spawn(|| drop(self.table.write()));
            }
        });
        format!("{:?}", (0..20).collect::<HashSet<u8>>())
    }

    fn describe(&self) -> String {
        let _no_effect =
            (self.table.try_read(), Instant::now(), HashSet::from([rand::random::<u8>()]));
        self.count.try_lock().map_or("locked".to_owned(), |count| count.to_string())
    }
}

#[test]
fn inspecting_state_at_every_step_has_no_effect() {
    for seed in 0..20 {
        let (server, seen) = (Arc::new(Server::default()), Arc::new(Mutex::new(Vec::new())));
        let (described, states) = (Arc::clone(&server), Arc::clone(&seen));
        let recorder: labrt::trace::Recorder = Box::new(move |_| {
            let note = || {
                let state = if_unlocked(|| described.describe());
                states.lock().unwrap().push(state);
            };
            peek_at(Duration::ZERO, note).unwrap();
        });
        let observer = Observer { recorder: Some(recorder), ..Observer::default() };
        let config = Config { seed, ..Config::default() };
        let (observed, _) = labrt::run_with_cause(&config, observer, move || server.work());
        let plain = simulate(seed, || Server::default().work());
        assert_eq!((observed.result, observed.stats.hash), (plain.result, plain.stats.hash));
        let seen = seen.lock().unwrap();
        assert!(seen.contains(&None) && seen.contains(&Some("3".to_owned())), "{seen:?}");
        assert!(!seen.contains(&Some("locked".to_owned())));
    }
}

#[test]
fn peeking_freezes_the_clock_and_never_blocks() {
    let run = simulate(0, || {
        let (start, free, held) = (Instant::now(), Mutex::new(1), Mutex::new(2));
        let _guard = held.lock().unwrap();
        let later = labrt::time::peek() + Duration::from_secs(5);
        assert_eq!(peek_at(later, || start.elapsed().as_secs()), Ok(5));
        let both = || *free.lock().unwrap() + *held.lock().unwrap();
        assert_eq!(peek_at(later, both), Err("its state is locked".to_owned()));
        let waits = || drop(Condvar::new().wait_timeout(free.lock().unwrap(), Duration::ZERO));
        assert_eq!(peek_at(later, waits), Err("its state is locked".to_owned()));
        assert!(!free.is_poisoned());
    });
    assert_eq!(run.result, Ok(()));
}

#[test]
fn a_view_sees_the_lazy_value_of_its_run() {
    static ID: std::sync::LazyLock<u64> = std::sync::LazyLock::new(rand::random);
    let view = || peek_at(Duration::ZERO, || *ID).unwrap();
    let (in_server, in_view) = simulate(1, move || (*ID, view())).result.unwrap();
    assert_eq!([in_view, view()], [in_server; 2], "during the run, and after it");
    let after_view = simulate(1, move || (view(), *ID)).result.unwrap().1;
    assert_eq!(after_view, in_server, "a view does not make the value");
}
