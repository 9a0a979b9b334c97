//! Checks which server states a trace search (`LAB_GREP`) reads within its time range.

use std::sync::Arc;

use labrt::sync::Mutex;
use labrt::thread::{on_behalf_of, sleep, spawn};
use tester::{ChildTest, Context, ms};

/// S2 counts the seconds in a state so large that the budget covers only a third of the run.
/// At 100 s, a lock hides a change of S3, and S4 briefly has no state, as during a restart.
fn count_seconds(ctx: &Context) {
    let locks = Arc::new([0; 4].map(Mutex::new));
    let [large, small, held, absent] = [(); 4].map(|()| Arc::clone(&locks));
    let padding = "-".repeat(1 << 20);
    ctx.state()
        .servers
        .describe(2, move || Some(format!("count={} rest={padding}", large[0].lock())));
    ctx.state()
        .servers
        .describe(3, move || Some(format!("a={} b={}", small[1].lock(), small[2].lock())));
    ctx.state().servers.describe(4, move || {
        let phase = *absent[3].lock();
        (phase != 1).then(|| format!("phase={phase}"))
    });
    for second in 0..100 {
        on_behalf_of(Some(2), || *locks[0].lock() = second);
        sleep(ms(1000));
    }
    for phase in 0..3 {
        on_behalf_of(Some(4), || *locks[3].lock() = phase);
    }
    on_behalf_of(Some(3), || {
        *locks[1].lock() += 1;
        spawn(move || held[2].try_lock().map(|_guard| sleep(ms(200))));
        sleep(ms(100));
        *locks[1].lock() += 1;
        sleep(ms(200));
        *locks[1].lock() += 1;
    });
}

#[test]
fn a_time_range_has_each_change_or_names_the_unread_servers() {
    let search = |range| {
        #[expect(clippy::redundant_closure, reason = "the closure has the name of the test")]
        let test = || tester::test("Test: a range", |ctx| count_seconds(ctx));
        ChildTest::new().env("LAB_GREP", "|").env("LAB_TIME", range).run(test)
    };
    for (range, second, has_numbers) in [("2.5..4.5", 3, true), ("49.5..51.5", 50, false)] {
        let Some(output) = search(range) else { return };
        let text = output.stderr;
        let steps = Vec::from_iter(text.lines().filter(|line| line.contains('|')));
        assert_eq!(steps.len(), 2, "{text}");
        for (step, count) in steps.iter().zip(second..) {
            assert!(step.contains(&format!("count {} → {count}", count - 1)), "{text}");
            assert!(step.contains("search.rs:"), "{text}");
            assert_eq!(!step.trim().starts_with('-'), has_numbers, "{text}");
        }
        assert!(!text.contains("some states"), "{text}");
    }
    for (range, note) in [("10..90", "of S2 were too large"), ("99.5..", "of S3 were locked")] {
        let text = search(range).unwrap().stderr;
        assert!(text.contains(note) && text.matches("some states").count() == 1, "{text}");
    }
}
