//! `lab explain` shrinks a failed run to a short one with the same failure, and prints its steps.
//!
//! ```console
//! $ scripts/lab explain figure_8_2C --seed 0x2a
//! ```
//!
//! `dstest explain` and `bughunt --explain` call this module too, so it is not a part of `lab`.
//!
//! `docs/explain.md` is the guide. Each trial runs in its own process, so a trial that hangs or
//! aborts does not end the search.
//!
//! Two failures are the same if both are wrong results or histories, or if their findings have the
//! same kind and the same source line of the check or panic. A violated invariant, the source line
//! that violated it, and a proved cause must match too. A liveness failure never shrinks to a
//! single server. Any other single-server run counts only if a client completes an operation, since
//! many Rafts do nothing without peers.
//!
//! | file | contents |
//! |---|---|
//! | `recipe` | a seed with edits, and random changes of it |
//! | `tries` | runs recipes on all cores |
//! | `search` | finds a failure, a shorter one, and the deciding moment |
//! | `story` | the printed text, and what the search adds to the bundle |

mod recipe;
mod search;
mod story;
mod tries;

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use anyhow::{Result, bail};
use serde_json::{Value, json};

use crate::files;
use crate::runner::names::{self, Years};
use crate::runner::workspace::{Test, Workspace};
use crate::runner::{Clock, packages, replay};
use crate::shared_options::Explain;
use crate::stdout;
use story::Told;
use tries::{Extent, Found, Tries};

/// When each phase ends, as a fraction of the search time: three rounds of shrinking, then the
/// bisection for the critical interval. The rest of the time measures the failure's probability.
const SHRINKING: [f64; 3] = [0.15, 0.35, 0.7];
const DECIDING: f64 = 0.92;

/// The search prints an interim report when the number of RPCs has dropped by this factor.
const BETTER: u64 = 4;

/// The first report may take this many times as long as its run, even past the deadline.
const FIRST_STORY: u32 = 30;

/// The time to write the last bundle and its page, after the run has ended.
const LAST_STEPS: Duration = Duration::from_millis(300);

/// Runs the command.
pub(crate) fn run(options: &Explain) -> Result<()> {
    if std::env::var("LAB_CLOCK").is_ok_and(|clock| clock == "real") {
        bail!("a run in real time cannot be repeated: unset LAB_CLOCK");
    }
    let root = crate::root::find()?;
    let mut workspace =
        Workspace { features: options.features.arguments(), ..Workspace::at(&root.folder) };
    let metadata = workspace.metadata()?;
    let years = Years::new(metadata.year(), None);
    let names = std::slice::from_ref(&options.test);
    // The sources usually reveal an ambiguous name, which saves building several labs.
    let written = names::select(names, years, &packages::written(&metadata.labs()));
    refuse_ambiguous(&options.test, &written.unwrap_or_default())?;
    let all = packages::build(names, years, &mut workspace, &metadata, |_| options.release)?;
    let named = names::search(names, years, &all)?;
    refuse_ambiguous(&options.test, &named)?;
    files::check(options.json.as_deref())?;
    let manifest = (!root.is_here).then_some(&workspace.manifest);
    // The search sets its own edits.
    let replay = replay::Command::new(Clock::Virtual, &workspace, manifest, |name| {
        if name == "LAB_EDITS" { None } else { std::env::var(name).ok() }
    });

    let Explanation { text, figures } = explain(options, &named, &all, years, &replay)?;
    files::write(options.json.as_deref(), || format!("{figures:#}\n"))?;
    stdout::print(printing::escaped_lines(&text).as_bytes())
}

/// Rejects a test name that exists in several labs. A tag such as `X` or `2A` may match many tests.
fn refuse_ambiguous(name: &str, named: &[Test]) -> Result<()> {
    let packages = BTreeSet::from_iter(named.iter().map(|test| test.package.as_str()));
    if packages.len() > 1 && named.iter().all(|test| test.name() == named[0].name()) {
        let choice = |package| format!("{package}:{}", named[0].name());
        let choices = Vec::from_iter(packages.into_iter().map(choice)).join(", ");
        bail!("several labs have a test {name}: choose from {choices}");
    }
    Ok(())
}

/// The result of a search.
pub(crate) struct Explanation {
    /// The text for the terminal.
    pub(crate) text: String,
    /// The contents of the `--json` file.
    pub(crate) figures: Value,
}

