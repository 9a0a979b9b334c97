//! Tests of bad records: lines on which the worker crashes or the application
//! panics, and a key on which the application panics.

use labrt::time::Duration;

use crate::outputs::assert_same;
use crate::processes::{Ended, Place};

/// A limit that is long enough for a dozen crashes.
const LONG: Duration = Duration::from_secs(30);

/// The three bad lines in [`text`], and the bad key.
const BAD: [&str; 4] = ["a Fatal line\n", "Oops\n", "very Fatal", "Brittle"];

/// Returns good lines. If `bad` is true, there are bad lines among them.
fn text(bad: bool) -> String {
    let bad = |line: &'static str| if bad { line } else { "" };
    format!("one two\n{}two three\n{}three Brittle four\n{}", bad(BAD[0]), bad(BAD[1]), bad(BAD[2]))
}

/// The coordinator names every bad record and its position. All other lines count
/// exactly once.
#[test]
fn bad_records_are_skipped_and_named() {
    tester::test_mostly_waiting("Test: bad records are skipped and named", |_| {
        let place = Place::new(3, 30_000);
        place.write_input(1, &text(false));
        let mut expected = place.reference("wc");
        expected.retain(|line| !line.starts_with("Brittle "));
        place.write_input(1, &text(true));

        let options = ["--skip-bad-records", "--counters"];
        let job = place.keep_running_with(&options, "fragile", 2, LONG, |_| {});
        let (ended, workers) = (job.coordinator, job.workers);
        assert_same(&job.output, &expected);
        // Expect two crashes for each of the two `Fatal` lines. A worker that starts
        // after the end of the job also fails. It does not count as a crash, because
        // it prints an error.
        let is_crash =
            |worker: &&Ended| !worker.status.success() && !worker.stderr.contains("mrworker: ");
        assert_eq!(workers.iter().filter(is_crash).count(), 4, "{workers:?}");
        let skipped = ended
            .stderr
            .lines()
            .filter_map(|line| line.strip_prefix("mrcoordinator: skipped a bad record: "));
        let file = &place.inputs[1];
        let map =
            |line: u64, byte: usize| format!("map task 1, file {file}, line {line} at byte {byte}");
        let byte = |bad: &str| text(true).find(bad).expect("the text contains the record");
        let mut expected: Vec<String> =
            [(2, BAD[0]), (4, BAD[1]), (6, BAD[2])].map(|(line, bad)| map(line, byte(bad))).into();
        let reduce = mapreduce::ihash(BAD[3]) % 10;
        expected.push(format!("reduce task {reduce}, key \"Brittle\""));
        assert_eq!(skipped.collect::<Vec<_>>(), expected);
        assert!(ended.stdout.contains("mr.skipped_records=4\n"), "{}", ended.stdout);
    });
}

#[test]
fn a_line_that_is_not_utf8_is_skipped() {
    tester::test_mostly_waiting("Test: a line that is not UTF-8 is skipped", |_| {
        let place = Place::new(1, 1000);
        let input = &place.inputs[0];
        std::fs::write(place.job().join(input), b"good\nM\xfcller\ngood").expect("there is room");
        let coordinator = place.coordinator_with(&["--skip-bad-records"]);
        let _worker = place.worker("wc");
        let ended = coordinator.end_within(LONG);
        let skipped = format!("skipped a bad record: map task 0, file {input}, line 2 at byte 5\n");
        assert!(ended.status.success() && ended.stderr.ends_with(&skipped), "{ended:?}");
        assert_eq!(place.output(), ["good 2"]);
    });
}

/// Without the option, no record is skipped.
#[test]
fn without_the_option_a_bad_record_fails_the_job() {
    tester::test_mostly_waiting("Test: without the option a bad record fails the job", |_| {
        let place = Place::new(1, 1000);
        place.write_input(0, "good\nOops\n");
        let coordinator = place.coordinator();
        let worker = place.worker("fragile").end_within(LONG);
        let ended = coordinator.end_within(LONG);
        let last = ended.stderr.lines().last().expect("an error message");
        let expected = format!(
            "mrcoordinator: fragile panicked in map task 0, file {}, line 2 at byte 5: a bad line",
            place.inputs[0]
        );
        assert_eq!(last, expected);
        assert_eq!((ended.status.code(), worker.status.code()), (Some(1), Some(1)));
        assert_eq!(place.files("mr-out"), [""; 0]);
    });
}
