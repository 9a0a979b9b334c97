//! `lab explain` shrinks a failed run to a short one with the same failure, and prints its report.
//!
//! ```console
//! $ scripts/lab explain figure_8_2C --seed 0x2a
//! ```
//!
//! `docs/explain.md` is the guide. Each trial runs in its own process, so a trial that hangs or
//! aborts does not end the search.
//!
//! Two failures are the same if both are wrong results or histories, or if their findings have the
//! same kind and the same source line of the check or panic. A violated invariant, the source line
//! that violated it, and a proved cause must match too. A liveness failure never shrinks to a
//! single server. Any other single-server run counts only if a client completes an operation, since
//! many Rafts do nothing without peers. After a timeout, the search tries no other tests, because
//! their timeouts could come from a different bug.
//!
//! | file | contents |
//! |---|---|
//! | `run_spec` | a seed with edits, and its random mutations |
//! | `trials` | runs trials on all cores |
//! | `search` | finds a failure, shrinks it, and finds when it becomes inevitable |
//! | `recorded_run` | a run's report and bundle, and what the search adds to them |

mod options;
mod recorded_run;
mod run_spec;
mod search;
mod trials;

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use anyhow::{Result, bail};
pub(crate) use options::Explain;
use recorded_run::RecordedRun;
use serde_json::json;
use toolbox::files;
use toolbox::runner::names::{self, Years};
use toolbox::runner::workspace::{Test, Workspace};
use toolbox::runner::{Clock, packages, replay};
use toolbox::stdout;
use trials::{BundleScope, FailedRun, Trials};

/// When each phase ends, as a fraction of the search time: three rounds of shrinking, then the
/// bisection for the critical interval. The rest of the time measures the failure's probability.
const SHRINK_PHASE_ENDS: [f64; 3] = [0.15, 0.35, 0.7];
const BISECT_PHASE_END: f64 = 0.92;

/// The search prints an interim report when the number of RPCs has dropped by this factor.
const INTERIM_REPORT_RPC_RATIO: u64 = 4;

/// The first report may take this many times as long as its run, even past the deadline.
const FIRST_REPORT_TIME_FACTOR: u32 = 30;

/// The time to write the last bundle and its page, after the run has ended.
const BUNDLE_WRITE_TIME: Duration = Duration::from_millis(300);

pub(crate) fn run(options: &Explain) -> Result<()> {
    if std::env::var("LAB_CLOCK").is_ok_and(|clock| clock == "real") {
        bail!("a run in real time cannot be repeated: unset LAB_CLOCK");
    }
    let root = toolbox::root::find()?;
    let features = options.features.arguments();
    let workspace = Workspace { features, release: options.release, ..Workspace::at(&root.folder) };
    let metadata = workspace.metadata()?;
    let years = Years::new(metadata.year(), None);
    let names = std::slice::from_ref(&options.test);
    // The sources usually reveal an ambiguous name, which saves building several labs.
    let written = names::select(names, years, &packages::scan_tests(&metadata.labs()));
    reject_ambiguous(&options.test, &written.unwrap_or_default())?;
    let all = packages::build(names, years, &workspace, &metadata)?;
    let named = names::select_fuzzy(names, years, &all)?;
    reject_ambiguous(&options.test, &named)?;
    files::check_writable(options.json.as_deref())?;
    let manifest = (!root.contains_cwd).then_some(&workspace.manifest);
    // The search sets its own edits.
    let replay = replay::CommandBuilder::new(Clock::Virtual, &workspace, manifest, |name| {
        if name == "LAB_EDITS" { None } else { std::env::var(name).ok() }
    });

    explain(options, &named, &all, years, &replay)
}

/// Rejects a test name that exists in several labs. A tag such as `X` or `2A` may match many tests.
fn reject_ambiguous(name: &str, named: &[Test]) -> Result<()> {
    let packages = BTreeSet::from_iter(named.iter().map(|test| test.package.as_str()));
    if packages.len() > 1 && named.iter().all(|test| test.name() == named[0].name()) {
        let choice = |package| format!("{package}:{}", named[0].name());
        let choices = Vec::from_iter(packages.into_iter().map(choice)).join(", ");
        bail!("several labs have a test {name}: choose from {choices}");
    }
    Ok(())
}

