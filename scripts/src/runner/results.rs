//! Accumulates the results of a batch of test runs, and merges those of several machines.
//!
//! These types also define the format of the file that `--json` writes.
//! `docs/dstest.md` describes the format.

use std::collections::BTreeMap;
use std::path::PathBuf;

use anyhow::{Context, Result, bail};
use record::line::Coverage;
use record::{Diagnosis, FailureKind, Finding};
use serde::{Deserialize, Serialize};

use super::merge::RangeSet;
use super::process::ExitInfo;
use super::statistics::{Moments, wilson_interval};
use super::workspace::Test;
use super::{Clock, Failure, Run};
use crate::go_times;
use crate::plural::pluralize;

const FORMAT_VERSION: u32 = 1;

/// The largest count in a file. Every JSON reader can represent it exactly, and the sum
/// of two such counts does not overflow.
const MAX_COUNT: u64 = 1 << 53;

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Results {
    /// The version of the file format.
    format: u32,
    pub(crate) clock: Clock,
    /// The seconds that the batch took. For merged batches this is the longest time.
    pub(crate) wall_s: f64,
    /// Whether the batch ended before it had made all runs.
    pub(crate) interrupted: bool,
    pub(crate) tests: Vec<Tally>,
}

/// The results of a test.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Tally {
    pub(crate) package: String,
    /// The path of the test.
    pub(crate) test: String,
    /// Finished runs.
    pub(crate) runs: u64,
    pub(crate) failed: u64,
    /// The clock that the tester has reported for the runs. A test may insist on one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) clock: Option<Clock>,
    /// The seeds of the runs. Files of earlier versions lack them.
    #[serde(default, skip_serializing_if = "RangeSet::is_empty")]
    pub(crate) seeds: RangeSet,
    /// In merged results, the id of each batch.
    #[serde(default, skip_serializing_if = "RangeSet::is_empty")]
    pub(crate) batches: RangeSet,
    /// The seconds per run: CPU time if the tests run in virtual time, otherwise time on the
    /// wall clock.
    pub(crate) time_s: Moments,
    /// The seconds per run on the run's own clock, virtual or real.
    pub(crate) virtual_s: Moments,
    /// Requests per run.
    pub(crate) rpcs: Moments,
    /// The number of inconclusive checks.
    #[serde(default)]
    pub(crate) unknown: u64,
    /// In how many runs each kind of fault and each situation happened.
    #[serde(default, skip_serializing_if = "Coverage::is_empty")]
    pub(crate) coverage: Coverage<u64>,
    /// The time that all processes of the test used.
    pub(crate) processes: ProcessTimes,
    /// The failed runs, in the order in which they ended.
    pub(crate) failures: Vec<FailureRecord>,
}

/// Time that processes used, in seconds.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub(crate) struct ProcessTimes {
    /// On the wall clock.
    pub(crate) real_s: f64,
    /// CPU time in user code.
    pub(crate) user_s: f64,
    /// CPU time in the system.
    pub(crate) system_s: f64,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct FailureRecord {
    /// The seed. It is written as text, because many JSON readers do not keep all 64 bits
    /// of a number.
    #[serde(with = "hexadecimal")]
    pub(crate) seed: u64,
    /// The panic's message.
    pub(crate) message: String,
    /// The panic's file, line and column.
    pub(crate) place: Option<String>,
    /// The kind of the failure, and its evidence. Legacy files lack this.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) finding: Option<Finding>,
    /// The hash of its trace, if the tester reported it.
    pub(crate) hash: Option<String>,
    /// The path of its log, if dstest kept the log.
    pub(crate) log: Option<PathBuf>,
    /// The path of its bundle, if it has one.
    #[serde(default)]
    pub(crate) bundle: Option<PathBuf>,
    /// The command that repeats the run.
    pub(crate) replay: String,
    /// The command that searches for a shorter run, if there is one. Earlier versions lack this.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) explain: Option<String>,
}

/// Failures of one kind.
#[derive(Debug)]
pub(crate) struct FailureGroup<'a> {
    pub(crate) count: u64,
    /// The failure with the smallest seed, and its test.
    pub(crate) first: (&'a Tally, &'a FailureRecord),
    /// Number of failures in each test.
    pub(crate) tests: BTreeMap<String, u64>,
    pub(crate) log_count: u64,
    /// Among the failures with a bundle, the failure with the smallest seed.
    pub(crate) with_bundle: Option<&'a FailureRecord>,
}

