//! Reruns a passing test with its other cases, and with injected faults: single ones, then
//! duplicated requests, then pairs.

use labrt::Generator;

use super::case_counts::CaseCounts;
use crate::report::outcome::{FailedRun, Outcome, Run};
use crate::report::{logging, warnings};
use tester_core::run::options::{RunOptions, TrialBudget};
use tester_core::run::output::Warning;
use tester_core::{Injection, Trial};

/// One run in this many is reserved for pairs of faults.
const PAIR_BUDGET_DIVISOR: u64 = 5;

/// The minimum for each first fault, because listing its second faults costs a run.
const MIN_PAIRS_PER_FAULT: u64 = 8;

/// Makes the other runs of a seed whose first run has passed. `run_trial` executes one trial.
///
/// Adds the cost and coverage of all trials to `baseline`. Returns a summary line, if the test has
/// small cases or uses systematic fault injection.
///
/// # Errors
///
/// The first run that fails.
pub(crate) fn run_trials(
    baseline: &mut Run,
    mut run_trial: impl FnMut(Trial) -> Outcome,
) -> Result<Option<String>, Box<FailedRun>> {
    if !baseline.trial.injected_all_faults() {
        return Ok(Some("this run has no injection point for a fault of LAB_EDITS".to_owned()));
    }
    let summary = run_cases(baseline, &mut run_trial)?;
    let Some(runs) = baseline.trial.run_budget else { return Ok(summary) };
    if !baseline.is_virtual() {
        return Ok(Some("one run without faults: injection needs the virtual clock".to_owned()));
    }
    if !baseline.trial.collects_candidates {
        return Ok(Some("only the run of LAB_EDITS, and no other injection point".to_owned()));
    }
    let rng = Generator::from_seed(baseline.seed());
    FaultSearch { baseline, run_trial, rng, runs_left: runs }.run_all().map(Some)
}

/// Runs the cases after the first, unless `LAB_EDITS` selects one. Returns a summary line.
fn run_cases(
    baseline: &mut Run,
    run_trial: &mut impl FnMut(Trial) -> Outcome,
) -> Result<Option<String>, Box<FailedRun>> {
    let count = baseline.trial.case_count();
    let selected = baseline.trial.case;
    if count > 1 && selected >= count {
        let played = selected % count;
        return Ok(Some(format!(
            "there is no case {selected}, so this run has played case {played}"
        )));
    }
    if baseline.traits.is_scripted && RunOptions::edits().case.is_some() {
        return Ok(Some(match baseline.trial.cut_short_by {
            Some(reason) => format!("only case {selected}, which was cut short because {reason}"),
            None => format!("only case {selected}"),
        }));
    }
    let runs_all = baseline.traits.is_scripted || baseline.trial.collects_candidates;
    if count == 1 || !runs_all || !baseline.is_virtual() {
        return Ok(None);
    }
    let mut is_omitted = vec![false; count];
    let mut counts = CaseCounts::default();
    for case in 0..count {
        if is_omitted[case] {
            continue;
        }
        let trial = match case {
            0 => &baseline.trial,
            _ => &run_and_merge(baseline, run_trial, Trial { case, ..Trial::default() })?,
        };
        for &later in &trial.omitted_cases {
            is_omitted[later] = true;
        }
        counts.add(trial.cut_short_by);
    }
    if !baseline.traits.is_scripted {
        return Ok(None);
    }
    counts.check_share(&baseline.test.package);
    baseline.warnings.extend(counts.warning(&baseline.test.path));
    let mut summary = counts.summary();
    if RunOptions::query().is_some() || logging::is_enabled(&baseline.options) {
        summary += "\n  the details are those of case 0; LAB_EDITS=case:N selects a different one";
    }
    Ok(Some(summary))
}

