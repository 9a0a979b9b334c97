//! Records a failed run's bundle, and formats its trace summary with the results of the search.

use std::fs;
use std::path::{Path, PathBuf};
use std::time::Instant;

use ::story::Length;
use anyhow::{Context, Result};
use record::bundle::{FACTS, Facts, LATEST, PAGE, STEPS, STORY};
use record::draft::DraftFolder;
use record::story::{Risk, Story};

use super::search::{Decision, RESOLUTION};
use super::tries::{Extent, Found, Tries};
use crate::files::{self, cannot};
use crate::wording::counted;

const MESSAGE: usize = 12;

/// A failed run with its bundle.
pub(super) struct Told<'a> {
    pub(super) run: Found<'a>,
    pub(super) bundle: PathBuf,
    /// Removes a bundle that is not kept.
    draft: DraftFolder,
    extent: Extent,
    facts: Facts,
    story: Story,
    pub(super) decision: Decision,
}

impl<'a> Told<'a> {
    /// Repeats a run for its bundle, which stays in a hidden folder of `output` until it is
    /// [kept](Self::keep). Returns `None` if the bundle is not ready at `end`.
    pub(super) fn record(
        run: Found<'a>,
        output: &Path,
        extent: Extent,
        end: Instant,
    ) -> Result<Option<Self>> {
        let draft = DraftFolder::new(output).with_context(|| cannot("write", output))?;
        // Ctrl-C ends only the search, so use a new runner that it has not interrupted.
        let again = Tries::new(end)?.record(&run, draft.path(), extent)?;
        again.map(|run| Self::read(run, draft, extent)).transpose()
    }

    fn read(run: Found<'a>, draft: DraftFolder, extent: Extent) -> Result<Self> {
        let bundle = run.recipe.bundle_in(draft.path());
        let path = bundle.join(FACTS);
        let facts = fs::read(&path).and_then(|text| Facts::parse(&text));
        let facts = facts.with_context(|| cannot("read", &path))?;
        // A run without servers has no trace summary.
        let story = fs::read(bundle.join(STORY)).ok();
        let story = story.and_then(|text| serde_json::from_slice(&text).ok()).unwrap_or_default();
        let decision = Decision::unknown(&run);
        Ok(Told { run, bundle, draft, extent, facts, story, decision })
    }

    /// Moves the bundle into a folder of bundles, where it replaces an older one of its name.
    pub(super) fn keep(&mut self, output: &Path) -> Result<()> {
        let kept = self.run.recipe.bundle_in(output);
        let _ = fs::remove_dir_all(&kept);
        fs::rename(&self.bundle, &kept).with_context(|| cannot("write", &kept))?;
        self.bundle = kept;
        // Move the `latest` link too, unless a different kind of file has that name.
        let [new, old] = [self.draft.path(), output].map(|folder| folder.join(LATEST));
        let kind = |path| fs::symlink_metadata(path).map(|it| it.file_type()).ok();
        if kind(&new).is_some_and(|new| kind(&old).is_none_or(|old| old == new)) {
            fs::rename(&new, &old).with_context(|| cannot("write", &old))?;
        }
        Ok(())
    }

    /// Adds the search's results to the bundle, and regenerates its timeline page. The critical
    /// interval is shown only if it contains a step of the trace summary.
    pub(super) fn add(&mut self, decision: Decision, risks: Vec<Risk>) -> Result<()> {
        let has_step = |&(from, to): &(u64, u64)| {
            self.story.steps.iter().any(|step| (from..=to).contains(&step.t))
        };
        self.story.deciding = decision.narrow(self.run.time).filter(has_step);
        self.story.risks = risks;
        self.decision = decision;
        files::write(Some(&self.bundle.join(STORY)), || self.story.file())?;
        let mut page = Vec::new();
        timeline::Page::read(&self.bundle)?.write(&mut page)?;
        files::write(Some(&self.bundle.join(PAGE)), || String::from_utf8_lossy(&page).into_owned())
    }

    /// Describes the size of a run in one line.
    pub(super) fn size(run: &Found<'_>) -> String {
        let (rpcs, faults) = (counted(run.rpcs, "RPC"), counted(run.faults, "fault"));
        let (test, time) = (run.recipe.test.name(), run.time.as_secs_f64());
        format!("{rpcs}, {faults} and {time:.3} s in {test}")
    }

    /// Returns the steps and the failure.
    pub(super) fn text(&self) -> String {
        let mut lines = ::story::lines(&self.story, Length::Whole);
        let message = self.facts.message.as_deref().unwrap_or_default();
        let mut message = message.lines().take(MESSAGE).map(|it| printing::without_middle(it, 200));
        let time = self.facts.time_s.unwrap_or_default();
        lines.push(format!("FAIL   {time:7.3} {}", message.next().unwrap_or_default()));
        lines
            .extend(message.chain(self.story.place.clone()).map(|line| format!("{:15}{line}", "")));
        if let Some((from, to)) = self.story.deciding {
            let [from, to] = [from, to].map(|nanos| nanos as f64 / 1e9);
            lines.push(format!(
                "\nThe failure becomes inevitable (>) between {from:.4} and {to:.4} s."
            ));
        } else if self.decision.certain <= RESOLUTION && self.decision.certain < self.run.time {
            lines.push("\nThe failure is inevitable: other random choices do not avoid it.".into());
        }
        lines.join("\n") + "\n"
    }

    /// Returns the lines that name the page, and what its bundle lacks.
    pub(super) fn page(&self) -> String {
        let page = self.bundle.join(PAGE);
        let lack = match self.extent {
            Extent::Story => "time ran out before the log and the trace: raise --seconds\n",
            Extent::Whole => "",
        };
        format!("the page, next to {STEPS} with all steps:\n    {}\n{lack}", page.display())
    }
}