impl Results {
    /// Creates results without any run.
    pub(crate) fn new(clock: Clock, tests: &[Test]) -> Self {
        let tests = tests.iter().map(Tally::new).collect();
        Results { format: FORMAT_VERSION, clock, wall_s: 0.0, interrupted: false, tests }
    }

    /// Returns the shortest unambiguous name of a test.
    pub(crate) fn display_name(&self, tally: &Tally) -> String {
        let all = self.tests.iter().map(|tally| (&*tally.package, &*tally.test));
        super::names::display_name((&tally.package, &tally.test), all)
    }

    pub(crate) fn runs(&self) -> u64 {
        total(&self.tests, |tally| tally.runs)
    }

    pub(crate) fn failed(&self) -> u64 {
        total(&self.tests, |tally| tally.failed)
    }

    /// Adds the results of another batch. Returns the number of runs that both have.
    pub(crate) fn merge(&mut self, other: Results) -> Result<u64> {
        if other.clock != self.clock {
            bail!("cannot merge a batch in virtual time with a batch in real time");
        }
        self.wall_s = self.wall_s.max(other.wall_s);
        self.interrupted |= other.interrupted;
        let (mut unmatched, mut duplicates) = (Vec::from_iter(0..self.tests.len()), 0);
        for theirs in other.tests {
            let name = |tally: &Tally| (tally.package.clone(), tally.test.clone());
            match unmatched.iter().position(|&at| name(&self.tests[at]) == name(&theirs)) {
                Some(at) => {
                    duplicates += self.tests[unmatched.remove(at)].merge(theirs, self.clock)?;
                }
                None => self.tests.push(theirs),
            }
        }
        self.validate().map(|()| duplicates)
    }

    /// Returns an error for impossible results, which a file may contain.
    fn validate(&self) -> Result<()> {
        for tally in &self.tests {
            tally.validate().with_context(|| format!("test {:?}", tally.test))?;
        }
        let counts: [fn(&Tally) -> u64; 2] = [|tally| tally.runs, |tally| tally.unknown];
        if !is_in_range(self.wall_s)
            || counts.iter().any(|count| total(&self.tests, count) > MAX_COUNT)
        {
            bail!(RANGE_ERROR);
        }
        Ok(())
    }

    /// Returns all failures grouped by kind, the most frequent first.
    pub(crate) fn failure_groups(&self) -> Vec<FailureGroup<'_>> {
        let mut groups: BTreeMap<FailureSignature, FailureGroup> = BTreeMap::new();
        for tally in &self.tests {
            for failed in &tally.failures {
                let new = || FailureGroup::new(tally, failed);
                groups.entry(failed.signature()).or_insert_with(new).add(
                    tally,
                    self.display_name(tally),
                    failed,
                );
            }
        }
        let mut groups: Vec<FailureGroup> = groups.into_values().collect();
        groups.sort_by_key(|group| std::cmp::Reverse(group.count));
        groups
    }

    /// Parses the text of a file that `--json` wrote.
    pub(crate) fn parse(text: &str) -> Result<Self> {
        let results: Results = serde_json::from_str(text)?;
        if results.format != FORMAT_VERSION {
            bail!("the file has format {}, not {FORMAT_VERSION}", results.format);
        }
        results.validate()?;
        Ok(results)
    }

    /// Returns the text of the JSON file: the results, and for each test the figures that
    /// are computed from them.
    pub(crate) fn to_json(&self) -> String {
        let mut value = serde_json::to_value(self).expect("text and numbers become JSON");
        let tests = value["tests"].as_array_mut().expect("`tests` is a list");
        for (entry, tally) in tests.iter_mut().zip(&self.tests) {
            let (low, high) = tally.confidence_interval();
            entry["failure_rate"] = tally.failure_rate().into();
            entry["failure_rate_95"] = vec![low, high].into();
            entry["go_s"] = tally.go_seconds().into();
        }
        let mut text = serde_json::to_string_pretty(&value).expect("a value becomes JSON");
        text.push('\n');
        text
    }
}

impl<'a> FailureGroup<'a> {
    /// Creates the group of a failure, without counting it.
    fn new(tally: &'a Tally, failed: &'a FailureRecord) -> Self {
        let tests = BTreeMap::new();
        FailureGroup { count: 0, first: (tally, failed), tests, log_count: 0, with_bundle: None }
    }

