//! `lab explain` searches for a short run with the same failure, and tells it step by step.
//!
//! ```console
//! $ scripts/lab explain figure_8_2C --seed 0x2a
//! ```
//!
//! `dstest explain` and `bughunt --explain` call this module too, so it is not a part of `lab`.
//!
//! `docs/explain.md` is the guide. Each try is a process of its own, so a try that hangs or
//! aborts does not end the search.
//!
//! | file | contents |
//! |---|---|
//! | `recipe` | a seed with edits, and random changes of it |
//! | `tries` | runs recipes on all cores |
//! | `search` | finds a failure, a shorter one, and the deciding moment |
//! | `steps` | turns a trace into steps |
//! | `changes` | compares two descriptions of a server |
//! | `words` | makes messages readable |
//! | `story` | the printed text, and its files in the bundle |

mod changes;
mod recipe;
mod search;
mod steps;
mod story;
mod tries;
mod words;

use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Result, bail};
use serde_json::{Value, json};

use crate::files;
use crate::runner::names::{self, Years};
use crate::runner::workspace::{Test, Workspace};
use crate::runner::{Clock, packages, replay};
use crate::shared_options::Explain;
use crate::stdout;
use search::Decision;
use tries::{Found, Tries};

/// The shares of the time after which the search for a shorter run ends, and that for the deciding
/// moment. The rest is for the risk of the failure.
const SHRINKING: f64 = 0.7;
const DECIDING: f64 = 0.92;

/// In a run with more calls, the states begin only shortly before the deciding moment, because
/// long logs make their descriptions slow.
const MANY_CALLS: u64 = 300;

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
    let all = packages::build(names, years, &mut workspace, &metadata, |_| options.release)?;
    let named = names::select(names, years, &all)?;
    files::check(options.json.as_deref())?;
    let manifest = (!root.is_here).then_some(&workspace.manifest);
    let replay =
        replay::Command::new(Clock::Virtual, &workspace, manifest, |name| std::env::var(name).ok());

    let Explanation { text, figures } = explain(options, &named, &all, years, &replay)?;
    files::write(options.json.as_deref(), || format!("{figures:#}\n"))?;
    stdout::print(printing::escaped_lines(&text).as_bytes())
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
    let (mut tries, time) = (Tries::new()?, Duration::from_secs(options.seconds));
    let original = search::failure(&tries, named, options.seed, time)?;
    tries.check_repeats(&original)?;
    tries.expect(&original);
    let begin = Instant::now();
    let package = &original.recipe.test.package;
    let others = names::select(&[format!("{package}:everything")], years, all);
    let others = others.unwrap_or_default();
    let best = search::shrink(&tries, &original, &others, begin + time.mul_f64(SHRINKING));
    let decision = search::decision(&tries, &best, begin + time.mul_f64(DECIDING));
    let risks = search::risks(&tries, &best, &decision, begin + time);
    let count = tries.finish();

    // Ctrl-C has ended only the search.
    let tries = Tries::new()?;
    let shortest = record(&tries, &best, &decision, &options.output)?;
    let line = |found: &Found, edits: &[String]| {
        replay.line_with(found.recipe.test, found.recipe.seed, edits)
    };
    let edits = [shortest.recipe.variable(&shortest.hash)];
    let replays = [line(&original, &[]), line(&shortest, &edits)];
    let bundle = best.recipe.bundle_in(&options.output);
    let story = story::Story::read(&bundle, &decision)?;
    story.add_to_bundle(&risks)?;
    let figures = |found: &Found, replay: &str| {
        let Found { rpcs, faults, time, .. } = found;
        let (test, virtual_s) = (&found.recipe.test.path, time.as_secs_f64());
        json!({"test": test, "rpcs": rpcs, "faults": faults, "virtual_s": virtual_s, "replay": replay})
    };
    let figures = json!({
        "format": 1,
        "original": figures(&original, &replays[0]),
        "shortest": figures(&shortest, &replays[1]),
        "tries": count,
        "deciding_s": [decision.open.as_secs_f64(), decision.certain.as_secs_f64()],
        "bundle": bundle.to_string_lossy(),
    });
    Ok(Explanation { text: story.text([&original, &shortest], &replays, count), figures })
}

/// Runs the best recipe to its end, and leaves its bundle in a folder.
fn record<'a>(
    tries: &Tries,
    best: &Found<'a>,
    decision: &Decision,
    folder: &Path,
) -> Result<Found<'a>> {
    let recipe = &best.recipe;
    let folder = std::path::absolute(folder)?;
    let early = decision.open.saturating_sub(Duration::from_secs(2));
    let from = if best.rpcs > MANY_CALLS { early } else { Duration::ZERO };
    let states = format!("states:{}", from.as_micros());
    let bundle = recipe.bundle_in(&folder);
    // An older bundle of this name must not be taken for the new one, which replaces it anyway.
    let _ = std::fs::remove_dir_all(&bundle);
    let found = tries.record(recipe, &[states], &folder)?;
    if story::facts(&bundle).is_ok_and(|facts| facts.warning.is_none()) {
        return Ok(found);
    }
    printing::error_line!(
        "warning: the story has no states, because `describe` disturbs the run: it must only \
         read, with `peek` and not with `lock`"
    );
    tries.record(recipe, &[], &folder)
}
