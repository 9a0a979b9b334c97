//! Fails a test that hangs in real time.
//!
//! If a call never returns, or a thread waits forever, the test may never end.
//! In real time, the limit of 120 seconds is only checked when the body
//! returns. So the run has its own thread, and 30 seconds after the limit
//! the driver stops waiting for this thread. The hanging threads keep running.
//! (In virtual time labrt itself detects that no thread can run, or that the
//! clock has passed its limit.)

#![expect(
    clippy::disallowed_methods,
    clippy::disallowed_types,
    reason = "waits for a run from outside, on the real clock"
)]

use std::sync::Arc;
use std::time::Instant;

use labrt::time::Duration;
use labrt::{Cause, Config, Failure, Observer, Run};
use real_crossbeam_channel::{RecvTimeoutError, unbounded};
use record::{FailureKind, Finding};

/// Added to the time limit, so that servers can shut down even on a slow machine.
const GRACE_PERIOD: Duration = Duration::from_secs(30);

/// Like [`labrt::run_with_cause`], but also returns if the run hangs. The test may change its limit
/// while it runs.
pub(crate) fn run(
    limit: impl Fn() -> Duration,
    config: &Config,
    observer: Observer,
    body: impl FnOnce() + Send + 'static,
) -> (Run<()>, Cause) {
    run_within(|| limit() + GRACE_PERIOD, config, observer, body)
}

fn run_within(
    limit: impl Fn() -> Duration,
    config: &Config,
    observer: Observer,
    body: impl FnOnce() + Send + 'static,
) -> (Run<()>, Cause) {
    let (done, wait) = unbounded::<()>();
    let config = config.clone();
    let runner = std::thread::spawn(move || {
        let _done = done;
        labrt::run_with_cause(&config, observer, body)
    });
    let begin = Instant::now();
    while let Some(left) = limit().checked_sub(begin.elapsed()) {
        // After a timeout, the test may have raised its limit.
        if wait.recv_timeout(left) == Err(RecvTimeoutError::Disconnected) {
            return runner.join().unwrap_or_else(|payload| std::panic::resume_unwind(payload));
        }
    }
    timed_out_run(limit())
}

fn timed_out_run(limit: Duration) -> (Run<()>, Cause) {
    let mut message = format!("the test hangs: still running after {limit:?}");
    let mut finding = Finding::new(FailureKind::TimeLimit);
    for line in labrt::describe_waiting_threads() {
        message.push('\n');
        message.push_str(&line);
        finding = finding.waiting(line.trim());
    }
    let failure = Failure { message, location: None, thread: "watchdog".to_owned(), time: limit };
    (Run::failed(failure), Cause::Own(Arc::new(finding)))
}

#[cfg(test)]
mod tests {
    use super::*;
    use labrt::Clock;

    fn real_time_config() -> Config {
        Config { clock: Clock::Real, ..Config::default() }
    }

    #[test]
    fn run_that_ends_returns_its_result() {
        assert_eq!(
            run(|| Duration::from_mins(2), &real_time_config(), Observer::default(), || ())
                .0
                .result,
            Ok(())
        );
    }

    #[test]
    fn run_that_hangs_fails_after_the_limit() {
        let (release, hold) = unbounded::<()>();
        let (run, _) = run_within(
            || Duration::from_millis(50),
            &real_time_config(),
            Observer::default(),
            move || {
                let _ = hold.recv();
            },
        );
        let failure = run.result.expect_err("the body hangs");
        assert!(failure.message.starts_with("the test hangs: still running after 50ms"));
        drop(release);
    }
}