/// Explains a failure of one of the tests `named`, and writes the bundle. The search also uses
/// the tests in `all` that belong to the same lab.
pub(crate) fn explain(
    options: &Explain,
    named: &[Test],
    all: &[Test],
    years: Years,
    replay: &replay::Command,
) -> Result<Explanation> {
    let end = Instant::now() + Duration::from_secs(options.seconds);
    let mut tries = Tries::new(end)?;
    let original = search::failure(&tries, named, options.seed, end)?;
    let end_of_first = end.max(Instant::now() + FIRST_STORY * original.wall);
    let package = &original.recipe.test.package;
    let others = names::select(&[format!("{package}:everything")], years, all).unwrap_or_default();
    let tell = |run, extent| Told::record(run, &options.output, extent, end);
    // A run from systematic fault injection has only the faults that it needs: skip shrinking.
    let is_swept = original.recipe.swept.is_some();
    let extent = if is_swept { Extent::Whole } else { Extent::Story };
    let first = Told::record(original.clone(), &options.output, extent, end_of_first)?;
    let Some(mut told) = first else {
        tries.finish();
        bail!(
            "time ran out before the report of seed {:#x} ({}): raise --seconds",
            original.recipe.seed,
            Told::size(&original)
        );
    };
    if is_swept {
        told.keep(&options.output)?;
        return Ok(explanation(&original, &told, tries.finish(), replay));
    }
    // A full bundle takes about twice as long as the trace summary alone.
    let begin = Instant::now();
    let time = end.saturating_duration_since(begin + 2 * told.run.wall + LAST_STEPS);
    tries.expect(&original, begin + time);
    let mut best = original.clone();
    let show = |told: &Told| {
        let text = format!("so far: {}\n{}\n", Told::size(&told.run), told.text());
        tries.progress.suspend(|| printing::to_stderr(text));
    };
    show(&told);
    for share in SHRINKING {
        if BETTER * best.rpcs < told.run.rpcs && !tries.progress.is_hidden() {
            told = tell(best.clone(), Extent::Story)?.inspect(show).unwrap_or(told);
        }
        best = search::shrink(&tries, &best, &others, begin + time.mul_f64(share));
    }
    let decision = search::decision(&tries, &best, begin + time.mul_f64(DECIDING));
    let risks = search::risks(&tries, &best, &decision, begin + time);
    let share = best.rpcs as f64 / told.run.rpcs.max(1) as f64;
    let has_time = Instant::now() + told.run.wall.mul_f64(2.0 * share) < end;
    if has_time || best.hash != told.run.hash {
        let extent = if has_time { Extent::Whole } else { Extent::Story };
        told = tell(best.clone(), extent)?.unwrap_or(told);
    }
    told.keep(&options.output)?;
    if best.hash == told.run.hash {
        told.add(decision, risks)?;
    }
    Ok(explanation(&original, &told, tries.finish(), replay))
}

fn explanation(
    original: &Found<'_>,
    told: &Told<'_>,
    count: u64,
    replay: &replay::Command,
) -> Explanation {
    let shortest = &told.run;
    let mut of_original = replay.of(original.recipe.test, original.recipe.seed);
    of_original.swept.clone_from(&original.recipe.swept);
    let mut of_shortest = replay.of(shortest.recipe.test, shortest.recipe.seed);
    of_shortest.set("LAB_EDITS", &shortest.recipe.variable(&shortest.hash));
    let replays = [of_original.line(), of_shortest.line()];
    let figures = |found: &Found, replay: &str| {
        let Found { rpcs, faults, time, .. } = found;
        let (test, virtual_s) = (&found.recipe.test.path, time.as_secs_f64());
        json!({"test": test, "rpcs": rpcs, "faults": faults, "virtual_s": virtual_s, "replay": replay})
    };
    let figures = json!({
        "format": 1,
        "original": figures(original, &replays[0]),
        "shortest": figures(shortest, &replays[1]),
        "tries": count,
        "deciding_s": [told.decision.open.as_secs_f64(), told.decision.certain.as_secs_f64()],
        "bundle": told.bundle.to_string_lossy(),
    });
    let [of_original, of_shortest] = replays;
    let text = format!(
        "original: {}\nshortest: {}\n\n{}\nthe shortest of {count} runs:\n    {of_shortest}\n\
         the original:\n    {of_original}\n{}",
        Told::size(original),
        Told::size(shortest),
        told.text(),
        told.page()
    );
    Explanation { text, figures }
}