/// Runs a trial. If it passes, adds its cost, warnings and coverage to `baseline`.
fn run_and_merge(
    baseline: &mut Run,
    run_trial: &mut impl FnMut(Trial) -> Outcome,
    trial: Trial,
) -> Result<Trial, Box<FailedRun>> {
    let has_leaked = baseline.warnings.iter().any(|it| it.subject == Warning::LEAK_SUBJECT);
    let run = match run_trial(Trial { has_leaked, ..trial }) {
        Outcome::Passed(passed) => passed.run,
        Outcome::Failed(failed) => return Err(Box::new(failed)),
    };
    baseline.stats.cpu += run.stats.cpu;
    warnings::merge(&mut baseline.warnings, &run.warnings);
    baseline.counts.inconclusive_checks += run.counts.inconclusive_checks;
    tester_core::merge_coverage(&mut baseline.counts.coverage, &run.counts.coverage);
    Ok(run.trial)
}

struct FaultSearch<'a, R> {
    baseline: &'a mut Run,
    run_trial: R,
    rng: Generator,
    runs_left: u64,
}

impl<R: FnMut(Trial) -> Outcome> FaultSearch<'_, R> {
    fn run_all(mut self) -> Result<String, Box<FailedRun>> {
        let candidates = &self.baseline.trial.candidates;
        let (singles, needed) = candidates.ordered_for_coverage(&mut self.rng);
        let copies = candidates.late_copies();
        let all = singles.len() as u64;
        let max_runs = match RunOptions::trial_budget() {
            None => {
                let pairs = self.runs_left / PAIR_BUDGET_DIVISOR;
                self.runs_left = self.runs_left.saturating_add(needed);
                self.runs_left - pairs
            }
            Some(TrialBudget::FaultFree) => {
                return Ok("the fault-free run covers all situations".to_owned());
            }
            Some(TrialBudget::AtMost(runs)) => {
                self.runs_left = runs;
                runs - runs / PAIR_BUDGET_DIVISOR
            }
            Some(TrialBudget::All) => {
                self.runs_left = self.runs_left.saturating_add(all);
                all
            }
        };
        let passed = self.try_each(&[], &singles, max_runs)?;
        if !matches!(RunOptions::trial_budget(), Some(TrialBudget::AtMost(_))) {
            self.runs_left = self.runs_left.saturating_add(copies.len() as u64);
        }
        let late = self.try_each(&[], &copies, u64::MAX)?;
        let mut pairs = 0;
        for (done, &single) in singles.iter().enumerate() {
            if self.runs_left < 2 {
                break;
            }
            let second_faults =
                self.try_one(vec![single], true)?.candidates.in_trial_order(&mut self.rng);
            let share = self.runs_left.div_ceil((singles.len() - done) as u64);
            pairs += self.try_each(&[single], &second_faults, share.max(MIN_PAIRS_PER_FAULT))?;
        }
        let [passed, all, pairs, late] = [passed, all, pairs, late].map(with_commas);
        Ok(format!(
            "all runs pass: {passed} with one fault (of {all} possible), {pairs} with two, and \
             {late} with late copies"
        ))
    }

    /// Adds each fault to `before` in turn, for up to `max_runs` runs. Returns the number of runs
    /// that injected all their faults: nondeterministic code may miss an injection point.
    fn try_each(
        &mut self,
        before: &[Injection],
        faults: &[Injection],
        max_runs: u64,
    ) -> Result<u64, Box<FailedRun>> {
        let mut passed = 0;
        for (&fault, _) in faults.iter().zip(0..max_runs.min(self.runs_left)) {
            let trial = self.try_one([before, &[fault]].concat(), false)?;
            passed += u64::from(trial.injected_all_faults());
        }
        Ok(passed)
    }

    fn try_one(
        &mut self,
        faults: Vec<Injection>,
        collects_candidates: bool,
    ) -> Result<Trial, Box<FailedRun>> {
        self.runs_left -= 1;
        let trial = Trial { faults, collects_candidates, ..Trial::default() };
        run_and_merge(self.baseline, &mut self.run_trial, trial)
    }
}

/// Formats a number as `1,842`.
fn with_commas(number: u64) -> String {
    match number / 1000 {
        0 => number.to_string(),
        thousands => format!("{},{:03}", with_commas(thousands), number % 1000),
    }
}