    fn add(&mut self, tally: &'a Tally, label: String, failed: &'a FailureRecord) {
        self.count += 1;
        self.log_count += u64::from(failed.log.is_some());
        *self.tests.entry(label).or_default() += 1;
        if failed.seed < self.first.1.seed {
            self.first = (tally, failed);
        }
        let with_bundle = failed.bundle.as_ref().map(|_| failed);
        self.with_bundle =
            self.with_bundle.into_iter().chain(with_bundle).min_by_key(|failed| failed.seed);
    }
}

impl Tally {
    pub(crate) fn new(test: &Test) -> Self {
        Tally { package: test.package.clone(), test: test.path.clone(), ..Tally::default() }
    }

    /// Returns the name of the test's function.
    pub(crate) fn name(&self) -> &str {
        record::name::leaf(&self.test)
    }

    /// Adds a run. [`Tally::add_failure`] adds the details of a failure.
    pub(crate) fn add_run(&mut self, run: &Run) {
        self.runs += 1;
        self.seeds.insert(run.seed, run.seed);
        self.failed += u64::from(run.failure.is_some());
        if let Some(seconds) = run.seconds {
            self.time_s.add(seconds);
        }
        if let Some(metrics) = &run.metrics {
            self.clock = metrics.clock;
            self.virtual_s.add(metrics.clock_seconds);
            self.rpcs.add(metrics.rpcs as f64);
            self.unknown = self.unknown.saturating_add(metrics.undecided_checks);
            self.coverage.add(&metrics.coverage);
        }
    }

    /// Adds the time that a process used.
    pub(crate) fn add_process(&mut self, exit: &ExitInfo) {
        self.processes.real_s += exit.wall_time.as_secs_f64();
        self.processes.user_s += exit.user_time.as_secs_f64();
        self.processes.system_s += exit.system_time.as_secs_f64();
    }

    pub(crate) fn add_failure(&mut self, failed: FailureRecord) {
        self.failures.push(failed);
        assert!(self.failures.len() as u64 <= self.failed, "only failed runs have failures");
    }

    /// Returns an error for an impossible tally, such as more failures than runs.
    fn validate(&self) -> Result<()> {
        let Tally { runs, failed, unknown, failures, processes, .. } = self;
        let moments = [&self.time_s, &self.virtual_s, &self.rpcs];
        let used = [processes.real_s, processes.user_s, processes.system_s];
        if failed > runs || failures.len() as u64 > *failed {
            let listed = failures.len();
            bail!("impossible: {runs} runs, {failed} failed, {listed} failures listed");
        }
        let counts = [*runs, *unknown].into_iter().chain(moments.map(|one| one.count()));
        let amounts = moments.into_iter().flat_map(|one| [one.mean(), one.deviation()]).chain(used);
        let is_too_large = counts.max() > Some(MAX_COUNT) || self.coverage.most() > *runs;
        if is_too_large || !amounts.into_iter().all(is_in_range) {
            bail!(RANGE_ERROR);
        }
        Ok(())
    }

    /// Adds a tally that shares no runs with this one.
    pub(super) fn add(&mut self, other: Tally) {
        self.batches = self.batch_ids();
        self.batches.extend(&other.batch_ids());
        self.seeds.extend(&other.seeds);
        self.clock = self.clock.or(other.clock);
        self.runs += other.runs;
        self.failed += other.failed;
        self.time_s.merge(&other.time_s);
        self.virtual_s.merge(&other.virtual_s);
        self.rpcs.merge(&other.rpcs);
        self.unknown += other.unknown;
        self.coverage.add(&other.coverage);
        self.processes.real_s += other.processes.real_s;
        self.processes.user_s += other.processes.user_s;
        self.processes.system_s += other.processes.system_s;
        self.failures.extend(other.failures);
    }

    pub(crate) fn failure_rate(&self) -> f64 {
        if self.runs == 0 { 0.0 } else { self.failed as f64 / self.runs as f64 }
    }

    /// Returns the 95 % confidence interval of the failure rate.
    pub(crate) fn confidence_interval(&self) -> (f64, f64) {
        wilson_interval(self.failed, self.runs)
    }

    /// Returns the seconds of a run in Go, if they were measured.
    pub(crate) fn go_seconds(&self) -> Option<f64> {
        go_times::go_seconds(&self.package, self.name())
    }
}

/// Returns a note if checks of these tests gave up. The runs count as passed, although their
/// histories may be wrong, so every report of a result must include this note.
pub(crate) fn describe_undecided<'a>(tests: impl IntoIterator<Item = &'a Tally>) -> Option<String> {
    let unknown = tests.into_iter().map(|tally| tally.unknown).fold(0, u64::saturating_add);
    (unknown > 0).then(|| format!("{} could not be decided", pluralize(unknown, "check")))
}

