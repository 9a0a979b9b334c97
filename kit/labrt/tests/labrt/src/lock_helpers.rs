//! A recorded run finds the callers of a helper that takes a lock. This file is in a folder `src`,
//! so that it counts as code under test.

use std::sync::Arc;

use labrt::sync::{Mutex, MutexGuard};
use labrt::trace::EventContext;
use labrt::{Config, Observer};

fn lock(mutex: &Mutex<u32>) -> MutexGuard<'_, u32> {
    mutex.lock()
}

fn with(mutex: &Mutex<u32>, work: impl FnOnce(&mut u32)) {
    work(&mut lock(mutex));
}

/// Returns the lines of its locks, in the order of their release.
fn write_twice() -> Vec<u32> {
    let [outer, inner] = [0, 0].map(Mutex::new);
    let mut lines = Vec::new();
    for _ in 0..2 {
        let mut guard = lock(&outer);
        *guard = line!() - 1;
        *lock(&inner) = line!();
        lines.extend(inner.peek(|line| *line));
        with(&inner, |line| *line = line!());
        lines.extend(inner.peek(|line| *line));
        lines.push(*guard);
    }
    lines
}

#[test]
fn a_step_has_the_line_that_calls_the_helper() {
    let seen = Arc::new(std::sync::Mutex::new(Vec::new()));
    let lines = Arc::clone(&seen);
    let record = move |moment: &EventContext<'_>| {
        if moment.event.kind.name() == "wrote" {
            let (file, line) = labrt::source_line(moment.event.site.unwrap());
            lines.lock().unwrap().extend(file.ends_with("lock_helpers.rs").then_some(line));
        }
    };
    let observer = Observer { recorder: Some(Box::new(record)), ..Observer::default() };
    let (run, _) = labrt::run_with_cause(&Config::default(), observer, write_twice);
    assert_eq!(run.stats.hash, labrt::run(&Config::default(), write_twice).stats.hash);
    assert_eq!(*seen.lock().unwrap(), run.result.unwrap());
}
