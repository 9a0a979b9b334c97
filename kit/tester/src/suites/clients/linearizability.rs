//! Checks after a run that the clients' operations are linearizable, and visualizes them in HTML.

use std::fs::{self, File};
use std::io::{self, Write};
use std::path::PathBuf;
use std::sync::Arc;

use labrt::Clock;
use porcupine::{Limits, Verdict};
use record::bundle::{self, OPERATIONS, Operation};
use record::{FailureKind, Finding};

use super::history::{Calls, History};
use super::history_page::{CheckedPage, Frame};
use crate::unstable::{RunOptions, Shared};
use crate::{CheckResult, Context};

const FAILURE_MESSAGE: &str = "history is not linearizable";

/// Clients complete far more operations in real time. This many steps take a few seconds; the
/// course allows one.
const REAL_TIME_LIMITS: Limits =
    Limits { steps: Some(10_000_000), bytes: Some(1_000_000_000), time: None };

/// Registers a check that runs after the run, unless the run has failed. Further calls for the same
/// history do nothing. After any failure, the bundle contains the history and its page.
pub(super) fn check_at_end<R: Calls>(context: &Context, history: &Arc<History<R>>) {
    if !history.register_check_once() {
        return;
    }
    let checker = Arc::new(HistoryChecker {
        history: Arc::clone(history),
        clock: labrt::clock(),
        frame: Frame { incidents: context.state().incidents() },
    });
    let (for_page, operations) = (Arc::clone(&checker), Arc::new(Shared::default()));
    let checked = Arc::clone(&operations);
    context.report().attach("history.html", move || {
        let CheckedPage { html, operations, .. } = for_page.page(for_page.limits());
        checked.with(|checked| *checked = Operation::file(&operations));
        html
    });
    // Attachments are written in order, so rendering the page has already filled in `operations`.
    context.report().attach(OPERATIONS, move || operations.get());
    if R::log(&[]).is_some() {
        let history = Arc::clone(history);
        let log = move || history.with_operations(R::log).expect("the format exists");
        context.report().attach("history.edn", log);
    }
    let test = context.clone();
    context.state().post_run_check_with(move || checker.check(&test));
}

struct HistoryChecker<R: Calls> {
    history: Arc<History<R>>,
    clock: Clock,
    frame: Frame,
}

impl<R: Calls> HistoryChecker<R> {
    /// Returns the limits of the check. They have no time, because a history must get the same
    /// verdict on a busy machine.
    fn limits(&self) -> Limits {
        match self.clock {
            Clock::Virtual => Limits::REPLAYABLE,
            Clock::Real => REAL_TIME_LIMITS,
        }
    }

    /// Checks whether the history is linearizable.
    fn check(&self, context: &Context) -> (CheckResult, Finding) {
        let mut finding = Finding::new(FailureKind::WrongHistory);
        let result = match self.history.with_operations(|history| R::check(history, self.limits()))
        {
            Verdict::Ok => CheckResult::Passed,
            Verdict::Unknown => CheckResult::Unknown(
                "info: linearizability check timed out, assuming history is ok".to_owned(),
            ),
            // A trial run of `lab explain` needs no page.
            Verdict::Illegal if RunOptions::edits().stop.is_some() => {
                CheckResult::Failed(FAILURE_MESSAGE.to_owned())
            }
            Verdict::Illegal => {
                let CheckedPage { html, reason, operations, named, writes } =
                    self.page(self.limits());
                finding.writes = writes;
                for id in &named {
                    let same = operations.iter().find(|it| (it.client, it.call) == *id);
                    finding.operations.extend(same.cloned());
                }
                let mut violations = first_violations(operations);
                finding.key = violations.first().and_then(|first| first.key.clone());
                violations.retain(|it| !named.contains(&(it.client, it.call)));
                finding.operations.extend(violations);
                let line = match context.report().keeps_bundle() {
                    true => "info: history.html in the bundle shows the history".to_owned(),
                    false => save_page(&html),
                };
                context.describe(move || line.clone());
                // The reason begins with its summary.
                finding.reason = reason.iter().flat_map(|it| it.lines()).next().map(str::to_owned);
                let reason = reason.map_or_default(|reason| format!("\n{reason}"));
                CheckResult::Failed(format!("{FAILURE_MESSAGE}{reason}"))
            }
        };
        (result, finding)
    }

    /// Checks the history and returns the HTML page that shows it.
    fn page(&self, limits: Limits) -> CheckedPage {
        self.history.with_operations(|history| {
            let mut page = R::page(history, limits, &self.frame);
            page.add_keys::<R>(history);
            page
        })
    }
}

/// Returns the first operations that cannot be linearized, sorted by return time. Several
/// partitions may have some, but the failure message describes only the first.
pub(super) fn first_violations(mut operations: Vec<Operation>) -> Vec<Operation> {
    operations.retain(|one| one.verdict == bundle::Verdict::Misfit);
    let first = operations.iter().map(|one| one.partition).min();
    operations.retain(|one| Some(one.partition) == first);
    operations.sort_by_key(|one| one.ret);
    operations
}

/// Writes a page to a temporary file, and returns the line that names the file.
fn save_page(page: &[u8]) -> String {
    let Ok((path, mut file)) = create_page_file() else {
        return "info: failed to create temp file for visualization".to_owned();
    };
    match file.write_all(page) {
        Ok(()) => format!("info: wrote history visualization to {}", path.display()),
        Err(_) => {
            let _ = fs::remove_file(&path);
            format!("info: failed to write history visualization to {}", path.display())
        }
    }
}

fn create_page_file() -> io::Result<(PathBuf, File)> {
    let (folder, process) = (std::env::temp_dir(), std::process::id());
    let mut number = 1;
    loop {
        // With a fixed width, the process id cannot change the length of a report, or its rank.
        let path = folder.join(format!("history-{process:08x}-{number:03}.html"));
        match File::create_new(&path) {
            // This process, or an earlier one with the same id, has used the name.
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists => number += 1,
            created => return created.map(|file| (path, file)),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Weak;

    use super::*;
    use crate::kv::KvCalls;

    /// Accepts an operation whose output is `true`, but as slowly as on a very busy machine.
    struct SlowModel;

    impl porcupine::Model for SlowModel {
        type Input = ();
        type Output = bool;
        type State = ();

        fn init(&self) {}

        fn step(&self, (): &(), (): &(), is_legal: &bool) -> Option<()> {
            labrt::thread::sleep(labrt::time::Duration::from_millis(600));
            is_legal.then_some(())
        }
    }

    #[test]
    fn a_slow_check_in_real_time_finds_a_wrong_history() {
        let history = [(0, true), (2, true), (4, false)].map(|(call, output)| {
            porcupine::Operation { client: 0, input: (), call, output, ret: call + 1 }
        });
        let report = porcupine::check_operations(&SlowModel, &history, REAL_TIME_LIMITS);
        assert_eq!(report.verdict, Verdict::Illegal);
    }

    /// A batch records thousands of histories in one process, so each must be freed.
    #[test]
    fn history_is_freed_with_its_test() {
        static HISTORY: Shared<Weak<History<KvCalls>>> = Shared::new(Weak::new());
        crate::test_in_virtual_time("Test: an empty history", |context| {
            let history = History::<KvCalls>::new();
            HISTORY.with(|seen| *seen = Arc::downgrade(&history));
            check_at_end(context, &history);
            drop(history);
            assert_ne!(HISTORY.get().strong_count(), 0, "the check does not have the history");
        });
        assert_eq!(HISTORY.get().strong_count(), 0, "the history is leaked");
    }
}