const RANGE_ERROR: &str = "a figure is negative or impossibly large";

/// Returns the sum over tests.
fn total(tests: &[Tally], count: impl Fn(&Tally) -> u64) -> u64 {
    tests.iter().map(count).fold(0, u64::saturating_add)
}

/// Returns whether a measurement can have this result. The limit also ensures that sums
/// and squares of the figures are finite.
fn is_in_range(figure: f64) -> bool {
    (0.0..=MAX_COUNT as f64).contains(&figure)
}

/// Identifies a kind of failure by its normalized diagnosis and its source lines. In the sentence,
/// `#` replaces each number, because indexes, terms and server ids differ from run to run. `None`
/// replaces `Some(#)`, because one run may print `None` where another run prints `Some(7)`. Votes
/// differ in the same way.
pub(crate) type FailureSignature = (String, Vec<String>);

impl FailureRecord {
    /// Creates the details of a failed run, without log and bundle.
    pub(crate) fn new(run: Run, replay: String) -> Self {
        let Failure { message, place, finding } = run.failure.expect("the run failed");
        let hash = run.metrics.map(|metrics| metrics.hash);
        FailureRecord {
            seed: run.seed,
            message,
            place,
            finding: Some(finding),
            hash,
            log: None,
            bundle: None,
            replay,
            explain: None,
        }
    }

    pub(crate) fn signature(&self) -> FailureSignature {
        let mut message = String::new();
        let mut diagnosis = self.diagnosis();
        if let Some(finding) = self.finding.as_ref().filter(|it| it.breach.is_none()) {
            // The sentence about a stuck client quotes its operation, which differs in each run.
            if finding.kind == FailureKind::TimeLimit {
                diagnosis.sentence = self.message.lines().next().unwrap_or_default().into();
            }
            // Two checks can have the same sentence, such as that of `assert_eq!`.
            if diagnosis.places.is_empty() {
                diagnosis.places.extend(self.place.clone());
            }
        }
        for letter in diagnosis.sentence.chars() {
            if !letter.is_ascii_digit() {
                message.push(letter);
            } else if !message.ends_with('#') {
                message.push('#');
            }
        }
        let message = message.replace("Some(#)", "None").replace("vote=S#", "vote=none");
        (message, diagnosis.places)
    }

    /// Returns the first sentence of the report, followed by the source location.
    pub(crate) fn headline(&self) -> String {
        self.diagnosis().headline()
    }

    fn diagnosis(&self) -> Diagnosis {
        Diagnosis::of_stored(self.finding.as_ref(), &self.message, self.place.as_ref())
    }
}

/// Reads and writes a seed as text, such as `0x2a`.
mod hexadecimal {
    use serde::de::Error;
    use serde::{Deserialize, Deserializer, Serializer};

    pub(super) fn serialize<S: Serializer>(seed: &u64, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(&format_args!("{seed:#x}"))
    }

