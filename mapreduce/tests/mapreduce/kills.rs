//! The tests kill workers at random moments, as `kill -9` does.

use labrt::time::{Duration, Instant};
use tester::Context;

use crate::outputs::assert_same;
use crate::processes::{JOB_LIMIT, Place};

/// How many workers are killed. The number is small, because a coordinator may need
/// ten seconds to notice that a worker is gone.
const KILLS: usize = 6;

/// Runs a job, and kills its workers. Its output must be the same as without kills.
fn output_survives(context: &Context, app: &str) {
    context.set_limit(2 * JOB_LIMIT);
    let place = Place::new(20, 4_000_000).recorded_for(context);
    let mut rng = labrt::rng();
    let workers = rng.between(1, 4) as usize;
    let mut kills = 0;
    let mut next = Instant::now();
    let output = place.keep_running(app, workers, JOB_LIMIT, |running| {
        if next <= Instant::now() && kills < KILLS {
            running[rng.below(workers as u64) as usize].kill();
            kills += 1;
            next = Instant::now() + Duration::from_millis(rng.between(1, 100));
        }
    });
    assert_same(&output, &place.reference(app));
}

#[test]
fn word_count_survives_kill_9_X() {
    tester::test_in_real_time("Test (X): word count survives kill -9", |context| {
        context.checks_rules("mapreduce:4,5,6,12");
        output_survives(context, "wc");
    });
}

#[test]
fn indexer_survives_kill_9_X() {
    tester::test_in_real_time("Test (X): indexer survives kill -9", |context| {
        context.checks_rules("mapreduce:4,5,6,12");
        output_survives(context, "indexer");
    });
}