/// Explains a failure of one of the tests `named`, and writes the bundle. The search also uses
/// the tests in `all` that belong to the same lab.
fn explain(
    options: &Explain,
    named: &[Test],
    all: &[Test],
    years: Years,
    replay: &replay::CommandBuilder,
) -> Result<()> {
    let end = Instant::now() + Duration::from_secs(options.seconds);
    let mut trials = Trials::new(end)?;
    let original = search::find_failure(&trials, named, options.seed, end)?;
    let end_of_first = end.max(Instant::now() + FIRST_REPORT_TIME_FACTOR * original.wall_time);
    let package = &original.spec.test.package;
    let others = names::select(&[format!("{package}:everything")], years, all).unwrap_or_default();
    let record = |run, scope| RecordedRun::record(run, &options.output, scope, end);
    // A run from systematic fault injection has only the faults that it needs: skip shrinking.
    let is_systematic = original.spec.has_injected_fault();
    let scope = if is_systematic { BundleScope::Full } else { BundleScope::Summary };
    let first = RecordedRun::record(original.clone(), &options.output, scope, end_of_first)?;
    let Some(mut recorded) = first else {
        trials.finish();
        bail!(
            "time ran out before the report of seed {:#x} ({}): raise --seconds",
            original.spec.seed,
            RecordedRun::describe_size(&original)
        );
    };
    if is_systematic {
        recorded.persist(&options.output)?;
        return report(options, &original, &recorded, trials.finish(), replay);
    }
    // A full bundle takes about twice as long as the trace summary alone.
    let begin = Instant::now();
    let time =
        end.saturating_duration_since(begin + 2 * recorded.run.wall_time + BUNDLE_WRITE_TIME);
    trials.set_time_limits(&original, begin + time);
    let mut best = original.clone();
    let show = |recorded: &RecordedRun| {
        let text =
            format!("so far: {}\n{}\n", RecordedRun::describe_size(&recorded.run), recorded.report);
        trials.progress.suspend(|| printing::to_stderr(text));
    };
    show(&recorded);
    for share in SHRINK_PHASE_ENDS {
        if INTERIM_REPORT_RPC_RATIO * best.rpcs < recorded.run.rpcs && !trials.progress.is_hidden()
        {
            recorded =
                record(best.clone(), BundleScope::Summary)?.inspect(show).unwrap_or(recorded);
        }
        best = search::shrink(&trials, &best, &others, begin + time.mul_f64(share));
    }
    let interval = search::bisect(&trials, &best, begin + time.mul_f64(BISECT_PHASE_END));
    let risks = search::measure_failure_rates(&trials, &best, &interval, begin + time);
    let share = best.rpcs as f64 / recorded.run.rpcs.max(1) as f64;
    let has_time = Instant::now() + recorded.run.wall_time.mul_f64(2.0 * share) < end;
    if has_time || best.hash != recorded.run.hash {
        let scope = if has_time { BundleScope::Full } else { BundleScope::Summary };
        recorded = record(best.clone(), scope)?.unwrap_or(recorded);
    }
    recorded.persist(&options.output)?;
    if best.hash == recorded.run.hash {
        recorded.add_analysis(interval, risks)?;
    }
    report(options, &original, &recorded, trials.finish(), replay)
}

/// Writes the `--json` file, and prints the result of the search.
fn report(
    options: &Explain,
    original: &FailedRun<'_>,
    recorded: &RecordedRun<'_>,
    count: u64,
    replay: &replay::CommandBuilder,
) -> Result<()> {
    let shortest = &recorded.run;
    let mut original_replay = replay.for_run(original.spec.test, original.spec.seed);
    original_replay.swept.clone_from(&original.spec.injected_faults);
    let mut shortest_replay = replay.for_run(shortest.spec.test, shortest.spec.seed);
    shortest_replay.set("LAB_EDITS", &shortest.spec.replay_edits(&shortest.hash));
    let replays = [original_replay.line(), shortest_replay.line()];
    let figures = |found: &FailedRun, replay: &str| {
        let FailedRun { rpcs, faults, virtual_time: time, .. } = found;
        let (test, virtual_s) = (&found.spec.test.path, time.as_secs_f64());
        json!({"test": test, "rpcs": rpcs, "faults": faults, "virtual_s": virtual_s, "replay": replay})
    };
    let figures = json!({
        "format": 1,
        "original": figures(original, &replays[0]),
        "shortest": figures(shortest, &replays[1]),
        "tries": count,
        "deciding_s": [recorded.interval.avoidable_at.as_secs_f64(), recorded.interval.inevitable_at.as_secs_f64()],
        "bundle": recorded.bundle.to_string_lossy(),
    });
    files::write(options.json.as_deref(), || format!("{figures:#}\n"))?;
    let [original_replay, shortest_replay] = replays;
    let text = format!(
        "original: {}\n    {original_replay}\nshortest: {}, after {count} runs\n    \
         {shortest_replay}\n\n{}{}{}",
        RecordedRun::describe_size(original),
        RecordedRun::describe_size(shortest),
        recorded.report,
        recorded.describe_interval(),
        recorded.timeline_hint()
    );
    stdout::print(printing::escaped_lines(&text).as_bytes())
}