    pub(super) fn deserialize<'de, D: Deserializer<'de>>(from: D) -> Result<u64, D::Error> {
        let text = String::deserialize(from)?;
        let digits =
            text.strip_prefix("0x").ok_or_else(|| Error::custom("a seed begins with 0x"))?;
        u64::from_str_radix(digits, 16).map_err(Error::custom)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn tally(test: &str, failures: &[(u64, &str)]) -> Tally {
        let mut tally =
            Tally { package: "raft".to_owned(), test: test.to_owned(), ..Tally::default() };
        for &(seed, message) in failures {
            let failure = Failure {
                finding: Default::default(),
                message: message.to_owned(),
                place: Some("a.rs:1".to_owned()),
            };
            let run = Run { seed, seconds: Some(1.0), metrics: None, failure: Some(failure) };
            tally.add_run(&run);
            tally.add_failure(FailureRecord::new(run, "replay".to_owned()));
        }
        tally
    }

    fn results(tests: Vec<Tally>) -> Results {
        Results { tests, ..Results::new(Clock::Virtual, &[]) }
    }

    #[test]
    fn failures_that_differ_only_in_numbers_are_grouped() {
        let results = results(vec![
            tally("a::x_2A", &[(9, "server 10 and Some(2) differ"), (4, "no leader")]),
            tally("a::y_2A", &[(7, "server 1 and None differ")]),
        ]);
        let groups = results.failure_groups();
        assert_eq!(groups.iter().map(|group| group.count).collect::<Vec<_>>(), [2, 1]);
        assert_eq!((groups[0].first.0.name(), groups[0].first.1.seed), ("y_2A", 7));
        assert_eq!(groups[0].tests, BTreeMap::from([("x_2A".into(), 1), ("y_2A".into(), 1)]));
    }

    #[test]
    fn stuck_clients_are_grouped_whatever_their_operations() {
        let mut test = tally("a::x_3A", &[(1, "too long"), (2, "too long")]);
        for (failure, sentence) in test.failures.iter_mut().zip(["get waits", "put waits"]) {
            let finding = failure.finding.insert(Finding::new(FailureKind::TimeLimit));
            finding.diagnosis.insert(Diagnosis::default()).sentence = sentence.into();
            assert_eq!(failure.headline(), sentence);
            assert_eq!(failure.signature(), ("too long".into(), vec!["a.rs:1".into()]));
        }
    }

    #[test]
    fn files_are_merged() {
        let one = results(vec![tally("a::x_2A", &[(u64::MAX, "no leader")])]);
        let mut joined = Results::parse(&one.to_json()).unwrap();
        assert_eq!(joined.tests[0].failures[0].seed, u64::MAX);
        assert_eq!(joined.merge(one).unwrap(), 1);
        assert_eq!(
            joined.merge(results(vec![tally("a::x_2A", &[(1, "a"), (2, "b")])])).unwrap(),
            0
        );
        joined.merge(results(vec![tally("a::y_2A", &[])])).unwrap();
        assert_eq!((joined.runs(), joined.failed(), joined.tests.len()), (3, 3, 2));
        assert_eq!(joined.tests[0].time_s.count(), 3);
        let real = Results::new(Clock::Real, &[]);
        assert!(joined.merge(real).is_err());
    }

    /// Parses a results file with one test, after replacing `part` with `other`.
    fn parse_modified(part: &str, other: &str) -> Result<Results> {
        let text = results(vec![tally("a::x_2A", &[(1, "no leader")])]).to_json();
        assert!(text.contains(part), "{text}");
        Results::parse(&text.replacen(part, other, 1))
    }

    #[test]
    fn impossible_figures_are_rejected() {
        assert!(parse_modified("", "").is_ok());
        for (part, other, reason) in [
            ("\"runs\": 1", "\"runs\": 18446744073709551615", RANGE_ERROR),
            ("\"unknown\": 0", "\"unknown\": 9007199254740993", RANGE_ERROR),
            ("\"count\": 1", "\"count\": 18446744073709551615", RANGE_ERROR),
            ("\"unknown\": 0", r#""coverage": {"faults": {"crash": 2}}"#, RANGE_ERROR),
            ("\"mean\": 1.0", "\"mean\": 1e300", RANGE_ERROR),
            ("1.0,\n        \"std\": 0.0", "1.0, \"std\": 1e300", RANGE_ERROR),
            ("\"real_s\": 0.0", "\"real_s\": -1.0", RANGE_ERROR),
            ("\"failed\": 1", "\"failed\": 3", "impossible: 1 runs, 3 failed, 1 failures listed"),
            ("\"failed\": 1", "\"failed\": 0", "impossible: 1 runs, 0 failed, 1 failures listed"),
        ] {
            let error = format!("{:#}", parse_modified(part, other).expect_err(other));
            assert_eq!(error, format!("test \"a::x_2A\": {reason}"), "{other}");
        }
        assert_eq!(
            parse_modified("\"wall_s\": 0.0", "\"wall_s\": 1e300").unwrap_err().to_string(),
            RANGE_ERROR
        );
    }

    #[test]
    fn merge_rejects_sums_that_are_too_large() {
        let largest = || {
            let mut file = parse_modified("\"runs\": 1", "\"runs\": 9007199254740992").unwrap();
            file.tests[0].failures.clear();
            file
        };
        let mut other = largest();
        (other.tests[0].seeds, other.tests[0].processes.real_s) = (RangeSet::default(), 1.0);
        let error = format!("{:#}", largest().merge(other).unwrap_err());
        assert_eq!(error, format!("test \"a::x_2A\": {RANGE_ERROR}"));
        let mut other = largest();
        other.tests[0].test = "a::y_2A".to_owned();
        assert_eq!(largest().merge(other).unwrap_err().to_string(), RANGE_ERROR);
    }

    #[test]
    fn a_file_of_another_format_is_rejected() {
        let text = results(Vec::new()).to_json().replace("\"format\": 1", "\"format\": 9");
        assert_eq!(Results::parse(&text).unwrap_err().to_string(), "the file has format 9, not 1");
        assert!(Results::parse("nothing").is_err());
    }
}
