//! Rejects impossible results, which a damaged or edited file may contain.

use anyhow::{Context, Result, bail};

use super::{Results, Tally, total};

/// The largest count in a file. Every JSON reader can represent it exactly, and the sum
/// of two such counts does not overflow.
const MAX_COUNT: u64 = 1 << 53;

pub(super) const RANGE_ERROR: &str = "a figure is negative or impossibly large";

impl Results {
    /// Returns an error for impossible results, which a file may contain.
    pub(super) fn validate(&self) -> Result<()> {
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
}

impl Tally {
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
        let is_too_large =
            counts.max() > Some(MAX_COUNT) || self.coverage.most().max(self.warned_runs()) > *runs;
        if is_too_large || !amounts.into_iter().all(is_in_range) {
            bail!(RANGE_ERROR);
        }
        Ok(())
    }
}

/// Returns whether a measurement can have this result. The limit also ensures that sums
/// and squares of the figures are finite.
fn is_in_range(figure: f64) -> bool {
    (0.0..=MAX_COUNT as f64).contains(&figure)
}
