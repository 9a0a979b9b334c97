//! The runs of a sweep: single faults first, then late copies, then pairs.

use labrt::{Clock, Generator};

use crate::faults::sweep::{Injection, Trial};
use crate::report::outcome::Outcome;
use crate::report::warnings;
use crate::run::options::{RunOptions, Runs};
use crate::run::output::Warning;

/// One in this many runs is kept for pairs.
const PAIRS: u64 = 5;

/// A first fault gets at least this many second ones, because it costs a run to list them.
const SECONDS: u64 = 8;

/// Goes on after the first run of a seed has passed. `run` makes one more run.
///
/// Adds the costs and the coverage of all runs to `first`. Returns the line that says what has
/// been tried, if the test has a sweep.
///
/// # Errors
///
/// The outcome of the first run that fails.
pub(crate) fn search(
    first: &mut Outcome,
    run: impl FnMut(Trial) -> Outcome,
) -> Result<Option<String>, Box<Outcome>> {
    if !first.trial.has_all_faults() {
        return Ok(Some("this run has no injection point for a fault of LAB_EDITS".to_owned()));
    }
    let Some(runs) = first.trial.runs else { return Ok(None) };
    if first.options.config.clock == Clock::Real {
        return Ok(Some("one run without faults: injection needs the virtual clock".to_owned()));
    }
    if !first.trial.lists {
        return Ok(Some("only the run of LAB_EDITS, and no other injection point".to_owned()));
    }
    let rng = Generator::from_seed(first.options.config.seed);
    Search { first, run, rng, left: runs }.all().map(Some)
}

struct Search<'a, R> {
    first: &'a mut Outcome,
    run: R,
    rng: Generator,
    /// The rest of the budget.
    left: u64,
}

impl<R: FnMut(Trial) -> Outcome> Search<'_, R> {
    fn all(mut self) -> Result<String, Box<Outcome>> {
        let listing = &self.first.trial.listing;
        let (singles, needed) = listing.covering(&mut self.rng);
        let copies = listing.late_copies();
        let all = singles.len() as u64;
        let most = match RunOptions::sweep_runs() {
            None => {
                let pairs = self.left / PAIRS;
                self.left = self.left.saturating_add(needed);
                self.left - pairs
            }
            Some(Runs::Scene) => return Ok("the fault-free run covers all situations".to_owned()),
            Some(Runs::AtMost(runs)) => {
                self.left = runs;
                runs - runs / PAIRS
            }
            Some(Runs::All) => {
                self.left = self.left.saturating_add(all);
                all
            }
        };
        let passed = self.try_each(&[], &singles, most)?;
        if !matches!(RunOptions::sweep_runs(), Some(Runs::AtMost(_))) {
            self.left = self.left.saturating_add(copies.len() as u64);
        }
        let late = self.try_each(&[], &copies, u64::MAX)?;
        let mut pairs = 0;
        for (done, &single) in singles.iter().enumerate() {
            if self.left < 2 {
                break;
            }
            let seconds = self.try_one(vec![single], true)?.listing.ordered(&mut self.rng);
            let share = self.left.div_ceil((singles.len() - done) as u64);
            pairs += self.try_each(&[single], &seconds, share.max(SECONDS))?;
        }
        let [passed, all, pairs, late] = [passed, all, pairs, late].map(grouped);
        Ok(format!(
            "all runs pass: {passed} with one fault (of {all} possible), {pairs} with two, and \
             {late} with late copies"
        ))
    }

    /// Adds each of these faults to `before` in turn, for at most `most` runs. Returns how many
    /// runs have had their faults: code that depends on more than its seed may miss a point.
    fn try_each(
        &mut self,
        before: &[Injection],
        faults: &[Injection],
        most: u64,
    ) -> Result<u64, Box<Outcome>> {
        let mut passed = 0;
        for (&fault, _) in faults.iter().zip(0..most.min(self.left)) {
            let trial = self.try_one([before, &[fault]].concat(), false)?;
            passed += u64::from(trial.has_all_faults());
        }
        Ok(passed)
    }

    fn try_one(&mut self, faults: Vec<Injection>, lists: bool) -> Result<Trial, Box<Outcome>> {
        self.left -= 1;
        let has_leaked = self.first.warnings.iter().any(|it| it.subject == Warning::OF_LEAK);
        let outcome = (self.run)(Trial { faults, lists, has_leaked, ..Trial::default() });
        if outcome.failure().is_some() {
            return Err(Box::new(outcome));
        }
        self.first.run.stats.cpu += outcome.run.stats.cpu;
        warnings::merge(&mut self.first.warnings, &outcome.warnings);
        self.first.unknown += outcome.unknown;
        crate::faults::coverage::merge(&mut self.first.covered, &outcome.covered);
        Ok(outcome.trial)
    }
}

/// Writes a number as `1,842`.
fn grouped(number: u64) -> String {
    match number / 1000 {
        0 => number.to_string(),
        thousands => format!("{},{:03}", grouped(thousands), number % 1000),
    }
}
