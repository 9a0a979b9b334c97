//! Measures how long a part of a test takes.

use labrt::time::{Duration, Instant, simulation_cpu};

/// Measures time on the run's clock, and the CPU time of the run. In virtual
/// time, computing takes hardly any time, so a slow server passes any limit on the
/// run's clock alone. While a stopwatch runs, the run is not [throttled](labrt::work).
#[derive(Clone, Copy, Debug)]
pub struct Stopwatch {
    start: Instant,
    cpu: Option<Duration>,
    was_throttled: bool,
}

/// What a [`Stopwatch`] has measured.
#[derive(Clone, Copy, Debug)]
pub struct Taken {
    elapsed: Duration,
    /// Zero if the CPU time of the run cannot be measured, see
    /// [`simulation_cpu`].
    cpu: Duration,
}

impl Stopwatch {
    /// Starts the stopwatch.
    pub fn start() -> Self {
        let was_throttled = labrt::work::set_throttling(false);
        Stopwatch { start: Instant::now(), cpu: simulation_cpu(), was_throttled }
    }

    /// Returns the time since the start.
    pub fn stop(self) -> Taken {
        let elapsed = self.start.elapsed();
        labrt::work::set_throttling(self.was_throttled);
        let cpu = simulation_cpu().zip(self.cpu).map(|(now, start)| now.saturating_sub(start));
        Taken { elapsed, cpu: cpu.unwrap_or_default() }
    }
}

impl Taken {
    /// Asserts that `count` operations took at most `limit`, on the run's clock
    /// and in CPU time.
    ///
    /// # Panics
    ///
    /// If they took longer.
    #[track_caller]
    pub fn assert_at_most(&self, limit: Duration, count: usize) {
        let Taken { elapsed: clock, cpu } = self;
        crate::ensure!(
            *clock <= limit,
            TooCostly { expected: limit, found: clock, waiting: "the operations" },
            "operations completed too slowly: {count} took {clock:?}, the limit is {limit:?}"
        );
        crate::ensure!(
            *cpu <= limit,
            TooCostly { expected: limit, found: cpu },
            "operations completed too slowly: {count} took {cpu:?} of CPU time, the limit is \
             {limit:?}"
        );
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn measured_part_is_not_throttled() {
        let run = labrt::run(&labrt::Config::default(), || {
            labrt::work::set_throttling(true);
            let stopwatch = Stopwatch::start();
            labrt::work::charge(100_000_000);
            let during = labrt::work::delay();
            stopwatch.stop();
            (during.is_zero(), labrt::work::delay().is_zero())
        });
        assert_eq!(run.result, Ok((true, false)));
    }

    /// A limit on the run's clock does not see this loop.
    #[test]
    fn cpu_time_is_limited_under_the_virtual_clock() {
        let run = labrt::run(&labrt::Config::default(), || {
            let stopwatch = Stopwatch::start();
            let start = simulation_cpu().expect("the simulation has one OS thread");
            while simulation_cpu().is_some_and(|now| now - start < Duration::from_millis(20)) {}
            stopwatch.stop().assert_at_most(Duration::from_millis(10), 7);
        });
        let message = run.result.expect_err("the loop took 20 ms").message;
        assert!(message.starts_with("operations completed too slowly: 7 took 2"), "{message}");
        assert!(message.contains("ms of CPU time, the limit is 10ms"), "{message}");
    }
}
