//! Parses `LAB_EDITS`, which modifies the run that a seed produces. `lab explain` sets it to shrink
//! a failure; see `docs/formats.md`.

use std::collections::BTreeMap;
use std::num::NonZeroUsize;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

use labrt::thread::sleep;
use labrt::time::{self, Duration};
use labrt::{Cause, Variables};

use crate::faults::sweep::Injection;
use crate::run::context::Context;
use crate::run::options::RunOptions;
use crate::run::size_limits::Amount;

/// Ends a run early without failing it. The history so far is still checked.
pub struct EarlyEnd;

impl EarlyEnd {
    /// Ends the run.
    pub fn raise(self) -> ! {
        Cause::Own(Arc::new(self)).raise("the run has ended early".to_owned())
    }
}

/// The edits of a run.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Edits {
    /// The value of the variable.
    pub text: String,
    /// See [`labrt::fork`].
    pub reseed_points: Vec<(Duration, u64)>,
    pub(crate) skipped_faults: Vec<u64>,
    /// Whether a bundle needs only the trace summary, which saves a replay.
    pub is_summary_only: bool,
    /// Whether systematic fault injection runs all its trials despite the edits.
    pub(crate) runs_all_trials: bool,
    /// The faults to inject into the workload.
    pub(crate) faults: Vec<Injection>,
    /// Which case to run, in a test that has several.
    pub case: Option<usize>,
    /// Whether an unreliable network only delays messages.
    pub(crate) is_lossless: bool,
    /// The largest numbers of servers, clients and operations.
    pub(crate) limits: BTreeMap<Amount, NonZeroUsize>,
    /// From this time on, no recorded call begins.
    early_end: Option<Duration>,
    /// The clients that make no calls, if there is an `early_end`.
    muted_clients: Vec<u64>,
    /// Marks a shrinking attempt, which stops at this time and prints no report.
    pub stop: Option<Duration>,
    /// A shrinking attempt stops after this many calls.
    pub(crate) max_calls: Option<u64>,
    /// From this time on, a replay reads the states of the servers.
    pub record_states_from: Option<Duration>,
    /// The low bits of the run's trace hash when `lab explain` found it.
    pub expected_hash: Option<u32>,
}

impl Context {
    /// Returns whether the clients should begin no more calls, because `lab explain` wants to
    /// know if the history is already wrong. Ask this in a test that records its history
    /// itself. Has no effect on the run.
    pub fn ends_early(&self) -> bool {
        RunOptions::edits().early_end.is_some_and(|end| time::peek() >= end)
    }
}

impl Edits {
    pub(crate) fn read(variables: &mut Variables) -> Result<Self, String> {
        let edits = variables.read("LAB_EDITS", "what `lab explain` has printed", Self::parse)?;
        Ok(edits.unwrap_or_default())
    }

    fn parse(text: &str) -> Option<Self> {
        let time = |text: &str| text.parse().ok().map(Duration::from_micros);
        let mut edits = Edits { text: text.to_owned(), ..Edits::default() };
        for edit in text.split_terminator(',') {
            match Vec::from_iter(edit.split(':'))[..] {
                ["fork", at, seed] => edits.reseed_points.push((time(at)?, seed.parse().ok()?)),
                ["skip", fault] => edits.skipped_faults.push(fault.parse().ok()?),
                ["fault", point, kind, steps] => {
                    edits.faults.push(Injection::parse(point, kind, steps)?);
                }
                ["case", case] => edits.case = Some(case.parse().ok()?),
                ["story"] => edits.is_summary_only = true,
                ["sweep"] => edits.runs_all_trials = true,
                ["lossless"] => edits.is_lossless = true,
                ["servers", max] => _ = edits.limits.insert(Amount::Servers, max.parse().ok()?),
                ["clients", max] => _ = edits.limits.insert(Amount::Clients, max.parse().ok()?),
                ["ops", max] => _ = edits.limits.insert(Amount::Operations, max.parse().ok()?),
                ["end", at] => edits.early_end = Some(time(at)?),
                ["mute", client] => edits.muted_clients.push(client.parse().ok()?),
                ["stop", at] => edits.stop = Some(time(at)?),
                ["calls", max] => edits.max_calls = Some(max.parse().ok()?),
                ["states", at] => edits.record_states_from = Some(time(at)?),
                ["hash", hash] => edits.expected_hash = Some(u32::from_str_radix(hash, 16).ok()?),
                _ => return None,
            }
        }
        Some(edits)
    }

    /// Returns whether shrinking left only single servers, which completed no operation. Such a
    /// failure is ignored: many Raft implementations do nothing without peers, which would look
    /// like any other lack of progress.
    pub fn is_stuck_without_peers(&self, context: &Context) -> bool {
        self.stop.is_some()
            && self.limits.get(&Amount::Servers) == Some(&NonZeroUsize::MIN)
            && context.state().totals().is_some_and(|totals| totals.peers == 1)
            && context.progress().ops() == 0
    }

    /// Returns only if the client may begin a recorded call. Otherwise ends the run once no call is
    /// in progress, because only then is the history complete.
    pub fn admit(&self, client: usize, in_progress: &AtomicU64) {
        let Some(end) = self.early_end else { return };
        if self.muted_clients.contains(&(client as u64)) {
            sleep(end.saturating_sub(time::peek()));
        }
        if time::peek() >= end {
            while in_progress.load(Relaxed) > 0 {
                sleep(Duration::from_millis(1));
            }
            EarlyEnd.raise();
        }
    }
}
